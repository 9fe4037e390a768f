/**
 * Makes the nodes of a simulation nearly full: it writes filler keys into all buckets, and gives every node the limit
 * at which the fullest has the wanted share. The clients' own keys are small and fit the rest. So if a node passes its
 * limit or evicts a key, copying has caused it.
 */
import {keyBucket} from '../../../base/crc16.ts'
import {Prng} from '../../../base/prng.ts'
import {SimClient} from '../sim-client.ts'
import type {MaxMemoryPolicy} from '../../../core/cluster/reclaim/policy.ts'
import type {SimCluster} from '../sim-cluster.ts'
import type {SimNode} from '../sim-node.ts'

/** More than an empty node uses, so that the loss of a node matters. */
const FILLER_BYTES_PER_NODE = 1_500_000
const VALUE_BYTES = 2_000
/** Far beyond the end of any run. The expiry lets the volatile policies evict the filler. */
const TTL_SECONDS = '1000000'
const FILL_MS = 10_000

interface FilledCluster extends SimCluster {
  readonly bucketsInPlay: readonly number[]
  advance(ms: number, isOver: () => boolean): void
}

export class FullMemory {
  /** The limit of every node, including those that start later. 0 means no limit. */
  limitBytes = 0
  /** False: a scenario expects that a node passes its limit or evicts. */
  isChecked = true
  readonly #sim: FilledCluster
  /** True: the filler is text, which the nodes compress to about half. Otherwise it is random bytes. */
  isText = false
  #policy: MaxMemoryPolicy = 'noeviction'

  constructor(sim: FilledCluster) {
    this.#sim = sim
  }

  /** `fullness`: the share of its limit that the fullest node then uses. The cluster must be at rest. */
  fill(fullness: number, policy: MaxMemoryPolicy): void {
    const sim = this.#sim
    const {nodes, replicas} = sim.options
    const buckets = sim.bucketsInPlay
    const bytes = (FILLER_BYTES_PER_NODE * nodes) / Math.min(nodes, replicas + 1) / buckets.length
    let open = buckets.length
    for (const bucket of buckets) this.write(bucket, bytes, () => open--)
    sim.advance(FILL_MS, () => open === 0)
    if (open > 0) sim.violated(`void: ${open} buckets were not filled`)
    for (const {engine} of sim.running()) engine.keyspace.compressor.squeezeAll()
    this.limit(fullness, policy)
  }

  /** Adds about this many bytes to the bucket. `name` distinguishes the keys from earlier ones. */
  write(bucket: number, bytes: number, done: () => void, name = 'filler'): void {
    const sim = this.#sim
    const tag = tagOf(bucket)
    const random = new Prng(bucket)
    const value = (): string => {
      const bytes = Buffer.from(Uint32Array.from({length: VALUE_BYTES / 4}, () => random.next32()).buffer)
      return this.isText ? bytes.toString('hex') : bytes.toString('latin1')
    }
    const set = (_: unknown, i: number): string[] => {
      return ['SET', `{${tag}}${name}:${i}`, value(), 'EX', TTL_SECONDS]
    }
    const requests = Array.from({length: Math.ceil(bytes / VALUE_BYTES)}, set)
    new SimClient(sim.schedule, new Prng(bucket), () => sim.running()).send(tag, requests, (outcome) => {
      if (outcome === 'ok') done()
    })
  }

  limit(fullness: number, policy: MaxMemoryPolicy): void {
    const nodes = this.#sim.running()
    this.limitBytes = Math.ceil(Math.max(...nodes.map(usedBytes)) / fullness)
    this.#policy = policy
    for (const node of nodes) this.configure(node)
  }

  configure({engine: {eviction}}: SimNode): void {
    if (this.limitBytes === 0) return
    eviction.maxBytes = this.limitBytes
    eviction.policy = this.#policy
  }

  /** After every event. */
  check(): void {
    if (this.limitBytes === 0 || !this.isChecked) return
    for (const node of this.#sim.nodes.values()) {
      const {effects, eviction} = node.engine
      if (node.isDead || eviction.maxBytes === 0) continue
      const name = node.id.slice(0, 4)
      if (effects.evictedKeys > 0) this.#sim.violated(`memory: ${name} has evicted ${effects.evictedKeys} keys`)
      else if (usedBytes(node) > eviction.maxBytes)
        this.#sim.violated(`memory: ${name} uses ${usedBytes(node)} bytes, and its limit is ${eviction.maxBytes}`)
    }
  }
}

export function usedBytes({engine}: SimNode): number {
  return engine.keyspace.memory.usedBytes
}

const tags = new Map<number, string>()
let triedTags = 0

/** A hash tag of the bucket. */
function tagOf(bucket: number): string {
  while (!tags.has(bucket)) {
    const tag = `f${triedTags++}`
    const its = keyBucket(Buffer.from(tag), 0, tag.length)
    if (!tags.has(its)) tags.set(its, tag)
  }
  return tags.get(bucket)!
}
