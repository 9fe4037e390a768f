/**
 * Majorities, as arithmetic on lists. It imports nothing from Raft, so that each function can be checked against a
 * count by hand.
 */
import {assert} from '../../../base/assert.ts'

/** How many of `count` voters are a majority. */
export function majorityOf(count: number): number {
  assert(count > 0, 'nobody has no majority')
  return Math.floor(count / 2) + 1
}

/** Given one value for each voter, returns the largest value that a majority has reached. */
export function reachedByMajority(values: readonly number[]): number {
  const descending = [...values].sort((a, b) => b - a)
  return descending[majorityOf(values.length) - 1]!
}

/** The ids of the nodes that granted or refused their vote. */
export interface Ballot {
  readonly granted: Set<string>
  readonly refused: Set<string>
}

export type Outcome = 'won' | 'lost' | 'open'

/** Evaluates a ballot, and ignores answers from non-voters. It is `lost` once no majority is possible any more. */
export function outcomeOf(voters: readonly string[], {granted, refused}: Ballot): Outcome {
  const needed = majorityOf(voters.length)
  if (voters.filter((id) => granted.has(id)).length >= needed) return 'won'
  if (voters.filter((id) => !refused.has(id)).length < needed) return 'lost'
  return 'open'
}
