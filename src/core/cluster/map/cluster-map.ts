/**
 * The cluster map (map-state.ts) as a deterministic state machine: every node applies the same Raft entries in the same
 * order and gets the same map. Proposals may arrive late, twice or never, so an entry whose condition no longer holds
 * is refused, bucket by bucket if it names several.
 *
 * member-loss.ts reassigns the buckets of failed nodes, and snapshot.ts writes the map as text.
 *
 * `syncing` and `target` are orders that the master carries out. They go through Raft like the rest, so they survive
 * the loss of the leader or master that was working on them, and one entry cancels them.
 */
import {LEVEL_FIRST, levelOf, tooOld} from '../../../base/feature-level.ts'
import {BUCKET_COUNT, MEMBERS_MAX} from '../../../constants.ts'
import {COPIES_MAX, NO_NODE} from './layout.ts'
import {readSnapshot, writeSnapshot} from './snapshot.ts'
import {leaseProblem} from './lease-terms.ts'
import {GIVEN_UP} from './lineage.ts'
import {lateMember, levelOfType} from './replay-rules.ts'
import {giveUp} from './forced-recovery.ts'
import {recover, takeBack} from './returning-members.ts'
import {deposer, keepSyncing, removeCopies} from './member-loss.ts'
import {applyStop, endWaits, noteDown} from './stops.ts'
import {withWeights} from './weights.ts'
import {Catalog, type CatalogEntry} from './catalog.ts'
import {isCatalogEntry, type EpochBuckets, type MapEntry} from './entry.ts'
import {parseBuckets} from '../../../base/bucket-ranges.ts'
import {isInClusterStop, newcomer} from './member.ts'
import {MapState} from './map-state.ts'
import type {MemberInfo, Member} from './member.ts'

export {COPIES_MAX, NO_NODE}

export interface ApplyResult {
  readonly changed: boolean
  /** A human-readable reason why the entry was refused, or null if it was accepted. */
  readonly error: string | null
  /** The buckets whose state in the map changed. */
  readonly buckets: readonly number[]
  readonly membersChanged: boolean
}

/** Selects the members of the union `MapEntry` whose `type` can be one of `T`. */
type Entry<T extends MapEntry['type'], E = MapEntry> = E extends {readonly type: infer U}
  ? Extract<U, T> extends never
    ? never
    : E
  : never

export class ClusterMap extends MapState {
  static fromSnapshot(text: string): ClusterMap {
    const map = new ClusterMap()
    readSnapshot(map, text)
    return map
  }

  toSnapshot(): string {
    return writeSnapshot(this)
  }

  apply(entry: MapEntry): ApplyResult {
    this.changed = []
    if ((entry.type === 'genesis') !== (this.revision === 0))
      return this.#refuse('the cluster exists already, or not yet')
    const needed = levelOfType(entry.type)
    if (needed > this.level) return this.#refuse(`${entry.type}: this needs feature level ${needed}`)
    if (isCatalogEntry(entry) || entry.type === 'events') {
      if (entry.type !== 'events') this.catalog.apply(entry)
      else this.history.addReports(entry, (node, incarnation) => this.member(node)?.incarnation === incarnation)
      return {changed: false, error: null, buckets: [], membersChanged: false}
    }
    if (entry.type === 'lease') return this.#setLease(entry)
    const error = this.#dispatch(entry)
    if (error !== null) return this.#refuse(error)
    const isOfMembers = MEMBER_ENTRIES.has(entry.type)
    if (!isOfMembers && !SETTING_ENTRIES.has(entry.type) && this.changed.length === 0) {
      return this.#refuse(`${entry.type}: the condition holds for none of its buckets any more`)
    }
    this.revision++
    return {changed: true, error: null, buckets: this.changed, membersChanged: isOfMembers}
  }

