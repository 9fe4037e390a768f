/**
 * A session's connection to its client: backpressure in both directions, and the close.
 *
 * The proxy stops reading from a node when the client does not read, and from the client when its queue is full. But some clients write a whole pipeline before
 * they read anything, and would wait for ever if both happened. So while the queue is full, many more replies are kept.
 */
import {ALL_UNREAD_BYTES_MAX, PIPELINE_UNREAD_BYTES_MAX, STALL_MS, UNREAD_BYTES_MAX} from '../limits.ts'
import type {Channel, SessionHost} from '../host.ts'

export class ClientEnd {
  readonly isRemote: boolean
  /** It sends nothing more. */
  hasEnded = false
  /** It reads nothing more. */
  isGone = false
  /** The proxy does not read from the node for now. */
  isBehind = false
  readonly #host: SessionHost
  readonly #channel: Channel
  #isPaused = false
  #backlogBytes = 0
  #movedAtMs = 0

  constructor(host: SessionHost, channel: Channel) {
    this.#host = host
    this.#channel = channel
    this.isRemote = !channel.isLocal
  }

  /** True if it has taken all that was written. */
  flush(): boolean {
    this.#channel.flush()
    return this.isGone || this.#channel.backlogBytes === 0
  }

  write(bytes: Buffer, from = 0, to = bytes.length): void {
    if (!this.isGone && to > from) this.#channel.write(bytes, from, to)
  }

  regulate(isQueueFull: boolean): void {
    const bytes = this.isGone ? 0 : this.#channel.backlogBytes
    const mayKeepMore = isQueueFull && this.#host.unreadBytes < ALL_UNREAD_BYTES_MAX
    this.isBehind = bytes > (mayKeepMore ? PIPELINE_UNREAD_BYTES_MAX : UNREAD_BYTES_MAX)
    if (isQueueFull !== this.#isPaused) this.#channel.setPaused((this.#isPaused = isQueueFull))
  }

  /** Called at every tick. `isEnding`: only the unread replies keep the session alive. */
  isStalled(isEnding: boolean): boolean {
    const {nowMs} = this.#host.clock
    const bytes = this.#channel.backlogBytes
    const isWaiting = isEnding || (this.isBehind && this.#isPaused)
    if (!isWaiting || bytes === 0 || bytes !== this.#backlogBytes) this.#movedAtMs = nowMs
    this.#backlogBytes = bytes
    return nowMs - this.#movedAtMs > STALL_MS
  }

  close(): void {
    if (!this.isGone) this.#channel.close()
    this.hasEnded = this.isGone = true
  }

  destroy(): void {
    this.#channel.destroy()
    this.hasEnded = this.isGone = true
  }
}
