/**
 * The content of the cluster map: the members, and for each bucket `{epoch, master, inSync[], syncing, target}`. Only
 * entries of the Raft log change it (cluster-map.ts).
 *
 *   epoch    +1 whenever the master changes         master   an index; NO_NODE = the bucket is lost
 *   inSync   the copies that have every acknowledged change; the master first, then the others ascending
 *   syncing  the member that is being given a copy  target   the member that becomes master once it is in sync
 *   assignment   identifies the order to make that copy: the revision that it led to, 0 = none. A copy made for an
 *                older order does not count
 *
 * An index is a member's small number, kept as long as it is a member.
 */
import {LEVEL_FIRST} from '../../../base/feature-level.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {Catalog} from './catalog.ts'
import {History} from './history.ts'
import {COPIES_MAX, NO_NODE} from './layout.ts'
import {NO_PAST} from './lineage.ts'
import {LEVEL_LAST_DISK, LONG_LEASE, syncModeAt} from './replay-rules.ts'
import {NO_WEIGHTS} from './weights.ts'
import type {FsyncMode} from '../../../base/fsync-mode.ts'
import type {Member} from './member.ts'
import type {InjectedBugs} from '../../../base/injected-bugs.ts'

export class MapState {
  clusterId = ''
  /** The configured number of replicas for each bucket. */
  replicas = 0
  /** The feature level that all members have agreed to work at (base/feature-level.ts). */
  level = LEVEL_FIRST
  /** True if clients need a password. A node without one is then not admitted. */
  wantsPassword = false
  /** The configured fsync mode. `syncMode` is the mode in effect. */
  fsync: FsyncMode = 'everysec'
  /** The lease terms. Each change replaces the object. */
  lease = LONG_LEASE
  /**
   * `marks` has one mark for each forced recovery, and `givenUp` the ids of all members that they removed (lineage.ts).
   */
  marks: readonly string[] = NO_PAST.marks
  givenUp: readonly string[] = NO_PAST.givenUp
  /** The weights of the heavy buckets. */
  weights = NO_WEIGHTS
  catalog = new Catalog()
  history = new History()
  /** Counts the entries that changed the map. Entries for the catalog, the history or the lease do not count. */
  revision = 0
  /** True if members have joined or left since the planner last found the cluster balanced. */
  isBalancing = false
  readonly members: (Member | null)[] = []
  readonly epoch = new Uint32Array(BUCKET_COUNT)
  readonly master = new Uint8Array(BUCKET_COUNT).fill(NO_NODE)
  readonly inSync = new Uint8Array(BUCKET_COUNT * COPIES_MAX).fill(NO_NODE)
  readonly syncing = new Uint8Array(BUCKET_COUNT).fill(NO_NODE)
  readonly assignment = new Float64Array(BUCKET_COUNT)
  readonly target = new Uint8Array(BUCKET_COUNT).fill(NO_NODE)
  injectedBugs: InjectedBugs = new Set()
  /** The buckets that the current entry has changed. */
  protected changed: number[] = []

  member(id: string): Member | null {
    for (const member of this.members) if (member?.id === id) return member
    return null
  }

  /** Returns the member, or null unless the map has this incarnation of it. */
  process(id: string, incarnation: string): Member | null {
    const member = this.member(id)
    return member?.incarnation === incarnation ? member : null
  }

  isInSync(bucket: number, index: number): boolean {
    const end = (bucket + 1) * COPIES_MAX
    for (let i = bucket * COPIES_MAX; i < end; i++) if (this.inSync[i] === index) return true
    return false
  }

  copyCount(bucket: number): number {
    const start = bucket * COPIES_MAX
    let count = 0
    while (count < COPIES_MAX && this.inSync[start + count] !== NO_NODE) count++
    return count
  }

