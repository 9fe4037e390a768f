/** Takes a queued transaction out of its session at EXEC, so that the entry node can send it to its master. */
import {transactionDatabase} from '../../execution/admission/enter-database.ts'
import {endTransaction, endQueue} from '../../execution/admission/transaction-queue.ts'
import {MAY_REPLICATE, mayWrite} from '../../execution/command/command.ts'
import {notePassed} from '../spread/foretell.ts'
import {withNewScripts} from '../spread/new-scripts.ts'
import type {Request} from '../../../resp/request.ts'
import type {QueuedCommand, Session} from '../../execution/session/session.ts'
import type {ForwardingEngine} from '../host.ts'

/** The database that the queued commands use. If they use none, it is the selected one. */
export function databaseOfTransaction({databases}: ForwardingEngine, session: Session): number {
  const used = transactionDatabase(session, databases)
  return used < 0 ? session.database : used
}

/** Ends the session's transaction, and returns the commands to send. `hasEffect`: they may write or publish. */
export function takeTransaction(
  engine: ForwardingEngine,
  session: Session,
  database: number,
  exec: Request,
): {readonly commands: readonly QueuedCommand[]; readonly hasEffect: boolean} {
  const {queue, tracking} = session
  if (engine.roles.isPassing) notePassed(engine, database, session, engine.lastCommand, exec)
  endTransaction({session, effects: engine.effects})
  engine.uncountLast()
  if (tracking !== null) tracking.isExcepted = false
  return {
    commands: withNewScripts(engine, session, database, queue),
    hasEffect: queue.some(({command}) => mayWrite(command) || (command.bits & MAY_REPLICATE) !== 0),
  }
}

/** Like `takeTransaction`, for one over several buckets. The session keeps its watches until that has ended. */
export function takeQueue(session: Session): readonly QueuedCommand[] {
  const {queue, tracking} = session
  endQueue(session)
  if (tracking !== null) tracking.isExcepted = false
  return queue
}
