/**
 * A node's own log, in the folder `log` of its data dir. It has the same files as a data log and is written by the same
 * code (src/datalog), so every tool for data logs works on it.
 *
 *   start   this incarnation is added to log/lives.json -> the log is read into the empty engine -> the cluster decides
 *           whether that data is valid (core/cluster/map/returning-members.ts)
 *   then    core -> append -> writeNow before the turn's replies leave -> synced, at once or within a second -> the
 *           core is notified
 *   fails   nothing is appended or buffered -> the folder is reopened once a second, until a write is durable -> the
 *           core gets the log's position and continues from it (core/cluster/replication/journal.ts). Damaged data is
 *           moved aside, since everything is still in memory
 *
 * If the node is no longer a member of the log's cluster, the log is moved aside, not deleted, because that cluster may
 * no longer have the data.
 */
import {readFile, rename, rm, stat, statfs} from 'node:fs/promises'
import {dirname, join} from 'node:path'
import {setTimeout as sleep} from 'node:timers/promises'
import {DISK_RETRY_MS, KV_VERSION} from '../../constants.ts'
import {clusterOfLog} from '../../datalog/reader/log-reader.ts'
import {openLogWriter, type FolderWriter} from '../../datalog/writer/log-writer.ts'
import {SMALL_BODY_BYTES_MAX} from '../../datalog/segment/record-span.ts'
import {errnoCode, replaceFile, makeFolder} from '../../disk/durable-file.ts'
import {LOG_NOTE, LOG_RECORDS, keptRows} from '../../record/log-entry.ts'
import {logError} from '../../datalog/log-errors.ts'
import {readStaleNote} from '../../datalog/stale-note.ts'
import {FolderMeter} from './folder-meter.ts'
import {IdleRewrite} from './idle-rewrite.ts'
import {isDamage, notLoaded, systemWords} from './journal-errors.ts'
import {replayJournal, requireOwnJournal} from './journal-replay.ts'
import {rewriteJournal} from './journal-rewrite.ts'
import {OWN_LOG, type JournalHost} from './journal-settings.ts'
import {KeyCountWriter} from './key-counts.ts'
import {ReadingMeter} from './load-progress.ts'
import {SaveTimes} from '../savefile/save-times.ts'
import type {Engine} from '../../core/engine.ts'
import type {LoadingFacts, OwnLogFacts} from '../../core/execution/host.ts'
import {KvError} from '../../errors.ts'
import {LOG_FOLDER} from '../../datalog/rebuild/open-content.ts'
import type {NodeLog} from '../log.ts'
import type {JournalSink} from '../../record/log-entry.ts'

/**
 * After a write failure, the folder is reopened only if its disk has this much free space. Otherwise the first entries
 * would fill it again.
 */
const DISK_ROOM_BYTES = 4 * 1024 * 1024
const INCARNATIONS_FILE = 'lives.json'
const OF_ANOTHER =
  'this journal belongs to a cluster that the node is not a member of, and was set aside; to restore that cluster, start a node with an empty --data-dir and name the journals of all its nodes with --load'
const OF_THE_PAST =
  'the cluster had too few copies when this node left it, so its stale journal was set aside; it is deleted when all buckets have their copies'

/** The cluster membership that the node's previous incarnation stored. */
export interface JournalPast {
  readonly isMember: boolean
  /** True if the node handed all its buckets to other nodes and left the cluster. */
  readonly hasLeft: boolean
  /** The cluster's id, or '' if it is not known. */
  readonly clusterId: string
}

interface Waiting {
  readonly kind: number
  readonly body: readonly Buffer[]
}

export class JournalFolder implements JournalSink {
  readonly dir: string
  /** The buckets that were loaded completely from the journal at startup. */
  whole: readonly number[] = []
  /** The incarnations of this node that have written to this journal. */
  incarnations: readonly string[] = []
  /** The progress of loading the journal at startup. Null when no load is in progress. */
  loading: LoadingFacts | null = null
  readonly #nodeId: string
  readonly #log: NodeLog
  #host: JournalHost | null = null
  #writer: FolderWriter | null = null
  #opening: Promise<void> | null = null
  #waiting: Waiting[] = []
  /** The number of entries appended since the last reset. */
  #count = 0
  /** The core's entry number minus the writer's number for the same entry. */
  #offset = 0
  /** The system's error text while the journal cannot be written, otherwise ''. */
  #problem = ''
  #reopening: Promise<void> = Promise.resolve()
  #stopped = new AbortController()
  /** Aborting this ends the pause between two tries of a failed disk. */
  #retryPause = new AbortController()
  /** False if a rewrite or the removal of old segments has failed. */
  #isUpkeepOk = true
  readonly #meter: FolderMeter
  readonly #rewrites = new SaveTimes()
  readonly #idle = new IdleRewrite()
  readonly #keyCounts: KeyCountWriter

