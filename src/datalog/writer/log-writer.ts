/**
 * Writes the log of a folder.
 *
 *   append --> queue --> group: one writev(2), one fdatasync(2) --> durable
 *                 `----> seal: FOOT, one fdatasync(2); then the next segment is put in place
 *
 * A lazy writer syncs once a second, when somebody waits (`hurry`), and before a segment ends; what it was given it can write at once (`writeNow`), so that
 * the death of the process loses nothing.
 *
 * Group commit: while one group is being synced later entries gather, and go together with the next. Where a segment ends is decided by `append`, and what its
 * FOOT and the next HEAD say is written down at that moment; offsets, chain and CRCs are made when a group is written, so that every block can say what was
 * durable before it.
 *
 * A failure of the disk is final: after a failed fsync the kernel may have dropped the pages and would report success the next time. Nothing is acknowledged
 * after it; the folder is good for a new start.
 *
 * FOOT is written when the entries before it are synced. Written together with them, it could be on the disk after a power cut, and they not.
 */
import {assert, AssertionError} from '../../base/assert.ts'
import {
  LOG_ENTRY_BYTES_MAX,
  LOG_GROUP_ENTRIES_MAX,
  LOG_LAZY_SYNC_MS,
  LOG_SEGMENT_BYTES,
  LOG_SEGMENT_BYTES_MAX,
  TIME_MS_MAX,
} from '../../constants.ts'
import {FolderInUse, type FolderLock} from '../../disk/folder-lock.ts'
import {logError, logInUse} from '../log-errors.ts'
import {nodeLogFileSystem, type LogFileSystem} from '../log-fs.ts'
import {recover, type Recovered} from './log-recovery.ts'
import {LargeBody, bodyOf} from '../segment/large-body.ts'
import {OpenSegment} from '../segment/open-segment.ts'
import {BLOCK_FOOT, BLOCK_HEAD_BYTES, BLOCK_MARK} from '../segment/segment-format.ts'
import {LogUpkeep} from './log-upkeep.ts'
import {isCatalogNote} from '../../record/catalog.ts'
import {LOG_NOTE} from '../../record/log-entry.ts'
import type {KvError} from '../../errors.ts'
import type {LogPositions} from '../../record/log-position.ts'
import type {LogWriterOptions} from './log-writer-options.ts'
import type {SegmentTable} from '../segment/segment-table.ts'
import type {LogIdentity, LogWriter} from '../types.ts'

/** Bytes of the entries that are written and synced together; a larger entry goes alone. */
const LOG_GROUP_BYTES_MAX = 16 * 1024 * 1024
const DAY_MS = 86_400_000
const NOTHING = Buffer.alloc(0)

interface Entry {
  readonly kind: number
  readonly body: Buffer | LargeBody
  readonly time: number
  /** Of the last append up to here. */
  readonly number: number
}

/** The end of a segment and the beginning of the next one. */
interface Seal {
  readonly foot: Buffer
  readonly head: Buffer
  readonly time: number
  readonly neededFrom: number
}

