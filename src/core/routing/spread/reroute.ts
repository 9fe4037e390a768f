/**
 * Assigns buckets to requests that were queued for an ordinary database, which was then spread, or swapped with the
 * spread one. None of them has run.
 */
import {ERR_OUTCOME_UNKNOWN} from '../../../protocol/kvbatch.ts'
import {ERR_SWAPPED} from '../../../protocol/spread-rules.ts'
import {MANY_BUCKETS, NO_BUCKET, type QueuedCommand} from '../../execution/session/session.ts'
import {
  keysRefusal,
  transactionBucketOf,
  transactionRefusal,
  requestBucketOf,
} from '../../execution/database/spread-buckets.ts'
import {crosses, transactionCrosses} from '../../execution/database/crossing.ts'
import {uncheckedRequest, type CrossingRequest} from '../crossing/task.ts'
import type {BatchSender} from '../sender/batch-sender.ts'
import type {ForwardingEngine} from '../host.ts'
import type {Scatter} from './scatter.ts'

/**
 * Moves the sender's requests to the scatter. An exclusive request stays with the sender, unless it must be split. A
 * master refuses what it cannot run.
 */
export function reroute(
  {table, databases}: ForwardingEngine,
  sender: BatchSender,
  scatter: Scatter,
  cross: (request: CrossingRequest) => void,
): void {
  const requests = sender.unanswered.requests().map((request) => ({command: table.resolve(request), request}))
  const kind = sender.exclusive?.kind
  const {database} = sender
  const isExcepted = sender.exclusive?.isExcepted ?? false
  scatter.database = database
  scatter.isExcepted = isExcepted
  if (kind === 'transaction' || kind === 'watched transaction') {
    const transaction = {queue: requests.slice(1, -1) as QueuedCommand[], watchedBucket: NO_BUCKET}
    const bucket = transactionBucketOf(transaction)
    if (transactionRefusal(databases, transaction) === null && transactionCrosses(databases, transaction)) {
      sender.close()
      // The keys were watched under their old names.
      sender.session.isDirty ||= kind === 'watched transaction'
      return cross({commands: transaction.queue, isTransaction: true, database, isExcepted})
    }
    if (bucket !== MANY_BUCKETS || kind !== 'transaction' || transactionRefusal(databases, transaction) !== null)
      return sender.sendTo(Math.max(0, bucket))
    sender.close()
    return scatter.addTransaction(transaction.queue)
  }
  const bucketOf = ({command, request}: (typeof requests)[number]): number =>
    command?.acceptsArity(request.argc) ? requestBucketOf(databases, command, request) : 0
  const isWhole = requests.every((one) => one.command?.acceptsArity(one.request.argc) && bucketOf(one) !== NO_BUCKET)
  if (isWhole && (requests as QueuedCommand[]).some((one) => crosses(databases, sender.session, one, bucketOf(one)))) {
    sender.close()
    for (const one of requests as QueuedCommand[]) cross(uncheckedRequest(databases, database, one))
    return
  }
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
