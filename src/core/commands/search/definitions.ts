/** The commands that create, change and drop indexes. Each replies when all live nodes have the change. */
import {NO_TAG} from '../../../base/database-tag.ts'
import {Meter} from '../../../json/meter.ts'
import {decodeCatalog} from '../../../record/catalog.ts'
import {indexTagOf, ownerOfIndex, successorId, type StoredIndex} from '../../../base/search/stored-index.ts'
import {Arguments, SearchError} from '../../../search/arguments.ts'
import {parseSchema} from '../../../search/schema/parse-schema.ts'
import {writeName} from '../../../search/tasks/entries.ts'
import {requireAllKeys} from '../../execution/admission/guard.ts'
import {changeCatalog, newToken} from '../../execution/cluster-wide/catalog-change.ts'
import {ERR_SYNTAX, type Context} from '../../execution/context.ts'
import {Refusal} from '../../execution/script/shebang.ts'
import {clientText} from '../../cluster/events/wording.ts'
import {reportDrop, type Dropped} from '../../execution/cluster-wide/flush-events.ts'
import {deleteTask} from './delete-task.ts'
import {
  indexNamed,
  mayUseIndex,
  ownerOfSession,
  requireIndexAccess,
  searchHandler,
  requireLevel10,
} from './index-access.ts'
import {
  indexDropper,
  indexPlan,
  indexesToAdd,
  storedNamed,
  type IndexEdit,
} from '../../execution/cluster-wide/index-catalog.ts'
import {runTask, startSearchJob} from './queries.ts'
import {ENGLISH} from '../../../search/text/languages.ts'
import {withSynonyms} from '../../../search/text/synonyms.ts'
import {foldCase} from '../../../search/text/words.ts'
import type {Schema} from '../../../search/schema/schema.ts'
import type {Catalog} from '../../cluster/map/catalog.ts'
import type {Answer} from '../../execution/waiting/waits.ts'

const ERR_UNKNOWN_INDEX = 'Unknown Index name'
const ERR_UNKNOWN_TARGET = 'Unknown index name (or name is an alias itself)'
const ERR_NO_ALIAS = 'Alias does not exist'
/** Every copy derives its index from the keys, so none can leave the older keys out. */
const ERR_SKIPS_SCAN =
  'kv does not support SKIPINITIALSCAN: an index has all keys with its prefixes. Leave it out, or use a new prefix'
const DEFINITION_BYTES_MAX = 128 * 1024

function change(c: Context, edit: IndexEdit): void {
  changeCatalog(c, indexPlan(newToken(c), edit))
}

/** The list with this index replaced. Throws a Refusal if another client has dropped or altered it meanwhile. */
function replacing(
  all: readonly StoredIndex[],
  {id}: StoredIndex,
  next: (old: StoredIndex) => StoredIndex | [],
): StoredIndex[] {
  if (!all.some((one) => one.id === id)) throw new Refusal(ERR_UNKNOWN_INDEX)
  return all.flatMap((one) => (one.id === id ? next(one) : one))
}

function checkedSchema(c: Context, args: readonly string[]): Schema {
  if (args.join().length > DEFINITION_BYTES_MAX)
    throw new SearchError(`The definition of an index may have at most ${DEFINITION_BYTES_MAX / 1024} KB`)
  const schema = parseSchema(args)
  if (schema.filter) requireLevel10(c.engine, 'FILTER')
  if (schema.language !== ENGLISH || schema.languageField) requireLevel10(c.engine, 'A language other than English')
  return schema
}

function create(c: Context, [name, ...args]: string[]): void {
  const owner = ownerOfSession(c.engine, c.session)
  const tag = indexTagOf(c.engine.databases.spread, owner)
  const isTaken = (catalog: Catalog): boolean =>
    storedNamed(catalog, ownerOfIndex(catalog.spread, {tag}), name!) !== undefined
  if (!isTaken(c.engine.scripting.catalog)) {
    const schema = checkedSchema(c, args)
    requireIndexAccess(c, schema)
    if (schema.skipsOlderKeys) throw new SearchError(ERR_SKIPS_SCAN)
  }
  change(c, (catalog, id) => {
    if (isTaken(catalog)) throw new Refusal('Index already exists')
    return [...catalog.indexes, {id, name: name!, aliases: [], tag, args}]
  })
}

function alter(c: Context, [name, ...words]: string[]): void {
  const {stored} = indexNamed(c, name!, 'Unknown index name')
  const options = new Arguments(words, 'FT.ALTER')
  if (options.take('SKIPINITIALSCAN')) throw new SearchError(ERR_SKIPS_SCAN)
  if (!options.take('SCHEMA') || !options.take('ADD')) throw new SearchError('ALTER must be followed by SCHEMA ADD')
  const args = [...stored.args, ...words.slice(2)]
  checkedSchema(c, args)
  change(c, ({indexes}, token) => replacing(indexes, stored, (old) => ({...old, id: successorId(token), args})))
}

function drop(c: Context, name: string, deletes: boolean): void {
  const {engine} = c
  const upkeep = indexNamed(c, name, ERR_UNKNOWN_INDEX)
  if (!deletes) return change(c, ({indexes}) => replacing(indexes, upkeep.stored, () => []))
  requireIndexAccess(c, upkeep.index.schema, 'write')
  const dropIndex = indexDropper(c, (one) => one === upkeep)
  const by = clientText(c.session)
  startSearchJob(c, function* (job) {
    let dropped: Dropped | null = null
    const task = deleteTask(engine, upkeep, (sum) => (dropped = sum))
    try {
      // Use a tunnel even to this node, so that its deletions are acknowledged before the definition is dropped.
      const reading = {engine, job, upkeep, meter: new Meter(), task, mayWait: true}
      yield* runTask(reading, ['ft.dropindex'], engine.databases.forwarding === null)
    } finally {
      reportDrop(engine, by, upkeep, dropped)
    }
    let reply: Answer | undefined
    dropIndex((answer) => {
      reply = answer
      engine.host.requestWork()
    })
    yield* job.waitWhile(() => reply === undefined)
    return reply
  })
}

