/**
 * The data log of a data-log node. It writes what the core's recorder receives to a folder (src/datalog), and tells the
 * core what is durable.
 *
 *   core -> append -> [queue until the cluster's id is known] -> LogWriter
 *   -> durable(number) -> core -> acknowledgements to masters
 *
 * A node that joins for the first time does not know its cluster's id yet. It receives nothing before it is admitted,
 * so it opens the folder with the first entry. A restarted node opens it at once, because it must tell the masters the
 * log's position in each bucket.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {LOG_NOTE, keptRows} from '../../record/log-entry.ts'
import {LogPositions} from '../../record/log-position.ts'
import {KV_VERSION} from '../../constants.ts'
import type {KvError} from '../../errors.ts'
import {nodeLogFileSystem} from '../../datalog/log-fs.ts'
import {clusterOfLog, openLogReader} from '../../datalog/reader/log-reader.ts'
import {openLogWriter, type FolderWriter} from '../../datalog/writer/log-writer.ts'
import {listSegments} from '../../datalog/segment/segment-files.ts'
import type {DataLogOptions} from '../options.ts'
import type {LogDuty} from '../../core/cluster/log-duty.ts'
import type {LoggedEntry, LogPlace, LogReader} from '../../datalog/types.ts'
import type {NodeLog} from '../log.ts'
import type {LogSink} from '../../record/log-entry.ts'
import type {LogPage} from '../../core/execution/host.ts'

const END_MS = 2_000
const POLL_MS = 10

export interface DataLogHost {
  /** Returns the cluster's id (40 hex digits), or '' while it is not known. */
  clusterId(): string
  /** Returns the format that new entries need, or undefined while the log must keep the one that it has. */
  format(): number | undefined
  /** Called when all entries up to number `mark` are durable. */
  durable(mark: number): void
  /** Requests new snapshots of these buckets, so that old segments can be deleted. */
  renew(buckets: readonly number[]): void
  /** Called once, when the log can no longer be written. The node must then stop. */
  failed(error: Error): void
}

export class DataLog implements LogSink {
  readonly #options: DataLogOptions
  readonly #nodeId: string
  readonly #log: NodeLog
  #host: DataLogHost | null = null
  #writer: FolderWriter | null = null
  #opening: Promise<void> | null = null
  readonly #waiting: {readonly kind: number; readonly body: readonly Buffer[]; readonly time: number}[] = []
  #reader: Promise<LogReader> | null = null
  #clusterId = ''
  #count = 0
  /** The number of entries that this class appended itself. The core's entry numbers do not include them. */
  #own = 0

  constructor(options: DataLogOptions, nodeId: string, log: NodeLog) {
    this.#options = options
    this.#nodeId = nodeId
    this.#log = log
  }

  get mode(): 'async' | 'sync' {
    return this.#options.ack
  }

  get dir(): string {
    return this.#options.dir
  }

  /** The log's position in each bucket. */
  get positions(): LogPositions {
    return this.#writer?.positions ?? new LogPositions()
  }

  /** `clusterId` is the id in the node's stored facts, or '' if there is none. Errors: E_LOG and related codes. */
  async begin(clusterId: string, host: DataLogHost): Promise<void> {
    this.#host = host
    // If the data dir was lost, the log's own files still have the cluster id.
    this.#clusterId = clusterId || ((await clusterOfLog(this.#options.dir)) ?? '')
    if (this.#clusterId !== '') await this.#open(this.#clusterId)
  }

  /** The id of the cluster that the log belongs to, or '' if the log was new at startup. */
  get clusterId(): string {
    return this.#clusterId
  }

  async #open(clusterId: string): Promise<void> {
    const {dir, segmentBytes, isDaily, isCompressed, keepBytes, keepDays} = this.#options
    const writer = await openLogWriter(dir, {
      identity: {clusterId, nodeId: this.#nodeId},
      segmentBytes,
      isDaily,
      format: () => this.#host?.format(),
      isCompressing: isCompressed,
      ...(keepBytes !== undefined && {keepBytes}),
      ...(keepDays !== undefined && {keepDays}),
      onTrouble: (error) =>
        this.#log.error({dir, error: error.message}, 'old segments of the data log stay as they are'),
      onNeeded: (segment) => this.#renew(segment),
      onDurable: (number) => this.#host?.durable(Math.max(0, number - this.#own)),
      onFailed: (error) => this.#failed(error),
      onLock: (words) => this.#log.warn({dir}, words),
      onCut: (cut) => this.#log.warn(cut, 'the end of the data log was torn, and is cut off'),
    })
    const note = {began: new Date().toISOString(), version: KV_VERSION, ack: this.#options.ack, pid: process.pid}
    writer.append(LOG_NOTE, Buffer.from(JSON.stringify(note)), Date.now())
    this.#own++
    for (const {kind, body, time} of this.#waiting.splice(0)) writer.append(kind, body, time)
    this.#writer = writer
    this.#log.info({dir, clusterId}, 'data log open')
  }

  /** Requests new snapshots of the buckets that prevent deleting the segments up to `segment`. */
  #renew(segment: number): void {
    const buckets = this.#writer?.neededBy(segment) ?? []
    if (buckets.length === 0) return
    this.#log.debug({segment, buckets: buckets.length}, 'requesting new snapshots, so that old segments can be removed')
    this.#host?.renew(buckets)
  }

  append(kind: number, body: Buffer): number {
    const time = Date.now()
    if (this.#writer) this.#writer.append(kind, body, time)
    else {
      this.#waiting.push({kind, body: keptRows(body), time})
      this.#opening ??= this.#open(this.#host!.clusterId()).catch((error: KvError) => this.#failed(error))
    }
    return ++this.#count
  }

  /** Reads about `bytes` of entries, starting at `from`, as they are in the files. Errors: E_LOG and related codes. */
  async read(from: LogPlace, bytes: number): Promise<LogPage> {
    const {dir} = this.#options
    const lastSegment = (await listSegments(dir, nodeLogFileSystem)).at(-1)?.number ?? 0
    if (lastSegment === 0) return {next: from, lastSegment, entries: []}
    this.#reader ??= openLogReader(dir)
    const reader = await this.#reader
    const entries: LoggedEntry[] = []
    let next = from
    let left = bytes
    if (bytes > 0) {
      for await (const entry of reader.entries(from.segment === 0 ? {} : {from})) {
        entries.push(entry)
        next = {segment: entry.segment, offset: entry.offset + 1}
        left -= entry.body.length
        if (left <= 0) break
      }
    }
    return {next, lastSegment, entries}
  }

  /** Makes all appended entries durable, then closes the log. */
  async close(): Promise<void> {
    await this.#opening
    await this.#writer?.close()
  }

  #failed(error: KvError): void {
    this.#log.error({dir: this.#options.dir, error: error.message}, 'the data log cannot be written: this node stops')
    this.#host?.failed(error)
  }
}

/**
 * Asks the masters to stop waiting for this data-log node before it stops. If the cluster does not agree in time, it
 * notices the node's silence instead. The node stays a member, marked down: masters keep a backlog for it, and it
 * resumes from its log when it returns.
 */
export async function endDuty(duty: LogDuty, isForced: () => boolean): Promise<true> {
  const until = performance.now() + END_MS
  while (!duty.end() && !isForced() && performance.now() < until) await sleep(POLL_MS)
  return true
}
