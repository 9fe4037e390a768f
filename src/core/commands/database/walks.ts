/** SCAN of a database. It walks the database's bucket and returns the keys that have its tag. */
import {isMatch, scanCursor, scanOptions, isOfType} from '../generic/scan-options.ts'
import {keyLength, keyOffset, pageBytes} from '../../storage/keyspace/node.ts'
import {signedCursor} from './cursor.ts'
import type {Context} from '../../execution/context.ts'
import type {Keyspace} from '../../storage/keyspace/keyspace.ts'
import type {Database} from '../../execution/database/databases.ts'

/** The key's name without its database tag, as a view of the keyspace's memory. */
export function nameOf({memory}: Keyspace, {prefix}: Database, node: number): Buffer {
  const from = keyOffset(memory, node)
  return pageBytes(memory, node).subarray(from + prefix.length, from + keyLength(memory, node))
}

export function scanDatabase(c: Context, database: Database): void {
  let cursor = scanCursor(c, 1)
  const options = Number.isNaN(cursor) ? null : scanOptions(c, 2)
  if (options === null) return
  const {keyspace, bucket, out} = c
  const found: Buffer[] = []
  const expired: number[] = []
  let seen = 0
  const visit = (node: number): void => {
    seen++
    if (keyspace.tags.of(node) !== database.tag) return
    const name = nameOf(keyspace, database, node)
    if (!isMatch(options.pattern, name, 0, name.length)) return
    if (keyspace.isExpired(node, c.expiredAt)) expired.push(node)
    else if (isOfType(c, node, options)) found.push(name)
  }
  do cursor = keyspace.dict.scan(keyspace.table(bucket), cursor, visit)
  while (cursor !== 0 && seen < options.count)
  out.array(2)
  out.bulkInteger(signedCursor(c, cursor))
  out.array(found.length)
  for (const name of found) out.bulkBuffer(name)
  for (const node of expired) if (c.engine.roles.mayChange(bucket, node)) c.effects.expire(bucket, node)
}
