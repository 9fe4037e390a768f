/**
 * Makes the task for a command that reads an index. Its words are the command's name in lower case, and its arguments
 * after the index. `ft.profile` is followed by the words of the command that it runs. An aggregation whose cursor may
 * read in batches comes after BATCH and its start, which is empty, or `=` and the last key of the batch before.
 */
import {Arguments, SearchError, unsupported} from '../../../search/arguments.ts'
import {AggregateTask, type OpenCursor} from '../../../search/tasks/aggregate-task.ts'
import {HybridTask} from '../../../search/tasks/hybrid-task.ts'
import {infoTask} from '../../../search/tasks/info-task.ts'
import {profileTask} from '../../../search/tasks/profile-task.ts'
import {SearchTask} from '../../../search/tasks/search-task.ts'
import {tagValuesTask} from '../../../search/tasks/tag-values-task.ts'
import {synonymsOf} from '../../../search/text/synonyms.ts'
import {userOf} from '../../execution/admission/guard.ts'
import {newCursorId, nodeOfCursor} from '../../execution/search/cursors.ts'
import {deleteTask} from './delete-task.ts'
import {ERR_INDEX_DENIED, allowsIndex, requireLevel10} from './index-access.ts'
import {isAtLevel10} from '../shared/level.ts'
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
  /** The FT.CURSOR READ that needs this batch. */
  readonly resumed?: {readonly id: number; readonly count: number | null}
}

const BATCH = 'batch'
/** A cursor keeps its request, and may send it to another node. */
const BATCHED_BYTES_MAX = 512 * 1024

export function settingOf({index, stored}: Upkeep, {dialect, scorer}: QueryDefaults): QuerySetting {
  return {schema: index.schema, synonyms: synonymsOf(stored.synonyms), dialect, scorer}
}

/** Throws a SearchError. */
export function wordsOfTask(engine: CommandPort, command: string, words: readonly string[]): string[] {
  if (command === 'ft.hybrid' || command === 'ft.profile') requireLevel10(engine, command.toUpperCase())
  const hasCursor = command === 'ft.aggregate' && words.some((word) => /^withcursor$/i.test(word))
  if (hasCursor && isAtLevel10(engine) && words.join().length <= BATCHED_BYTES_MAX)
    return [BATCH, '', command, ...words]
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

/** Masters do not use their own settings, which may differ while a change spreads. The client's options win. */
export function withDefaults(words: readonly string[], {dialect, scorer}: QueryDefaults): readonly string[] {
  const at = words[0] === BATCH ? 2 : words[0] === 'ft.profile' ? 1 : 0
  const isQuery = words[at] === 'ft.search' || words[at] === 'ft.aggregate'
  return isQuery ? words.toSpliced(at + 2, 0, 'DIALECT', `${dialect}`, 'SCORER', scorer) : words
}

/** Throws a SearchError. */
export function taskOf(asker: Asker, words: readonly string[], defaults = asker.engine.search.defaults): Task {
  const {engine, upkeep, meter} = asker
  const [name, ...args] = words
  const {schema} = upkeep.index
  const {cursors} = engine.search
  if (name === 'ft.hybrid') return new HybridTask(settingOf(upkeep, defaults), args, meter)
  if (name === 'ft.profile') return profileTask(queryTaskOf(asker, args, defaults), schema, meter)
  if (name === BATCH) return queryTaskOf(asker, args.slice(1), defaults, args[0])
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
  {engine, session, upkeep, meter, resumed}: Asker,
  words: readonly string[],
  defaults: QueryDefaults,
  start?: string,
): QueryTask {
  const [name, ...args] = words
  const setting = settingOf(upkeep, defaults)
  if (name === 'ft.search') return new SearchTask(setting, args, meter)
  const user = userOf(engine, session)
  const asked = {command: engine.table.byName.get('ft.aggregate')!, database: session.database}
  const denial = (): string | null => (allowsIndex(user, asked, setting.schema, 'read') ? null : ERR_INDEX_DENIED)
  const open: OpenCursor = (result, options, out) => {
    const node = engine.cluster?.selfIndex ?? 0
    const id = resumed && nodeOfCursor(resumed.id) === node ? resumed.id : newCursorId(engine.chance(), node)
    const nextBatch =
      result.lastKey === null ? null : {index: upkeep.id, words: [BATCH, `=${result.lastKey}`, ...words]}
    engine.search.cursors.open(
      {id, user: user.name, denial, nextBatch, resumed: resumed ?? null},
      upkeep,
      result,
      options,
      out,
    )
  }
  const batch = start === undefined ? null : {after: start === '' ? null : start.slice(1)}
  return new AggregateTask(setting, args, meter, {open, batch})
}
