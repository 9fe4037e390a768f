/**
 * The leader's choice of each bucket's master, after processes have restarted with data on disk (returning-members.ts).
 *
 *   each recovering node reports its positions (HELD) ... all copies of all buckets are back, or the wait is over -->
 *   `recovered`
 *
 * The most advanced copy wins. With `always`, any in-sync copy has every acknowledged change, and the leader waits for
 * the others only to avoid copying them again. With `everysec`, a missing node may have up to a second more, so the
 * leader waits longer. It also waits while a node is making progress reading its log, but not for one that an empty
 * node has replaced. A returned copy that is behind the winner leaves the in-sync set, because it could otherwise be
 * promoted next.
 */
import {BUCKET_COUNT, RETURN_EVERYSEC_MS} from '../../../constants.ts'
import {LEVEL_BEHIND, levelNeeded} from '../map/entry.ts'
import {COPIES_MAX, NO_NODE} from '../map/layout.ts'
import {sameAddress, type Member, type MemberInfo} from '../map/member.ts'
import {formatBuckets} from '../../../base/bucket-ranges.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {MapEntry} from '../map/entry.ts'
import type {Position} from '../peer/message.ts'

/**
 * After all copies of a bucket died, one that is back with everything waits so long for the others: they are spared a
 * new copy.
 */
export const RETURN_ALWAYS_MS = 1_000
/**
 * One that may lack the last second waits RETURN_EVERYSEC_MS, and longer for one that is still reading its log, if it
 * has come further within this.
 */
const RETURN_READING_MS = 5_000

/** What a process that asks to be let in has on its disk. */
export interface Kept {
  /** Lives of this node that have written there. */
  readonly lives: readonly string[]
  /** Buckets of which everything is there. */
  readonly whole: string
}

/** The entry that lets a process in. */
export function entryOf(map: ClusterMap, member: MemberInfo, kept: Kept | null): MapEntry {
  const previous = map.member(member.id)?.incarnation
  const isOurs = previous !== undefined && kept !== null && kept.lives.includes(previous)
  const mayReturn = map.level >= levelNeeded('returned') && map.syncMode !== 'no' && !member.isVoterOnly
  return isOurs && mayReturn ? {type: 'returned', member, previous, whole: kept.whole} : {type: 'joined', member}
}

export class Recovery {
  /** By incarnation, then bucket. */
  readonly #held = new Map<string, ReadonlyMap<number, Position>>()
  /** Monotonic ms; null: nobody is recovering. */
  #since: number | null = null
  /** Who may have more and is not back. */
  awaited: readonly Member[] = []
  /** When each of them was last known to have read more of its log, monotonic ms. */
  readonly #readingAt = new Map<string, number>()

  /** A process says how far its copies are. */
  note(incarnation: string, positions: readonly Position[]): void {
    if (this.#held.has(incarnation)) return
    this.#held.set(incarnation, new Map(positions.map((position) => [position.bucket, position])))
  }

  /** A member that is not back has come further with its log. */
  noteReading(id: string, now: number): void {
    this.#readingAt.set(id, now)
  }

  /** Somebody is back, and it is not decided yet. One that died meanwhile is not waited for. */
  isOpen(map: ClusterMap, isHeard: (member: Member) => boolean): boolean {
    const isOpen = map.members.some((member) => member?.isRecovering && isHeard(member))
    if (!isOpen) {
      this.#since = null
      this.awaited = []
      this.#held.clear()
    }
    return isOpen
  }

  /** Null: some may still come. */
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
    const less = map.level >= LEVEL_BEHIND && map.syncMode !== 'always' ? {behind: linesOf(behind)} : {}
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

  /** Of equals the first: the master that was. */
  #furthest(map: ClusterMap, bucket: number, indexes: readonly number[]): number {
    const place = (index: number): Position | undefined => this.#placeOf(map, bucket, index)
    const isBetter = (a: number, b: number): boolean =>
      map.injectedBugs.has('older-copy-serves') ? isFurther(place(b), place(a)) : isFurther(place(a), place(b))
    return indexes.reduce((best, index) => (isBetter(index, best) ? index : best))
  }
}

/**
 * The members that share a bucket with one that is back, and are not back themselves. It runs with every tick of the
 * wait, so it allocates little.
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
 * An empty node runs at its address, so its disk is lost. One that has copies may only have got the address, as pods
 * do.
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
