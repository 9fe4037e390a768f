/** Lists: looking for elements by their value. LPOS LREM LINSERT. Each is a job, whose first step is enough for most lists. */
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../execution/context.ts'
import {openList, openListToRead} from './list-access.ts'
import {InsertJob} from './jobs-insert.ts'
import {PlacesJob} from './jobs-places.ts'
import {RemoveJob} from './jobs-remove.ts'
import type {Context} from '../../execution/context.ts'

const ERR_RANK_0 =
  "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list"
const ERR_RANK_RANGE = 'ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807'

interface Places {
  rank: number
  /** NaN: it was not given, and the first match is the answer. */
  count: number
  maxLength: number
}

export function lpos(c: Context): void {
  const options = placesOptions(c)
  if (options === null || !openListToRead(c)) return
  const {rank, count, maxLength} = options
  const isOne = Number.isNaN(count)
  if (c.node === 0) return isOne ? c.out.null() : c.out.array(0)
  const wanted = isOne ? 1 : count === 0 ? Infinity : count
  const job = new PlacesJob(c, {
    skip: Math.abs(rank) - 1,
    isForward: rank > 0,
    wanted,
    isOne,
    maxLength: maxLength === 0 ? Infinity : maxLength,
  })
  c.engine.startJob(c, job)
}

/** The options behind the value; null if the error is written. */
function placesOptions(c: Context): Places | null {
  const found: Places = {rank: 1, count: Number.NaN, maxLength: 0}
  for (let i = 3; i < c.argc; i += 2) {
    const isLast = i + 1 === c.argc
    let error: string | null = null
    if (isLast) error = ERR_SYNTAX
    else if (c.is(i, 'RANK')) {
      const rank = c.int64(i + 1)
      error = rank === null ? ERR_NOT_INTEGER : rank === 0n ? ERR_RANK_0 : rank === -(2n ** 63n) ? ERR_RANK_RANGE : null
      found.rank = Number(rank)
    } else if (c.is(i, 'COUNT')) {
      found.count = natural(c, i + 1)
      if (Number.isNaN(found.count)) error = "ERR COUNT can't be negative"
    } else if (c.is(i, 'MAXLEN')) {
      found.maxLength = natural(c, i + 1)
      if (Number.isNaN(found.maxLength)) error = "ERR MAXLEN can't be negative"
    } else error = ERR_SYNTAX
    if (error === null) continue
    c.fail(error)
    return null
  }
  return found
}

/** Argument `i`, NaN if it is no integer or negative. */
function natural(c: Context, i: number): number {
  const value = c.int64(i)
  return value === null || value < 0n ? Number.NaN : Number(value)
}

export function lrem(c: Context): void {
  const count = c.int64(2)
  if (count === null) return c.fail(ERR_NOT_INTEGER)
  if (!openList(c)) return
  if (c.node === 0) return c.out.integer(0)
  c.engine.startJob(c, new RemoveJob(c, count === 0n ? Infinity : Math.abs(Number(count)), count >= 0n))
}

export function linsert(c: Context): void {
  const isBefore = c.is(2, 'BEFORE')
  if (!isBefore && !c.is(2, 'AFTER')) return c.fail(ERR_SYNTAX)
  if (!openList(c)) return
  if (c.node === 0) return c.out.integer(0)
  c.engine.startJob(c, new InsertJob(c, isBefore))
}
