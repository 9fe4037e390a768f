/**
 * Applies each bucket's state in the cluster map to this node: which node serves the bucket (roles.ts), when this node
 * starts or stops being its master, and when this node drops its copy.
 *
 *   this node is master but recovering     DOWN until the leader has chosen the master (returning-members.ts)
 *   this node is master                    Master.lead
 *   another live node is master            FOREIGN
 *   the master is down, or there is none   DOWN
 *   this node has handed the bucket over   HANDING until the new master serves
 *   neither in sync nor syncing here       the copy is dropped, or kept as a stale copy (stale-copies.ts)
 *   a peer knows a newer epoch             WAITING until the map names the master of that epoch
 */
import {BUCKET_COUNT} from '../../constants.ts'
import {ROLE_DOWN, ROLE_FOREIGN, ROLE_HANDING, ROLE_SERVING, ROLE_WAITING} from './replication/roles.ts'
import {NO_NODE} from './map/cluster-map.ts'
import {StaleCopies, type StaleCopiesContext} from './stale-copies.ts'
import type {MapEntry} from './map/entry.ts'
import type {Stalls} from './peer/stalls.ts'
import type {Master} from './replication/master.ts'
import type {Roles} from './replication/roles.ts'

/** Requests wait no longer than this for a master to become ready. */
const PARK_MS = 4_000

export interface BucketRolesContext extends StaleCopiesContext {
  readonly roles: Roles
  readonly master: Master
  readonly stalls: Stalls
  now(): number
}

export class BucketRoles {
  readonly #c: BucketRolesContext
  readonly stale: StaleCopies
  /** True if this process created the cluster, and so has the initial content of its buckets. */
  isFounder = false
  /** Injected bug `keep-seat`. */
  keepsSeat = false

  constructor(context: BucketRolesContext) {
    this.#c = context
    this.stale = new StaleCopies(context)
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) context.roles.set(bucket, ROLE_DOWN, context.now())
  }

  /**
   * Called when these buckets changed in the cluster map. Null means all buckets, and `kind` is the Raft entry's type.
   */
  changed(buckets: readonly number[] | null, kind: MapEntry['type'] | 'snapshot'): void {
    if (buckets !== null) for (const bucket of buckets) this.#refresh(bucket, kind)
    else for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) this.#refresh(bucket, kind)
    this.stale.mapChanged()
  }

  /**
   * Updates the roles of other nodes' buckets after members went down or came back without a change of those buckets.
   */
  membersChanged(): void {
    const {roles} = this.#c
    const map = this.#c.map()
    const self = this.#c.selfIndex()
    const roleOf = Uint8Array.from({length: NO_NODE + 1}, (_, index) => this.#foreignRole(index))
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      const role = roles.role[bucket]!
      const master = map.master[bucket]!
      const isForeign = role === ROLE_FOREIGN || (role === ROLE_DOWN && master !== self)
      if (isForeign && role !== roleOf[master]) this.#set(bucket, roleOf[master]!)
    }
  }

  /** Stops serving the bucket, because a newer epoch has become known. */
  fenced(bucket: number): void {
    const {master, roles} = this.#c
    if (master.servesAfterHandoff) return
    master.resign(bucket, false)
    const role = roles.role[bucket]
    if (role === ROLE_SERVING || role === ROLE_HANDING) this.#set(bucket, ROLE_WAITING)
  }

  /** Gives up all buckets because this node is no longer a member. Clients are redirected to the masters in the map. */
  abandon(): void {
    const map = this.#c.map()
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      this.#c.master.resign(bucket, false)
      this.#set(bucket, map.master[bucket] === NO_NODE ? ROLE_DOWN : ROLE_FOREIGN)
    }
  }

  /** Marks buckets that have been parked for too long as DOWN, so that their requests get CLUSTERDOWN. */
  tick(now: number): void {
    const {roles, stalls} = this.#c
    for (const bucket of roles.parkedSince(stalls.ago(PARK_MS, now))) this.#set(bucket, ROLE_DOWN)
  }

  #refresh(bucket: number, kind: MapEntry['type'] | 'snapshot'): void {
    const {master, replica} = this.#c
    const map = this.#c.map()
    const self = this.#c.selfIndex()
    const index = map.master[bucket]!
    if (self === NO_NODE) {
      master.resign(bucket, false)
      return this.#set(bucket, this.#foreignRole(index))
    }
    // Skip the bucket if a peer has reported a newer epoch. The Raft log will bring that epoch soon.
    if (!replica.learn(bucket, map.epoch[bucket]!, index)) return
    if (map.members[self]!.isRecovering) {
      if (!map.isInSync(bucket, self)) this.stale.drop(bucket)
      return this.#set(bucket, index === self ? ROLE_DOWN : this.#foreignRole(index))
    }
    if (this.keepsSeat && map.isInSync(bucket, self)) replica.begin(bucket)
    if (index === self) {
      // The bucket restarts empty, so discard any loaded or stale data, which is not the data that was lost.
      if (kind === 'accept-loss') replica.dropLoaded(bucket)
      if (kind === 'genesis' ? this.isFounder : kind === 'accept-loss' || kind === 'restore') {
        replica.begin(bucket)
        replica.noteLoaded(bucket)
      }
      return master.lead(bucket, kind)
    }
    master.resign(bucket, kind === 'move')
    master.noteMaster(bucket, index)
    if (!map.isInSync(bucket, self) && map.syncing[bucket] !== self) this.stale.drop(bucket)
    this.#set(bucket, master.isDeparted(bucket) ? ROLE_HANDING : this.#foreignRole(index))
  }

  #foreignRole(index: number): number {
    const member = this.#c.map().members[index]
    return member && !member.isDown ? ROLE_FOREIGN : ROLE_DOWN
  }

  #set(bucket: number, role: number): void {
    this.#c.roles.set(bucket, role, this.#c.now())
  }
}
