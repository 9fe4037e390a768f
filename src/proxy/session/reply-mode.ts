/**
 * CLIENT REPLY, which the proxy applies itself. The mode changes in the order of the replies, because only the reply to
 * MULTI tells whether a later CLIENT REPLY is inside a transaction, where it is refused.
 */
import type {Mode, QueuedRequest} from './request-queue.ts'

export class ReplyMode {
  #mode: Mode = 'on'

  /** True if the client gets no reply to this request, which must be the oldest. */
  mutes({kind, nextMode}: QueuedRequest): boolean {
    return this.#mode !== 'on' && kind !== 'reset' && nextMode !== 'on'
  }

  set(mode: Mode): void {
    if (mode === 'on' || this.#mode !== 'off') this.#mode = mode
  }

  answered({kind, nextMode}: QueuedRequest): void {
    if (this.#mode === 'skip' || kind === 'reset') this.#mode = 'on'
    if (nextMode !== null) this.set(nextMode)
  }
}
