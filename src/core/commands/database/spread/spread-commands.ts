/**
 * The internal commands of the spread database (base/spread.ts). `kv database spread` sends these to the cluster port:
 *
 *   KVSPREAD index phase             takes the database to this phase, or with `none` gives up. A request that is sent
 *                                    again changes nothing
 *   KVSPREADKEYS key COUNT           counts the old keys, whose bucket `key` names, once no write to them is under way
 *   KVSPREADKEYS key CLEAR           deletes them all
 *   KVSPREADKEYS key DROP [key ...]  deletes these keys of one bucket
 *   KVSPREADKEYS key NAMES           lists the keys of this bucket that are of no ordinary database
 *   KVSPREADKEYS key HAS name ...    lists those of the names that old keys have
 *   KVSPREADPUT key records          as KVLOAD with REPLACE
 *   KVSPREADPUT key expiry payload   as RESTORE with REPLACE and ABSTTL
 *
 * Each works only in its phases. So a process that was frozen cannot overwrite what clients have written since another
 * one finished.
 */
import {parseBuckets} from '../../../../base/bucket-ranges.ts'
import {tagBucket, tagPrefix} from '../../../../base/database-tag.ts'
import {SPREAD_PHASES, spreadDatabase, type Spread, type SpreadPhase} from '../../../../base/spread.ts'
import {isActive} from '../../../../protocol/migration.ts'
import {requireAllKeys} from '../../../execution/admission/guard.ts'
import {ERR_SYNTAX, type Context} from '../../../execution/context.ts'
import {ERR_NO_SUCH_DATABASE} from '../../../execution/database/databases.ts'
import {changeCatalog, newToken} from '../../../execution/cluster-wide/catalog-change.ts'
import {Refusal} from '../../../execution/script/shebang.ts'
import {countHere} from '../../../execution/sizes/census.ts'
import {NO_EXPIRY, keyLength, keyOffset, pageBytes} from '../../../storage/keyspace/node.ts'
import {loadArgument} from '../../generic/dump/load.ts'
import {startRestore} from '../../generic/dump/restore-job.ts'
import {EXPIRE_AT_MAX_MS} from '../../generic/expire-time.ts'
import {dbflush, flushDatabases} from '../flush.ts'
import {dbclear, spreadNodes} from './flush.ts'
import {dbscan} from './scan.ts'
import {parkOrRefuse} from '../../../execution/admission/admission.ts'
import type {Catalog} from '../../../cluster/map/catalog.ts'
import type {ArgumentSpec, CommandSpec} from '../../../execution/command/command.ts'

function kvspread(c: Context): void {
  const {databases} = c.engine
  const index = c.integer(1)
  const phase = [...SPREAD_PHASES, 'none' as const].find((one) => c.is(2, one.toUpperCase()))
  if (!requireAllKeys(c, 'write')) return
  if (phase === undefined) return c.fail(ERR_SYNTAX)
  if (!(index >= 0 && index < databases.count)) return c.fail(ERR_NO_SUCH_DATABASE)
  const token = newToken(c)
  try {
    changeCatalog(c, (catalog) => {
      const spread = nextSpread(catalog, index, phase, databases.count)
      return spread === catalog.spread ? null : {type: 'spread', version: catalog.version, token, spread}
    })
  } catch (error) {
    if (!(error instanceof Refusal)) throw error
    c.fail(error.message)
  }
}

/**
 * Returns the next state of the spread database, or the catalog's current object if nothing changes. Throws a Refusal.
 */
