/**
 * The errors between a client and a node. Whatever the code, `outcome` tells the caller whether the request ran:
 *
 *   none    it certainly did not run, so it may be sent again
 *   done    it certainly ran, and something failed afterwards, such as a reply of an unexpected shape
 *   maybe   it was sent, and may have run or may still run. Sending it again may run it twice
 */
import {KvError, type ErrorCode} from '../errors.ts'

export type Outcome = 'none' | 'done' | 'maybe'

/**
 * Every error of the client. `code` is stable and listed in errors.ts, `outcome` says whether the operation took place.
 */
export class ClientError extends KvError {
  readonly outcome: Outcome

  constructor(code: ErrorCode, outcome: Outcome, message: string, hint?: string) {
    super(code, message, hint)
    this.outcome = outcome
  }
}

/**
 * The node answered with an error reply. Redis' errors come before any effect, so the outcome is `none`. There are two
 * exceptions, with `maybe`: the error of a script, and a write that a standalone port forwarded to a master that was
 * then lost.
 */
export class ReplyError extends ClientError {
  /** First word of the error: `WRONGTYPE`, `MOVED`, `ERR`... */
  readonly word: string

  constructor(text: string, hint?: string, outcome: Outcome = isOutcomeUnknown(text) ? 'maybe' : 'none') {
    super('E_REPLY', outcome, text, hint)
    this.word = text.split(' ', 1)[0]!
  }
}

/**
 * True for the error reply that a standalone port sends if it lost the database's master with the request in flight.
 */
export function isOutcomeUnknown(text: string): boolean {
  return text.startsWith('ERR outcome unknown')
}
