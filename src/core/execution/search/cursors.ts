/** The cursors of FT.AGGREGATE. Each is a result or a batch of one, on the node that joined the masters' parts. */
import {SEARCH_CURSORS_MAX, SEARCH_CURSOR_BYTES_MAX} from '../../../constants.ts'
import {Meter, finish} from '../../../json/meter.ts'
import {SearchError} from '../../../search/arguments.ts'
import {writeAggregated, type Aggregated, type CursorOptions} from '../../../search/tasks/aggregate-task.ts'
import {sizeOfValue} from '../../../search/value.ts'
import {NO_NODE} from '../../cluster/map/layout.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Upkeep} from '../../storage/search/upkeep.ts'

/** A page is limited in size because it is written without a yield, and may travel in a call between nodes. */
const PAGE_BYTES_MAX = 1024 * 1024
/** An id is a random number times this, plus the node's index in the cluster map. */
const NODE_SLOTS = NO_NODE + 1

/** Only the user who has opened a cursor may read it. */
export interface CursorName {
  readonly id: number
  readonly user: string
}

/** The query for the rows after a batch. */
export interface NextBatch {
  /** As `Upkeep.id`. */
  readonly index: string
  readonly words: readonly string[]
}

interface NewCursor extends CursorName {
  /** Null if the result has no further batch. */
  readonly nextBatch: NextBatch | null
  /** The read that has asked for this batch. Its id, which may name another node, goes on working on this one. */
  readonly resumed: {readonly id: number; readonly count: number | null} | null
  /** Returns the error for a user who could no longer run the cursor's query, or else null. */
  readonly denial: () => string | null
}

interface OpenResult extends CursorOptions, NewCursor {
  readonly result: Aggregated
  readonly upkeep: Upkeep
  next: number
  /** Unix ms. */
  usedAt: number
}

export function nodeOfCursor(id: number): number {
  return id % NODE_SLOTS
}

export function newCursorId(chance: number, nodeIndex: number): number {
  return (1 + Math.floor(chance * 2 ** 32)) * NODE_SLOTS + nodeIndex
}

export class Cursors {
  bytes = 0
  readonly #open = new Map<number, OpenResult>()
  readonly #effects: Effects

  constructor(effects: Effects) {
    this.#effects = effects
  }

  count(of?: Upkeep): number {
    return [...this.#open.values()].filter(({upkeep}) => upkeep === (of ?? upkeep)).length
  }

  /** Writes the first page. Throws a SearchError if there is no room for the rest. */
  open(name: NewCursor, upkeep: Upkeep, result: Aggregated, options: CursorOptions, out: ReplyWriter): void {
    this.#close(name.id)
    this.#open.set(name.id, {...options, ...name, result, upkeep, next: 0, usedAt: 0})
    this.bytes += result.bytes
    this.#writePage(this.#open.get(name.id)!, name.resumed?.count ?? null, out)
    if (this.count(upkeep) <= SEARCH_CURSORS_MAX && this.bytes <= SEARCH_CURSOR_BYTES_MAX) return
    this.#close(name.id)
    throw new SearchError('Too many cursors allocated for index: read them to their end, or use FT.CURSOR DEL')
  }

  has(id: number): boolean {
    return this.#find(id) !== undefined
  }

  #find(id: number): OpenResult | undefined {
    const cursor = this.#open.get(id) ?? this.#open.values().find(({resumed}) => resumed?.id === id)
    return cursor?.upkeep.isDropped ? undefined : cursor
  }

  /**
   * Writes the cursor's next page. If `count` is null, the COUNT of WITHCURSOR applies. After the last page of a batch
   * it writes nothing, closes the cursor, and returns the next batch.
   */
  read({id, user}: CursorName, count: number | null, out: ReplyWriter): NextBatch | null {
    const cursor = this.#find(id)
    const denial = cursor?.user === user ? cursor.denial() : cursorNotFound(id)
    const isUsedUp = cursor?.next === cursor?.result.rows.length
    if (cursor?.user === user && (denial !== null || isUsedUp)) this.#close(cursor.id)
    if (denial !== null) out.error(denial)
    else if (isUsedUp) return cursor!.nextBatch
    else this.#writePage(cursor!, count, out)
    return null
  }

  #writePage(cursor: OpenResult, count: number | null, out: ReplyWriter): void {
    const {id, result, next} = cursor
    const end = Math.min(result.rows.length, next + (count ?? cursor.count))
    for (let bytes = 0; cursor.next < end && bytes < PAGE_BYTES_MAX;) bytes += sizeOfValue(result.rows[cursor.next++]!)
    cursor.usedAt = this.#effects.time
    if (cursor.next === result.rows.length && cursor.nextBatch === null) this.#close(id)
    out.array(2)
    finish(writeAggregated(out, {...result, rows: result.rows.slice(next, cursor.next)}, new Meter()))
    out.integer(this.#open.has(id) ? id : 0)
  }

  delete({id, user}: CursorName, out: ReplyWriter): void {
    const cursor = this.#find(id)
    if (cursor?.user !== user) return out.error('Cursor does not exist')
    this.#close(cursor.id)
    out.ok()
  }

  tick(): void {
    for (const [id, {usedAt, idleMs, upkeep}] of this.#open)
      if (upkeep.isDropped || this.#effects.time - usedAt > idleMs) this.#close(id)
  }

  #close(id: number): void {
    this.bytes -= this.#open.get(id)?.result.bytes ?? 0
    this.#open.delete(id)
  }
}

export function cursorNotFound(id: number): string {
  return `Cursor not found, id: ${id}`
}
