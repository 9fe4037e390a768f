/**
 * Finds the index that a request names, and checks its user. The user must be allowed every key under the index's
 * prefixes, because counts and scores would leak information about rows that were only filtered out.
 */
import {NO_TAG} from '../../../base/database-tag.ts'
import {latin1} from '../../../base/latin1.ts'
import {ownerOfTag} from '../../../base/spread.ts'
import {SEARCH_REQUEST_BYTES_MAX} from '../../../constants.ts'
import {JsonError} from '../../../json/tokens.ts'
import {ERR_NO_MASTER} from '../../../protocol/kvbatch.ts'
import {SearchError, excerpt} from '../../../search/arguments.ts'
import {noteDenial, userOf} from '../../execution/admission/guard.ts'
import {NO_DATABASE} from '../../execution/command/database-indexes.ts'
import {PARKED, type CommandPort, type Context} from '../../execution/context.ts'
import {Refusal} from '../../execution/script/shebang.ts'
import {levelRefusal} from '../shared/level.ts'
import type {Schema} from '../../../search/schema/schema.ts'
import type {Selector} from '../../execution/acl/selector.ts'
import type {User} from '../../execution/acl/user.ts'
import type {Command} from '../../execution/command/command.ts'
import type {Handler} from '../../execution/handlers.ts'
import type {Session} from '../../execution/session/session.ts'
import type {Upkeep} from '../../storage/search/upkeep.ts'

export const ERR_INDEX_DENIED = 'NOPERM User does not have the required permissions to query the index'
const ARGUMENTS_MAX = 100_000

/** Like `wordsOfRequest`, for a client's request. Throws a SearchError. */
function searchWords(c: Context): string[] {
  let bytes = 0
  for (let i = 0; i < c.argc; i++) bytes += c.request.len[i]!
  if (bytes <= SEARCH_REQUEST_BYTES_MAX && c.argc <= ARGUMENTS_MAX) return wordsOfRequest(c)
  throw new SearchError(
    `ERR an FT command may have at most ${SEARCH_REQUEST_BYTES_MAX / 2 ** 20} MB and ${ARGUMENTS_MAX} arguments`,
  )
}

/** The arguments after the command's name. */
export function wordsOfRequest({request: {argc, buf, off, len}}: Context): string[] {
  const words: string[] = []
  for (let i = 1; i < argc; i++) words.push(latin1(buf, off[i]!, len[i]!))
  return words
}

/** The owner of the indexes that the session sees, as in `IndexedKeys.owner`. */
export function ownerOfSession({databases}: CommandPort, {database}: Session): number {
  return database === NO_DATABASE ? ownerOfTag(databases.spread, NO_TAG) : databases.of(database).tag
}

export function mayUseIndex(
  {engine, session, command}: Pick<Context, 'engine' | 'session' | 'command'>,
  schema: Schema,
  use: 'read' | 'write',
): boolean {
  return allowsIndex(userOf(engine, session), {command, database: session.database}, schema, use)
}

export function allowsIndex(
  {mayDoAll, selectors}: User,
  {command, database}: {readonly command: Command; readonly database: number},
  {prefixes}: Schema,
  use: 'read' | 'write',
): boolean {
  const allows = (selector: Selector): boolean =>
    selector.allowsCommand(command) && prefixes.every((prefix) => selector.hasAllKeysOf(database, use, prefix))
  return mayDoAll || selectors.some(allows)
}

/** Throws a SearchError. */
export function requireIndexAccess(c: Context, schema: Schema, use: 'read' | 'write' = 'read'): void {
  if (mayUseIndex(c, schema, use)) return
  noteDenial(c, {
    reason: 'key',
    object: `${excerpt(schema.prefixes[0]!)}*`,
    context: 'toplevel',
    user: userOf(c.engine, c.session).name,
  })
  throw new SearchError(ERR_INDEX_DENIED)
}

/** Throws a SearchError, with the text `missing` if there is no such index. */
export function indexNamed(c: Context, name: string, missing: string): Upkeep {
  const {engine} = c
  const upkeep = engine.search.indexes.find(ownerOfSession(engine, c.session), name)
  // A node that is not admitted yet may not have heard of the index.
  if (upkeep === undefined) throw new SearchError(engine.cluster?.isAdmitted === false ? ERR_NO_MASTER : missing)
  requireIndexAccess(c, upkeep.index.schema)
  return upkeep
}

/** Throws a SearchError if the cluster may still have nodes that lack the feature. */
export function requireLevel10(engine: CommandPort, feature: string): void {
  const refusal = levelRefusal(engine, feature)
  if (refusal !== null) throw new SearchError(refusal)
}

/** The client's error for an exception that a search has thrown. Rethrows an unexpected one. */
export function searchErrorText(error: unknown): string {
  if (error instanceof SearchError || error instanceof JsonError || error instanceof Refusal) return error.message
  throw error
}

/** Makes a handler of a function that takes the arguments as text, and throws its errors. */
export function searchHandler(run: (c: Context, words: string[]) => void): Handler {
  return (c) => {
    const {engine, session} = c
    try {
      const words = searchWords(c)
      if (engine.search.pendingDrops === 0 || session.inTransaction) return run(c, words)
      // A flush has yet to drop its indexes.
      engine.parking.waitForUnpause(session)
      c.verdict = PARKED
    } catch (error) {
      c.fail(searchErrorText(error))
    }
  }
}
