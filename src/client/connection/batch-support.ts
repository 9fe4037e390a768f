/**
 * Tracks whether the node of one connection supports KVBATCH (protocol/kvbatch.ts).
 *
 *   never     the server does not know the command, or was not asked. An upgrade ends the connection, so it is not
 *             asked again
 *   unknown   it could not tell yet, because it is loading. Writes wait, or they would lose their guarantee after each
 *             restart
 *   off       it takes no batches now, and is asked again now and then
 *   on        it takes batches
 */
import {parseHello} from '../../protocol/kvbatch.ts'
import {isError, type Reply} from '../protocol/reply.ts'
import type {Argument} from '../../resp/request-encoder.ts'

const ASK_INTERVAL_MS = 1_000

export class BatchSupport {
  state: 'never' | 'unknown' | 'off' | 'on' = 'never'
  /** The stamp for batches that begin on this connection. */
  stamp = 0
  readonly #send: (args: readonly Argument[]) => Promise<Reply>
  /** When KVBATCH HELLO was last answered, in monotonic ms. Infinity while one is in flight. */
  #askedMs = 0

  constructor(send: (args: readonly Argument[]) => Promise<Reply>) {
    this.#send = send
  }

  /** Errors: those of `Connection.send`. */
  async ask(): Promise<void> {
    this.#askedMs = Infinity
    const reply = await this.#send(['KVBATCH', 'HELLO']).finally(() => (this.#askedMs = performance.now()))
    if (typeof reply === 'string') {
      const {state, stamp} = parseHello(reply)
      this.state = state === 'on' ? 'on' : 'off'
      this.stamp = stamp
    } else if (this.state === 'never' || this.state === 'unknown') {
      this.state = isError(reply) && reply.text.startsWith('LOADING') ? 'unknown' : 'never'
    }
  }

  /** Sends KVBATCH HELLO again in the background, unless that was done a moment ago. */
  askAgain(): void {
    const pauseMs = this.state === 'unknown' ? 0 : ASK_INTERVAL_MS
    if (this.state !== 'never' && performance.now() - this.#askedMs >= pauseMs) this.ask().catch(() => undefined)
  }

  /** Called when the node has refused a batch because it takes no batches now. */
  turnOff(): void {
    this.state = 'off'
    if (this.#askedMs !== Infinity) this.#askedMs = performance.now()
  }
}
