/**
 * The cluster map: who is a member, and for each bucket `{epoch, master, inSync[], syncing, target}`. A deterministic state machine over the
 * agreed log: every node applies the same entries in the same order and has the same map. An entry whose condition no longer
 * holds is refused, bucket by bucket where it names many: proposals may come late, twice or never.
 *
 *   epoch    +1 whenever the master changes         master   a slot; NO_NODE = the bucket is lost
 *   inSync   the copies that have every acknowledged change; the master first, then the others ascending
 *   syncing  who is being given a copy              target   who shall become master, once in sync
 *   assignment   which order to make that copy: the revision that it led to, 0 = none; a copy made for an older one does not count
 *
 * A slot is a member's small number, kept as long as it is a member. How failing nodes leave their buckets is in member-loss.ts; the map as
 * text in snapshot.ts.
 *
 * `syncing` and `target` are wishes: the master carries them out. They are agreed like the rest, so that none is lost with the leader or master that was at
 * it, and one entry cancels them.
 */
import {LEVEL_FIRST, levelOf, tooOld} from '../../../base/feature-level.ts'
import {BUCKET_COUNT, MEMBERS_MAX} from '../../../constants.ts'
import {COPIES_MAX, newcomer, NO_NODE} from './layout.ts'
import {readSnapshot, writeSnapshot} from './snapshot.ts'
import {GIVEN_UP, NO_PAST} from './lineage.ts'
import {giveUp} from './forced-recovery.ts'
import {recover, takeBack} from './returning-members.ts'
import {keepSyncing, strike} from './member-loss.ts'
import {NO_WEIGHTS, withWeights} from './weights.ts'
import {Catalog, type CatalogEntry} from '../catalog/catalog.ts'
import {isCatalogEntry, levelNeeded, type EpochBuckets, type MapEntry} from './entry.ts'
import type {CorePlace} from '../../../base/core-place.ts'
import {type FsyncMode} from '../../../base/fsync-mode.ts'
import {parseBuckets} from '../../../base/bucket-ranges.ts'

export {COPIES_MAX, NO_NODE}

/** Whether masters wait for a data-log node. */
export type LogMode = 'async' | 'sync'

export interface MemberInfo {
  /** 40 hex digits. */
  readonly id: string
  /** Hex digits, others at each start of the process. */
  readonly incarnation: string
  readonly host: string
  readonly port: number
  readonly peerHost: string
  readonly peerPort: number
  /** Holds no buckets. */
  readonly isVoterOnly: boolean
  /** A data-log node: is it to be waited for? Absent: it is none. */
  readonly log?: LogMode
  /** Of its kv; absent: older than 0.2. Whatever somebody says of itself: for people only. */
  readonly version?: string
  /** What fails together with it; see base/zone.ts. Absent: its host. */
  readonly zone?: string
  readonly standalonePort?: number
  /** A second client port, which speaks only TLS. */
  readonly tlsPort?: number
  readonly core?: CorePlace
}

export interface Member extends MemberInfo {
  readonly slot: number
  isDown: boolean
  /** Back with what it has on its disk, and down until it is decided who goes on with that (returning-members.ts). */
  isRecovering?: boolean
  isLeaving: boolean
  /** It cannot write what it holds to its disk; absent: it can. */
  hasBadDisk?: boolean
  /** A synchronous data-log node that every master waits for: never while it is down or leaving. */
  isLogOn: boolean
}

export interface ApplyResult {
  readonly changed: boolean
  /** Why it was refused, for a person; null if it was not. */
  readonly error: string | null
  /** Whose line changed. */
  readonly buckets: readonly number[]
  readonly membersChanged: boolean
}

/** The entries that may have one of these types. */
type Entry<T extends MapEntry['type'], E = MapEntry> = E extends {readonly type: infer U}
  ? Extract<U, T> extends never
    ? never
    : E
  : never

