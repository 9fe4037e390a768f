/**
 * Decides whether the tester's own faults explain a client's trouble. causes.ts gives the periods that each fault may
 * disturb. This file says which causes count for which trouble on which port, and how much of it they must cover.
 *
 * OOM has no excuse: the tester's memory limits leave room for its clients, and the nodes could evict the filler.
 */
import {DATABASE_PATIENCE_MS, DISK_RETRY_MS, FAILURE_TIMEOUT_MS, VOTERS_MAX} from '../../../constants.ts'
import {READS} from '../../workload/sender.ts'
import {CHAOS_REPLY_TIMEOUT_MS, CHAOS_WAIT_MS} from '../limits.ts'
import {cached} from './cached.ts'
import {BUSY_MASTER_MS, FAILOVER_MS, IN_TRANSIT_MS, isIsolated, periodsOn, withRecovery, type Cause} from './causes.ts'
import {EVERY_BUCKET, areLinked, copiesFor, isOnRoute, momentsIn, overlaps, sampleBuckets} from './moments.ts'
import {TESTER, type Stall} from './stalls.ts'
import type {Moment, Period, Route} from './moments.ts'
import type {Trouble} from './trouble.ts'

/** A transaction through a proxy that has to connect first takes up to eight round trips. */
const LINK_CROSSINGS_MAX = 16
/** A node disconnects its subscribers within this time after the faults that may have cost them messages. */
const DOUBT_MS = 5_000
/** A node whose disk has room again writes to it within this time, not counting the time in which it cannot run. */
const REOPEN_MS = DISK_RETRY_MS + FAILOVER_MS
/** No excuse looks further back than this from the start of a trouble. A busy master is replaced within it. */
const LOOK_BACK_MS = BUSY_MASTER_MS + 2 * FAILOVER_MS
const NO_MASTER = /^(CLUSTERDOWN|ERR outcome unknown|LOADING|EXECABORT)/
/** A refused transaction is judged by its reason, if the reply names one. */
const DISCARDED = 'EXECABORT Transaction discarded because of: '

const OUTAGES: readonly Cause[] = ['no copy with a majority', 'the wait for a newer copy']
const OWN_NODE: readonly Cause[] = ["the client's node is not running", "a fault of the client's node"]
const PAUSES: readonly Cause[] = ['a failover', 'a busy master', 'a busy replica', 'a throttled link']

/** The excuse of a trouble that only a stall (stalls.ts) explains. The faults of that time have then proved nothing. */
export const STALL = 'a process on its route got no CPU'

export type Excuse =
  | Cause
  | typeof STALL
  | 'a delayed link'
  | 'two nodes have failed'
  | 'no copy has room on its disk'
  | 'a redirect to a silent master'
  | 'a fault of a copy or its master'
  | 'too few nodes are left to vote'
  | 'the request outlived two masters'
  | 'the request outlived a busy master'
  | 'a read outlived two nodes'
  | 'an administrative command was in flight'

interface Case {
  readonly trouble: Trouble
  readonly moments: readonly Moment[]
  /** One for each bucket that the request needed. */
  readonly routes: readonly Route[]
  readonly periodsOf: (cause: Cause) => readonly Period[]
  /** The stalls that count. */
  readonly stalls: readonly Stall[]
}

/**
 * Returns a function that gives a trouble's excuse, or null for a violation. That function caches its work, so it is
 * valid only until `moments` changes.
 */
export function excusesFrom(moments: readonly Moment[], stalls: readonly Stall[]): (trouble: Trouble) => Excuse | null {
  const periodsOnRoute = cached((route: string) => periodsOn(moments, JSON.parse(route) as Route))
  return (trouble) => {
    const {port, entries} = trouble
    const routes = bucketsOf(trouble, moments).map((bucket) => ({port, entries, bucket}))
    const ofRoutes = routes.map((route) => periodsOnRoute(JSON.stringify(route)))
    const periodsOf = cached((cause: Cause) => ofRoutes.flatMap((periods) => periods(cause)))
    const c = {trouble, moments, routes, periodsOf, stalls: []}
    return judge(c) ?? excuseByStalls(c, stallsOnRoute(c, stalls))
  }
}

