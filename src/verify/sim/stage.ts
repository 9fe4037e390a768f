/**
 * The interface through which a scenario observes and controls a simulated cluster. Nodes are named by their number,
 * which survives restarts and wiped disks, unlike processes and slots. A scenario's script is a generator. It yields
 * the *step* that it waits for, and resumes exactly when that step is reached, between two events.
 */
import {NO_NODE} from '../../core/cluster/map/cluster-map.ts'
import {checkMap} from '../../core/cluster/map/member-loss.ts'
import {planMove} from '../../core/cluster/planner/planner.ts'
import {ROLE_SERVING} from '../../core/cluster/replication/roles.ts'
import {MESSAGE_JOIN} from '../../core/cluster/peer/message.ts'
import {cutPower, lose, restart} from './faults/outages.ts'
import {looseType} from './world/wire.ts'
import {COPY_WHOLE} from '../../core/cluster/replication/copy-state.ts'
import type {ClusterMap} from '../../core/cluster/map/cluster-map.ts'
import type {MapEntry} from '../../core/cluster/map/entry.ts'
import type {Loss, Restore} from './faults/outages.ts'
import type {Simulation} from './simulation.ts'
import type {SimNode} from './sim-node.ts'
import type {Member} from '../../core/cluster/map/member.ts'

/** A condition for which a script waits. The scenario fails if it does not hold within `withinMs`. */
export interface Step {
  readonly name: string
  /** True: kv must reach this step. False: it is a precondition, and a run that misses it is inconclusive. */
  readonly isDemand: boolean
  /** Virtual ms. */
  readonly withinMs: number
  isReached(): boolean
}

export type Script = Generator<Step, void, void>

/** The nodes' roles for one bucket, by node number. The Raft leader has no copy of the bucket. */
export interface Cast {
  readonly bucket: number
  /** The bucket's master. */
  readonly source: number
  /** The bucket's replicas. */
  readonly copies: readonly number[]
  readonly leader: number
  /** The nodes that are not the leader and have no copy of the bucket. */
  readonly others: readonly number[]
}

const STEP_MS = 10_000

export class Stage {
  readonly sim: Simulation
  readonly #restores: Restore[] = []
  /** Nodes that are not to come back. */
  readonly #retired = new Set<number>()
  /** The ids of the nodes whose join request has reached another node. */
  readonly #askers = new Set<string>()

  constructor(sim: Simulation) {
    this.sim = sim
    sim.network.onDeliver = (from, _to, packet) => {
      if (looseType(packet) === MESSAGE_JOIN) this.#askers.add(from)
    }
  }

  // ---- steps

  until(name: string, isReached: () => boolean, withinMs = STEP_MS): Step {
    return {name, isDemand: false, withinMs, isReached}
  }

  /** Like `until`, but for something that kv guarantees, so a timeout is a violation. */
  must(name: string, isReached: () => boolean, withinMs: number): Step {
    return {name, isDemand: true, withinMs, isReached}
  }

  /** Virtual ms. */
  wait(ms: number): Step {
    const at = this.sim.schedule.now + ms
    return this.until(`${ms} ms later`, () => this.now >= at, ms + STEP_MS)
  }

  // ---- nodes and their state

  get now(): number {
    return this.sim.schedule.now
  }

  /** The newest cluster map of any running node. */
  get map(): ClusterMap {
    const map = this.sim.newestMap()
    if (!map) throw new Error('no process runs')
    return map
  }

  /** The node's latest process, which may be dead. */
  node(i: number): SimNode {
    const node = this.sim.nodes.get(i)
    if (!node) throw new Error(`node ${i} was never begun`)
    return node
  }

  /** Null if the node is not in the newest map, under the id that it has now. */
  member(i: number): Member | null {
    return this.map.member(this.sim.ids[i] ?? '')
  }

  /** The node's slot in the newest map, or -1 if it is not a member. */
  slot(i: number): number {
    return this.member(i)?.index ?? -1
  }

  /** The node of this slot of the newest map; -1 if there is none. */
  nodeOf(slot: number): number {
    const id = this.map.members[slot]?.id
    return id === undefined ? -1 : this.sim.ids.indexOf(id)
  }

  /** The node that leads in the highest term, or -1 if there is no leader. */
  get leader(): number {
    let best: SimNode | null = null
    for (const node of this.sim.running()) {
      const {role, term} = node.cluster.raft
      if (role === 'leader' && (!best || term > best.cluster.raft.term)) best = node
    }
    return best ? this.sim.ids.indexOf(best.id) : -1
  }

  role(i: number, bucket: number): number {
    return this.node(i).cluster.roles.role[bucket]!
  }

  copy(i: number, bucket: number): number {
    return this.node(i).cluster.replica.copy[bucket]!
  }

  /** The newest map names this node as the bucket's master. */
  isMaster(bucket: number, i: number): boolean {
    return this.map.master[bucket] === this.slot(i)
  }

