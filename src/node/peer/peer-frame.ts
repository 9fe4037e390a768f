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

/** The frame types. peer-link.ts defines which are valid in each state of a connection. */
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
/** Frames up to this size get their whole buffer at once. That includes a tunnel's largest packet. */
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

/** Returns a complete frame: the head and a copy of the payload. */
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
 * Receives a complete frame, and returns true to continue reading. The callback owns the payload, which is never
 * overwritten. To keep a few bytes for long, copy them: they may be part of a larger buffer.
 */
export type TakeFrame = (type: FrameType, payload: Buffer) => boolean

/**
 * Splits a byte stream into frames. A frame is copied once, or at most twice if it is large and comes in many chunks.
 * Memory use grows with the bytes that have arrived, not with the length that a head announces.
 */
export class FrameReader {
  /**
   * Packet frames are rejected until this is set. So an unauthenticated peer can make this node buffer at most one
   * control frame.
   */
  takesPackets = false
  readonly #take: TakeFrame
  /** The buffer of the incomplete frame. */
  #partial = NOTHING
  #held = 0
  /** The total size of the current frame, or just the size of a head until the head has been read. */
  #need = PEER_FRAME_HEAD_BYTES
  #type: FrameType = FRAME.hello
  #crc = 0
  /** The CRC from the frame's head, which `#crc` must equal at the end of the frame. */
  #wantedCrc = 0

  constructor(take: TakeFrame) {
    this.#take = take
  }

  /** The size of the buffer for an incomplete frame. */
  get heldBytes(): number {
    return this.#partial.length
  }

  /**
   * Reads the first `length` bytes of a chunk, which the caller may reuse afterwards. Returns null, or a description of
   * a protocol error, after which the stream is unusable.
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

  /** Validates the head at `off`, and sets `#need`, `#type` and the CRCs from it. Returns an error text or null. */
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

  /** Copies the bytes that the current frame still needs. Returns the offset in the chunk after them. */
  #gather(chunk: Buffer, off: number, length: number): number {
    const taken = Math.min(this.#need - this.#held, length - off)
    const held = this.#held + taken
    if (this.#partial.length < held) this.#grow(held)
    chunk.copy(this.#partial, this.#held, off, off + taken)
    // Update the CRC piece by piece, so that a large packet does not stall the event loop when it is complete.
    const payloadFrom = Math.max(this.#held, PEER_FRAME_HEAD_BYTES)
    if (payloadFrom < held) this.#crc = crc32Of(this.#partial, payloadFrom, held, this.#crc)
    this.#held = held
    return off + taken
  }

  /** Enlarges the buffer: to the full size for a small frame, and to twice the bytes received for a large one. */
  #grow(bytes: number): void {
    const room = Math.min(this.#need, Math.max(SMALL_FRAME_BYTES, 2 * bytes))
    const larger = Buffer.allocUnsafeSlow(room)
    this.#partial.copy(larger, 0, 0, this.#held)
    this.#partial = larger
  }

  /**
   * Parses the buffered head, or delivers the buffered frame, if enough bytes have arrived. Returns as `#finish` does.
   */
  #advance(): true | string | null {
    if (this.#held < this.#need) return true
    if (this.#need === PEER_FRAME_HEAD_BYTES) {
      const fault = this.#readHead(this.#partial, 0)
      if (fault !== null) return fault
      if (this.#held < this.#need) return true
    }
    return this.#finish(this.#partial.subarray(PEER_FRAME_HEAD_BYTES, this.#need))
  }

  /** Checks and delivers a frame. Returns true to continue, null if the receiver wants no more, or an error text. */
  #finish(payload: Buffer): true | string | null {
    this.#partial = NOTHING
    this.#held = 0
    this.#need = PEER_FRAME_HEAD_BYTES
    if (this.#crc !== this.#wantedCrc) return `a damaged frame of ${payload.length} bytes`
    return this.#take(this.#type, payload) ? true : null
  }
}
