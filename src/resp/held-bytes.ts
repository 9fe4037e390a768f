/**
 * The bytes of an incomplete request, in one buffer that grows with what arrives.
 *
 * When a large buffer is outgrown, its bytes move to the next one a piece at a time, along with the bytes that arrive.
 * Moving them at once would stop the node for hundreds of ms. The decoder has already read them, so they are needed
 * again only when the request is complete.
 */
import {REQUEST_BYTES_MAX, SHARED_READ_BYTES} from '../constants.ts'

const BYTES_MIN = 1024
/** A buffer with at most this many bytes is moved at once. */
const MOVE_NOW_BYTES_MAX = 1024 * 1024
/** Bytes that move for each byte that arrives. */
const MOVE_FACTOR = 2
/**
 * A client that has sent this much gets room for the whole argument. The system provides those pages only as they are
 * written.
 */
const TRUSTED_BYTES = 32 * 1024 * 1024
/** Room behind a large argument, for the arguments that follow it and for the rest of the last read. */
const SLACK_BYTES = 2 * SHARED_READ_BYTES
const NOTHING = Buffer.alloc(0)

export class HeldBytes {
  buf: Buffer = NOTHING
  length = 0
  /** The first bytes, as far as they have not moved to `buf` yet. */
  #unmoved: Buffer = NOTHING

  /**
   * False if the request has too many bytes, for kv or for the available memory. `readBytes`: the decoder will not look
   * at this many bytes again. `announced`: where the argument that is being read ends, or 0.
   */
  append(bytes: Buffer, from: number, end: number, readBytes: number, announced: number): boolean {
    const size = this.length + end - from
    if (size > REQUEST_BYTES_MAX) return false
    if (this.buf.length < size && !this.#grow(roomFor(size, announced), readBytes)) return false
    bytes.copy(this.buf, this.length, from, end)
    this.length = size
    if (this.#unmoved.length > 0) this.#move(MOVE_FACTOR * (end - from))
    return true
  }

  /** Makes `buf` complete. */
  settle(): void {
    if (this.#unmoved.length > 0) this.#move(Infinity)
  }

  /** Gives up the buffer without reusing it, because a request may still refer to it. */
  drop(): void {
    this.buf = this.#unmoved = NOTHING
    this.length = 0
  }

  #grow(room: number, readBytes: number): boolean {
    const larger = allocate(room)
    if (larger === null) return false
    this.settle()
    const later = this.length <= MOVE_NOW_BYTES_MAX ? 0 : Math.min(readBytes, this.length)
    if (this.length > later) this.buf.copy(larger, later, later, this.length)
    if (later > 0) this.#unmoved = this.buf.subarray(0, later)
    this.buf = larger
    return true
  }

  #move(bytes: number): void {
    const from = Math.max(0, this.#unmoved.length - bytes)
    this.#unmoved.copy(this.buf, from, from)
    this.#unmoved = from === 0 ? NOTHING : this.#unmoved.subarray(0, from)
  }
}

/** Below TRUSTED_BYTES this is at most twice what really came, whatever length was announced. */
function roomFor(size: number, announced: number): number {
  // A large request at least doubles its room, or one with many arguments would be copied once for each.
  if (size >= TRUSTED_BYTES) return Math.max(announced + SLACK_BYTES, Math.min(size * 2, REQUEST_BYTES_MAX))
  const isEndNear = size <= MOVE_NOW_BYTES_MAX && announced > size
  return Math.max(BYTES_MIN, isEndNear ? Math.min(size * 2, announced + BYTES_MIN) : size * 2)
}

function allocate(bytes: number): Buffer | null {
  try {
    return Buffer.allocUnsafeSlow(bytes)
  } catch {
    return null
  }
}
