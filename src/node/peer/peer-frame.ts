/**
 * Frames of the peer protocol, and the reader that finds them in a stream of bytes.
 *
 *    0  u32 LE  length of the payload
 *    4  u8      type
 *    5  u24 LE  check of the head: low 24 bits of CRC32(bytes 0..4)
 *    8  u32 LE  CRC32(bytes 0..4, payload)
 *   12  payload
 *
 * The head has its own check. Otherwise a damaged length would make the reader wait for bytes that never come, and
 * swallow later frames. The layout of the head and of the hello's first bytes is the same in every protocol version, so
 * that an older node can still be told why it is refused.
 */
import {assert} from '../../base/assert.ts'
import {PEER_PACKET_BYTES_MAX} from '../../constants.ts'
import {crc32Of} from '../../record/crc32.ts'
import {PEER_BLOCK_BYTES, PEER_CONTROL_BYTES_MAX} from './limits.ts'

export const PEER_FRAME_HEAD_BYTES = 12

/** What a frame is; peer-link.ts says which may come when. */
export const FRAME = {
  hello: 1,
  proof: 2,
  open: 3,
  duplicate: 4,
  refuse: 5,
  packet: 6,
  goodbye: 7,
  tunnel: 8,
  watchdog: 9,
} as const
export type FrameType = (typeof FRAME)[keyof typeof FRAME]

const TYPES: ReadonlySet<number> = new Set(Object.values(FRAME))
const CHECKED_BYTES = 5
/** A tunnel's largest packet is still small. */
export const SMALL_FRAME_BYTES = 5 * PEER_BLOCK_BYTES
const NOTHING = Buffer.alloc(0)

/** Writes the head of a frame with this payload at `off`. */
export function writeFrameHead(target: Buffer, off: number, type: FrameType, payload: Buffer): void {
  assert(payload.length <= bytesMaxOf(type), 'a frame keeps to its limit')
  target.writeUInt32LE(payload.length, off)
  target[off + 4] = type
  const headCrc = crc32Of(target, off, off + CHECKED_BYTES)
  target.writeUIntLE(headCrc & 0xff_ffff, off + 5, 3)
  target.writeUInt32LE(crc32Of(payload, 0, payload.length, headCrc), off + 8)
}

/** A whole frame. */
export function encodeFrame(type: FrameType, payload: Buffer = NOTHING): Buffer {
  const frame = Buffer.allocUnsafe(PEER_FRAME_HEAD_BYTES + payload.length)
  writeFrameHead(frame, 0, type, payload)
  payload.copy(frame, PEER_FRAME_HEAD_BYTES)
  return frame
}

function bytesMaxOf(type: number): number {
  return type === FRAME.packet ? PEER_PACKET_BYTES_MAX : PEER_CONTROL_BYTES_MAX
}

/**
 * Takes a whole frame; true to go on reading. The payload belongs to the receiver: nothing writes to it again. (To keep
 * a few bytes for long, copy them: they may be a part of a larger buffer.)
 */
export type TakeFrame = (type: FrameType, payload: Buffer) => boolean

/**
 * Cuts a stream into frames. A frame is copied once, or twice at most if it is large and comes in
 * many chunks. Memory follows what has arrived, never what was announced.
 */
export class FrameReader {
  /**
   * No packet is taken, however small, until this is set: who has not shown who it is cannot make us keep more than a
   * control frame.
   */
  takesPackets = false
  readonly #take: TakeFrame
  /** The frame that is not all there yet. */
  #partial = NOTHING
  #held = 0
  /** Bytes of that frame: its head's, until that is known. */
  #need = PEER_FRAME_HEAD_BYTES
  #type: FrameType = FRAME.hello
  #crc = 0
  /** What the frame's CRC must become. */
  #wantedCrc = 0

  constructor(take: TakeFrame) {
    this.#take = take
  }

  /** Bytes kept for a frame that is not all there. */
  get heldBytes(): number {
    return this.#partial.length
  }

