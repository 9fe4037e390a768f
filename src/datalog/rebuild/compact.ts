/**
 * Compacts a log that has no writer, keeping only the last state of each key.
 *
 *   segments 1 .. n           S ..
 *   | old entries          |  | NOTE, for each bucket SNAPSHOT_BEGIN (compacted), its keys, SNAPSHOT_END | what comes
 *                             later
 *                          `- sealed here
 *
 * The snapshots are appended like any others, in new segments. When all are durable and have been read back, the
 * segments before S are removed, oldest first. So the folder is always a valid log with the same content, even after a
 * kill, a full disk or a power cut: an unfinished snapshot is ignored, and a log may begin with any segment. Replacing
 * the folder with a temporary copy would need two renames, with no log between them. A run that fails removes what it
 * appended. After a kill, the next run does that.
 *
 * A snapshot has its bucket's position in the log, so later entries continue from it. A snapshot starts empty, so
 * deletes need no tombstones, and any older snapshot that could bring a key back is removed with its segment. The
 * history in between is lost.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {join} from 'node:path'
import {assert} from '../../base/assert.ts'
import {REBUILD_PARTITIONS} from '../../constants.ts'
import {BucketSnapshot} from '../../core/storage/keyspace/bucket-snapshot.ts'
import {errnoCode, openToRead} from '../../disk/durable-file.ts'
import {FolderInUse, type FolderLock} from '../../disk/folder-lock.ts'
import {KvError} from '../../errors.ts'
import {RecordWriter} from '../../record/codec.ts'
import {
  encodeLogLines,
  SNAPSHOT_COMPACTED,
  LOG_SNAPSHOT,
  LOG_SNAPSHOT_BEGIN,
  LOG_SNAPSHOT_END,
  LOG_NOTE,
} from '../../record/log-entry.ts'
import {OP_DELETE} from '../../record/op.ts'
import {logError, logInUse} from '../log-errors.ts'
import {nodeLogFileSystem, type LogFileSystem} from '../log-fs.ts'
import {openLogReader} from '../reader/log-reader.ts'
import {openLogWriter, type FolderWriter} from '../writer/log-writer.ts'
import {damaged} from '../groups.ts'
import {BUCKET_WHOLE, outlineLog, type LogOutline} from './outline.ts'
import {bucketsOf} from './partition-files.ts'
import {rebuildLog, type Rebuilt} from './rebuild.ts'
import {COMPRESSED_SUFFIX, listSegments, PLAIN_SUFFIX, segmentStem} from '../segment/segment-files.ts'
import {encodeCatalog} from '../../record/catalog.ts'
import type {BucketStore} from './bucket-store.ts'
import type {LogReader, LogWriter} from '../types.ts'

/** The most bytes that a compaction keeps queued for the disk. */
const COMPACT_PENDING_BYTES_MAX = 16 * 1024 * 1024
/** Records written before the snapshot is put into the log. */
const RECORDS_PER_STEP = 1_000
const APPEND_BYTES = 256 * 1024
const WAIT_MS = 2

export interface CompactOptions {
  readonly signal: AbortSignal
  /** `done` is the share that was read, the keys that were written, or the entries that were checked. */
  readonly onProgress?: (phase: 'read' | 'write' | 'check', done: number) => void
  /** The size limit of the new segments. */
  readonly segmentBytes?: number
  readonly tempFolder?: string
  /** Injected bug `compact-drops-tombstone`: deleted keys come back. */
  readonly dropsTombstones?: boolean
  /** For tests: a disk that fails or ends the process. */
  readonly fs?: LogFileSystem
}

export interface LogSize {
  readonly segments: number
  readonly bytes: number
}

export interface CompactReport {
  readonly before: LogSize
  readonly after: LogSize
  /** Buckets with a snapshot now, and keys in them. */
  readonly buckets: number
  readonly keys: number
  /** The number of records before and after the compaction. */
  readonly recordsBefore: number
  readonly recordsAfter: number
  /** Buckets whose newest snapshot was never finished: they have the state before it. */
  readonly unfinished: readonly number[]
}