function bucketsOf(trouble: Trouble, moments: readonly Moment[]): Route['bucket'][] {
  if (trouble.bucket !== EVERY_BUCKET) return [trouble.bucket]
  return [...new Set(momentsIn(moments, trouble).flatMap(({copiesOf}) => sampleBuckets(copiesOf)))]
}

function stallsOnRoute({trouble, moments, routes}: Case, all: readonly Stall[]): Stall[] {
  const recent = all.filter((stall) => overlaps(stall, {...trouble, beganMs: trouble.beganMs - LOOK_BACK_MS}))
  return recent.filter((stall) => {
    // No request has led to a drop, so it has no route.
    if (stall.name === TESTER || trouble.kind === 'drop') return true
    const together = recent.filter((other) => overlaps(other, stall)).map(({name}) => name)
    const touches = (moment: Moment): boolean => routes.some((route) => isOnRoute(stall.name, moment, route, together))
    return momentsIn(moments, stall).some(touches)
  })
}

/**
 * A stall acts like a lost majority, and prolongs every other cause. It may also cause a failover. One trouble gets the
 * time for that only once, so that many short stalls cannot add up to excuse a long outage.
 */
function excuseByStalls(c: Case, stalls: readonly Stall[]): Excuse | null {
  const isExplainedAfter = (worst: Stall): boolean => {
    const periodOf = (stall: Stall): Period => (stall === worst ? withRecovery(stall) : stall)
    const periodsOf = cached((cause: Cause): Period[] => {
      const own = c.periodsOf(cause)
      const isLike =
        cause === 'no copy with a majority' || (cause === "a fault of the client's node" && c.trouble.port !== 'proxy')
      return [...own, ...stalls.filter((stall) => isLike || own.some((one) => overlaps(one, stall))).map(periodOf)]
    })
    return judge({...c, periodsOf, stalls}) !== null
  }
  return stalls.some(isExplainedAfter) ? STALL : null
}

function judge(c: Case): Excuse | null {
  const {kind, port, endedMs} = c.trouble
  const text = c.trouble.text.replace(DISCARDED, '')
  if (kind === 'wait') return excuseWait(c)
  if (kind === 'gap') return excuseGap(c)
  if (kind === 'drop') return c.trouble.bucket === null ? excuseFewerVoters(c) : excuseLostCopy(c)
  const doubt = kind === 'closed' && c.trouble.isSubscriber ? excuseSubscriber(c) : null
  if (doubt !== null) return doubt
  const end = {beganMs: endedMs, endedMs}
  const unsynced: Cause[] = port === 'proxy' ? [] : ['a master cannot sync']
  if (text.startsWith('MISCONF')) return excuseFullDisks(c)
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
  const {trouble} = c
  const causes = [...OWN_NODE, ...OUTAGES, ...PAUSES]
  const leftMs = uncoveredMs(trouble, causes.flatMap(c.periodsOf))
  if (leftMs <= CHAOS_WAIT_MS) return causeIn(c, trouble, causes)
  if (leftMs <= CHAOS_WAIT_MS + LINK_CROSSINGS_MAX * delayOnRoute(c)) return 'a delayed link'
  return isSentToSilentMaster(c) ? 'a redirect to a silent master' : null
}

function delayOnRoute({trouble, moments, routes}: Case): number {
  const delays = momentsIn(moments, trouble).flatMap((moment) => {
    const isNeeded = (name: string): boolean => routes.some((route) => isOnRoute(name, moment, route))
    return moment.delays.filter(([from, to]) => isNeeded(from) && isNeeded(to))
  })
  return Math.max(0, ...delays.map(([, , ms]) => ms))
}

/** Until a failover is over, nodes send cluster clients to the old master. Only their own timeout ends that wait. */
function isSentToSilentMaster(c: Case): boolean {
  const {port, bucket, beganMs, endedMs} = c.trouble
  if (port !== 'cluster' || endedMs - beganMs > CHAOS_REPLY_TIMEOUT_MS + IN_TRANSIT_MS) return false
  const start = {beganMs, endedMs: beganMs}
  const isSilent = (moment: Moment): boolean => isIsolated(moment, copiesFor(moment, bucket)[0] ?? '')
  const moments = momentsIn(c.moments, {...start, beganMs: beganMs - IN_TRANSIT_MS})
  return causeIn(c, start, ['a failover']) !== null && moments.some(isSilent)
}

