/** A transaction that runs on another node may change its session. The entry node then repeats those commands. */
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {QueuedCommand, Session} from '../../execution/session/session.ts'
import type {ForwardingEngine} from '../host.ts'

const CHANGES_SESSION = /^(select|auth|hello|[ps]?(un)?subscribe|client\|(setname|setinfo|tracking|no-touch|no-evict))$/

export function sessionChangesIn(queue: readonly QueuedCommand[]): QueuedCommand[] {
  return queue.filter(({command}) => CHANGES_SESSION.test(command.fullName))
}

export function repeatSessionChanges(
  engine: ForwardingEngine,
  session: Session,
  changes: readonly QueuedCommand[],
): void {
  const out = new ReplyWriter()
  session.isReplaying = true
  for (const {request} of changes) {
    engine.execute(session, request, out)
    engine.uncountLast()
  }
  session.isReplaying = false
}
