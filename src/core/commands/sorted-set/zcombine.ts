/**
 * Sorted sets: ZUNION ZINTER ZDIFF, their STORE forms, and ZINTERCARD. All are jobs, whose first step is enough for
 * most.
 */
import {ERR_NOT_INTEGER, ERR_SYNTAX, ERR_WRONG_TYPE} from '../../execution/context.ts'
import {isKeyTooLong} from '../shared/arguments.ts'
import {TYPE_SET, TYPE_SORTED_SET, typeOf} from '../../storage/keyspace/node.ts'
import {CombinedMembers, DIFFERENCE, INTERSECTION, MAX, MIN, SUM, TALLY, UNION} from './combine.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {giveRanks, rangeFormat} from './jobs-range.ts'
import {startStore} from './jobs-store.ts'
import {scoreArgument} from './score.ts'
import type {Context} from '../../execution/context.ts'
import type {JobContext, ReplyHead, Steps} from '../../execution/running/generator-job.ts'
import type {Aggregate, Operation} from './combine.ts'

const AGGREGATES: readonly Aggregate[] = [SUM, MIN, MAX, TALLY]

interface Options {
  weights: number[] | null
  aggregate: Aggregate
  hasScores: boolean
  limit: number
}

/** The purposes of a command: to return, store or count the members. */
const GIVE = 0
const STORE = 1
const COUNT = 2

function combiner(operation: Operation, purpose: number): (c: Context) => void {
  return (c) => combine(c, operation, purpose)
}

export const zunion = combiner(UNION, GIVE)
export const zinter = combiner(INTERSECTION, GIVE)
export const zdiff = combiner(DIFFERENCE, GIVE)
export const zunionstore = combiner(UNION, STORE)
export const zinterstore = combiner(INTERSECTION, STORE)
export const zdiffstore = combiner(DIFFERENCE, STORE)
export const zintercard = combiner(INTERSECTION, COUNT)

function combine(c: Context, operation: Operation, purpose: number): void {
  const at = purpose === STORE ? 2 : 1
  const count = c.int64(at)
  if (count === null) return c.fail(ERR_NOT_INTEGER)
  if (count < 1n) return c.fail(`ERR at least 1 input key is needed for '${c.command.fullName}' command`)
  if (count > c.argc - at - 1) return c.fail(ERR_SYNTAX)
  const first = at + 1
  const keys = Number(count)
  if (!areSets(c, first, keys)) return
  const options = readOptions(c, first, keys, operation, purpose)
  if (options === null || (purpose === STORE && isKeyTooLong(c, 1))) return
  const {weights, aggregate, hasScores, limit} = options
  const members = new CombinedMembers(c, {operation, first, count: keys, weights, aggregate, limit})
  if (purpose === STORE) return startStore(c, 1, (_job, set) => members.fill(set), c.command.spec.name)
  if (purpose === COUNT) return startSteps(c, {isReadOnly: true}, () => countMembers(members))
  const name = new LockedKey(c, first)
  startSteps(c, {isReadOnly: true}, (job) => giveMembers(job, name, members, hasScores))
}

function* countMembers(members: CombinedMembers): Steps<ReplyHead> {
  yield* members.fill(0)
  return (out) => out.integer(members.taken)
}

/** Sorts the members in a temporary set, which needs a name but is in no index. */
function* giveMembers(job: JobContext, name: LockedKey, members: CombinedMembers, hasScores: boolean): Steps {
  const {keyspace} = name.effects
  const {sortedSets} = keyspace.types
  const set = sortedSets.large.make(name.change)
  try {
    yield* members.fill(set)
    const all = {rank: 0, count: sortedSets.count(set), step: 1}
    yield* giveRanks(job, sortedSets, {find: () => set}, all, rangeFormat(hasScores))
  } finally {
    keyspace.dropDetached(set)
  }
}

/**
 * False (and the error is written) if a key is neither a sorted set nor a set. The lookups also expire the keys that
 * are due.
 */
function areSets(c: Context, first: number, count: number): boolean {
  for (let i = first; i < first + count; i++) {
    const node = c.lookupRead(i)
    const type = node === 0 ? TYPE_SORTED_SET : typeOf(c.keyspace.memory, node)
    if (type === TYPE_SORTED_SET || type === TYPE_SET) continue
    c.fail(ERR_WRONG_TYPE)
    return false
  }
  return true
}

function readOptions(c: Context, first: number, keys: number, operation: Operation, purpose: number): Options | null {
  const options: Options = {weights: null, aggregate: SUM, hasScores: false, limit: Infinity}
  const isWeighed = operation !== DIFFERENCE && purpose !== COUNT
  for (let i = first + keys; i < c.argc; i++) {
    const left = c.argc - i - 1
    if (isWeighed && left >= keys && c.is(i, 'WEIGHTS')) {
      options.weights = readWeights(c, i + 1, keys)
      if (options.weights === null) return null
      i += keys
    } else if (isWeighed && left >= 1 && c.is(i, 'AGGREGATE')) {
      i++
      const aggregate = AGGREGATES.find((word) => c.is(i, word))
      if (aggregate === undefined) return refuse(c, ERR_SYNTAX)
      options.aggregate = aggregate
    } else if (purpose === GIVE && c.is(i, 'WITHSCORES')) options.hasScores = true
    else if (purpose === COUNT && left >= 1 && c.is(i, 'LIMIT')) {
      const limit = c.int64(++i)
      if (limit === null || limit < 0n) return refuse(c, "ERR LIMIT can't be negative")
      options.limit = limit === 0n ? Infinity : Number(limit)
    } else return refuse(c, ERR_SYNTAX)
  }
  return options
}

function readWeights(c: Context, first: number, count: number): number[] | null {
  const weights: number[] = []
  for (let i = first; i < first + count; i++) {
    const weight = scoreArgument(c, i, 'ERR weight value is not a float')
    if (Number.isNaN(weight)) return null
    weights.push(weight)
  }
  return weights
}

function refuse(c: Context, error: string): null {
  c.fail(error)
  return null
}