/** The disks need not have been full at the same time, because a node takes a moment to reopen its journal. */
function excuseFullDisks(c: Case): Excuse | null {
  const {moments, trouble, routes} = c
  const {endedMs} = trouble
  const recently = {beganMs: endedMs - LOOK_BACK_MS, endedMs}
  const periodsWhere = (isSo: (moment: Moment) => boolean): Period[] =>
    moments.flatMap((moment, i) =>
      isSo(moment) ? {beganMs: moment.atMs, endedMs: moments[i + 1]?.atMs ?? Infinity} : [],
    )
  const cannotWrite = (name: string): boolean => {
    const full = periodsWhere((moment) => moment.full.includes(name)).findLast((period) => overlaps(period, recently))
    const held = periodsWhere(({busy, paused}) => busy.includes(name) || paused.includes(name))
    return full !== undefined && uncoveredMs({beganMs: full.endedMs, endedMs}, [...held, ...c.stalls]) <= REOPEN_MS
  }
  const hasNoRoom = (moment: Moment, {bucket}: Route): boolean => {
    const live = copiesFor(moment, bucket).filter(
      (name) => moment.running.includes(name) && !moment.paused.includes(name),
    )
    return live.length > 0 && live.every(cannotWrite)
  }
  const last = momentsIn(moments, {beganMs: endedMs - REOPEN_MS - 1, endedMs})
  return last.some((moment) => routes.some((route) => hasNoRoom(moment, route))) ? 'no copy has room on its disk' : null
}

/**
 * A bucket loses a copy only if that copy or its master was disturbed. Otherwise kv's map would excuse its own bugs.
 */
function excuseLostCopy(c: Case): Excuse | null {
  return c.trouble.entries.some((name) => wasDisturbed(c, name)) ? 'a fault of a copy or its master' : null
}

/** A cluster has the largest odd number of voters that its undisturbed nodes allow. */
function excuseFewerVoters(c: Case): Excuse | null {
  const running = momentsIn(c.moments, c.trouble).at(-1)?.running ?? []
  const able = Math.min(VOTERS_MAX, running.filter((name) => !wasDisturbed(c, name)).length)
  return c.trouble.entries.length >= able - 1 + (able % 2) ? 'too few nodes are left to vote' : null
}

/**
 * True if the others had a reason to give the node up. A stall must have lasted as long as the silence that kv waits
 * for, and must lie before the drop: the copying that follows a drop stalls nodes too.
 */
function wasDisturbed({trouble, moments, stalls}: Case, name: string): boolean {
  const {endedMs} = trouble
  const isHit = (moment: Moment): boolean =>
    !moment.running.includes(name) ||
    isIsolated(moment, name) ||
    [moment.starting, moment.stopping, moment.full, ...moment.cut, ...moment.delays].some((list) =>
      list.some((one) => one === name),
    )
  if (momentsIn(moments, {beganMs: endedMs - LOOK_BACK_MS, endedMs}).some(isHit)) return true
  const own = stalls.filter((stall) => stall.name === name || stall.name === TESTER)
  return coveredMs({beganMs: endedMs - 2 * FAILOVER_MS, endedMs}, own) >= FAILURE_TIMEOUT_MS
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
    const dueMs = endedMs - coveredMs({beganMs: busy.beganMs, endedMs}, c.stalls)
    return busy.endedMs >= deposed.endedMs && overlaps(deposed, {beganMs: dueMs, endedMs})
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

function coveredMs(period: Period, periods: readonly Period[]): number {
  return period.endedMs - period.beganMs - uncoveredMs(period, periods)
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

/**
 * How often the tester ended, suspended, throttled or cut off a master of the bucket. One that is back counts again.
 */
function lostMasters(moments: readonly Moment[], bucket: number): number {
  const lost = new Set<string>()
  let count = 0
  for (const moment of moments) {
    const [master] = moment.copiesOf(bucket)
    if (master === undefined) continue
    const reached = moment.voters.filter((name) => areLinked(moment, master, name))
    const isSilent = !isAnswering(moment, master) || moment.throttled.includes(master)
    const isLost = isSilent || 2 * reached.length <= moment.voters.length
    if (isLost && !lost.has(master)) count++
    if (isLost) lost.add(master)
    else lost.delete(master)
  }
  return count
}