export class ClusterMap {
  clusterId = ''
  /** Copies besides the master that are wished for. */
  replicas = 0
  /** The feature level that all members have agreed to work at (base/feature-level.ts). */
  level = LEVEL_FIRST
  /** Clients need a password: a process that has none is not let in. */
  wantsPassword = false
  /** Asked for; what is done is `syncMode`. */
  fsync: FsyncMode = 'everysec'
  /** One for each time that members were given up for good, and the ids of all of them (lineage.ts). */
  marks: readonly string[] = NO_PAST.marks
  givenUp: readonly string[] = NO_PAST.givenUp
  /** Of heavy buckets. */
  weights = NO_WEIGHTS
  catalog = new Catalog()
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
  /** Bugs on purpose (plants.ts). */
  plants: ReadonlySet<string> = new Set()
  #changed: number[] = []

  static fromSnapshot(text: string): ClusterMap {
    const map = new ClusterMap()
    readSnapshot(map, text)
    return map
  }

  toSnapshot(): string {
    return writeSnapshot(this)
  }

  member(id: string): Member | null {
    for (const member of this.members) if (member?.id === id) return member
    return null
  }

  isInSync(bucket: number, slot: number): boolean {
    const end = (bucket + 1) * COPIES_MAX
    for (let i = bucket * COPIES_MAX; i < end; i++) if (this.inSync[i] === slot) return true
    return false
  }

  copyCount(bucket: number): number {
    const start = bucket * COPIES_MAX
    let count = 0
    while (count < COPIES_MAX && this.inSync[start + count] !== NO_NODE) count++
    return count
  }

  /**
   * Members that may hold buckets: there, staying, and with a disk that works. If all are leaving, one keeps everything: the last one saves it. If no disk
   * works, none counts: memory is better than nothing.
   */
  isUsable(slot: number): boolean {
    const member = this.members[slot]
    if (!member || member.isDown || member.isVoterOnly) return false
    if (member.hasBadDisk && this.members.some((other) => other !== null && isSound(other))) return false
    return !member.isLeaving || this.#keeper() === slot
  }

