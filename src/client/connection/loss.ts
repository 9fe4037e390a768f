/** The errors with which a connection ends, and with which its unanswered requests fail. */
import {formatAddress, type Address} from '../../base/address.ts'
import {ClientError} from '../errors.ts'
import type {KvError} from '../../errors.ts'

export function closedText(address: Address, isIdle: boolean): string {
  return `${formatAddress(address)} closed the connection${isIdle ? '' : ' in the middle of a reply'}`
}

export function sentence(clause: string): string {
  const text = clause.charAt(0).toUpperCase() + clause.slice(1)
  return text.endsWith('.') ? text : `${text}.`
}

/** `error`: why the connection ended; undefined if we closed it. */
export function lossError(address: Address, error: KvError | undefined, isSent: boolean): ClientError {
  const closedCode = isSent ? 'E_CLOSED_MAYBE' : 'E_CLOSED_UNSENT'
  const code = error && error.code !== 'E_CLOSED_MAYBE' ? error.code : closedCode
  const cause = error?.message ?? `The connection to ${formatAddress(address)} is closed.`
  return new ClientError(code, isSent ? 'maybe' : 'none', cause, error?.hint)
}
