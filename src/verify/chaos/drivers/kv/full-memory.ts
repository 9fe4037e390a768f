/**
 * Keeps the nodes of a run nearly full, and watches that copying never pushes one over its limit or evicts a key.
 *
 * Filler keys take most of the memory, so the clients' own keys change the total only a little. If they do grow past 90
 * % in a cluster at rest, the limit grows with them. A run whose own keys are large is left without a limit, because
 * its clients could reach the limit by themselves.
 */
import {randomBytes} from 'node:crypto'
import {nodeFigures} from '../../../../cli/node/info-fields.ts'
import {formatBytes} from '../../../../tools/text/units.ts'
import {Connection} from '../../../../client/connection/connection.ts'
import {isError, type Reply} from '../../../../client/protocol/reply.ts'
import {Router} from '../../../../client/routing/router.ts'
import {MEMORY_COPY_SHARE} from '../../../../constants.ts'
import {KvError} from '../../../../errors.ts'
import {pause} from '../../deadline.ts'
import {ailmentsOf} from './health.ts'
import {pollUntil} from '../../../../tools/cluster/wait.ts'
import type {Check} from '../../run-record.ts'
import type {Settings} from '../../settings.ts'
import type {KvCluster} from './kv-cluster.ts'
import type {KvPlace} from './kv-place.ts'

const WHAT = 'copying buckets pushes no node over its memory limit, and evicts no key'
const FILLER_BYTES_PER_NODE = 16 * 2 ** 20
/** A filler's value is this many random bytes as hex digits, so the nodes compress it to about that size. */
const VALUE_BYTES = 8_000
/** A node that has this share of its limit compresses its values without waiting until they are cold. */
const PRESSED_SHARE = 0.92
const COMPRESSED_SHARE = 0.6
const COMPRESS_MS = 10_000
/** Far beyond the end of any run. The expiry lets `volatile-lru` evict the filler. */
const TTL_SECONDS = '100000000'
/** The most that keys times value size may be. */
const OWN_BYTES_MAX = 2 ** 20
const AT_A_TIME = 200
const LOOK_MS = 500

interface Use {
  readonly place: KvPlace
  readonly usedBytes: number
  readonly limitBytes: number
  readonly evictedKeys: number
}

export class FullMemory {
  readonly #cluster: KvCluster
  readonly #settings: Settings
  /** 70 to 90 %, by the seed. */
  readonly #fullness: number
  #keys: readonly string[] = []
  #watching: Promise<void> | null = null
  #isOver = false
  #wrong = ''
  #highest = 0

  constructor(cluster: KvCluster, settings: Settings) {
    this.#cluster = cluster
    this.#settings = settings
    this.#fullness = (70 + (settings.seed % 21)) / 100
  }

  /**
   * Writes the filler and sets the limits. Call this before the first fault. Errors: those of the connections; E_REPLY.
   */
  async fill(): Promise<void> {
    const {nodes, replicas, keys, valueBytes, isLong, prefix} = this.#settings
    if (isLong || keys * valueBytes > OWN_BYTES_MAX) return
    const length = (FILLER_BYTES_PER_NODE * nodes) / Math.min(nodes, replicas + 1) / VALUE_BYTES
    this.#keys = Array.from({length}, (_, i) => `${prefix}filler:${i}`)
    await this.#sendToAll((key) => ['SET', key, randomBytes(VALUE_BYTES).toString('hex'), 'EX', TTL_SECONDS])
    await this.#compress()
    await this.#limit(Math.ceil(fullest(await this.#look()) / this.#fullness))
    this.#watching = this.#watch()
  }

