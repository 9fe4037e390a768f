/** The invariants that must hold after every event of a simulation, for the buckets that the workload uses. */
import {canonicalSnapshot} from '../../../core/storage/keyspace/canonical.ts'
import {NO_NODE} from '../../../core/cluster/map/cluster-map.ts'
import {ROLE_SERVING} from '../../../core/cluster/replication/roles.ts'
import {COPY_WHOLE} from '../../../core/cluster/replication/copy-state.ts'
import type {SimLog} from '../world/sim-log.ts'
import type {SimNode} from '../sim-node.ts'

const COMPARE_EVERY = 2_000

export class Invariants {
  readonly #buckets: readonly number[]
  readonly #nodes: () => readonly SimNode[]
  readonly #violated: (text: string) => void
  /** The process that served each bucket in each epoch. */
  readonly #servers = new Map<string, string>()
  readonly #leaders = new Map<number, string>()
  /** For a process, its last seen term. For a node id, the last term in which that node was leader. */
  readonly #terms = new Map<SimNode | string, number>()
  /** The turn of each node that was checked last. */
  readonly #turns = new WeakMap<SimNode, number>()
  /** For each process, the epoch in which it was last checked as serving each of `#buckets`. */
  readonly #served = new WeakMap<SimNode, Uint32Array>()
  /** Each process's lease, number of served buckets and applied index at its last lease check. */
  readonly #leased = new WeakMap<SimNode, {until: number; count: number; index: number}>()
  #clusterId = ''
  #checks = 0
  lostBuckets = 0
  comparesCopies = true
  /** Processes that a scenario has declared down without waiting for their leases. */
  readonly deposed = new Set<SimNode>()

  readonly #logs: ReadonlyMap<string, SimLog>

  constructor(
    buckets: readonly number[],
    nodes: () => readonly SimNode[],
    violated: (text: string) => void,
    logs: ReadonlyMap<string, SimLog>,
  ) {
    this.#logs = logs
    this.#buckets = buckets
    this.#nodes = nodes
    this.#violated = violated
  }

  check(): void {
    this.#checks++
    for (const node of this.#nodes()) {
      if (this.#turns.get(node) === node.turns) continue
      this.#turns.set(node, node.turns)
      this.#checkCluster(node)
      this.#checkRaft(node)
      this.#checkMasterEpochs(node)
      this.#checkLeases(node)
      if (this.#logs.size > 0) this.#checkLogs(node)
    }
    if (this.#checks % COMPARE_EVERY !== 0) return
    this.compareCopies()
    this.compareMaps()
    this.#checkCounts()
  }

  /** No node creates a second cluster, whatever has become of the first. */
  #checkCluster({id, cluster: {map}}: SimNode): void {
    this.#clusterId ||= map.clusterId
    if (map.clusterId !== '' && map.clusterId !== this.#clusterId)
      this.#violated(`${id.slice(0, 4)} is in a second cluster`)
  }

  /**
   * A term has at most one leader. A process's term never decreases, and a restarted node's term is never below one in
   * which it was leader.
   */
  #checkRaft(node: SimNode): void {
    const {id, cluster} = node
    const {raft} = cluster
    const {term} = raft
    const before = Math.max(this.#terms.get(node) ?? 0, this.#terms.get(id) ?? 0)
    if (term < before) this.#violated(`13: the term of ${id.slice(0, 4)} went back`)
    this.#terms.set(node, term)
    if (raft.role !== 'leader') return
    this.#terms.set(id, term)
    const leader = this.#leaders.get(term) ?? id
    if (leader !== id) this.#violated(`13: two leaders in term ${term}: ${leader.slice(0, 4)} and ${id.slice(0, 4)}`)
    this.#leaders.set(term, leader)
  }

  /** At most one node serves a bucket in an epoch, and none below an epoch in which it served. */
  #checkMasterEpochs(node: SimNode): void {
    const {id, incarnation, cluster} = node
    let served = this.#served.get(node)
    if (!served) this.#served.set(node, (served = new Uint32Array(this.#buckets.length)))
    for (let i = 0; i < this.#buckets.length; i++) {
      const bucket = this.#buckets[i]!
      if (cluster.roles.role[bucket] !== ROLE_SERVING) continue
      const epoch = cluster.master.masterEpoch[bucket]!
      if (epoch === served[i]) continue
      if (epoch < served[i]!) this.#violated(`1: the epoch of bucket ${bucket} fell at ${id.slice(0, 4)}`)
      served[i] = epoch
      const name = `${id} ${incarnation}`
      const key = `${bucket} ${epoch}`
      const server = this.#servers.get(key)
      if (server === undefined) this.#servers.set(key, name)
      else if (server !== name)
        this.#violated(`1: bucket ${bucket} was served twice in epoch ${epoch}: ${server}, ${name}`)
      this.#checkAgreement(node, bucket, epoch)
    }
  }

  /**
   * R7: no two nodes serve a bucket under leases, whatever their epochs. This check finds an overlap even if no client
   * reads at that moment.
   */
  #checkLeases(node: SimNode): void {
    const {gate, roles, appliedIndex} = node.cluster
    const last = this.#leased.get(node)
    if (last?.until === gate.leaseUntil && last.count === roles.servingCount && last.index === appliedIndex) return
    this.#leased.set(node, {until: gate.leaseUntil, count: roles.servingCount, index: appliedIndex})
    if (!node.holdsLease || this.deposed.has(node)) return
    for (const other of this.#nodes()) {
      if (other === node || !other.holdsLease || this.deposed.has(other)) continue
      const bucket = this.#buckets.find((one) => roles.isServing(one) && other.cluster.roles.isServing(one))
      if (bucket === undefined) continue
      this.#violated(`R7: ${node.id.slice(0, 4)} and ${other.id.slice(0, 4)} both serve bucket ${bucket} under leases`)
    }
  }

  /** While masters wait for a synchronous data-log node, every acknowledged change is on its disk. */
  #checkLogs({cluster, engine}: SimNode): void {
    const {epoch, ticketOf} = engine.effects
    for (const member of cluster.map.members) {
      const log = member?.isLogOn ? this.#logs.get(member.id) : undefined
      for (const bucket of log ? this.#buckets : []) {
        const isClean = cluster.roles.role[bucket] === ROLE_SERVING && cluster.sets.isClean(bucket, ticketOf[bucket]!)
        const seq = engine.effects.settledSeq(bucket)
        if (!isClean || ticketOf[bucket] === 0 || log!.positions.seq[bucket]! >= seq) continue
        const [there, here] = [log!.positions.seq[bucket]!, `${epoch[bucket]!}.${seq}`]
        this.#violated(`18: bucket ${bucket} is acknowledged up to ${here}, of which the log has ${there} on its disk`)
      }
    }
  }

