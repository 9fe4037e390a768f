/**
 * Proposes the changes of the cluster map that this node wants as a master. They are grouped by kind and peer, with one
 * entry for many buckets, and repeated until the map shows them or they become pointless. Only one entry per kind and
 * peer is in flight, and later changes collect for the next. So a thousand buckets cost a few dozen entries and fsyncs.
 * A proposal may be lost or arrive late, and its conditions (epoch, master, incarnation) make a late one harmless.
 */
import {PROPOSAL_RETRY_MS} from '../../../constants.ts'
import {formatBuckets} from '../../../base/bucket-ranges.ts'
import type {AssignedBuckets, EpochBuckets, MapEntry} from '../map/entry.ts'

export type Wish = 'damaged' | 'in-sync' | 'out-of-sync' | 'move' | 'untarget'

interface Wanted {
  readonly kind: Wish
  readonly index: number
  /** The buckets in the proposal that is in flight. */
  readonly open: Set<number>
  /** The buckets that are collected for the next proposal. */
  readonly waiting: Set<number>
  proposedAt: number
}

export interface ProposalContext {
  readonly epochs: Uint32Array
  /** The assignment number of the bucket's new replica, for an `in-sync` proposal. */
  assignmentOf(bucket: number): number
  readonly selfId: string
  readonly incarnation: string
  idOf(index: number): string | null
  propose(entry: MapEntry): void
}

export class Proposals {
  readonly #context: ProposalContext
  readonly #wanted = new Map<string, Wanted>()

  constructor(context: ProposalContext) {
    this.#context = context
  }

  want(kind: Wish, bucket: number, index: number): void {
    const key = `${kind} ${index}`
    let wanted = this.#wanted.get(key)
    if (!wanted) {
      wanted = {kind, index, open: new Set(), waiting: new Set(), proposedAt: Number.NEGATIVE_INFINITY}
      this.#wanted.set(key, wanted)
    }
    if (!wanted.open.has(bucket)) wanted.waiting.add(bucket)
  }

  isWanted(kind: Wish, bucket: number, index: number): boolean {
    const wanted = this.#wanted.get(`${kind} ${index}`)
    return wanted !== undefined && (wanted.open.has(bucket) || wanted.waiting.has(bucket))
  }

  /** True if a change of this kind is pending for any bucket. */
  has(kind: Wish): boolean {
    for (const wanted of this.#wanted.values()) if (wanted.kind === kind) return true
    return false
  }

  /** Called when the bucket changes in the cluster map. Drops its proposals that took effect or became pointless. */
  settle(bucket: number, isOpen: (kind: Wish, index: number) => boolean): void {
    for (const [key, {kind, index, open, waiting}] of this.#wanted) {
      if (!(open.has(bucket) || waiting.has(bucket)) || isOpen(kind, index)) continue
      open.delete(bucket)
      waiting.delete(bucket)
      if (open.size + waiting.size === 0) this.#wanted.delete(key)
    }
  }

  /** Sends new proposals, and repeats those that have been in flight for PROPOSAL_RETRY_MS. */
  pump(now: number): void {
    for (const wanted of this.#wanted.values()) {
      const {open, waiting, proposedAt} = wanted
      if (open.size > 0 && now - proposedAt < PROPOSAL_RETRY_MS) continue
      for (const bucket of waiting) open.add(bucket)
      waiting.clear()
      wanted.proposedAt = now
      this.#propose(wanted, [...open])
    }
  }

  #propose({kind, index}: Wanted, buckets: number[]): void {
    const {selfId: from, incarnation} = this.#context
    buckets.sort((a, b) => a - b)
    if (kind === 'untarget') return this.#context.propose({type: 'untarget', buckets: formatBuckets(buckets)})
    const id = this.#context.idOf(index)
    if (id === null) return
    if (kind === 'in-sync') {
      const groups = this.#assignedGroups(buckets)
      return this.#context.propose({type: 'in-sync', from, incarnation, groups, add: id})
    }
    const groups = this.#groups(buckets)
    if (kind === 'damaged') this.#context.propose({type: 'damaged', from, incarnation, groups})
    else if (kind === 'out-of-sync') this.#context.propose({type: 'out-of-sync', from, incarnation, groups, remove: id})
    else this.#context.propose({type: 'move', from, incarnation, groups, to: id})
  }

  #groups(buckets: readonly number[]): EpochBuckets[] {
    const epochs = groupBy(buckets, (bucket) => this.#context.epochs[bucket]!)
    return [...epochs].map(([epoch, list]) => ({epoch, buckets: formatBuckets(list)}))
  }

  #assignedGroups(buckets: readonly number[]): AssignedBuckets[] {
    const assignments = groupBy(buckets, (bucket) => this.#context.assignmentOf(bucket))
    return [...assignments].flatMap(([assignment, list]) => this.#groups(list).map((group) => ({...group, assignment})))
  }
}

function groupBy(buckets: readonly number[], keyOf: (bucket: number) => number): Map<number, number[]> {
  const groups = new Map<number, number[]>()
  for (const bucket of buckets) {
    const key = keyOf(bucket)
    const group = groups.get(key)
    if (group) group.push(bucket)
    else groups.set(key, [bucket])
  }
  return groups
}
