/** The commands that create a Bloom filter and add to it. */
import {mayGrow, newHead, withNextLayer} from '../../../rdb/bloom-head.ts'
import {OP_PART_SET} from '../../../record/op.ts'
import {EVENT_MODULE} from '../../storage/changes/events.ts'
import {ERR_NOT_FOUND, openFilter, probe, storeHead} from './bloom-access.ts'
import {ERR_SYNTAX, type Context} from '../../execution/context.ts'

const EXPANSION_MAX = 32_768
const DECIMAL = /^[-+]?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?$/i

interface Options {
  capacity: number
  error: number
  expansion: number
  isFixed: boolean
}

const DEFAULTS: Readonly<Options> = {capacity: 100, error: 0.01, expansion: 2, isFixed: false}

export function reserve(c: Context): void {
  if (c.argc > 7) return c.wrongArity()
  const options = {...DEFAULTS, error: rateAt(c, 2), capacity: c.index(3)}
  let expands = false
  for (let i = 4; i < c.argc; i++) {
    if (c.is(i, 'NONSCALING')) options.isFixed = true
    else if (!c.is(i, 'EXPANSION')) return c.fail(ERR_SYNTAX)
    else if (++i === c.argc) return c.fail('ERR no expansion')
    else expands = (options.expansion = c.index(i)) > 0
  }
  const problem = problemOf(options) ?? (expands && options.isFixed ? 'Nonscaling filters cannot expand' : null)
  if (problem !== null) return c.fail(problem)
  if (!openFilter(c, c.lookup(1))) return
  const error = c.node === 0 ? create(c, options) : 'ERR item exists'
  if (error !== null) return c.fail(error)
  c.notify(EVENT_MODULE, 'bf.reserve')
  c.out.ok()
}

function rateAt(c: Context, i: number): number {
  return c.request.len[i]! < 400 && DECIMAL.test(c.latin1(i)) ? Number(c.latin1(i)) : Number.NaN
}

function problemOf({capacity, error, expansion}: Options): string | null {
  if (Number.isNaN(error)) return 'ERR bad error rate'
  if (error <= 0 || error >= 1) return 'ERR (0 < error rate range < 1)'
  if (Number.isNaN(capacity)) return 'ERR bad capacity'
  if (capacity <= 0) return 'ERR (capacity should be larger than 0)'
  return expansion >= 0 && expansion <= EXPANSION_MAX
    ? null
    : `ERR bad expansion: it must be from 0 to ${EXPANSION_MAX}`
}

function create(c: Context, {capacity, error, expansion, isFixed}: Options): string | null {
  return storeHead(c, newHead(capacity, error, expansion, isFixed || expansion === 0))
}

export function add(c: Context): void {
  if (!openFilter(c, c.lookup(1))) return
  // Most adds are one record, which needs no group.
  const isGroup = c.node === 0 || probe.isFull
  if (isGroup) c.effects.beginGroup()
  const result = (c.node === 0 ? create(c, DEFAULTS) : null) ?? addItem(c, 2)
  if (isGroup) c.effects.endGroup()
  if (typeof result === 'string') return c.fail(result)
  if (result) c.notify(EVENT_MODULE, 'bf.add')
  c.out.boolean(result)
}

/** True if the item is new, false if the filter has it, or else the error. */
function addItem(c: Context, i: number): boolean | string {
  if (probe.has(c, i, true)) return false
  if (!probe.isFull) {
    c.effects.apply(probe.aimAtItem(c.changeOf(1, c.node, OP_PART_SET)))
    return true
  }
  const head = c.types.filters.head(c.node)!
  return mayGrow(head) ? (storeHead(c, withNextLayer(head)) ?? addItem(c, i)) : 'ERR non scaling filter is full'
}

export function madd(c: Context): void {
  addItems(c, 2, DEFAULTS)
}

export function insert(c: Context): void {
  const options = {...DEFAULTS}
  let creates = true
  let i = 2
  for (; i + 1 < c.argc && !c.is(i, 'ITEMS'); i++) {
    if (c.is(i, 'NOCREATE')) creates = false
    else if (c.is(i, 'NONSCALING')) options.isFixed = true
    else if (c.is(i, 'CAPACITY')) options.capacity = c.index(++i)
    else if (c.is(i, 'ERROR')) options.error = rateAt(c, ++i)
    else if (c.is(i, 'EXPANSION')) options.expansion = c.index(++i)
    else return c.fail('Unknown argument received')
  }
  if (i + 1 >= c.argc) return c.wrongArity()
  const problem = problemOf(options)
  if (problem !== null) return c.fail(problem)
  addItems(c, i + 1, creates ? options : null)
}

/** Adds the arguments from `first` on. As in Redis, the reply ends with the first error. */
function addItems(c: Context, first: number, ofNewFilter: Options | null): void {
  if (!openFilter(c, c.lookup(1))) return
  const results: (boolean | string)[] = []
  c.effects.beginParts(c.bucket)
  const error = c.node !== 0 ? null : ofNewFilter === null ? ERR_NOT_FOUND : create(c, ofNewFilter)
  for (let i = first; i < c.argc && error === null && typeof results.at(-1) !== 'string'; i++)
    results.push(addItem(c, i))
  c.effects.endParts()
  if (error !== null) return c.fail(error)
  if (results.includes(true)) c.notify(EVENT_MODULE, 'bf.add')
  c.out.array(results.length)
  for (const result of results) {
    if (typeof result === 'string') c.out.error(result)
    else c.out.boolean(result)
  }
}
