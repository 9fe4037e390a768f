/**
 * `kv keys` on a running cluster. Each master sums up its own buckets in the background, some hundred for each request,
 * so no key travels. A request counts completely or not at all. Buckets that moved or failed over meanwhile are asked
 * of their new master, so none is counted twice.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {formatAddress, type Address} from '../../base/address.ts'
import {bucketsWhere, formatBuckets} from '../../base/bucket-ranges.ts'
import {Connection} from '../../client/connection/connection.ts'
import {ReplyError} from '../../client/errors.ts'
import {isError, replyText} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import {BucketTable, type ClusterState, type MemberState} from '../../tools/cluster/cluster-state.ts'
import {hottestOf, type HotKey, type KeyMerger} from './key-totals.ts'
import {isUnreachable} from '../../client/routing/retry.ts'
import type {HotKeyReport, KeyQuery, KeyReport} from '../../base/monitoring/key-report.ts'
import type {ClusterLink} from '../../tools/cluster/cluster-link.ts'

const BUCKETS_PER_REQUEST = 256
const RETRY_MS = 200
/** Buckets that no node has served for this long are left out. A failover takes less time. */
const PATIENCE_MS = 5_000
const WATCH_MS = 1_000
const RIGHTS = 'Name a user with `+cluster|state +cluster|keystats +cluster|hotkeys allkeys alldbs`: --user NAME.'

export interface ClusterKeysOptions {
  readonly link: ClusterLink
  readonly query: KeyQuery
  readonly merger: KeyMerger
  /** How long requests are counted; 0: not at all. */
  readonly sampleMs: number
  readonly signal: AbortSignal
  readonly onProgress: (bucketsLeft: number) => void
}

export interface ClusterKeys {
  /** The memory that the keys take on masters and replicas together. */
  readonly bytesWithReplicas: number
  /** Null if requests were not sampled. */
  readonly hottest: readonly HotKey[] | null
  /** Ranges of the buckets that no node served. */
  readonly missingBuckets: string
}

/** Adds all keys to the merger. Errors: E_REPLY, E_INTERRUPTED, those of `link.state`. */
export async function readClusterKeys(options: ClusterKeysOptions): Promise<ClusterKeys> {
  const state = await options.link.state()
  using reading = new Reading(options)
  const [hottest] = await Promise.all([reading.hottest(state), reading.sumUp(state)])
  return {bytesWithReplicas: Math.round(reading.bytesWithReplicas), hottest, missingBuckets: reading.missing}
}

class Reading {
  bytesWithReplicas = 0
  readonly #o: ClusterKeysOptions
  readonly #left = new Set(bucketsWhere(() => true))
  /** The open connections, each with its node's id. */
  readonly #connections = new Map<Connection, string>()
  readonly #closed = new AbortController()
  readonly #signal: AbortSignal
  #asking: Promise<ClusterState> | null = null

  constructor(options: ClusterKeysOptions) {
    this.#o = options
    this.#signal = AbortSignal.any([options.signal, this.#closed.signal])
    void this.#watch()
  }

  get missing(): string {
    return formatBuckets([...this.#left])
  }

  [Symbol.dispose](): void {
    this.#closed.abort()
  }

  async hottest(state: ClusterState): Promise<HotKey[] | null> {
    const {sampleMs, query} = this.#o
    if (sampleMs === 0) return null
    const reports: HotKeyReport[] = []
    await this.#onMasters(state, async (connection) => {
      const report = await this.#ask<HotKeyReport>(connection, 'HOTKEYS', String(sampleMs))
      if (report) reports.push(report)
    })
    return hottestOf(reports, query.top)
  }

  async sumUp(first: ClusterState): Promise<void> {
    let stuckSince: number | null = null
    for (let state = first; ; state = await this.#state()) {
      const table = new BucketTable(state)
      const leftBefore = this.#left.size
      await this.#onMasters(state, (connection, member) => this.#sumUpMaster(connection, member, table))
      if (stuckSince === null || this.#left.size < leftBefore) stuckSince = performance.now()
      if (this.#left.size === 0 || performance.now() - stuckSince > PATIENCE_MS) return
      await sleep(RETRY_MS)
    }
  }

  async #sumUpMaster(connection: Connection, {slot}: MemberState, table: BucketTable): Promise<void> {
    const own = [...this.#left].filter((bucket) => table.master[bucket] === slot)
    for (const [copies, buckets] of Map.groupBy(own, (bucket) => table.copyCount(bucket))) {
      for (let i = 0; i < buckets.length; i += BUCKETS_PER_REQUEST) {
        const some = buckets.slice(i, i + BUCKETS_PER_REQUEST)
        const report = await this.#ask<KeyReport>(connection, 'KEYSTATS', formatBuckets(some))
        if (report === null) continue
        this.bytesWithReplicas += copies * this.#o.merger.add(report)
        for (const bucket of some) this.#left.delete(bucket)
        this.#o.onProgress(this.#left.size)
      }
    }
  }

  /** Runs `work` for all masters at once. A node that cannot be reached, or goes away, is no error. */
  async #onMasters(
    {members}: ClusterState,
    work: (connection: Connection, member: MemberState) => Promise<void>,
  ): Promise<void> {
    const {link} = this.#o
    const onMaster = async (member: MemberState): Promise<void> => {
      // A single node may announce an address that only other hosts can reach, so use the one that already works.
      const {host, port}: Address = members.length === 1 ? link.address : member
      let connection: Connection | undefined
      try {
        connection = await Connection.connect({host, port}, {...link.access, replyTimeoutMs: 0, signal: this.#signal})
        this.#connections.set(connection, member.id)
        await work(connection, member)
      } catch (error) {
        if (this.#signal.aborted) throw new KvError('E_INTERRUPTED', 'Interrupted.')
        if (!(error instanceof KvError) || !isUnreachable(error)) throw error
      } finally {
        if (connection) this.#connections.delete(connection)
        connection?.close()
      }
    }
    await Promise.all(members.filter(({isDown, masters}) => !isDown && masters > 0).map(onMaster))
  }

  /** A link takes one request at a time. */
  #state(): Promise<ClusterState> {
    return (this.#asking ??= this.#o.link.state().finally(() => (this.#asking = null)))
  }

  /** Null: ask again later. */
  async #ask<Report>(connection: Connection, subcommand: string, argument: string): Promise<Report | null> {
    const reply = await connection.send(['CLUSTER', subcommand, argument, JSON.stringify(this.#o.query)])
    if (!isError(reply)) return JSON.parse(replyText(reply) ?? '') as Report
    if (/^(TRYAGAIN|LOADING|CLUSTERDOWN)/.test(reply.text)) return null
    const name = formatAddress(connection.address)
    throw new ReplyError(
      `${name} does not sum up its keys: ${reply.text}`,
      reply.text.startsWith('NOPERM') ? RIGHTS : undefined,
    )
  }

  /**
   * A large database may take minutes, so requests have no time limit. Instead, a node that the cluster declares down
   * is given up.
   */
  async #watch(): Promise<void> {
    while (await sleep(WATCH_MS, true, {signal: this.#signal}).catch(() => false)) {
      const state = await this.#state().catch(() => null)
      const isUp = (id: string): boolean => state?.members.some((member) => member.id === id && !member.isDown) ?? false
      for (const [connection, id] of this.#connections) if (!isUp(id)) connection.close()
    }
    // The last request may have connected again.
    this.#o.link.close()
  }
}
