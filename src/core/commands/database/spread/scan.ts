/**
 * DBSCAN, a master's share of a SCAN of the spread database. It goes on from the cursor's bucket for as long as this
 * node serves the next one. Its reply is that of SCAN with a third element: how much of COUNT is left for the next
 * master.
 */
import {SPREAD_TAG, ownerOf} from '../../../../base/spread.ts'
import {BUCKET_COUNT} from '../../../../constants.ts'
import {ERR_SWAPPED} from '../../../../protocol/spread-rules.ts'
import {cursorPosition, spreadCursor} from '../../../execution/database/spread-cursor.ts'
import {keyLength, keyOffset, pageBytes} from '../../../storage/keyspace/node.ts'
import {givenCursor, isMatch, scanOptions, isOfType} from '../../generic/scan-options.ts'
import type {Context} from '../../../execution/context.ts'

/** Slots of tables that one call looks at, for each key that was asked for. */
const SLOTS_PER_KEY = 10

export function dbscan(c: Context): void {
  if (!c.database?.isSpread) return c.fail(ERR_SWAPPED)
  const cursor = givenCursor(c, 1)
  const options = Number.isNaN(cursor) ? null : scanOptions(c, 2)
  if (options === null) return
  const {keyspace, engine, out} = c
  const {memory, dict, tags} = keyspace
  const {roles, parking, databases} = engine
  const found: Buffer[] = []
  let seen = 0
  const visit = (node: number): void => {
    const from = keyOffset(memory, node)
    const name = pageBytes(memory, node).subarray(from, from + keyLength(memory, node))
    seen++
    if (ownerOf(databases.spread, name) !== SPREAD_TAG || tags.isReceipt(node)) return
    if (keyspace.isExpired(node, c.expiredAt) || !isMatch(options.pattern, name, 0, name.length)) return
    if (isOfType(c, node, options)) found.push(name)
  }
  let {bucket} = c
  let position = cursorPosition(cursor, epochOf(c, bucket))
  let slots = options.count * SLOTS_PER_KEY
  while (seen < options.count && slots > 0) {
    const isEmpty = keyspace.bucketCount(bucket) === 0
    position = isEmpty ? 0 : dict.scan(keyspace.table(bucket), position, visit)
    if (!isEmpty) slots--
    if (position === 0 && (++bucket === BUCKET_COUNT || !roles.isServing(bucket) || parking.isHeldByOther(bucket)))
      break
  }
  out.array(3)
  out.bulkString(String(bucket === BUCKET_COUNT ? 0 : spreadCursor(bucket, position, epochOf(c, bucket))))
  out.array(found.length)
  for (const name of found) out.bulkBuffer(name)
  out.integer(Math.max(0, Math.min(options.count - seen, Math.ceil(slots / SLOTS_PER_KEY))))
  engine.gate?.touchAll(false, c.bucket, Math.min(bucket, BUCKET_COUNT - 1))
}

/** The bucket's epoch. A node without a cluster has none, and uses its hash seed, which changes at each start. */
export function epochOf({engine, keyspace}: Context, bucket: number): number {
  return engine.cluster?.map.epoch[bucket] ?? keyspace.seed >>> 0
}
