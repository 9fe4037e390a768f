/**
 * KVBATCH, with which a sender outside the cluster has its requests run once: `kv proxy` and the client library
 * (client/routing/sent-batch.ts). Both client ports have it. Another server would refuse the header and run the
 * requests behind it, so a sender asks HELLO first, on every connection.
 *
 *   KVBATCH HELLO          `+<state> <stamp> <error or close>`; see `Hello`. It needs no login, and a node that is
 *                          loading or has no cluster map answers LOADING
 *   KVBATCH NODES          an array with `[id, host, standalone port, state, [databases that it is master of]]` for
 *                          each node; see `NodeState`
 *   KVBATCH NODES BUCKETS  each row ends with the ranges of the buckets that the node is master of
 *   KVBATCH RUN <header>   no reply, also inside MULTI. The next `end - first` requests are the batch (batch-header.ts)
 *
 * The node ignores the header's `database` and `bucket`. On the cluster port it ignores `tag` too, and takes the bucket
 * from the keys of the first request.
 *
 * Every request of a batch gets one reply: its own, or the error KVAGAIN (`HandBack`). Once one has got KVAGAIN, all
 * the others get it too.
 *
 * A batch has requests for one database, or on the cluster port for one bucket. A blocking command and WATCH travel
 * alone. So does a transaction: its header comes right before EXEC, and it is sent again from MULTI on. Any other
 * request, such as PUBLISH, MOVE or SELECT, ends the batch behind it and has no receipt. In a later attempt than the
 * first it gets `outcome unknown`, unless it is harmless.
 */
import {BATCH_HEADER_BYTES, type BatchHeader} from './batch-header.ts'

export const ERR_OUTCOME_UNKNOWN =
  'ERR outcome unknown: the master of the database was lost, and the command may or may not have been executed'
/** Nothing was executed. */
export const ERR_NO_MASTER = 'CLUSTERDOWN The cluster is down'
/** No attempt has executed the write, and none will, because the request may have crashed its masters. */
export const ERR_SPENT = 'CLUSTERDOWN The request may be what took its masters down, so it is not run again'

/** The client gets an error, or is disconnected, when it is unknown whether its write has run. */
export type OnUnknownOutcome = 'error' | 'close'

export interface Hello {
  /** `passing`: requests go to the old server of a migration. Only `on` allows batches. */
  readonly state: 'on' | 'passing' | 'off'
  /** The stamp for batches that begin on this connection, until a `HandBack` brings a new one. */
  readonly stamp: number
  /** The cluster's setting. */
  readonly onUnknownOutcome: OnUnknownOutcome
}

/** `stopping`: the node still serves, but will stop soon. */
export type NodeState = 'up' | 'stopping' | 'down'

/**
 *   back      this attempt has not run the request. It says nothing of earlier attempts
 *   stale     the same, because the bucket's master is newer than the stamp
 *   off       the same, because the node takes no batches now. HELLO tells when it does again
 *   lost      the node has lost the master, which may have run the request
 *   unserved  no attempt has run the request, and none will
 */
const REASONS = ['back', 'stale', 'off', 'lost', 'unserved'] as const
export type HandBackReason = (typeof REASONS)[number]

export interface HandBack {
  readonly reason: HandBackReason
  readonly stamp: number
  /** The tag that the request's database has now. */
  readonly tag: number
  /**
   * With `unserved`: the request to send in its place, in RESP. It is XREAD with ids in place of `$`, which would mean
   * later entries on each attempt.
   */
  readonly rephrased?: Buffer
  /**
   * In the spread database: this attempt may have run a part of the request, or requests behind it. The reason ends
   * with `+`.
   */
  readonly isPartial?: boolean
}

export const HAND_BACK_WORD = 'KVAGAIN'
export const HELLO_REQUEST = Buffer.from('*2\r\n$7\r\nKVBATCH\r\n$5\r\nHELLO\r\n')
const RUN_START = `*3\r\n$7\r\nKVBATCH\r\n$3\r\nRUN\r\n$${BATCH_HEADER_BYTES}\r\n`
const RUN_REQUEST = Buffer.from(`${RUN_START}${'0'.repeat(BATCH_HEADER_BYTES)}\r\n`)

/** The result is overwritten by the next call. */
export function runRequest(header: BatchHeader): Buffer {
  header.write(RUN_REQUEST, RUN_START.length)
  return RUN_REQUEST
}

export function helloText({state, stamp, onUnknownOutcome}: Hello): string {
  return `${state} ${stamp} ${onUnknownOutcome}`
}

/** `text` is the content of the simple string reply. A state that a later version adds counts as `off`. */
export function parseHello(text: string): Hello {
  const [state, stamp, onUnknownOutcome] = text.split(' ')
  return {
    state: state === 'on' || state === 'passing' ? state : 'off',
    stamp: Number(stamp) || 0,
    onUnknownOutcome: onUnknownOutcome === 'close' ? 'close' : 'error',
  }
}

/** The text of the error. It names the retry session, which a script that returns an error of its own cannot know. */
export function handBackText(session: string, {reason, stamp, tag, rephrased, isPartial}: HandBack): string {
  const text = `${handBackStart(session)} ${reason}${isPartial ? '+' : ''} ${stamp} ${tag}`
  return rephrased === undefined ? text : `${text} ${rephrased.toString('base64')}`
}

export function handBackStart(session: string): string {
  return `${HAND_BACK_WORD} ${hexOf(session)}`
}

/** Null: the error is the request's own reply. */
export function parseHandBack(session: string, text: string): HandBack | null {
  if (!text.startsWith(HAND_BACK_WORD)) return null
  const [, name, word, stamp, tag, rephrased] = text.trimEnd().split(' ')
  if (name !== hexOf(session)) return null
  const reason = REASONS.find((one) => one === word || `${one}+` === word) ?? 'lost'
  const handBack = {reason, stamp: Number(stamp), tag: Number(tag), ...(word?.endsWith('+') && {isPartial: true})}
  return rephrased === undefined ? handBack : {...handBack, rephrased: Buffer.from(rephrased, 'base64')}
}

function hexOf(session: string): string {
  return Buffer.from(session, 'latin1').toString('hex')
}