  /**
   * Call this when the cluster has healed. It removes the limits and the filler, because later checks put all data on
   * one node. Errors: as `fill`.
   */
  async finish(): Promise<Check> {
    if (!this.#watching) return {what: WHAT, result: 'skipped', detail: "the clients' own keys are too large"}
    this.#isOver = true
    await this.#watching
    await this.#look()
    await this.#limit(0)
    const gone = (await this.#sendToAll((key) => ['DEL', key])).filter((reply) => reply === 0).length
    const wrong = [this.#wrong, gone > 0 ? `${gone} of ${this.#keys.length} filler keys are gone` : ''].filter(Boolean)
    if (wrong.length > 0) return {what: WHAT, result: 'wrong', detail: wrong.join('; ')}
    const detail = `the nodes began ${percent(this.#fullness)} full, and the fullest reached ${percent(this.#highest)}`
    return {what: WHAT, result: 'ok', detail}
  }

  /** Makes the nodes compress the filler. They would otherwise do so later, and then no longer be nearly full. */
  async #compress(): Promise<void> {
    const compress = async (place: KvPlace): Promise<void> => {
      const usedBytes = async (): Promise<number> => (await useOf(place))[0]!.usedBytes
      const before = await usedBytes()
      await setLimit(place, Math.ceil(before / PRESSED_SHARE))
      await pollUntil(usedBytes, (bytes) => bytes < COMPRESSED_SHARE * before, {timeoutMs: COMPRESS_MS})
    }
    await Promise.all(this.#cluster.dataPlaces.filter(({state}) => state === 'up').map(compress))
  }

  async #watch(): Promise<void> {
    const cluster = this.#cluster
    while (!this.#isOver && !cluster.signal.aborted) {
      const uses = await this.#look()
      const isTight = uses.some(
        ({usedBytes, limitBytes}) => limitBytes > 0 && usedBytes > MEMORY_COPY_SHARE * limitBytes,
      )
      if (isTight && cluster.isCalm && (await ailmentsOf(cluster)).length === 0) {
        const bytes = Math.ceil(fullest(await this.#look()) / this.#fullness)
        // A fault may have begun meanwhile. A node that it hits gets the limit at its next start, or with the next
        // rise.
        if (bytes > uses[0]!.limitBytes && cluster.isCalm) await this.#limit(bytes).catch(() => undefined)
      }
      await pause(LOOK_MS)
    }
  }

  /** Nodes that do not answer are left out. */
  async #look(): Promise<Use[]> {
    const running = this.#cluster.dataPlaces.filter(({state}) => state === 'up' || state === 'stopping')
    const uses = (await Promise.all(running.map((place) => useOf(place).catch(() => [])))).flat()
    for (const {place, usedBytes, limitBytes, evictedKeys} of uses) {
      if (limitBytes === 0) continue
      this.#highest = Math.max(this.#highest, usedBytes / limitBytes)
      if (evictedKeys > 0) this.#wrong ||= `${place.name} evicted ${evictedKeys} keys`
      if (usedBytes > limitBytes)
        this.#wrong ||= `${place.name} used ${formatBytes(usedBytes)} of ${formatBytes(limitBytes)}`
    }
    return uses
  }

  async #limit(bytes: number): Promise<void> {
    const places = this.#cluster.dataPlaces
    for (const place of places) place.maxMemoryBytes = bytes
    await Promise.all(places.filter(({state}) => state === 'up').map((place) => setLimit(place, bytes)))
  }

  async #sendToAll(requestOf: (key: string) => string[]): Promise<Reply[]> {
    const up = this.#cluster.dataPlaces.filter(({state}) => state === 'up')
    const addresses = up.map(({address}) => address)
    const client = await Router.connect(addresses, {resp: 2, ...up[0]?.access})
    try {
      const replies: Reply[] = []
      for (let at = 0; at < this.#keys.length; at += AT_A_TIME) {
        const some = this.#keys.slice(at, at + AT_A_TIME)
        replies.push(...(await Promise.all(some.map((key) => client.send(requestOf(key), key)))))
      }
      const error = replies.find(isError)
      if (error) throw new KvError('E_REPLY', error.text)
      return replies
    } finally {
      await client.close()
    }
  }
}

async function setLimit({address, access}: KvPlace, bytes: number): Promise<void> {
  const connection = await Connection.connect(address, access)
  const request = ['CONFIG', 'SET', 'maxmemory', String(bytes), 'maxmemory-policy', 'volatile-lru']
  await connection.call(request).finally(() => connection.close())
}

async function useOf(place: KvPlace): Promise<Use[]> {
  const figures = await nodeFigures(place.address, place.access)
  const read = (name: string): number => Number(figures.get(name) ?? 0)
  return [{place, usedBytes: read('used_memory'), limitBytes: read('maxmemory'), evictedKeys: read('evicted_keys')}]
}

function fullest(uses: readonly Use[]): number {
  return Math.max(0, ...uses.map(({usedBytes}) => usedBytes))
}

function percent(share: number): string {
  return `${Math.round(100 * share)} %`
}
