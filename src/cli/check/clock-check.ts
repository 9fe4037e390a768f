/**
 * Checks that the nodes' wall clocks agree. Keys expire by their master's clock, so they expire early if a node whose
 * clock is ahead takes over. etcd warns of the same difference.
 */
import {memberName} from '../../tools/cluster/cluster-state.ts'
import {shellAddress} from '../../tools/text/shell-quote.ts'
import type {Problem} from './problem.ts'
import type {ClockReading, Clocked} from '../../tools/cluster/witnesses.ts'

const APART_MS_MAX = 1_000

/** An upper bound on the difference between any two of these clocks, in ms. */
export function clocksApartMs(clocks: readonly ClockReading[]): number {
  if (clocks.length < 2) return 0
  const latest = Math.max(...clocks.map(({aheadMs, errorMs}) => aheadMs + errorMs))
  return latest - Math.min(...clocks.map(({aheadMs, errorMs}) => aheadMs - errorMs))
}

/** Reports the members whose clocks are certainly more than a second from the median. */
export function clockProblems(members: readonly Clocked[]): Problem[] {
  const clocks = members.flatMap(({member, clock}) => (clock ? [{member, ...clock}] : []))
  clocks.sort((a, b) => a.aheadMs - b.aheadMs)
  const middle = clocks[(clocks.length - 1) >> 1]
  if (!middle) return []
  return clocks.flatMap(({member, aheadMs, errorMs}): Problem[] => {
    const apartMs = aheadMs - middle.aheadMs
    if (Math.abs(apartMs) - errorMs - middle.errorMs <= APART_MS_MAX) return []
    const [way, when] = apartMs > 0 ? ['ahead of', 'earlier'] : ['behind', 'later']
    const far = `${(Math.abs(apartMs) / 1000).toFixed(1)} s`
    const text = `The clock of ${memberName(member)} is ${far} ${way} that of ${memberName(middle.member)}: keys expire that much ${when} there. Correct it.`
    return [{kind: 'clock', severity: 'risk', text, command: `kv exec --node ${shellAddress(member)} TIME`}]
  })
}
