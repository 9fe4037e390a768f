/** Answers a request that has thrown, and leaves its session in a state that its client expects. */
import {DONE, WAITING, type Context} from '../context.ts'
import {endTransaction} from '../admission/transaction-queue.ts'

/**
 * `start` is the offset of the request's reply in the output. `mark` is the footprint's mark from before the request.
 */
export function failRequest(c: Context, error: unknown, start: number, mark: number): void {
  const {session, engine, out, request} = c
  const name = engine.tableOf(session).resolve(request)?.fullName ?? 'a request'
  const {cause, reply} = engine.faults.contain(error, name, mark, () => session.batch?.close())
  // Close the connection if a deferred reply may still come: the client would match it to its next request.
  const isTaken = c.verdict === WAITING
  session.closesAfterReply ||= isTaken
  if (name === 'exec') endTransaction(c)
  else session.isTransactionBad ||= session.inTransaction
  c.verdict = DONE
  c.pending = null
  out.rewind(start)
  out.error(isTaken ? cause : reply)
}
