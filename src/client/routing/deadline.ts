/**
 * Ends a call of several steps early: on timeout, when the caller's signal aborts, or when the client closes. All steps
 * share one signal, whose reason is the error to throw. A plain operation is one step, which its connection times
 * (operation.ts).
 */
import {ClientError, type Outcome} from '../errors.ts'
import type {KvError} from '../../errors.ts'

export class Deadline {
  /** The most recent failure. A timeout's message includes it. */
  lastError: KvError | undefined
  readonly #controller = new AbortController()
  readonly #caller: AbortSignal | undefined
  readonly #timer: NodeJS.Timeout | undefined
  readonly #abort: () => void

  /** `what` is the subject of the error messages, such as "The transaction". */
  constructor(what: string, limitMs: number, caller: AbortSignal | undefined) {
    this.#caller = caller
    this.#abort = () => this.end(givenUp(what, caller, 'none'))
    const late = (): void => {
      const cause = this.lastError ? ` The last try: ${this.lastError.message}` : ''
      const text = `${what} was not done within ${Math.round(limitMs)} ms.${cause}`
      this.end(new ClientError('E_TIMEOUT', 'none', text, this.lastError?.hint))
    }
    // If this process was stalled, the reply may have arrived already, so poll the sockets first.
    if (limitMs !== Infinity) this.#timer = setTimeout(() => setImmediate(late), limitMs)
    caller?.addEventListener('abort', this.#abort, {once: true})
    if (caller?.aborted) this.#abort()
  }

  /** Aborted with the error to throw. */
  get signal(): AbortSignal {
    return this.#controller.signal
  }

  end(error: ClientError): void {
    this.#controller.abort(error)
  }

  /** Settles like the promise, or rejects when the call ends early. The promise itself is not cancelled. */
  race<T>(promise: Promise<T>): Promise<T> {
    const {signal} = this
    return new Promise((resolve, reject) => {
      const abort = (): void => reject(signal.reason as ClientError)
      signal.addEventListener('abort', abort, {once: true})
      if (signal.aborted) abort()
      promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort))
    })
  }

  /** The call has ended. */
  release(): void {
    clearTimeout(this.#timer)
    this.#caller?.removeEventListener('abort', this.#abort)
  }
}

/** The error of a call whose signal was aborted. An `AbortSignal.timeout` gives E_TIMEOUT. */
export function givenUp(what: string, signal: AbortSignal | undefined, outcome: Outcome): ClientError {
  const reason: unknown = signal?.reason
  const isTimeout = reason instanceof Error && reason.name === 'TimeoutError'
  const why = isTimeout ? 'its signal timed out' : 'its signal was aborted'
  return new ClientError(isTimeout ? 'E_TIMEOUT' : 'E_INTERRUPTED', outcome, `${what} was given up: ${why}.`)
}
