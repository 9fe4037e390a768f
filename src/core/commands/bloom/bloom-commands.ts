/** The commands of Bloom filters. They answer as RedisBloom 2.8 does; docs/json.md lists the differences. */
import {mayGrow, totalOf, type BloomHead} from '../../../rdb/bloom-head.ts'
import {withHandlers} from '../../execution/handlers.ts'
import {ERR_NOT_FOUND, isFilter, openFilter, probe} from './bloom-access.ts'
import {add, insert, madd, reserve} from './bloom-add.ts'
import {loadchunk, scandump} from './bloom-chunks.ts'
import {BLOOM_SPECS} from './bloom-specs.ts'
import {runItems} from './many-items.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'

/** The bytes that RedisBloom counts for a filter and for each layer, beside their bits. */
const FILTER_OVERHEAD_BYTES = 32
const LAYER_OVERHEAD_BYTES = 64

const FACTS: readonly (readonly [option: string, name: string, of: (head: BloomHead) => number | null])[] = [
  ['CAPACITY', 'Capacity', (head) => totalOf(head, 'capacity')],
  [
    'SIZE',
    'Size',
    (head) => FILTER_OVERHEAD_BYTES + LAYER_OVERHEAD_BYTES * head.layers.length + totalOf(head, 'bytes'),
  ],
  ['FILTERS', 'Number of filters', ({layers}) => layers.length],
  ['ITEMS', 'Number of items inserted', (head) => totalOf(head, 'items')],
  ['EXPANSION', 'Expansion rate', (head) => (mayGrow(head) ? head.expansion : null)],
]

/** As in Redis, a key of another type has no items. */
function openToProbe(c: Context): boolean {
  const node = c.lookupRead(1)
  return openFilter(c, isFilter(c, node) ? node : 0)
}

function hasItem(c: Context, i: number): boolean {
  return c.node !== 0 && probe.has(c, i, false)
}

function exists(c: Context): void {
  if (openToProbe(c)) c.out.boolean(hasItem(c, 2))
}

function mexists(c: Context): void {
  if (!openToProbe(c)) return
  runItems(c, {first: 2, adds: false, bitsPerItem: c.node === 0 ? 0 : probe.bitsPerItem, each: hasItem})
}

function card(c: Context): void {
  if (openFilter(c, c.lookupRead(1))) c.out.integer(c.node === 0 ? 0 : totalOf(c.types.filters.head(c.node)!, 'items'))
}

function info(c: Context): void {
  const {out, argc} = c
  if (argc > 3) return c.wrongArity()
  if (!openFilter(c, c.lookupRead(1))) return
  if (c.node === 0) return c.fail(ERR_NOT_FOUND)
  const head = c.types.filters.head(c.node)!
  const facts = FACTS.filter(([option]) => argc === 2 || c.is(2, option))
  if (facts.length === 0) return c.fail('Invalid information value')
  const hasNames = argc === 2 || out.proto === 3
  if (hasNames) out.map(facts.length)
  else out.array(1)
  for (const [, name, of] of facts) {
    const value = of(head)
    if (hasNames) out.simple(name)
    if (value === null) out.null()
    else out.integer(value)
  }
}

export const BLOOM_COMMANDS: readonly CommandSpec[] = withHandlers(BLOOM_SPECS, {
  'bf.reserve': reserve,
  'bf.add': add,
  'bf.madd': madd,
  'bf.insert': insert,
  'bf.exists': exists,
  'bf.mexists': mexists,
  'bf.card': card,
  'bf.info': info,
  'bf.scandump': scandump,
  'bf.loadchunk': loadchunk,
})