/** Older clients send an empty argument in place of a missing option. */
function hasOption(words: readonly string[], option: string): boolean {
  const args = new Arguments(
    words.filter((word) => word !== ''),
    option,
  )
  const has = args.take(option)
  if (!args.isDone) throw args.unknown()
  return has
}

/** A null `name` deletes the alias. */
function setAlias(c: Context, alias: string, name: string | null, mayExist: boolean): void {
  const owner = ownerOfSession(c.engine, c.session)
  const target = name === null ? null : indexNamed(c, name, ERR_UNKNOWN_TARGET).stored
  if (target && target.name !== name) throw new SearchError(ERR_UNKNOWN_TARGET)
  if (c.engine.search.indexes.find(owner, alias)) indexNamed(c, alias, ERR_NO_ALIAS)
  change(c, (catalog) => {
    const holder = storedNamed(catalog, owner, alias)
    if (!target && !holder?.aliases.includes(alias)) throw new Refusal(ERR_NO_ALIAS)
    if (holder && (!mayExist || holder.name === alias)) throw new Refusal('Alias already exists')
    const freed = catalog.indexes.map((one) =>
      one === holder ? {...one, aliases: one.aliases.filter((other) => other !== alias)} : one,
    )
    return target ? replacing(freed, target, (old) => ({...old, aliases: [...old.aliases, alias]})) : freed
  })
}

function updateSynonyms(c: Context, [name, group, ...words]: string[]): void {
  const {stored} = indexNamed(c, name!, 'Unknown index name')
  requireLevel10(c.engine, 'FT.SYNUPDATE')
  if (new Arguments(words, 'FT.SYNUPDATE').take('SKIPINITIALSCAN'))
    throw new SearchError('kv does not support SKIPINITIALSCAN: synonyms apply to all documents at once. Leave it out')
  const folded = words.map(foldCase)
  change(c, ({indexes}) =>
    replacing(indexes, stored, (old) => ({...old, synonyms: withSynonyms(old.synonyms, group!, folded)})),
  )
}

function list(c: Context): void {
  const owner = ownerOfSession(c.engine, c.session)
  const shown = c.engine.search.indexes.all.filter(
    ({keys, index}) => keys.owner === owner && mayUseIndex(c, index.schema, 'read'),
  )
  c.out.set(shown.length)
  for (const name of shown.map(({stored}) => stored.name).sort()) writeName(c.out, name)
}

/**
 * For `kv restore` and `kv migrate`, whose fences keep FT commands out. The argument is a JSON list of `StoredIndex`.
 *
 *   KVINDEXES ADD list     adds those whose names are free
 *   KVINDEXES SET list     makes them the only indexes of the databases. One that is there already is not built again
 *   KVINDEXES CHECK list   changes nothing. Compares each with the index of that name: `none`, `same` or `other`
 */
function kvindexes(c: Context, [mode]: string[]): void {
  const offered = decodeCatalog(Buffer.from(`{"libraries":[],"scripts":[],"indexes":${c.text(2)}}`))?.indexes
  const wantedMode = new Arguments([mode!], 'KVINDEXES').oneOf(['ADD', 'SET', 'CHECK'])
  const replaces = wantedMode === 'SET'
  if (!requireAllKeys(c)) return
  if (!offered) return c.fail(ERR_SYNTAX)
  if (wantedMode === 'CHECK') return compareIndexes(c, offered)
  for (const {args} of offered) checkedSchema(c, args)
  if (offered.some(({synonyms}) => synonyms)) requireLevel10(c.engine, 'A synonym')
  const textOf = ({name, tag, args}: StoredIndex): string => JSON.stringify([name, tag, args])
  const wanted = new Map(offered.map((one) => [textOf(one), one]))
  change(c, ({indexes, spread}, token) => {
    const kept = indexes.flatMap((one) => {
      const same = wanted.get(textOf(one))
      if (replaces && same?.synonyms) return {...one, synonyms: same.synonyms}
      return !replaces || one.tag === NO_TAG || same ? one : []
    })
    return [...kept, ...indexesToAdd({indexes: kept, spread}, offered, token)]
  })
}

function compareIndexes({engine: {search, databases}, out}: Context, offered: readonly StoredIndex[]): void {
  out.array(offered.length)
  for (const one of offered) {
    const own = search.indexes.find(ownerOfIndex(databases.spread, one), one.name)?.stored
    out.simple(!own ? 'none' : JSON.stringify(own.args) === JSON.stringify(one.args) ? 'same' : 'other')
  }
}

export const DEFINITION_HANDLERS = {
  'ft.create': searchHandler(create),
  'ft.alter': searchHandler(alter),
  'ft.dropindex': searchHandler((c, [name, ...rest]) => drop(c, name!, hasOption(rest, 'DD'))),
  'ft.drop': searchHandler((c, [name, ...rest]) => drop(c, name!, !hasOption(rest, 'KEEPDOCS'))),
  'ft.aliasadd': searchHandler((c, [alias, name]) => setAlias(c, alias!, name!, false)),
  'ft.aliasupdate': searchHandler((c, [alias, name]) => setAlias(c, alias!, name!, true)),
  'ft.aliasdel': searchHandler((c, [alias]) => setAlias(c, alias!, null, true)),
  'ft.synupdate': searchHandler(updateSynonyms),
  'ft._list': searchHandler(list),
  kvindexes: searchHandler(kvindexes),
}