  /**
   * R5: a master serves in a new epoch only after every other live in-sync copy has agreed. A copy that has agreed is
   * in that epoch.
   */
  #checkAgreement({id, cluster}: SimNode, bucket: number, epoch: number): void {
    const {map} = cluster
    for (const other of this.#nodes()) {
      // A master that was deposed meanwhile is stopped by its epoch, whatever has become of the copies.
      if (other.cluster.map.epoch[bucket]! > epoch) return
    }
    for (const other of this.#nodes()) {
      const member = map.member(other.id)
      if (other.id === id || member?.incarnation !== other.incarnation || !map.isInSync(bucket, member.index)) continue
      if (other.engine.effects.epoch[bucket]! >= epoch) continue
      this.#violated(
        `R5: ${id.slice(0, 4)} serves bucket ${bucket} in epoch ${epoch}; ${other.id.slice(0, 4)} has not agreed`,
      )
    }
  }

  /** The running totals behind INFO and DBSIZE are those of the buckets that each node serves. */
  #checkCounts(): void {
    for (const {id, engine} of this.#nodes()) {
      const {keyspace, roles} = engine
      let {keys, expiring} = keyspace.served
      for (let bucket = keyspace.nextBucket(0); bucket >= 0; bucket = keyspace.nextBucket(bucket + 1)) {
        if (!roles.isServing(bucket)) continue
        keys -= keyspace.bucketCount(bucket)
        expiring -= keyspace.bucketExpiring(bucket)
      }
      if (keys !== 0 || expiring !== 0)
        this.#violated(`${id.slice(0, 4)} counts ${keys} keys and ${expiring} expiring keys too many`)
    }
  }

  /** The same entries make the same map, whatever version of kv applies them. */
  compareMaps(): void {
    const maps = new Map<number, string>()
    for (const {id, cluster} of this.#nodes()) {
      const map = cluster.map.toSnapshot()
      const other = maps.get(cluster.appliedIndex) ?? map
      maps.set(cluster.appliedIndex, other)
      if (other !== map) this.#violated(`16: ${id.slice(0, 4)} has another map at index ${cluster.appliedIndex}`)
    }
  }

  /** The same position means the same state, on every copy. */
  compareCopies(): void {
    if (!this.comparesCopies) return
    for (const bucket of this.#buckets) {
      const states = new Map<string, {id: string; snapshot: Buffer}>()
      for (const {id, engine, cluster} of this.#nodes()) {
        if (cluster.replica.copy[bucket] !== COPY_WHOLE || cluster.replica.isApplying(bucket)) continue
        if (cluster.map.master[bucket] === NO_NODE) this.lostBuckets++
        const position = `${engine.effects.epoch[bucket]} ${engine.effects.seq[bucket]}`
        const snapshot = canonicalSnapshot(engine.keyspace, bucket)
        const other = states.get(position)
        if (!other) states.set(position, {id, snapshot})
        else if (!other.snapshot.equals(snapshot)) {
          this.#violated(
            `8: bucket ${bucket} at (${position}) differs between ${other.id.slice(0, 4)} and ${id.slice(0, 4)}`,
          )
        }
      }
    }
  }
}
