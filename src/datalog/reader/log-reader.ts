/**
 * Reads the entries of a folder in order. It takes no lock and changes nothing, so the writer may be running, and may
 * compress or remove segments meanwhile. An entry that is still being written is not read. With `follow` the reader
 * waits for it.
 *
 * The segments are listed again each time one is opened, because it may have been compressed since, or a new one may
 * have begun.
 */
import {join} from 'node:path'
import {setTimeout as sleep} from 'node:timers/promises'
import {errnoCode} from '../../disk/durable-file.ts'
import {LOG_RECORDS} from '../../record/log-entry.ts'
import {damaged, foreign, logError, missing, noLog, unknownFormat, removedMeanwhile} from '../log-errors.ts'
import {nodeLogFileSystem, type LogFileSystem} from '../log-fs.ts'
import {
  listSegments,
  openListed,
  PLAIN_SUFFIX,
  type SegmentSource,
  segmentStem,
  type SegmentName,
} from '../segment/segment-files.ts'
import {
  BLOCK_FOOT,
  BLOCK_HEAD,
  BLOCK_HEAD_BYTES,
  findBlockHead,
  readBlock,
  readIdentity,
  type Block,
} from '../segment/segment-format.ts'
import {joinRecords, type Span} from '../segment/record-span.ts'
import {scanBuffer, scanSegment} from '../segment/segment-scan.ts'
import {decodeFoot, rangeOf} from '../segment/segment-table.ts'
import type {LogDamage, LogIdentity, LoggedEntry, LogReader, ReadOptions} from '../types.ts'

/** How often a reader with `follow` checks whether the log has grown. */
const LOG_FOLLOW_POLL_MS = 50

/**
 * Opens the log in a folder. Errors: E_LOG (there is none, or it cannot be read), E_LOG_FORMAT, E_LOG_FOREIGN (segments
 * of two clusters), E_LOG_DAMAGED (no segment has a readable identity). `entries` also throws E_LOG_MISSING.
 */
export async function openLogReader(
  dir: string,
  {fs = nodeLogFileSystem}: {fs?: LogFileSystem} = {},
): Promise<FolderReader> {
  try {
    const names = await listSegments(dir, fs)
    if (names.length === 0) throw noLog(dir)
    let identity: LogIdentity | null = null
    for (const name of names) identity = (await identityOf(dir, name, fs, identity)) ?? identity
    if (identity !== null) return new FolderReader(dir, fs, identity)
    throw damaged({
      segment: names[0]!.number,
      file: names[0]!.file,
      offset: 0,
      words: 'no segment has a readable cluster id',
    })
  } catch (error) {
    throw errnoCode(error) === 'ENOENT' ? noLog(dir) : logError(dir, error)
  }
}

/** Id of the cluster whose log is in the folder; null: there is none yet. Errors: as `openLogReader`. */
export async function clusterOfLog(dir: string, fs: LogFileSystem = nodeLogFileSystem): Promise<string | null> {
  const names = await listSegments(dir, fs).catch((error: unknown) => {
    if (errnoCode(error) === 'ENOENT') return []
    throw logError(dir, error)
  })
  if (names.length === 0) return null
  const reader = await openLogReader(dir, {fs})
  await reader.close()
  return reader.identity.clusterId
}

/** Returns null if the segment is damaged or gone. Errors: E_LOG_FORMAT, E_LOG_FOREIGN. */
async function identityOf(
  dir: string,
  name: SegmentName,
  fs: LogFileSystem,
  wanted: LogIdentity | null,
): Promise<LogIdentity | null> {
  const source = await openListed(dir, name, fs)
  if (source === null) return null
  try {
    const block = source.foot ?? (await readHead(source))
    return block === null ? null : checkIdentity(name.file, block.body, wanted)
  } finally {
    await source.close()
  }
}

/** The first block of a segment, or null if that is not an intact HEAD. */
export async function readHead(source: SegmentSource): Promise<Block | null> {
  let buf = await source.read(0, BLOCK_HEAD_BYTES)
  let verdict = readBlock(buf, 0, 0, source.name.number)
  if (verdict.kind === 'need') {
    buf = await source.read(0, Math.min(buf.length + verdict.bytes, source.name.isCompressed ? Infinity : source.bytes))
    verdict = readBlock(buf, 0, 0, source.name.number)
  }
  return verdict.kind === 'ok' && verdict.block.kind === BLOCK_HEAD ? verdict.block : null
}

/**
 * Reads a segment's identity from the body of its HEAD or FOOT, and compares its cluster with `wanted`. Returns null if
 * the body is malformed. Errors: E_LOG_FORMAT, E_LOG_FOREIGN.
 */
