/**
 * Checks that the nodes' wall clocks agree. Keys expire by their master's clock, so they expire early if a node whose clock is ahead takes over. etcd warns of
 * the same difference.
 */
import {memberName, type MemberState} from '../cluster/cluster-state.ts'
import {shellAddress} from '../output/shell-quote.ts'
import {isError, isList, replyText} from '../../client/protocol/reply.ts'
import type {Connection} from '../../client/connection/connection.ts'
import type {Problem} from './problem.ts'

const APART_MS_MAX = 1_000

/** A node's clock against that of whoever asked it. */
export interface ClockReading {
  readonly aheadMs: number
  /** It may be so much more or less: half of the time that the answer took. */
  readonly errorMs: number
}

export interface Clocked {
  readonly member: MemberState
  readonly clock?: ClockReading
}

/** Undefined if the node does not tell. Errors: those of `Connection.send`. */
export async function readClock(connection: Connection): Promise<ClockReading | undefined> {
  const sentMs = Date.now()
  const reply = await connection.send(['TIME'])
  const takenMs = Date.now() - sentMs
  if (isError(reply) || !isList(reply)) return undefined
  const [seconds, microseconds] = reply.map((part) => Number(replyText(part)))
  const unixMs = seconds! * 1000 + microseconds! / 1000
  return Number.isFinite(unixMs) ? {aheadMs: unixMs - sentMs - takenMs / 2, errorMs: takenMs / 2} : undefined
}

/** No two of these clocks are further apart, ms. */
export function clocksApartMs(clocks: readonly ClockReading[]): number {
  if (clocks.length < 2) return 0
  const latest = Math.max(...clocks.map(({aheadMs, errorMs}) => aheadMs + errorMs))
  return latest - Math.min(...clocks.map(({aheadMs, errorMs}) => aheadMs - errorMs))
}

/** Those whose clocks are certainly more than a second from the one in the middle. */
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
