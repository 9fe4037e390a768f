/**
 * Sums up a move. A rebalance takes hundreds of entries, and is one event: the tally begins with the first order, and
 * ends when nothing has been under way for a second. Every node keeps one in memory, so a new leader can report a move
 * that began under the old one.
 */
import {formatAddress} from '../../../base/address.ts'
import {bucketsWhere} from '../../../base/bucket-ranges.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {NO_NODE} from '../map/layout.ts'
import {aboutBuckets, countText, durationText, listText} from './wording.ts'
import type {EventFacts} from '../../../base/monitoring/cluster-event.ts'
import type {MapEntry} from '../map/entry.ts'
import type {MapState} from '../map/map-state.ts'

const QUIET_MS = 1_000
const MOVE_ENTRIES: ReadonlySet<MapEntry['type']> = new Set(['assign', 'target', 'in-sync', 'move'])
/** Bit flags for what happened to a bucket: it got a new master, or a new replica. */
const MOVED = 1
const COPIED = 2

interface Move {
  /** The times of the move's first and last entry, in monotonic ms. */
  readonly beganAt: number
  lastAt: number
  readonly buckets: Uint8Array
  /** Addresses of the new masters. */
  readonly to: Set<string>
  isBalancing: boolean
  by: string | undefined
}

export class MoveTally {
  #move: Move | null = null

  /** Counts an applied entry and the buckets that it changed. `by` is the client that requested the entry. */
  note(map: MapState, entry: MapEntry, buckets: readonly number[], by: string | undefined, now: number): void {
    const isAskedFor = entry.type === 'rebalance' && by !== undefined
    if (!MOVE_ENTRIES.has(entry.type) && !isAskedFor) return
    const move = (this.#move ??= begin(now))
    move.lastAt = now
    move.by ??= by
    move.isBalancing ||= map.isBalancing
    if (entry.type !== 'move' && entry.type !== 'in-sync') return
    if (entry.type === 'move') move.to.add(formatAddress(map.member(entry.to)!))
    for (const bucket of buckets) move.buckets[bucket]! |= entry.type === 'move' ? MOVED : COPIED
  }

  /** The event of a move that has just ended, or null. */
  take(map: MapState, now: number): EventFacts | null {
    const move = this.#move
    if (move === null || now - move.lastAt < QUIET_MS || isUnderWay(map)) return null
    this.#move = null
    return eventOf(move)
  }
}

function begin(now: number): Move {
  const buckets = new Uint8Array(BUCKET_COUNT)
  return {beganAt: now, lastAt: now, buckets, to: new Set(), isBalancing: false, by: undefined}
}

function isUnderWay({isBalancing, syncing, target}: MapState): boolean {
  return isBalancing || syncing.some((index) => index !== NO_NODE) || target.some((index) => index !== NO_NODE)
}

function eventOf({beganAt, lastAt, buckets, to, isBalancing, by}: Move): EventFacts | null {
  const having = (bits: number): number[] => bucketsWhere((bucket) => (buckets[bucket]! & bits) !== 0)
  const [moved, copied] = [having(MOVED).length, having(COPIED).length]
  if (moved + copied === 0) return null
  const parts = [
    ...(moved > 0 ? [`${countText(moved, 'bucket')} moved to ${listText([...to])}`] : []),
    ...(copied > 0 ? [`${countText(copied, 'bucket')} got a new replica`] : []),
  ]
  const durationMs = Math.round(lastAt - beganAt)
  return {
    kind: 'move',
    text: `${parts.join(', and ')} in ${durationText(durationMs)}`,
    cause: isBalancing ? 'rebalance' : 'order',
    ...{...aboutBuckets(having(MOVED | COPIED)), durationMs, ...(by && {by})},
  }
}
