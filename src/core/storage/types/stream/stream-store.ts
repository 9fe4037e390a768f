/**
 * Interprets the parts of a stream (part-name.ts), and updates what each change implies: the counts of entries and
 * groups, the last id, and each consumer's list of pending entries.
 *
 *   HEAD                last id, highest deleted id, entries ever added (head.ts)
 *   an entry            its fields (fields.ts). An id above the last id is a new entry: it becomes the last id, and is
 *                       counted as added
 *   a group             entries read i64, last id 16, name
 *   a consumer          seen and active, Unix ms, i64 each, name
 *   a pending entry     consumer u32, time of its delivery u48, deliveries (a number of as many bytes as it needs)
 *
 * Deleting an entry raises the highest deleted id; a cut, which is a trim, does not.
 */
import {OP_PART_CUT, OP_PART_DELETE, OP_PART_SET} from '../../../../record/op.ts'
import {TYPE_STREAM, isLarge, pageBytes, typeOf, valueLength, valueOffset} from '../../keyspace/node.ts'
import {RECORDED_AT} from './head.ts'
import {PartCursor} from './part-cursor.ts'
import {
  ENTRY,
  ENTRY_ID_AT,
  GROUPS,
  GROUP_AT,
  HEAD,
  KIND_AT,
  OF_GROUP,
  OF_PENDING,
  PENDING_ID_AT,
  PartName,
  isPartName,
} from './part-name.ts'
import {NewPart} from './block.ts'
import {PartStore} from './part-store.ts'
import {GroupReader} from './groups.ts'
import {isPart, pendingAt} from './part-value.ts'
import {readId} from './id.ts'
import type {Change} from '../../../../record/codec.ts'
import type {Id} from './id.ts'
import type {Pending} from './part-value.ts'
import type {Memory} from '../../keyspace/memory.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

export class StreamStore {
  readonly parts: PartStore
  /** Redis' `stream-node-max-entries`. A trim with `~` removes a multiple of this many entries. */
  nodeEntries = 100
  /**
   * Redis' `stream-node-max-bytes`. A trim with `~` may also remove fewer entries if they have this many bytes. 0 turns
   * that off.
   */
  nodeBytes = 4096
  /** A shared cursor for the running command. */
  readonly cursor: PartCursor
  readonly groups: GroupReader
  readonly #keyspace: KeyStore
  readonly memory: Memory
  /** The store's own cursor, so that its lookups do not move the command's `cursor`. */
  readonly #found: PartCursor
  readonly #part = new NewPart()
  readonly #derived = new NewPart()
  readonly #name = new PartName()
  readonly #end = new PartName()

  constructor(keyspace: KeyStore) {
    this.#keyspace = keyspace
    this.memory = keyspace.memory
    this.parts = new PartStore(keyspace)
    this.cursor = new PartCursor(keyspace.memory, this.parts)
    this.groups = new GroupReader(keyspace.memory, this.parts)
    this.#found = new PartCursor(keyspace.memory, this.parts)
  }

  /** The id of the first entry, or 0 if the stream has no entries. */
  firstId(node: number): Id {
    return this.#entryId(this.#found.seek(node, this.#name.entry(0n)))
  }

  /** The id of the last entry that still exists, or 0 if the stream has no entries. */
  topId(node: number): Id {
    return this.#entryId(this.#found.seekBefore(node, this.#name.groups()))
  }

