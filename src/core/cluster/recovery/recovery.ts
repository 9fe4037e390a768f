/**
 * The leader's choice of each bucket's master, after processes have restarted with data on disk (returning-members.ts).
 *
 * Each recovering node reports its positions (HELD). The leader proposes `recovered` when all copies of all buckets are
 * back, or when the wait is over.
 *
 * The most advanced copy wins. With `always`, any in-sync copy has every acknowledged change, and the leader waits for
 * the others only to avoid copying them again. With `everysec`, a missing node may have up to a second more, so the
 * leader waits longer. It also waits while a node is making progress reading its log, but not for one that an empty
 * node has replaced. A returned copy that is behind the winner leaves the in-sync set, because it could otherwise be
 * promoted next.
 */
import {BUCKET_COUNT, RETURN_EVERYSEC_MS} from '../../../constants.ts'
import {COPIES_MAX, NO_NODE} from '../map/layout.ts'
import {sameAddress, type Member, type MemberInfo} from '../map/member.ts'
import {formatBuckets} from '../../../base/bucket-ranges.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {MapEntry} from '../map/entry.ts'
import type {Position} from '../peer/message.ts'

/**
 * With `always`, how long the leader waits for the other copies after the first has returned. That copy has every
 * acknowledged change, so waiting only saves copying the bucket again.
 */
export const RETURN_ALWAYS_MS = 1_000
/**
 * With `everysec`, the wait continues beyond RETURN_EVERYSEC_MS for a node that has made progress reading its log
 * within this time.
 */
const RETURN_READING_MS = 5_000

/** Describes the data on the disk of a process that asks to join. */
export interface Kept {
  /** The incarnations of this node that have written to the disk. */
  readonly lives: readonly string[]
  /** The ranges of buckets that are complete on the disk. */
  readonly whole: string
}

/**
 * Returns the entry that admits a process: `returned` if its disk has the previous incarnation's data, otherwise
 * `joined`.
 */
export function entryOf(map: ClusterMap, member: MemberInfo, kept: Kept | null): MapEntry {
  const previous = map.member(member.id)?.incarnation
  const isOurs = previous !== undefined && kept !== null && kept.lives.includes(previous)
  const mayReturn = map.syncMode !== 'no' && !member.isVoterOnly
  return isOurs && mayReturn ? {type: 'returned', member, previous, whole: kept.whole} : {type: 'joined', member}
}

export class Recovery {
  /** The reported positions, by incarnation and then by bucket. */
  readonly #held = new Map<string, ReadonlyMap<number, Position>>()
  /** When the current wait began, in monotonic ms. Null if no member is recovering. */
  #since: number | null = null
  /** The members that are not back yet and may have newer data. */
  awaited: readonly Member[] = []
  /** By node id, when an awaited member last made progress reading its log, in monotonic ms. */
  readonly #readingAt = new Map<string, number>()

