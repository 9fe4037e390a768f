/**
 * Decides where a request for the spread database runs: on the master of its keys' bucket. admission/enter-database.ts
 * does the same for the other databases.
 */
import {IS_TRANSACTION_CONTROL, RUNS_SCRIPT, type Command} from '../command/command.ts'
import {ELSEWHERE, type Context} from '../context.ts'
import {bothBuckets} from '../database/key-buckets.ts'
import {isElsewhere} from '../database/reach.ts'
import {MANY_BUCKETS, NO_BUCKET, type Session} from '../session/session.ts'
import {abortTransaction, endTransaction} from './transaction-queue.ts'
import {requestRefusal, requestBucketOf, transactionBucketOf, transactionRefusal} from '../database/spread-buckets.ts'
import {crosses, transactionCrosses} from '../database/crossing.ts'

/**
 * Sets the context's bucket. Returns false if the request was refused, or is for other nodes. Hot path: `npm run bench
 * -- spread`.
 */
export function enterSpread(c: Context, command: Command): boolean {
  const {session, engine, request} = c
  // DBFLUSH has no key: it empties the bucket that the batch's header names.
  const bucket =
    command.fullName === 'dbflush'
      ? (session.batch?.bucket ?? NO_BUCKET)
      : requestBucketOf(engine.databases, command, request)
  const refusal = requestRefusal(engine.databases, c, bucket, mayDrive(session))
  // Pass a cross-bucket request on instead of refusing it: only the master knows whether an earlier attempt ran it.
  if (refusal !== null && !(session.isPassingOn && refusal.startsWith('CROSSSLOT'))) {
    command.rejectedCalls++
    c.fail(refusal)
    return false
  }
  if ((command.bits & IS_TRANSACTION_CONTROL) !== 0) session.watchedBucket = bothBuckets(session.watchedBucket, bucket)
  const isOfMany = bucket === MANY_BUCKETS || ((command.bits & RUNS_SCRIPT) !== 0 && scriptCrosses(c, bucket))
  if (session.isPassingOn || isOfMany || (bucket !== NO_BUCKET && isElsewhere(engine.roles, bucket))) {
    c.verdict = ELSEWHERE
    return false
  }
  c.bucket = bucket
  return true
}

/** True if the session's request may become a transaction over several buckets, which this node then drives. */
function mayDrive({entryNode, isPassingOn}: Session): boolean {
  return entryNode === '' || isPassingOn
}

function scriptCrosses(c: Context, bucket: number): boolean {
  const {session, engine} = c
  return session.entryNode === '' && session.batch === null && crosses(engine.databases, session, c, bucket)
}

/** For EXEC: returns the transaction's bucket, MANY_BUCKETS if it may use several, or NO_BUCKET if it was refused. */
export function spreadTransactionBucket(c: Context): number {
  const {session, engine} = c
  const isOnEntry = mayDrive(session) && session.batch === null
  const refusal = transactionRefusal(engine.databases, session, isOnEntry)
  if (refusal === null)
    return isOnEntry && transactionCrosses(engine.databases, session) ? MANY_BUCKETS : transactionBucketOf(session)
  if (refusal.startsWith('CROSSSLOT')) {
    endTransaction(c)
    c.fail(refusal)
  } else abortTransaction(c, refusal)
  return NO_BUCKET
}
