/**
 * Takes the entries of a log to its disk, in order.
 *
 *   add --> buffer --> one write(2) for all that waits --> one fdatasync(2) --> durable
 *                `---> seal: fdatasync(2), FOOT, fdatasync(2); then the next segment is put in place
 *
 * Group commit: while one group is being synced, later entries collect for the next. Offsets, chain and CRCs are
 * computed when a group is written, so that every block can record what was durable before it.
 *
 * A lazy queue syncs once a second, when a caller waits (`hurry`), and before a segment ends. It keeps writing during a
 * sync, but from another thread, because a write can block for as long as the sync does. So does a large entry. Callers
 * that must survive a kill wait for `written`. During a seal, their entries take another file (seal-bypass.ts).
 *
 * A disk failure is final: after a failed fsync the kernel may have dropped the pages, and would report success the
 * next time. Nothing is acknowledged after it. The folder can still be opened again.
 */
import {AssertionError} from '../../base/assert.ts'
import {LOG_GROUP_ENTRIES_MAX, LOG_LAZY_SYNC_MS} from '../../constants.ts'
import {LARGE_BODY_BYTES} from '../../record/log-entry.ts'
import {logError} from '../log-errors.ts'
import {LargeBody, sumOf} from '../segment/large-body.ts'
import {BLOCK_FOOT, BLOCK_HEAD_BYTES, BLOCK_MARK, type SummedBody} from '../segment/segment-format.ts'
import {Bypassing, type NumberedEntry} from './bypassing.ts'
import {WriteBuffers, type WriteBuffer} from './write-buffers.ts'
import type {FolderLock} from '../../disk/folder-lock.ts'
import type {KvError} from '../../errors.ts'
import type {OpenSegment} from '../segment/open-segment.ts'
import type {SealBypass} from './seal-bypass.ts'
import type {LogWriterOptions} from './log-writer-options.ts'

/** Bytes of the entries that are written together; a larger entry goes alone. */
const GROUP_BYTES_MAX = 16 * 1024 * 1024
/**
 * A lazy queue waits for `writeNow`, which is cheaper than a write in another thread. It waits at most this long, or
 * until this many bytes are queued.
 */
const LAZY_WRITE_MS = 20
const LAZY_WRITE_BYTES = 256 * 1024
/** After a write that blocked the loop for longer than this, synchronous writes pause for ten times its duration. */
const SLOW_WRITE_MS = 50
/** A disk call's time limit grows by `hangMs` for each multiple of this many pending bytes. */
const HANG_BYTES = 32 * 1024 * 1024
/** The time of a call is counted in ticks, so that a pause of the whole process counts as one. */
const HANG_TICKS = 10

/** A body in a write buffer, preceded by room for its block's head. */
interface BufferedBody extends SummedBody {
  readonly buffer: WriteBuffer
  readonly at: number
}

interface Entry {
  readonly kind: number
  readonly body: BufferedBody | LargeBody
  readonly time: number
  /** The number of the last append up to and including this entry. */
  readonly number: number
}

/** The end of a segment and the beginning of the next one. */
export interface Seal {
  readonly foot: Buffer
  readonly head: Buffer
  readonly time: number
  /** Makes the bypass, given the CRC of the block before FOOT. Null: the next entries wait for the seal. */
  readonly bypass: ((follows: number) => SealBypass) | null
  /** Called when the next segment is in place. */
  readonly done: () => void
}

function isSeal(waiting: Entry | Seal): waiting is Seal {
  return 'foot' in waiting
}

function withRows(body: Entry['body']): NumberedEntry['body'] {
  if (body instanceof LargeBody) return body
  const from = body.at + BLOCK_HEAD_BYTES
  return {...body, rows: [body.buffer.bytes.subarray(from, from + body.length)]}
}

interface Group {
  readonly entries: readonly Entry[]
  readonly pieces: readonly Uint8Array[]
}

export type QueueOptions = Pick<LogWriterOptions, 'isLazy' | 'hangMs' | 'onWritten' | 'onDurable' | 'onFailed'>