function nextSpread(catalog: Catalog, index: number, phase: SpreadPhase | 'none', count: number): Spread | null {
  const {spread, databaseTags, migration, restore} = catalog
  if (spread === null) {
    if (phase === 'none') return null
    if (phase !== 'checking') throw new Refusal('ERR another process has given up spreading this database')
    if (isActive(migration) || restore) throw new Refusal(`ERR a ${restore ? 'restore' : 'migration'} is under way`)
    return {tag: databaseTags[index] ?? index, databases: Math.max(count, databaseTags.length), phase}
  }
  const other = spreadDatabase(catalog)
  if (other !== index) throw new Refusal(`ERR database ${other} is spread already, and a cluster can have only one`)
  const reached = SPREAD_PHASES.indexOf(spread.phase)
  if (phase === 'none') {
    if (reached < SPREAD_PHASES.indexOf('moving')) return null
    throw new Refusal('ERR the conversion may already have deleted old keys, so there is no way back')
  }
  if (SPREAD_PHASES.indexOf(phase) > reached + 1)
    throw new Refusal(`ERR the database is still in the phase ${spread.phase}`)
  return SPREAD_PHASES.indexOf(phase) <= reached ? spread : {...spread, phase}
}

/**
 * True if the phase is between `first` and `last`; otherwise writes the error. A node that has not reached `first` yet
 * will do so, and replies TRYAGAIN.
 */
function isInPhase(c: Context, first: SpreadPhase, last: SpreadPhase): boolean {
  const reached = SPREAD_PHASES.indexOf(c.engine.databases.spread?.phase as SpreadPhase)
  if (c.database !== null) c.fail(`ERR ${c.command.fullName.toUpperCase()} is for the cluster port`)
  else if (!requireAllKeys(c, 'write')) return false
  else if (reached < SPREAD_PHASES.indexOf(first))
    c.fail('TRYAGAIN This node has not heard of that phase of kv database spread')
  else if (reached > SPREAD_PHASES.indexOf(last))
    c.fail('ERR another process has already taken this conversion to a later phase')
  return !c.hasFailed
}

function kvspreadkeys(c: Context): void {
  const {databases, gate} = c.engine
  if (c.is(2, 'DROP')) return drop(c)
  if (c.is(2, 'NAMES') || c.is(2, 'HAS')) return list(c)
  const clears = c.is(2, 'CLEAR')
  if (!clears && !c.is(2, 'COUNT')) return c.fail(ERR_SYNTAX)
  if (!isInPhase(c, clears ? 'cleaning' : 'checking', 'done')) return
  const {tag, phase} = databases.spread!
  if (phase === 'done' || tagBucket(tag) !== c.bucket) return c.out.integer(0)
  c.out.integer(c.keyspace.tags.keys[tag]!)
  if (clears) flushDatabases(c, [databases.withTag(tag)])
  gate?.touch(c.bucket, true)
}

/** Sends no keyspace notification, because to clients the key still exists. */
function drop(c: Context): void {
  if (!isInPhase(c, 'copying', 'moving')) return
  for (const key of [c.copy(1), ...namesOf(c)]) {
    const node = find(c, key)
    if (node !== 0) c.effects.delete(c.bucket, node)
  }
  c.engine.gate?.touch(c.bucket, true)
  c.out.ok()
}

function list(c: Context): void {
  if (!isInPhase(c, 'copying', 'copying')) return
  const prefix = Buffer.from(tagPrefix(c.engine.databases.spread!.tag))
  const names = c.is(2, 'HAS')
    ? namesOf(c).filter((name) => find(c, Buffer.concat([prefix, name])) !== 0)
    : spreadNodes(c).map((node) => nameOf(c, node))
  c.out.array(names.length)
  for (const name of names) c.out.bulkBuffer(name)
}

function namesOf(c: Context): Buffer[] {
  return Array.from({length: c.argc - 3}, (_, i) => c.copy(3 + i))
}

function nameOf({keyspace: {memory}}: Context, node: number): Buffer {
  const from = keyOffset(memory, node)
  return Buffer.from(pageBytes(memory, node).subarray(from, from + keyLength(memory, node)))
}

function find({keyspace, bucket}: Context, key: Buffer): number {
  return keyspace.find(bucket, keyspace.hash(key, 0, key.length), key, 0, key.length)
}

function kvspreadput(c: Context): void {
  if (c.argc === 3) return void (isInPhase(c, 'copying', 'moving') && loadArgument(c, 2, false))
  const at = c.integer(2)
  if (!(at >= 0) || c.argc > 4) return c.fail(ERR_SYNTAX)
  if (!isInPhase(c, 'copying', 'moving')) return
  c.lookup(1)
  startRestore(c, {until: at === 0 ? NO_EXPIRY : Math.min(at, EXPIRE_AT_MAX_MS), idle: -1, event: 'restore'})
}

