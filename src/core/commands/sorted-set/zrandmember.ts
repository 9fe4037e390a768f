/** ZRANDMEMBER: random members, each with the same probability. A positive count returns distinct members, and a negative count allows repeats. */
import {INT64_MAX} from '../../../base/numbers.ts'
import {REQUEST_ARGS_MAX} from '../../../constants.ts'
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../execution/context.ts'
import {beginMembers, countOf, openSetToRead, replyMember} from './access.ts'
import {DrawJob, PickJob, SampleJob} from './jobs-random.ts'
import type {Context} from '../../execution/context.ts'

const ERR_RANGE = 'ERR value is out of range'
/** Members that may repeat, in one reply; Redis goes on until memory is gone. */
const REPEATED_MAX = REQUEST_ARGS_MAX
/** So many different members are drawn at most, and only if the set has so many times more; else it is walked. */
const DRAWN_MAX = 1000
const DRAWN_SHARE = 3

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
  const wanted = Math.abs(Number(count))
  const isFew = wanted <= DRAWN_MAX && wanted * DRAWN_SHARE <= countOf(c)
  const Job = count < 0n ? PickJob : isFew ? DrawJob : SampleJob
  c.engine.startJob(c, new Job(c, wanted, hasScores))
}

function giveOne(c: Context): void {
  if (!openSetToRead(c)) return
  if (c.node === 0) return c.out.null()
  const rank = Math.floor(c.engine.chance() * countOf(c))
  c.types.sortedSets.walk(c.node, rank, 1, 1, (bytes, off, len, score) => {
    replyMember(c.out, bytes, off, len, score, false)
  })
}