export class WriteQueue {
  /** The number of the last append that is durable. */
  durable = 0
  /** Bytes of entries that are not durable. */
  pendingBytes = 0
  readonly #dir: string
  readonly #segment: OpenSegment
  readonly #lock: FolderLock
  readonly #options: QueueOptions
  readonly #buffers = new WriteBuffers()
  #waiting: (Entry | Seal)[] = []
  readonly #bypassing: Bypassing
  /** The number of the last append that is in a segment. */
  #written = 0
  /** The entries that were written and are not durable, and their bytes. */
  #unsyncedCount = 0
  #unsyncedBytes = 0
  /** A caller waits for the appends up to this number to be durable. */
  #awaited = 0
  #isWriting = false
  /** `writeNow` makes no synchronous write before this time, in monotonic ms. */
  #restsUntil = 0
  #running: Promise<void> | null = null
  #syncing: Promise<void> | null = null
  #writeTimer: NodeJS.Timeout | null = null
  #syncTimer: NodeJS.Timeout | null = null
  #failure: KvError | null = null

  constructor(dir: string, segment: OpenSegment, lock: FolderLock, options: QueueOptions) {
    this.#dir = dir
    this.#segment = segment
    this.#lock = lock
    this.#options = options
    const waiting = (skipped: number): NumberedEntry[] | null => this.#behindSeal(skipped)
    this.#bypassing = new Bypassing({lock, waiting, onWritten: () => this.#tellWritten()})
  }

