/**
 * The moments at which memory is ahead of the log by whole buckets: after a load, and after a change of the fsync mode.
 * One node goes through one of them while a client writes, is stopped or killed at a random time, and starts again from
 * its disk.
 *
 *   stopped   it waits while `OwnDisk.isBehind`, as node/lifecycle/shutdown.ts does; everything must be there
 *   killed    after a load: it had answered only LOADING, or everything must be there. After a change of mode: the same
 *             once `kv cluster fsync` would have returned
 */
import {keyBucket} from '../../../base/crc16.ts'
import {Prng} from '../../../base/prng.ts'
import {OP_SET} from '../../../record/op.ts'
import {Simulation} from '../simulation.ts'
import {encodeRequest} from '../../../resp/request-encoder.ts'
import type {Engine} from '../../../core/engine.ts'
import type {SimNode} from '../sim-node.ts'

const KEYS = 600
/** Records in one step of background work: the snapshots take some hundred steps. */
const WORK_BUDGET = 4
const WRITE_EVERY_MS = 2
const END_MS_MAX = 60
const PATIENCE_MS = 10_000

export interface LogBehindResult {
  /** The case that the seed chose, such as `load, kill, log behind`. */
  readonly kind: string
  readonly acknowledged: number
  /** Keys that were loaded or acknowledged, and are gone. */
  readonly lost: readonly string[]
}

export function runLogBehind(seed: number): LogBehindResult {
  const random = new Prng(seed)
  const [isLoad, isKill] = [random.below(10) < 7, random.below(2) === 0]
  const fsync = random.below(2) === 0 ? 'everysec' : 'always'
  const shape = {nodes: 1, replicas: 0, keys: 8, kinds: ['register'], workBudget: WORK_BUDGET} as const
  const sim = new Simulation({seed, seconds: 0, fsync, ...shape})
  const tags = tagsOf(sim.workload.buckets)
  const keys = Array.from({length: KEYS}, (_, i) => `${tags[i % tags.length]}loaded${i}`)
  const until = (isDone: () => boolean): void => {
    for (let ms = 0; !isDone(); ms++) {
      if (ms === PATIENCE_MS) throw new Error(`seed ${seed}: the node gets no further`)
      sim.advance(1)
    }
  }
  sim.begin(0, true, (engine) => load(engine, keys))
  const node = sim.nodes.get(0)!
  const {cluster} = node
  until(() => cluster.isAdmitted)
  for (const mode of isLoad ? [] : (['no', fsync] as const)) {
    until(() => !node.engine.isLoading)
    cluster.propose({type: 'fsync', mode})
    until(() => cluster.map.syncMode === mode)
  }
  let acknowledged = 0
  for (let ms = random.below(END_MS_MAX); ms > 0; ms -= WRITE_EVERY_MS) {
    const key = `${tags[random.below(tags.length)]}written${ms}`
    ask(node, ['SET', key, key], (reply) => reply === '+OK\r\n' && (acknowledged = keys.push(key) - KEYS))
    sim.advance(WRITE_EVERY_MS)
  }
  const isEarly = cluster.disk!.isBehind
  const kind = [isLoad ? 'load' : 'mode', isKill ? 'kill' : 'stop', isEarly ? 'log behind' : 'log complete'].join(', ')
  // Nothing was promised yet: the load would be repeated, or the operator is still waiting for the command.
  if (isKill && isEarly && (!isLoad || acknowledged === 0)) return {kind, acknowledged, lost: []}
  if (!isKill) until(() => !cluster.disk!.isBehind)
  node.kill()
  sim.begin(0, false)
  const again = sim.nodes.get(0)!
  const found = new Set<string>()
  until(() => again.cluster.isAdmitted && again.cluster.hasLease && !again.cluster.map.members[0]!.isRecovering)
  let answers = 0
  for (const key of keys) ask(again, ['GET', key], (reply) => (answers++, reply?.includes(key) && found.add(key)))
  until(() => answers === keys.length)
  return {kind, acknowledged, lost: keys.filter((key) => !found.has(key))}
}

function ask(node: SimNode, words: readonly string[], answered: (reply: string | undefined) => unknown): void {
  node.request([encodeRequest(words)], (reply) => answered(reply?.toString()))
}

/** A hash tag for each of the buckets. */
function tagsOf(buckets: readonly number[]): string[] {
  const wanted = new Set(buckets)
  const tags: string[] = []
  for (let i = 0; wanted.size > 0; i++) {
    const tag = Buffer.from(`{t${i}}`)
    if (wanted.delete(keyBucket(tag, 0, tag.length))) tags.push(tag.toString())
  }
  return tags
}

function load({effects, keyspace}: Engine, keys: readonly string[]): void {
  const {change} = effects
  for (const key of keys.map((name) => Buffer.from(name))) {
    const bucket = keyBucket(key, 0, key.length)
    Object.assign(change, {op: OP_SET, bucket, hash: keyspace.hash(key, 0, key.length), node: 0, at: Infinity})
    change.setKey(key, 0, key.length)
    change.setValue(key, 0, key.length)
    effects.apply(change)
  }
}