/** DBCOUNT ranges 0|1: see execution/sizes/census.ts. */
function dbcount(c: Context): void {
  const buckets = parseBuckets(c.copy(1).toString('latin1'))
  if (buckets === null) c.fail(ERR_SYNTAX)
  // Wait in the bucket's queue: one transaction after the other may hold it, so that no later round would find it free.
  else if (c.engine.parking.isHeldByOther(buckets[0]!)) parkOrRefuse(c, buckets[0]!)
  else c.out.simple(JSON.stringify(countHere(c.engine, buckets, c.integer(2) === 1)))
}

const text = (name: string): ArgumentSpec => ({name, type: 'string'})
const SHARED = {group: 'server', since: '7.2.4'} as const

export const SPREAD_COMMANDS: readonly CommandSpec[] = [
  {
    ...SHARED,
    name: 'kvspread',
    arity: 3,
    flags: ['admin', 'no_multi', 'noscript', 'skip_slowlog'],
    complexity: 'O(1)',
    summary: 'Takes a database through the phases of kv database spread.',
    args: [{name: 'index', type: 'integer'}, text('phase')],
    run: kvspread,
  },
  {
    ...SHARED,
    name: 'kvspreadkeys',
    arity: -3,
    flags: ['write', 'admin', 'no_multi', 'noscript'],
    keys: {first: 1, last: 1, step: 1, flags: ['RW', 'access', 'update']},
    formsKeys: true,
    complexity: 'O(N) where N is the number of keys',
    summary: 'Counts, lists or deletes keys for kv database spread: COUNT, CLEAR, DROP, NAMES, HAS.',
    args: [{name: 'key', type: 'key'}, text('step'), {...text('name'), optional: true, multiple: true}],
    run: kvspreadkeys,
  },
  {
    ...SHARED,
    name: 'kvspreadput',
    arity: -3,
    flags: ['write', 'denyoom', 'admin', 'no_multi', 'noscript'],
    keys: {first: 1, last: 1, step: 1, flags: ['OW', 'update']},
    complexity: 'O(N) where N is the size of the value',
    summary: 'Writes copies of keys for kv database spread.',
    args: [{name: 'key', type: 'key'}, {name: 'expiry', type: 'integer', optional: true}, text('payload')],
    run: kvspreadput,
  },
  {
    ...SHARED,
    name: 'dbcount',
    arity: 3,
    flags: ['readonly', 'admin', 'no_multi', 'skip_slowlog'],
    complexity: 'O(N) where N is the number of buckets',
    summary: 'Between nodes: counts the keys of the spread database in the named buckets.',
    args: [text('buckets'), {name: 'lists-filled', type: 'integer'}],
    run: dbcount,
  },
  {
    ...SHARED,
    name: 'dbscan',
    arity: -2,
    flags: ['readonly', 'admin', 'no_multi'],
    complexity: 'O(N) where N is the count',
    summary: 'Between nodes: scans the buckets of the spread database that this node serves.',
    args: [
      {name: 'cursor', type: 'integer'},
      {...text('option'), optional: true, multiple: true},
    ],
    run: dbscan,
  },
  {
    ...SHARED,
    name: 'dbflush',
    arity: -1,
    flags: ['write', 'admin', 'no_multi'],
    complexity: 'O(1)',
    summary: 'Between nodes: deletes the keys of a database in one bucket.',
    args: [
      {...text('id'), optional: true},
      {...text('client'), optional: true},
    ],
    run: dbflush,
  },
  {
    ...SHARED,
    name: 'dbclear',
    arity: 4,
    flags: ['write', 'admin', 'no_multi', 'noscript'],
    complexity: 'O(N) where N is the number of keys in the bucket',
    summary: "Between nodes: one bucket's share of a flush that is a transaction.",
    args: [{name: 'bucket', type: 'integer'}, text('how'), text('id')],
    run: dbclear,
  },
]
