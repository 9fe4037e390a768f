/** Handles the sessions of users that have changed. Most sessions continue under the new rules. */
import {PATTERN, SUBSCRIBE_COMMANDS} from '../session/subscriptions.ts'
import {userOf} from '../admission/guard.ts'
import {CatalogChange} from './catalog-change.ts'
import type {Selector} from '../acl/selector.ts'
import type {Session} from '../session/session.ts'
import type {User} from '../acl/user.ts'
import type {UserChange} from '../acl/users.ts'
import type {CommandPort} from '../context.ts'

export function revoke(engine: CommandPort, changes: ReadonlyMap<User, UserChange>): void {
  for (const session of engine.host.sessions()) {
    const user = userOf(engine, session)
    const change = session.isAuthenticated && !session.isOfSentinelPort ? changes.get(user) : undefined
    if (change === undefined) continue
    const isListening = session.subscriptions !== null || session.isMonitor || session.tracking !== null
    if (change === 'deleted' || (change === 'login' && isListening) || !mayListen(engine, user, session))
      close(engine, session)
    else if (change === 'login') {
      session.user = null
      session.isAuthenticated = engine.users.isOpen
    }
  }
}

/** True if the user could still start the session's MONITOR, and each of its subscriptions. */
function mayListen({table}: CommandPort, user: User, {subscriptions, isMonitor}: Session): boolean {
  const allowing = (name: string): Selector[] =>
    user.selectors.filter((selector) => selector.allowsCommand(table.byName.get(name)!))
  if (isMonitor && allowing('monitor').length === 0) return false
  const has = (name: string, kind: number): boolean =>
    allowing(SUBSCRIBE_COMMANDS[kind]!).some((one) => one.hasChannel(Buffer.from(name, 'latin1'), kind === PATTERN))
  return subscriptions?.names.every((names, kind) => [...names].every((name) => has(name, kind))) ?? true
}

/** Closes the session. If it made the change itself, it gets its reply first. */
function close(engine: CommandPort, session: Session): void {
  const isAuthor = engine.waits.of(session) instanceof CatalogChange
  session.closesAfterReply = true
  session.closeReason = 'a change of its user'
  engine.leave(session)
  if (!isAuthor) engine.host.close(session)
}