  get #isLazy(): boolean {
    return this.#options.isLazy?.() === true
  }

  /** True if `writeNow` would leave entries unwritten. */
  get isLagging(): boolean {
    const waitingBytes = this.pendingBytes - this.#unsyncedBytes
    return !this.#isFree(performance.now()) || waitingBytes > LARGE_BODY_BYTES || this.#waiting.some(isSeal)
  }

  /** The number of the last append that is in a file. */
  get written(): number {
    return Math.max(this.#written, this.#bypassing.written)
  }

  /** True if a write in this thread is in order, and is not expected to block. `now` is in monotonic ms. */
  #isFree(now: number): boolean {
    const isBusy = this.#isWriting || this.#syncing !== null || now < this.#restsUntil
    return !isBusy && this.#segment.isOpen && this.#lock.isSure()
  }

  /** Rows are copied. */
  add(kind: number, rows: readonly Buffer[] | LargeBody, time: number, number: number): void {
    if (this.#failure !== null) return
    const body = rows instanceof LargeBody ? rows : this.#copy(kind, rows)
    this.#waiting.push({kind, body, time, number})
    this.pendingBytes += body.length
    this.#bypassing.wake()
    if (this.#isLazy && this.pendingBytes - this.#unsyncedBytes < LAZY_WRITE_BYTES)
      this.#writeTimer ??= setTimeout(this.#onWriteTimer, LAZY_WRITE_MS)
    else this.#start()
  }

  #copy(kind: number, rows: readonly Buffer[]): BufferedBody {
    const {length, crc} = sumOf(kind, rows)
    const buffer = this.#buffers.withRoom(BLOCK_HEAD_BYTES + length)
    const at = buffer.reserve(BLOCK_HEAD_BYTES + length)
    let to = at + BLOCK_HEAD_BYTES
    for (const row of rows) {
      buffer.bytes.set(row, to)
      to += row.length
    }
    return {length, crc, buffer, at}
  }

  readonly #onWriteTimer = (): void => {
    this.#writeTimer = null
    if (this.#waiting.length > 0) this.#start()
  }

  seal(seal: Seal): void {
    if (this.#failure !== null) return
    this.#waiting.push(seal)
    this.#start()
  }

  /** Requests a sync soon, because a caller waits for the appends up to `number` to be durable. */
  hurry(number: number): void {
    this.#awaited = Math.max(this.#awaited, number)
    this.#start()
  }

  /**
   * Writes the queued entries now, or later if the disk is busy. Returns true if they were also synced; `onDurable` has
   * then been called.
   */
  writeNow(): boolean {
    if (this.#waiting.length === 0) return false
    const began = performance.now()
    const {durable} = this
    if (this.#isFree(began)) this.#writeGroupNow(began)
    if (this.#waiting.length > 0) this.#start()
    if (this.durable === durable) return false
    this.#options.onDurable?.(this.durable)
    return true
  }

  #writeGroupNow(began: number): void {
    const group = this.#take()
    if (group.entries.length === 0) return
    try {
      this.#segment.appendNow(group.pieces)
      const ended = performance.now()
      if (ended - began > SLOW_WRITE_MS) this.#restsUntil = ended + 10 * (ended - began)
      this.#noteWritten(group)
      if (this.#isLazy) return this.#planSync()
      const settle = this.#unsynced()
      const rest = this.#segment.syncNow()
      if (rest === null) settle()
      else this.#syncBeside(rest, settle)
    } catch (error) {
      this.fail(error)
    }
  }

  #start(): void {
    if (this.#failure === null) this.#running ??= this.#run()
  }

  async #run(): Promise<void> {
    // Yield once, so that all appends of this tick form one group.
    await Promise.resolve()
    while (this.#failure === null && this.#waiting.length > 0) {
      if (this.#syncing !== null && !this.#isLazy) await this.#syncing
      else await this.#writeNext()
    }
    this.#running = null
    this.#planSync()
  }

  async #writeNext(): Promise<void> {
    const first = this.#waiting[0]!
    this.#isWriting = true
    try {
      if (isSeal(first)) {
        this.#waiting.shift()
        await this.#bypassing.during(first.bypass?.(this.#segment.crc), () => this.#seal(first))
      } else if (first.body instanceof LargeBody && !first.body.isSummed) await first.body.sum()
      else {
        const group = this.#take()
        this.#buffers.swap()
        await this.#timed(this.#segment.append(group.pieces))
        this.#noteWritten(group)
        this.#planSync()
        this.#tellWritten()
        if (this.#written >= this.#bypassing.written) void this.#bypassing.drop()
      }
    } catch (error) {
      this.fail(error)
    }
    this.#isWriting = false
  }

  /** The next group: entries up to the limits or the end of the segment. Neighbours in a buffer become one piece. */
  #take(): Group {
    const entries: Entry[] = []
    const pieces: Uint8Array[] = []
    let [bytes, from] = [0, -1]
    for (const next of this.#waiting) {
      if (isSeal(next) || (next.body instanceof LargeBody && !next.body.isSummed)) break
      bytes += next.body.length
      if (entries.length === LOG_GROUP_ENTRIES_MAX || (bytes > GROUP_BYTES_MAX && entries.length > 0)) break
      entries.push(next)
    }
    this.#waiting.splice(0, entries.length)
    for (const [i, {kind, body, time}] of entries.entries()) {
      const head = this.#segment.nextHead(kind, body, time)
      if (body instanceof LargeBody) {
        pieces.push(Buffer.from(head))
        for (const row of body.rows) pieces.push(row)
        continue
      }
      body.buffer.bytes.set(head, body.at)
      if (from < 0) from = body.at
      const after = entries[i + 1]?.body
      if (after && !(after instanceof LargeBody) && after.buffer === body.buffer) continue
      pieces.push(body.buffer.bytes.subarray(from, body.at + BLOCK_HEAD_BYTES + body.length))
      from = -1
    }
    return {entries, pieces}
  }

  #noteWritten({entries}: Group): void {
    for (const {body, number} of entries) {
      if (!(body instanceof LargeBody)) body.buffer.release()
      this.#unsyncedCount++
      this.#unsyncedBytes += body.length
      this.#written = number
    }
  }

  /** Begins a sync if one is due, and otherwise schedules one. */
  #planSync(isDue = false): void {
    if (this.#failure !== null || this.#syncing !== null || this.#unsyncedCount === 0) return
    if (isDue || this.durable < this.#awaited || !this.#isLazy) {
      const settle = this.#unsynced()
      return this.#syncBeside(this.#segment.sync(), settle)
    }
    this.#syncTimer ??= setTimeout(() => {
      this.#syncTimer = null
      this.#awaited = Math.max(this.#awaited, this.#written)
      this.#planSync(true)
    }, LOG_LAZY_SYNC_MS)
  }

  #syncBeside(sync: Promise<void>, settle: () => void): void {
    this.#syncing = this.#timed(sync)
      .then(() => {
        if (this.#failure !== null) return
        settle()
        this.#tellDurable()
      })
      .catch((error: unknown) => this.fail(error))
      .finally(() => {
        this.#syncing = null
        this.#planSync()
      })
  }

  /** Captures the entries that are written but not yet durable. The returned function marks them as durable. */
  #unsynced(): () => void {
    const [number, count, bytes] = [this.#written, this.#unsyncedCount, this.#unsyncedBytes]
    return () => {
      this.#unsyncedCount -= count
      this.#unsyncedBytes -= bytes
      this.pendingBytes -= bytes
      this.durable = number
    }
  }

  /** Calls `onDurable` in a microtask, so that an error in the callback is not taken for a disk failure. */
  #tellDurable(): void {
    const {durable} = this
    const {onDurable} = this.#options
    if (onDurable) queueMicrotask(() => onDurable(durable))
  }

  #tellWritten(): void {
    if (this.#failure === null && this.#options.onWritten) queueMicrotask(this.#options.onWritten)
  }

  /** The entries behind the seal that is being written, without the first `skipped`. Null if no more can come. */
  #behindSeal(skipped: number): NumberedEntry[] | null {
    const rest = this.#waiting.slice(skipped)
    const end = rest.findIndex(isSeal)
    if (end === 0 || this.#failure !== null) return null
    return ((end < 0 ? rest : rest.slice(0, end)) as Entry[]).map((entry) => ({...entry, body: withRows(entry.body)}))
  }

  /** All that was written becomes durable, unless the disk fails. */
  async #syncAll(): Promise<void> {
    for (this.#planSync(true); this.#syncing !== null; this.#planSync(true)) await this.#syncing
  }

  /**
   * FOOT declares everything before it durable, so it is written after a sync. It is synced itself before the next
   * segment is created.
   */
  async #seal({foot, head, time, done}: Seal): Promise<void> {
    const segment = this.#segment
    await this.#syncAll()
    if (this.#failure === null) await this.#timed(segment.write(BLOCK_FOOT, foot, time))
    if (this.#failure === null)
      await this.#timed(segment.close().then(() => segment.begin(segment.number + 1, head, time)))
    if (this.#failure === null) done()
  }

  /**
   * Fails the queue if a disk call hangs. The call is still awaited, because its buffers must stay valid and its file
   * open.
   */
  async #timed(call: Promise<void>): Promise<void> {
    const {hangMs} = this.#options
    if (hangMs === undefined) return call
    const ticksMax = HANG_TICKS * (1 + Math.floor(this.pendingBytes / HANG_BYTES))
    let ticks = 0
    const timer = setInterval(() => {
      if (++ticks === ticksMax)
        this.fail(new Error(`the disk has not answered for ${(ticks * hangMs) / HANG_TICKS / 1000} s (ETIMEDOUT)`))
    }, hangMs / HANG_TICKS)
    return call.finally(() => clearInterval(timer))
  }

  /** Nothing more is written or acknowledged. */
  fail(error: unknown): void {
    if (error instanceof AssertionError) throw error
    if (this.#failure !== null) return
    this.#failure = logError(this.#dir, error)
    this.#waiting = []
    this.#options.onFailed?.(this.#failure)
  }

  /** All that was added becomes durable. Returns the disk's failure, if there is one. */
  async settle(): Promise<KvError | null> {
    this.#start()
    while (this.#running !== null) await this.#running
    await this.#syncAll()
    return this.#failure
  }

  /** Like `settle`, after the last entry. */
  async drain(): Promise<void> {
    await this.settle()
    if (this.#failure === null) await this.#bypassing.drop()
    for (const timer of [this.#writeTimer, this.#syncTimer]) if (timer) clearTimeout(timer)
    this.#buffers.close()
  }

  /** Call this after `drain`. Writes a MARK, which declares everything durable, and closes the segment. */
  async close(time: number): Promise<void> {
    if (this.#failure === null && !this.#segment.isMarked)
      await this.#segment.write(BLOCK_MARK, Buffer.alloc(0), time).catch((error: unknown) => this.fail(error))
    await this.#segment.close().catch(() => undefined)
  }
}
