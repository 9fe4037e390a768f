/**
 * The commands that list and move buckets: LISTBUCKETS, REQUESTMOVE, DUMPBUCKET, BUCKETMOVED. A move goes through Raft:
 * its orders (from planMove) are proposed, and proposed again if they are lost. A waiting client gets its reply when
 * the map shows the new master.
 */
import {formatBuckets} from '../../../base/bucket-ranges.ts'
import {BUCKET_COUNT, MEMORY_COPY_SHARE, PROPOSAL_RETRY_MS} from '../../../constants.ts'
import {NO_NODE} from '../../cluster/map/layout.ts'
import {moveProblem} from '../../cluster/memory/forecasts.ts'
import {planMove} from '../../cluster/planner/planner.ts'
import {viewOf} from '../../execution/topology/view.ts'
import {proposalProblem} from './cluster-change.ts'
import {ERR_NOT_INTEGER} from '../../execution/context.ts'
import type {Cluster} from '../../cluster/cluster.ts'
import type {ClusterMap} from '../../cluster/map/cluster-map.ts'
import type {ClusterPort} from '../../execution/ports.ts'
import type {Context} from '../../execution/context.ts'
import type {Wait, Answer} from '../../execution/waiting/waits.ts'
import type {Member} from '../../cluster/map/member.ts'

/** DUMPBUCKET waits no longer than this for the bucket; its move goes on. */
export const BUCKET_MOVE_TIMEOUT_MS = 60_000

export const ERR_SLOT = 'ERR Invalid or out of range slot'
const ERR_ALONE = 'ERR this node is a cluster of its own: there is no node to hand buckets to or take them from'

/** LISTBUCKETS: the buckets of which this node is the master (M) or an in-sync replica (S). */
export function listbuckets(c: Context): void {
  const {map} = viewOf(c.engine)
  const index = map.member(c.engine.nodeId)?.index ?? -1
  const held: number[] = []
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) if (map.isInSync(bucket, index)) held.push(bucket)
  c.out.array(held.length * 2)
  for (const bucket of held) {
    c.out.bulkInteger(bucket)
    c.out.bulkString(map.master[bucket] === index ? 'M' : 'S')
  }
}

/** Checks `bucket ip port ...`; false if the error is written. */
function isHandoff(c: Context, addresses: number): boolean {
  const bucket = c.integer(1)
  if (Number.isNaN(bucket)) c.fail(ERR_NOT_INTEGER)
  else if (bucket < 0 || bucket >= BUCKET_COUNT) c.fail(ERR_SLOT)
  else {
    for (let i = 0; i < addresses; i++) {
      const port = c.integer(3 + i * 2)
      if (!(port > 0 && port < 65_536)) {
        c.fail('ERR Invalid port')
        return false
      }
    }
    return true
  }
  return false
}

/** The member whose client address is in arguments `i` and `i + 1`. */
function memberAt(c: Context, i: number): Member | null {
  const host = c.text(i)
  const port = c.integer(i + 1)
  return viewOf(c.engine).members.find((member) => member.host === host && member.port === port) ?? null
}

/**
 * REQUESTMOVE: starts moving one of this node's buckets to the given node. `+OK` means only that the request was
 * received.
 */
export function requestmove(c: Context): void {
  if (!isHandoff(c, 1)) return
  const {cluster} = c.engine
  const bucket = c.integer(1)
  const to = memberAt(c, 2)
  if (cluster && to && cluster.map.master[bucket] === cluster.selfIndex) wantMove(c.engine, cluster, bucket, to.id)
  c.out.ok()
}

/** DUMPBUCKET: moves a bucket from the node at the given address to this node, and replies when it has arrived. */
export function dumpbucket(c: Context): void {
  if (!isHandoff(c, 1)) return
  const {cluster} = c.engine
  if (!cluster) return c.fail(ERR_ALONE)
  const bucket = c.integer(1)
  const from = memberAt(c, 2)
  const {map} = cluster
  if (!from) return c.fail(`ERR no member of the cluster has the address ${c.latin1(2)}:${c.latin1(3)}`)
  if (cluster.isAdmitted && map.master[bucket] === cluster.selfIndex) return c.out.ok()
  if (map.master[bucket] !== from.index) return c.fail(elsewhere(map.members[map.master[bucket]!], bucket))
  const problem = proposalProblem(cluster)
  if (problem !== null) return c.fail(problem)
  const error = whyNotHere(cluster, bucket)
  if (error !== null) return c.fail(`ERR ${error}`)
  wantMove(c.engine, cluster, bucket, cluster.self.id)
  c.answerWhen(new Arrival(cluster, bucket))
}

function whyNotHere(cluster: Cluster, bucket: number): string | null {
  const {error} = planMove(cluster.map, [bucket], cluster.self.id)
  return error ?? moveProblem(cluster, cluster.selfIndex, [bucket], MEMORY_COPY_SHARE)
}

function elsewhere(master: Member | null | undefined, bucket: number): string {
  if (!master) return `ERR bucket ${bucket} is lost: no node has it`
  return `ERR that node is not the master of bucket ${bucket}: ${master.host}:${master.port} is`
}