  #refuse(error: string): ApplyResult {
    return {changed: false, error, buckets: [], membersChanged: false}
  }

  #dispatch(entry: Exclude<MapEntry, CatalogEntry | Entry<'events' | 'lease'>>): string | null {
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
        return this.#setFsync(entry)
      case 'disk':
        return this.#disk(entry)
      case 'down':
      case 'up':
        return this.#reachable(entry)
      case 'leaving':
        return this.#leaving(entry)
      case 'removed':
        return this.#removed(entry)
      case 'stopping':
      case 'away':
      case 'away-ended':
      case 'cluster-stop':
      case 'drained':
        return applyStop(this, entry)
      case 'log-sync':
        return this.#logSync(entry)
      case 'in-sync':
      case 'out-of-sync':
      case 'move':
      case 'damaged':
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
        return this.#raiseLevel(entry)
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

  /** Changes the lease terms without raising the revision, because neither clients nor the planner need to know. */
  #setLease({grantMs, waitMs}: Entry<'lease'>): ApplyResult {
    const error = leaseProblem(this.lease, {grantMs, waitMs})
    if (error === null) this.lease = {grantMs, waitMs}
    return {changed: false, error, buckets: [], membersChanged: false}
  }

  #setFsync({mode}: Entry<'fsync'>): string | null {
    if (this.fsync === mode) return 'it is so already'
    this.fsync = mode
    return null
  }

  #weigh({node, weights}: Entry<'weights'>): string | null {
    const index = this.member(node)?.index
    const own = weights.filter(({bucket}) => this.master[bucket] === index)
    if (own.length === 0) return 'it is master of none of these buckets any more'
    this.weights = withWeights(this.weights, own)
    return null
  }

  #raiseLevel(entry: Entry<'level'>): string | null {
    if (entry.level <= this.level) return 'it is so already'
    const late = lateMember(this, entry)
    if (late) return `node ${late.id} reaches only feature level ${levelOf(late.incarnation)}`
    this.level = entry.level
    return null
  }

  #setBalancing(entry: Entry<'rebalance'> | Entry<'balanced'>): string | null {
    if (this.isBalancing === (entry.type === 'rebalance')) return 'it is so already'
    // Refuse an outdated `balanced`. A node that joined after the planner ran would otherwise stay empty.
    if (entry.type === 'balanced' && entry.revision !== this.revision) return 'the map has changed since'
    this.isBalancing = entry.type === 'rebalance'
    return null
  }

  #genesis(entry: Entry<'genesis'>): null {
    const {clusterId, replicas, member, buckets, level = LEVEL_FIRST, fsync, catalog, settings = []} = entry
    this.catalog = new Catalog({...catalog, settings})
    this.clusterId = clusterId
    this.replicas = replicas
    this.level = level
    if (fsync) this.fsync = fsync
    this.members[0] = newcomer(member, 0)
    this.epoch.fill(1)
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) this.touch(bucket)
    if (member.isVoterOnly) return null
    const held = buckets === undefined ? this.changed : (parseBuckets(buckets) ?? [])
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
    let index = this.members.findIndex((other) => other === null)
    if (index < 0) index = this.members.length
    if (index >= MEMBERS_MAX) return `a cluster has at most ${MEMBERS_MAX} members`
    this.members[index] = newcomer(member, index)
    this.isBalancing = true
    // The new node may replace one that lost its disk, so stop waiting for the nodes that are away.
    if (!member.isVoterOnly) endWaits(this)
    return null
  }

  #joinedAgain(known: Member, member: MemberInfo): void {
    const {index, isDown} = known
    if (known.incarnation !== member.incarnation && !this.injectedBugs.has('keep-seat')) {
      // The node has restarted, so the copies that its previous incarnation had in memory are gone.
      removeCopies(this, index, true)
      this.isBalancing = true
      this.members[index] = newcomer(member, index)
      return
    }
    // The same incarnation has a new address or has repeated its request. It keeps its copies and its other state.
    if (isDown) this.isBalancing = true
    const {incarnation, host, port, peerHost, peerPort} = member
    this.members[index] = {...known, incarnation, host, port, peerHost, peerPort, isDown: false}
  }

  /**
   * Makes masters start or stop waiting for a synchronous data-log node. A master never stops on its own: that takes
   * this entry, or one that marks the node as down or leaving.
   */
  #logSync({node, incarnation, isOn}: Entry<'log-sync'>): string | null {
    const member = this.member(node)
    if (member?.incarnation !== incarnation || member.log !== 'sync') return 'no such member any more'
    if (isOn && (member.isDown || member.isLeaving)) return 'it is down, or leaving'
    if (member.isLogOn === isOn) return 'it is so already'
    member.isLogOn = isOn
    return null
  }

  #reachable(entry: Entry<'down'> | Entry<'up'>): string | null {
    const {type, node, incarnation} = entry
    const also = entry.type === 'down' ? entry.also : undefined
    const member = this.member(node)
    if (member?.incarnation !== incarnation) return 'no such member any more'
    if (member.isDown === (type === 'down')) return 'it is so already'
    if (member.isRecovering) return 'its buckets need a new master first'
    if (type === 'down') {
      const members = [member, ...(also ?? []).flatMap((one) => this.process(one.node, one.incarnation) ?? [])]
      members.forEach(setDown)
      noteDown(this, members, entry)
    } else {
      if (member.stop === 'restart') return 'it is away'
      member.isDown = false
      this.isBalancing = true
    }
    // A member that is back may now take over buckets from members that are still down and had no live successor.
    for (const other of this.members) if (other?.isDown) removeCopies(this, other.index, false)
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
    // The node may have been killed while leaving and have rejoined since. An entry for its old incarnation must not
    // remove the new one.
    if (incarnation !== undefined && (member.incarnation !== incarnation || !member.isLeaving)) return 'it stays'
    if (!member.isDown && this.#holdsCopies(member.index)) return 'it is alive and holds buckets: stop it first'
    removeCopies(this, member.index, true)
    this.members[member.index] = null
    while (this.members.length > 0 && this.members[this.members.length - 1] === null) this.members.pop()
    this.isBalancing = true
    return null
  }

  #holdsCopies(index: number): boolean {
    for (let i = 0; i < this.inSync.length; i++) if (this.inSync[i] === index) return true
    return false
  }

  #refill(entry: Entry<'accept-loss'> | Entry<'restore'>): string | null {
    const member = this.member(entry.node)
    if (!member || member.isDown || member.isVoterOnly) return 'no such member that could hold buckets'
    if (entry.type === 'restore' && member.incarnation !== entry.incarnation) return 'another process by now'
    return this.#each(entry.buckets, (bucket) => {
      if (this.master[bucket] !== NO_NODE) return false
      this.epoch[bucket]!++
      this.setCopies(bucket, member.index, [])
      return true
    })
  }

  /** Applies an order of the planner or of an operator. */
  #order({type, node, buckets}: Entry<'assign' | 'unassign' | 'target' | 'drop'>): string | null {
    const member = this.member(node)
    if (!member) return 'no such member'
    const {index} = member
    if (type === 'unassign') return this.#each(buckets, (bucket) => this.#unassign(bucket, index))
    if (type === 'drop') {
      const wanted = this.wantedCopies()
      return this.#each(buckets, (bucket) => this.#aliveCopies(bucket) > wanted && this.#drop(bucket, index))
    }
    if (!this.isUsable(index)) return 'that member is down, leaving, or holds no buckets'
    if (member.stop !== undefined && !member.isLeaving) return 'that member is stopping'
    if (type === 'assign') return this.#each(buckets, (bucket) => this.#assign(bucket, index))
    return this.#each(buckets, (bucket) => {
      const isCandidate = this.isInSync(bucket, index) || this.syncing[bucket] === index
      return isCandidate && this.master[bucket] !== index && this.#setTarget(bucket, index)
    })
  }

  #assign(bucket: number, index: number): boolean {
    if (this.master[bucket] === NO_NODE || this.syncing[bucket] !== NO_NODE) return false
    if (this.isInSync(bucket, index) || this.copyCount(bucket) >= COPIES_MAX) return false
    this.beginSyncing(bucket, index)
    return true
  }

  #unassign(bucket: number, index: number): boolean {
    if (this.syncing[bucket] !== index) return false
    this.endSyncing(bucket)
    if (this.target[bucket] === index) this.target[bucket] = NO_NODE
    return true
  }

  /** Counts the in-sync copies on live members. `drop` checks this, because a late order could leave too few copies. */
  #aliveCopies(bucket: number): number {
    return this.copies(bucket).filter((index) => !this.members[index]!.isDown).length
  }

  #drop(bucket: number, index: number): boolean {
    if (this.master[bucket] === index || !this.isInSync(bucket, index)) return false
    this.removeCopy(bucket, index)
    return true
  }

  #setTarget(bucket: number, index: number): boolean {
    if (this.target[bucket] === index) return false
    this.target[bucket] = index
    return true
  }

  #fromMaster(entry: Entry<'in-sync' | 'out-of-sync' | 'move' | 'damaged'>): string | null {
    const from = this.member(entry.from)
    if (from?.incarnation !== entry.incarnation) return 'its proposer is no member any more'
    if (entry.type === 'damaged') return this.#eachOf(entry.groups, from.index, deposer(this, from.index))
    const other = this.member(entry.type === 'in-sync' ? entry.add : entry.type === 'move' ? entry.to : entry.remove)
    if (!other) return 'no such member'
    if (entry.type === 'out-of-sync' && isInClusterStop(from)) return 'the cluster is stopping'
    if (entry.type === 'in-sync') return this.#addCopies(entry, from, other)
    const act =
      entry.type === 'move'
        ? (bucket: number) => this.#move(bucket, other)
        : (bucket: number) => this.#takeOut(bucket, other.index)
    return this.#eachOf(entry.groups, from.index, act)
  }

  #takeOut(bucket: number, index: number): boolean {
    if (!this.#drop(bucket, index)) return false
    if (!this.members[index]!.isDown) keepSyncing(this, bucket, index)
    return true
  }

  #addCopies({groups}: Entry<'in-sync'>, from: Member, other: Member): null {
    for (const group of groups) {
      this.#eachOf([group], from.index, (bucket) => this.#addCopy(bucket, other, group.assignment))
    }
    // If the proposing master has gone down since, its new replicas can take over its buckets at once.
    if (from.isDown) removeCopies(this, from.index, false)
    return null
  }

  #addCopy(bucket: number, member: Member, assignment: number): boolean {
    if (this.syncing[bucket] !== member.index || this.assignment[bucket] !== assignment || member.isDown) return false
    this.endSyncing(bucket)
    this.setCopies(bucket, this.master[bucket]!, [...this.copies(bucket), member.index])
    return true
  }

  #move(bucket: number, member: Member): boolean {
    const {index} = member
    if (this.target[bucket] !== index || member.isDown || !this.isInSync(bucket, index)) return false
    this.epoch[bucket]!++
    this.target[bucket] = NO_NODE
    this.setCopies(bucket, index, this.copies(bucket))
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

function setDown(member: Member): void {
  member.isDown = true
  member.isLogOn = false
}

export const MEMBER_ENTRIES: ReadonlySet<MapEntry['type']> = new Set([
  'genesis',
  'joined',
  'returned',
  'recovered',
  'given-up',
  'down',
  'up',
  'leaving',
  'stopping',
  'away',
  'away-ended',
  'cluster-stop',
  'drained',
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
