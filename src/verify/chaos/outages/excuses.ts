/**
 * Decides whether the tester's own faults explain a client's trouble. causes.ts gives the periods that each fault may
 * disturb. This file says which causes count for which trouble on which port, and how much of it they must cover.
 *
 * OOM has no excuse: the tester's memory limits leave room for its clients, and the nodes could evict the filler.
 */
import {DATABASE_PATIENCE_MS} from '../../../constants.ts'
import {READS} from '../../workload/sender.ts'
import {CHAOS_WAIT_MS} from '../limits.ts'
import {cached} from './cached.ts'
import {BUSY_MASTER_MS, IN_TRANSIT_MS, periodsOn, withRecovery, type Cause} from './causes.ts'
import {EVERY_BUCKET, areLinked, momentsIn, sampleBuckets, type Moment, type Period, type Route} from './moments.ts'
import type {Trouble} from './trouble.ts'

/** A transaction through a proxy that has to connect first takes up to eight round trips. */
const LINK_CROSSINGS_MAX = 16
/** A node disconnects its subscribers within this time after the faults that may have cost them messages. */
const DOUBT_MS = 5_000
const NO_MASTER = /^(CLUSTERDOWN|ERR outcome unknown|LOADING|EXECABORT)/
/** A refused transaction is judged by its reason, if the reply names one. */
const DISCARDED = 'EXECABORT Transaction discarded because of: '

const OUTAGES: readonly Cause[] = ['no copy with a majority', 'the wait for a newer copy']
const OWN_NODE: readonly Cause[] = ["the client's node is not running", "a fault of the client's node"]
const PAUSES: readonly Cause[] = ['a failover', 'a busy master', 'a busy replica', 'a throttled link']

/** Not an excuse: a trouble that only a stall (stalls.ts) explains makes the run inconclusive. */
export const STALL = 'the machine was overloaded'

export type Excuse =
  | Cause
  | typeof STALL
  | 'a delayed link'
  | 'two nodes have failed'
  | 'the request outlived two masters'
  | 'the request outlived a busy master'
  | 'a read outlived two nodes'
  | 'an administrative command was in flight'

interface Case {
  readonly trouble: Trouble
  readonly moments: readonly Moment[]
  readonly periodsOf: (cause: Cause) => readonly Period[]
}

/**
 * Returns a function that gives a trouble's excuse, or null for a violation. That function caches its work, so it is
 * valid only until `moments` changes.
 */
export function excusesFrom(
  moments: readonly Moment[],
  stalls: readonly Period[],
): (trouble: Trouble) => Excuse | null {
  const periodsOnRoute = cached((route: string) => periodsOn(moments, JSON.parse(route) as Route))
  return (trouble) => {
    const {port, entries} = trouble
    const ofBuckets = bucketsOf(trouble, moments).map((bucket) =>
      periodsOnRoute(JSON.stringify({port, entries, bucket})),
    )
    const periodsOf = cached((cause: Cause) => ofBuckets.flatMap((periods) => periods(cause)))
    return excuseOf({trouble, moments, periodsOf}, stalls)
  }
}

function bucketsOf(trouble: Trouble, moments: readonly Moment[]): Route['bucket'][] {
  if (trouble.bucket !== EVERY_BUCKET) return [trouble.bucket]
  return [...new Set(momentsIn(moments, trouble).flatMap(({copiesOf}) => sampleBuckets(copiesOf)))]
}

function excuseOf({trouble, moments, periodsOf}: Case, stalls: readonly Period[]): Excuse | null {
  const excuse = judge({trouble, moments, periodsOf})
  if (excuse !== null) return excuse
  // A stall acts like a lost majority, and delays the recovery from every other cause.
  const withStalls = (cause: Cause): Period[] => {
    const own = periodsOf(cause)
    const isLike =
      cause === 'no copy with a majority' || (cause === "a fault of the client's node" && trouble.port !== 'proxy')
    return [...own, ...stalls.filter((stall) => isLike || own.some((one) => overlaps(one, stall))).map(withRecovery)]
  }
  return judge({trouble, moments, periodsOf: withStalls}) && STALL
}

function judge(c: Case): Excuse | null {
  const {kind, port, endedMs} = c.trouble
  const text = c.trouble.text.replace(DISCARDED, '')
  if (kind === 'wait') return excuseWait(c)
  if (kind === 'gap') return excuseGap(c)
  const doubt = kind === 'closed' && c.trouble.isSubscriber ? excuseSubscriber(c) : null
  if (doubt !== null) return doubt
  const end = {beganMs: endedMs, endedMs}
  const unsynced: Cause[] = port === 'proxy' ? [] : ['a master cannot sync']
  if (text.startsWith('MISCONF')) return causeIn(c, end, ['no copy has room on its disk'])
  const isRedirect = port === 'cluster' && text.startsWith('MOVED')
  if (kind === 'error' && !isRedirect && !NO_MASTER.test(text)) return null
  const own = causeIn(c, end, kind === 'closed' ? ["the client's node stops", ...OWN_NODE, ...unsynced] : OWN_NODE)
  // Only the cluster port lets a client see a failover.
  return (
    own ??
    (port === 'cluster' ? causeIn(c, c.trouble, [...PAUSES, ...OUTAGES]) : (excuseGivingUp(c) ?? excuseLostRequest(c)))
  )
}