  /** Records the positions of a recovering process's copies. Only its first report counts. */
  note(incarnation: string, positions: readonly Position[]): void {
    if (this.#held.has(incarnation)) return
    this.#held.set(incarnation, new Map(positions.map((position) => [position.bucket, position])))
  }

  /** Notes that a member that is not back yet has made progress reading its log. */
  noteReading(id: string, now: number): void {
    this.#readingAt.set(id, now)
  }

  /**
   * True while a recovering member waits for the leader's decision. A member that has fallen silent again does not
   * count.
   */
  isOpen(map: ClusterMap, isHeard: (member: Member) => boolean): boolean {
    const isOpen = map.members.some((member) => member?.isRecovering && isHeard(member))
    if (!isOpen) {
      this.#since = null
      this.awaited = []
      this.#held.clear()
    }
    return isOpen
  }

  /** Returns the `recovered` entry that names the new masters, or null while it is worth waiting for more members. */
  decide(map: ClusterMap, isHeard: (member: Member) => boolean, now: number): MapEntry | null {
    this.#since ??= now
    const isBack = (member: Member | null): member is Member =>
      member?.isRecovering === true && isHeard(member) && this.#held.has(member.incarnation)
    const back = map.members.filter(isBack)
    this.awaited = missingCopies(map, back).filter((member) => !isReplaced(map, member, isHeard))
    if (back.length === 0 || (this.awaited.length > 0 && this.#isWorthWaiting(map, now - this.#since, now))) return null
    const promoted = new Map<number, number[]>(back.map(({index}) => [index, []]))
    const behind = new Map<number, number[]>(back.map(({index}) => [index, []]))
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      const candidates = map.copies(bucket).filter((index) => promoted.has(index))
      if (candidates.length === 0) continue
      const master = this.#furthest(map, bucket, candidates)
      promoted.get(master)!.push(bucket)
      for (const index of candidates) if (this.#isBehind(map, bucket, index, master)) behind.get(index)!.push(bucket)
    }
    const nodes = back.map(({id: node, incarnation}) => ({node, incarnation}))
    const linesOf = (buckets: ReadonlyMap<number, readonly number[]>): {node: string; buckets: string}[] =>
      back.map(({id: node, index}) => ({node, buckets: formatBuckets(buckets.get(index)!)}))
    const less = map.syncMode !== 'always' ? {behind: linesOf(behind)} : {}
    return {type: 'recovered', revision: map.revision, nodes, masters: linesOf(promoted), ...less}
  }

  #isWorthWaiting({syncMode}: ClusterMap, waitedMs: number, now: number): boolean {
    if (syncMode === 'always') return waitedMs < RETURN_ALWAYS_MS
    const isReading = ({id}: Member): boolean =>
      now - (this.#readingAt.get(id) ?? Number.NEGATIVE_INFINITY) < RETURN_READING_MS
    return waitedMs < RETURN_EVERYSEC_MS || this.awaited.some(isReading)
  }

  #placeOf(map: ClusterMap, bucket: number, index: number): Position | undefined {
    return this.#held.get(map.members[index]!.incarnation)?.get(bucket)
  }

  #isBehind(map: ClusterMap, bucket: number, index: number, master: number): boolean {
    return isFurther(this.#placeOf(map, bucket, master), this.#placeOf(map, bucket, index))
  }

  /**
   * Returns the member with the most advanced copy. On a tie the first wins, which is the former master if it is back.
   */
  #furthest(map: ClusterMap, bucket: number, indexes: readonly number[]): number {
    const place = (index: number): Position | undefined => this.#placeOf(map, bucket, index)
    const isBetter = (a: number, b: number): boolean =>
      map.injectedBugs.has('older-copy-serves') ? isFurther(place(b), place(a)) : isFurther(place(a), place(b))
    return indexes.reduce((best, index) => (isBetter(index, best) ? index : best))
  }
}

/**
 * Returns the members that are not back but share a bucket with one that is. This runs on every tick of the wait, so it
 * allocates little.
 */
function missingCopies({inSync, members}: ClusterMap, back: readonly Member[]): Member[] {
  if (back.length === 0) return []
  const isBack = new Uint8Array(NO_NODE + 1)
  const shares = new Uint8Array(NO_NODE + 1)
  for (const {index} of back) isBack[index] = 1
  for (let start = 0; start < inSync.length; start += COPIES_MAX) {
    let end = start
    let isTheirs = 0
    while (end < start + COPIES_MAX && inSync[end] !== NO_NODE) isTheirs |= isBack[inSync[end++]!]!
    for (let i = start; i < end; i++) shares[inSync[i]!]! |= isTheirs
  }
  return members.filter((member) => member !== null).filter(({index}) => shares[index] === 1 && isBack[index] === 0)
}

/**
 * True if an empty node runs at the missing member's address, which means that its disk is lost. A node with copies
 * does not count, because it may only have inherited the address, as pods do.
 */
function isReplaced({members, inSync}: ClusterMap, missing: Member, isHeard: (member: Member) => boolean): boolean {
  return members.some(
    (other) => other !== null && sameAddress(other, missing) && isHeard(other) && !inSync.includes(other.index),
  )
}

function isFurther(a: Position | undefined, b: Position | undefined): boolean {
  if (!a || !b) return a !== undefined
  return a.positionEpoch === b.positionEpoch ? a.seq > b.seq : a.positionEpoch > b.positionEpoch
}
