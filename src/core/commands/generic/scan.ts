/**
 * SCAN and KEYS walk all keys of the node, bucket by bucket, each in the order of its table's cursor (dict.ts). The
 * cursor of SCAN is the table's cursor * 16,384 + the bucket, and 0 is both the start and the end. A key that exists
 * from the first call to the last is always returned, whatever else changes.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {keyLength, keyOffset, pageBytes} from '../../storage/keyspace/node.ts'
import {isMatch, patternOf, scanCursor, scanOptions, isOfType} from './scan-options.ts'
import {startKeys} from './jobs-keys.ts'
import {spreadKeys, spreadScan} from '../database/spread/whole.ts'
import {scanDatabase} from '../database/walks.ts'
import type {ScanOptions} from './scan-options.ts'
import type {Context} from '../../execution/context.ts'

/** Slots of tables that one call looks at, for each key that was asked for. */
const SLOTS_PER_KEY = 10

export function scan(c: Context): void {
  if (c.database !== null) return c.database.isSpread ? spreadScan(c) : scanDatabase(c, c.database)
  const cursor = scanCursor(c, 1)
  if (Number.isNaN(cursor)) return
  const options = scanOptions(c, 2)
  if (options !== null) scanBuckets(c, cursor, BUCKET_COUNT, options, String)
}

/**
 * Replies with some keys of the buckets below `end`. `cursorText` gives the client's form of the next cursor, which is
 * 0 at the end.
 */
export function scanBuckets(
  c: Context,
  cursor: number,
  end: number,
  options: ScanOptions,
  cursorText: (next: number) => string,
): void {
  const found: number[] = []
  const expired: number[] = []
  const next = walk(c, cursor, end, options, (node) => {
    if (!isNamed(c, node, options) || c.keyspace.tags.isReceipt(node)) return
    if (c.keyspace.isExpired(node, c.expiredAt)) expired.push(node)
    else if (isOfType(c, node, options)) found.push(node)
  })
  c.out.array(2)
  c.out.bulkString(cursorText(next))
  c.out.array(found.length)
  for (const node of found) replyKey(c, node)
  dropExpired(c, expired)
}

/** Deletes the expired keys that the scan has found. */
function dropExpired({keyspace, engine, effects}: Context, nodes: readonly number[]): void {
  for (const node of nodes) {
    const bucket = keyspace.bucketOf(node)
    if (engine.roles.mayChange(bucket, node)) effects.expire(bucket, node)
  }
}

/** Visits the keys of some slots from the cursor on; returns the next cursor. */
function walk(c: Context, cursor: number, end: number, options: ScanOptions, visit: (node: number) => void): number {
  const {keyspace} = c
  let seen = 0
  let steps = options.count * SLOTS_PER_KEY
  let bucket = cursor % BUCKET_COUNT
  let at = Math.floor(cursor / BUCKET_COUNT)
  while (seen < options.count && steps-- > 0) {
    const occupied = keyspace.nextBucket(bucket)
    if (occupied < 0 || occupied >= end) return 0
    if (occupied !== bucket) at = 0
    bucket = occupied
    if (!c.engine.roles.isServing(bucket)) {
      at = 0
      if (++bucket === end) return 0
      continue
    }
    at = keyspace.dict.scan(keyspace.table(bucket), at, (node) => {
      seen++
      visit(node)
    })
    if (at === 0) bucket++
  }
  return bucket === end ? 0 : at * BUCKET_COUNT + bucket
}

function isNamed({keyspace}: Context, node: number, {pattern}: ScanOptions): boolean {
  const {memory} = keyspace
  return isMatch(pattern, pageBytes(memory, node), keyOffset(memory, node), keyLength(memory, node))
}

function replyKey(c: Context, node: number): void {
  const {memory} = c.keyspace
  c.out.bulk(pageBytes(memory, node), keyOffset(memory, node), keyLength(memory, node))
}

export function keys(c: Context): void {
  if (c.database?.isSpread) spreadKeys(c)
  else startKeys(c, patternOf(c, 1))
}