/**
 * Opens the log in a folder to write on, or begins one. Errors: E_LOG_IN_USE, E_LOG_FOREIGN (the log of another cluster), E_LOG_FORMAT, E_LOG_DAMAGED,
 * E_LOG_MISSING, E_LOG (the disk).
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
    writer = new FolderWriter(dir, fs, lock, recovered, options)
    await writer.begin()
    return writer
  } catch (error) {
    await lock?.release()
    throw error instanceof FolderInUse ? logInUse(dir, error) : logError(dir, error)
  }
}

export class FolderWriter implements LogWriter {
  readonly identity: LogIdentity
  durable = 0
  /** Bytes of entries that were appended and are not durable. */
  pendingBytes = 0
  readonly #dir: string
  readonly #lock: FolderLock
  readonly #options: LogWriterOptions
  readonly #segmentBytes: number
  readonly #table: SegmentTable
  readonly #recovered: Recovered
  /** As `append` sees it: the segment, where in it the next entry will stand, the time of the last one. */
  #number: number
  #offset: number
  #time: number
  #appended = 0
  /** The next entry begins a segment. */
  #isRotating = false
  /** The last note of the functions: each segment begins with it, so that it does not go with an old one. */
  #catalog: Buffer | null = null
  #queue: (Entry | Seal)[] = []
  readonly #upkeep: LogUpkeep
  /** As the disk has it. */
  readonly #segment: OpenSegment
  /** Appends that were written or are being so, synced or not, and the bytes of those that are not. */
  #writtenCount = 0
  #unsyncedBytes = 0
  /** The disk is at work: what is written now would wait for it. */
  #isBusy = false
  /** Somebody waits for the appends up to this one. */
  #awaited = 0
  /** A sync that was begun on the spot, and takes longer. */
  #late: Promise<void> | null = null
  #syncTimer: NodeJS.Timeout | null = null
  #running: Promise<void> | null = null
  #failure: KvError | null = null
  #closing: Promise<void> | null = null

  constructor(dir: string, fs: LogFileSystem, lock: FolderLock, recovered: Recovered, options: LogWriterOptions) {
    const {number, open, table, crc, time} = recovered
    const size = open?.size ?? 0
    this.#dir = dir
    this.#lock = lock
    this.#options = options
    this.#upkeep = new LogUpkeep(dir, fs, options)
    this.#recovered = recovered
    this.identity = options.identity
    this.#segmentBytes = options.segmentBytes ?? LOG_SEGMENT_BYTES
    this.#table = table
    this.#number = number
    this.#offset = size
    this.#time = Math.max(time, options.now ?? Date.now())
    this.#segment = new OpenSegment({dir, fs, lock, number, size, crc, isMarked: open?.isMarked ?? true})
  }

  /** For `openLogWriter`: opens the segment to append to. */
  async begin(): Promise<void> {
    const {open, number} = this.#recovered
    if (open !== null) {
      await this.#segment.open(open.file)
      this.#beginUpkeep(this.#table.neededFrom(number), this.#time)
      return
    }
    const next = number === 0 ? (this.#options.firstSegment ?? 1) : number + 1
    this.#number = next
    this.#table.begin(next, this.#time)
    const head = this.#table.encodeHead(this.identity)
    this.#offset = BLOCK_HEAD_BYTES + head.length
    const neededFrom = this.#table.neededFrom(next)
    await this.#segment.begin(next, head, this.#time)
    this.#beginUpkeep(neededFrom, this.#time)
  }

  get positions(): LogPositions {
    return this.#table.positions
  }

  /** Buckets whose present cannot be rebuilt without this segment or one before it. */
  neededBy(segment: number): readonly number[] {
    return this.#table.neededBy(segment)
  }

  /** Seals the open segment before the next entry, however little it has. Returns the last segment that has entries from before. */
  rotate(): number {
    this.#isRotating = this.#table.blocks > 0
    return this.#isRotating ? this.#number : this.#number - 1
  }

  /** What is appended must be well-formed and follow what is there (LogPositions); records of buckets of which the log has no image yet may be among it. */
  append(kind: number, bytes: Buffer | readonly Buffer[], time: number): number {
    const body = bodyOf(kind, bytes)
    assert(this.#closing === null, 'nothing is appended to a closed log')
    assert(body.length <= LOG_ENTRY_BYTES_MAX, 'an entry must fit its limit')
    assert(Number.isInteger(time) && time >= 0 && time <= TIME_MS_MAX, 'a time is in whole ms and has 48 bits')
    this.#time = Math.max(this.#time, time)
    if (this.#mustSeal(BLOCK_HEAD_BYTES + body.length)) {
      this.#seal()
      if (this.#catalog !== null) this.#enqueue(LOG_NOTE, this.#catalog, this.#appended)
    }
    if (!(body instanceof LargeBody) && isCatalogNote(kind, body)) this.#catalog = body
    this.#enqueue(kind, body, this.#appended + 1)
    return ++this.#appended
  }

  #enqueue(kind: number, body: Buffer | LargeBody, number: number): void {
    const words = this.#table.takeOwn(kind, body, this.#offset, this.#time)
    assert(words === null, `an entry of the log must follow what is there: ${words}`)
    this.#offset += BLOCK_HEAD_BYTES + body.length
    if (this.#failure !== null) return
    this.#queue.push({kind, body, time: this.#time, number})
    this.pendingBytes += body.length
    this.#running ??= this.#run()
  }

  /** Writes what was appended, unless the disk is busy: then it follows. True if it had to be synced, and is durable; `onDurable` has said so then. */
  writeNow(): boolean {
    if (this.#isBusy || this.#queue.length === 0 || !this.#segment.isOpen || !this.#lock.isSure()) return false
    const {pieces, seal, entries} = this.#take()
    if (entries === 0 && seal === null) return false
    const {durable} = this
    try {
      if (entries > 0) this.#segment.appendNow(pieces)
      if (seal !== null) this.#queue.unshift(seal)
      else if (this.#options.isLazy?.()) this.#planSync()
      else this.#syncNow()
    } catch (error) {
      this.#fail(logError(this.#dir, error))
    }
    if (this.durable === durable) return false
    this.#options.onDurable?.(this.durable)
    return true
  }

  #syncNow(): void {
    const settle = this.#unsynced()
    const rest = this.#segment.syncNow()
    if (rest === null) return settle()
    this.#isBusy = true
    this.#late = rest.then(settle)
    // Whoever awaits it comes a moment later.
    this.#late.catch(() => undefined)
    this.#running ??= this.#run()
  }

  /** Somebody waits for what was appended to be durable. */
  hurry(): void {
    if (this.#failure !== null) return
    this.#awaited = this.#appended
    this.#running ??= this.#run()
  }

  /** What was appended becomes durable first, unless the disk has failed. Never throws. */
  close(): Promise<void> {
    this.#closing ??= this.#end()
    return this.#closing
  }

  #mustSeal(bytes: number): boolean {
    if (this.#table.blocks === 0) return false
    if (this.#isRotating || this.#offset + bytes > this.#segmentBytes + (this.#catalog?.length ?? 0)) return true
    return this.#options.isDaily !== false && Math.floor(this.#time / DAY_MS) > Math.floor(this.#table.created / DAY_MS)
  }

  #seal(): void {
    this.#isRotating = false
    const time = this.#time
    const foot = this.#table.encodeFoot(this.identity, this.#offset)
    this.#table.begin(++this.#number, time)
    const head = this.#table.encodeHead(this.identity)
    this.#offset = BLOCK_HEAD_BYTES + head.length
    const neededFrom = this.#table.neededFrom(this.#number)
    if (this.#failure === null) this.#queue.push({foot, head, time, neededFrom})
  }

  async #run(): Promise<void> {
    // All appends of this moment go together.
    await Promise.resolve()
    while (this.#hasWork) {
      this.#isBusy = true
      try {
        if (this.#late === null) await this.#commit()
        else await this.#endLate(this.#late)
      } catch (error) {
        if (error instanceof AssertionError) throw error
        this.#fail(logError(this.#dir, error))
      }
      this.#isBusy = false
    }
    this.#running = null
  }

  get #hasWork(): boolean {
    return this.#failure === null && (this.#late !== null || this.#queue.length > 0 || this.durable < this.#awaited)
  }

  async #endLate(late: Promise<void>): Promise<void> {
    this.#late = null
    await late
    this.#tellDurable(this.durable)
  }

  /** Writes one group, and syncs it unless that may wait. */
  async #commit(): Promise<void> {
    const first = this.#queue[0]
    if (first && 'body' in first && first.body instanceof LargeBody) await first.body.sum()
    const {pieces, seal, entries} = this.#take()
    if (entries > 0) await this.#segment.append(pieces)
    const mayWait = seal === null && this.durable >= this.#awaited && this.#options.isLazy?.() === true
    if (mayWait) this.#planSync()
    else await this.#sync()
    if (seal !== null) await this.#sealSegment(seal)
  }

  #planSync(): void {
    this.#syncTimer ??= setTimeout(() => {
      this.#syncTimer = null
      this.hurry()
    }, LOG_LAZY_SYNC_MS)
  }

  /** What was written until now becomes durable. */
  async #sync(): Promise<void> {
    if (this.durable === this.#writtenCount) return
    const settle = this.#unsynced()
    await this.#segment.sync()
    settle()
    this.#tellDurable(this.durable)
  }

  /** What is written and not durable yet; the function that is returned notes that it is. */
  #unsynced(): () => void {
    const [count, bytes] = [this.#writtenCount, this.#unsyncedBytes]
    return () => {
      this.#unsyncedBytes -= bytes
      this.pendingBytes -= bytes
      this.durable = count
    }
  }

  /** The next group: entries up to the limits or the end of the segment. */
  #take(): {pieces: Buffer[]; seal: Seal | null; entries: number} {
    const pieces: Buffer[] = []
    let entries = 0
    let bytes = 0
    let next = this.#queue[0]
    for (; next !== undefined && 'body' in next; next = this.#queue[entries]) {
      const isFull = entries === LOG_GROUP_ENTRIES_MAX - 1 || bytes + next.body.length > LOG_GROUP_BYTES_MAX
      if ((isFull && entries > 0) || (next.body instanceof LargeBody && !next.body.isSummed)) break
      this.#segment.addBlock(pieces, next.kind, next.body, next.time)
      bytes += next.body.length
      entries++
      this.#writtenCount = next.number
    }
    const seal = next !== undefined && 'foot' in next ? next : null
    this.#queue.splice(0, seal === null ? entries : entries + 1)
    this.#unsyncedBytes += bytes
    return {pieces, seal, entries}
  }

  /** Not from within: an error of the caller's is none of the disk. */
  #tellDurable(number: number): void {
    const {onDurable} = this.#options
    if (onDurable) queueMicrotask(() => onDurable(number))
  }

  /** FOOT vouches for all before it, so it is written when that is durable; and it is durable itself before there is another segment. */
  async #sealSegment(seal: Seal): Promise<void> {
    await this.#segment.write(BLOCK_FOOT, seal.foot, seal.time)
    await this.#segment.close()
    await this.#segment.begin(this.#segment.number + 1, seal.head, seal.time)
    this.#beginUpkeep(seal.neededFrom, seal.time)
  }

  #beginUpkeep(neededFrom: number, now: number): void {
    this.#upkeep.begin({open: this.#segment.number, neededFrom, now})
  }

  /** Another process writes it now. */
  giveUp(error: Error): void {
    if (this.#failure === null) this.#fail(logError(this.#dir, error))
  }

  #fail(error: KvError): void {
    this.#failure = error
    this.#queue = []
    this.#options.onFailed?.(error)
  }

  async #end(): Promise<void> {
    if (this.#syncTimer) clearTimeout(this.#syncTimer)
    await this.#running
    this.hurry()
    await this.#running
    await this.#upkeep.stop()
    try {
      if (this.#failure === null && !this.#segment.isMarked) await this.#segment.write(BLOCK_MARK, NOTHING, this.#time)
    } catch (error) {
      this.#fail(logError(this.#dir, error))
    }
    await this.#segment.close().catch(() => undefined)
    await this.#lock.release()
  }
}
