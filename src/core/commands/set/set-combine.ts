/**
 * Set commands that return, count or store unions, intersections and differences. All but short ones that return their
 * result run as jobs.
 */
import {isKeyTooLong} from '../shared/arguments.ts'
import {ERR_SYNTAX} from '../../execution/context.ts'
import {CombinedSets, DIFFERENCE, INTERSECTION, UNION} from '../../storage/types/set/combined-sets.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {EVENT_GENERIC, EVENT_SET} from '../../storage/changes/events.ts'
import {NO_EXPIRY} from '../../storage/keyspace/node.ts'
import {storeLarge, storeSmall} from '../shared/long-change.ts'
import {walkParts} from '../shared/walk-parts.ts'
import {isSetOrNone} from './set-access.ts'
import type {Source} from '../../storage/types/set/combined-sets.ts'
import type {Context} from '../../execution/context.ts'
import type {JobContext, ReplyHead, Steps} from '../../execution/running/generator-job.ts'
import type {PartVisitor} from '../../storage/types/type.ts'

/** Up to this cost, the command runs at once instead of as a job. */
const DIRECT_COST_MAX = 1000
/**
 * Up to this many members are stored one by one, which packs them. With more, the large set that was built becomes the
 * value.
 */
const PACKED_MAX = 512
const RECORD_COST = 0.5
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
  const sets = new CombinedSets(c, how, sources, null)
  if (sets.cost > DIRECT_COST_MAX) return startSteps(c, {isReadOnly: !sets.isKeeping}, (job) => giveMany(job, sets))
  const found: Buffer[] = []
  sets.step(Infinity, ({part, partOff, partLen}) => found.push(part.subarray(partOff, partOff + partLen)))
  // As in Redis, a union of intsets is returned in numeric order.
  if (how === UNION && sources.length > 1 && sources.every((source) => hasIntegers(c, source))) found.sort(byInteger)
  c.out.set(found.length)
  for (const member of found) c.out.bulkBuffer(member)
  sets.drop()
}

function* giveMany(job: JobContext, sets: CombinedSets): Steps<ReplyHead> {
  const {long, out} = job
  let count = 0
  const give: PartVisitor = ({part, partOff, partLen}) => {
    count++
    out.bulk(part, partOff, partLen)
    long.flush()
  }
  try {
    while (!sets.isDone) yield sets.step(job.left, give)
  } finally {
    sets.drop()
  }
  return (head) => head.set(count)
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
  if (sources === null) return
  const key = new LockedKey(c, 1)
  const sets = new CombinedSets(c, how, sources, key.change)
  startSteps(c, {isReadOnly: false}, (job) => storeFound(job, key, sets, event))
}

function* storeFound(job: JobContext, key: LockedKey, sets: CombinedSets, event: string): Steps<ReplyHead> {
  const {effects, change} = key
  const store = effects.keyspace.types.sets
  let count = 0
  const countOne = (): void => void count++
  try {
    while (!sets.isDone) yield sets.step(job.left, countOne)
    const wasThere = key.find() !== 0
    if (count <= PACKED_MAX) storeSmall(key, NO_EXPIRY, (add) => count > 0 && store.each(sets.found, change, add))
    else {
      const value = sets.takeFound()
      const records = walkParts(job, store, {find: () => value}, change, (member) => {
        job.spend(RECORD_COST)
        effects.record(member)
      })
      yield* storeLarge(key, value, NO_EXPIRY, records)
    }
    if (count > 0) key.notify(EVENT_SET, event)
    else if (wasThere) key.notify(EVENT_GENERIC, 'del')
  } finally {
    sets.drop()
  }
  return (out) => out.integer(count)
}

export const sintercard = (c: Context): void => countOnly(c, INTERSECTION)
export const sunioncard = (c: Context): void => countOnly(c, UNION)
export const sdiffcard = (c: Context): void => countOnly(c, DIFFERENCE)

/** SUNIONCARD counts exactly, even with APPROX. */
function countOnly(c: Context, how: number): void {
  const keys = c.int64(1)
  if (keys === null || keys < 1n) return c.fail('ERR numkeys should be greater than 0')
  if (keys > c.argc - 2) return c.fail("ERR Number of keys can't be greater than number of args")
  const last = 1 + Number(keys)
  let limit = 0
  for (let i = last + 1; i < c.argc; i++) {
    if (how === UNION && c.is(i, 'APPROX')) continue
    if (!c.is(i, 'LIMIT') || i + 1 >= c.argc) return c.fail(ERR_SYNTAX)
    const wanted = c.int64(++i)
    if (wanted === null || wanted < 0n) return c.fail("ERR LIMIT can't be negative")
    limit = Number(wanted)
  }
  const sources = openSources(c, 2, last)
  if (sources === null) return
  const sets = new CombinedSets(c, how, sources, null)
  startSteps(c, {isReadOnly: !sets.isKeeping}, (job) => countMembers(job, sets, limit))
}

/** A `limit` of 0 means no limit. */
function* countMembers(job: JobContext, sets: CombinedSets, limit: number): Steps<ReplyHead> {
  let count = 0
  const countOne = (): void => {
    if (++count === limit) sets.stop()
  }
  try {
    while (!sets.isDone) yield sets.step(job.left, countOne)
  } finally {
    sets.drop()
  }
  return (out) => out.integer(count)
}
