/**
 * Takes a stopping node through the phases of its stop duty (core/cluster/membership/stop-duty.ts), and tells the
 * operator what the stop costs.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {leavesForRestart} from '../../core/cluster/events/awaited-nodes.ts'
import {countText} from '../../core/cluster/events/wording.ts'
import {stopTogether} from '../../core/cluster/map/stops.ts'
import {isLast} from './leave-cluster.ts'
import type {Cluster} from '../../core/cluster/cluster.ts'
import type {StopPhase, StopWish} from '../../core/cluster/membership/stop-duty.ts'
import type {Engine} from '../../core/engine.ts'
import type {ShutdownOptions} from '../../core/execution/host.ts'
import type {NodeLog} from '../log.ts'

const POLL_MS = 10

/** Describes what has become of a stopping node's buckets by the time it disconnects its clients. */
export interface Departure {
  /**
   * `left`: other nodes have the buckets permanently. `away`: other nodes are their masters until this node returns.
   * `in-place`: this node keeps them. `cluster`: it keeps them, and the whole cluster stops.
   */
  readonly path: 'left' | 'away' | 'in-place' | 'cluster'
  /** Explains why the stop differs from the requested kind, or why it interrupts service. */
  readonly note?: string
}

type StopEngine = Pick<Engine, 'cluster' | 'tuning' | 'events'>

/**
 * Asks the cluster to approve a stop. Resolves to the reason if the cluster refuses. Otherwise it resolves to null, and
 * the node must then stop.
 */
export async function announceStop(
  engine: StopEngine,
  {kind, isForced, isNow}: ShutdownOptions,
): Promise<string | null> {
  const {cluster} = engine
  if (kind === undefined || isNow) return null
  const obstacle = cluster ? cluster.stop.obstacle(kind) : 'the node is not a member of a cluster'
  if (kind === 'cluster' && obstacle !== null) return obstacle
  if (!cluster || obstacle !== null || (kind === 'restart' && (cluster.self.log || isOnlyMachine(cluster)))) return null
  const {stop} = cluster
  stop.begin(wishOf(engine, kind, isForced), cluster.now)
  while (stop.phase === 'announcing' && cluster.isAdmitted) await sleep(POLL_MS)
  return stop.phase === 'refused' ? stop.problem : null
}

/**
 * Resolves when the node has handed over what this kind of stop requires. `leave` hands over all buckets and leaves the
 * cluster, unless `isOver` returns true first. It resolves to false if the node keeps its buckets.
 */
export async function depart(
  engine: StopEngine,
  kind: ShutdownOptions['kind'],
  parts: {readonly log: NodeLog; isForced(): boolean; leave(isOver: () => boolean): Promise<boolean>},
): Promise<Departure> {
  const cluster = engine.cluster!
  const {stop} = cluster
  const obstacle = kind === 'restart' && !cluster.self.log ? stop.obstacle(kind) : null
  if (obstacle !== null) notePlainStop(engine, obstacle, parts.log)
  const mode = kind === 'restart' && obstacle === null ? 'restart' : 'leave'
  const isAlone = mode === 'restart' ? isOnlyMachine(cluster) : isLast(cluster)
  const isIn = (...phases: StopPhase[]): boolean => phases.includes(stop.phase)
  const mayAnnounce = !isAlone && !cluster.self.log
  const isPlanned = mayAnnounce && stop.obstacle(mode) === null
  if (mayAnnounce && !isPlanned) stop.announceLater(wishOf(engine, mode, true))
  while (isPlanned && cluster.isAdmitted && !parts.isForced()) {
    stop.begin(wishOf(engine, mode, true), cluster.now)
    if (!isIn('announcing', 'handing-over')) break
    await sleep(POLL_MS)
  }
  const staysMember = (): boolean => isIn('announcing', 'handing-over', 'handed-over', 'in-place', 'cluster-stop')
  const mayLeave = !staysMember() && !(mode === 'restart' && isAlone)
  if (cluster.isGone || mayLeave) {
    const hasLeft = await parts.leave(() => parts.isForced() || staysMember())
    if (hasLeft) return {path: 'left', ...(obstacle !== null && {note: obstacle})}
  }
  if (isIn('cluster-stop')) return {path: 'cluster'}
  const note = stop.problem !== '' && {note: stop.problem}
  if (note) parts.log.warn({}, `the cluster needs this node's data dir to serve everything again: ${note.note}`)
  const isRelieved = isIn('handed-over') && !cluster.map.master.includes(cluster.selfIndex)
  return {path: isRelieved ? 'away' : 'in-place', ...note}
}

function notePlainStop({cluster, events}: StopEngine, why: string, log: NodeLog): void {
  log.warn({}, `this is a plain stop, not a restart: ${why}`)
  if (!cluster?.isAdmitted || isLast(cluster)) return
  events.report(leavesForRestart(cluster.self, why))
  events.propose()
}

/**
 * Called after the node has answered its clients. Resolves when the other nodes need nothing more from it. The result
 * is true if the whole cluster stops.
 */
export async function withdraw(cluster: Cluster | null, isForced: () => boolean): Promise<boolean> {
  if (!cluster || cluster.stop.phase === 'running' || cluster.stop.phase === 'refused') return false
  cluster.stop.withdraw(cluster.now)
  while (!cluster.stop.isDone && cluster.isAdmitted && !isForced()) await sleep(POLL_MS)
  return cluster.stop.phase === 'cluster-stop'
}

/** Describes what a slow stop is waiting for. */
export function workLeft(cluster: Cluster | null): string {
  const closing = 'closing connections and files'
  if (!cluster?.isAdmitted || cluster.isGone || cluster.stop.phase === 'cluster-stop') return closing
  if (cluster.raft.leader === null) return 'waiting for a leader, or for the timeout of open requests'
  const {map, selfIndex, stop} = cluster
  const places = cluster.membership.isLeaving ? map.inSync : stop.phase === 'handing-over' ? map.master : []
  const count = places.filter((index) => index === selfIndex).length
  return count === 0 ? closing : `${countText(count, 'bucket')} left to hand over`
}

function wishOf({tuning}: StopEngine, mode: StopWish['mode'], isForced: boolean): StopWish {
  const {minReplicas, maxAwayMs} = tuning
  return {mode, isForced, waitMs: maxAwayMs, minCopies: minReplicas + 1}
}

/** True if no other machine holds data, so that no restart of this one can keep the cluster serving. */
function isOnlyMachine({map, self}: Cluster): boolean {
  const own = map.member(self.id)!
  return map.members.every((member) => !member || member.isVoterOnly || stopTogether(member, own))
}
