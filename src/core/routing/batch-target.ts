/** Decides whether a request can be part of an outside sender's batch (batch-receiver.ts), and of which. */
import {SPREAD_TAG} from '../../base/spread.ts'
import {transactionDatabase} from '../execution/admission/enter-database.ts'
import {USES_DATABASE, type Command} from '../execution/command/command.ts'
import {NO_DATABASE} from '../execution/command/database-indexes.ts'
import {bucketOfKeys} from '../execution/database/key-buckets.ts'
import {spreadBucketOf} from '../execution/database/spread-buckets.ts'
import {NO_BUCKET, type Session} from '../execution/session/session.ts'
import {isUnrepeatable} from './outgoing/unanswered.ts'
import type {BatchHeader} from '../../protocol/batch-header.ts'
import type {Request} from '../../resp/request.ts'
import type {ForwardingEngine} from './host.ts'

export const NO_TARGET = -1

/** The request's database, or on the cluster port its bucket. NO_TARGET if it cannot be part of a batch. */
export function targetOf(
  {databases}: ForwardingEngine,
  session: Session,
  {tag}: BatchHeader,
  command: Command | null,
  request: Request,
): number {
  const isExec = command?.fullName === 'exec'
  if (command === null || !session.isAuthenticated || session.inTransaction !== isExec) return NO_TARGET
  if (isExec) {
    if (session.database === NO_DATABASE) return Math.max(NO_TARGET, session.transactionBucket)
    const isVoid = session.isTransactionBad || session.isDirty
    return isVoid ? NO_TARGET : Math.max(NO_TARGET, transactionDatabase(session, databases))
  }
  if ((command.bits & USES_DATABASE) === 0 || !command.acceptsArity(request.argc)) return NO_TARGET
  if (isUnrepeatable(command, request)) return NO_TARGET
  if (session.database === NO_DATABASE) return Math.max(NO_TARGET, bucketOfKeys(command, request))
  const isOfAll = command.firstKey === 0 && tag === SPREAD_TAG && spreadBucketOf(command, request) === NO_BUCKET
  return isOfAll ? NO_TARGET : session.database
}
