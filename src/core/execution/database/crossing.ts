/** Decides which requests of the spread database run as a transaction over several buckets (routing/crossing/). */
import {HOLDS_ALL_BUCKETS} from '../../../protocol/spread-rules.ts'
import {RUNS_SCRIPT, USES_DATABASE, mayWrite, type Command} from '../command/command.ts'
import {MANY_BUCKETS, type QueuedCommand, type Session} from '../session/session.ts'
import {
  KEYLESS_BUCKET,
  firstKeyBucket,
  isSplit,
  isSplittable,
  mayCross,
  requestRefusal,
  requestBucketOf,
  transactionBucketOf,
  transactionRefusal,
  type Transaction,
} from './spread-buckets.ts'
import type {Databases} from './databases.ts'

/** For any request that uses the spread database. For EXEC, the transaction must still be open. */
export function isCrossing(databases: Databases, session: Session, queued: QueuedCommand): boolean {
  if (session.inTransaction)
    return transactionCrosses(databases, session) && transactionRefusal(databases, session) === null
  const bucket = requestBucketOf(databases, queued.command, queued.request)
  return crosses(databases, session, queued, bucket) && requestRefusal(databases, queued, bucket) === null
}

/** For a request outside a transaction that `requestRefusal` has let pass. `bucket` is from `spreadBucketOf`. */
export function crosses(databases: Databases, session: Session, queued: QueuedCommand, bucket: number): boolean {
  const {command} = queued
  if (bucket !== MANY_BUCKETS) {
    if ((command.bits & RUNS_SCRIPT) === 0 || !databases.allowsCrossing) return false
    return session.strayed !== null || databases.strays.has(queued)
  }
  if (!isSplit(command)) return databases.allowsCrossing && command.fullName !== 'watch'
  return databases.hasCommits && (databases.spreadTransactions !== 'split' || !mayWrite(command))
}

/** For a transaction that `transactionRefusal` has let pass. */
export function transactionCrosses(databases: Databases, transaction: Transaction): boolean {
  if (!databases.allowsCrossing) return false
  const isOfMany = transactionBucketOf(transaction) === MANY_BUCKETS
  // What comes before a script cannot be undone in one bucket, if that script turns out to need another.
  const mayLeave = transaction.queue.some(({command}) => mayLeaveBucket(command))
  if (!mayLeave && (!isOfMany || (databases.spreadTransactions === 'split' && isSplittable(transaction)))) return false
  return transaction.queue.every((queued) => mayCross(databases, queued))
}

function mayLeaveBucket({bits, fullName}: Command): boolean {
  return (bits & RUNS_SCRIPT) !== 0 || HOLDS_ALL_BUCKETS.has(fullName)
}

/**
 * The bucket that decides a transaction, and keeps its receipt. Every attempt must choose the same one, also an
 * attempt that runs in one bucket. So it is that of the first key.
 */
export function homeOfCommands(commands: readonly QueuedCommand[]): number {
  for (const {command, request} of commands) {
    const first = (command.bits & USES_DATABASE) === 0 ? 0 : command.firstKeyOf(request)
    if (first > 0 && first < request.argc) return firstKeyBucket(command, request)
  }
  return KEYLESS_BUCKET
}
