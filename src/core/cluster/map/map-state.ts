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
import {levelNeeded} from './entry.ts'
import {COPIES_MAX, NO_NODE} from './layout.ts'
import {LONG_LEASE} from './lease-terms.ts'
import {NO_PAST} from './lineage.ts'
import {NO_WEIGHTS} from './weights.ts'
import type {FsyncMode} from '../../../base/fsync-mode.ts'
import type {Member} from './member.ts'

export class MapState {
  clusterId = ''
  /** Copies besides the master that are wished for. */
  replicas = 0
  /** The feature level that all members have agreed to work at (base/feature-level.ts). */
  level = LEVEL_FIRST
  /** Clients need a password: a process that has none is not let in. */
  wantsPassword = false
  /** Asked for; what is done is `syncMode`. */
  fsync: FsyncMode = 'everysec'
  /** Another object after each change. */
  lease = LONG_LEASE
  /** One for each time that members were given up for good, and the ids of all of them (lineage.ts). */
  marks: readonly string[] = NO_PAST.marks
  givenUp: readonly string[] = NO_PAST.givenUp
  /** Of heavy buckets. */
  weights = NO_WEIGHTS
  catalog = new Catalog()
  history = new History()
  /** +1 for each entry that changed something. */
  revision = 0
  /** Members came or went since the planner last found everything in balance. */
  isBalancing = false
  /** Copies went with a node since the cluster was balanced last, as far as this process has seen: not agreed on. */
  isRestoring = false
  readonly members: (Member | null)[] = []
  readonly epoch = new Uint32Array(BUCKET_COUNT)
  readonly master = new Uint8Array(BUCKET_COUNT).fill(NO_NODE)
  readonly inSync = new Uint8Array(BUCKET_COUNT * COPIES_MAX).fill(NO_NODE)
  readonly syncing = new Uint8Array(BUCKET_COUNT).fill(NO_NODE)
  readonly assignment = new Float64Array(BUCKET_COUNT)
  readonly target = new Uint8Array(BUCKET_COUNT).fill(NO_NODE)
  /** Bugs on purpose (injected-bugs.ts). */
  injectedBugs: ReadonlySet<string> = new Set()
  /** Buckets whose line the current entry has changed. */
  protected changed: number[] = []

  member(id: string): Member | null {
    for (const member of this.members) if (member?.id === id) return member
    return null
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
   * Members that may hold buckets: there, staying, and with a disk that works. If all are leaving, one keeps
   * everything: the last one saves it. If no disk works, none counts: memory is better than nothing.
   */
  isUsable(index: number): boolean {
    const member = this.members[index]
    if (!member || member.isDown || member.isVoterOnly) return false
    if (member.stop === 'restart' && member.absence?.copiesFirst) return false
    if (member.hasBadDisk && this.members.some((other) => other !== null && isSound(other))) return false
    return !member.isLeaving || this.#keeper() === index
  }

  /**
   * Of nodes that all want to leave the one that must be the last, NO_NODE if somebody stays: the one with the most
   * copies. They rarely ask in the same moment, and what the first has given away by then would have to be copied back
   * to it.
   */
  #keeper(): number {
    const candidates = this.members.filter((member) => member !== null && !member.isDown && !member.isVoterOnly)
    if (candidates.some((member) => !member!.isLeaving)) return NO_NODE
    const copies = new Uint32Array(NO_NODE + 1)
    for (const index of this.inSync) copies[index]!++
    return candidates.reduce((best, member) => {
      const {index} = member!
      return best === NO_NODE || copies[index]! > copies[best]! ? index : best
    }, NO_NODE)
  }

  /** When changes are safe on disks. Clusters that may have nodes without logs keep everything in memory. */
  get syncMode(): FsyncMode {
    return this.level < levelNeeded('fsync') ? 'no' : this.fsync
  }

  /** Copies that each bucket should have: as many as are wished for and there are members to hold them. */
  wantedCopies(): number {
    if (this.#keeper() !== NO_NODE) return 1
    return Math.min(this.replicas + 1, this.members.filter((_member, index) => this.isUsable(index)).length)
  }

  /** Marks a bucket's line as changed. */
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

  /** The entry that is being applied orders a copy. */
  beginSyncing(bucket: number, index: number): void {
    this.syncing[bucket] = index
    this.assignment[bucket] = this.revision + 1
  }

  /** Nobody is being given a copy any more. */
  endSyncing(bucket: number): void {
    this.syncing[bucket] = NO_NODE
    this.assignment[bucket] = 0
  }

  /** Takes a copy out that is not the master's. */
  removeCopy(bucket: number, index: number): void {
    const others = this.copies(bucket).filter((copy) => copy !== index)
    this.setCopies(bucket, this.master[bucket]!, others)
    if (this.target[bucket] === index) this.target[bucket] = NO_NODE
  }
}

/** It could hold all buckets, on its disk too. */
export function isSound({isDown, isLeaving, isVoterOnly, hasBadDisk}: Member): boolean {
  return !isDown && !isLeaving && !isVoterOnly && !hasBadDisk
}
