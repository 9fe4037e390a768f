/**
 * A document with changes that are not stored yet. A command plans all of its changes on a draft, in steps, and may
 * fail or be cancelled at any of them. The command stores `writes` only after the last step.
 */
import {checkBytes} from '../limits.ts'
import {JsonText, startOf, type PieceSource} from '../text/json-text.ts'
import {PieceIndex, summaryOf} from '../text/piece-index.ts'
import {HEAD_BYTES, LABEL_GAP, PieceCutter} from '../text/pieces.ts'
import {runsOf, withLabels, type Run} from './runs.ts'
import type {Meter, Work} from '../meter.ts'
import type {Edits} from './edits.ts'

/** Sets the piece with this label, or removes those with labels in `[label, below)`. */
export type PieceWrite =
  {readonly label: number; readonly piece: Buffer} | {readonly label: number; readonly below: number}

export class JsonDraft {
  readonly writes: PieceWrite[] = []
  readonly #stored: PieceSource
  readonly #pieceBytes: number
  #text: JsonText
  /** The runs that `#text` does not show yet. Most commands never read their own result. */
  #pending: readonly Run[] = []
  #written: Map<number, Buffer> | null = null

  /** A missing document has an empty index. */
  constructor(index: PieceIndex, stored: PieceSource, meter: Meter, pieceBytes: number) {
    this.#stored = stored
    this.#pieceBytes = pieceBytes
    this.#text = new JsonText(index, stored, meter)
  }

  get exists(): boolean {
    return this.#text.index.count > 0 || this.writes.length > 0
  }

  /** The text with all changes so far. */
  get text(): JsonText {
    if (this.#pending.length > 0) this.#showPending()
    return this.#text
  }

  /** Call it whenever the stored pieces may have moved in memory. */
  forgetPiece(): void {
    this.#text.forgetPiece()
  }

  *replace(compact: Buffer): Work {
    this.#setAll(yield* new PieceCutter(compact, this.#pieceBytes).all(this.#text.meter))
  }

  /** The edits must refer to the current `text`. */
  *apply(edits: Edits): Work {
    const {text} = this
    const ordered = edits.ordered()
    const runs = yield* withLabels(text, yield* runsOf(text, ordered, this.#pieceBytes, false))
    if (runs !== null) this.#add(runs)
    else this.#setAll((yield* runsOf(text, ordered, this.#pieceBytes, true))[0]!.pieces)
  }

  #setAll(pieces: Buffer[]): void {
    this.#add([{first: 0, end: this.text.index.count, pieces, labels: pieces.map((_, i) => i * LABEL_GAP), hot: 0}])
  }

  #add(runs: readonly Run[]): void {
    const {index} = this.#text
    let {bytes} = index
    for (const {first, end, pieces, labels} of runs) {
      bytes -= this.#text.distance(startOf(first), startOf(end))
      let kept = 0
      while (first + kept < end && labels[kept] === index.labels[first + kept]) kept++
      // Pieces are removed only after one was set. A replica that has only part of a snapshot would otherwise lose the
      // key, and its expiry.
      for (const [i, piece] of pieces.entries()) {
        bytes += piece.length - HEAD_BYTES
        this.writes.push({label: labels[i]!, piece})
        if (i === kept - 1 && first + kept < end)
          this.writes.push({label: labels[i]! + 1, below: index.labels[end] ?? Infinity})
      }
    }
    checkBytes(bytes)
    this.#pending = runs
  }

  #showPending(): void {
    const {index: old, meter} = this.#text
    const written = (this.#written ??= new Map<number, Buffer>())
    const index = new PieceIndex()
    let next = 0
    const keepUntil = (end: number): void => {
      for (; next < end; next++) index.push(old.labels[next]!, old.summaries[next]!)
    }
    for (const {first, end, pieces, labels} of this.#pending) {
      keepUntil(first)
      for (const [i, piece] of pieces.entries()) {
        index.push(labels[i]!, summaryOf(piece))
        written.set(labels[i]!, piece)
      }
      next = end
    }
    keepUntil(old.count)
    meter.spend(index.count / 32)
    this.#pending = []
    const source: PieceSource = (label) =>
      written.has(label) ? {bytes: written.get(label)!, valueOff: 0} : this.#stored(label)
    this.#text = new JsonText(index, source, meter)
  }
}
