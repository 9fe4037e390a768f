/**
 * The pending output to one peer. All packets of one turn of the loop leave in one write. Small packets are copied into
 * a block, large ones are sent in place, and the socket passes all pieces to the system together (writev). If all
 * packets are in the block, as in most turns, it goes straight to the descriptor.
 */
import type {Socket} from 'node:net'
import {assert} from '../../base/assert.ts'
import {handleOf, writeDirectly} from '../../sockets/raw-socket.ts'
import {isEncrypted} from '../tls/tls-acceptor.ts'
import {PEER_FRAME_HEAD_BYTES, writeFrameHead, type FrameType} from './peer-frame.ts'
import {PEER_BLOCK_BYTES, PEER_COPY_BYTES_MAX} from './limits.ts'

export class Outbox {
  readonly #socket: Socket
  readonly #onFlush: (bytes: number) => void
  readonly #isPlain: boolean
  /** The socket's descriptor. It is looked up at the first write, because a connecting socket has none yet. */
  #fd = -1
  #pieces: Buffer[] = []
  /** The number of queued bytes that have not been passed to the socket yet. */
  #gathered = 0
  #block: Buffer | null = null
  /**
   * The block's bytes from `#sentTo` to `#end` are queued, but not yet part of a piece. Bytes in a piece are never
   * overwritten, because the socket may still read them.
   */
  #sentTo = 0
  #end = 0
  #turn: NodeJS.Immediate | null = null

  /** `onFlush` is called with the number of bytes passed to the socket. */
  constructor(socket: Socket, onFlush: (bytes: number) => void) {
    this.#socket = socket
    this.#isPlain = !isEncrypted(socket)
    this.#onFlush = onFlush
  }

  /** The queued bytes that the kernel has not accepted yet. */
  get bytes(): number {
    return this.#gathered + this.#socket.writableLength
  }

  /**
   * Queues a frame. It is sent at the end of the turn, or with `isCorked` when the caller calls `flush`. The payload
   * must not change until the peer has received it.
   */
  push(type: FrameType, payload: Buffer, isCorked = false): void {
    const size = PEER_FRAME_HEAD_BYTES + payload.length
    const isCopied = payload.length <= PEER_COPY_BYTES_MAX
    const room = this.#reserve(isCopied ? size : PEER_FRAME_HEAD_BYTES)
    writeFrameHead(room, this.#end, type, payload)
    this.#end += PEER_FRAME_HEAD_BYTES
    if (isCopied) {
      payload.copy(room, this.#end)
      this.#end += payload.length
    } else {
      this.#cutPiece()
      this.#pieces.push(payload)
    }
    this.#gathered += size
    if (!isCorked) this.#turn ??= setImmediate(this.#onTurn)
  }

  /** Passes all queued frames to the socket. */
  flush(): void {
    this.#cancelTurn()
    if (this.#gathered > 0 && this.#pieces.length === 0) this.#writeBlock()
    this.#cutPiece()
    if (this.#gathered === 0) return
    const pieces = this.#pieces
    const bytes = this.#gathered
    this.#pieces = []
    this.#gathered = 0
    this.#socket.cork()
    for (const piece of pieces) this.#socket.write(piece)
    this.#socket.uncork()
    this.#onFlush(bytes)
  }

  /** Drops the frames that were not passed to the socket yet. */
  discard(): void {
    this.#cancelTurn()
    this.#pieces = []
    this.#gathered = 0
    this.#block = null
    this.#sentTo = this.#end = 0
  }

  /** Writes the block directly to the descriptor, as far as the kernel accepts it without blocking. */
  #writeBlock(): void {
    const socket = this.#socket
    if (!this.#isPlain || socket.writableLength > 0 || socket.writableEnded) return
    if (this.#fd < 0) this.#fd = handleOf(socket)?.fd ?? -1
    const written = writeDirectly(socket, this.#fd, this.#block!, this.#sentTo, this.#gathered)
    this.#gathered -= written
    if (this.#gathered === 0) this.#end = this.#sentTo
    else this.#sentTo += written
    this.#onFlush(written)
  }

  readonly #onTurn = (): void => {
    this.#turn = null
    this.flush()
  }

  #cancelTurn(): void {
    if (this.#turn) clearImmediate(this.#turn)
    this.#turn = null
  }

  /** Returns a block with room for `bytes` at `#end`, allocating a new one if necessary. */
  #reserve(bytes: number): Buffer {
    assert(bytes <= PEER_BLOCK_BYTES, 'what is copied fits a block')
    if (this.#block && PEER_BLOCK_BYTES - this.#end >= bytes) return this.#block
    this.#cutPiece()
    this.#block = Buffer.allocUnsafeSlow(PEER_BLOCK_BYTES)
    this.#sentTo = this.#end = 0
    return this.#block
  }

  #cutPiece(): void {
    if (this.#block && this.#end > this.#sentTo) this.#pieces.push(this.#block.subarray(this.#sentTo, this.#end))
    this.#sentTo = this.#end
  }
}