  /** Node `i` serves this bucket, and the newest map says so. */
  isServedBy(bucket: number, i: number): boolean {
    const node = this.node(i)
    if (node.isDead || node.isPaused || !this.isMaster(bucket, i)) return false
    return node.cluster.roles.role[bucket] === ROLE_SERVING
  }

  /** True if the bucket is served by a node that is not in `lost`. */
  isServedWithout(bucket: number, lost: readonly number[]): boolean {
    const i = this.nodeOf(this.map.master[bucket]!)
    return i >= 0 && !lost.includes(i) && this.isServedBy(bucket, i)
  }

  /** The number of keys in the node's copy of the bucket. */
  keyCount(i: number, bucket: number): number {
    return this.node(i).engine.keyspace.bucketCount(bucket)
  }

  isWhole(i: number, bucket: number): boolean {
    return this.copy(i, bucket) === COPY_WHOLE
  }

  /** True if the node's join request has reached another node since the scenario last started or failed it. */
  hasAsked(i: number): boolean {
    return this.#askers.has(this.node(i).id)
  }

  /**
   * Chooses a bucket of the workload of which the leader has no copy, and returns the nodes' roles for it. Throws if
   * there is no such bucket. Another seed may then have one.
   */
  cast(): Cast {
    const {map, leader, sim} = this
    for (const bucket of sim.workload.buckets) {
      const copies = map.copies(bucket).map((slot) => this.nodeOf(slot))
      if (copies.length !== sim.options.replicas + 1 || copies.includes(leader)) continue
      const others = sim.ids.map((_id, i) => i).filter((i) => i !== leader && !copies.includes(i))
      return {bucket, source: copies[0]!, copies: copies.slice(1), leader, others}
    }
    throw new Error('every bucket of the workload has a copy at the leader')
  }

  // ---- what a scenario does

  propose(entry: MapEntry): void {
    this.node(this.leader).cluster.propose(entry)
  }

  /**
   * Declares a running node down before its lease has ended, which no leader does. Writes must be safe even then, but
   * its lease is no longer checked.
   */
  depose(i: number): void {
    const {id: node, incarnation} = this.member(i)!
    this.sim.invariants.deposed.add(this.node(i))
    this.propose({type: 'down', node, incarnation})
  }

  /** Orders a move, as an operator does. */
  move(bucket: number, to: number): void {
    const {entries, error} = planMove(this.map, [bucket], this.sim.ids[to]!)
    if (error !== null) throw new Error(error)
    for (const entry of entries) this.propose(entry)
  }

  lose(i: number, loss: Loss): Restore {
    this.#askers.delete(this.node(i).id)
    const restore = lose(this.sim, this.node(i), loss)
    this.#restores.push(restore)
    return restore
  }

  /** Kills the node, which also loses its unsynced data. */
  cutPower(i: number): Restore {
    this.#askers.delete(this.node(i).id)
    const restore = cutPower(this.sim, this.node(i))
    this.#restores.push(restore)
    return restore
  }

  /** Starts a process for a node that is dead, or was never there. */
  begin(i: number): void {
    this.#askers.delete(this.sim.ids[i] ?? '')
    this.#retired.delete(i)
    restart(this.sim, i)
  }

  /** Makes node `i` leave for good. Its process ends once it is out of the map, and is not restarted. */
  leave(i: number): void {
    this.#retired.add(i)
    this.node(i).cluster.leave()
  }

  /** Ends all faults and restarts the dead nodes. A node that died while leaving is restarted too, and then stays. */
  restore(): void {
    const {sim} = this
    for (const restore of this.#restores.splice(0)) restore()
    sim.network.faults = {...sim.network.faults, loss: 0, duplicate: 0, slow: 0}
    sim.network.heal()
    sim.network.holdsBack = false
    for (const node of sim.running()) node.resume()
    for (let i = 0; i < sim.ids.length; i++) if (!this.#hasGone(i)) restart(sim, i)
  }

  /**
   * Returns the first problem, or null. Beyond the checks of `unhealed`, the map must be consistent, and no move or
   * balancing may be in progress.
   */
  unsettled(): string | null {
    const {sim} = this
    this.#endThoseWhoLeft()
    const problem = sim.unhealed()
    if (problem !== null) return problem
    const {map} = this
    try {
      checkMap(map)
    } catch (error) {
      return (error as Error).message
    }
    const open = sim.bucketsInPlay.find((bucket) => map.syncing[bucket] !== NO_NODE || map.target[bucket] !== NO_NODE)
    if (open !== undefined) return `a move of bucket ${open} has not ended`
    return map.isBalancing ? 'the balance is not reached' : null
  }

  /** True if the node was asked to leave and is out of the map, however it got out. */
  #hasGone(i: number): boolean {
    return this.#retired.has(i) && this.node(i).cluster.isGone
  }

  #endThoseWhoLeft(): void {
    for (const i of this.#retired) {
      const node = this.node(i)
      if (!node.isDead && node.cluster.isGone) node.kill()
    }
  }
}
