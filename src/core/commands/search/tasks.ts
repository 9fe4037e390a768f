/**
 * Makes the task for a command that reads an index. Its words are the command's name in lower case, and its arguments
 * after the index. `ft.profile` is followed by the words of the command that it runs.
 */
import {Arguments, SearchError, unsupported} from '../../../search/arguments.ts'
import {AggregateTask} from '../../../search/tasks/aggregate-task.ts'
import {HybridTask} from '../../../search/tasks/hybrid-task.ts'
import {infoTask} from '../../../search/tasks/info-task.ts'
import {profileTask} from '../../../search/tasks/profile-task.ts'
import {SearchTask} from '../../../search/tasks/search-task.ts'
import {tagValuesTask} from '../../../search/tasks/tag-values-task.ts'
import {synonymsOf} from '../../../search/text/synonyms.ts'
import {userOf} from '../../execution/admission/guard.ts'
import {newCursorId} from '../../execution/search/cursors.ts'
import {deleteTask} from './delete-task.ts'
import {ERR_INDEX_DENIED, allowsIndex} from './index-access.ts'
import type {Meter} from '../../../json/meter.ts'
import type {QueryDefaults, QuerySetting} from '../../../search/match/query-request.ts'
import type {QueryTask, Task} from '../../../search/tasks/task.ts'
import type {CommandPort} from '../../execution/context.ts'
import type {Session} from '../../execution/session/session.ts'
import type {Upkeep} from '../../storage/search/upkeep.ts'

export interface Asker {
  readonly engine: CommandPort
  readonly session: Session
  readonly upkeep: Upkeep
  readonly meter: Meter
}

export function settingOf({index, stored}: Upkeep, {dialect, scorer}: QueryDefaults): QuerySetting {
  return {schema: index.schema, synonyms: synonymsOf(stored.synonyms), dialect, scorer}
}

/** Throws a SearchError. */
export function wordsOfTask(command: string, words: readonly string[]): string[] {
  if (command !== 'ft.profile') return [command, ...words]
  const args = new Arguments(words, 'FT.PROFILE')
  if (args.take('HYBRID')) throw unsupported('FT.PROFILE HYBRID')
  const kind = ['SEARCH', 'AGGREGATE'].find((one) => args.take(one))
  if (kind === undefined) throw new SearchError('No `SEARCH` or `AGGREGATE` provided')
  // LIMITED hides the words of a pattern, which kv never lists.
  const skipped = Number(args.take('LIMITED'))
  if (!args.take('QUERY')) throw new SearchError('The QUERY keyword is expected')
  return [command, `ft.${kind.toLowerCase()}`, ...words.slice(2 + skipped)]
}

/** Throws a SearchError. */
export function taskOf(asker: Asker, words: readonly string[], defaults = asker.engine.search.defaults): Task {
  const {engine, upkeep, meter} = asker
  const [name, ...args] = words
  const {schema} = upkeep.index
  const {cursors} = engine.search
  if (name === 'ft.hybrid') return new HybridTask(settingOf(upkeep, defaults), args, meter)
  if (name === 'ft.profile') return profileTask(queryTaskOf(asker, args, defaults), schema, meter)
  if (name === 'ft.tagvals') return tagValuesTask(schema, args[0] ?? '', meter)
  if (name === 'ft.dropindex') return deleteTask(engine, upkeep)
  if (name !== 'ft.info') return queryTaskOf(asker, words, defaults)
  return infoTask(schema, {
    ...upkeep.stored,
    build: upkeep,
    cursors: {own: cursors.count(upkeep), all: cursors.count()},
  })
}

function queryTaskOf(
  {engine, session, upkeep, meter}: Asker,
  [name, ...args]: readonly string[],
  defaults: QueryDefaults,
): QueryTask {
  const setting = settingOf(upkeep, defaults)
  if (name === 'ft.search') return new SearchTask(setting, args, meter)
  const user = userOf(engine, session)
  const asked = {command: engine.table.byName.get('ft.aggregate')!, database: session.database}
  const denial = (): string | null => (allowsIndex(user, asked, setting.schema, 'read') ? null : ERR_INDEX_DENIED)
  return new AggregateTask(setting, args, meter, (result, options, out) => {
    const id = newCursorId(engine.chance(), engine.cluster?.selfIndex ?? 0)
    engine.search.cursors.open({id, user: user.name, denial}, upkeep, result, options, out)
  })
}
