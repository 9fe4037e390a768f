/**
 * Stores sets: keys whose value is a collection of distinct members.
 *
 * A small set is packed in its key's node (set-packed.ts). A large one has a node for each member in a table (dict.ts),
 * to whose descriptor the key's node points; it stays large. A member with an expiry makes a set large.
 * Writers return the set's node, which may have moved.
 *
 * Hot path: `has` and `apply`; they allocate nothing.
 */
import {Change} from '../../../../record/codec.ts'
import {OP_PART_CUT, OP_PART_DELETE, OP_PART_SET} from '../../../../record/op.ts'
import {
  FLAG_EXPIRES,
  FLAG_LARGE,
  FLAG_PLAIN,
  NO_EXPIRY,
  TABLE_POINTER_BYTES,
  TYPE_PART,
  TYPE_SET,
  blockBytes,
  expireAt,
  flagsOfType,
  isKeyOf,
  isLarge,
  keyLength,
  keyOffset,
  pageBytes,
  setExpireAt,
  setTable,
  tableOf,
  typeOf,
  writeBytes,
  writeHead,
} from '../../keyspace/node.ts'
import {DESCRIPTOR_BYTES} from '../../keyspace/dict.ts'
import {KIND_FIXED, KIND_NODES} from '../../keyspace/memory.ts'
import {PackedSets} from './set-packed.ts'
import {EVENT_SET} from '../../changes/events.ts'
import {PART_OF_SET, readMember} from './set-part.ts'
import type {Dict} from '../../keyspace/dict.ts'
import type {Memory} from '../../keyspace/memory.ts'
import type {PartVisitor} from '../type.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

export class SetStore {
  readonly deletion = {op: OP_PART_DELETE, type: PART_OF_SET}
  readonly expired = {kind: EVENT_SET, event: 'sexpired'}
  readonly packed: PackedSets
  /** The expiry of the member that `has` has found last, in Unix ms, or NO_EXPIRY. */
  expireAt = NO_EXPIRY
  /**
   * A caller sets this when `has` has just returned false for the member that its next change adds. That change then
   * skips the lookup.
   */
  isNew = false
  readonly #keyspace: KeyStore
  readonly #memory: Memory
  readonly #dict: Dict
  /** The hash of the member that was last looked up in a large set. */
  #hash = 0
  /**
   * The node of the member that `readRandom` returned last. A delete that points at that node's own bytes skips the
   * lookup.
   */
  #picked = 0

  constructor(keyspace: KeyStore) {
    this.packed = new PackedSets(keyspace)
    this.#keyspace = keyspace
    this.#memory = keyspace.memory
    this.#dict = keyspace.dict
  }

