/** The commands that create a Bloom filter and add to it. */
import {mayGrow, newHead, withNextLayer, type BloomHead} from '../../../rdb/bloom-head.ts'
import {OP_PART_SET} from '../../../record/op.ts'
import {EVENT_MODULE} from '../../storage/changes/events.ts'
import {ERR_NOT_FOUND, isFarOverLimit, openFilter, probe, storeHead, headRefusal} from './bloom-access.ts'
import {ERR_OUT_OF_MEMORY, ERR_SYNTAX, type Context} from '../../execution/context.ts'
import {runItems, type ItemResult} from './many-items.ts'

/** An add counts as at least this many bits, because its items may also add many layers. */
const BITS_PER_ITEM_MIN = 20
const EXPANSION_MAX = 32_768
const DECIMAL = /^[-+]?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?$/i

interface Options {
  capacity: number
  error: number
  expansion: number
  isFixed: boolean
}

const DEFAULTS: Readonly<Options> = {capacity: 100, error: 0.01, expansion: 2, isFixed: false}
const DEFAULT_HEAD = headOf(DEFAULTS)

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
  const error = c.node === 0 ? storeHead(c, headOf(options)) : 'ERR item exists'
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

function headOf({capacity, error, expansion, isFixed}: Options): BloomHead {
  return newHead(capacity, error, expansion, isFixed || expansion === 0)
}

export function add(c: Context): void {
  if (!openFilter(c, c.lookup(1))) return
  // Most adds are one record, which needs no group.
  const isGroup = c.node === 0 || probe.isFull
  if (isGroup) c.effects.beginGroup()
  const result = addItem(c, 2, DEFAULT_HEAD)
  if (isGroup) c.effects.endGroup()
  if (typeof result === 'string') return c.fail(result)
  if (result) c.notify(EVENT_MODULE, 'bf.add')
  c.out.boolean(result)
}

/** True if the item is new, false if the filter has it, or else the error. */
function addItem(c: Context, i: number, ofNewFilter: BloomHead): ItemResult {
  if (c.node === 0) return storeHead(c, ofNewFilter) ?? addItem(c, i, ofNewFilter)
  if (probe.has(c, i, true)) return false
  if (isFarOverLimit(c)) return ERR_OUT_OF_MEMORY
  if (!probe.isFull) {
    c.effects.apply(probe.aimAtItem(c.changeOf(1, c.node, OP_PART_SET)))
    return true
  }
  const head = c.types.filters.head(c.node)!
  return mayGrow(head) ? (storeHead(c, withNextLayer(head)) ?? addItem(c, i, head)) : 'ERR non scaling filter is full'
}

export function madd(c: Context): void {
  addItems(c, 2, DEFAULT_HEAD)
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
  addItems(c, i + 1, creates ? headOf(options) : null)
}

/** Adds the arguments from `first` on. Without a head a missing filter is an error. */
function addItems(c: Context, first: number, head: BloomHead | null): void {
  if (!openFilter(c, c.lookup(1))) return
  const error = c.node !== 0 ? null : head === null ? ERR_NOT_FOUND : headRefusal(c, head)
  if (error !== null) return c.fail(error)
  const bitsPerItem = c.node === 0 ? head!.layers[0]!.hashes : probe.bitsPerItem
  runItems(c, {
    first,
    adds: true,
    bitsPerItem: Math.max(bitsPerItem, BITS_PER_ITEM_MIN),
    each: (own, i) => addItem(own, i, head!),
  })
}
