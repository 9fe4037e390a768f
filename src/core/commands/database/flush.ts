/**
 * Empties databases atomically, as one group of records. The other keys in a database's bucket stay. It uses whichever
 * way takes fewer records: clearing the bucket and rewriting those keys, or deleting the database's keys one by one.
 */
import {tagOf} from '../../../base/database-tag.ts'
import {SAMPLES_DEFAULT} from '../../storage/types/type.ts'
import {park} from '../../execution/admission/admission.ts'
import {newFlush, reportFlush, type Flush} from '../../execution/cluster-wide/flush-events.ts'
import {flushSpread, flushSpreadBucket} from './spread/flush.ts'
import {deferToMasters} from './spread/whole.ts'
import {ERR_NO_MASTER} from '../../../protocol/kvbatch.ts'
import {ERR_SWAPPED} from '../../../protocol/spread-rules.ts'
import {isFlushId} from '../../../record/flush-mark.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import {ERR_SYNTAX, type Context} from '../../execution/context.ts'
import type {Database} from '../../execution/database/databases.ts'
import {indexDropper} from '../../execution/cluster-wide/index-catalog.ts'
import {isErrorReply} from '../../../resp/reply-elements.ts'

/** Recording this many bytes of a value costs about as much as deleting a key. */
const BYTES_PER_KEY = 64
/** The cost of one key in a script's budget. */
export const STEPS_PER_KEY = 50

export function flushOne(c: Context, database: Database, flush = newFlush(c)): void {
  if (database.isSpread) {
    const answer = deferToMasters(c)
    if (answer !== null) flushSpread(c, flush, c.session.database, (reply) => answer((out) => out.raw(reply)))
    return
  }
  flushHere(c, flush, [database])
}

function flushHere(c: Context, flush: Flush, databases: readonly Database[]): void {
  reportFlush(c, flush, databases)
  flushDatabases(c, databases)
  // A script may still be undone, and its indexes could not be brought back.
  if (!c.isOfScript) indexDropper(c, ({keys}) => databases.some(({tag}) => tag === keys.owner))()
  c.out.ok()
}

/**
 *   DBFLUSH [id]        empties the spread database in the bucket of its batch
 *   DBFLUSH id client   empties an ordinary database, as part of that client's FLUSHALL
 */
export function dbflush(c: Context): void {
  const flushId = c.argc > 1 ? c.text(1) : undefined
  if (c.argc > 3 || (flushId !== undefined && !isFlushId(flushId))) return c.fail(ERR_SYNTAX)
  const isOfSpread = c.argc < 3
  if (c.database?.isSpread !== isOfSpread || c.bucket < 0) return c.fail(ERR_SWAPPED)
  if (!isOfSpread) return flushOne(c, c.database, {flushId: flushId!, by: c.text(2)})
  flushSpreadBucket(c, flushId)
  c.out.ok()
}

/**
 * FLUSHALL. It is atomic if this node serves all databases. Otherwise each master empties its own, and the client gets
 * the first error, if any.
 */
export function flushAll(c: Context): void {
  const {databases, roles, parking} = c.engine
  const flush = newFlush(c)
  const all = databases.indexes.map((index) => databases.of(index))
  if (databases.spread === null && all.every(({bucket}) => roles.isServing(bucket))) {
    const held = all.find(({bucket}) => !parking.isFree(bucket))
    if (held) return void park(c, held.bucket)
    return flushHere(c, flush, all)
  }
  if (databases.forwarding === null) return c.fail(ERR_NO_MASTER)
  const answer = c.defer()
  const replies: Buffer[] = []
  const take = (reply: Buffer): void => {
    if (replies.push(reply) === all.length) answer((out) => replyOfAll(out, replies))
  }
  const {forwarding} = databases
  const spread = all.findIndex(({isSpread}) => isSpread)
  const flushOrdinary = (): void => {
    const words = flush.flushId ? ['DBFLUSH', flush.flushId, flush.by] : ['FLUSHDB']
    for (const index of all.keys()) if (index !== spread) forwarding.ask(index, words, take)
  }
  if (spread < 0) return flushOrdinary()
  // The spread database goes first because it needs all buckets. If any is busy or lost, nothing is emptied.
  flushSpread(c, flush, spread, (reply) => {
    if (isErrorReply(reply)) return answer((out) => out.raw(reply))
    take(reply)
    flushOrdinary()
  })
}

function replyOfAll(out: ReplyWriter, replies: readonly Buffer[]): void {
  const errors = replies.map((reply) => reply.toString('latin1')).filter((text) => text.startsWith('-'))
  const first = errors[0]?.slice(1, -2)
  if (first === undefined) out.ok()
  else if (errors.length === replies.length && new Set(errors).size === 1) out.error(first)
  else out.error(`ERR outcome unknown: only some databases may have been emptied, so send FLUSHALL again (${first})`)
}

/** This node must serve the databases' buckets, and no job or hold may be using them. */
export function flushDatabases(c: Context, databases: readonly Database[]): void {
  const {effects, keyspace} = c
  const tags = new Set(databases.map(({tag}) => tag))
  effects.watches.touchAll((key) => tags.has(tagOf(key, 0, key.length)) && effects.has(key))
  effects.beginGroup()
  for (const database of databases) if (keyspace.tags.keys[database.tag] !== 0) empty(c, database)
  effects.endGroup()
}

function empty(c: Context, database: Database): void {
  const {effects, keyspace} = c
  const {bucket, tag} = database
  c.spend?.(keyspace.tags.keys[tag]! * STEPS_PER_KEY)
  // A script's changes must be undoable, so it deletes key by key.
  const kept = effects.isTentative ? null : fewStrangers(c, database)
  if (kept !== null) return effects.clearExcept(bucket, kept)
  for (const node of keyspace.tags.nodes(bucket, tag)) effects.delete(bucket, node)
}

/**
 * The bucket's keys that are not in this database. Null if rewriting them would cost more than deleting the database's
 * keys.
 */
function fewStrangers({keyspace, types}: Context, {bucket, tag}: Database): number[] | null {
  const count = keyspace.tags.keys[tag]!
  if (keyspace.bucketCount(bucket) > 2 * count) return null
  const strangers = keyspace.tags.strangers(bucket, tag)
  const bytes = strangers.reduce((sum, node) => sum + types.of(node).memoryBytes(node, SAMPLES_DEFAULT), 0)
  return bytes > count * BYTES_PER_KEY ? null : strangers
}
