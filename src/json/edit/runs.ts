/** Turns edits into new pieces for the runs of pieces that they touch, and gives those pieces their labels. */
import {ByteSink} from '../byte-sink.ts'
import {pieceOf, startOf, type JsonText} from '../text/json-text.ts'
import {LABEL_GAP, PieceCutter} from '../text/pieces.ts'
import type {Work} from '../meter.ts'
import type {PieceIndex} from '../text/piece-index.ts'
import type {Edit} from './edits.ts'

/** `pieces` take the place of the old pieces `[first, end)`. */
export interface Run {
  readonly first: number
  end: number
  pieces: Buffer[]
  labels: number[]
  /** The piece in which the last edit ends. The next insert is likely to come there. */
  readonly hot: number
}

const LABEL_END = Number.MAX_SAFE_INTEGER
/** A run with less text than this share of a piece absorbs the next piece. */
const FILL_MIN = 0.25
/** The least distance between the labels of a run that is labelled again. A longer run needs more. */
const SPREAD_MIN = 64

/** The runs have no labels yet. `isWhole`: one run takes the whole text. */
export function* runsOf(text: JsonText, edits: readonly Edit[], pieceBytes: number, isWhole: boolean): Work<Run[]> {
  const {meter, index} = text
  const runs: Run[] = []
  const out = new ByteSink(Math.min(index.bytes, pieceBytes) + 256)
  for (let next = 0; next < edits.length; out.length = 0) {
    const first = isWhole ? 0 : pieceOf(edits[next]!.from)
    let end = isWhole ? index.count - 1 : first
    let editedUntil = 0
    for (let at = startOf(first); end < index.count && out.length < FILL_MIN * pieceBytes; at = startOf(end)) {
      for (end++; next < edits.length && edits[next]!.from < startOf(end); next++) {
        const {from, to, texts} = edits[next]!
        yield* text.copy(at, from, out)
        for (const added of texts) yield* out.addInSteps(added, meter)
        if (meter.spend(1)) yield meter.take()
        editedUntil = out.length
        at = to
        end = Math.max(end, pieceOf(to - 1) + 1)
      }
      yield* text.copy(at, startOf(end), out)
    }
    const pieces = yield* new PieceCutter(out.view(), pieceBytes, text.piece(first)).all(meter)
    runs.push({first, end, pieces, labels: [], hot: Math.floor((pieces.length * editedUntil) / out.length)})
  }
  return runs
}

/** Labels the runs. A run with too few free labels absorbs the pieces after it. Null if even that fails. */
export function* withLabels(text: JsonText, runs: readonly Run[]): Work<Run[] | null> {
  const {index, meter} = text
  const labelled: Run[] = []
  for (let next = 0; next < runs.length;) {
    const run = runs[next++]!
    let labels = keptLabels(index, run)
    while ((labels ??= spreadLabels(index, run)) === null) {
      if (run.end === index.count) return null
      if (runs[next]?.first === run.end) {
        run.pieces = run.pieces.concat(runs[next]!.pieces)
        run.end = runs[next++]!.end
      } else run.pieces.push(Buffer.from(text.piece(run.end++)))
      if (meter.spend(2)) yield meter.take()
    }
    run.labels = labels
    labelled.push(run)
    if (meter.spend(1)) yield meter.take()
  }
  return labelled
}

/**
 * Keeps the old labels, and adds more after them. Most of the free labels stay behind the hot piece, so that
 * 100,000 pieces can be added at either end of an array before any other piece needs a new label.
 */
function keptLabels(index: PieceIndex, {first, end, pieces, hot}: Run): number[] | null {
  const labels = index.labels.slice(first, Math.min(end, first + pieces.length))
  const low = labels.at(-1)!
  const high = index.labels[end] ?? LABEL_END
  const isLast = end === index.count
  const added = pieces.length - labels.length
  const step = Math.floor(Math.min(isLast ? LABEL_GAP : Math.sqrt(high - low), (high - low) / (added + 1)))
  if (step === 0) return null
  for (let i = 1; i <= added; i++)
    labels.push(isLast || labels.length <= hot ? low + i * step : high - (added + 1 - i) * step)
  return labels
}

function spreadLabels({labels}: PieceIndex, {first, end, pieces}: Run): number[] | null {
  const low = labels[first]!
  const step = Math.min(LABEL_GAP, Math.floor(((labels[end] ?? LABEL_END) - low) / pieces.length))
  return step < SPREAD_MIN + pieces.length ? null : pieces.map((_, i) => low + i * step)
}
