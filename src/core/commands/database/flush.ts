/**
 * Empties databases atomically, as one group of records. The other keys in a database's bucket stay. It uses whichever way takes fewer records: clearing the
 * bucket and rewriting those keys, or deleting the database's keys one by one.
 */
import {tagOf} from '../../../base/database-tag.ts'
import {SAMPLES_DEFAULT} from '../../storage/types/type.ts'
import {park} from '../../execution/admission.ts'
import {reportFlush} from '../../execution/database/flush-events.ts'
import {flushSpread} from './spread/flush.ts'
import {deferToMasters} from './spread/whole.ts'
import {ERR_NO_MASTER} from '../../../protocol/kvbatch.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Context} from '../../execution/context.ts'
import type {Database} from '../../execution/database/databases.ts'

/** So many bytes of a value cost about as much to record as a key to delete. */
const BYTES_PER_KEY = 64
/** Of a script's budget. */
export const STEPS_PER_KEY = 50

export function flushOne(c: Context, database: Database): void {
  if (database.isSpread) {
    const answer = deferToMasters(c)
    if (answer !== null) flushSpread(c, c.session.database, (reply) => answer((out) => out.raw(reply)))
    return
  }
  reportFlush(c, [database])
  flushDatabases(c, [database])
  c.out.ok()
}

/** At once if all databases are here; else each master empties its own, and the client is told the first error, if any. */
export function flushAll(c: Context): void {
  const {databases, roles, parking} = c.engine
  const all = databases.indexes.map((index) => databases.of(index))
  if (databases.spread === null && all.every(({bucket}) => roles.isServing(bucket))) {
    const held = all.find(({bucket}) => !parking.isFree(bucket))
    if (held) return void park(c, held.bucket)
    reportFlush(c, all)
    flushDatabases(c, all)
    return c.out.ok()
  }
  if (databases.forwarding === null) return c.fail(ERR_NO_MASTER)
  const answer = c.defer()
  const replies: Buffer[] = []
  const take = (reply: Buffer): void => {
    if (replies.push(reply) === all.length) answer((out) => replyOfAll(out, replies))
  }
  for (const index of databases.indexes) {
    if (databases.of(index).isSpread) flushSpread(c, index, take)
    else databases.forwarding.ask(index, ['FLUSHDB'], take)
  }
}

function replyOfAll(out: ReplyWriter, replies: readonly Buffer[]): void {
  const errors = replies.map((reply) => reply.toString('latin1')).filter((text) => text.startsWith('-'))
  const first = errors[0]?.slice(1, -2)
  if (first === undefined) out.ok()
  else if (errors.length === replies.length && new Set(errors).size === 1) out.error(first)
  else out.error(`ERR outcome unknown: only some databases may have been emptied, so send FLUSHALL again (${first})`)
}

/** Their buckets are served here, and free. */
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
  // What a script does must be fit to be taken back.
  const kept = effects.isTentative ? null : fewStrangers(c, database)
  if (kept !== null) return effects.clearExcept(bucket, kept)
  for (const node of keyspace.tags.nodes(bucket, tag)) effects.delete(bucket, node)
}

/** Null: they outweigh the database. */
function fewStrangers({keyspace, types}: Context, {bucket, tag}: Database): number[] | null {
  const count = keyspace.tags.keys[tag]!
  if (keyspace.bucketCount(bucket) > 2 * count) return null
  const strangers = keyspace.tags.strangers(bucket, tag)
  const bytes = strangers.reduce((sum, node) => sum + types.of(node).memoryBytes(node, SAMPLES_DEFAULT), 0)
  return bytes > count * BYTES_PER_KEY ? null : strangers
}