  constructor(dataDir: string, nodeId: string, log: NodeLog) {
    this.dir = join(dataDir, LOG_FOLDER)
    this.#nodeId = nodeId
    this.#log = log
    this.#meter = new FolderMeter(this.dir, () => this.#prepareRestart())
    this.#keyCounts = new KeyCountWriter(this.dir)
  }

  /**
   * Loads the journal, if there is one, into the empty engine. Errors: E_LOG and related codes. They fail the start, so
   * partly loaded data is never served.
   */
  async load(engine: Engine, {isMember, hasLeft, clusterId}: JournalPast): Promise<void> {
    if (!(await this.#isThere())) return
    // After the node has left, its journal is out of date. Keep it only if the cluster had too few copies then.
    if (hasLeft && (await readStaleNote(this.dir))) return this.#putAside('stale', OF_THE_PAST)
    if (hasLeft) return rm(this.dir, {recursive: true, force: true})
    if (!isMember) return this.#putAside('old', OF_ANOTHER)
    engine.keyspace.receipts.mayLose = true
    try {
      const known = clusterId || (await clusterOfLog(this.dir))
      if (known !== null) await this.#read(engine, known)
    } catch (error) {
      throw notLoaded(this.dir, logError(this.dir, error))
    }
  }

  async #read(engine: Engine, clusterId: string): Promise<void> {
    await requireOwnJournal(this.dir, this.#nodeId)
    await this.#openFirst(clusterId)
    const firstSegments = this.#writer!.firstSegments()
    const meter = await ReadingMeter.of(this.dir, Math.min(...firstSegments))
    this.loading = meter
    const {whole, smallEntries} = await replayJournal(this.dir, engine.effects, firstSegments, meter)
    this.whole = whole
    this.#idle.smallEntries = smallEntries
    this.loading = null
    this.#log.info({dir: this.dir, keys: engine.keyspace.keyCount, buckets: this.whole.length}, 'data read from disk')
  }

  /** True if the cluster's fsync mode requires a journal. */
  get isOn(): boolean {
    return (this.#host?.mode() ?? 'no') !== 'no'
  }

  get facts(): OwnLogFacts {
    const {bytes, baseBytes} = this.#meter
    const {count, lastS, currentS} = this.#rewrites
    const pendingBytes = this.#writer?.pendingBytes ?? 0
    return {bytes, baseBytes, pendingBytes, isUpkeepOk: this.#isUpkeepOk, rewrites: {count, lastS, currentS}}
  }

  /** Starts replacing all segments with new snapshots. Returns an error text if it cannot, otherwise null. */
  rewrite(): string | null {
    const [writer, host] = [this.#writer, this.#host]
    if (this.#rewrites.currentS >= 0) return 'ERR Background append only file rewriting already in progress'
    if (!writer || !host)
      return `ERR the journal of this node cannot be written: ${this.#problem || 'it is not open yet'}`
    this.#isUpkeepOk = true
    this.#idle.reset()
    const problem = (): string => {
      if (writer !== this.#writer) return this.#problem || 'the disk has failed meanwhile'
      if (host.mode() === 'no') return 'the cluster no longer writes to disk'
      return this.#isUpkeepOk ? '' : 'old segments could not be removed'
    }
    const rewritten = rewriteJournal(this.dir, writer, {...host, problem}).then(() => this.#meter.rewritten())
    this.#rewrites.of(rewritten).then(
      () => this.#log.info({dir: this.dir, bytes: this.#meter.bytes}, 'the journal was rewritten'),
      (error: unknown) => {
        this.#isUpkeepOk = false
        this.#log.warn({dir: this.dir, error: String(error)}, 'the journal was not rewritten; nothing is lost')
      },
    )
    return null
  }

  /** Runs once a second. Saves the key counts and rewrites an idle journal, which both speed up the next start. */
  async #prepareRestart(): Promise<void> {
    if (!this.#host?.isSettled()) return
    const {keyspace, stats} = this.#host.engine
    const usedBytes = keyspace.plainBytes
    const isDue = this.#idle.isDue({work: stats.commandsEver + this.#count, keys: keyspace.keyCount, usedBytes})
    await this.#keyCounts.update(keyspace)
    if (isDue && (await this.#hasRoom(2 * usedBytes).catch(() => false))) this.rewrite()
  }

  /** Records this incarnation on disk, which must happen before the cluster learns of it. Errors: the disk's. */
  async begin(incarnation: string, host: JournalHost): Promise<void> {
    this.#host = host
    this.incarnations = [...(await this.#readIncarnations()), incarnation]
    if (await this.#isThere()) await this.#writeIncarnations()
  }

  /**
   * Called when the cluster has admitted this incarnation. Earlier ones can no longer return, so they are forgotten.
   */
  async admitted(incarnation: string): Promise<void> {
    this.#writer?.releaseUpkeep()
    const isKnown = this.incarnations.length === 1 || !(await this.#isThere())
    this.incarnations = [incarnation]
    if (isKnown) return
    await this.#writeIncarnations().catch((error: unknown) =>
      this.#log.warn({error: String(error)}, 'lives.json was not written'),
    )
  }

  readonly appendRows = this.append.bind(this)

  append(kind: number, body: Buffer | readonly Buffer[]): number {
    if (kind === LOG_RECORDS && Buffer.isBuffer(body) && body.length <= SMALL_BODY_BYTES_MAX) this.#idle.smallEntries++
    if (this.#writer) this.#writer.append(kind, body, Date.now())
    else if (this.#problem === '') {
      this.#waiting.push({kind, body: keptRows(body)})
      this.#opening ??= this.#openFirst(this.#host!.clusterId()).catch((error: unknown) => this.#failed(error, null))
    }
    return ++this.#count
  }

  /**
   * Resolves when the folder is open, if an append has started to open it. The first clients are served only after
   * that.
   */
  async opened(): Promise<void> {
    await this.#opening
  }

  get written(): number {
    return this.#writer === null ? 0 : this.#writer.written + this.#offset
  }

  get isLagging(): boolean {
    return this.#writer?.isLagging ?? true
  }

  hurry(): void {
    this.#writer?.hurry()
  }

  retry(): void {
    this.#retryPause.abort()
  }

  /**
   * Writes the appended entries to the file, unless the journal lags. Their replies wait until `written` covers them.
   * Returns true if this made more entries durable.
   */
  writeNow(): boolean {
    return this.#writer?.writeNow() ?? false
  }

  /** Deletes the journal. Called when the node is empty and joins another cluster. */
  async reset(): Promise<void> {
    await this.close()
    this.whole = []
    await rm(this.dir, {recursive: true, force: true})
  }

  /** Makes all appended entries durable, then closes the journal. */
  async close(): Promise<void> {
    await this.#opening
    this.#stopped.abort()
    this.#retryPause.abort()
    await this.#reopening
    this.#stopped = new AbortController()
    // Setting a problem makes `append` discard entries while the journal is closing.
    this.#problem = 'it is closed'
    const writer = this.#writer
    this.#writer = null
    await Promise.all([this.#meter.stop(), writer?.close()])
    this.#opening = null
    this.#waiting = []
    this.#problem = ''
    this.#count = 0
  }

  async #openFirst(clusterId: string): Promise<void> {
    const writer = await this.#open(clusterId)
    try {
      for (const {kind, body} of this.#waiting.splice(0)) writer.append(kind, body, Date.now())
    } catch (error) {
      // Close the writer to release the folder's lock, which the next attempt needs.
      await writer.close()
      throw error
    }
    writer.hurry()
    this.#writer = writer
  }

  /** Opens a writer, and resolves once its first entry is durable. Only that proves that the disk works. */
  async #open(clusterId: string): Promise<FolderWriter> {
    if (await makeFolder(this.dir)) await this.#writeIncarnations()
    const host = (): JournalHost | null => this.#host
    const proof = Promise.withResolvers<void>()
    const writer: FolderWriter = await openLogWriter(this.dir, {
      identity: {clusterId, nodeId: this.#nodeId},
      ...OWN_LOG,
      isUpkeepHeld: this.#host === null,
      format: () => this.#host?.format(),
      get keepBytes() {
        return host()?.keepBytes() ?? Infinity
      },
      onNeeded: (segment) => this.#host?.renew(this.#writer?.neededBy(segment) ?? []),
      isLazy: () => this.#host?.mode() !== 'always',
      onWritten: () => this.#host?.wrote(),
      onDurable: (number) => {
        proof.resolve()
        if (writer === this.#writer) this.#host?.durable(Math.max(0, number + this.#offset))
      },
      onFailed: (error) => {
        proof.reject(error)
        if (writer === this.#writer) this.#failed(error, writer)
      },
      onLock: (words) => this.#log.warn({dir: this.dir}, words),
      onCut: (cut) => this.#log.warn(cut, 'the end of the log was torn, and is cut off'),
      onTrouble: (error) => {
        this.#isUpkeepOk = false
        this.#log.error({dir: this.dir, error: error.message}, 'old segments stay as they are')
      },
    })
    const note = {began: new Date().toISOString(), version: KV_VERSION}
    writer.append(LOG_NOTE, Buffer.from(JSON.stringify(note)), Date.now())
    writer.hurry()
    try {
      await proof.promise
    } catch (error) {
      await writer.close()
      throw error
    }
    this.#offset = this.#count - this.#waiting.length - 1
    this.#isUpkeepOk = true
    this.#meter.begin()
    return writer
  }

  #failed(error: unknown, writer: FolderWriter | null): void {
    this.#writer = null
    this.#waiting = []
    this.#problem = systemWords(error)
    const {message, hint} = logError(this.dir, error)
    this.#log.error({dir: this.dir, error: message, hint}, 'this node cannot write its data to disk')
    this.#host?.failed(this.#problem)
    this.#reopening = this.#reopen(writer)
  }

  /** Retries opening the folder until it can be written. */
  async #reopen(broken: FolderWriter | null): Promise<void> {
    const {signal} = this.#stopped
    await broken?.close()
    while (!signal.aborted) {
      await sleep(DISK_RETRY_MS, null, {signal: this.#retryPause.signal}).catch(() => null)
      this.#retryPause = new AbortController()
      if (signal.aborted) return
      const writer = await this.#tryAgain()
      if (!writer) {
        // If the core requested a retry during this attempt, it gets the result of the next attempt instead.
        if (!this.#retryPause.signal.aborted) this.#host?.failed(this.#problem)
        continue
      }
      this.#writer = writer
      this.#problem = ''
      this.#log.info({dir: this.dir}, 'the disk works again: what changed meanwhile is being written')
      return this.#host?.works(writer.positions)
    }
  }

  async #tryAgain(): Promise<FolderWriter | null> {
    try {
      if (!(await this.#hasRoom())) return null
      return await this.#open(this.#host!.clusterId())
    } catch (error) {
      if (error instanceof KvError && isDamage(error))
        await this.#putAside('damaged', error.message).catch(() => undefined)
      else this.#problem = systemWords(error)
      return null
    }
  }

  /** Checks for free space. On a nearly full disk, the next entry would fail again. */
  async #hasRoom(moreBytes = 0): Promise<boolean> {
    const {bavail, bsize} = await statfs(dirname(this.dir))
    return bavail * bsize >= DISK_ROOM_BYTES + moreBytes
  }

  async #isThere(): Promise<boolean> {
    return stat(this.dir).then(
      () => true,
      (error: unknown) => {
        if (errnoCode(error) === 'ENOENT') return false
        throw error
      },
    )
  }

  async #putAside(why: 'old' | 'damaged' | 'stale', words: string): Promise<void> {
    for (let i = 1; ; i++) {
      const to = `${this.dir}.${why}${i === 1 ? '' : `-${i}`}`
      if (await stat(to).catch(() => null)) continue
      await rename(this.dir, to)
      return this.#log.warn({dir: to}, words)
    }
  }

  async #readIncarnations(): Promise<string[]> {
    try {
      const value: unknown = JSON.parse(await readFile(join(this.dir, INCARNATIONS_FILE), 'utf8'))
      return Array.isArray(value) ? value.map(String) : []
    } catch {
      // Without this file the cluster treats the node as one that has no data.
      return []
    }
  }

  #writeIncarnations(): Promise<void> {
    return replaceFile(join(this.dir, INCARNATIONS_FILE), Buffer.from(`${JSON.stringify(this.incarnations)}\n`))
  }
}
