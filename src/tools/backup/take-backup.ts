/**
 * One consistent backup of a running cluster, over the client ports.
 *
 *   assign every bucket to its master -> read snapshots and changes until all are current -> cut -> check the file
 *
 * A bucket whose master changes is assigned again, and begins again in the file.
 *
 * Reading alone gives no consistent state: the file could have a later write from one master and lack an earlier one
 * from another. So for the *cut*, all masters pause their writes and send their last changes, and are released only
 * when all have done so. The cut is valid if every pause lasted and nothing changed during it. Otherwise writes resume
 * for a while, and the cut is retried.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {fileSink, pipeSink} from '../../backup/sink.ts'
import {BackupWriter} from '../../backup/writer.ts'
import {bucketsWhere} from '../../base/bucket-ranges.ts'
import {BUCKET_COUNT, KV_VERSION} from '../../constants.ts'
import {nodeFileSystem, type FileSystem} from '../../disk/durable-file.ts'
import {PHASE_WORDS} from '../../protocol/migration.ts'
import {requireSettled} from '../../datalog/rebuild/unfinished-spread.ts'
import {KvError} from '../../errors.ts'
import {HOLD_TICK_MS, type Released} from '../../protocol/backup.ts'
import {countOf, type ClusterState} from '../cluster/cluster-state.ts'
import {counted} from '../text/units.ts'
import {Source} from './source.ts'
import {isUnreachable} from '../../client/routing/retry.ts'
import type {BackupEnd} from '../../backup/format.ts'
import type {ClusterLink} from '../cluster/cluster-link.ts'

/** Between two searches for the masters of buckets. */
const ASSIGN_MS = 100
/** A backup that has copied the whole cluster this many times will never finish, and only fills the disk. */
const COPIES_MAX = 5
/** After a cut that failed, writes flow for so many times the longest pause. */
const REST_FACTOR = 4
/** The part of the longest pause that is reserved for a node to notice that its hold has ended. */
const SLACK_MS = HOLD_TICK_MS + 5
export const STDOUT = '-'
export const PAUSE_MS_MIN = SLACK_MS + 10

export interface BackupOptions {
  readonly link: ClusterLink
  /** STDOUT: the backup goes to standard output. */
  readonly path: string
  /** The longest time for which a write may be held. */
  readonly maxPauseMs: number
  /** The backup fails after making no progress for this long. */
  readonly timeoutMs: number
  readonly signal: AbortSignal
  readonly onProgress: (progress: BackupProgress) => void
  /** For tests: a disk that fails. */
  readonly fs?: FileSystem
}

export interface BackupProgress {
  readonly phase: 'copy' | 'check'
  readonly buckets: number
  /** The bytes of records that were read from the nodes, or read back from the file. */
  readonly bytes: number
}

export interface BackupResult extends BackupEnd {
  readonly clusterId: string
  readonly bytes: number
  /**
   * From asking the first node to hold its writes until the last had confirmed their release, but no more than a hold
   * lasts. The longest of all tries.
   */
  readonly longestPauseMs: number
}

/** Errors: E_BACKUP, E_TIMEOUT, E_INTERRUPTED, those of `link.state`. After any of them there is no file. */
export async function takeBackup(options: BackupOptions): Promise<BackupResult> {
  const {link, path, signal, onProgress} = options
  const state = await link.state()
  refuseLost(state)
  refuseHalfCopy(state)
  requireSettled(state)
  const header = {clusterId: state.clusterId, hasUsers: state.hasUsers === true}
  const sink = path === STDOUT ? pipeSink(process.stdout) : await fileSink(path, options.fs ?? nodeFileSystem)
  const writer = new BackupWriter(sink, header)
  const copy = new Copy(options, state.clusterId, writer)
  try {
    const end = await copy.run().finally(() => copy.close())
    // A new full copy may have begun meanwhile.
    if (state.migration) refuseHalfCopy(await link.state())
    if (!state.spread && end.catalog?.spread)
      throw new KvError('E_BACKUP', 'A database was being spread during this backup.', 'Run it again.')
    await writer.finish(end, (bytes) => {
      onProgress({phase: 'check', buckets: BUCKET_COUNT, bytes})
      refuseInterrupted(signal)
    })
    return {...end, clusterId: state.clusterId, bytes: writer.fileBytes, longestPauseMs: copy.longestPauseMs}
  } finally {
    await sink.abort()
  }
}

class Copy {
  longestPauseMs = 0
  readonly #options: BackupOptions
  readonly #clusterId: string
  readonly #writer: BackupWriter
  /** By the node's id. */
  readonly #sources = new Map<string, Source>()
  /** The earliest times for the next search for masters and for the next cut, in monotonic ms. */
  #assignAt = 0
  #cutAt = 0
  /** Buckets, counted each time that one was assigned. */
  #begun = 0
  /** The highest number of finished buckets so far, and the time of the last progress. */
  #best = {buckets: -1, at: performance.now()}

  constructor(options: BackupOptions, clusterId: string, writer: BackupWriter) {
    this.#options = options
    this.#clusterId = clusterId
    this.#writer = writer
  }