  #entryId(isThere: boolean): Id {
    if (!isThere) return 0n
    this.#found.at.readName(this.#name)
    return this.#name.bytes[0] === ENTRY ? readId(this.#name.bytes, ENTRY_ID_AT) : 0n
  }

  /** The id of the entry at the 0-based `position`, which must exist. */
  idAt(node: number, position: number): Id {
    this.#found.seekPosition(node, position)
    return this.#entryId(true)
  }

  /** The number of entries whose id is below `id`. */
  countBelow(node: number, id: Id): number {
    return this.#found.seek(node, this.#name.entry(0n)) ? this.#found.countUntil(this.#name.entry(id), Infinity) : 0
  }

  /**
   * For a trim with `~` of the entries at positions `[from, to)`. If they take about `nodeBytes` or more, returns the
   * position after the last block that ends within them. Otherwise returns `from`. An entry must exist at `to`.
   */
  endOfFullBlocks(node: number, from: number, to: number): number {
    if (this.nodeBytes === 0 || !isLarge(this.memory, node)) return from
    const index = this.parts.index(node)
    let i = index.atPosition(from)
    let start = index.before
    if (start + index.count(i) > to) return from
    for (let bytes = 0; ; start += index.count(i++)) {
      const end = start + index.count(i)
      const share = (Math.min(end, to) - Math.max(start, from)) / index.count(i)
      bytes += share * valueLength(this.memory, this.parts.blockNode(node, i))
      if (end > to) return bytes >= this.nodeBytes ? start : from
    }
  }

  hasEntry(node: number, id: Id): boolean {
    return this.#found.seek(node, this.#name.entry(id)) && this.#found.at.isAt(this.#name)
  }

  /** The pending entry of a group with this id, or null. */
  pending(node: number, group: number, id: Id): Pending | null {
    const name = this.#name.pending(group, id)
    return this.#found.seek(node, name) && this.#found.at.isAt(name) ? pendingAt(this.#found, name, group) : null
  }

  /** Applies a stream's record. See `KeyType.apply`. */
  apply(change: Change): number {
    const {op, bucket} = change
    let {node} = change
    if (node !== 0 && typeOf(this.memory, node) !== TYPE_STREAM) {
      // The key is a stream on the master, so the value of another type here is stale: a record was lost.
      if (op !== OP_PART_SET) return node
      this.#keyspace.remove(bucket, node)
      node = 0
    }
    if (op === OP_PART_SET) {
      if (!isPart(change)) return node
      return this.#set(bucket, node === 0 ? this.parts.make(change) : node, change)
    }
    if (node === 0) return 0
    if (op === OP_PART_DELETE) return this.#delete(change, node)
    return op === OP_PART_CUT ? this.#cut(change, node) : node
  }

  /** Adds a part to a large stream. The stream's own node does not move. */
  add(node: number, change: Change): void {
    if (isPart(change)) this.#set(0, node, change)
  }

  #set(bucket: number, node: number, change: Change): number {
    const {part, partOff, partLen, value, valueOff, valueLen} = change
    const fresh = this.#part
    fresh.name.read(part, partOff, partLen)
    fresh.setValue(value, valueOff, valueLen)
    const {bytes} = fresh.name
    if (bytes[0] === HEAD) {
      value.copy(
        pageBytes(this.memory, node),
        valueOffset(this.memory, node) + RECORDED_AT,
        valueOff,
        valueOff + valueLen,
      )
      return node
    }
    if (bytes[0] === ENTRY) return this.#setEntry(bucket, node)
    if (bytes[KIND_AT] === OF_PENDING) return this.#setPending(bucket, node)
    const stream = this.parts.set(bucket, node, fresh)
    if (bytes[KIND_AT] === OF_GROUP && !this.parts.wasThere) this.parts.head.addGroups(stream, 1)
    return stream
  }

  #setEntry(bucket: number, node: number): number {
    const {head} = this.parts
    const stream = this.parts.set(bucket, node, this.#part, head.enter(node, this.#part.name))
    if (!this.parts.wasThere) head.addEntries(stream, 1)
    return stream
  }

  #setPending(bucket: number, node: number): number {
    const part = this.#part
    const {name, value, valueOff} = part
    const group = name.bytes.readUInt32BE(GROUP_AT)
    const id = readId(name.bytes, PENDING_ID_AT)
    const consumer = value.readUInt32BE(valueOff)
    let stream = this.parts.set(bucket, node, part)
    const owner = this.parts.wasThere ? this.parts.before : -1
    if (owner === consumer) return stream
    if (owner >= 0) {
      stream = this.parts.remove(bucket, stream, this.#name.pendingOf(group, owner, id))
      this.parts.head.addDerived(stream, -1)
    }
    this.#derived.name.pendingOf(group, consumer, id)
    stream = this.parts.set(bucket, stream, this.#derived)
    this.parts.head.addDerived(stream, 1)
    return stream
  }

  #delete({bucket, part, partOff, partLen}: Change, node: number): number {
    if (!isPartName(part, partOff, partLen)) return node
    const {head} = this.parts
    const {name} = this.#part
    const {bytes} = name.read(part, partOff, partLen)
    let stream = this.parts.remove(bucket, node, name)
    if (bytes[0] === ENTRY) {
      if (this.parts.wasThere) head.addEntries(stream, -1)
      const id = readId(bytes, ENTRY_ID_AT)
      if (id > head.deletedId(stream)) head.setDeletedId(stream, id)
    }
    if (bytes[0] === GROUPS && bytes[KIND_AT] === OF_GROUP && this.parts.wasThere) head.addGroups(stream, -1)
    const isPending = bytes[0] === GROUPS && bytes[KIND_AT] === OF_PENDING
    if (!isPending || !this.parts.wasThere) return stream
    const owner = this.parts.before
    const group = bytes.readUInt32BE(GROUP_AT)
    stream = this.parts.remove(bucket, stream, this.#name.pendingOf(group, owner, readId(bytes, PENDING_ID_AT)))
    head.addDerived(stream, -1)
    return stream
  }

  /** Applies a cut. Only the two kinds that commands produce are supported: a range of entries, or one whole group. */
  #cut({bucket, part, partOff, partLen, value, valueOff, valueLen}: Change, node: number): number {
    const {head} = this.parts
    const from = this.#name.read(part, partOff, Math.min(partLen, this.#name.bytes.length))
    const to = this.#end.read(value, valueOff, Math.min(valueLen, this.#end.bytes.length))
    const isOfEntries = partLen > 0 && from.bytes[0] === ENTRY
    let derived = 0
    if (!isOfEntries) {
      if (from.length !== KIND_AT || to.length !== KIND_AT) return node
      const group = from.bytes.readUInt32BE(GROUP_AT)
      derived = this.groups.countPending(node, group)
      if (this.groups.has(node, group)) head.addGroups(node, -1)
    }
    const stream = this.parts.cut(bucket, node, from, to)
    if (isOfEntries) head.addEntries(stream, -this.parts.removed)
    head.addDerived(stream, -derived)
    return stream
  }
}
