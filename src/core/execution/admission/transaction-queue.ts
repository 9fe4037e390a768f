/** MULTI: queueing of commands for EXEC. The commands themselves are in transaction-commands.ts. */
import {TRANSACTION_BYTES_MAX} from '../../../constants.ts'
import {IS_READ_ONLY, IS_WRITE, type Command} from '../command/command.ts'
import type {Context} from '../context.ts'
import {MANY_BUCKETS, NO_BUCKET, type Session} from '../session/session.ts'
import {copyRequest} from '../../../resp/request.ts'
import {indexAt, NO_DATABASE} from '../command/database-indexes.ts'
import type {Request} from '../../../resp/request.ts'

/** The approximate memory overhead of a queued command, and of each of its arguments. */
const QUEUED_BYTES = 512
const ARGUMENT_BYTES = 16

/** Queues an admitted request of a session in MULTI. As in Redis, only EXEC checks that all keys share a bucket. */
export function queueCommand(context: Context, command: Command): void {
  const {session, request} = context
  if (command.fullName === 'select' && session.database !== NO_DATABASE) {
    const index = indexAt(request, 1, context.engine.databases.count)
    if (index >= 0) session.queuedDatabase = index
  }
  // EXEC will fail anyway, so do not spend memory on the command.
  if (session.isTransactionBad || session.isDirty) return context.out.queued()
  session.queuedBytes += requestBytes(request)
  if (session.queuedBytes > TRANSACTION_BYTES_MAX) {
    session.isTransactionBad = true
    session.queue = []
    return context.fail('ERR the transaction is too large')
  }
  if (context.bucket >= 0) {
    if (session.transactionBucket === NO_BUCKET) session.transactionBucket = context.bucket
    else if (session.transactionBucket !== context.bucket) session.transactionBucket = MANY_BUCKETS
  }
  session.queue.push({command, request: copyRequest(context.request)})
  context.out.queued()
}

/** The approximate memory that a queued request takes. */
function requestBytes({argc, off, len}: Request): number {
  const last = argc - 1
  return off[last]! + len[last]! - off[0]! + argc * ARGUMENT_BYTES + QUEUED_BYTES
}

/** True if a queued command of the cluster port goes over all buckets. `access`: IS_WRITE, IS_READ_ONLY or both. */
export function usesAllBuckets({database, queue}: Session, access = IS_WRITE | IS_READ_ONLY): boolean {
  return database === NO_DATABASE && queue.some(({command}) => command.firstKey === 0 && (command.bits & access) !== 0)
}

/**
 * For EXEC: true if the transaction will not run, and has no bucket for that reason. This node's limits on writes must
 * not decide its reply, because they may apply only to other buckets.
 */
export function failsWithoutBucket({transactionBucket, isDirty, isTransactionBad}: Session): boolean {
  return transactionBucket === MANY_BUCKETS || (transactionBucket === NO_BUCKET && (isDirty || isTransactionBad))
}

/**
 * Ends the transaction when EXEC itself is refused, and replies EXECABORT. `error` is the reason, with its error code.
 */
export function abortTransaction(context: Context, error: string): void {
  endTransaction(context)
  context.fail(`EXECABORT Transaction discarded because of: ${error.replace(/^ERR /, '')}`)
}

/** Ends the session's transaction and its watches. */
export function endTransaction(context: Pick<Context, 'session' | 'effects'>): void {
  endQueue(context.session)
  endWatches(context)
}

export function endQueue(session: Session): void {
  session.inTransaction = false
  session.isTransactionBad = false
  session.queue = []
  session.queuedBytes = 0
  session.transactionBucket = NO_BUCKET
  session.queuedDatabase = NO_DATABASE
}

export function endWatches({session, effects}: Pick<Context, 'session' | 'effects'>): void {
  effects.watches.unwatch(session)
  session.watchedDatabase = NO_DATABASE
  session.watchedBucket = NO_BUCKET
  session.watchesElsewhere = false
}
