/**
 * The head of a stream, which is in its key's node whether the stream is small or large.
 *
 *   table i32, 0 = the parts are packed after the head | entries u32 | parts u32 | derived parts u32
 *   last id 16 | highest id that was deleted 16 | entries that were ever added u64
 *   highest id of an entry that was ever here 16 | groups u32
 *
 * Only the second line is stored in records, as the value of the part HEAD.
 */
import {viewOf} from '../../../../base/bytes.ts'
import {pageView, valueOffset} from '../../keyspace/node.ts'
import {readWideId, widenId, writeNextId, writeWideId} from './id.ts'
import {ENTRY, ENTRY_ID_AT, type PartName} from './part-name.ts'
import type {Memory} from '../../keyspace/memory.ts'
import type {Id} from './id.ts'

export const HEAD_BYTES = 76
const ENTRIES_AT = 4
const PARTS_AT = 8
const DERIVED_AT = 12
const LAST_ID_AT = 16
const DELETED_ID_AT = 32
const ADDED_AT = 48
const TOP_ID_AT = 56
const GROUPS_AT = 72
/** The offset and length of the piece of the head that records store as the part HEAD. */
export const RECORDED_AT = 16
export const RECORDED_BYTES = 40

const entered = new Uint32Array(4)

export class StreamHead {
  readonly #memory: Memory

  constructor(memory: Memory) {
    this.#memory = memory
  }

  #count(node: number, at: number): number {
    return pageView(this.#memory, node).getUint32(valueOffset(this.#memory, node) + at, true)
  }

  #addCount(node: number, at: number, change: number): void {
    const place = valueOffset(this.#memory, node) + at
    const view = pageView(this.#memory, node)
    view.setUint32(place, view.getUint32(place, true) + change, true)
  }

  entries(node: number): number {
    return this.#count(node, ENTRIES_AT)
  }

  addEntries(node: number, change: number): void {
    this.#addCount(node, ENTRIES_AT, change)
  }

  /** The number of stored parts, including derived ones. */
  parts(node: number): number {
    return this.#count(node, PARTS_AT)
  }

  addParts(node: number, change: number): void {
    this.#addCount(node, PARTS_AT, change)
  }

  /** The number of derived parts: the per-consumer copies of pending entries, which are in no record. */
  derived(node: number): number {
    return this.#count(node, DERIVED_AT)
  }

  addDerived(node: number, change: number): void {
    this.#addCount(node, DERIVED_AT, change)
  }

  groups(node: number): number {
    return this.#count(node, GROUPS_AT)
  }

  addGroups(node: number, change: number): void {
    this.#addCount(node, GROUPS_AT, change)
  }

  lastId(node: number): Id {
    return readWideId(pageView(this.#memory, node), valueOffset(this.#memory, node) + LAST_ID_AT)
  }

  /**
   * Updates the head for the entry with this name. If its id is above the last id, it becomes the last id and counts as
   * added. Returns true if the id is above every entry that was ever stored here. The two can differ when records are
   * applied a second time, because the last id is then an old one and higher entries already exist.
   */
  enter(node: number, name: PartName): boolean {
    const view = pageView(this.#memory, node)
    const start = valueOffset(this.#memory, node)
    widenId(name.bytes, ENTRY_ID_AT, entered)
    if (raise(view, start + LAST_ID_AT)) {
      const low = (view.getInt32(start + ADDED_AT + 4) + 1) | 0
      view.setInt32(start + ADDED_AT + 4, low)
      if (low === 0) view.setInt32(start + ADDED_AT, view.getInt32(start + ADDED_AT) + 1)
    }
    return raise(view, start + TOP_ID_AT)
  }

  /** True if the entry with this name is higher than any that the stream ever had. */
  isAboveAll(node: number, name: PartName): boolean {
    widenId(name.bytes, ENTRY_ID_AT, entered)
    return isBelowEntered(pageView(this.#memory, node), valueOffset(this.#memory, node) + TOP_ID_AT)
  }

  /**
   * Sets `name` to the entry name that XADD's `*` generates at `now`. Returns false if the last id is too high for
   * `writeNextId`.
   */
  nameNext(node: number, now: number, name: PartName): boolean {
    const last = valueOffset(this.#memory, node) + LAST_ID_AT
    name.bytes[0] = ENTRY
    name.length = writeNextId(name.bytes, ENTRY_ID_AT, pageView(this.#memory, node), last, now)
    return name.length > 0
  }

  /** The highest id that was deleted individually, as by XDEL, or 0 if none was. */
  deletedId(node: number): Id {
    return readWideId(pageView(this.#memory, node), valueOffset(this.#memory, node) + DELETED_ID_AT)
  }

  setDeletedId(node: number, id: Id): void {
    writeWideId(pageView(this.#memory, node), valueOffset(this.#memory, node) + DELETED_ID_AT, id)
  }

  added(node: number): bigint {
    return pageView(this.#memory, node).getBigUint64(valueOffset(this.#memory, node) + ADDED_AT)
  }
}

/** Raises the id stored at `at` to the id in `entered`. Returns true if that id was higher. */
function raise(view: DataView, at: number): boolean {
  if (!isBelowEntered(view, at)) return false
  for (let i = 0; i < 4; i++) view.setUint32(at + i * 4, entered[i]!)
  return true
}

function isBelowEntered(view: DataView, at: number): boolean {
  let i = 0
  while (i < 4 && view.getUint32(at + i * 4) === entered[i]) i++
  return i < 4 && view.getUint32(at + i * 4) < entered[i]!
}

/** Encodes the value of the part HEAD. */
export function recordedHead(lastId: Id, deletedId: Id, added: bigint): Buffer {
  const value = Buffer.allocUnsafe(RECORDED_BYTES)
  const view = viewOf(value)
  writeWideId(view, LAST_ID_AT - RECORDED_AT, lastId)
  writeWideId(view, DELETED_ID_AT - RECORDED_AT, deletedId)
  view.setBigUint64(ADDED_AT - RECORDED_AT, added)
  return value
}
