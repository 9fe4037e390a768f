/** Adds white space to a compact text while that is written. */
import {BACKSLASH, COLON, COMMA, DEPTH_CHANGE, QUOTE} from '../tokens.ts'
import type {ByteSink} from '../byte-sink.ts'

export interface Layout {
  /** Written once for each level, at the start of a line. */
  readonly indent: Buffer
  readonly newline: Buffer
  /** Written after a colon. */
  readonly space: Buffer
}

export class Indenter {
  readonly #layout: Layout
  #depth = 0
  #isInString = false
  /** The last byte has opened a container. An empty one stays on its line. */
  #hasOpened = false

  constructor(layout: Layout) {
    this.#layout = layout
  }

  /** The range must not end in the middle of an escape. */
  write(out: ByteSink, bytes: Buffer, from: number, to: number): void {
    for (let at = from; at < to; at++) {
      const byte = bytes[at]!
      if (this.#isInString) {
        out.addByte(byte)
        if (byte === BACKSLASH) out.addByte(bytes[++at]!)
        this.#isInString = byte !== QUOTE
        continue
      }
      const change = DEPTH_CHANGE[byte]!
      const closes = change < 0
      if (this.#hasOpened !== closes) this.#newLine(out, closes ? this.#depth - 1 : this.#depth)
      out.addByte(byte)
      this.#depth += change
      this.#hasOpened = change > 0
      this.#isInString = byte === QUOTE
      if (byte === COMMA) this.#newLine(out, this.#depth)
      else if (byte === COLON) out.add(this.#layout.space)
    }
  }

  #newLine(out: ByteSink, depth: number): void {
    const {newline, indent} = this.#layout
    out.add(newline)
    for (let level = 0; level < depth && indent.length > 0; level++) out.add(indent)
  }
}
