/**
 * Writes the log of a folder. `append` decides where a segment ends, and the contents of its FOOT and the next HEAD;
 * write-queue.ts takes all of that to the disk, and log-upkeep.ts looks after the sealed segments.
 */
import {assert} from '../../base/assert.ts'
import {LOG_ENTRY_BYTES_MAX, LOG_SEGMENT_BYTES, LOG_SEGMENT_BYTES_MAX, TIME_MS_MAX} from '../../constants.ts'
import {FolderInUse, type FolderLock} from '../../disk/folder-lock.ts'
import {logError, logInUse} from '../log-errors.ts'
import {nodeLogFileSystem, type LogFileSystem} from '../log-fs.ts'
import {recover, type Recovered} from './log-recovery.ts'
import {bodyOf} from '../segment/large-body.ts'
import {OpenSegment} from '../segment/open-segment.ts'
import {BLOCK_HEAD_BYTES, SEGMENT_FORMAT_WITH_PARTS} from '../segment/segment-format.ts'
import {SealBypass, readBypass, removeBypass, type Bypassed} from './seal-bypass.ts'
import {LogUpkeep} from './log-upkeep.ts'
import {WriteQueue} from './write-queue.ts'
import {bytesOf} from '../../record/frames/frame-rows.ts'
import {withoutLargeReplies} from './large-replies.ts'
import {LARGE_BODY_BYTES, LOG_NOTE, hasFrames} from '../../record/log-entry.ts'
import {LatestCatalog} from './latest-catalog.ts'
import type {LogPositions} from '../../record/log-position.ts'
import type {LogWriterOptions} from './log-writer-options.ts'
import type {SegmentTable} from '../segment/segment-table.ts'
import type {LogIdentity, LogWriter} from '../types.ts'

const DAY_MS = 86_400_000

/**
 * Opens the log in a folder to write on, or begins one. Errors: E_LOG_IN_USE, E_LOG_FOREIGN (the log of another
 * cluster), E_LOG_FORMAT, E_LOG_DAMAGED, E_LOG_MISSING, E_LOG (the disk).
 */
export async function openLogWriter(dir: string, options: LogWriterOptions): Promise<FolderWriter> {
  const {fs = nodeLogFileSystem, identity, segmentBytes = LOG_SEGMENT_BYTES} = options
  assert(segmentBytes > 0 && segmentBytes <= LOG_SEGMENT_BYTES_MAX, 'the size of a segment has a limit')
  let lock: FolderLock | null = null
  let writer: FolderWriter | null = null
  try {
    await fs.makeFolder(dir)
    lock = await fs.lock(dir, {lost: (error) => writer?.giveUp(error), ...(options.onLock && {note: options.onLock})})
    const recovered = await recover(dir, identity, fs)
    if (recovered.cut !== null) options.onCut?.(recovered.cut)
    const end = {...recovered, isOpen: recovered.open !== null, entries: recovered.table.blocks}
    const bypassed = await readBypass(dir, fs, end)
    writer = new FolderWriter(dir, fs, lock, recovered, options)
    await writer.begin(bypassed)
    return writer
  } catch (error) {
    await lock?.release()
    throw error instanceof FolderInUse ? logInUse(dir, error) : logError(dir, error)
  }
}

export class FolderWriter implements LogWriter {
  readonly identity: LogIdentity
  readonly #dir: string
  readonly #fs: LogFileSystem
  readonly #lock: FolderLock
  readonly #options: LogWriterOptions
  readonly #segmentBytes: number
  readonly #table: SegmentTable
  readonly #recovered: Recovered
  /** The state as `append` sees it: the segment's number, the next entry's offset, and the last entry's time. */
  #number: number
  #offset: number
  #time: number
  #appended = 0
  /** The first segment that was needed at the last seal. */
  #sealedNeededFrom = 0
  /** The next entry begins a segment. */
  #isRotating = false
  /** Each segment begins with the catalog, so that removing old segments does not lose it. */
  readonly #catalog = new LatestCatalog()
  readonly #upkeep: LogUpkeep
  /** The segment that is open on disk. It can lag behind `#number`. */
  readonly #segment: OpenSegment
  readonly #queue: WriteQueue
  /** The entries of an earlier writer's bypass, while `begin` appends them. */
  #bypassed: Bypassed | null = null
  #closing: Promise<void> | null = null

