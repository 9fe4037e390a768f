/**
 * Lists: looking for elements by their value. LPOS LREM LINSERT. Each is a job, whose first step is enough for most
 * lists.
 */
import {viewOf} from '../../../base/bytes.ts'
import {OP_PART_SET} from '../../../record/op.ts'
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../execution/context.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {EVENT_LIST} from '../../storage/changes/events.ts'
import {NO_EXPIRY} from '../../storage/keyspace/node.ts'
import {freeLabel} from '../../storage/types/list/relabel.ts'
import {openList, openListToRead} from './list-access.ts'
import {removeElements} from './jobs-remove.ts'
import {LOOK_COST, aimAtLabel, isValue, walkList} from './list-walk.ts'
import type {Context} from '../../execution/context.ts'
import type {JobContext, ReplyHead, Steps} from '../../execution/running/generator-job.ts'
import type {ListCursor} from '../../storage/types/list/list-cursor.ts'

const ERR_RANK_0 =
  "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list"
const ERR_RANK_RANGE = 'ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807'

interface Places {
  rank: number
  /** NaN if COUNT was not given: the reply is then the first match. */
  count: number
  /** 0, here and in `count`: no limit. */
  maxLength: number
}

export function lpos(c: Context): void {
  const options = placesOptions(c)
  if (options === null || !openListToRead(c)) return
  if (c.node === 0) return Number.isNaN(options.count) ? c.out.null() : c.out.array(0)
  const [key, value] = [new LockedKey(c, 1), viewOf(c.copy(2))]
  startSteps(c, {isReadOnly: true}, (job) => findPlaces(job, key, value, options))
}

function* findPlaces(job: JobContext, key: LockedKey, value: DataView, options: Places): Steps<ReplyHead> {
  const {rank, count, maxLength} = options
  const isOne = Number.isNaN(count)
  const last = rank > 0 ? 0 : key.effects.keyspace.types.lists.count(key.find()) - 1
  const places: number[] = []
  let [seen, matches] = [0, 0]
  const visit = ({at}: ListCursor): boolean => {
    if (isValue(at, value) && ++matches >= Math.abs(rank)) {
      places.push(rank > 0 ? seen : last - seen)
      if (isOne || places.length === count) return false
    }
    return ++seen !== maxLength
  }
  yield* walkList(job, key, {isForward: rank > 0, skip: 0, cost: LOOK_COST, visit})
  return (out) => {
    if (!isOne) out.array(places.length)
    else if (places.length === 0) out.null()
    for (const place of places) out.integer(place)
  }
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
  const [key, value] = [new LockedKey(c, 1), viewOf(c.copy(3))]
  const wanted = count === 0n ? Infinity : Math.abs(Number(count))
  startSteps(c, {isReadOnly: false}, (job) => removeElements(job, key, value, wanted, count >= 0n))
}

export function linsert(c: Context): void {
  const isBefore = c.is(2, 'BEFORE')
  if (!isBefore && !c.is(2, 'AFTER')) return c.fail(ERR_SYNTAX)
  if (!openList(c)) return
  if (c.node === 0) return c.out.integer(0)
  const [key, pivot, value] = [new LockedKey(c, 1), viewOf(c.copy(3)), c.copy(4)]
  startSteps(c, {isReadOnly: false}, (job) => insert(job, key, pivot, value, isBefore))
}

function* insert(job: JobContext, key: LockedKey, pivot: DataView, value: Buffer, isBefore: boolean): Steps<ReplyHead> {
  const {effects, change} = key
  let [seen, isFound] = [0, false]
  const visit = ({at}: ListCursor): boolean => {
    seen++
    isFound = isValue(at, pivot)
    return !isFound
  }
  yield* walkList(job, key, {isForward: true, skip: 0, cost: LOOK_COST, visit})
  if (!isFound) return (out) => out.integer(-1)
  key.find()
  effects.beginGroup()
  aimAtLabel(change, OP_PART_SET, freeLabel(effects, change, isBefore ? seen - 1 : seen))
  change.setValue(value, 0, value.length)
  change.at = NO_EXPIRY
  const length = effects.keyspace.types.lists.count(effects.apply(change))
  effects.endGroup()
  key.notify(EVENT_LIST, 'linsert')
  return (out) => out.integer(length)
}