  /**
   * Of nodes that all want to leave the one that must be the last, NO_NODE if somebody stays: the one with the most copies. They rarely ask in the same moment,
   * and what the first has given away by then would have to be copied back to it.
   */
  #keeper(): number {
    const candidates = this.members.filter((member) => member !== null && !member.isDown && !member.isVoterOnly)
    if (candidates.some((member) => !member!.isLeaving)) return NO_NODE
    const copies = new Uint32Array(NO_NODE + 1)
    for (const slot of this.inSync) copies[slot]!++
    return candidates.reduce((best, member) => {
      const {slot} = member!
      return best === NO_NODE || copies[slot]! > copies[best]! ? slot : best
    }, NO_NODE)
  }

  /** When changes are safe on disks. Clusters that may have nodes without logs keep everything in memory. */
  get syncMode(): FsyncMode {
    return this.level < levelNeeded('fsync') ? 'no' : this.fsync
  }

  /** Copies that each bucket should have: as many as are wished for and there are members to hold them. */
  wantedCopies(): number {
    if (this.#keeper() !== NO_NODE) return 1
    return Math.min(this.replicas + 1, this.members.filter((_member, slot) => this.isUsable(slot)).length)
  }

  apply(entry: MapEntry): ApplyResult {
    this.#changed = []
    if ((entry.type === 'genesis') !== (this.revision === 0))
      return this.#refuse('the cluster exists already, or not yet')
    const needed = levelNeeded(entry.type)
    if (needed > this.level) return this.#refuse(`${entry.type}: this needs feature level ${needed}`)
    if (isCatalogEntry(entry)) {
      this.catalog.apply(entry)
      return {changed: false, error: null, buckets: [], membersChanged: false}
    }
    const error = this.#dispatch(entry)
    if (error !== null) return this.#refuse(error)
    const isOfMembers = MEMBER_ENTRIES.has(entry.type)
    if (!isOfMembers && !SETTING_ENTRIES.has(entry.type) && this.#changed.length === 0) {
      return this.#refuse(`${entry.type}: the condition holds for none of its buckets any more`)
    }
    this.revision++
    return {changed: true, error: null, buckets: this.#changed, membersChanged: isOfMembers}
  }

  /** Marks a bucket's line as changed; for member-loss.ts. */
  touch(bucket: number): void {
    this.#changed.push(bucket)
  }

  /** Sets a bucket's in-sync copies: the master first, then the others ascending. For member-loss.ts and this file. */
  setCopies(bucket: number, master: number, others: readonly number[]): void {
    const start = bucket * COPIES_MAX
    this.inSync.fill(NO_NODE, start, start + COPIES_MAX)
    this.master[bucket] = master
    let at = start
    if (master !== NO_NODE) this.inSync[at++] = master
    for (const slot of [...others].sort((a, b) => a - b)) if (slot !== master) this.inSync[at++] = slot
  }

  copies(bucket: number): number[] {
    const start = bucket * COPIES_MAX
    const copies: number[] = []
    for (let i = start; i < start + COPIES_MAX && this.inSync[i] !== NO_NODE; i++) copies.push(this.inSync[i]!)
    return copies
  }

  #refuse(error: string): ApplyResult {
    return {changed: false, error, buckets: [], membersChanged: false}
  }

  #dispatch(entry: Exclude<MapEntry, CatalogEntry>): string | null {
    switch (entry.type) {
      case 'genesis':
        return this.#genesis(entry)
      case 'joined':
        return this.#joined(entry)
      case 'returned':
        return takeBack(this, entry)
      case 'recovered':
        return recover(this, entry)
      case 'given-up':
        return giveUp(this, entry)
      case 'fsync':
        if (this.fsync === entry.mode) return 'it is so already'
        this.fsync = entry.mode
        return null
      case 'disk':
        return this.#disk(entry)
      case 'down':
      case 'up':
        return this.#reachable(entry)
      case 'leaving':
        return this.#leaving(entry)
      case 'removed':
        return this.#removed(entry)
      case 'log-sync':
        return this.#logSync(entry)
      case 'in-sync':
      case 'out-of-sync':
      case 'move':
        return this.#fromMaster(entry)
      case 'untarget':
        return this.#each(entry.buckets, (bucket) => this.#setTarget(bucket, NO_NODE))
      case 'restore':
      case 'accept-loss':
        return this.#refill(entry)
      case 'replicas':
        if (this.replicas === entry.count) return 'it is so already'
        this.replicas = entry.count
        return null
      case 'level':
        return this.#raiseLevel(entry.level)
      case 'password':
        if (this.wantsPassword === entry.isWanted) return 'it is so already'
        this.wantsPassword = entry.isWanted
        return null
      case 'weights':
        return this.#weigh(entry)
      case 'rebalance':
      case 'balanced':
        return this.#setBalancing(entry)
      default:
        return this.#order(entry)
    }
  }

  #weigh({node, weights}: Entry<'weights'>): string | null {
    const slot = this.member(node)?.slot
    const own = weights.filter(({bucket}) => this.master[bucket] === slot)
    if (own.length === 0) return 'it is master of none of these buckets any more'
    this.weights = withWeights(this.weights, own)
    return null
  }

  #raiseLevel(level: number): string | null {
    if (level <= this.level) return 'it is so already'
    // One that is down may come back as it was.
    const late = this.members.find((member) => member !== null && levelOf(member.incarnation) < level)
    if (late) return `node ${late.id} reaches only feature level ${levelOf(late.incarnation)}`
    this.level = level
    return null
  }

  #setBalancing(entry: Entry<'rebalance'> | Entry<'balanced'>): string | null {
    if (this.isBalancing === (entry.type === 'rebalance')) return 'it is so already'
    // Proposed while a node joined: the planner had not seen it, and without this it would stay empty.
    if (entry.type === 'balanced' && entry.revision !== this.revision) return 'the map has changed since'
    this.isBalancing = entry.type === 'rebalance'
    if (!this.isBalancing) this.isRestoring = false
    return null
  }

  #genesis({clusterId, replicas, member, buckets, level = LEVEL_FIRST, fsync, catalog}: Entry<'genesis'>): null {
    this.catalog = new Catalog(catalog)
    this.clusterId = clusterId
    this.replicas = replicas
    this.level = level
    if (fsync) this.fsync = fsync
    this.members[0] = newcomer(member, 0)
    this.epoch.fill(1)
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) this.touch(bucket)
    if (member.isVoterOnly) return null
    const held = buckets === undefined ? this.#changed : (parseBuckets(buckets) ?? [])
    for (const bucket of held) this.setCopies(bucket, 0, [])
    return null
  }

  #joined({member}: Entry<'joined'>): string | null {
    const its = levelOf(member.incarnation)
    if (its < this.level) return tooOld(its, this.level)
    if (this.givenUp.includes(member.id)) return GIVEN_UP
    const known = this.member(member.id)
    if (known) {
      this.#joinedAgain(known, member)
      return null
    }
    let slot = this.members.findIndex((other) => other === null)
    if (slot < 0) slot = this.members.length
    if (slot >= MEMBERS_MAX) return `a cluster has at most ${MEMBERS_MAX} members`
    this.members[slot] = newcomer(member, slot)
    this.isBalancing = true
    return null
  }

  #joinedAgain(known: Member, member: MemberInfo): void {
    const {slot, isDown} = known
    if (known.incarnation !== member.incarnation && !this.plants.has('keep-seat')) {
      // A new process: what the old one had in memory is gone.
      strike(this, slot, true)
      this.isBalancing = true
      this.members[slot] = newcomer(member, slot)
      return
    }
    // The same process: it has another address, or its request came twice. What it is and does stays as it is.
    if (isDown) this.isBalancing = true
    const {incarnation, host, port, peerHost, peerPort} = member
    this.members[slot] = {...known, incarnation, host, port, peerHost, peerPort, isDown: false}
  }

  /** A log node that is in step is waited for from now on; one that is late not any more: never without this entry, or its being down. */
  #logSync({node, incarnation, isOn}: Entry<'log-sync'>): string | null {
    const member = this.member(node)
    if (member?.incarnation !== incarnation || member.log !== 'sync') return 'no such member any more'
    if (isOn && (member.isDown || member.isLeaving)) return 'it is down, or leaving'
    if (member.isLogOn === isOn) return 'it is so already'
    member.isLogOn = isOn
    return null
  }

  #alsoDown(node: string, incarnation: string): void {
    const member = this.member(node)
    if (member?.incarnation !== incarnation) return
    setDown(member)
  }

  #reachable(entry: Entry<'down'> | Entry<'up'>): string | null {
    const {type, node, incarnation} = entry
    const also = entry.type === 'down' ? entry.also : undefined
    const member = this.member(node)
    if (member?.incarnation !== incarnation) return 'no such member any more'
    if (member.isDown === (type === 'down')) return 'it is so already'
    if (member.isRecovering) return 'it is decided first who goes on with its buckets'
    if (type === 'down') {
      setDown(member)
      for (const {node: id, incarnation: its} of also ?? []) this.#alsoDown(id, its)
    } else {
      member.isDown = false
      this.isBalancing = true
    }
    // One that is back is the heir of those that are not: before, nobody was there to be it.
    for (const other of this.members) if (other?.isDown) strike(this, other.slot, false)
    return null
  }

  #leaving({node, incarnation, isLeaving}: Entry<'leaving'>): string | null {
    const member = this.member(node)
    if (member?.incarnation !== incarnation) return 'no such member any more'
    if (member.isLeaving === isLeaving) return 'it is so already'
    member.isLeaving = isLeaving
    if (isLeaving) member.isLogOn = false
    this.isBalancing = true
    return null
  }

  #disk({node, incarnation, isBad}: Entry<'disk'>): string | null {
    const member = this.member(node)
    if (member?.incarnation !== incarnation) return 'no such member any more'
    if ((member.hasBadDisk ?? false) === isBad) return 'it is so already'
    if (isBad) member.hasBadDisk = true
    else delete member.hasBadDisk
    this.isBalancing = true
    return null
  }

  #removed({node, incarnation}: Entry<'removed'>): string | null {
    const member = this.member(node)
    if (!member) return 'no such member'
    // It left, was killed before it was out, and has come back as a new process: what was meant for the old one must not hit that.
    if (incarnation !== undefined && (member.incarnation !== incarnation || !member.isLeaving)) return 'it stays'
    if (!member.isDown && this.#holdsCopies(member.slot)) return 'it is alive and holds buckets: stop it first'
    strike(this, member.slot, true)
    this.members[member.slot] = null
    while (this.members.length > 0 && this.members[this.members.length - 1] === null) this.members.pop()
    this.isBalancing = true
    return null
  }

  #holdsCopies(slot: number): boolean {
    for (let i = 0; i < this.inSync.length; i++) if (this.inSync[i] === slot) return true
    return false
  }

  #refill(entry: Entry<'accept-loss'> | Entry<'restore'>): string | null {
    const member = this.member(entry.node)
    if (!member || member.isDown || member.isVoterOnly) return 'no such member that could hold buckets'
    if (entry.type === 'restore' && member.incarnation !== entry.incarnation) return 'another process by now'
    return this.#each(entry.buckets, (bucket) => {
      if (this.master[bucket] !== NO_NODE) return false
      this.epoch[bucket]!++
      this.setCopies(bucket, member.slot, [])
      return true
    })
  }

  /** Orders of the planner and of operators. */
  #order({type, node, buckets}: Entry<'assign' | 'unassign' | 'target' | 'drop'>): string | null {
    const member = this.member(node)
    if (!member) return 'no such member'
    const {slot} = member
    if (type === 'unassign') return this.#each(buckets, (bucket) => this.#unassign(bucket, slot))
    if (type === 'drop') {
      const wanted = this.wantedCopies()
      return this.#each(buckets, (bucket) => this.#aliveCopies(bucket) > wanted && this.#drop(bucket, slot))
    }
    if (!this.isUsable(slot)) return 'that member is down, leaving, or holds no buckets'
    if (type === 'assign') return this.#each(buckets, (bucket) => this.#assign(bucket, slot))
    return this.#each(buckets, (bucket) => {
      const isCandidate = this.isInSync(bucket, slot) || this.syncing[bucket] === slot
      return isCandidate && this.master[bucket] !== slot && this.#setTarget(bucket, slot)
    })
  }

  #assign(bucket: number, slot: number): boolean {
    if (this.master[bucket] === NO_NODE || this.syncing[bucket] !== NO_NODE) return false
    if (this.isInSync(bucket, slot) || this.copyCount(bucket) >= COPIES_MAX) return false
    this.beginSyncing(bucket, slot)
    return true
  }

  /** The entry that is being applied orders a copy. For member-loss.ts and this file. */
  beginSyncing(bucket: number, slot: number): void {
    this.syncing[bucket] = slot
    this.assignment[bucket] = this.revision + 1
  }

  #unassign(bucket: number, slot: number): boolean {
    if (this.syncing[bucket] !== slot) return false
    this.endSyncing(bucket)
    if (this.target[bucket] === slot) this.target[bucket] = NO_NODE
    return true
  }

  /** Nobody is being given a copy any more. For member-loss.ts and this file. */
  endSyncing(bucket: number): void {
    this.syncing[bucket] = NO_NODE
    this.assignment[bucket] = 0
  }

  /** An order to drop that comes late, after another copy went, would leave fewer than there should be. */
  #aliveCopies(bucket: number): number {
    return this.copies(bucket).filter((slot) => !this.members[slot]!.isDown).length
  }

  #drop(bucket: number, slot: number): boolean {
    if (this.master[bucket] === slot || !this.isInSync(bucket, slot)) return false
    this.removeCopy(bucket, slot)
    return true
  }

  /** Takes a copy out that is not the master's. For member-loss.ts and this file. */
  removeCopy(bucket: number, slot: number): void {
    const others = this.copies(bucket).filter((copy) => copy !== slot)
    this.setCopies(bucket, this.master[bucket]!, others)
    if (this.target[bucket] === slot) this.target[bucket] = NO_NODE
  }

  #setTarget(bucket: number, slot: number): boolean {
    if (this.target[bucket] === slot) return false
    this.target[bucket] = slot
    return true
  }

  #fromMaster(entry: Entry<'in-sync' | 'out-of-sync' | 'move'>): string | null {
    const from = this.member(entry.from)
    if (from?.incarnation !== entry.incarnation) return 'its proposer is no member any more'
    const other = this.member(entry.type === 'in-sync' ? entry.add : entry.type === 'move' ? entry.to : entry.remove)
    if (!other) return 'no such member'
    if (entry.type === 'in-sync') return this.#addCopies(entry, from, other)
    const act =
      entry.type === 'move'
        ? (bucket: number) => this.#move(bucket, other)
        : (bucket: number) => this.#takeOut(bucket, other.slot)
    return this.#eachOf(entry.groups, from.slot, act)
  }

  #takeOut(bucket: number, slot: number): boolean {
    if (!this.#drop(bucket, slot)) return false
    if (!this.members[slot]!.isDown) keepSyncing(this, bucket, slot)
    return true
  }

  #addCopies({groups}: Entry<'in-sync'>, from: Member, other: Member): null {
    for (const group of groups) {
      this.#eachOf([group], from.slot, (bucket) => this.#addCopy(bucket, other, group.assignment))
    }
    // A word of one who is down by now: its new copies need not wait for it.
    if (from.isDown) strike(this, from.slot, false)
    return null
  }

  #addCopy(bucket: number, member: Member, assignment: number): boolean {
    if (this.syncing[bucket] !== member.slot || this.assignment[bucket] !== assignment || member.isDown) return false
    this.endSyncing(bucket)
    this.setCopies(bucket, this.master[bucket]!, [...this.copies(bucket), member.slot])
    return true
  }

  #move(bucket: number, member: Member): boolean {
    const {slot} = member
    if (this.target[bucket] !== slot || member.isDown || !this.isInSync(bucket, slot)) return false
    this.epoch[bucket]!++
    this.target[bucket] = NO_NODE
    this.setCopies(bucket, slot, this.copies(bucket))
    return true
  }

  #eachOf(groups: readonly EpochBuckets[], master: number, act: (bucket: number) => boolean): null {
    for (const {epoch, buckets} of groups) {
      this.#each(buckets, (bucket) => this.master[bucket] === master && this.epoch[bucket] === epoch && act(bucket))
    }
    return null
  }

  #each(buckets: string, act: (bucket: number) => boolean): null {
    for (const bucket of parseBuckets(buckets) ?? []) if (act(bucket)) this.touch(bucket)
    return null
  }
}

/** It could hold all buckets, on its disk too. */
function isSound({isDown, isLeaving, isVoterOnly, hasBadDisk}: Member): boolean {
  return !isDown && !isLeaving && !isVoterOnly && !hasBadDisk
}

function setDown(member: Member): void {
  member.isDown = true
  member.isLogOn = false
}

const MEMBER_ENTRIES: ReadonlySet<MapEntry['type']> = new Set([
  'genesis',
  'joined',
  'returned',
  'recovered',
  'given-up',
  'down',
  'up',
  'leaving',
  'disk',
  'removed',
  'log-sync',
  'level',
  'password',
])
const SETTING_ENTRIES: ReadonlySet<MapEntry['type']> = new Set([
  'replicas',
  'fsync',
  'rebalance',
  'balanced',
  'weights',
])
