/** A client's connection to a node, as a stream of that node's tunnel. */
import type {Stream, StreamReader} from '../../tunnel/stream.ts'
import type {Channel, ChannelListener} from '../host.ts'

export class StreamChannel implements Channel, StreamReader {
  readonly isLocal: boolean
  readonly #stream: Stream
  #listener: ChannelListener | null

  constructor(stream: Stream, listener: ChannelListener, isLocal: boolean) {
    this.#stream = stream
    this.#listener = listener
    this.isLocal = isLocal
    stream.reader = this
  }

  get backlogBytes(): number {
    return this.#stream.unreadBytes
  }

  write(bytes: Buffer, from: number, to: number): void {
    this.#stream.send(bytes, from, to)
  }

  give(bytes: Buffer): void {
    this.#stream.give([bytes])
  }

  flush(): void {
    // Nothing to do: the tunnel sends at the end of the turn.
  }

  setPaused(isPaused: boolean): void {
    if (isPaused) this.#stream.pause()
    else this.#stream.resume()
  }

  halfClose(): void {
    this.#stream.halfClose()
  }

  close(): void {
    this.#listener = null
    this.#stream.end()
  }

  destroy(): void {
    this.#listener = null
    this.#stream.destroy()
  }

  data(bytes: Buffer, from: number, to: number): void {
    this.#listener?.receive(bytes.subarray(from, to), to - from, this)
  }

  closed(): void {
    this.#listener?.closed(this, null)
  }
}
