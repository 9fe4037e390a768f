/** Returns entries of a stream. A few are returned at once, and many or large ones by a job. */
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import {replyFields} from '../../storage/types/stream/fields.ts'
import {ENTRY, ENTRY_ID_AT, PartName} from '../../storage/types/stream/part-name.ts'
import {readId, replyIdAt} from '../../storage/types/stream/id.ts'
import type {ReadLimit} from './read-limit.ts'
import type {Id} from '../../storage/types/stream/id.ts'
import type {PartCursor} from '../../storage/types/stream/part-cursor.ts'
import type {StreamStore} from '../../storage/types/stream/stream-store.ts'

/** An entry costs as much as one key lookup, plus one more for every BYTES_PER_COST bytes. */
const BYTES_PER_COST = 2048

export interface Range {
  readonly first: Id
  readonly last: Id
  /** Infinity: all. */
  readonly count: number
  readonly isReverse: boolean
  /** Only for a walk that is done in one step. */
  readonly limit?: ReadLimit | undefined
}

/** Replies with the entry at the cursor. `name` is that entry's name. */
export function replyEntryAt(out: ReplyWriter, {at}: PartCursor, name: PartName): void {
  out.array(2)
  replyIdAt(out, name.bytes, ENTRY_ID_AT)
  replyFields(out, at.bytes, at.valueOff, at.view)
}

/** Like `replyEntryAt`, plus the fields of XREADGROUP CLAIM: the idle time and the number of earlier deliveries. */
export function replyClaimedAt(out: ReplyWriter, {at}: PartCursor, name: PartName, idleMs = 0, deliveries = 0n): void {
  out.array(4)
  replyIdAt(out, name.bytes, ENTRY_ID_AT)
  replyFields(out, at.bytes, at.valueOff, at.view)
  out.integer(idleMs)
  out.integer(Number(deliveries))
}

export class EntryWalk {
  given = 0
  replyEntry = replyEntryAt
  readonly #store: StreamStore
  readonly #range: Range
  /** The next entry of the walk, and its last. */
  readonly #next = new PartName()
  readonly #end = new PartName()
  readonly #ids: Id[] | null

  /** The ids of the returned entries are appended to `ids`. */
  constructor(store: StreamStore, range: Range, ids: Id[] | null = null) {
    this.#ids = ids
    this.#store = store
    this.#range = range
    const {first, last, isReverse} = range
    this.#next.entry(isReverse ? last : first)
    this.#end.entry(isReverse ? first : last)
  }

  /**
   * Writes entries until about `budget` is spent. Returns the rest of the budget: 0 or less if there may be more
   * entries.
   */
  step(node: number, out: ReplyWriter, budget: number): number {
    const {count, isReverse, limit} = this.#range
    const {cursor} = this.#store
    const name = this.#next
    let left = budget
    let isThere = isReverse ? this.#seekBack(node) : cursor.seek(node, name)
    for (; isThere && this.given < count; isThere = isReverse ? cursor.back() : cursor.forward()) {
      cursor.at.readName(name)
      if (name.bytes[0] !== ENTRY) return Math.max(left, 1)
      if (left <= 0) return left
      const isBehind = isReverse ? cursor.at.compare(this.#end) < 0 : cursor.at.compare(this.#end) > 0
      if (isBehind || limit?.takes(out) === false) return left
      this.replyEntry(out, cursor, name)
      this.given++
      this.#ids?.push(readId(name.bytes, ENTRY_ID_AT))
      left -= 1 + cursor.at.valueLen / BYTES_PER_COST
    }
    return Math.max(left, 1)
  }

  /** Moves the cursor to the last entry at or before `#next`. */
  #seekBack(node: number): boolean {
    const {cursor} = this.#store
    return (cursor.seek(node, this.#next) && cursor.at.isAt(this.#next)) || cursor.back()
  }
}

/** A buffer for entries whose number is not known yet. */
export const scratch = new ReplyWriter()

export function beginScratch({proto}: ReplyWriter): void {
  scratch.clear()
  scratch.proto = proto
}

export function giveScratch(out: ReplyWriter): void {
  out.rawRange(scratch.buf, 0, scratch.pos)
  // A large buffer is not kept.
  scratch.clear()
}

/**
 * Calls `head` with the number of entries in the range, and replies with them. Returns false, and writes nothing, if
 * they exceed the budget.
 */
export function replyRange(
  out: ReplyWriter,
  store: StreamStore,
  node: number,
  range: Range,
  budget: number,
  head: (count: number) => void,
): boolean {
  const walk = new EntryWalk(store, range)
  beginScratch(out)
  if (walk.step(node, scratch, budget) <= 0) return false
  head(walk.given)
  giveScratch(out)
  return true
}
