/**
 * Holds the stream back from a MULTI until its EXEC has come, as a replica does. A source that dies in between must
 * leave no half of a transaction in kv.
 */
import {latin1} from '../../../base/latin1.ts'
import {COMPLETE, NEED_MORE, RequestDecoder} from '../../../resp/request-decoder.ts'

/** Most transactions arrive complete, and share this decoder. */
let firstLook = new RequestDecoder()

export class OpenTransaction {
  readonly #decoder: RequestDecoder
  readonly #pieces: Buffer[] = []

  /** Null if the transaction ends in these bytes, which follow its MULTI. */
  static of(bytes: Buffer): OpenTransaction | null {
    const open = new OpenTransaction(firstLook)
    if (open.endsIn(bytes)) return null
    firstLook = new RequestDecoder()
    return open
  }

  private constructor(decoder: RequestDecoder) {
    this.#decoder = decoder
  }

  /** Takes the next bytes after the MULTI. True if the EXEC is among them, or they are damaged. */
  endsIn(bytes: Buffer): boolean {
    const decoder = this.#decoder
    for (let at = 0; at < bytes.length; at = decoder.used) {
      const verdict = decoder.next(bytes, at, bytes.length)
      if (verdict === NEED_MORE) continue
      const {argc, buf, off, len} = decoder.request
      if (verdict !== COMPLETE) decoder.dropHeld()
      if (verdict !== COMPLETE || (argc === 1 && len[0] === 4 && /^exec$/i.test(latin1(buf, off[0]!, 4)))) return true
    }
    this.#pieces.push(Buffer.from(bytes))
    return false
  }

  /** Returns all bytes that were held back, followed by `bytes`. */
  with(bytes: Buffer): Buffer {
    return Buffer.concat([...this.#pieces, bytes])
  }
}