  constructor(dir: string, fs: LogFileSystem, lock: FolderLock, recovered: Recovered, options: LogWriterOptions) {
    const {number, open, table, crc, time} = recovered
    const size = open?.size ?? 0
    this.#dir = dir
    this.#fs = fs
    this.#lock = lock
    this.#options = options
    this.#upkeep = new LogUpkeep(dir, fs, options)
    this.#recovered = recovered
    this.identity = options.identity
    this.#segmentBytes = options.segmentBytes ?? LOG_SEGMENT_BYTES
    this.#table = table
    this.#number = number
    this.#offset = size
    this.#time = time
    this.#segment = new OpenSegment({dir, fs, lock, number, size, crc, isMarked: open?.isMarked ?? true})
    const onDurable = (count: number): void => {
      if (this.#bypassed !== null) return
      this.#sealIfRenewed()
      options.onDurable?.(count)
    }
    this.#queue = new WriteQueue(dir, this.#segment, lock, {...options, onDurable})
  }

  /** For `openLogWriter`: opens the segment to append to, and appends what a killed writer has left in its bypass. */
  async begin(bypassed: Bypassed | null): Promise<void> {
    const now = Math.max(this.#time, this.#options.now ?? Date.now())
    // The entries keep their times, by which the next writer recognizes them if this one is killed too.
    this.#bypassed = bypassed?.blocks.length ? bypassed : null
    if (this.#bypassed === null) this.#time = now
    await this.#openSegment()
    if (this.#bypassed !== null) await this.#appendBypassed(this.#bypassed)
    this.#bypassed = null
    this.#time = Math.max(this.#time, now)
    if (bypassed !== null) await removeBypass(this.#dir, this.#fs)
  }

  async #appendBypassed({segment, blocks}: Bypassed): Promise<void> {
    if (this.#number < segment) this.#seal()
    for (const {kind, body, time} of blocks) {
      this.#time = Math.max(this.#time, time)
      this.#enqueue(kind, [body], 0)
    }
    const failure = await this.#queue.settle()
    if (failure === null) return
    await this.#upkeep.stop()
    await this.#queue.close(this.#time)
    throw failure
  }

  async #openSegment(): Promise<void> {
    const {open, number} = this.#recovered
    if (open !== null) {
      await this.#segment.open(open.file)
      this.#beginUpkeep(this.#table.neededFrom(number), this.#time)
      return
    }
    const next = number === 0 ? (this.#options.firstSegment ?? 1) : number + 1
    this.#number = next
    this.#table.format = this.#wantedFormat
    this.#table.begin(next, this.#time)
    const head = this.#table.encodeHead(this.identity)
    this.#offset = BLOCK_HEAD_BYTES + head.length
    const neededFrom = this.#table.neededFrom(next)
    await this.#segment.begin(next, head, this.#time)
    this.#beginUpkeep(neededFrom, this.#time)
  }

  get durable(): number {
    return this.#queue.durable
  }

  /** The number of the last append that is in a file, where it survives the death of the process. */
  get written(): number {
    return this.#queue.written
  }

  /** True if `writeNow` would leave entries unwritten. */
  get isLagging(): boolean {
    return this.#queue.isLagging
  }

  /** Bytes of entries that were appended and are not durable. */
  get pendingBytes(): number {
    return this.#queue.pendingBytes
  }

  /** True if the log's entries may have PARTS records. */
  get hasParts(): boolean {
    return this.#wantedFormat >= SEGMENT_FORMAT_WITH_PARTS
  }

  get #wantedFormat(): number {
    return Math.max(this.#table.format, this.#bypassed?.format ?? 0, this.#options.format?.() ?? 0)
  }

  get positions(): LogPositions {
    return this.#table.positions
  }

  /** The buckets whose current state cannot be rebuilt without this segment or an earlier one. */
  neededBy(segment: number): readonly number[] {
    return this.#table.neededBy(segment)
  }

  /** For each bucket, the first segment that is needed to rebuild it. Infinity if the log does not have the bucket. */
  firstSegments(): Float64Array {
    return this.#table.firstSegments()
  }

  /**
   * Seals the open segment before the next entry, however little it has. Returns the last segment that has entries from
   * before.
   */
  rotate(): number {
    this.#isRotating = this.#table.blocks > 0
    return this.#isRotating ? this.#number : this.#number - 1
  }

  /**
   * The entry must be well-formed and follow the log's positions (LogPositions). It may include records of buckets that
   * have no snapshot in the log yet.
   */
  append(kind: number, bytes: Buffer | readonly Buffer[], time: number): number {
    const given = Buffer.isBuffer(bytes) ? [bytes] : bytes
    const rows = hasFrames(kind) ? withoutLargeReplies(given) : given
    const length = bytesOf(rows)
    assert(this.#closing === null, 'nothing is appended to a closed log')
    assert(length <= LOG_ENTRY_BYTES_MAX, 'an entry must fit its limit')
    assert(Number.isInteger(time) && time >= 0 && time <= TIME_MS_MAX, 'a time is in whole ms and has 48 bits')
    this.#time = Math.max(this.#time, time)
    if (this.#mustSeal(BLOCK_HEAD_BYTES + length)) this.#seal()
    if (kind === LOG_NOTE) this.#catalog.take(rows[0]!)
    this.#enqueue(kind, rows, ++this.#appended)
    return this.#appended
  }

  #enqueue(kind: number, rows: readonly Buffer[], number: number): void {
    const body = bodyOf(kind, rows)
    const words = this.#table.takeOwn(kind, body, this.#offset, this.#time)
    if (words !== null) assert(false, `an entry of the log must follow what is there: ${words}`)
    this.#offset += BLOCK_HEAD_BYTES + bytesOf(rows)
    this.#queue.add(kind, body, this.#time, number)
  }

  /**
   * Writes the appended entries now, or later if the disk is busy. Returns true if they were also synced; `onDurable`
   * has then been called.
   */
  writeNow(): boolean {
    return this.#queue.writeNow()
  }

  /** Requests a sync soon, because a caller waits for the appended entries to be durable. */
  hurry(): void {
    this.#queue.hurry(this.#appended)
  }

  /** Makes the appended entries durable, unless the disk has failed, and closes the log. Never throws. */
  close(): Promise<void> {
    this.#closing ??= this.#end()
    return this.#closing
  }

  /** Ends `isUpkeepHeld`. */
  releaseUpkeep(): void {
    this.#upkeep.release()
  }

  /** Stops writing, because another process has taken over the log. */
  giveUp(error: Error): void {
    this.#queue.fail(error)
  }

  #mustSeal(bytes: number): boolean {
    if (this.#wantedFormat !== this.#table.format) return true
    if (this.#table.blocks === 0) return false
    if (this.#isRotating) return true
    if (this.#offset + bytes > this.#segmentBytes + this.#catalog.headBytes && !this.#delaysSeal(bytes)) return true
    return this.#options.isDaily !== false && Math.floor(this.#time / DAY_MS) > Math.floor(this.#table.created / DAY_MS)
  }

  /** A large entry rather overfills its segment than begins the next, because the bypass would write it twice. */
  #delaysSeal(bytes: number): boolean {
    if (bytes <= LARGE_BODY_BYTES || !this.#bypasses) return false
    return this.#offset <= this.#segmentBytes && this.#offset + bytes <= LOG_SEGMENT_BYTES_MAX
  }

  /** True if callers wait for their entries to be in a file, but not for a sync. */
  get #bypasses(): boolean {
    return this.#options.onWritten !== undefined && this.#options.isLazy?.() === true && this.#bypassed === null
  }

  /**
   * Old segments are removed only after a seal. So a log without history seals as soon as the awaited snapshots are
   * complete: the next regular seal may never come.
   */
  #sealIfRenewed(): void {
    const {awaited} = this.#upkeep
    if (awaited === 0 || !this.#options.keepsNoHistory || this.#closing !== null) return
    if (this.#sealedNeededFrom <= awaited && this.#table.neededFrom(this.#number) > awaited) this.#seal()
  }

  #seal(): void {
    this.#isRotating = false
    const time = this.#time
    const foot = this.#table.encodeFoot(this.identity, this.#offset)
    this.#table.format = this.#wantedFormat
    this.#table.begin(++this.#number, time)
    const head = this.#table.encodeHead(this.identity)
    this.#offset = BLOCK_HEAD_BYTES + head.length
    const neededFrom = (this.#sealedNeededFrom = this.#table.neededFrom(this.#number))
    const [next, format] = [this.#number, this.#table.format]
    const bypass = (follows: number): SealBypass => new SealBypass(this.#dir, this.#fs, next, {follows, format})
    this.#queue.seal({
      foot,
      head,
      time,
      bypass: this.#bypasses ? bypass : null,
      done: () => this.#beginUpkeep(neededFrom, time),
    })
    const catalog = this.#catalog.asNote()
    if (catalog !== null) this.#enqueue(LOG_NOTE, [catalog], this.#appended)
  }

  #beginUpkeep(neededFrom: number, now: number): void {
    this.#upkeep.begin({open: this.#segment.number, neededFrom, now})
  }

  async #end(): Promise<void> {
    await this.#queue.drain()
    await this.#upkeep.stop()
    await this.#queue.close(this.#time)
    await this.#lock.release()
  }
}
