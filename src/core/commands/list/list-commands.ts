/**
 * List commands that push, pop, and access elements by index. Searching for values is in list-search.ts. Moves between
 * lists and blocking commands are in list-move.ts.
 *
 * Hot path: LPUSH RPUSH LPOP RPOP, which allocate nothing.
 */
import {EVENT_GENERIC, EVENT_LIST} from '../../storage/changes/events.ts'
import {ERR_INDEX, ERR_NOT_INTEGER, ERR_NO_SUCH_KEY} from '../../execution/context.ts'
import {isKeyTooLong} from '../shared/arguments.ts'
import {withHandlers} from '../../execution/handlers.ts'
import {openList, openListToRead, push, removeElements, setElement, takeElements} from './list-access.ts'
import {blmove, blmpop, blpop, brpop, brpoplpush, lmove, lmpop, rpoplpush} from './list-move.ts'
import {linsert, lpos, lrem} from './list-search.ts'
import {startRange} from './jobs-range.ts'
import {LIST_SPECS} from './list-specs.ts'
import {blmovem, lmovem} from './move-many.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'

/** More elements are returned by a job. */
const DIRECT_MAX = 1000

function pushAll(c: Context, isLeft: boolean, isOnlyOld: boolean): void {
  if (isKeyTooLong(c, 1) || !openList(c)) return
  if (c.node === 0 && isOnlyOld) return c.out.integer(0)
  const {buf, off, len, argc} = c.request
  if (argc > 3) c.effects.beginParts(c.bucket)
  for (let i = 2; i < argc; i++) push(c, 1, isLeft, buf, off[i]!, len[i]!)
  if (argc > 3) c.effects.endParts()
  c.notify(EVENT_LIST, isLeft ? 'lpush' : 'rpush')
  c.out.integer(c.types.lists.count(c.node))
}

function pop(c: Context, isLeft: boolean): void {
  if (c.argc > 3) return c.wrongArity()
  const wanted = c.argc === 3 ? c.index(2) : 1
  if (Number.isNaN(wanted) || wanted < 0) return c.fail('ERR value is out of range, must be positive')
  if (!openList(c)) return
  const {out} = c
  if (c.node === 0) return c.argc === 3 ? out.nullArray() : out.null()
  const total = c.types.lists.count(c.node)
  const count = Math.min(wanted, total)
  if (count > DIRECT_MAX) return startRange(c, {count, isLeft, position: 0, takes: true})
  if (c.argc === 3) out.array(count)
  takeElements(c, 1, isLeft, count)
}

function llen(c: Context): void {
  if (openListToRead(c)) c.out.integer(c.node === 0 ? 0 : c.types.lists.count(c.node))
}

/** Parses argument `i` as an index, from the end if negative. -1 if it is out of range; NaN if an error was written. */
function placeOf(c: Context, i: number): number {
  const index = c.int64(i)
  if (index === null) {
    c.fail(ERR_NOT_INTEGER)
    return Number.NaN
  }
  const total = c.types.lists.count(c.node)
  const place = Number(index) + (index < 0n ? total : 0)
  return place < 0 || place >= total ? -1 : place
}

function lindex(c: Context): void {
  if (!openListToRead(c)) return
  if (c.node === 0) return c.out.null()
  const place = placeOf(c, 2)
  if (Number.isNaN(place)) return
  if (place < 0) return c.out.null()
  const {cursor} = c.types.lists
  cursor.seek(c.node, place)
  c.out.bulk(cursor.at.bytes, cursor.at.valueOff, cursor.at.valueLen, cursor.at.view)
}

function lset(c: Context): void {
  if (!openList(c)) return
  if (c.node === 0) return c.fail(ERR_NO_SUCH_KEY)
  const place = placeOf(c, 2)
  if (Number.isNaN(place)) return
  if (place < 0) return c.fail(ERR_INDEX)
  const {cursor} = c.types.lists
  const {buf, off, len} = c.request
  cursor.seek(c.node, place)
  setElement(c, 1, cursor.label, buf, off[3]!, len[3]!)
  c.notify(EVENT_LIST, 'lset')
  c.out.ok()
}

/** Arguments 2 and 3 as bounds; null if the error is written. */
function boundsOf(c: Context): readonly [first: number, last: number] | null {
  const first = c.index(2)
  const last = c.index(3)
  if (!Number.isNaN(first + last)) return [first, last]
  c.fail(ERR_NOT_INTEGER)
  return null
}

/** Resolves `first` and `last` (negative: from the end) to a start and a count, in a list of `total` elements. */
function rangeOf([first, last]: readonly [number, number], total: number): readonly [from: number, count: number] {
  const from = Math.max(0, first < 0 ? first + total : first)
  const to = Math.min(total - 1, last < 0 ? last + total : last)
  return [from, Math.max(0, to - from + 1)]
}

function lrange(c: Context): void {
  const bounds = boundsOf(c)
  if (bounds === null || !openListToRead(c)) return
  const {out} = c
  if (c.node === 0) return out.array(0)
  const {lists} = c.types
  const [from, count] = rangeOf(bounds, lists.count(c.node))
  if (count > DIRECT_MAX) return startRange(c, {count, isLeft: true, position: from, takes: false})
  out.array(count)
  if (count === 0) return
  const {cursor} = lists
  cursor.seek(c.node, from)
  for (let left = count; ;) {
    const {at} = cursor
    out.bulk(at.bytes, at.valueOff, at.valueLen, at.view)
    if (--left === 0) return
    cursor.forward()
  }
}

function ltrim(c: Context): void {
  const bounds = boundsOf(c)
  if (bounds === null || !openList(c)) return
  if (c.node === 0) return c.out.ok()
  const total = c.types.lists.count(c.node)
  const [from, count] = rangeOf(bounds, total)
  c.effects.beginGroup()
  if (count === 0) removeElements(c, 1, 0, total)
  else {
    removeElements(c, 1, from + count, total - from - count)
    removeElements(c, 1, 0, from)
  }
  c.effects.endGroup()
  c.notify(EVENT_LIST, 'ltrim')
  if (c.node === 0) c.notify(EVENT_GENERIC, 'del')
  c.out.ok()
}

export const LIST_COMMANDS: readonly CommandSpec[] = withHandlers(LIST_SPECS, {
  lpush: (c) => pushAll(c, true, false),
  rpush: (c) => pushAll(c, false, false),
  lpushx: (c) => pushAll(c, true, true),
  rpushx: (c) => pushAll(c, false, true),
  lpop: (c) => pop(c, true),
  rpop: (c) => pop(c, false),
  llen,
  lindex,
  lset,
  lrange,
  ltrim,
  lrem,
  linsert,
  lpos,
  lmove,
  rpoplpush,
  lmpop,
  blpop,
  brpop,
  lmovem,
  blmovem,
  blmove,
  brpoplpush,
  blmpop,
})
