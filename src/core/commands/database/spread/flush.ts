/** FLUSHDB on the spread database. Each bucket that has keys is emptied by itself, exactly once. */
import {SPREAD_TAG, ownerOfTag} from '../../../../base/spread.ts'
import {reportDatabase, type Flush} from '../../../execution/database/flush-events.ts'
import {takeCensus} from '../../../execution/spread/census.ts'
import {isHiddenTag} from '../../../storage/keyspace/database-keys.ts'
import {tagsIn} from '../../../storage/keyspace/tag-counts.ts'
import type {Context} from '../../../execution/context.ts'

const OK = Buffer.from('+OK\r\n')

/** `done` is called later, with the reply. */
export function flushSpread({engine}: Context, flush: Flush, index: number, done: (reply: Buffer) => void): void {
  takeCensus(engine, index, true, (census) => {
    if (typeof census === 'string') return done(Buffer.from(`-${census}\r\n`))
    if (census.keys === 0) return done(OK)
    reportDatabase(engine, index, census.keys, {...flush, bucketCount: census.filled.length})
    engine.databases.forwarding!.writeToEach(index, census.filled, ['DBFLUSH', flush.flushId ?? []].flat(), done)
  })
}

/** Deletes the spread database's keys in the command's bucket. */
export function flushSpreadBucket({bucket, keyspace, effects, engine}: Context, flushId?: string): void {
  const {tags} = keyspace
  const {spread} = engine.databases
  const others = tagsIn(bucket).filter((tag) => tags.keys[tag]! > 0 && isHiddenTag(spread, tag))
  effects.beginFlush(bucket, flushId)
  if (others.length === 0 && tags.receiptCount(bucket) === 0) effects.clear(bucket)
  else {
    for (const node of tags.strangers(bucket, others[0] ?? SPREAD_TAG))
      if (ownerOfTag(spread, tags.of(node)) === SPREAD_TAG && !tags.isReceipt(node)) effects.delete(bucket, node)
  }
  effects.endGroup()
}