  count(node: number): number {
    if (!isLarge(this.#memory, node)) return this.packed.count(node)
    return this.#dict.count(tableOf(this.#memory, node))
  }

  /** The number of members that have an expiry. */
  expiring(node: number): number {
    return isLarge(this.#memory, node) ? this.#dict.expiring(tableOf(this.#memory, node)) : 0
  }

  /** True also for a member that has expired. */
  has(node: number, member: Buffer, from: number, length: number): boolean {
    this.expireAt = NO_EXPIRY
    if (!isLarge(this.#memory, node)) return this.packed.has(node, member, from, length)
    const found = this.#find(node, member, from, length)
    if (found !== 0) this.expireAt = expireAt(this.#memory, found)
    return found !== 0
  }

  /** See `KeyType.read`. */
  read(node: number, part: Change): boolean {
    const {part: member, partOff, partLen} = part
    if (!this.has(node, member, partOff, partLen)) return false
    readMember(part, member, partOff, partLen, this.expireAt)
    return true
  }

  /** Applies a set's record. See `KeyType.apply`. */
  apply(change: Change): number {
    const {op, bucket} = change
    let {node} = change
    if (node !== 0 && typeOf(this.#memory, node) !== TYPE_SET) {
      // The key is a set on the master, so the value of another type here is stale: a record was lost.
      if (op !== OP_PART_SET) return node
      this.#keyspace.remove(bucket, node)
      node = 0
    }
    if (op === OP_PART_SET) return this.#add(change, node)
    if (node === 0) return 0
    const set = op === OP_PART_DELETE ? this.#delete(change, node) : op === OP_PART_CUT ? this.#cut(change, node) : node
    if (this.count(set) > 0) return set
    this.#keyspace.remove(bucket, set)
    return 0
  }

  #add(change: Change, node: number): number {
    const {isNew} = this
    this.isNew = false
    let set = node === 0 ? this.packed.make(change) : node
    if (!isLarge(this.#memory, set)) {
      const added = change.at === NO_EXPIRY ? this.packed.add(change, set, isNew) : 0
      if (added !== 0) return added
      set = this.#enlarge(change.bucket, set)
    } else if (isNew) {
      this.#insert(set, change, this.#hash)
      return set
    }
    this.add(set, change)
    return set
  }

  #delete(change: Change, node: number): number {
    if (!isLarge(this.#memory, node)) return this.packed.remove(change, node)
    const {part, partOff, partLen} = change
    const found = isKeyOf(this.#memory, this.#picked, part, partOff)
      ? this.#picked
      : this.#find(node, part, partOff, partLen)
    this.#picked = 0
    if (found === 0) return node
    this.#dict.remove(tableOf(this.#memory, node), found)
    this.#keyspace.release(found)
    return node
  }

  /** Removes a range of members by byte order. No kv command cuts a set, but the record format allows it. */
  #cut({bucket, part, partOff, partLen, value, valueOff, valueLen}: Change, node: number): number {
    const first = part.subarray(partOff, partOff + partLen)
    const end = value.subarray(valueOff, valueOff + valueLen)
    const cut: Buffer[] = []
    this.each(node, new Change(), (found) => {
      const member = found.part.subarray(found.partOff, found.partOff + found.partLen)
      if (member.compare(first) < 0 || (valueLen > 0 && member.compare(end) >= 0)) return
      cut.push(Buffer.from(member))
    })
    const change = new Change()
    change.bucket = bucket
    let set = node
    for (const member of cut) {
      change.setPart(member, 0, member.length)
      set = this.#delete(change, set)
    }
    return set
  }

  /** Visits every member. A large set is visited in the order of its table. */
  each(node: number, part: Change, visit: PartVisitor): void {
    if (!isLarge(this.#memory, node)) return this.packed.each(node, part, visit)
    const slots = this.#dict.slots(tableOf(this.#memory, node))
    for (let slot = 0; slot < slots; slot++) this.eachInSlot(node, slot, part, visit)
  }

  /** Visits the members in one slot of a large set's table. For walks in steps during which the set does not change. */
  eachInSlot(node: number, slot: number, part: Change, visit: PartVisitor): void {
    this.#dict.visit(tableOf(this.#memory, node), slot, (member) => {
      this.#readNode(member, part)
      visit(part)
    })
  }

  /**
   * Visits the members in one slot of a large set, which may change between calls. Returns the next cursor, or 0 at the
   * end.
   */
  scan(node: number, cursor: number, part: Change, visit: PartVisitor): number {
    return this.#dict.scan(tableOf(this.#memory, node), cursor, (member) => {
      this.#readNode(member, part)
      visit(part)
    })
  }

  /**
   * Fills `part` with a random member. The choice is uniform in a packed set, and almost uniform in a large one.
   * `random` returns numbers in 0..1.
   */
  readRandom(node: number, random: () => number, part: Change): void {
    if (isLarge(this.#memory, node)) {
      this.#picked = this.#keyspace.fairNode(tableOf(this.#memory, node), random)
      this.#readNode(this.#picked, part)
    } else this.packed.readNth(node, Math.floor(random() * this.packed.count(node)), part)
  }

  /** Turns a packed set into a large one; returns its new node. */
  #enlarge(bucket: number, node: number): number {
    const fresh = this.#keyspace.remakeNode(node, flagsOfType(TYPE_SET) | FLAG_LARGE, TABLE_POINTER_BYTES)
    this.#makeTable(fresh)
    this.packed.each(node, new Change(), (member) => this.#insert(fresh, member, this.#hashOf(member)))
    this.#keyspace.enterNode(bucket, node, fresh)
    return fresh
  }

  /**
   * Allocates an empty large set for the change's key, not yet in any index. Used by jobs that build a set in steps.
   */
  make(change: Change): number {
    const {at} = change
    const flags = flagsOfType(TYPE_SET) | FLAG_LARGE | (at === NO_EXPIRY ? 0 : FLAG_EXPIRES)
    const set = this.#keyspace.makeNode(change, flags, TABLE_POINTER_BYTES)
    if (at !== NO_EXPIRY) setExpireAt(this.#memory, set, at)
    this.#makeTable(set)
    return set
  }

  #makeTable(set: number): void {
    const table = this.#memory.alloc(DESCRIPTOR_BYTES, KIND_FIXED)
    this.#dict.reset(table)
    setTable(this.#memory, set, table)
    this.#dict.setOwner(table, set)
  }

  /**
   * Adds a member to a large set, whose own node does not move. If the member exists, only sets its expiry and returns
   * false.
   */
  add(set: number, change: Change): boolean {
    const found = this.#find(set, change.part, change.partOff, change.partLen)
    if (found === 0) this.#insert(set, change, this.#hash)
    else if (expireAt(this.#memory, found) !== change.at) this.#replace(set, found, change)
    return found === 0
  }

  #hashOf({part, partOff, partLen}: Change): number {
    return this.#keyspace.hash(part, partOff, partLen)
  }

  #insert(set: number, change: Change, hash: number): void {
    const member = this.#allocMember(set, change)
    this.#dict.insert(tableOf(this.#memory, set), member, hash)
    if (change.at !== NO_EXPIRY) this.#keyspace.wheel.link(member)
  }

  #replace(set: number, old: number, change: Change): void {
    const member = this.#allocMember(set, change)
    this.#dict.replace(tableOf(this.#memory, set), old, member)
    this.#keyspace.release(old)
    if (change.at !== NO_EXPIRY) this.#keyspace.wheel.link(member)
  }

  #allocMember(set: number, {part, partOff, partLen, at}: Change): number {
    const memory = this.#memory
    const flags = FLAG_PLAIN | flagsOfType(TYPE_PART) | (at === NO_EXPIRY ? 0 : FLAG_EXPIRES)
    const node = memory.alloc(blockBytes(flags, partLen, 0), KIND_NODES)
    writeHead(memory, node, flags, partLen, 0, tableOf(memory, set))
    if (at !== NO_EXPIRY) setExpireAt(memory, node, at)
    writeBytes(memory, node, keyOffset(memory, node), part, partOff, partLen)
    return node
  }

  #find(node: number, member: Buffer, from: number, length: number): number {
    this.#hash = this.#keyspace.hash(member, from, length)
    return this.#dict.find(tableOf(this.#memory, node), this.#hash, member, from, length)
  }

  #readNode(member: number, part: Change): void {
    const memory = this.#memory
    const at = expireAt(memory, member)
    readMember(part, pageBytes(memory, member), keyOffset(memory, member), keyLength(memory, member), at)
  }
}
