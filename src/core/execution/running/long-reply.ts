/**
 * A reply that a job builds in steps. Its length is known only at the end, and it may be too large to copy at once. So
 * it is kept in pieces, and the header is put in front of them last.
 */
import {REPLY_BYTES_MAX} from '../../../constants.ts'
import {ReplyTooLargeError, ReplyWriter} from '../../../resp/reply-writer.ts'

/** A piece is complete at this size, just below the 64 KB buffer that the writer has after its first piece. */
const PIECE_BYTES = 60 * 1024
/**
 * The first buffer is small, because jobs such as DUMP often have a short reply. A large buffer would cost several
 * times as much as their work.
 */
const FIRST_BYTES = 256
const COPIED_BYTES_MAX = 2 * 1024

export class LongReply {
  /** The job writes the reply's elements here. */
  readonly out = new ReplyWriter(FIRST_BYTES)
  #pieces: Buffer[] = []
  #bytes = 0

  constructor(proto: 2 | 3) {
    this.out.proto = proto
  }

  /** The length of the reply so far. */
  get bytes(): number {
    return this.#bytes + this.out.pos
  }

  /** Forgets the reply so far. */
  clear(): void {
    this.#pieces = []
    this.#bytes = 0
    this.out.rewind(0)
  }

  /** Stores the current piece if it is full. Call this between elements. */
  flush(): void {
    if (this.out.pos >= PIECE_BYTES) this.#cut()
  }

  /** Appends the bytes without copying. The reply takes ownership of them. */
  add(bytes: Buffer): void {
    this.#cut()
    this.#keep(bytes)
  }

  /** Moves the contents of another reply, which must have no head, to the end of this one. */
  takeFrom(other: LongReply): void {
    const {out} = other
    // Copy a short reply. As a piece, it would keep a much larger buffer alive.
    if (other.#bytes === 0) this.out.rawRange(out.buf, 0, out.pos)
    else other.#cut()
    out.clear()
    for (const piece of other.#pieces.splice(0)) this.add(piece)
    if (other.#isTooLarge) this.#count(other.#bytes)
    other.#bytes = 0
    this.flush()
  }

  /** Puts the head in front; nothing may be added after that. */
  begin(head: (out: ReplyWriter) => void): void {
    this.#cut()
    head(this.out)
    this.#pieces.unshift(this.#take())
  }

  /** The whole reply, or null if it exceeds REPLY_BYTES_MAX. */
  get pieces(): readonly Buffer[] | null {
    return this.#isTooLarge ? null : this.#pieces
  }

  /** Copies the whole reply to `out`. Throws if the reply is too large. */
  give(out: ReplyWriter): void {
    if (this.#isTooLarge) throw new ReplyTooLargeError(`a reply of ${this.#bytes} bytes`)
    for (const piece of this.#pieces) out.raw(piece)
  }

  get #isTooLarge(): boolean {
    return this.#bytes > REPLY_BYTES_MAX
  }

  #cut(): void {
    if (this.out.pos > 0) this.#keep(this.#take())
  }

  #take(): Buffer {
    const {out} = this
    if (out.pos > COPIED_BYTES_MAX) return out.take()
    const piece = Buffer.from(out.buf.subarray(0, out.pos))
    out.rewind(0)
    return piece
  }

  #keep(piece: Buffer): void {
    this.#pieces.push(piece)
    this.#count(piece.length)
  }

  #count(bytes: number): void {
    this.#bytes += bytes
    if (this.#isTooLarge) this.#pieces = []
  }
}
