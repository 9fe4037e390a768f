/**
 * The elements that SORT returns, in order. They are copied from a list, set or sorted set, weighted, sorted and cut to
 * LIMIT.
 */
import {TYPE_LIST, TYPE_SET, typeOf} from '../../../storage/keyspace/node.ts'
import {limitOf} from '../../sorted-set/score.ts'
import {sortFirst} from './merge-sort.ts'
import {Rows} from './rows.ts'
import type {Steps} from '../../../execution/running/generator-job.ts'
import type {LockedKey} from '../../../execution/running/locked-key.ts'
import type {SortOptions} from './sort-options.ts'

/** The number of elements that are copied between two checks of the budget, unless they exceed PORTION_BYTES. */
const PORTION = 64
const PORTION_BYTES = 64 * 1024
const BYTES_PER_COST = 256
const COMPARE_COST = 0.25
const COMPARED_BYTES_PER_COST = 4096
/** Longer than any text that is read as a number. */
const NUMBER_BYTES_MAX = 8192
const NORMAL_MIN = 2 ** -1022
const NOTHING = Buffer.alloc(0)

export interface Selection {
  readonly count: number
  at(i: number): Buffer
}

export const NO_ELEMENTS: Selection = {count: 0, at: () => NOTHING}

/** The cost of handling one element, for a job's budget. */
export function costOf(bytes: number): number {
  return 1 + bytes / BYTES_PER_COST
}

/** The key must exist. Returns null if a weight is not a number. */
export function* select(key: LockedKey, options: SortOptions, expiredAt: number): Steps<Selection | null> {
  const {memory, types} = key.effects.keyspace
  const node = key.find()
  const stored = types.of(node).parts!.count(node)
  const members = typeOf(memory, node) === TYPE_SET ? yield* copySet(key, stored, expiredAt) : null
  const total = members?.count ?? stored
  const offset = Math.min(options.offset, total)
  const count = Math.min(options.limit, total - offset)
  if (!options.sorts && members === null) {
    const {isDescending} = options
    const range = yield* copyRange(key, isDescending ? total - offset - count : offset, count)
    return {count, at: (i) => range.get(isDescending ? count - 1 - i : i)}
  }
  const elements = members ?? (yield* copyRange(key, 0, total))
  if (!options.sorts) return {count, at: (i) => elements.get(offset + i)}
  const order = yield* orderOf(elements, options, offset + count)
  return order && {count, at: (i) => elements.get(order[offset + i]!)}
}

function* copySet(key: LockedKey, count: number, expiredAt: number): Steps<Rows> {
  const {types} = key.effects.keyspace
  const rows = new Rows(count)
  let cursor = 0
  do {
    let cost = 1
    cursor = types.scan(key.find(), cursor, PORTION, ({part, partOff, partLen, at}) => {
      if (at > expiredAt) rows.add(part, partOff, partLen)
      cost += costOf(partLen)
    })
    yield cost
  } while (cursor !== 0)
  return rows
}

/** Copies a range of a list or a sorted set. */
function* copyRange(key: LockedKey, first: number, count: number): Steps<Rows> {
  const {memory, types} = key.effects.keyspace
  const rows = new Rows(count)
  while (rows.count < count) {
    const node = key.find()
    const {count: done, bytes} = rows
    const portion = Math.min(PORTION, count - done)
    if (typeOf(memory, node) === TYPE_LIST) {
      const {cursor} = types.lists
      cursor.seek(node, first + done)
      do rows.add(cursor.at.bytes, cursor.at.valueOff, cursor.at.valueLen)
      while (rows.count < done + portion && rows.bytes < bytes + PORTION_BYTES && cursor.forward())
    } else types.sortedSets.walk(node, first + done, portion, 1, (member, off, len) => rows.add(member, off, len))
    yield portion + costOf(rows.bytes - bytes)
  }
  return rows
}

/**
 * Elements are compared by a number, then by a text. With ALPHA the number only puts those first that have no weight.
 * The order may end after the first `wanted`.
 */
function* orderOf(elements: Rows, {by, isAlpha, isDescending}: SortOptions, wanted: number): Steps<Uint32Array | null> {
  const {count} = elements
  const numbers = new Float64Array(count)
  const texts = isAlpha && by !== null ? new Rows(count) : elements
  const weigh = (i: number): number => {
    if (by === null && !Number.isNaN((numbers[i] = elements.plainNumber(i)))) return COMPARE_COST
    const element = elements.get(i)
    const weight = by === null ? element : by.valueFor(element)
    if (weight !== null) numbers[i] = isAlpha ? 1 : numberOf(weight)
    if (isAlpha) texts.add(weight ?? NOTHING, 0, weight?.length ?? 0)
    return costOf(element.length) + (by === null ? 0 : costOf(by.bytes + (weight?.length ?? 0)))
  }
  for (let i = 0; i < count && (by !== null || !isAlpha);) {
    let cost = 0
    for (; i < count && cost < PORTION; i++) {
      cost += weigh(i)
      if (Number.isNaN(numbers[i])) return null
    }
    yield cost
  }
  const sign = isDescending ? -1 : 1
  const compare = (a: number, b: number): number =>
    sign * (numbers[a] === numbers[b] ? texts.compare(a, b) : numbers[a]! - numbers[b]!)
  return yield* sortFirst(wanted, count, compare, COMPARE_COST + texts.bytes / count / COMPARED_BYTES_PER_COST)
}

/** Parses a weight as strtod does. NaN if it is not a number, or is too large or too small for a double. */
function numberOf(weight: Buffer): number {
  const text = weight.toString('latin1', 0, NUMBER_BYTES_MAX)
  const number = limitOf(text)
  const isExtreme = !Number.isFinite(number) || Math.abs(number) < NORMAL_MIN
  return isExtreme && /^[^ep\0]*[1-9]/i.test(text) ? Number.NaN : number
}
