/** Set commands that return, count or store unions, intersections and differences. Long ones run as jobs (jobs-combine.ts). */
import {isKeyTooLong} from '../../execution/command/access.ts'
import {ERR_SYNTAX} from '../../execution/context.ts'
import {CombinedSets, DIFFERENCE, INTERSECTION, UNION} from '../../storage/types/set/combined-sets.ts'
import {CountJob, GiveJob, StoreJob} from './jobs-combine.ts'
import {isSetOrNone} from './set-access.ts'
import type {Source} from '../../storage/types/set/combined-sets.ts'
import type {Context} from '../../execution/context.ts'

/** What takes less is done at once. */
const DIRECT_COST_MAX = 1000
const MINUS = 45

export function sunion(c: Context): void {
  give(c, UNION)
}

export function sinter(c: Context): void {
  give(c, INTERSECTION)
}

export function sdiff(c: Context): void {
  give(c, DIFFERENCE)
}

export function sunionstore(c: Context): void {
  store(c, UNION, 'sunionstore')
}

export function sinterstore(c: Context): void {
  store(c, INTERSECTION, 'sinterstore')
}

export function sdiffstore(c: Context): void {
  store(c, DIFFERENCE, 'sdiffstore')
}

/** The sets that are these arguments; null (and the error is written) if one of them is something else. */
function openSources(c: Context, first: number, last: number): Source[] | null {
  const sources: Source[] = []
  for (let i = first; i <= last; i++) {
    const node = c.lookupRead(i)
    if (!isSetOrNone(c, node)) return null
    sources.push({key: c.copy(i), hash: c.hash, node, foundIn: 0, count: node === 0 ? 0 : c.types.sets.count(node)})
  }
  return sources
}

function give(c: Context, how: number): void {
  const sources = openSources(c, 1, c.argc - 1)
  if (sources === null) return
  const sets = new CombinedSets(c.keyspace, c.bucket, how, sources, null)
  if (sets.cost > DIRECT_COST_MAX) return c.engine.startJob(c, new GiveJob(c, sets))
  const found: Buffer[] = []
  sets.step(Infinity, ({part, partOff, partLen}) => found.push(part.subarray(partOff, partOff + partLen)))
  // As in Redis, integers alone come in their order.
  if (how === UNION && sources.length > 1 && sources.every((source) => hasIntegers(c, source))) found.sort(byInteger)
  c.out.set(found.length)
  for (const member of found) c.out.bulkBuffer(member)
  sets.drop()
}

function hasIntegers(c: Context, {node}: Source): boolean {
  return node === 0 || c.types.of(node).encoding(node) === 'intset'
}

function byInteger(a: Buffer, b: Buffer): number {
  const [isNegative, isOtherNegative] = [a[0] === MINUS, b[0] === MINUS]
  if (isNegative !== isOtherNegative) return isNegative ? -1 : 1
  const order = a.length - b.length || a.compare(b)
  return isNegative ? -order : order
}

function store(c: Context, how: number, event: string): void {
  if (isKeyTooLong(c, 1)) return
  const sources = openSources(c, 2, c.argc - 1)
  if (sources !== null) c.engine.startJob(c, new StoreJob(c, how, sources, event))
}

export function sintercard(c: Context): void {
  const keys = c.int64(1)
  if (keys === null || keys < 1n) return c.fail('ERR numkeys should be greater than 0')
  if (keys > c.argc - 2) return c.fail("ERR Number of keys can't be greater than number of args")
  const last = 1 + Number(keys)
  let limit = 0
  for (let i = last + 1; i < c.argc; i += 2) {
    if (!c.is(i, 'LIMIT') || i + 1 >= c.argc) return c.fail(ERR_SYNTAX)
    const wanted = c.int64(i + 1)
    if (wanted === null || wanted < 0n) return c.fail("ERR LIMIT can't be negative")
    limit = Number(wanted)
  }
  const sources = openSources(c, 2, last)
  if (sources === null) return
  const sets = new CombinedSets(c.keyspace, c.bucket, INTERSECTION, sources, null)
  c.engine.startJob(c, new CountJob(c, sets, limit))
}
