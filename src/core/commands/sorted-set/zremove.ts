/** Sorted set commands that delete members: ZREM, ZREMRANGEBYRANK and related commands. */
import {countOf, deleteMember, findMember, notifyDeleted, openSet} from './access.ts'
import {startRemove} from './jobs-remove.ts'
import {BY_LEX, BY_RANK, BY_SCORE, ranksOf, readLimits} from './range.ts'
import type {Context} from '../../execution/context.ts'
import type {Ranks} from './range.ts'

/** More members are deleted by a job. No packed set has this many. */
export const DIRECT_MAX = 512

interface Taken {
  readonly name: Buffer
  readonly score: number
}

export function zrem(c: Context): void {
  if (!openSet(c)) return
  const {buf, off, len} = c.request
  let deleted = 0
  c.effects.beginGroup()
  for (let i = 2; i < c.argc; i++) {
    if (!findMember(c, i)) continue
    deleteMember(c, 1, buf, off[i]!, len[i]!)
    deleted++
  }
  c.effects.endGroup()
  if (deleted > 0) notifyDeleted(c, 'zrem')
  c.out.integer(deleted)
}

export function zremrangebyrank(c: Context): void {
  removeRange(c, BY_RANK, 'zremrangebyrank')
}

export function zremrangebyscore(c: Context): void {
  removeRange(c, BY_SCORE, 'zremrangebyscore')
}

export function zremrangebylex(c: Context): void {
  removeRange(c, BY_LEX, 'zremrangebylex')
}

function removeRange(c: Context, by: number, event: string): void {
  const range = readLimits(c, 2, by)
  if (range === null || !openSet(c)) return
  const ranks = ranksOf(c, range)
  const {count} = ranks
  if (count > DIRECT_MAX) return startRemove(c, 1, ranks, event)
  if (count > 0) {
    take(c, 1, ranks)
    notifyDeleted(c, event)
  }
  c.out.integer(count)
}

/** Deletes these members of the set that is key argument `i` and was opened last, and gives them back. */
export function take(c: Context, i: number, {rank, count, step}: Ranks): Taken[] {
  const taken: Taken[] = []
  c.types.sortedSets.walk(c.node, rank, count, step, (bytes, off, len, score) => {
    taken.push({name: Buffer.from(bytes.subarray(off, off + len)), score})
  })
  if (count === countOf(c)) {
    c.effects.delete(c.bucket, c.node)
    c.node = 0
    return taken
  }
  c.effects.beginGroup()
  for (const {name} of taken) deleteMember(c, i, name, 0, name.length)
  c.effects.endGroup()
  return taken
}