function excuseWait(c: Case): Excuse | null {
  const {trouble, moments} = c
  const causes = [...OWN_NODE, ...OUTAGES, ...PAUSES]
  const leftMs = uncoveredMs(trouble, causes.flatMap(c.periodsOf))
  if (leftMs <= CHAOS_WAIT_MS) return causeIn(c, trouble, causes)
  const delayMs = Math.max(0, ...momentsIn(moments, trouble).map((moment) => moment.delayMs))
  return leftMs <= CHAOS_WAIT_MS + LINK_CROSSINGS_MAX * delayMs ? 'a delayed link' : null
}

function excuseGap(c: Case): Excuse | null {
  const {beganMs, endedMs} = c.trouble
  const flight = {beganMs, endedMs: endedMs + IN_TRANSIT_MS}
  return causeIn(c, flight, ['a fault between publisher and subscriber', 'no copy with a majority'])
}

/** kv disconnects a subscriber that may have missed messages. One failure excuses that only on its own node. */
function excuseSubscriber(c: Case): Excuse | null {
  const {endedMs, port} = c.trouble
  const recently = {beganMs: endedMs - DOUBT_MS, endedMs}
  const hasTwoFaults = ({killed, paused, busy, throttled, cut}: Moment): boolean =>
    new Set([...killed, ...paused, ...busy, ...throttled]).size + Number(cut.length > 0) >= 2
  if (momentsIn(c.moments, recently).some(hasTwoFaults)) return 'two nodes have failed'
  const own: Cause[] = port === 'proxy' ? [] : ['a fault between publisher and subscriber']
  return causeIn(c, recently, ['no copy with a majority', ...own])
}

/** A node or a proxy gives up after 5 s without a master. An outage, with the failovers around it, must fill them. */
function excuseGivingUp(c: Case): Excuse | null {
  const {port, commands, beganMs, endedMs} = c.trouble
  // A proxy counts the time for each request. An idle connection has no such time.
  if (port === 'proxy' && commands.length > 0 && endedMs - beganMs < DATABASE_PATIENCE_MS - IN_TRANSIT_MS) return null
  const patience = {beganMs: endedMs - DATABASE_PATIENCE_MS, endedMs}
  const periods = [...OUTAGES, 'a failover' as const].flatMap(c.periodsOf)
  return uncoveredMs(patience, periods) <= IN_TRANSIT_MS ? causeIn(c, patience, OUTAGES) : null
}

/** The requests that kv does not send again, on purpose. */
function excuseLostRequest(c: Case): Excuse | null {
  const {trouble, moments} = c
  const {kind, port, text, commands, bucket, beganMs, endedMs} = trouble
  if (kind !== 'error' || bucket === null) return null
  if (lostMasters(momentsIn(moments, trouble), bucket) >= 2) return 'the request outlived two masters'
  const isDeposed = (busy: Period): boolean => {
    const deposed = withRecovery({beganMs: busy.beganMs + BUSY_MASTER_MS, endedMs: busy.beganMs + BUSY_MASTER_MS})
    return busy.endedMs >= deposed.endedMs && overlaps(deposed, {beganMs: endedMs, endedMs})
  }
  if (c.periodsOf('a busy master').some(isDeposed)) return 'the request outlived a busy master'
  if (port !== 'proxy' || !text.startsWith('ERR outcome unknown')) return null
  const own = commands.filter((name) => name !== 'SELECT')
  if (own.join() === 'CLIENT' && causeIn(c, trouble, [...PAUSES, ...OUTAGES]))
    return 'an administrative command was in flight'
  const lost = lostNodes(momentsIn(moments, {beganMs: beganMs - IN_TRANSIT_MS, endedMs}))
  return lost >= 2 && own.every((name) => READS.test(name)) ? 'a read outlived two nodes' : null
}

/** The first of these causes that holds at some time in the period. */
function causeIn({periodsOf}: Case, period: Period, causes: readonly Cause[]): Cause | null {
  return causes.find((cause) => periodsOf(cause).some((other) => overlaps(other, period))) ?? null
}

function overlaps(a: Period, b: Period): boolean {
  return a.beganMs <= b.endedMs && b.beganMs <= a.endedMs
}

function uncoveredMs({beganMs, endedMs}: Period, periods: readonly Period[]): number {
  let [sum, atMs] = [0, beganMs]
  for (const period of periods.toSorted((a, b) => a.beganMs - b.beganMs)) {
    sum += Math.max(0, Math.min(period.beganMs, endedMs) - atMs)
    atMs = Math.max(atMs, period.endedMs)
  }
  return sum + Math.max(0, endedMs - atMs)
}

function isAnswering({running, paused, busy}: Moment, name: string): boolean {
  return running.includes(name) && !paused.includes(name) && !busy.includes(name)
}

/** How many nodes the tester was stopping, ended or suspended. */
function lostNodes(moments: readonly Moment[]): number {
  const names = moments.flatMap((moment, i) => [
    ...moment.stopping,
    ...moment.running.filter((name) => isAnswering(moment, name) && !isAnswering(moments[i + 1] ?? moment, name)),
  ])
  return new Set(names).size
}

/** How often the tester ended, suspended or cut off the bucket's master. A node that came back counts again. */
function lostMasters(moments: readonly Moment[], bucket: number): number {
  const lost = new Set<string>()
  let count = 0
  for (const moment of moments) {
    const [master] = moment.copiesOf(bucket)
    if (master === undefined) continue
    const reached = moment.voters.filter((name) => areLinked(moment, master, name))
    const isLost = !isAnswering(moment, master) || 2 * reached.length <= moment.voters.length
    if (isLost && !lost.has(master)) count++
    if (isLost) lost.add(master)
    else lost.delete(master)
  }
  return count
}
