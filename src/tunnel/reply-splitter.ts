/**
 * Splits the bytes of a stream into whole replies and notes, without decoding them. Hot path: `npm run bench --
 * standalone`.
 */
import {ReplyScanner} from '../resp/reply-scanner.ts'
import {bytesOf} from '../record/frames/frame-rows.ts'

/** A note of the master begins with `&`. */
const NOTE = 38

export interface ReplySink {
  /** The most replies that the next call of `replies` may deliver. If absent, there is no limit. */
  readonly runMax?: number
  /** Receives `count` complete, consecutive replies. */
  replies(bytes: Buffer, from: number, to: number, count: number): void
  /** Receives one reply that arrived in several pieces. */
  longReply(pieces: readonly Buffer[]): void
  note(note: Buffer): void
}

export class ReplySplitter {
  readonly #sink: ReplySink
  /** The pieces of an incomplete reply. They are held back, because a client must never get half a reply. */
  #pieces: Buffer[] = []
  readonly #scanner = new ReplyScanner()

  constructor(sink: ReplySink) {
    this.#sink = sink
  }

  /** The length of the incomplete reply. */
  get heldBytes(): number {
    return bytesOf(this.#pieces)
  }

  /** The caller must not change the bytes afterwards. */
  receive(bytes: Buffer, from: number, to: number): void {
    let first = from
    let count = 0
    let at = from
    while (at < to) {
      const end = this.#scanner.endOfReply(bytes, at, to)
      if (end >= 0 && this.#pieces.length === 0 && bytes[at] !== NOTE) {
        at = end
        if (++count !== this.#sink.runMax) continue
        this.#sink.replies(bytes, first, at, count)
        count = 0
        first = at
        continue
      }
      if (count > 0) this.#sink.replies(bytes, first, at, count)
      this.#pieces.push(bytes.subarray(at, end < 0 ? to : end))
      if (end < 0) return
      this.#givePieces()
      count = 0
      first = at = end
    }
    if (count > 0) this.#sink.replies(bytes, first, at, count)
  }

  /** Splits a run of complete replies, as `ReplySink.replies` gets it, and passes them to the sink one by one. */
  static eachReply(bytes: Buffer, from: number, to: number, sink: ReplySink): void {
    const scanner = new ReplyScanner()
    for (let at = from; at < to;) {
      const end = scanner.endOfReply(bytes, at, to)
      sink.longReply([bytes.subarray(at, end)])
      at = end
    }
  }

  #givePieces(): void {
    const pieces = this.#pieces
    this.#pieces = []
    if (pieces[0]![0] === NOTE) this.#sink.note(Buffer.concat(pieces))
    else this.#sink.longReply(pieces)
  }
}
