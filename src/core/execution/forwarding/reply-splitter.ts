/** Finds where the replies and notes of a stream end, without decoding them. Hot path: `npm run bench -- standalone`. */
import {NOTE} from './protocol.ts'

const LF = 10
const MINUS = 45
const ZERO = 48
/** By the first byte of a line: how many values follow it for each that its number counts; BULK: so many bytes do. */
const FOLLOWERS = new Uint8Array(256)
const BULK = 3
for (const [types, followers] of [
  ['*~>', 1],
  ['%', 2],
  ['$=!&', BULK],
] as const) {
  for (const type of Buffer.from(types)) FOLLOWERS[type] = followers
}

export interface ReplySink {
  /** So many whole replies, one behind the other. */
  replies(bytes: Buffer, from: number, to: number, count: number): void
  /** One that came in pieces. */
  longReply(pieces: readonly Buffer[]): void
  note(note: Buffer): void
}

export class ReplySplitter {
  readonly #sink: ReplySink
  /** Of the reply that is not whole yet: a client must never be sent a half. */
  #pieces: Buffer[] = []
  /** Values that it still lacks, and bytes of a bulk string. */
  #values = 1
  #skip = 0
  /** Of the line that is being read: its first byte, 0 = none yet, and its number so far, -1 = null. */
  #type = 0
  #number = 0

  constructor(sink: ReplySink) {
    this.#sink = sink
  }

  /** The bytes must not change afterwards. */
  receive(bytes: Buffer, from: number, to: number): void {
    let first = from
    let count = 0
    let at = from
    while (at < to) {
      const end = this.#endOfReply(bytes, at, to)
      if (end >= 0 && this.#pieces.length === 0 && bytes[at] !== NOTE) {
        count++
        at = end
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

  /** Gives the whole replies that `ReplySink.replies` got, one by one. */
  static eachReply(bytes: Buffer, from: number, to: number, sink: ReplySink): void {
    const splitter = new ReplySplitter(sink)
    for (let at = from; at < to;) {
      const end = splitter.#endOfReply(bytes, at, to)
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

  /** -1: it goes on behind `to`. */
  #endOfReply(bytes: Buffer, from: number, to: number): number {
    let at = from + this.#skip
    while (at < to && this.#values > 0) {
      if (this.#type === 0) this.#type = bytes[at++]!
      const followers = FOLLOWERS[this.#type]!
      let number = this.#number
      for (; at < to && bytes[at] !== LF; at++) {
        if (followers === 0 || number < 0) continue
        if (bytes[at]! >= ZERO) number = number * 10 + bytes[at]! - ZERO
        else if (bytes[at] === MINUS) number = -1
      }
      this.#number = number
      if (at === to) break
      at++
      this.#type = this.#number = 0
      this.#values--
      if (number < 0) continue
      if (followers === BULK) at += number + 2
      else this.#values += number * followers
    }
    this.#skip = Math.max(0, at - to)
    if (at > to || this.#values > 0) return -1
    this.#values = 1
    return at
  }
}
