/** Trims the beginning of a stream, for XADD and XTRIM. */
import {cutEntries, deleteEntry, deletePending} from './access.ts'
import {ID_MAX, readId} from '../../storage/types/stream/id.ts'
import {ENTRY, ENTRY_ID_AT, PartName} from '../../storage/types/stream/part-name.ts'
import {PendingWalk} from '../../storage/types/stream/pending-walk.ts'
import type {Context} from '../../execution/context.ts'
import type {Id} from '../../storage/types/stream/id.ts'
import type {Group} from '../../storage/types/stream/part-value.ts'

/**
 * How trimming treats a pending entry. KEEPREF deletes it and leaves it pending. DELREF also removes it from the
 * pending lists. ACKED keeps it until all groups have acknowledged it.
 */
export const REFERENCE_MODES = ['KEEPREF', 'DELREF', 'ACKED'] as const
export type ReferenceMode = (typeof REFERENCE_MODES)[number]

/** With `~`, one command trims at most this many of Redis' stream nodes, unless LIMIT is given. */
export const NODES_AT_ONCE = 100

export interface Trim {
  by: 'none' | 'length' | 'id'
  isAbout: boolean
  length: number
  id: Id
  limit: number
  /** Null: none was given, which means KEEPREF. */
  mode: ReferenceMode | null
}

/** Trims the open stream, and returns the number of deleted entries. The caller must wrap it in a group of records. */
export function trimStream(c: Context, trim: Trim): number {
  if (trim.by === 'none') return 0
  const {streams} = c.types
  const {head} = streams.parts
  const entries = head.entries(c.node)
  const minds = trim.mode !== null && trim.mode !== 'KEEPREF' && head.groups(c.node) > 0
  if (trim.by === 'id' && !trim.isAbout && !minds)
    return entries > 0 && streams.firstId(c.node) < trim.id ? cutEntries(c, trim.id) : 0
  const excess = excessOf(c, trim, entries)
  if (excess <= 0) return 0
  if (minds && trim.mode === 'ACKED') return deleteAcknowledged(c, excess, trim.by === 'id' ? trim.id - 1n : ID_MAX)
  const firstKept = excess === entries ? null : streams.idAt(c.node, excess)
  if (minds) deleteReferences(c, firstKept === null ? ID_MAX : firstKept - 1n)
  return cutEntries(c, firstKept)
}

/**
 * The number of entries to trim. With `~` only whole stream nodes are trimmed. A node is full at a number of entries or
 * of bytes.
 */
function excessOf(c: Context, {by, isAbout, length, id, limit}: Trim, entries: number): number {
  const {streams} = c.types
  const excess = by === 'length' ? entries - length : streams.countBelow(c.node, id)
  if (!isAbout || excess <= 0) return excess
  const most = limit === 0 ? excess : Math.min(excess, limit)
  // The last node counts as whole even if it is not full.
  if (most === entries) return most
  const step = streams.nodeEntries > 0 ? streams.nodeEntries : NODES_AT_ONCE
  // An exact trim may have taken a part of the first node.
  const gone = entries > step ? Number((streams.parts.head.added(c.node) - BigInt(entries)) % BigInt(step)) : 0
  return streams.endOfFullBlocks(c.node, Math.max(0, most - ((most + gone) % step)), most)
}

/** True if a group was not given the entry yet, or has not acknowledged it. */
export function isStillWanted(c: Context, id: Id, groups: readonly Group[]): boolean {
  return groups.some(({lastId, number}) => id > lastId || c.types.streams.pending(c.node, number, id) !== null)
}

/** Removes the entries up to `last` from the pending lists of all groups. */
function deleteReferences(c: Context, last: Id): void {
  const {streams} = c.types
  for (const {number: group} of streams.groups.groups(c.node)) {
    const ids: Id[] = []
    const range = {group, consumer: null, first: streams.firstId(c.node), last, count: Infinity, until: Infinity}
    new PendingWalk(streams, range, ({id}) => ids.push(id)).step(c.node, Infinity)
    for (const id of ids) if (streams.hasEntry(c.node, id)) deletePending(c, 1, group, id)
  }
}

/** Deletes the first `count` entries up to `last` that all groups have acknowledged; returns how many there were. */
function deleteAcknowledged(c: Context, count: number, last: Id): number {
  const {streams} = c.types
  const {cursor} = streams
  const groups = streams.groups.groups(c.node)
  const end = groups.reduce((min, {lastId}) => (lastId < min ? lastId : min), last)
  const name = new PartName()
  // Entries before the first one that stays are deleted in one cut. The others leave gaps, as with XDEL.
  const behindGap: Id[] = []
  let lastInRow: Id | null = null
  let hasGap = false
  let found = 0
  for (let isThere = cursor.seek(c.node, name.entry(0n)); isThere && found < count; isThere = cursor.forward()) {
    cursor.at.readName(name)
    const id = name.bytes[0] === ENTRY ? readId(name.bytes, ENTRY_ID_AT) : null
    if (id === null || id > end) break
    const stays = isStillWanted(c, id, groups)
    hasGap ||= stays
    if (stays) continue
    found++
    if (hasGap) behindGap.push(id)
    else lastInRow = id
  }
  if (lastInRow !== null) cutEntries(c, lastInRow === ID_MAX ? null : lastInRow + 1n)
  for (const id of behindGap) deleteEntry(c, id)
  return found
}
