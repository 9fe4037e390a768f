/**
 * Applies each bucket's line of the cluster map to this node: which node serves the bucket (roles.ts), when this node
 * starts or stops being its master, and when this node drops its copy.
 *
 *   line: master = us, recovering -> DOWN: the leader has not chosen the bucket's master yet (returning-members.ts)
 *         master = us -> Master.lead        another, alive -> FOREIGN        another that is down, or none -> DOWN
 *         handed over by us -> HANDING until the new master serves
 *         neither in sync nor being synced here -> the copy is dropped, or kept as a stale copy (stale-copies.ts)
 *   a peer knows a newer epoch than our map -> WAITING, until the map names the master of that epoch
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
  /** This process has the content of the buckets of the cluster that it founded. */
  isFounder = false
  /** Injected bug `keep-seat`. */
  keepsSeat = false

  constructor(context: BucketRolesContext) {
    this.#c = context
    this.stale = new StaleCopies(context)
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) context.roles.set(bucket, ROLE_DOWN, context.now())
  }

  /** The map's lines of these buckets changed, or all (null). `kind`: of the entry that did it. */
  changed(buckets: readonly number[] | null, kind: MapEntry['type'] | 'snapshot'): void {
    if (buckets !== null) for (const bucket of buckets) this.#refresh(bucket, kind)
    else for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) this.#refresh(bucket, kind)
    this.stale.mapChanged()
  }

  /** Members went down or came back without a change of the lines of their buckets. */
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

  /** A newer epoch of the bucket is known than the one in which this node thought to be something. */
  fenced(bucket: number): void {
    const {master, roles} = this.#c
    if (master.servesAfterHandoff) return
    master.resign(bucket, false)
    const role = roles.role[bucket]
    if (role === ROLE_SERVING || role === ROLE_HANDING) this.#set(bucket, ROLE_WAITING)
  }

  /** This node is not a member any more: others answer. */
  abandon(): void {
    const map = this.#c.map()
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      this.#c.master.resign(bucket, false)
      this.#set(bucket, map.master[bucket] === NO_NODE ? ROLE_DOWN : ROLE_FOREIGN)
    }
  }

  /** Requests that have waited for too long are answered: CLUSTERDOWN. */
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
    // A peer has told of something newer: the log will, soon.
    if (!replica.learn(bucket, map.epoch[bucket]!, index)) return
    if (map.members[self]!.isRecovering) {
      if (!map.isInSync(bucket, self)) this.stale.drop(bucket)
      return this.#set(bucket, index === self ? ROLE_DOWN : this.#foreignRole(index))
    }
    if (this.keepsSeat && map.isInSync(bucket, self)) replica.begin(bucket)
    if (index === self) {
      // What was loaded of it is not what was lost.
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