/**
 * Compacts the log in a folder. Errors: E_LOG and related codes, E_LOG_IN_USE while a process writes it, E_TEMP_FILE,
 * E_INTERRUPTED. Whatever the error, the log has the same content as before.
 */
export async function compactLog(dir: string, options: CompactOptions): Promise<CompactReport> {
  const {fs = nodeLogFileSystem} = options
  const reader = await openLogReader(dir, {fs})
  const lock = await fs.lock(dir).catch((error: unknown) => {
    throw error instanceof FolderInUse ? logInUse(dir, error) : logError(dir, error)
  })
  try {
    return await compactLocked(dir, reader, {...options, fs: underLock(fs, lock)})
  } finally {
    await lock.release()
  }
}

/**
 * Lets the compaction's successive writers share one lock, so that no other process writes between them. If another
 * process took the lock anyway while this one was paused, nothing is removed: the last segments are that process's.
 */
function underLock(fs: LogFileSystem, lock: FolderLock): LogFileSystem {
  const confirm = (): Promise<void> => lock.confirm()
  return {
    ...fs,
    lock: async () => ({confirm, isSure: () => lock.isSure(), release: async () => undefined}),
    unlink: (path) => confirm().then(() => fs.unlink(path)),
    rename: (from, to) => confirm().then(() => fs.rename(from, to)),
  }
}

async function compactLocked(
  dir: string,
  reader: LogReader,
  options: CompactOptions & {readonly fs: LogFileSystem},
): Promise<CompactReport> {
  const {fs} = options
  const before = await sizeOf(dir, fs)
  const isCompressing = (await listSegments(dir, fs)).some((name) => name.isCompressed)
  const first = await beginSegment(dir, reader, fs)
  let report: Omit<CompactReport, 'before' | 'after'>
  try {
    const {writer, failure} = await openWriter(dir, reader, {...options, isCompressing})
    try {
      report = await appendSnapshots(first, reader, writer, failure, options)
    } finally {
      await writer.close()
    }
  } catch (error) {
    await removeFrom(dir, first, fs)
    throw error
  }
  await removeBefore(dir, first, fs)
  // The log's next writer compresses any segments that are still plain.
  return {...report, before, after: await sizeOf(dir, fs)}
}

/** Appends the snapshots and reads them back. */
async function appendSnapshots(
  first: number,
  reader: LogReader,
  writer: FolderWriter,
  failure: () => KvError | null,
  options: CompactOptions,
): Promise<Omit<CompactReport, 'before' | 'after'>> {
  const rebuilt = await rebuildLog(reader, {
    signal: options.signal,
    tempFolder: options.tempFolder,
    onProgress: (share) => options.onProgress?.('read', share),
  })
  try {
    const {outline, summary} = rebuilt
    assert(outline !== null, 'a log has an outline')
    // The node that owns the log ends its unfinished transactions when it starts.
    rebuilt.deciders = []
    if (options.dropsTombstones) rebuilt.ignoredOp = OP_DELETE
    const snapshots = new SnapshotAppender(writer, outline, failure, options)
    await snapshots.append(rebuilt)
    await untilDurable(writer, snapshots.appended, failure)
    await checkSnapshots(reader, first, rebuilt, outline, options)
    const {known, records, unfinished} = summary
    const counts = {
      buckets: known.length,
      keys: snapshots.keys,
      recordsBefore: records,
      recordsAfter: snapshots.records,
    }
    return {...counts, unfinished}
  } finally {
    await rebuilt.close()
  }
}

/**
 * Seals the last segment, begins another, and returns its number. With a size limit of one byte, every entry that is
 * not the first in its segment begins a new one.
 */