export function checkIdentity(file: string, body: Buffer, wanted: LogIdentity | null): LogIdentity | null {
  const identity = readIdentity(body)
  if ('words' in identity) {
    if (identity.isFormat) throw unknownFormat(file, identity.words)
    return null
  }
  if (wanted !== null && identity.clusterId !== wanted.clusterId) {
    throw foreign(file, identity.clusterId, wanted.clusterId)
  }
  return {clusterId: identity.clusterId, nodeId: identity.nodeId}
}

/** How reading a segment ended: at its FOOT, at the end of the wanted or available entries, or with the file gone. */
type Ending = {readonly kind: 'sealed'; readonly crc: number | null} | {readonly kind: 'done'} | {readonly kind: 'gone'}

export class FolderReader implements LogReader {
  readonly identity: LogIdentity
  /** For `reusesBuffer`. */
  scratch: Buffer | undefined
  readonly #dir: string
  readonly #fs: LogFileSystem
  #isClosed = false

  constructor(dir: string, fs: LogFileSystem, identity: LogIdentity) {
    this.#dir = dir
    this.#fs = fs
    this.identity = identity
  }

  async *entries(options: ReadOptions = {}): AsyncGenerator<LoggedEntry, void> {
    for await (const run of this.runs(options))
      for (const entry of run) {
        if (options.follow?.aborted) return
        yield entry
      }
  }