/** BUCKETMOVED does nothing, because all nodes learn of a move from the cluster map. */
export function bucketmoved(c: Context): void {
  if (!isHandoff(c, 2)) return
  if (c.engine.cluster) c.out.ok()
  else c.fail(ERR_ALONE)
}

/**
 * Follows one order to make a node the master of a bucket, by watching the map. The order is withdrawn if the master
 * cannot hand over in time or the copy fails, and is then proposed again. If another target replaces ours, that is an
 * operator's newer order, and it wins: the planner never replaces a target.
 */
class Order {
  readonly #map: () => ClusterMap
  readonly #bucket: number
  readonly to: string
  #wasStanding = false

  constructor(cluster: Cluster, bucket: number, to: string) {
    this.#map = () => cluster.map
    this.#bucket = bucket
    this.to = to
  }

  look(): 'done' | 'under way' | 'missing' | 'void' {
    const map = this.#map()
    const index = map.member(this.to)?.index
    const target = map.target[this.#bucket]!
    if (index === undefined) return 'void'
    if (map.master[this.#bucket] === index) return 'done'
    if (target !== index && target !== NO_NODE && this.#wasStanding) return 'void'
    this.#wasStanding = target === index
    return this.#wasStanding ? 'under way' : 'missing'
  }
}

/** Keeps a DUMPBUCKET client waiting until this node is the bucket's master. */
class Arrival implements Wait {
  readonly #cluster: Cluster
  readonly #bucket: number
  readonly #order: Order
  readonly #until: number

  constructor(cluster: Cluster, bucket: number) {
    this.#cluster = cluster
    this.#bucket = bucket
    this.#order = new Order(cluster, bucket, cluster.self.id)
    this.#until = cluster.now + BUCKET_MOVE_TIMEOUT_MS
  }

  look(): Answer | null {
    const cluster = this.#cluster
    const bucket = this.#bucket
    if (!cluster.isAdmitted || cluster.isGone) return (out) => out.error('ERR this node is not a member any more')
    const standing = this.#order.look()
    if (standing === 'done') return (out) => out.ok()
    if (standing === 'void') return (out) => out.error(`ERR bucket ${bucket} goes elsewhere by a newer order`)
    const error = whyNotHere(cluster, bucket)
    if (error !== null) return (out) => out.error(`ERR ${error}`)
    if (cluster.now < this.#until) return null
    const seconds = BUCKET_MOVE_TIMEOUT_MS / 1000
    return (out) => out.error(`ERR bucket ${bucket} is not here after ${seconds} s; its move continues`)
  }
}

interface Wanted {
  readonly order: Order
  readonly until: number
  isNew: boolean
}

/** The unfinished moves that were requested on this node, by bucket. A later request replaces an earlier one. */
class WantedMoves implements Wait {
  readonly #cluster: Cluster
  readonly #wanted = new Map<number, Wanted>()
  #proposedAt = Number.NEGATIVE_INFINITY

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  want(bucket: number, to: string): void {
    const until = this.#cluster.now + BUCKET_MOVE_TIMEOUT_MS
    this.#wanted.set(bucket, {order: new Order(this.#cluster, bucket, to), until, isNew: true})
  }

  look(): (() => void) | null {
    const {now} = this.#cluster
    if (now - this.#proposedAt < PROPOSAL_RETRY_MS) return null
    this.#proposedAt = now
    this.#claim()
    for (const [to, buckets] of this.#missing(now)) {
      if (moveProblem(this.#cluster, this.#cluster.map.member(to)!.index, buckets, MEMORY_COPY_SHARE) !== null) continue
      for (const entry of planMove(this.#cluster.map, buckets, to).entries) this.#cluster.propose(entry)
    }
    return this.#wanted.size === 0 ? () => undefined : null
  }

  /**
   * The planner may have given the same order first. The leader must still hear of ours, or its balancing may take the
   * bucket away again.
   */
  #claim(): void {
    const fresh = [...this.#wanted].filter(([, {isNew}]) => isNew)
    for (const [, wanted] of fresh) wanted.isNew = false
    if (!this.#cluster.map.isBalancing) return
    const given = fresh.filter(([, {order}]) => ['done', 'under way'].includes(order.look()))
    for (const [node, list] of Map.groupBy(given, ([, {order}]) => order.to)) {
      const buckets = formatBuckets(list.map(([bucket]) => bucket).sort((a, b) => a - b))
      this.#cluster.propose({type: 'target', node, buckets})
    }
  }

  /** Returns the buckets whose orders must be proposed, by target. Drops moves that are done, replaced or too old. */
  #missing(now: number): Map<string, number[]> {
    const missing = new Map<string, number[]>()
    for (const [bucket, {order, until}] of this.#wanted) {
      const standing = order.look()
      if (standing === 'done' || standing === 'void' || now >= until) this.#wanted.delete(bucket)
      else if (standing === 'missing') missing.set(order.to, [...(missing.get(order.to) ?? []), bucket])
    }
    return missing
  }
}

function wantMove(engine: ClusterPort, cluster: Cluster, bucket: number, to: string): void {
  const known = engine.waits.find((wait) => wait instanceof WantedMoves)
  const wanted = known ?? new WantedMoves(cluster)
  if (!known) engine.waits.add(null, wanted)
  wanted.want(bucket, to)
}
