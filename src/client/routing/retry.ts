/**
 * The retry policy of the client library, the console and the tools: what a failed request means, and how long to pause
 * before the next try.
 *
 *   redirected     MOVED: the request did not run, and goes to the other node at once
 *   not-executed   the node cannot serve now, or the request never left: try again after a pause
 *   unknown        the request may have run: try again only if running it twice is harmless
 *   final          another try would fail in the same way
 *
 * Doubt lasts across tries. If a write was lost and the next try gets CLUSTERDOWN, the outcome of the call is still
 * unknown.
 */
import {KvError, type ErrorCode} from '../../errors.ts'
import {ERR_SPENT} from '../../protocol/kvbatch.ts'
import {ClientError, ReplyError} from '../errors.ts'
import {CLIENT_RETRY_MAX_MS} from '../limits.ts'
import type {BackoffOptions} from '../options.ts'

export type Failure = 'redirected' | 'not-executed' | 'unknown' | 'final'

/** First words of the error replies that mean "not now". The node has applied nothing. */
const NOT_NOW: ReadonlySet<string> = new Set(['CLUSTERDOWN', 'LOADING', 'MASTERDOWN', 'READONLY', 'TRYAGAIN'])
const UNREACHABLE: ReadonlySet<ErrorCode> = new Set(['E_CONNECT', 'E_CLOSED_UNSENT', 'E_CLOSED_MAYBE', 'E_TIMEOUT'])

/** Classifies the failure of one request. */
export function classify(error: KvError): Failure {
  if (error instanceof ClientError && error.outcome === 'maybe') return 'unknown'
  if (!(error instanceof ReplyError)) return isUnreachable(error) ? 'not-executed' : 'final'
  if (error.word === 'MOVED') return 'redirected'
  return NOT_NOW.has(error.word) && error.message !== ERR_SPENT ? 'not-executed' : 'final'
}

/** A node is gone or hangs, as during a failover. */
export function isUnreachable(error: unknown): boolean {
  return error instanceof KvError && UNREACHABLE.has(error.code)
}

/** A connection attempt failed in a way that no retry fixes, such as a wrong password. */
export function isHopeless({code}: KvError): boolean {
  return code === 'E_AUTH' || code === 'E_TLS' || code === 'E_PROTOCOL'
}

/** Whether a tool sends an idempotent request again. `words`: more error replies that this tool waits out. */
export function isTemporary(error: unknown, words: readonly string[]): error is KvError {
  if (!(error instanceof ReplyError)) return isUnreachable(error)
  return classify(error) !== 'final' || words.includes(error.word)
}

/** The error that ends a call. `isDoubtful`: an earlier try may have run, whatever the outcome of the last one. */
export function withDoubt(error: KvError, isDoubtful: boolean): ClientError {
  if (error instanceof ClientError && !(isDoubtful && error.outcome === 'none')) return error
  const code = isDoubtful && error.code === 'E_CLOSED_UNSENT' ? 'E_CLOSED_MAYBE' : error.code
  return new ClientError(code, isDoubtful ? 'maybe' : 'none', error.message, error.hint)
}

/** The pause before the next try. It doubles with each of the `doublings`, up to `maxMs`. */
export function backoffMs(
  {baseMs, jitter}: Required<Omit<BackoffOptions, 'maxMs'>>,
  doublings: number,
  maxMs = CLIENT_RETRY_MAX_MS,
): number {
  return Math.min(maxMs, baseMs * 2 ** Math.min(doublings, 30)) * (1 - jitter * Math.random())
}

export function noNodeServes(bucket: number): ClientError {
  return new ClientError('E_CONNECT', 'none', `No node serves bucket ${bucket}.`)
}
