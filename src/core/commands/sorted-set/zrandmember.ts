/**
 * ZRANDMEMBER: random members, each with the same probability. A positive count returns distinct members, and a
 * negative count allows repeats.
 */
import {INT64_MAX} from '../../../base/numbers.ts'
import {REQUEST_ARGS_MAX} from '../../../constants.ts'
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../execution/context.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {beginMembers, countOf, openSetToRead, replyMember} from './access.ts'
import type {Context} from '../../execution/context.ts'
import type {DataPort} from '../../execution/ports.ts'
import type {JobContext, Steps} from '../../execution/running/generator-job.ts'
import type {MemberVisitor} from '../../storage/types/sorted-set/member-record.ts'

const ERR_RANGE = 'ERR value is out of range'
/** The largest negative count that is accepted. Redis has no limit, and goes on until it runs out of memory. */
const REPEATED_MAX = REQUEST_ARGS_MAX
/**
 * Distinct members are drawn at random only up to DRAWN_MAX, and only if the set has DRAWN_SHARE times as many.
 * Otherwise the set is walked.
 */
const DRAWN_MAX = 1000
const DRAWN_SHARE = 3
/** The costs of finding a member by its rank, and of skipping one. */
const PICK_COST = 5
const PASS_COST = 0.1

export function zrandmember(c: Context): void {
  if (c.argc === 2) return giveOne(c)
  const count = c.int64(2)
  if (count === null) return c.fail(ERR_NOT_INTEGER)
  if (count < -INT64_MAX) return c.fail(`${ERR_RANGE}, value must between -${INT64_MAX} and ${INT64_MAX}`)
  if (c.argc > 4 || (c.argc === 4 && !c.is(3, 'WITHSCORES'))) return c.fail(ERR_SYNTAX)
  const hasScores = c.argc === 4
  if (hasScores && (count > INT64_MAX / 2n || count < -INT64_MAX / 2n)) return c.fail(ERR_RANGE)
  if (!openSetToRead(c)) return
  if (c.node === 0 || count === 0n) return beginMembers(c.out, 0, hasScores)
  if (count < -REPEATED_MAX) return c.fail(ERR_RANGE)
  const [key, engine] = [new LockedKey(c, 1), c.engine]
  startSteps(c, {isReadOnly: true}, (job) => giveMany(job, engine, key, Number(count), hasScores))
}

function giveMany(job: JobContext, engine: DataPort, key: LockedKey, count: number, hasScores: boolean): Steps {
  const {long, out} = job
  const {sortedSets} = engine.keyspace.types
  const all = sortedSets.count(key.find())
  let left = count < 0 ? -count : Math.min(count, all)
  const isSampled = count > DRAWN_MAX || count * DRAWN_SHARE > all
  const drawn = count < 0 || isSampled ? null : new Set<number>()
  let passed = 0
  /** -1: this try gave no member. */
  const nextRank = (): number => {
    if (isSampled) {
      // Each is taken with the chance that leaves exactly enough (Knuth, The Art of Computer Programming 2, algorithm
      // S).
      job.spend(PASS_COST)
      const rank = passed++
      return engine.chance() * (all - rank) < left ? rank : -1
    }
    const rank = Math.floor(engine.chance() * all)
    if (drawn?.has(rank)) return -1
    drawn?.add(rank)
    return rank
  }
  const give: MemberVisitor = (bytes, off, len, score) => replyMember(out, bytes, off, len, score, hasScores)
  beginMembers(out, left, hasScores)
  return job.repeat(key, (node) => {
    const rank = nextRank()
    if (rank < 0) return true
    sortedSets.walk(node, rank, 1, 1, give)
    long.flush()
    job.spend(PICK_COST)
    return --left > 0
  })
}

function giveOne(c: Context): void {
  if (!openSetToRead(c)) return
  if (c.node === 0) return c.out.null()
  const rank = Math.floor(c.engine.chance() * countOf(c))
  c.types.sortedSets.walk(c.node, rank, 1, 1, (bytes, off, len, score) => {
    replyMember(c.out, bytes, off, len, score, false)
  })
}
