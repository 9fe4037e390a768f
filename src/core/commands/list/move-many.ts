/** LMOVEM and BLMOVEM, which move several elements between lists in one step. */
import {ERR_SYNTAX, type Context} from '../../execution/context.ts'
import {EVENT_LIST} from '../../storage/changes/events.ts'
import {TYPE_LIST} from '../../storage/keyspace/node.ts'
import {isKeyTooLong} from '../shared/arguments.ts'
import {waitForKeys, waitUntil} from '../shared/wait-for-keys.ts'
import {notifyPopped, openList, push, removeElements} from './list-access.ts'
import {isLeftEnd} from './list-move.ts'

interface Amount {
  readonly least: number
  readonly most: number
  /** True for BULK: the elements keep their order. Otherwise they are moved one by one. */
  readonly keepsOrder: boolean
}

/** Reads `[COUNT|EXACTLY n OBO|BULK]` from argument `i` on. Returns an error if that fails. */
function readAmount(c: Context, i: number): Amount | string {
  if (i === c.argc) return {least: 1, most: 1, keepsOrder: true}
  if (c.argc !== i + 3 || !(c.is(i, 'COUNT') || c.is(i, 'EXACTLY'))) return ERR_SYNTAX
  const count = Number(c.int64(i + 1) ?? 0)
  if (count < 1) return 'ERR count should be greater than 0'
  if (!c.is(i + 2, 'OBO') && !c.is(i + 2, 'BULK')) return ERR_SYNTAX
  return {least: c.is(i, 'COUNT') ? 1 : count, most: count, keepsOrder: c.is(i + 2, 'BULK')}
}

function moveMany(c: Context, blocks: boolean): void {
  const fromLeft = isLeftEnd(c, 3)
  const toLeft = fromLeft === null ? null : isLeftEnd(c, 4)
  if (fromLeft === null || toLeft === null) return
  const until = blocks ? waitUntil(c, 5) : 0
  if (Number.isNaN(until)) return
  const amount = readAmount(c, blocks ? 6 : 5)
  if (typeof amount === 'string') return c.fail(amount)
  if (isKeyTooLong(c, 2) || !openList(c)) return
  const {lists} = c.types
  const total = c.node === 0 ? 0 : lists.count(c.node)
  if (total < amount.least)
    return blocks && !c.session.inTransaction ? waitForKeys(c, TYPE_LIST, until) : c.out.nullArray()
  const source = c.node
  if (!openList(c, 2)) return
  const isSame = c.node === source
  const count = Math.min(total, amount.most)
  openList(c)
  const values = copyElements(c, fromLeft ? 0 : total - count, count)
  if (!amount.keepsOrder && fromLeft === toLeft) values.reverse()
  c.out.array(count)
  for (const value of values) c.out.bulkBuffer(value)
  c.effects.beginGroup()
  // The pushes come first, so that a list that is moved into itself never becomes empty and loses its expiry.
  openList(c, 2)
  for (const value of toLeft ? values.toReversed() : values) push(c, 2, toLeft, value, 0, value.length)
  c.notify(EVENT_LIST, toLeft ? 'lpush' : 'rpush', 2)
  openList(c)
  removeElements(c, 1, (fromLeft ? 0 : total - count) + (isSame && toLeft ? count : 0), count)
  notifyPopped(c, 1, fromLeft)
  c.effects.endGroup()
}

function copyElements(c: Context, position: number, count: number): Buffer[] {
  const {cursor} = c.types.lists
  const values: Buffer[] = []
  cursor.seek(c.node, position)
  do values.push(Buffer.from(cursor.at.bytes.subarray(cursor.at.valueOff, cursor.at.valueOff + cursor.at.valueLen)))
  while (values.length < count && cursor.forward())
  return values
}

export const lmovem = (c: Context): void => moveMany(c, false)
export const blmovem = (c: Context): void => moveMany(c, true)
