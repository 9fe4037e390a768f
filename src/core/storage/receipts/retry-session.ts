/** A node's state for one retry session: its newest batch, and the replies of that batch in one reused buffer. */
import {latin1} from '../../../base/latin1.ts'

/** Stored in place of the offset of a row's replies when the row has none or they were discarded. */
export const NO_REPLIES = -1
const LENGTH_BYTES = 4
const BUFFER_BYTES_MIN = 64
/** The approximate memory that a Buffer takes on top of its contents. */
const BUFFER_OVERHEAD_BYTES = 192
const SHORT_BYTES_MAX = 16 * 1024
/** Up to this length, copying in a loop is faster than a call into the runtime. */
const LOOP_BYTES_MAX = 40

export class RetrySession {
  /** The session's id and its user's name, in Latin-1. */
  readonly key: string
  /** The number by which rows (receipt-rows.ts) refer to this session. */
  readonly slot: number
  /**
   * The newest batch that this node has seen, and the newest attempt that it has received as master. Older ones are
   * refused.
   */
  batch = 0
  attempt = 0
  /** When the batch last ran, on the receipt table's clock. */
  usedAtMs = 0
  /** The newest row of the batch, or 0. */
  lastRow = 0
  /** Incremented whenever the session gains or loses a row. */
  version = 0
  /** True if receipts of the current batch were discarded to make room. */
  hasLostRows = false
  /** The total length of the batch's replies, as encoded in their records. */
  replyBytes = 0
  /** Holds each row's replies, prefixed with their length. The bytes up to `#end` are in use. */
  #buffer: Buffer | null = null
  #end = 0

  constructor(key: string, slot: number) {
    this.key = key
    this.slot = slot
  }

  /** The memory that the replies take. */
  get bufferBytes(): number {
    return this.#buffer === null ? 0 : this.#buffer.length + BUFFER_OVERHEAD_BYTES
  }

  get hasLongReplies(): boolean {
    return this.bufferBytes > SHORT_BYTES_MAX
  }

  /** Begins the replies of a new row, and returns their offset. `length` bytes are about to be added. */
  beginReplies(length: number): number {
    const at = this.#end
    this.#end = this.#reserve(LENGTH_BYTES + length).writeUInt32LE(0, at)
    return at
  }

  /** True if the replies at offset `at` are the last in the buffer, so that `addReplies` can append to them. */
  endsWith(at: number): boolean {
    return at !== NO_REPLIES && at + LENGTH_BYTES + this.lengthAt(at) === this.#end
  }

  addReplies(at: number, bytes: Buffer, from: number, to: number): void {
    const buffer = this.#reserve(to - from)
    if (to - from > LOOP_BYTES_MAX) bytes.copy(buffer, this.#end, from, to)
    else for (let i = from, end = this.#end; i < to; i++) buffer[end++] = bytes[i]!
    this.#end += to - from
    this.replyBytes += to - from
    buffer.writeUInt32LE(this.#end - at - LENGTH_BYTES, at)
  }

  lengthAt(at: number): number {
    return at === NO_REPLIES ? 0 : this.#buffer!.readUInt32LE(at)
  }

  repliesAt(at: number): string {
    return at === NO_REPLIES ? '' : latin1(this.#buffer!, at + LENGTH_BYTES, this.lengthAt(at))
  }

  clearReplies(keepsBuffer: boolean): void {
    this.#end = this.replyBytes = 0
    if (!keepsBuffer) this.#buffer = null
  }

  #reserve(bytes: number): Buffer {
    const old = this.#buffer
    if (old !== null && this.#end + bytes <= old.length) return old
    // A slice of Node's shared pool would keep the whole pool alive.
    this.#buffer = Buffer.allocUnsafeSlow(Math.max(BUFFER_BYTES_MIN, 2 * this.#end + bytes))
    old?.copy(this.#buffer, 0, 0, this.#end)
    return this.#buffer
  }
}
