/**
 * List commands that move elements between lists, or block for one: LMOVE RPOPLPUSH LMPOP BLPOP BRPOP BLMOVE BRPOPLPUSH
 * BLMPOP.
 */
import {EVENT_LIST} from '../../storage/changes/events.ts'
import {ERR_SYNTAX} from '../../execution/context.ts'
import {TYPE_LIST} from '../../storage/keyspace/node.ts'
import {isKeyTooLong} from '../shared/arguments.ts'
import {waitForKeys, waitUntil} from '../shared/wait-for-keys.ts'
import {notifyPopped, openList, push, removeElements, takeElements} from './list-access.ts'
import {startRange} from './jobs-range.ts'
import type {Context} from '../../execution/context.ts'

/** More elements are returned by a job. */
const DIRECT_MAX = 1000

/** True if argument `i` says LEFT, false for RIGHT; null if the error is written. */
export function isLeftEnd(c: Context, i: number): boolean | null {
  if (c.is(i, 'LEFT')) return true
  if (c.is(i, 'RIGHT')) return false
  c.fail(ERR_SYNTAX)
  return null
}

export function lmove(c: Context): void {
  const from = isLeftEnd(c, 3)
  const to = from === null ? null : isLeftEnd(c, 4)
  if (from !== null && to !== null && openList(c)) move(c, from, to, Number.NaN)
}

export function rpoplpush(c: Context): void {
  if (openList(c)) move(c, false, true, Number.NaN)
}

export function blmove(c: Context): void {
  const from = isLeftEnd(c, 3)
  const to = from === null ? null : isLeftEnd(c, 4)
  if (from !== null && to !== null) moveOrWait(c, from, to, 5)
}

export function brpoplpush(c: Context): void {
  moveOrWait(c, false, true, 3)
}

function moveOrWait(c: Context, fromLeft: boolean, toLeft: boolean, timeout: number): void {
  const until = waitUntil(c, timeout)
  if (!Number.isNaN(until) && openList(c)) move(c, fromLeft, toLeft, until)
}

/**
 * Moves an element from the list `c.node`, key 1, to key 2. If it is missing, blocks until `until` (NaN: does not
 * block).
 */
function move(c: Context, fromLeft: boolean, toLeft: boolean, until: number): void {
  if (c.node === 0) {
    if (Number.isNaN(until) || c.session.inTransaction) return c.out.null()
    return waitForKeys(c, TYPE_LIST, until)
  }
  if (isKeyTooLong(c, 2)) return
  const {lists} = c.types
  const {at} = lists.cursor
  lists.cursor.seek(c.node, fromLeft ? 0 : lists.count(c.node) - 1)
  const value = Buffer.from(at.bytes.subarray(at.valueOff, at.valueOff + at.valueLen))
  if (!openList(c, 2)) return
  c.out.bulkBuffer(value)
  c.effects.beginGroup()
  push(c, 2, toLeft, value, 0, value.length)
  c.notify(EVENT_LIST, toLeft ? 'lpush' : 'rpush', 2)
  // If both keys are the same list, this may remove the element that was just pushed. The result is the same.
  openList(c)
  removeElements(c, 1, fromLeft ? 0 : lists.count(c.node) - 1, 1)
  notifyPopped(c, 1, fromLeft)
  c.effects.endGroup()
}

export function blpop(c: Context): void {
  popFirst(c, true)
}

export function brpop(c: Context): void {
  popFirst(c, false)
}

function popFirst(c: Context, isLeft: boolean): void {
  const last = c.argc - 2
  const until = waitUntil(c, last + 1)
  if (Number.isNaN(until)) return
  const i = findList(c, 1, last)
  if (i < 0) return
  if (i === 0) return c.session.inTransaction ? c.out.nullArray() : waitForKeys(c, TYPE_LIST, until)
  replyKey(c, i)
  takeElements(c, i, isLeft, 1)
}

/** Opens the first list among these keys; 0: there is none, -1: the error is written. */
function findList(c: Context, first: number, last: number): number {
  for (let i = first; i <= last; i++) {
    if (!openList(c, i)) return -1
    if (c.node !== 0) return i
  }
  return 0
}

function replyKey(c: Context, i: number): void {
  c.out.array(2)
  c.replyKey(i)
}

export function lmpop(c: Context): void {
  popSome(c, 1, 0)
}

export function blmpop(c: Context): void {
  popSome(c, 2, 1)
}

/**
 * `countAt` is the index of numkeys. `timeout` is the index of the timeout argument, or 0 if the command does not
 * block.
 */
function popSome(c: Context, countAt: number, timeout: number): void {
  const keys = c.integer(countAt)
  if (!(keys > 0)) return c.fail('ERR numkeys should be greater than 0')
  const where = countAt + keys + 1
  if (where >= c.argc) return c.fail(ERR_SYNTAX)
  const isLeft = isLeftEnd(c, where)
  if (isLeft === null) return
  let wanted = 1
  if (c.argc > where + 1) {
    if (c.argc !== where + 3 || !c.is(where + 1, 'COUNT')) return c.fail(ERR_SYNTAX)
    const count = c.int64(where + 2)
    if (count === null || count <= 0n) return c.fail('ERR count should be greater than 0')
    wanted = Number(count)
  }
  const until = timeout === 0 ? Number.NaN : waitUntil(c, timeout)
  if (timeout !== 0 && Number.isNaN(until)) return
  const i = findList(c, countAt + 1, countAt + keys)
  if (i < 0) return
  if (i === 0) {
    if (timeout === 0 || c.session.inTransaction) return c.out.nullArray()
    return waitForKeys(c, TYPE_LIST, until)
  }
  const count = Math.min(wanted, c.types.lists.count(c.node))
  if (count > DIRECT_MAX) return startRange(c, {count, isLeft, position: 0, takes: true, key: i})
  replyKey(c, i)
  c.out.array(count)
  takeElements(c, i, isLeft, count)
}
