/**
 * Finds the values of a document in its pieces, without building them. To skip a value of any size, the reader needs
 * only the two pieces at the value's ends and the heads between them. So no method but the generators takes long.
 *
 * A position is a piece's number and an offset in its text. Positions stay valid when the pieces move in memory.
 */
import {JSON_DEPTH_MAX} from '../../constants.ts'
import {ByteSink, type TextSink} from '../byte-sink.ts'
import {COPIED_BYTES, SCANNED_BYTES, type Meter, type Work} from '../meter.ts'
import {BACKSLASH, COMMA, DEPTH_CHANGE, JsonError, OPEN_ARRAY, OPEN_OBJECT, QUOTE} from '../tokens.ts'
import {OFFSET_BITS, OFFSET_MASK, PieceIndex} from './piece-index.ts'
import {HEAD_BYTES, IN_STRING_AT, LABEL_GAP, PIECE_BYTES, PieceCutter} from './pieces.ts'
import {latin1} from '../../base/latin1.ts'

export type Kind = 'object' | 'array' | 'string' | 'number' | 'boolean' | 'null'

/** A value, which is the text `[start, end)`. */
export interface JsonNode {
  readonly kind: Kind
  /** Where a member's name begins; `start` for any other value. */
  readonly entry: number
  readonly start: number
  readonly end: number
  /** The number of containers around the value. */
  readonly depth: number
}

/** Gives the buffer that has the piece with this label, and where its head begins there. */
export type PieceSource = (label: number) => {readonly bytes: Buffer; readonly valueOff: number}

/** The cost of visiting a value, apart from its bytes. */
export const VISIT_COST = 0.2
const ALL_COMMAS = 2 ** 30 - 1
const NOTHING: Buffer = Buffer.alloc(0)

export const pieceOf = (position: number): number => position >> OFFSET_BITS
export const startOf = (piece: number): number => piece << OFFSET_BITS

export class JsonText {
  readonly index: PieceIndex
  readonly meter: Meter
  readonly #source: PieceSource
  /** The piece that was read last. Its text is `#bytes[#from, #from + #length)`. */
  #piece = -1
  #bytes = NOTHING
  #from = 0
  #length = 0
  /** The commas that the last `#skip` has counted. */
  #commas = 0

  constructor(index: PieceIndex, source: PieceSource, meter: Meter) {
    this.index = index
    this.#source = source
    this.meter = meter
  }

  /** Reads a compact text that is in no keyspace. */
  static *of(compact: Buffer, meter: Meter): Work<JsonText> {
    return JsonText.ofPieces(yield* new PieceCutter(compact, PIECE_BYTES).all(meter), meter)
  }

  static ofPieces(pieces: readonly Buffer[], meter: Meter): JsonText {
    return new JsonText(PieceIndex.of(pieces), (label) => ({bytes: pieces[label / LABEL_GAP]!, valueOff: 0}), meter)
  }

  /** A text with its own bytes, which stays valid when this one's pieces move or change. */
  detached(): JsonText {
    return JsonText.ofPieces(
      this.index.labels.map((_, piece) => Buffer.from(this.piece(piece))),
      this.meter,
    )
  }

  /** Call it whenever the pieces may have moved in memory. */
  forgetPiece(): void {
    this.#piece = -1
  }

