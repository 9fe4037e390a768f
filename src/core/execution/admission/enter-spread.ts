/**
 * Decides where a request for the spread database runs: on the master of its keys' bucket. admission/enter-database.ts
 * does the same for the other databases.
 */
import {ERR_CROSSES} from '../../../protocol/spread-rules.ts'
import {IS_TRANSACTION_CONTROL, type Command} from '../command/command.ts'
import {ELSEWHERE, type Context} from '../context.ts'
import {bothBuckets} from '../database/key-buckets.ts'
import {isElsewhere} from '../database/reach.ts'
import {MANY_BUCKETS, NO_BUCKET} from '../session/session.ts'
import {abortTransaction, endTransaction} from './transaction-queue.ts'
import {requestRefusal, spreadBucketOf, transactionBucketOf, transactionRefusal} from '../database/spread-buckets.ts'
import {readsAllHere} from './gather.ts'

/**
 * Sets the context's bucket. Returns false if the request was refused, or is for other nodes. Hot path: `npm run bench
 * -- spread`.
 */
export function enterSpread(c: Context, command: Command): boolean {
  const {session, engine, request} = c
  // DBFLUSH has no key: it empties the bucket that the batch's header names.
  const bucket =
    command.fullName === 'dbflush' ? (session.batch?.bucket ?? NO_BUCKET) : spreadBucketOf(command, request)
  const refusal = requestRefusal(engine.databases.spread, command, request, bucket)
  // Pass a cross-bucket request on instead of refusing it: only the master knows whether an earlier attempt ran it.
  if (refusal !== null && !(session.isPassingOn && refusal === ERR_CROSSES)) {
    command.rejectedCalls++
    c.fail(refusal)
    return false
  }
  if ((command.bits & IS_TRANSACTION_CONTROL) !== 0) session.watchedBucket = bothBuckets(session.watchedBucket, bucket)
  if (bucket === MANY_BUCKETS && !session.isPassingOn && readsAllHere(c, command)) return true
  if (session.isPassingOn || bucket === MANY_BUCKETS || (bucket !== NO_BUCKET && isElsewhere(engine.roles, bucket))) {
    c.verdict = ELSEWHERE
    return false
  }
  c.bucket = bucket
  return true
}

/** For EXEC: returns the transaction's bucket, MANY_BUCKETS if it must be split, or NO_BUCKET if it was refused. */
export function spreadTransactionBucket(c: Context): number {
  const {session, engine} = c
  const bucket = transactionBucketOf(session)
  // Only the entry node splits a transaction, so a forwarded one with several buckets is refused.
  const isUnsplit = bucket === MANY_BUCKETS && session.entryNode !== ''
  const refusal = transactionRefusal(engine.databases, session) ?? (isUnsplit ? ERR_CROSSES : null)
  if (refusal === null) return bucket
  if (refusal.startsWith('CROSSSLOT')) {
    endTransaction(c)
    c.fail(refusal)
  } else abortTransaction(c, refusal)
  return NO_BUCKET
}
