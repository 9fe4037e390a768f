/**
 * The replies that the proxy makes itself, the stand-in requests that it sends to nodes, and helpers to read replies.
 */
import {ERR_NO_MASTER, ERR_OUTCOME_UNKNOWN} from '../../protocol/kvbatch.ts'
import {encodeRequest} from '../../resp/request-encoder.ts'

export const MINUS = 45

export const OK = Buffer.from('+OK\r\n')
export const QUEUED = Buffer.from('+QUEUED\r\n')
export const NO_MASTER = errorReply(ERR_NO_MASTER)
export const OUTCOME_UNKNOWN = errorReply(ERR_OUTCOME_UNKNOWN)
export const ABORTED = errorReply('EXECABORT Transaction discarded because of previous errors.')
/** The reply to EXEC when a watched key has changed, by protocol version. */
export const WATCH_FAILED = {2: Buffer.from('*-1\r\n'), 3: Buffer.from('_\r\n')} as const
export const INVALIDATE_ALL = Buffer.from('>2\r\n$10\r\ninvalidate\r\n_\r\n')

export const PING = encodeRequest(['PING'])
export const MULTI = encodeRequest(['MULTI'])
/** An unknown command: it does nothing, and makes an open transaction fail. */
export const SPOILER = encodeRequest(['KVPROXY-REFUSED'])
/** Ends a transaction without running it. Unlike DISCARD, it needs no permission. */
export const ABORT = encodeRequest(['EXEC', 'ABORT'])

export function errorReply(text: string): Buffer {
  return Buffer.from(`-${text.replace(/[\r\n]/g, ' ')}\r\n`, 'latin1')
}

export function startsWith(bytes: Buffer, from: number, to: number, text: string): boolean {
  if (to - from < text.length) return false
  for (let i = 0; i < text.length; i++) if (bytes[from + i] !== text.charCodeAt(i)) return false
  return true
}

/** Returns the text of a simple string or an error, without its type byte and CRLF. */
export function lineText(bytes: Buffer, from = 0, to = bytes.length): string {
  return bytes.toString('latin1', from + 1, to - 2)
}