  /** Like `entries`, but yields several at a time, which is far cheaper for small entries. */
  async *runs(options: ReadOptions = {}): AsyncGenerator<readonly LoggedEntry[], void> {
    const names = await this.#list()
    let number = options.from?.segment ?? names[0]?.number ?? 1
    // Report missing segments before reading, so that a caller who applies entries does not fail halfway.
    if (!options.onDamage) this.#checkWhole(names, number)
    let crc: number | null = null
    let hasBegun = options.from !== undefined
    for (;;) {
      const listed = await this.#list()
      const name = listed.find((found) => found.number >= number)
      if (name === undefined) {
        if (!(await this.#wait(options))) return
        continue
      }
      if (name.number > number) {
        // Segments that were removed from the log's start before reading began do not count as missing.
        if (hasBegun) this.#tellMissing(number, name.number - 1, options, name === listed[0])
        number = name.number
        crc = null
      }
      const ending: Ending = yield* this.#segment(name, crc, options)
      if (ending.kind === 'done') return
      if (ending.kind === 'gone') continue
      crc = ending.crc
      hasBegun = true
      number++
    }
  }

  async segmentSizes(): Promise<Map<number, number>> {
    const sizes = new Map<number, number>()
    for (const name of await this.#list()) {
      const source = await openListed(this.#dir, name, this.#fs).catch((error: unknown) => {
        throw logError(this.#dir, error)
      })
      if (source === null) continue
      sizes.set(name.number, source.foot?.end ?? source.bytes)
      await source.close()
    }
    return sizes
  }

  async close(): Promise<void> {
    this.#isClosed = true
  }

  async #list(): Promise<SegmentName[]> {
    return listSegments(this.#dir, this.#fs).catch((error: unknown) => {
      throw logError(this.#dir, error)
    })
  }

  /** Waits for the log to grow. Returns false if the reader does not follow the log, or has stopped. */
  async #wait({follow}: ReadOptions): Promise<boolean> {
    if (!follow || follow.aborted || this.#isClosed) return false
    await sleep(LOG_FOLLOW_POLL_MS, undefined, {signal: follow}).catch(() => undefined)
    return true
  }

  #checkWhole(names: readonly SegmentName[], from: number): void {
    let next = from
    for (const {number} of names) {
      if (number < next) continue
      if (number > next) throw missing(this.#dir, next, number - 1)
      next++
    }
  }

  /** Reports missing segments. `isOldest`: no earlier segment exists either, so the writer must have removed them. */
  #tellMissing(first: number, last: number, {onDamage}: ReadOptions, isOldest: boolean): void {
    const isOne = first === last
    if (!onDamage) {
      if (!isOldest) throw missing(this.#dir, first, last)
      throw removedMeanwhile(isOne ? `segment ${first} was` : `segments ${first} to ${last} were`)
    }
    const words = isOne ? 'the segment is missing' : `segments ${first} to ${last} are missing`
    onDamage({segment: first, file: join(this.#dir, segmentStem(first) + PLAIN_SUFFIX), offset: 0, words})
  }

  async *#segment(name: SegmentName, crc: number | null, options: ReadOptions): AsyncGenerator<LoggedEntry[], Ending> {
    const source = await openListed(this.#dir, name, this.#fs).catch((error: unknown) => {
      throw logError(this.#dir, error)
    })
    if (source === null) return {kind: 'gone'}
    try {
      return yield* new SegmentReader(this, source, options).read(crc)
    } catch (error) {
      throw logError(this.#dir, error)
    } finally {
      await source.close()
    }
  }

  /** For SegmentReader: is there a later segment? */
  async hasLater(number: number): Promise<boolean> {
    return (await this.#list()).some((name) => name.number > number)
  }

  waitForMore(options: ReadOptions): Promise<boolean> {
    return this.#wait(options)
  }
}

function joinedEntry(span: Span, segment: number): LoggedEntry {
  const {offset, time, blockCount} = span
  return {kind: LOG_RECORDS, body: joinRecords(span), segment, offset, time, joinedCount: blockCount}
}

/** Reads one segment, to its end or as long as it grows. */
class SegmentReader {
  readonly #folder: FolderReader
  readonly #source: SegmentSource
  readonly #options: ReadOptions
  /** Entries before this offset are skipped. */
  readonly #from: number

  constructor(folder: FolderReader, source: SegmentSource, options: ReadOptions) {
    this.#folder = folder
    this.#source = source
    this.#options = options
    this.#from = options.from?.segment === source.name.number ? options.from.offset : 0
  }

  async *read(crc: number | null): AsyncGenerator<LoggedEntry[], Ending> {
    const {foot, name} = this.#source
    const range = this.#range()
    if (range === null) return {kind: 'sealed', crc: foot!.crc}
    let at = Math.max(range.first, await this.#wantedFrom())
    let previous = at > 0 ? null : crc
    let isLastTry = false
    const scratch = this.#options.reusesBuffer ? (this.#folder.scratch ??= scanBuffer()) : undefined
    for (;;) {
      for await (const item of scanSegment(this.#source, at, previous, {
        scratch,
        wantsSpans: this.#options.joinsRecords,
      })) {
        if (item.kind === 'damage') {
          if (item.end >= this.#from) this.#tell(item.offset, item.words)
        } else if (item.kind === 'end') {
          if (item.isSealed) return {kind: 'sealed', crc: foot?.crc ?? previous}
          at = item.offset
        } else {
          previous = item.blocks.at(-1)!.crc
          const run = item.span === null ? [] : [joinedEntry(item.span, name.number)]
          const ending = this.#take(item.blocks, range.last, run)
          if (run.length > 0) yield run
          if (ending !== null) return ending
        }
      }
      if (await this.#folder.hasLater(name.number)) {
        // The segment may have been sealed since we read its end, so read once more.
        if (isLastTry) {
          this.#tell(at, 'the segment is not sealed, though there is a later one')
          return {kind: 'sealed', crc: null}
        }
        isLastTry = true
      } else if (!(await this.#folder.waitForMore(this.#options))) {
        return {kind: 'done'}
      }
    }
  }

  /** Adds the wanted entries to `run`. Null: more may follow. */
  #take(blocks: readonly Block[], lastOffset: number, run: LoggedEntry[]): Ending | null {
    const {foot, name} = this.#source
    const {until = Infinity, follow} = this.#options
    for (const block of blocks) {
      const {kind, body, offset, time} = block
      if (offset > lastOffset) return {kind: 'sealed', crc: foot!.crc}
      if (kind >= BLOCK_HEAD) this.#check(block)
      else if (time > until || follow?.aborted) return {kind: 'done'}
      else if (offset >= this.#from) run.push({kind, body, segment: name.number, offset, time})
    }
    return null
  }

  /** The offset of the block that starts at `from`, or one byte before it. 0 if there is no such block. */
  async #wantedFrom(): Promise<number> {
    if (this.#from === 0) return 0
    const base = this.#from - 1
    const head = await this.#source.read(base, BLOCK_HEAD_BYTES + 1)
    const found = findBlockHead(head, 0, base, this.#source.name.number)
    return found < 0 ? 0 : base + found
  }

  #tell(offset: number, words: string): void {
    const damage: LogDamage = {segment: this.#source.name.number, file: this.#source.name.file, offset, words}
    if (!this.#options.onDamage) throw damaged(damage)
    this.#options.onDamage(damage)
  }

  /** Offsets of the first and the last block that may be wanted. Null if the footer rules out every block. */
  #range(): {readonly first: number; readonly last: number} | null {
    const {buckets, since = 0, until = Infinity} = this.#options
    const all = {first: 0, last: Infinity}
    const block = this.#source.foot
    const foot = block === null ? null : decodeFoot(block.body)
    if (block === null || foot === null) return all
    checkIdentity(this.#source.name.file, block.body, this.#folder.identity)
    if (foot.to < since || foot.from > until) return null
    return buckets ? rangeOf(block.body, buckets) : all
  }

  #check({kind, body, offset}: Block): void {
    if (kind !== BLOCK_HEAD && kind !== BLOCK_FOOT) return
    if (checkIdentity(this.#source.name.file, body, this.#folder.identity) === null) {
      this.#tell(offset, 'the block has no readable cluster id')
    }
  }
}
