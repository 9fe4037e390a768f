/**
 * FLUSHDB on the spread database. It is a transaction (routing/crossing/whole-plans.ts). Below feature level 10, each
 * bucket that has keys is emptied by itself, exactly once.
 */
import {NO_TAG} from '../../../../base/database-tag.ts'
import {SPREAD_TAG} from '../../../../base/spread.ts'
import {reportDatabase, type Flush} from '../../../execution/cluster-wide/flush-events.ts'
import {spreadKeysOf, takeCensus} from '../../../execution/sizes/census.ts'
import {hasCommonLog} from '../../../execution/undo/logs-of.ts'
import {isHiddenTag} from '../../../storage/keyspace/database-keys.ts'
import {tagsIn} from '../../../storage/keyspace/counts/tag-counts.ts'
import type {Context} from '../../../execution/context.ts'
import {indexDropper} from '../../../execution/cluster-wide/index-catalog.ts'

const OK = Buffer.from('+OK\r\n')

/** `done` is called later, with the reply. */
export function flushSpread(c: Context, flush: Flush, index: number, done: (reply: Buffer) => void): void {
  const {engine} = c
  const dropIndexes = indexDropper(c, ({keys}) => keys.owner === SPREAD_TAG)
  const end = (reply: Buffer): void => (reply.equals(OK) ? dropIndexes(() => done(reply)) : done(reply))
  const {forwarding, hasCommits} = engine.databases
  if (hasCommits)
    return forwarding!.transact({database: index, proto: 2}, ['DBFLUSH', flush.flushId ?? '', flush.by], end)
  takeCensus(engine, index, true, (census) => {
    if (typeof census === 'string') return done(Buffer.from(`-${census}\r\n`))
    if (census.keys === 0) return end(OK)
    reportDatabase(engine, index, census.keys, {
      ...flush,
      bucketCount: census.filled.length,
      isLogged: hasCommonLog(census.logs),
    })
    forwarding!.writeToEach(index, census.filled, ['DBFLUSH', flush.flushId ?? []].flat(), end)
  })
}

/** Deletes the spread database's keys in the command's bucket. */
export function flushSpreadBucket(c: Context, flushId?: string): void {
  const {bucket, keyspace, effects} = c
  c.engine.undos.noteFlush(bucket)
  effects.beginFlush(bucket, flushId)
  if (otherTag(c) === undefined && keyspace.tags.receiptCount(bucket) === 0) effects.clear(bucket)
  else for (const node of spreadNodes(c)) effects.delete(bucket, node)
  effects.endGroup()
}

/**
 * `DBCLEAR bucket how id`, a call of a transaction. It replies with the number of keys that it has deleted. `how` is:
 *
 *   ALL      the keys of all databases
 *   SPREAD   those of the spread database
 *   LAST     the same, if no later call reads them. They need not be deleted until the commit
 */
export function dbclear(c: Context): void {
  const {bucket, keyspace, effects, engine} = c
  const {tags} = keyspace
  if (!c.isOfBranch) return c.fail('ERR DBCLEAR is only for the transactions of nodes')
  const isAll = c.is(2, 'ALL')
  const count = isAll ? keyspace.visibleCount(bucket) : spreadKeysOf(engine).countIn(bucket).keys
  c.out.integer(count)
  if (count === 0) return
  engine.undos.noteFlush(bucket)
  effects.beginFlush(bucket, c.text(3) || undefined)
  if (c.is(2, 'LAST') && count === keyspace.bucketCount(bucket)) effects.recordClear(bucket)
  else {
    const nodes = isAll ? tags.strangers(bucket, SPREAD_TAG).filter((node) => !tags.isReceipt(node)) : spreadNodes(c)
    for (const node of nodes) effects.delete(bucket, node)
  }
  effects.endGroup()
}

/** The keys in the command's bucket that the spread database has, or will have after its conversion. */
export function spreadNodes(c: Context): number[] {
  const {tags} = c.keyspace
  const {spread} = c.engine.databases
  const isShown = (tag: number): boolean => tag === NO_TAG || !isHiddenTag(spread, tag)
  return tags
    .strangers(c.bucket, otherTag(c) ?? SPREAD_TAG)
    .filter((node) => isShown(tags.of(node)) && !tags.isReceipt(node))
}

/** The tag of an ordinary database that has keys in the command's bucket. */
function otherTag({bucket, keyspace, engine}: Context): number | undefined {
  return tagsIn(bucket).find((tag) => keyspace.tags.keys[tag]! > 0 && isHiddenTag(engine.databases.spread, tag))
}
