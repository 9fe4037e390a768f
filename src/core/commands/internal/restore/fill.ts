/**
 * KVFILL key revision step: how `kv restore` works on the bucket of `key`. Internal.
 *
 *   COUNT tag          the number of keys of the database with this tag. It needs no restore
 *   DIGEST             the checksum of the restore's keys in the bucket (keyspace/bucket-digest.ts)
 *   CLEAR              deletes them
 *   LOAD records ...   applies frames of records, which may be cut into arguments anywhere. It never evicts
 *
 * Records are absolute, so a request may be sent again after a failover. A late CLEAR does no harm either, because
 * loading has a later revision.
 */
import {NO_TAG} from '../../../../base/database-tag.ts'
import {SPREAD_TAG} from '../../../../base/spread.ts'
import {CACHE_EXCESS, ERR_RESTORE_CHANGED, type Restore} from '../../../../protocol/restore.ts'
import {requireAllKeys} from '../../../execution/admission/guard.ts'
import {ERR_OUT_OF_MEMORY, ERR_SYNTAX, type Context} from '../../../execution/context.ts'
import {startSteps} from '../../../execution/running/generator-job.ts'
import {loadRecords, recordsProblem} from '../../generic/dump/load.ts'
import {flushDatabases} from '../../database/flush.ts'
import {flushSpreadBucket} from '../../database/spread/flush.ts'
import {BucketDigest} from '../../../storage/keyspace/bucket-digest.ts'
import type {Catalog} from '../../../cluster/map/catalog.ts'

const ERR_BEHIND = 'TRYAGAIN This node has not heard of that step of the restore yet'
const ERR_FREEING = 'TRYAGAIN This node is still freeing memory'

/** Why a request with this revision must not run, or null. Revision 0 expects that there is no restore. */
export function revisionProblem({version, restore}: Catalog, revision: number): string | null {
  if ((restore?.revision ?? 0) === revision) return null
  return version < revision ? ERR_BEHIND : ERR_RESTORE_CHANGED
}

export function kvfill(c: Context): void {
  const {engine, bucket} = c
  if (c.database !== null) return c.fail('ERR KVFILL is for the cluster port')
  if (!requireAllKeys(c, 'write')) return
  if (c.is(3, 'COUNT') && c.argc === 5) return c.out.integer(c.keyspace.tags.keys[c.integer(4)] ?? 0)
  const {catalog} = engine.scripting
  const {restore} = catalog
  const problem = revisionProblem(catalog, c.integer(2))
  if (problem !== null) return c.fail(problem)
  if (restore === null || !engine.roles.isFollowed(bucket)) return c.fail('ERR no restore is writing this bucket')
  if (c.is(3, 'DIGEST') && c.argc === 4) return giveDigest(c, restore)
  if (!restore.isWriting) return c.fail('ERR the restore has not checked yet that its target is empty')
  if (c.is(3, 'CLEAR') && c.argc === 4) clear(c, restore)
  else if (c.is(3, 'LOAD') && c.argc > 4) load(c, restore)
  else c.fail(ERR_SYNTAX)
  engine.gate?.touch(bucket, true)
}

function giveDigest(c: Context, {into}: Restore): void {
  const digest = new BucketDigest(c.keyspace, c.bucket, into?.tag ?? NO_TAG, c.engine.databases.spread)
  startSteps(c, {isReadOnly: true, locksBucket: true}, function* (job) {
    while (!digest.isDone) yield digest.step(job.left)
    return (out) => out.bulkString(digest.text)
  })
}

function clear(c: Context, {into}: Restore): void {
  const {databases} = c.engine
  if (into === null) c.effects.clear(c.bucket)
  else if (into.tag === SPREAD_TAG) flushSpreadBucket(c)
  else flushDatabases(c, [databases.of(databases.indexOf(into.tag))])
  c.out.ok()
}

function load(c: Context, {isCache}: Restore): void {
  const {eviction} = c.engine
  const {buf, off, len, argc} = c.request
  const pieces = Array.from({length: argc - 4}, (_, i) => buf.subarray(off[4 + i], off[4 + i]! + len[4 + i]!))
  const records = pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces)
  const problem = recordsProblem(c, records, Infinity)
  if (problem !== null) return c.fail(`ERR bad records: ${problem}`)
  const isOver = eviction.isOverWhenCompressed()
  const mayExceed =
    isCache && eviction.excessBytes <= CACHE_EXCESS * eviction.maxBytes && !c.keyspace.memory.isNearlyFull
  // Above the limit the node would evict keys of other buckets.
  if (isOver && !mayExceed) return c.fail(c.keyspace.hasGarbage ? ERR_FREEING : ERR_OUT_OF_MEMORY)
  loadRecords(c, records, false)
  c.out.ok()
}