async function beginSegment(dir: string, reader: LogReader, fs: LogFileSystem): Promise<number> {
  const {writer, failure} = await openWriter(dir, reader, {fs, segmentBytes: 1})
  try {
    await untilDurable(writer, writer.append(LOG_NOTE, Buffer.from(JSON.stringify({compaction: 'begun'})), 0), failure)
  } finally {
    await writer.close()
  }
  return (await listSegments(dir, fs)).at(-1)!.number
}

async function openWriter(
  dir: string,
  {identity}: LogReader,
  {
    fs = nodeLogFileSystem,
    segmentBytes,
    isCompressing = false,
  }: Pick<CompactOptions, 'fs' | 'segmentBytes'> & {
    readonly isCompressing?: boolean
  },
): Promise<{writer: FolderWriter; failure: () => KvError | null}> {
  const failed: KvError[] = []
  const writer = await openLogWriter(dir, {
    ...{identity, fs, isDaily: false, isCompressing},
    // New entries get the time of the log's last entry, not the current time, because the content is as of then.
    now: 0,
    ...(segmentBytes !== undefined && {segmentBytes}),
    onFailed: (error) => failed.push(error),
  })
  return {writer, failure: () => failed[0] ?? null}
}

/** Errors: that of the disk. */
async function untilDurable(writer: LogWriter, appended: number, failure: () => KvError | null): Promise<void> {
  while (writer.durable < appended) {
    const error = failure()
    if (error !== null) throw error
    await sleep(WAIT_MS)
  }
}

/** Appends a snapshot of every bucket of which the log has the content. */
class SnapshotAppender {
  readonly #writer: FolderWriter
  readonly #outline: LogOutline
  readonly #failure: () => KvError | null
  readonly #options: CompactOptions
  readonly #records = new RecordWriter()
  appended = 0
  keys = 0
  records = 0

  constructor(writer: FolderWriter, outline: LogOutline, failure: () => KvError | null, options: CompactOptions) {
    this.#writer = writer
    this.#outline = outline
    this.#failure = failure
    this.#options = options
  }

  async append(rebuilt: Rebuilt): Promise<void> {
    if (rebuilt.catalog)
      this.appended = this.#writer.append(LOG_NOTE, encodeCatalog(rebuilt.catalog), this.#outline.lastTime)
    const known = new Set(rebuilt.summary.known)
    for (let partition = 0; partition < REBUILD_PARTITIONS; partition++) {
      const {from, to} = bucketsOf(partition)
      const buckets = Array.from({length: to - from}, (_, i) => from + i).filter((bucket) => known.has(bucket))
      const store = await rebuilt.load(partition)
      const isBlank = (bucket: number): boolean => store.effects.keyspace.isBlank(bucket)
      this.#lines(LOG_SNAPSHOT_BEGIN, buckets.filter(isBlank))
      this.#lines(LOG_SNAPSHOT_END, buckets.filter(isBlank))
      for (const bucket of buckets) if (!isBlank(bucket)) await this.#snapshot(store, bucket)
    }
  }

  /** Buckets are written one at a time, so a kill leaves at most one snapshot unfinished. */
  async #snapshot(store: BucketStore, bucket: number): Promise<void> {
    const {effects} = store
    effects.epoch[bucket] = this.#outline.epoch[bucket]!
    effects.seq[bucket] = this.#outline.seq[bucket]!
    effects.time = this.#outline.lastTime
    effects.packsParts = this.#writer.hasParts
    this.#lines(LOG_SNAPSHOT_BEGIN, [bucket])
    const snapshot = new BucketSnapshot(effects, bucket, this.#records, false)
    while (snapshot.step(RECORDS_PER_STEP) <= 0) await this.#put(APPEND_BYTES)
    await this.#put(0)
    this.#lines(LOG_SNAPSHOT_END, [bucket])
    this.keys += store.count(bucket)
    this.#options.onProgress?.('write', this.keys)
  }

