/**
 * The fault budget limits faults to those that the cluster promises to survive. Data loss within the budget is the
 * cluster's fault. Without a budget it would be the tester's.
 *
 * The promise is that no acknowledged write is lost while one in-sync copy of its bucket keeps its memory and a
 * majority of voters agrees on the map. So a process may lose its memory if each of its buckets has another in-sync
 * copy at a *calm* place: one that is up, undisturbed, and connected to every other calm place. The connection matters,
 * because an unreachable copy is about to be removed from the in-sync set, and that entry may commit just as the other
 * copy dies. The same applies for a while after a disturbance ends. The victim must be calm too, because a paused or
 * partitioned master may have such an entry in flight.
 *
 * This file is pure: the driver gathers the facts, and these functions judge them.
 */

export interface BudgetFacts {
  /**
   * The place of the master of each bucket that holds one of the clients' databases. Absent if clients use no
   * databases.
   */
  readonly databaseMasters?: ReadonlyMap<number, string>
  /** The running nodes, including the data-log node, whose processes have no fault. */
  readonly up: readonly string[]
  /** The links that have a fault, or had one a moment ago. The direction does not matter. */
  readonly disturbed: readonly (readonly [string, string])[]
  /** The leader's place, or null if no leader is known. */
  readonly leader: string | null
  /** The voters' places. A voter that has no place, or no longer has one, is ''. */
  readonly voters: readonly string[]
  /**
   * The places of the in-sync copies, once for each distinct set. A member without a place is ''. If a bucket has no
   * in-sync copy, the list must include an empty set.
   */
  readonly copySets: readonly (readonly string[])[]
  /** True if a member is down, is leaving or no longer has a place. No disk may be wiped meanwhile. */
  readonly hasLeftovers: boolean
}

/** Returns places that are up and can all reach each other. It drops the place with the most disturbed links first. */
export function calmPlaces({up, disturbed}: Pick<BudgetFacts, 'up' | 'disturbed'>): ReadonlySet<string> {
  const calm = new Set(up)
  for (;;) {
    const counts = new Map<string, number>()
    for (const [a, b] of disturbed) {
      if (a === b || !calm.has(a) || !calm.has(b)) continue
      for (const name of [a, b]) counts.set(name, (counts.get(name) ?? 0) + 1)
    }
    const [worst] = [...counts].sort(([nameA, a], [nameB, b]) => b - a || (nameA < nameB ? 1 : -1))
    if (!worst) return calm
    calm.delete(worst[0])
  }
}

/** Why the victim must not lose its memory now (`losesDisk`: and its disk), or null if it may. */
export function whyNotLose(facts: BudgetFacts, victim: string, losesDisk: boolean): string | null {
  const calm = calmPlaces(facts)
  if (!calm.has(victim)) return `${victim} is disturbed`
  if (facts.leader === null || !calm.has(facts.leader)) return 'there is no leader that all can hear'
  if (losesDisk && facts.hasLeftovers) return 'the membership is changing'
  if (!keepsMajority(facts.voters, calm, victim)) return 'no majority of voters would be left'
  const rest = new Set(calm)
  rest.delete(victim)
  for (const copies of facts.copySets) {
    if (copies.length === 0) return 'some buckets are lost already'
    if (copies.includes(victim) && !copies.some((name) => rest.has(name)))
      return `some buckets have no other calm copy than that of ${victim}`
  }
  return null
}

/**
 * Returns why these places must not be stopped or paused now, or null if they may. Their absence loses no data, but a
 * majority of voters must remain.
 */
export function whyNotAway(facts: Pick<BudgetFacts, 'up' | 'voters'>, away: readonly string[]): string | null {
  const left = new Set(facts.up)
  for (const name of away) left.delete(name)
  if (!keepsMajority(facts.voters, left, '')) return 'no majority of voters would be left'
  return null
}

function keepsMajority(voters: readonly string[], alive: ReadonlySet<string>, victim: string): boolean {
  // A learner may be promoted to voter before its death is noticed, so count it as a lost voter.
  const size = voters.includes(victim) || victim === '' ? voters.length : voters.length + 1
  const kept = voters.filter((name) => name !== victim && alive.has(name)).length
  return kept * 2 > size
}
