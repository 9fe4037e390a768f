/**
 * Assigns buckets to requests that were queued for an ordinary database, which was then spread, or swapped with the
 * spread one. None of them has run.
 */
import {ERR_OUTCOME_UNKNOWN} from '../../../protocol/kvbatch.ts'
import {ERR_SWAPPED} from '../../../protocol/spread-rules.ts'
import {MANY_BUCKETS, NO_BUCKET, type QueuedCommand} from '../../execution/session/session.ts'
import {
  keysRefusal,
  spreadBucketOf,
  transactionBucketOf,
  transactionRefusal,
} from '../../execution/database/spread-buckets.ts'
import type {BatchSender} from '../sender/batch-sender.ts'
import type {ForwardingEngine} from '../host.ts'
import type {Scatter} from './scatter.ts'

/**
 * Moves the sender's requests to the scatter. An exclusive request stays with the sender, unless it must be split. A
 * master refuses what it cannot run.
 */
export function reroute({table, databases}: ForwardingEngine, sender: BatchSender, scatter: Scatter): void {
  const requests = sender.unanswered.requests().map((request) => ({command: table.resolve(request), request}))
  const kind = sender.exclusive?.kind
  scatter.database = sender.database
  scatter.isExcepted = sender.exclusive?.isExcepted ?? false
  if (kind === 'transaction' || kind === 'watched transaction') {
    const transaction = {queue: requests.slice(1, -1) as QueuedCommand[], watchedBucket: NO_BUCKET}
    const bucket = transactionBucketOf(transaction)
    if (bucket !== MANY_BUCKETS || kind !== 'transaction' || transactionRefusal(databases, transaction) !== null)
      return sender.sendTo(Math.max(0, bucket))
    sender.close()
    return scatter.addTransaction(transaction.queue)
  }
  const bucketOf = ({command, request}: (typeof requests)[number]): number =>
    command?.acceptsArity(request.argc) ? spreadBucketOf(command, request) : 0
  if (kind !== undefined && kind !== 'other') {
    if (kind === 'watch') sender.session.watchedBucket = bucketOf(requests[0]!)
    return sender.sendTo(Math.max(0, bucketOf(requests[0]!)))
  }
  sender.close()
  for (const one of requests) {
    const {command, request} = one
    const bucket = bucketOf(one)
    // A control request here replaces a write that the old server of a migration may have run.
    if (request.len[0] === 0) scatter.addRefused(ERR_OUTCOME_UNKNOWN)
    else {
      const refusal = bucket === NO_BUCKET ? ERR_SWAPPED : keysRefusal(databases.spread, command!, request)
      if (refusal === null) scatter.addInTurn(command!, request, bucket)
      else scatter.addRefused(refusal)
    }
  }
  scatter.flush()
}