  async run(): Promise<BackupEnd> {
    for (;;) {
      refuseInterrupted(this.#options.signal)
      if (this.#assigned < BUCKET_COUNT && performance.now() >= this.#assignAt) await this.#assign()
      const bytesBefore = this.#writer.recordBytes
      await Promise.all([this.#read(this.#active), this.#writer.flush()])
      const isCopying = this.#active.some(({left}) => left > 0)
      this.#noteProgress(isCopying && this.#writer.recordBytes > bytesBefore)
      if (this.#isCurrent && performance.now() >= this.#cutAt) {
        const end = await this.#cut()
        if (end) return end
        this.#cutAt = performance.now() + REST_FACTOR * this.#options.maxPauseMs
      } else if (this.#active.every(({isCurrent}) => isCurrent)) await sleep(5)
    }
  }

  close(): void {
    for (const source of this.#sources.values()) source.close()
  }

  get #active(): Source[] {
    return [...this.#sources.values()].filter(({buckets}) => buckets.size > 0)
  }

  get #assigned(): number {
    return this.#active.reduce((sum, {buckets}) => sum + buckets.size, 0)
  }

  get #isCurrent(): boolean {
    return this.#assigned === BUCKET_COUNT && this.#active.every(({isCurrent}) => isCurrent)
  }

  async #read(sources: readonly Source[], holdMs?: number): Promise<void> {
    await Promise.all(sources.map((source) => source.read((records) => this.#writer.add(records), holdMs)))
  }

  /** Assigns the remaining buckets to their masters. Asks one node at a time, so that no bucket comes from two. */
  async #assign(): Promise<void> {
    const {link} = this.#options
    const state = await link.state().catch((error: unknown) => {
      if (isUnreachable(error)) return null
      throw error
    })
    const members = state?.clusterId === this.#clusterId ? refuseLost(state).members : []
    for (const member of members.filter(({isDown, masters}) => !isDown && masters > 0)) {
      const active = this.#active
      const wanted = bucketsWhere((bucket) => !active.some(({buckets}) => buckets.has(bucket)))
      if (wanted.length === 0) break
      const known = this.#sources.get(member.id)
      // A single node may announce an address that only other hosts can reach, so use the one that already works.
      const address = members.length === 1 ? link.address : member
      const source = known && !known.isGone ? known : await Source.connect(address, link.access)
      if (source) this.#sources.set(member.id, source)
      this.#begun += (await source?.follow(wanted)) ?? 0
    }
    if (this.#begun > COPIES_MAX * BUCKET_COUNT) {
      const text =
        'Buckets change faster than they can be copied here, or their masters keep changing. There is no backup.'
      throw new KvError('E_BACKUP', text, 'See `kv cluster check`, or run this on a faster machine or disk.')
    }
    this.#assignAt = performance.now() + ASSIGN_MS
  }

  /** Attempts a cut. Returns null if the cut is not valid. */
  async #cut(): Promise<BackupEnd | null> {
    const sources = this.#active
    const {maxPauseMs} = this.#options
    const holdMs = maxPauseMs - SLACK_MS
    const beganMs = performance.now()
    await this.#read(sources, holdMs)
    const mayGoOn = (): boolean => this.#assigned === BUCKET_COUNT && performance.now() - beganMs < holdMs
    while (!this.#isCurrent && mayGoOn()) await this.#read(sources)
    const wasCurrent = this.#isCurrent
    const cutUnixMs = Date.now()
    const replies = await Promise.all(sources.map((source) => source.release()))
    const pauseMs = Math.min(Math.ceil(performance.now() - beganMs), holdMs + HOLD_TICK_MS)
    this.longestPauseMs = Math.max(this.longestPauseMs, pauseMs)
    const cuts = replies.filter((reply): reply is Released => reply?.isCut === true)
    // During an upgrade only the newer nodes report the settings.
    const catalog = (cuts.find((cut) => cut.catalog.config) ?? cuts[0])?.catalog
    if (!wasCurrent || cuts.length < sources.length || cuts.some((cut) => cut.catalog.version !== catalog!.version))
      return null
    return {cutUnixMs, keys: cuts.reduce((sum, {keys}) => sum + keys, 0), kvVersion: KV_VERSION, catalog: catalog!}
  }

  /** `isMoving`: a snapshot has advanced, which is the only sign of progress in one large bucket. Errors: E_TIMEOUT. */
  #noteProgress(isMoving: boolean): void {
    const {onProgress, timeoutMs, maxPauseMs} = this.#options
    const assigned = this.#assigned
    const buckets = this.#active.reduce((sum, {left}) => sum - left, assigned)
    onProgress({phase: 'copy', buckets, bytes: this.#writer.recordBytes})
    const now = performance.now()
    if (buckets > this.#best.buckets || isMoving) this.#best = {buckets: Math.max(buckets, this.#best.buckets), at: now}
    if (now - this.#best.at < timeoutMs) return
    if (assigned < BUCKET_COUNT) {
      const text = `No node that answers here serves ${counted(BUCKET_COUNT - assigned, 'bucket')}. There is no backup.`
      throw new KvError('E_TIMEOUT', text, 'See `kv cluster check`, then run this again.')
    }
    const text = `The nodes did not send their last changes within a pause of ${maxPauseMs} ms. There is no backup.`
    throw new KvError('E_TIMEOUT', text, 'Run this closer to the nodes, or allow a longer pause with --max-pause.')
  }
}

function refuseInterrupted(signal: AbortSignal): void {
  if (signal.aborted) throw new KvError('E_INTERRUPTED', 'Interrupted. There is no backup.')
}

function refuseHalfCopy({migration}: ClusterState): void {
  if (migration?.phase !== 'copying' && migration?.phase !== 'aborting') return
  const text = `kv has only a part of the old server's data, because a migration is under way: ${PHASE_WORDS[migration.phase]}.`
  throw new KvError('E_BACKUP', text, 'Back up the old server, or wait for `kv migrate status` to say following.')
}

function refuseLost(state: ClusterState): ClusterState {
  if (state.lost === '') return state
  const text = `The cluster has lost ${counted(countOf(state.lost), 'bucket')}, so no backup of it is complete.`
  throw new KvError('E_BACKUP', text, '`kv cluster check` says how to restore them or give them up.')
}