  #lines(kind: number, buckets: readonly number[]): void {
    if (buckets.length === 0) return
    const {epoch, seq} = this.#outline
    const code = kind === LOG_SNAPSHOT_BEGIN ? SNAPSHOT_COMPACTED : 0
    const lines = buckets.map((bucket) => ({bucket, epoch: epoch[bucket]!, seq: seq[bucket]!, code}))
    this.appended = this.#writer.append(kind, encodeLogLines(lines), this.#outline.lastTime)
  }

  /** Appends the buffered records to the log if they exceed `above` bytes. Waits while the disk is behind. */
  async #put(above: number): Promise<void> {
    if (this.#records.pendingBytes > above) {
      this.records += this.#records.recordCount
      for (const frames of this.#records.frames()) {
        this.appended = this.#writer.append(LOG_SNAPSHOT, frames, this.#outline.lastTime)
      }
    }
    do {
      const error = this.#failure()
      if (error !== null) throw error
      if (this.#options.signal.aborted) throw interrupted()
      if (this.#writer.pendingBytes > COMPACT_PENDING_BYTES_MAX) await sleep(WAIT_MS)
    } while (this.#writer.pendingBytes > COMPACT_PENDING_BYTES_MAX)
  }
}

/** Reads the new snapshots back before the segments that they replace are removed. Errors: E_LOG_DAMAGED. */
async function checkSnapshots(
  reader: LogReader,
  first: number,
  {summary}: Rebuilt,
  {epoch, seq}: LogOutline,
  {signal, onProgress}: CompactOptions,
): Promise<void> {
  const entries = reader.entries({from: {segment: first, offset: 0}})
  const check = await outlineLog(entries)
  onProgress?.('check', check.entries)
  if (signal.aborted) throw interrupted()
  for (const bucket of summary.known) {
    const isThere = check.stateOf(bucket) === BUCKET_WHOLE
    if (isThere && check.epoch[bucket] === epoch[bucket] && check.seq[bucket] === seq[bucket]) continue
    throw damaged(first, 0, `the snapshot of bucket ${bucket} is not what was written`)
  }
}

function interrupted(): KvError {
  return new KvError(
    'E_INTERRUPTED',
    'Interrupted: the log has the same data as before.',
    'Run the same command again.',
  )
}

/** Removes the segments before `first`, oldest first, so that the log never has a hole. Errors: E_LOG. */
async function removeBefore(dir: string, first: number, fs: LogFileSystem): Promise<void> {
  try {
    for (const {number} of await listSegments(dir, fs)) {
      if (number >= first) break
      for (const suffix of [COMPRESSED_SUFFIX, PLAIN_SUFFIX]) {
        await fs.unlink(join(dir, segmentStem(number) + suffix)).catch((error: unknown) => {
          if (errnoCode(error) !== 'ENOENT') throw error
        })
      }
      // Sync after each removal, so that a power cut cannot bring back a segment without its successor.
      await fs.syncFolder(dir)
    }
  } catch (error) {
    throw logError(dir, error)
  }
}

/**
 * Removes the snapshots of a failed run, or a full disk would have no room for the next run. The newest segment goes
 * first, so that the log never has a hole. A segment that cannot be removed does no harm. The log's first segment
 * stays.
 */
async function removeFrom(dir: string, first: number, fs: LogFileSystem): Promise<void> {
  try {
    const names = await listSegments(dir, fs)
    for (const {number, file} of names.slice(1).reverse()) {
      if (number < first) break
      await fs.unlink(file)
      await fs.syncFolder(dir)
    }
  } catch {
    // The caller reports the original error instead.
  }
}

async function sizeOf(dir: string, fs: LogFileSystem): Promise<LogSize> {
  try {
    const names = await listSegments(dir, fs)
    let bytes = 0
    for (const {file: path} of names) {
      const file = await openToRead(path, fs)
      bytes += (await file.stat()).size
      await file.close()
    }
    return {segments: names.length, bytes}
  } catch (error) {
    throw logError(dir, error)
  }
}