  #open(piece: number): void {
    if (piece === this.#piece) return
    this.#length = this.index.lengthOf(piece)
    if (this.#length === 0) throw incomplete()
    const {bytes, valueOff} = this.#source(this.index.labels[piece]!)
    this.#piece = piece
    this.#bytes = bytes
    this.#from = valueOff + HEAD_BYTES
  }

  /** The piece with its head. The view is valid until the next yield. */
  piece(piece: number): Buffer {
    this.#open(piece)
    return this.#bytes.subarray(this.#from - HEAD_BYTES, this.#from + this.#length)
  }

  byteAt(position: number): number {
    this.#open(pieceOf(position))
    return this.#bytes[this.#from + (position & OFFSET_MASK)]!
  }

  next(position: number): number {
    const piece = pieceOf(position)
    return (position & OFFSET_MASK) + 1 < this.index.lengthOf(piece) ? position + 1 : startOf(piece + 1)
  }

  previous(position: number): number {
    const before = pieceOf(position) - 1
    return (position & OFFSET_MASK) > 0 ? position - 1 : startOf(before) + this.index.lengthOf(before) - 1
  }

  /** The number of bytes in `[from, to)`. */
  distance(from: number, to: number): number {
    let bytes = (to & OFFSET_MASK) - (from & OFFSET_MASK)
    for (let piece = pieceOf(from); piece < pieceOf(to); piece++) bytes += this.index.lengthOf(piece)
    this.meter.spend((pieceOf(to) - pieceOf(from)) / SCANNED_BYTES)
    return bytes
  }

  get root(): JsonNode {
    return {kind: kindOf(this.byteAt(0)), entry: 0, start: 0, end: startOf(this.index.count), depth: 0}
  }

  /** True for an array or object that is not empty. */
  hasChildren({kind, start}: JsonNode): boolean {
    return (kind === 'array' || kind === 'object') && DEPTH_CHANGE[this.byteAt(this.next(start))]! >= 0
  }

  firstChild(node: JsonNode): JsonNode | null {
    return this.hasChildren(node) ? this.#nodeAt(this.next(node.start), node.depth + 1, node.kind === 'object') : null
  }

  /** The value that is `distance` places later in the same container. */
  sibling({entry, start, end, depth}: JsonNode, distance = 1): JsonNode | null {
    const comma = distance === 1 ? end : this.#skip(end, depth, Math.min(distance, ALL_COMMAS))
    return this.byteAt(comma) === COMMA ? this.#nodeAt(this.next(comma), depth, entry !== start) : null
  }

  child(node: JsonNode, place: number): JsonNode | null {
    const first = this.firstChild(node)
    return first === null || place === 0 ? first : this.sibling(first, place)
  }

  *children(node: JsonNode): Generator<JsonNode, void, void> {
    for (let child = this.firstChild(node); child !== null; child = this.sibling(child)) yield child
  }

  childCount(node: JsonNode): number {
    if (!this.hasChildren(node)) return 0
    this.#skip(this.next(node.start), node.depth + 1, ALL_COMMAS)
    return this.#commas + 1
  }

  /** True if the text at this position begins with the bytes. */
  startsWith(position: number, bytes: Buffer): boolean {
    for (let i = 0, at = position; i < bytes.length; i++, at = this.next(at))
      if (this.byteAt(at) !== bytes[i]) return false
    return true
  }

  /** A short range, with one character for each byte. */
  latin1(from: number, to: number): string {
    let text = ''
    for (let at = from; at < to; at = startOf(pieceOf(at) + 1)) {
      const end = this.#openUntil(at, to)
      const begin = this.#from + (at & OFFSET_MASK)
      text += latin1(this.#bytes, begin, end - begin)
    }
    return text
  }

  /** A member's `"name":`, as `latin1` gives it. */
  nameOf({entry, start}: JsonNode): string {
    return this.latin1(entry, start)
  }

  *copy(from: number, to: number, sink: TextSink): Work {
    for (let at = from; at < to; at = startOf(pieceOf(at) + 1)) {
      const end = this.#openUntil(at, to)
      const begin = this.#from + (at & OFFSET_MASK)
      sink.add(this.#bytes, begin, end)
      if (this.meter.spend(VISIT_COST + (end - begin) / COPIED_BYTES)) yield this.meter.take()
    }
  }

  *read(from: number, to: number): Work<Buffer> {
    const sink = new ByteSink(Math.max(0, this.distance(from, to)))
    yield* this.copy(from, to, sink)
    return sink.view()
  }

  /** Opens the piece of `from`, and returns where the range ends in `#bytes`, at most at the piece's end. */
  #openUntil(from: number, to: number): number {
    this.#open(pieceOf(from))
    return this.#from + Math.min(this.#length, to - startOf(this.#piece))
  }

  #nodeAt(entry: number, depth: number, isMember: boolean): JsonNode {
    if (depth > JSON_DEPTH_MAX) throw incomplete()
    const start = isMember ? this.#passName(entry) : entry
    return {kind: kindOf(this.byteAt(start)), entry, start, end: this.#skip(start, depth, 1), depth}
  }

  #passName(entry: number): number {
    for (let position = this.next(entry); ; position = startOf(this.#piece + 1)) {
      this.#open(pieceOf(position))
      const bytes = this.#bytes
      const begin = this.#from + (position & OFFSET_MASK)
      const end = this.#from + this.#length
      let at = begin
      while (at < end && bytes[at] !== QUOTE) at += bytes[at] === BACKSLASH ? 2 : 1
      this.meter.spend((at - begin) / SCANNED_BYTES)
      if (at < end) return this.next(this.next(position + at - begin))
    }
  }

  /**
   * From a position at this depth, finds the `wanted`-th comma at that depth, or else the container's closing bracket.
   */
  #skip(from: number, level: number, wanted: number): number {
    let commas = 0
    for (let position = from; ; commas += this.index.passedCommas) {
      this.#open(pieceOf(position))
      const bytes = this.#bytes
      const begin = this.#from + (position & OFFSET_MASK)
      const end = this.#from + this.#length
      let depth = position === from ? level : bytes[begin - HEAD_BYTES]!
      let isInString = position !== from && bytes[begin - HEAD_BYTES + IN_STRING_AT] === 1
      let at = begin
      for (; at < end; at++) {
        const byte = bytes[at]!
        if (byte === QUOTE) isInString = !isInString
        else if (isInString) {
          if (byte === BACKSLASH) at++
        } else if (byte === COMMA ? depth === level && ++commas === wanted : (depth += DEPTH_CHANGE[byte]!) < level)
          break
      }
      this.meter.spend((at - begin) / SCANNED_BYTES)
      this.#commas = commas
      if (at < end) return position + at - begin
      position = startOf(this.index.pass(this.#piece + 1, level, wanted - commas))
    }
  }
}

function kindOf(first: number): Kind {
  if (first === QUOTE) return 'string'
  if (first === OPEN_OBJECT) return 'object'
  if (first === OPEN_ARRAY) return 'array'
  return first === 110 ? 'null' : first === 116 || first === 102 ? 'boolean' : 'number'
}

/** The pieces are not valid JSON while `kv import` is in the middle of a large document. */
function incomplete(): JsonError {
  return new JsonError('ERR the JSON document is incomplete: wait until its import has ended, or set it again')
}
