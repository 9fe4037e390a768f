/**
 * A document is its compact text, cut into pieces. Each piece begins with a head, which lets a reader skip the piece or
 * begin in it. This is a stored format: the pieces are the values of a document's records.
 *
 *   first depth u8 | begins in a string u8 | lowest depth u8 | commas at the lowest depth u16 | text
 *
 * A piece never ends between a backslash and the byte that it escapes. Labels order the pieces. The first label is
 * always 0, and the others leave room for pieces between them.
 */
import {SCANNED_BYTES, type Meter, type Work} from '../meter.ts'
import {BACKSLASH, COMMA, DEPTH_CHANGE, QUOTE} from '../tokens.ts'

/** Two pieces with this much text fill a block of the store. */
export const PIECE_BYTES = 2000
export const HEAD_BYTES = 5
export const IN_STRING_AT = 1
export const LOWEST_AT = 2
export const COMMAS_AT = 3
export const LABEL_GAP = 2 ** 32

/** Cuts a text into pieces of about equal size. */
export class PieceCutter {
  readonly #text: Buffer
  readonly #size: number
  #at = 0
  #depth: number
  #isInString: boolean

  /**
   * `like`: the old piece where the text begins, whose head gives the initial depth and string state. Without one, the
   * text is a whole document.
   */
  constructor(text: Buffer, pieceBytes: number, like?: Buffer) {
    this.#text = text
    this.#size = Math.ceil(text.length / Math.ceil(text.length / pieceBytes))
    this.#depth = like?.[0] ?? 0
    this.#isInString = like?.[IN_STRING_AT] === 1
  }

  /** Null after the last piece. */
  next(): Buffer | null {
    const text = this.#text
    const from = this.#at
    if (from >= text.length) return null
    let depth = this.#depth
    let isInString = this.#isInString
    let lowest = depth
    let commas = 0
    let at = from
    for (const end = Math.min(text.length, from + this.#size); at < end; at++) {
      const byte = text[at]!
      if (byte === QUOTE) isInString = !isInString
      else if (isInString) {
        if (byte === BACKSLASH && at + 1 < text.length) at++
      } else if (byte === COMMA) {
        if (depth === lowest) commas++
      } else if ((depth += DEPTH_CHANGE[byte]!) < lowest) {
        lowest = depth
        commas = 0
      }
    }
    const piece = Buffer.allocUnsafe(HEAD_BYTES + at - from)
    piece[0] = this.#depth
    piece[IN_STRING_AT] = Number(this.#isInString)
    piece[LOWEST_AT] = lowest
    piece.writeUInt16LE(commas, COMMAS_AT)
    text.copy(piece, HEAD_BYTES, from, at)
    this.#at = at
    this.#depth = depth
    this.#isInString = isInString
    return piece
  }

  *all(meter: Meter): Work<Buffer[]> {
    const pieces: Buffer[] = []
    for (let piece = this.next(); piece !== null; piece = this.next()) {
      pieces.push(piece)
      if (meter.spend(1 + piece.length / SCANNED_BYTES)) yield meter.take()
    }
    return pieces
  }
}
