/**
 * Brings the definitions of search indexes along. Their layout in snapshots changes with each release, so they are read
 * with FT.INFO. Redis OM needs this: it finds its own key among the data, and then never creates its index.
 */
import {isError, isList, replyEntries, replyText, type Reply} from '../../client/protocol/reply.ts'
import {ReplyError} from '../../client/errors.ts'
import {printable} from '../../base/monitoring/printable.ts'
import type {Connection} from '../../client/connection/connection.ts'
import type {Source} from './source.ts'
import type {Target} from './target.ts'
import {NO_TAG} from '../../base/database-tag.ts'
import {SearchError} from '../../search/arguments.ts'
import {parseSchema} from '../../search/schema/parse-schema.ts'
import {FIELD_FLAGS} from '../../search/schema/schema.ts'
import {STEMMED_BYTES_MIN} from '../../search/text/words.ts'
import type {Address} from '../../base/address.ts'
import type {StoredIndex, SynonymGroups} from '../../base/search/stored-index.ts'

/** Each of these entries of FT.INFO becomes an option of FT.CREATE, unless it has the value that means "none". */
const OPTIONS = [
  ['key_type', 'ON', ''],
  ['default_score', 'SCORE', '1'],
  ['default_language', 'LANGUAGE', 'english'],
  ['filter', 'FILTER', ''],
  ['language_field', 'LANGUAGE_FIELD', '__language'],
  ['score_field', 'SCORE_FIELD', '__score'],
  ['payload_field', 'PAYLOAD_FIELD', '__payload'],
] as const

/** The characters at which both kv and, by default, Valkey split words. */
const PUNCTUATION = String.raw`,.<>{}[]"':;!@#$%^&*()-+=~/\|`

export interface SourceIndexes {
  /** The `tag` of each index is the number of its database. */
  readonly indexes: StoredIndex[]
  /** Sentences about the indexes that kv cannot take. */
  readonly problems: string[]
}

/** All texts of a reply, in order, with one character for each byte. */
function wordsOf(reply: Reply = null): string[] {
  if (reply === null) return []
  if (isList(reply)) return reply.flatMap((one) => wordsOf(one))
  return [
    (Buffer.isBuffer(reply)
      ? reply
      : Buffer.from(typeof reply === 'number' ? `${reply}` : (replyText(reply) ?? ''))
    ).toString('latin1'),
  ]
}

function entriesOf(reply: Reply = null): Map<string | undefined, Reply> {
  return new Map(replyEntries(reply)?.map(([name, value]) => [replyText(name), value]))
}

/** The arguments of FT.CREATE for a reply to FT.INFO, of Redis or Valkey, in RESP2. */
export function definitionOf(reply: Reply): string[] {
  const info = entriesOf(reply)
  const definition = entriesOf(info.get('index_definition'))
  const attributes = info.get('attributes') ?? null
  const counted = (option: string, list: Reply | undefined): string[] =>
    list === undefined ? [] : [option, `${wordsOf(list).length}`, ...wordsOf(list)]
  return [
    ...OPTIONS.flatMap(([name, option, none]) =>
      wordsOf(definition.get(name)).flatMap((value) => (value === none || value === '' ? [] : [option, value])),
    ),
    ...textOptionsOf(info),
    ...counted('PREFIX', definition.get('prefixes')),
    ...counted('STOPWORDS', info.get('stopwords_list') ?? info.get('stop_words')),
    'SCHEMA',
    ...(isList(attributes) ? attributes : []).flatMap((one) => fieldOf(wordsOf(one))),
  ]
}

/** Valkey's options for text. Those that kv cannot follow are passed on, so that FT.CREATE refuses them by name. */
function textOptionsOf(info: ReadonlyMap<string | undefined, Reply>): string[] {
  const [language = 'english'] = wordsOf(info.get('language'))
  const [punctuation = PUNCTUATION] = wordsOf(info.get('punctuation'))
  const [stemmedMin = `${STEMMED_BYTES_MIN}`] = wordsOf(info.get('min_stem_size'))
  const splitsAlike = new Set(PUNCTUATION).isSubsetOf(new Set(punctuation)) && !/[\w\x80-\xff]/.test(punctuation)
  return [
    ...(language.toLowerCase() === 'english' ? [] : ['LANGUAGE', language]),
    ...(splitsAlike ? [] : ['PUNCTUATION', punctuation]),
    ...(Number(stemmedMin) === STEMMED_BYTES_MIN ? [] : ['MINSTEMSIZE', stemmedMin]),
  ]
}

