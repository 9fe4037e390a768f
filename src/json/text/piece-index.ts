/**
 * The labels and heads of a document's pieces, side by side. In the pieces themselves each head would cost a cache
 * miss. Groups of pieces have a head too, so that skipping 10 MB reads about 200 heads.
 */
import {COMMAS_AT, HEAD_BYTES, LABEL_GAP, LOWEST_AT} from './pieces.ts'

/** Bits that hold any length, offset or count of commas within a piece. */
export const OFFSET_BITS = 11
export const OFFSET_MASK = (1 << OFFSET_BITS) - 1
const DEPTH_BITS = 8
const DEPTH_MASK = 255
const GROUP_PIECES = 64
const UNKNOWN = -1

/** A piece's lowest depth, commas and length of text, as one small integer. */
export function summaryOf(bytes: Buffer, from = 0, length = bytes.length): number {
  if (length <= HEAD_BYTES || length > HEAD_BYTES + OFFSET_MASK) return 0
  const commas = (bytes[from + COMMAS_AT]! | (bytes[from + COMMAS_AT + 1]! << 8)) & OFFSET_MASK
  return bytes[from + LOWEST_AT]! | (commas << DEPTH_BITS) | ((length - HEAD_BYTES) << (DEPTH_BITS + OFFSET_BITS))
}

const commasIn = (summary: number): number => (summary >> DEPTH_BITS) & OFFSET_MASK
const lengthIn = (summary: number): number => summary >> (DEPTH_BITS + OFFSET_BITS)

export class PieceIndex {
  readonly labels: number[] = []
  readonly summaries: number[] = []
  /** The length of the whole text. */
  bytes = 0
  /** The commas that the last `pass` has passed. */
  passedCommas = 0
  /** The lowest depth and its commas of each group, worked out when they are first needed. */
  readonly #groups: number[] = []

  static of(pieces: readonly Buffer[]): PieceIndex {
    const index = new PieceIndex()
    for (const piece of pieces) index.push(index.count * LABEL_GAP, summaryOf(piece))
    return index
  }

  get count(): number {
    return this.labels.length
  }

  lengthOf(piece: number): number {
    return lengthIn(this.summaries[piece] ?? 0)
  }

  push(label: number, summary: number): void {
    this.labels.push(label)
    this.summaries.push(summary)
    this.bytes += lengthIn(summary)
  }

  set(label: number, summary: number): void {
    const piece = this.#find(label)
    const group = Math.floor(piece / GROUP_PIECES)
    this.bytes += lengthIn(summary)
    if (this.labels[piece] === label) {
      this.bytes -= this.lengthOf(piece)
      this.summaries[piece] = summary
      this.#groups.fill(UNKNOWN, group, group + 1)
    } else {
      this.labels.splice(piece, 0, label)
      this.summaries.splice(piece, 0, summary)
      this.#groups.fill(UNKNOWN, group)
    }
  }

  /** Removes the pieces with labels in `[from, below)`. */
  cut(from: number, below: number): void {
    const first = this.#find(from)
    const count = this.#find(below) - first
    this.labels.splice(first, count)
    for (const summary of this.summaries.splice(first, count)) this.bytes -= lengthIn(summary)
    this.#groups.fill(UNKNOWN, Math.floor(first / GROUP_PIECES))
  }

  /** The first piece with this label or a higher one. */
  #find(label: number): number {
    let low = 0
    for (let high = this.count; low < high;) {
      const middle = (low + high) >> 1
      if (this.labels[middle]! < label) low = middle + 1
      else high = middle
    }
    return low
  }

  /** The first piece from `first` on that goes below this depth, or that has the `wanted`-th comma at this depth. */
  pass(first: number, depth: number, wanted: number): number {
    const {summaries, count} = this
    let passed = 0
    let piece = first
    for (let mayJump = true; piece < count;) {
      const isGroup = mayJump && piece % GROUP_PIECES === 0 && piece + GROUP_PIECES <= count
      const summary = isGroup ? this.#group(piece / GROUP_PIECES) : summaries[piece]!
      const lowest = summary & DEPTH_MASK
      const commas = lowest > depth ? 0 : isGroup ? summary >> DEPTH_BITS : commasIn(summary)
      if (lowest >= depth && passed + commas < wanted) {
        passed += commas
        piece += isGroup ? GROUP_PIECES : 1
      } else if (isGroup) mayJump = false
      else break
    }
    this.passedCommas = passed
    return piece
  }

  #group(group: number): number {
    while (this.#groups.length <= group) this.#groups.push(UNKNOWN)
    if (this.#groups[group] !== UNKNOWN) return this.#groups[group]!
    let lowest = DEPTH_MASK
    let commas = 0
    for (let piece = group * GROUP_PIECES, end = piece + GROUP_PIECES; piece < end; piece++) {
      const summary = this.summaries[piece]!
      const depth = summary & DEPTH_MASK
      if (depth > lowest) continue
      commas = commasIn(summary) + (depth === lowest ? commas : 0)
      lowest = depth
    }
    return (this.#groups[group] = lowest | (commas << DEPTH_BITS))
  }
}