  /**
   * Takes the first `length` bytes of a chunk, which the caller may use again afterwards. Returns what is wrong with
   * the stream, if anything is; it is then at its end.
   */
  receive(chunk: Buffer, length = chunk.length): string | null {
    let off = 0
    while (off < length) {
      if (this.#held === 0 && length - off >= PEER_FRAME_HEAD_BYTES) {
        const fault = this.#readHead(chunk, off)
        if (fault !== null) return fault
        const end = off + this.#need
        if (end <= length) {
          const payload = Buffer.allocUnsafe(this.#need - PEER_FRAME_HEAD_BYTES)
          chunk.copy(payload, 0, off + PEER_FRAME_HEAD_BYTES, end)
          this.#crc = crc32Of(payload, 0, payload.length, this.#crc)
          const verdict = this.#finish(payload)
          if (verdict !== true) return verdict
          off = end
          continue
        }
      }
      off = this.#gather(chunk, off, length)
      const verdict = this.#advance()
      if (verdict !== true) return verdict
    }
    return null
  }

  /** Judges the head at `off`; `#need`, `#type` and the CRCs are then those of its frame. */
  #readHead(buf: Buffer, off: number): string | null {
    const headCrc = crc32Of(buf, off, off + CHECKED_BYTES)
    if (buf.readUIntLE(off + 5, 3) !== (headCrc & 0xff_ffff)) return 'bytes that are not a frame'
    const length = buf.readUInt32LE(off)
    const type = buf[off + 4]!
    if (!TYPES.has(type)) return `a frame of the unknown type ${type}`
    if (type === FRAME.packet && !this.takesPackets) return 'a packet before the hello was over'
    if (length > bytesMaxOf(type)) return `a frame of ${length} bytes, more than the limit of ${bytesMaxOf(type)}`
    this.#type = type as FrameType
    this.#need = PEER_FRAME_HEAD_BYTES + length
    this.#crc = headCrc
    this.#wantedCrc = buf.readUInt32LE(off + 8)
    return null
  }

  /** Copies what the frame still needs; returns where the next one begins. */
  #gather(chunk: Buffer, off: number, length: number): number {
    const taken = Math.min(this.#need - this.#held, length - off)
    const held = this.#held + taken
    if (this.#partial.length < held) this.#grow(held)
    chunk.copy(this.#partial, this.#held, off, off + taken)
    // The sum goes along, so that the last piece of a large packet does not stop the loop for all of it.
    const payloadFrom = Math.max(this.#held, PEER_FRAME_HEAD_BYTES)
    if (payloadFrom < held) this.#crc = crc32Of(this.#partial, payloadFrom, held, this.#crc)
    this.#held = held
    return off + taken
  }

  /** Small frames get their room at once, large ones twice what has arrived. */
  #grow(bytes: number): void {
    const room = Math.min(this.#need, Math.max(SMALL_FRAME_BYTES, 2 * bytes))
    const larger = Buffer.allocUnsafeSlow(room)
    this.#partial.copy(larger, 0, 0, this.#held)
    this.#partial = larger
  }

  /** Goes on with the gathered frame as far as its bytes go. */
  #advance(): true | string | null {
    if (this.#held < this.#need) return true
    if (this.#need === PEER_FRAME_HEAD_BYTES) {
      const fault = this.#readHead(this.#partial, 0)
      if (fault !== null) return fault
      if (this.#held < this.#need) return true
    }
    return this.#finish(this.#partial.subarray(PEER_FRAME_HEAD_BYTES, this.#need))
  }

  /** True: go on. Null: who takes the frames wants no more. */
  #finish(payload: Buffer): true | string | null {
    this.#partial = NOTHING
    this.#held = 0
    this.#need = PEER_FRAME_HEAD_BYTES
    if (this.#crc !== this.#wantedCrc) return `a damaged frame of ${payload.length} bytes`
    return this.#take(this.#type, payload) ? true : null
  }
}
