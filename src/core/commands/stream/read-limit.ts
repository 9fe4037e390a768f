/** MAXCOUNT and MAXSIZE of XREAD and XREADGROUP, which limit the entries of all streams together. */
import type {ReplyWriter} from '../../../resp/reply-writer.ts'

export class ReadLimit {
  entriesMax = Infinity
  bytesMax = Infinity
  #entries = 0
  /** The bytes of the reply before the current stream's entries. */
  #bytes = 0

  get isSet(): boolean {
    return this.entriesMax !== Infinity || this.bytesMax !== Infinity
  }

  /** Call it before each stream, with the size of the reply so far. False if the stream must not be read. */
  begin(replyBytes: number, keyBytes: number, proto: number): boolean {
    const hasRoom = this.#hasRoom(replyBytes)
    this.#bytes = replyBytes + (proto === 2 ? '*2\r\n'.length : 0) + `$${keyBytes}\r\n\r\n`.length + keyBytes
    return hasRoom
  }

  /** Counts one more entry, if there is room for it after those in `entries`. The first entry always has room. */
  takes(entries: ReplyWriter): boolean {
    if (!this.#hasRoom(this.#bytes + entries.pos)) return false
    this.#entries++
    return true
  }

  #hasRoom(bytes: number): boolean {
    return this.#entries < this.entriesMax && (this.#entries === 0 || bytes < this.bytesMax)
  }
}
