/**
 * Checks whether a session's user may make a request, and reports and logs a denial. The texts are those of Redis 7.2,
 * and of Valkey for databases.
 */
import {describeClient} from './client-info.ts'
import {ALLOWED, ARGUMENT_MASK, NO_CHANNEL, NO_COMMAND, NO_KEY} from '../acl/selector.ts'
import {NO_DATABASE} from '../command/database-indexes.ts'
import type {Command} from '../command/command.ts'
import type {Context, CommandPort} from '../context.ts'
import type {Session} from '../session/session.ts'
import type {Denial, Reason} from '../acl/denial-log.ts'
import type {User} from '../acl/user.ts'
import type {Request} from '../../../resp/request.ts'

/** The most bytes of a key, channel or user name that an ACL LOG entry shows. */
const SHOWN_BYTES_MAX = 1024

/** The permission that a user lacks for a request. */
export interface Lack {
  readonly reason: Reason
  readonly object: string
}

export function userOf({users}: Pick<CommandPort, 'users'>, {user}: Session): User {
  return user ?? users.default
}

/** Returns the missing permission, or null if the request is allowed. The request's keys must have no tag. */
export function lackOf(user: User, command: Command, request: Request, database: number, count: number): Lack | null {
  const verdict = user.mayDoAll ? ALLOWED : user.check(command, request, database, count)
  return verdict === ALLOWED ? null : describe(verdict, command, request, database)
}

function describe(verdict: number, {fullName}: Command, {buf, off, len}: Request, database: number): Lack {
  const kind = verdict & ~ARGUMENT_MASK
  const argument = (i: number): string => buf.toString('latin1', off[i], off[i]! + Math.min(len[i]!, SHOWN_BYTES_MAX))
  if (kind === NO_COMMAND) return {reason: 'command', object: fullName}
  if (kind === NO_KEY || kind === NO_CHANNEL)
    return {reason: kind === NO_KEY ? 'key' : 'channel', object: argument(verdict & ARGUMENT_MASK)}
  if (fullName === 'select') return {reason: 'database', object: argument(1)}
  return {reason: 'database', object: database === NO_DATABASE ? 'all (the cluster port)' : fullName}
}

/**
 * The text of a denial. Unless `isVerbose`, it names no key or channel, because it ends up in the logs of applications.
 */
export function lackText({name}: User, {reason, object}: Lack, isVerbose: boolean): string {
  if (reason === 'command') return `User ${name} has no permissions to run the '${object}' command`
  if (!isVerbose) return `No permissions to access ${reason === 'database' ? '' : 'a '}${reason}`
  return `User ${name} has no permissions to access ${reason === 'database' ? `database ${object}` : `the '${object}' ${reason}`}`
}

/**
 * Returns null if the session's user may make the request. Otherwise it adds the denial to ACL LOG and returns its
 * text.
 */
export function denial(
  c: Context,
  command: Command,
  request: Request,
  context: Denial['context'],
  database = c.session.database,
): string | null {
  const user = userOf(c.engine, c.session)
  const lack = lackOf(user, command, request, database, c.engine.databases.count)
  if (lack === null) return null
  noteDenial(c, {...lack, context, user: user.name})
  return lackText(user, lack, false)
}

export function noteDenial(c: Context, what: Omit<Denial, 'client' | 'at'>): void {
  const user = what.user.slice(0, SHOWN_BYTES_MAX)
  c.engine.users.denials.add({...what, user, client: describeClient(c, c.session), at: c.now})
}

/**
 * For a command that forms the names of keys itself, as SORT does: one selector must allow the command and reading all
 * keys of the selected database.
 */
export function readsAllKeys(c: Context): boolean {
  return hasAllKeys(c, c.session.database, 'read')
}

function hasAllKeys({engine, session, command}: Context, database: number, use: 'read' | 'write'): boolean {
  const user = userOf(engine, session)
  return user.mayDoAll || user.selectors.some((one) => one.hasAllKeysOf(database, use) && one.allowsCommand(command))
}

/** For a command that returns or changes the values of whole buckets. False if the request was refused. */
export function requireAllKeys(c: Context, use: 'read' | 'write' = 'read'): boolean {
  if (hasAllKeys(c, NO_DATABASE, use)) return true
  const user = userOf(c.engine, c.session)
  noteDenial(c, {reason: 'key', object: '*', context: 'toplevel', user: user.name})
  c.fail(`NOPERM User ${user.name} may not ${use} all keys, which '${c.command.fullName}' does`)
  return false
}

/**
 * Checks permissions for a request that is forwarded without the engine. Also returns false if the engine must look at
 * the request, as for a subcommand or a wrong arity.
 */
export function isSurelyPermitted(
  engine: Pick<CommandPort, 'users' | 'databases'>,
  session: Session,
  command: Command,
  request: Request,
): boolean {
  const user = userOf(engine, session)
  if (!session.isAuthenticated || user.mayDoAll) return session.isAuthenticated
  const isWhole = command.subcommands === null && command.acceptsArity(request.argc)
  return isWhole && lackOf(user, command, request, session.database, engine.databases.count) === null
}
