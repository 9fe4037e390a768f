/**
 * SWAPDB: two databases exchange their tags through Raft, and no key moves. A transaction or script cannot wait for
 * Raft, and its other writes must not survive without the swap. So there the keys themselves are swapped, within its
 * group of records.
 */
import {KEY_BYTES_MAX} from '../../../constants.ts'
import {ERR_SPREADING} from '../../../protocol/spread-rules.ts'
import {ERR_TOO_LONG} from '../../execution/context.ts'
import {changeCatalog, newToken} from '../../execution/cluster-wide/catalog-change.ts'
import {ERR_NO_SUCH_DATABASE} from '../../execution/database/databases.ts'
import {STEPS_PER_KEY, flushDatabases} from './flush.ts'
import {DetachedValue} from './detached-value.ts'
import {nameOf} from './walks.ts'
import type {Context} from '../../execution/context.ts'
import type {Database} from '../../execution/database/databases.ts'

export function swapdb(c: Context): void {
  if (c.database === null) return c.fail('ERR SWAPDB is not allowed in cluster mode')
  const {databases} = c.engine
  const first = c.integer(1)
  const second = c.integer(2)
  if ((first | 0) !== first) return c.fail('ERR invalid first DB index')
  if ((second | 0) !== second) return c.fail('ERR invalid second DB index')
  if (Math.min(first, second) < 0 || Math.max(first, second) >= databases.count) return c.fail(ERR_NO_SUCH_DATABASE)
  if (first === second) return c.out.ok()
  if ([first, second].some((index) => databases.of(index).tag === databases.convertingTag)) return c.fail(ERR_SPREADING)
  if (c.session.inTransaction) return swapKeys(c, [databases.of(first), databases.of(second)])
  const token = newToken(c)
  changeCatalog(c, ({version, tokens}) =>
    tokens.includes(token) ? null : {type: 'swap-databases', version, token, first, second},
  )
}

function swapKeys(c: Context, both: readonly [Database, Database]): void {
  const {keyspace} = c
  const moved = both.flatMap((from, i) => {
    const {bucket, prefix} = both[1 - i]!
    c.spend?.(keyspace.tags.keys[from.tag]! * STEPS_PER_KEY)
    return keyspace.tags.nodes(from.bucket, from.tag).map((node) => ({
      bucket,
      key: Buffer.concat([prefix, nameOf(keyspace, from, node)]),
      value: new DetachedValue(c, node),
    }))
  })
  if (moved.some(({key}) => key.length > KEY_BYTES_MAX)) return c.fail(ERR_TOO_LONG)
  for (const {tag} of both) c.engine.tagUsage.note('databases', tag)
  flushDatabases(c, both)
  // Suppress keyspace notifications: to clients none of these keys is new.
  const {events} = c.effects
  const {mask} = events
  events.mask = 0
  try {
    for (const {bucket, key, value} of moved) value.put(c, bucket, key)
  } finally {
    events.mask = mask
  }
  c.out.ok()
}
