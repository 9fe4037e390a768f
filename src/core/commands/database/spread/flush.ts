/** FLUSHDB on the spread database. Each bucket that has keys is emptied by itself, exactly once. */
import {SPREAD_TAG, ownerOfTag} from '../../../../base/spread.ts'
import {LEVEL_RESTORE} from '../../../../protocol/restore.ts'
import {ERR_SWAPPED} from '../../../../protocol/spread-rules.ts'
import {clientText, countText} from '../../../cluster/events/wording.ts'
import {takeCensus} from '../../../execution/spread/census.ts'
import {isHiddenTag} from '../../../storage/keyspace/database-keys.ts'
import {tagsIn} from '../../../storage/keyspace/tag-counts.ts'
import type {Context} from '../../../execution/context.ts'

const OK = Buffer.from('+OK\r\n')

/** `done` is called later, with the reply. */
export function flushSpread({engine, session}: Context, index: number, done: (reply: Buffer) => void): void {
  const by = clientText(session)
  takeCensus(engine, index, true, (census) => {
    if (typeof census === 'string') return done(Buffer.from(`-${census}\r\n`))
    if (census.keys === 0) return done(OK)
    const text = `Database ${index} was flushed: ${countText(census.keys, 'key')}`
    engine.events.report({kind: 'flush', text, database: index, by}, LEVEL_RESTORE)
    engine.databases.forwarding!.writeToEach(index, census.filled, ['DBFLUSH'], done)
  })
}

/** DBFLUSH, whose bucket is that of its batch. */
export function dbflush(c: Context): void {
  if (!c.database?.isSpread || c.bucket < 0) return c.fail(ERR_SWAPPED)
  flushSpreadBucket(c)
  c.out.ok()
}

/** Deletes the spread database's keys in the command's bucket. */
export function flushSpreadBucket({bucket, keyspace, effects, engine}: Context): void {
  const {tags} = keyspace
  const {spread} = engine.databases
  const others = tagsIn(bucket).filter((tag) => tags.keys[tag]! > 0 && isHiddenTag(spread, tag))
  if (others.length === 0 && tags.receiptCount(bucket) === 0) effects.clear(bucket)
  else {
    effects.beginGroup()
    for (const node of tags.strangers(bucket, others[0] ?? SPREAD_TAG))
      if (ownerOfTag(spread, tags.of(node)) === SPREAD_TAG && !tags.isReceipt(node)) effects.delete(bucket, node)
    effects.endGroup()
  }
}
