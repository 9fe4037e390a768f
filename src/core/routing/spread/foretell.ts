/**
 * During a migration the old server runs every request. This counts those that the spread database will refuse after
 * the cutover.
 */
import {requestRefusal, requestBucketOf, transactionRefusal} from '../../execution/database/spread-buckets.ts'
import type {Request} from '../../../resp/request.ts'
import type {Command} from '../../execution/command/command.ts'
import type {CommandPort} from '../../execution/context.ts'
import type {Session} from '../../execution/session/session.ts'

/** `index` is the database that the request uses. For EXEC the transaction must still be open. */
export function notePassed(
  {databases, following}: CommandPort,
  index: number,
  session: Session,
  command: Command,
  request: Request,
): void {
  if (!databases.of(index).isSpread || !command.acceptsArity(request.argc)) return
  const refusal = session.inTransaction
    ? transactionRefusal(databases, session)
    : requestRefusal(databases, {command, request}, requestBucketOf(databases, command, request))
  if (refusal !== null) following.crossing = {count: (following.crossing?.count ?? 0) + 1, last: command.fullName}
}