/** Redis lists a flag by its name alone. Valkey gives it 0 or 1, and nests the options of a vector. */
function fieldOf([, identifier = '', , name = '', ...rest]: readonly string[]): string[] {
  const keys = rest.map((word) => word.toUpperCase().replaceAll('_', ''))
  const valueOf = (key: string): string | undefined => (keys.includes(key) ? rest[keys.indexOf(key) + 1] : undefined)
  const option = (word: string, key = word.replaceAll('_', '')): string[] => (valueOf(key) ? [word, valueOf(key)!] : [])
  const type = valueOf('TYPE') ?? ''
  const vector = [
    ...[option('TYPE', 'DATATYPE'), option('DIM'), option('DIM', 'DIMENSIONS')].flat(),
    ...['DISTANCE_METRIC', 'M', 'EF_CONSTRUCTION', 'EF_RUNTIME'].flatMap((word) => option(word)),
  ]
  const options =
    type === 'VECTOR'
      ? [valueOf('NAME') ?? valueOf('ALGORITHM') ?? 'FLAT', `${vector.length}`, ...vector]
      : [...option('WEIGHT'), ...option('SEPARATOR')]
  return [
    identifier,
    'AS',
    name,
    type,
    ...options,
    ...FIELD_FLAGS.filter((flag) => keys.includes(flag) && valueOf(flag) !== '0'),
  ]
}

/** Null: the server has no search. Only Valkey has indexes outside database 0. */
export async function indexesOfSource(
  source: Source,
  master: Address,
  databases: number,
): Promise<SourceIndexes | null> {
  const probe = await source.send(master, ['FT._LIST'])
  if (isError(probe) && !probe.text.startsWith('NOPERM')) return null
  const count = (await source.info(master, 'server')).has('valkey_version') ? databases : 1
  const found: SourceIndexes = {indexes: [], problems: []}
  const connection = await source.open(master)
  try {
    for (let tag = 0; tag === 0 || (tag < count && !isError(await connection.send(['SELECT', tag]))); tag++)
      await readDatabase(connection, tag, found)
  } catch (error) {
    if (!(error instanceof ReplyError)) throw error
    found.problems.push(`kv cannot read the old server's search indexes: ${printable(error.message)}`)
  } finally {
    connection.close()
  }
  return found
}

/** kv's settings that make a query without options mean what it means on the old server. None if that has no search. */
export async function searchDefaults(
  source: Pick<Source, 'send' | 'info' | 'setting'>,
  master: Address,
): Promise<[name: string, value: string][]> {
  if (isError(await source.send(master, ['FT._LIST']))) return []
  const info = await source.info(master, 'server')
  // Valkey has only dialect 2.
  if (info.has('valkey_version')) return [['search-default-dialect', '2']]
  const isRedis8 = Number.parseInt(info.get('redis_version') ?? '') >= 8
  const ofModule = await source.send(master, ['FT.CONFIG', 'GET', 'DEFAULT_DIALECT'])
  const dialect =
    (await source.setting(master, 'search-default-dialect')) ?? (isList(ofModule) ? wordsOf(ofModule)[1] : null)
  const scorer = (await source.setting(master, 'search-default-scorer')) ?? (isRedis8 ? 'BM25STD' : 'TFIDF')
  return [
    ...(dialect ? [['search-default-dialect', dialect] as [string, string]] : []),
    ['search-default-scorer', scorer],
  ]
}

/** The groups in a reply to FT.SYNDUMP, which Valkey does not have. */
function groupsOf(reply: Reply): SynonymGroups {
  const groups = new Map<string, string[]>()
  for (const [word, names] of replyEntries(reply) ?? [])
    for (const name of wordsOf(names)) groups.getOrInsert(name, []).push(...wordsOf(word))
  return [...groups].map(([name, words]) => ({name, words}))
}

async function readDatabase(connection: Connection, tag: number, {indexes, problems}: SourceIndexes): Promise<void> {
  for (const name of wordsOf(await connection.call(['FT._LIST']))) {
    const args = definitionOf(await connection.call(['FT.INFO', Buffer.from(name, 'latin1')]))
    try {
      parseSchema(args)
      const dump = await connection.send(['FT.SYNDUMP', Buffer.from(name, 'latin1')])
      const synonyms = groupsOf(dump)
      if (isError(dump) && dump.text.startsWith('NOPERM'))
        problems.push(printable(`kv cannot read the synonyms of the search index ${name}: ${dump.text}.`))
      indexes.push({id: '', name, aliases: [], tag, args, ...(synonyms.length > 0 && {synonyms})})
    } catch (error) {
      if (!(error instanceof SearchError)) throw error
      problems.push(printable(`kv cannot take the search index ${name}: ${error.message}.`))
    }
  }
}

/**
 * Gives kv the indexes that the old server has now. `databases`: 0 for a cluster. Returns sentences for the operator.
 */
export async function carryIndexes(
  target: Target,
  source: Source,
  master: Address,
  databases: number,
): Promise<string[]> {
  const found = await indexesOfSource(source, master, databases)
  if (found === null) return []
  const {databaseTags = []} = await target.refresh()
  const indexes = found.indexes.map((one) => ({
    ...one,
    tag: databases === 0 ? NO_TAG : (databaseTags[one.tag] ?? one.tag),
  }))
  try {
    await target.link.call(['KVINDEXES', found.problems.length > 0 ? 'ADD' : 'SET', JSON.stringify(indexes)])
  } catch (error) {
    if (!(error instanceof ReplyError) || indexes.length > 0) throw error
  }
  const names = indexes.map(({name}) => printable(name)).join(', ')
  return [
    ...found.problems,
    ...(names ? [`kv has the search indexes ${names}. FT.INFO shows no aliases, so add any after the cutover.`] : []),
  ]
}
