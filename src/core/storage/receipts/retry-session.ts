/** A retry session as a node knows it: its newest batch, and the replies of that batch in one reused buffer. */
import {latin1} from '../../../base/latin1.ts'

/** In place of an offset: the replies were discarded. */
export const NO_REPLIES = -1
const LENGTH_BYTES = 4
const BUFFER_BYTES_MIN = 64
/** A buffer takes about this much memory beside its content. */
const BUFFER_OVERHEAD_BYTES = 192
const SHORT_BYTES_MAX = 16 * 1024
/** Up to this length a loop is faster than a call into the runtime. */
const LOOP_BYTES_MAX = 40

export class RetrySession {
  /** The session's id and its user's name, in Latin-1. */
  readonly key: string
  /** The number by which its rows (receipt-rows.ts) name the session. */
  readonly slot: number
  /** The newest batch that this node has seen, and as its master the newest attempt. Older ones are refused. */
  batch = 0
  attempt = 0
  /** When the batch last ran, on the table's clock. */
  usedAtMs = 0
  /** The newest row of the batch, or 0. */
  lastRow = 0
  /** Rises whenever the session gains or loses a row. */
  version = 0
  /** Receipts of the batch were discarded to make room. */
  hasLostRows = false
  /** The length of the batch's replies, as their records have them. */
  replyBytes = 0
  /** Holds the replies of each row behind their length, up to `#end`. */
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

  /** True if `addReplies` can continue the replies at this offset. */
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