  /**
   * True if the member may hold buckets: it is up, is not leaving, and has a working disk. If all members are leaving,
   * one stays usable, to keep and save all data. If no member has a working disk, disk failures are ignored, because
   * memory is better than nothing.
   */
  isUsable(index: number): boolean {
    const member = this.members[index]
    if (!member || member.isDown || member.isVoterOnly) return false
    if (member.stop === 'restart' && member.absence?.copiesFirst) return false
    if (member.hasBadDisk && this.members.some((other) => other !== null && isSound(other))) return false
    return !member.isLeaving || this.#keeper() === index
  }

  /**
   * If all data nodes are leaving, returns the one that must leave last, and otherwise NO_NODE. That is the node with
   * the most copies: nodes rarely ask at the same moment, and another choice would copy back what the first has already
   * given away. Nodes with a failing disk count only if no other is left, because they could not store the data.
   */
  #keeper(): number {
    const holders = this.members.filter((member) => member !== null && !member.isDown && !member.isVoterOnly)
    if (holders.some((member) => !member!.isLeaving)) return NO_NODE
    const working = this.level >= LEVEL_LAST_DISK ? holders.filter((member) => !member!.hasBadDisk) : []
    const candidates = working.length > 0 ? working : holders
    const copies = new Uint32Array(NO_NODE + 1)
    for (const index of this.inSync) copies[index]!++
    return candidates.reduce((best, member) => {
      const {index} = member!
      return best === NO_NODE || copies[index]! > copies[best]! ? index : best
    }, NO_NODE)
  }

  /** The fsync mode in effect. */
  get syncMode(): FsyncMode {
    return syncModeAt(this.level, this.fsync)
  }

  /** The number of copies that each bucket should have: the master and its replicas, limited by the usable members. */
  wantedCopies(): number {
    if (this.#keeper() !== NO_NODE) return 1
    return Math.min(this.replicas + 1, this.members.filter((_member, index) => this.isUsable(index)).length)
  }

  /** Records that the current entry has changed the bucket. */
  touch(bucket: number): void {
    this.changed.push(bucket)
  }

  /** Sets a bucket's in-sync copies: the master first, then the others ascending. */
  setCopies(bucket: number, master: number, others: readonly number[]): void {
    const start = bucket * COPIES_MAX
    const {inSync} = this
    this.master[bucket] = master
    let end = start
    if (master !== NO_NODE) inSync[end++] = master
    const first = end
    // An insertion sort in place: one entry may call this for every bucket.
    for (const index of others) {
      if (index === master) continue
      let at = end++
      for (; at > first && inSync[at - 1]! > index; at--) inSync[at] = inSync[at - 1]!
      inSync[at] = index
    }
    while (end < start + COPIES_MAX) inSync[end++] = NO_NODE
  }

  copies(bucket: number): number[] {
    const start = bucket * COPIES_MAX
    const copies: number[] = []
    for (let i = start; i < start + COPIES_MAX && this.inSync[i] !== NO_NODE; i++) copies.push(this.inSync[i]!)
    return copies
  }

  /** Orders a copy of the bucket on this member. The assignment is the revision that the current entry will produce. */
  beginSyncing(bucket: number, index: number): void {
    this.syncing[bucket] = index
    this.assignment[bucket] = this.revision + 1
  }

  /** Clears the bucket's order for a new copy. */
  endSyncing(bucket: number): void {
    this.syncing[bucket] = NO_NODE
    this.assignment[bucket] = 0
  }

  /** Removes a replica from the bucket's in-sync set. `index` must not be the master. */
  removeCopy(bucket: number, index: number): void {
    const others = this.copies(bucket).filter((copy) => copy !== index)
    this.setCopies(bucket, this.master[bucket]!, others)
    if (this.target[bucket] === index) this.target[bucket] = NO_NODE
  }
}

/** True if the member can hold buckets both in memory and on its disk. */
export function isSound({isDown, isLeaving, isVoterOnly, hasBadDisk}: Member): boolean {
  return !isDown && !isLeaving && !isVoterOnly && !hasBadDisk
}
