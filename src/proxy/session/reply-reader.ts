/**
 * Cuts a node's bytes into frames: replies and pushes. A frame is handed over only when it is complete, so that a lost
 * connection leaves no half reply with the client. A long one may be streamed instead, which bounds the memory.
 *
 * Hot path: `npm run bench -- proxy`.
 */
import {ReplyScanner} from '../../resp/reply-scanner.ts'
import {KEPT_REPLY_BYTES_MAX} from '../limits.ts'

export interface FrameSink {
  /** The bytes are valid only during the call. */
  frame(bytes: Buffer, from: number, to: number): void
  /**
   * Called with the first bytes of a frame that has become long. Return true to accept them and get the rest through
   * `stream`, or false to get the frame when it is complete.
   */
  beginStream(start: Buffer): boolean
  stream(bytes: Buffer, from: number, to: number, isLast: boolean): void
}

export class ReplyReader {
  isStreaming = false
  /** Set when the session has left this connection. No more frames are delivered then. */
  isStopped = false
  readonly #sink: FrameSink
  readonly #scanner = new ReplyScanner()
  #kept: Buffer[] = []
  #keptBytes = 0

  constructor(sink: FrameSink) {
    this.#sink = sink
  }

  read(bytes: Buffer, length: number): void {
    for (let at = 0; at < length && !this.isStopped;) {
      const end = this.#scanner.endOfReply(bytes, at, length)
      if (end < 0) return this.#takePart(bytes, at, length)
      if (this.isStreaming) {
        this.isStreaming = false
        this.#sink.stream(bytes, at, end, true)
      } else if (this.#keptBytes === 0) this.#sink.frame(bytes, at, end)
      else {
        const whole = Buffer.concat([...this.#kept, bytes.subarray(at, end)])
        this.#drop()
        this.#sink.frame(whole, 0, whole.length)
      }
      at = end
    }
  }

  #takePart(bytes: Buffer, from: number, to: number): void {
    if (this.isStreaming) return this.#sink.stream(bytes, from, to, false)
    const wasShort = this.#keptBytes <= KEPT_REPLY_BYTES_MAX
    this.#kept.push(Buffer.from(bytes.subarray(from, to)))
    this.#keptBytes += to - from
    if (!wasShort || this.#keptBytes <= KEPT_REPLY_BYTES_MAX) return
    this.isStreaming = this.#sink.beginStream(Buffer.concat(this.#kept))
    if (this.isStreaming) this.#drop()
  }

  #drop(): void {
    this.#kept = []
    this.#keptBytes = 0
  }
}
