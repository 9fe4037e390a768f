/**
 * Builds a link's packets from its messages, and manages their memory. A packet is kept until the peer has executed it,
 * which takes milliseconds if it waits for a disk. Separate buffers would reach the old generation in large numbers and
 * cause several full collections a second. So packets are stored consecutively in slabs, and a slab is reused when its
 * last packet is released.
 *
 *   append, append, ... --> open packet --take--> kept by the link --give--> slab free again
 *
 * If one turn's messages exceed LINK_PACKET_BYTES_MAX, they are split at arbitrary points, and the receiver reassembles
 * them.
 */
import {assert} from '../../../base/assert.ts'
import {LINK_PACKET_BYTES_MAX} from '../../../constants.ts'
import {bytesOf} from '../../../record/frames/frame-rows.ts'

/** The size of a slab, which the unacknowledged packets for one peer share. A larger packet gets its own buffer. */
export const LINK_SLAB_BYTES = 256 * 1024
/** The most unused slabs that are kept for one peer. */
const LINK_SLABS_FREE_MAX = 16

/** Room in front of each packet, for the link's head. */
export const LINK_HEAD_BYTES = 44
export const MESSAGE_HEAD_BYTES = 5

interface Slab {
  readonly bytes: Buffer
  /** Where the next packet begins. */
  end: number
  /** The number of packets in the slab that have not been given back. */
  packets: number
}

export interface Packet {
  /** Space for the link's header, which the link fills in, followed by the content. */
  readonly bytes: Buffer
  readonly slab: Slab
}

export class PacketWriter {
  readonly #isReusing: boolean
  readonly #free: Slab[] = []
  #slab: Slab | null = null
  /** The open packet occupies `#start..#end` of the slab. Both are 0 while no packet is open. */
  #start = 0
  #end = 0
  /** The packets of this turn that are already full. */
  #parts: Packet[] = []
  readonly #head = Buffer.alloc(MESSAGE_HEAD_BYTES)
  /** The size of the messages that were appended since the last `take`. */
  pendingBytes = 0

  /** With `isReusing`, slabs are reused, so nothing may read a packet's bytes after it is given back. */
  constructor(isReusing: boolean) {
    this.#isReusing = isReusing
  }

  /** Copies a message into the open packet. */
  append(type: number, body: Buffer): void {
    this.#begin(type, body.length)
    this.#write(body)
  }

  /** Like `append`, for a body that consists of several buffers. */
  appendPieces(type: number, pieces: readonly Buffer[]): void {
    this.#begin(type, bytesOf(pieces))
    for (const piece of pieces) this.#write(piece)
  }

  #begin(type: number, bytes: number): void {
    const head = this.#head
    head[0] = type
    head.writeUInt32LE(bytes, 1)
    this.#write(head)
    this.pendingBytes += MESSAGE_HEAD_BYTES + bytes
  }

  /** Returns the messages appended since the last call, as one packet, or as several if they exceed the size limit. */
  take(): readonly Packet[] {
    if (this.#end > 0) this.#close()
    const parts = this.#parts
    this.#parts = []
    this.pendingBytes = 0
    return parts
  }

  give({slab}: Packet): void {
    slab.packets--
    assert(slab.packets >= 0, 'a packet is given back once')
    if (slab.packets > 0 || !this.#isReusing) return
    if (slab !== this.#slab) this.#retire(slab)
    else if (this.#end === 0) slab.end = 0
  }

  /** Forgets all packets. Their memory is not reused, because taken packets may still be in flight. */
  forget(): void {
    this.#slab = null
    this.#start = this.#end = 0
    this.#parts = []
    this.pendingBytes = 0
  }

  #write(source: Buffer): void {
    for (let from = 0; from < source.length;) {
      const room = this.#end === 0 ? LINK_PACKET_BYTES_MAX : LINK_PACKET_BYTES_MAX + LINK_HEAD_BYTES - this.#size
      if (room === 0) {
        this.#close()
        continue
      }
      const count = Math.min(room, source.length - from)
      this.#reserve(count)
      source.copy(this.#slab!.bytes, this.#end, from, from + count)
      this.#end += count
      from += count
    }
  }

  get #size(): number {
    return this.#end - this.#start
  }

  /** Makes room for `count` bytes at the end of the open packet, and opens a packet if there is none. */
  #reserve(count: number): void {
    const isOpen = this.#end > 0
    const size = isOpen ? this.#size : LINK_HEAD_BYTES
    const slab = this.#slab
    if (slab && (isOpen ? this.#end : slab.end + size) + count <= slab.bytes.length) {
      if (isOpen) return
      this.#start = slab.end
      this.#end = slab.end + size
      return
    }
    const next = this.#next(size + count)
    if (isOpen) slab!.bytes.copy(next.bytes, 0, this.#start, this.#end)
    this.#slab = next
    this.#start = 0
    this.#end = size
    if (slab?.packets === 0 && this.#isReusing) this.#retire(slab)
  }

  /**
   * Returns an empty slab with room for `bytes`. An oversized slab gets extra room, because its packet may keep
   * growing.
   */
  #next(bytes: number): Slab {
    if (bytes <= LINK_SLAB_BYTES) {
      const free = this.#free.pop()
      if (free) return free
      return {bytes: Buffer.allocUnsafeSlow(LINK_SLAB_BYTES), end: 0, packets: 0}
    }
    const room = Math.min(2 * bytes, LINK_PACKET_BYTES_MAX + LINK_HEAD_BYTES)
    return {bytes: Buffer.allocUnsafeSlow(room), end: 0, packets: 0}
  }

  #retire(slab: Slab): void {
    if (slab.bytes.length !== LINK_SLAB_BYTES || this.#free.length >= LINK_SLABS_FREE_MAX) return
    slab.end = 0
    this.#free.push(slab)
  }

  #close(): void {
    const slab = this.#slab!
    slab.packets++
    slab.end = this.#end
    this.#parts.push({bytes: slab.bytes.subarray(this.#start, this.#end), slab})
    this.#start = this.#end = 0
  }
}
