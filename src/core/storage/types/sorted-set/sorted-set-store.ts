/**
 * Sorted sets: members with scores, in the order of the scores.
 *
 * A small one is packed in its key's node (packed.ts). It becomes large when it has more than 128 members or a member
 * longer than 64 bytes, as in Redis: then each member is a node of its own, with the score as its value, in a table
 * (dict.ts) that finds it by name and in a tree (order-tree.ts) that has the order. A large one stays large.
 *
 * `get` leaves its answer in `score` and allocates nothing. Writers return the set's node, which may have moved.
 */
import {equalBytes, viewOf} from '../../../../base/bytes.ts'
import {OP_PART_DELETE, OP_PART_SET} from '../../../../record/op.ts'
import {
  fitsValue,
  flagsOfType,
  isLarge,
  pageBytes,
  pageView,
  setValueLength,
  typeOf,
  valueLength,
  valueOffset,
  writeBytes,
} from '../../keyspace/node.ts'
import {Bound} from './bound.ts'
import {LargeSortedSets} from './large-store.ts'
import {SCORE_BYTES, aimAtMember, scoreIn, setScore} from './member-record.ts'
import {
  PACKED_HEADER,
  addToCount,
  entryBytes,
  entryLength,
  memberLength,
  memberOffset,
  packedCount,
  packedEntry,
  packedRank,
  packedScore,
  writeEntry,
} from './packed.ts'
import type {Change} from '../../../../record/codec.ts'
import type {Memory} from '../../keyspace/memory.ts'
import type {PartVisitor} from '../type.ts'
import type {Codes, MemberVisitor} from './member-record.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

const PACKED_MEMBERS_MAX = 128
const PACKED_BYTES_MAX = 64
/**
 * Hard caps on the packing settings: a lookup in a packed set is a linear scan, and each length is stored in one byte.
 */
const MEMBERS_LIMIT = 512
const BYTES_LIMIT = 255

export class SortedSetStore {
  readonly large: LargeSortedSets
  /** The score of the member that the last `get` found. */
  score = 0
  readonly #codes: Codes
  readonly #keyspace: KeyStore
  readonly #memory: Memory
  readonly #bound = new Bound()
  #packedMembersMax = PACKED_MEMBERS_MAX
  #packedBytesMax = PACKED_BYTES_MAX

  constructor(keyspace: KeyStore, codes: Codes) {
    this.#codes = codes
    this.#keyspace = keyspace
    this.#memory = keyspace.memory
    this.large = new LargeSortedSets(keyspace, codes)
  }

  /**
   * A sorted set that grows beyond this many members becomes large. Changing the limit does not convert existing sets.
   */
  get packedMembersMax(): number {
    return this.#packedMembersMax
  }

  set packedMembersMax(count: number) {
    this.#packedMembersMax = Math.min(count, MEMBERS_LIMIT)
  }

  /** A sorted set becomes large when it gets a member of more bytes than this. */
  get packedBytesMax(): number {
    return this.#packedBytesMax
  }

  set packedBytesMax(bytes: number) {
    this.#packedBytesMax = Math.min(bytes, BYTES_LIMIT)
  }

  count(node: number): number {
    if (isLarge(this.#memory, node)) return this.large.count(node)
    return packedCount(pageBytes(this.#memory, node), valueOffset(this.#memory, node))
  }

  /** Looks the member up. If it exists, returns true and leaves its score in `score`. */
  get(node: number, bytes: Buffer, off: number, len: number): boolean {
    const memory = this.#memory
    if (isLarge(memory, node)) {
      const found = this.large.find(node, bytes, off, len)
      if (found !== 0) this.score = this.large.scoreOf(found)
      return found !== 0
    }
    const at = this.#findPacked(node, bytes, off, len)
    if (at >= 0) this.score = packedScore(pageView(memory, node), at)
    return at >= 0
  }

  /** Returns the number of members before the bound. */
  rank(node: number, bound: Bound): number {
    const memory = this.#memory
    if (isLarge(memory, node)) return this.large.rank(node, bound)
    const start = valueOffset(memory, node)
    const end = start + valueLength(memory, node)
    return packedRank(pageBytes(memory, node), pageView(memory, node), start, end, bound)
  }

  /** Visits `count` members starting at `rank`, backwards if `step` is -1. All of them must exist. */
  walk(node: number, rank: number, count: number, step: number, visit: MemberVisitor): void {
    if (count <= 0) return
    const memory = this.#memory
    if (isLarge(memory, node)) return this.large.walk(node, rank, count, step, visit)
    const bytes = pageBytes(memory, node)
    const view = pageView(memory, node)
    const first = step > 0 ? rank : rank - count + 1
    const places: number[] = []
    let at = packedEntry(bytes, valueOffset(memory, node), first)
    for (let i = 0; i < count; i++, at += entryLength(bytes, at)) places.push(at)
    if (step < 0) places.reverse()
    for (const place of places) {
      visit(bytes, memberOffset(bytes, place), memberLength(bytes, place), packedScore(view, place), view)
    }
  }

  /** Applies a sorted set's record. See `KeyType.apply`. */
  apply(change: Change): number {
    const {op} = change
    let {node} = change
    if (node !== 0 && typeOf(this.#memory, node) !== this.#codes.type) {
      // The key is a sorted set on the master, so the value of another type here is stale: a record was lost.
      if (op !== OP_PART_SET) return node
      this.#keyspace.remove(change.bucket, node)
      node = 0
    }
    if (op === OP_PART_SET) return this.#set(change, node)
    if (node === 0) return 0
    const set = op === OP_PART_DELETE ? this.#delete(change, node) : this.#cut(change, node)
    if (this.count(set) > 0) return set
    this.#keyspace.remove(change.bucket, set)
    return 0
  }

  /** Sets the member's score, adding the member if needed. Creates the set if `node` is 0. */
  #set(change: Change, node: number): number {
    const score = scoreIn(change)
    const {part, partOff, partLen} = change
    let set = node === 0 ? this.#make(change) : node
    if (!isLarge(this.#memory, set)) {
      const found = this.#findPacked(set, part, partOff, partLen)
      if (found >= 0) {
        if (packedScore(pageView(this.#memory, set), found) === score) return set
        set = this.#splice(change.bucket, set, found, entryLength(pageBytes(this.#memory, set), found), 0, -1)
      }
      if (partLen <= this.#packedBytesMax && this.count(set) < this.#packedMembersMax)
        return this.#insert(change, set, score)
      set = this.#enlarge(change.bucket, set)
    }
    this.large.set(set, part, partOff, partLen, score)
    return set
  }

  #insert(change: Change, node: number, score: number): number {
    const memory = this.#memory
    const {part, partOff, partLen} = change
    const rank = this.rank(node, this.#bound.atMember(score, part, partOff, partLen, false))
    this.#bound.letGo()
    const start = valueOffset(memory, node)
    const at = packedEntry(pageBytes(memory, node), start, rank)
    const set = this.#splice(change.bucket, node, at, 0, entryBytes(score, partLen), 1)
    const place = valueOffset(memory, set) + at - start
    writeBytes(memory, set, writeEntry(pageView(memory, set), place, score, partLen), part, partOff, partLen)
    return set
  }

  /** Removes the member if it exists, but keeps the set even if it is now empty. */
  #delete({bucket, part, partOff, partLen}: Change, node: number): number {
    if (isLarge(this.#memory, node)) {
      this.large.delete(node, part, partOff, partLen)
      return node
    }
    const at = this.#findPacked(node, part, partOff, partLen)
    if (at < 0) return node
    return this.#splice(bucket, node, at, entryLength(pageBytes(this.#memory, node), at), 0, -1)
  }

  /**
   * Removes the members whose bytes sort from the change's `part` up to but excluding its `value`. An empty `part`
   * means from the first member, and an empty `value` means through the last.
   */
  #cut(change: Change, node: number): number {
    const {part, partOff, partLen, value, valueOff, valueLen, bucket} = change
    const from = new Bound().atName(part, partOff, partLen, false)
    const to = new Bound().atName(value, valueOff, valueLen, false)
    const names: Buffer[] = []
    this.walk(node, 0, this.count(node), 1, (bytes, off, len) => {
      const isIn = !from.isAfter(0, bytes, off, len) && (valueLen === 0 || to.isAfter(0, bytes, off, len))
      if (isIn) names.push(Buffer.from(bytes.subarray(off, off + len)))
    })
    let set = node
    for (const name of names) {
      change.setPart(name, 0, name.length)
      set = this.#delete(change, set)
    }
    change.bucket = bucket
    change.setPart(part, partOff, partLen)
    return set
  }

  /** Fills `part` with the record of each member in turn, and calls `visit` with it. */
  each(node: number, part: Change, visit: PartVisitor): void {
    if (isLarge(this.#memory, node)) return this.large.each(node, part, visit)
    const count = this.count(node)
    const scores = Buffer.allocUnsafe(count * SCORE_BYTES)
    let i = 0
    this.walk(node, 0, count, 1, (bytes, off, len, score) => {
      aimAtMember(part, bytes, off, len, this.#codes.partType)
      scores.writeDoubleLE(score, i)
      part.setValue(scores, i, SCORE_BYTES)
      i += SCORE_BYTES
      visit(part)
    })
  }

  /** Fills `part` with the record of the member that it names. Returns false if there is no such member. */
  read(node: number, part: Change): boolean {
    if (!this.get(node, part.part, part.partOff, part.partLen)) return false
    aimAtMember(part, part.part, part.partOff, part.partLen, this.#codes.partType)
    setScore(part, this.score)
    return true
  }

  /** Turns a packed set into a large one; returns its new node. */
  #enlarge(bucket: number, node: number): number {
    const fresh = this.large.remake(node)
    this.walk(node, 0, this.count(node), 1, (bytes, off, len, score) => this.large.set(fresh, bytes, off, len, score))
    this.#keyspace.enterNode(bucket, node, fresh)
    return fresh
  }

  /** Creates an empty packed sorted set and enters it in the bucket's index. */
  #make(change: Change): number {
    const fresh = this.#keyspace.makeNode(change, flagsOfType(this.#codes.type), PACKED_HEADER)
    const at = valueOffset(this.#memory, fresh)
    pageBytes(this.#memory, fresh).fill(0, at, at + PACKED_HEADER)
    this.#keyspace.enterNode(change.bucket, 0, fresh, change.hash)
    return fresh
  }

  /** Where the packed member's entry begins, or -1. */
  #findPacked(node: number, member: Buffer, from: number, length: number): number {
    const memory = this.#memory
    const bytes = pageBytes(memory, node)
    const view = pageView(memory, node)
    const wanted = viewOf(member)
    const start = valueOffset(memory, node)
    const end = start + valueLength(memory, node)
    for (let at = start + PACKED_HEADER; at < end; at += entryLength(bytes, at)) {
      if (bytes[at] === length && equalBytes(view, memberOffset(bytes, at), wanted, from, length)) return at
    }
    return -1
  }

  /**
   * Replaces `removed` bytes at page offset `at` by a gap of `added` bytes and changes the count; the node may move.
   */
  #splice(bucket: number, node: number, at: number, removed: number, added: number, countChange: number): number {
    const memory = this.#memory
    const old = pageBytes(memory, node)
    const start = valueOffset(memory, node)
    const used = valueLength(memory, node)
    const size = used - removed + added
    let set = node
    if (fitsValue(memory, node, size)) {
      old.copyWithin(at + added, at + removed, start + used)
      setValueLength(memory, node, size)
    } else {
      set = this.#keyspace.remakeNode(node, flagsOfType(this.#codes.type), size)
      const to = valueOffset(memory, set)
      writeBytes(memory, set, to, old, start, at - start)
      writeBytes(memory, set, to + (at - start) + added, old, at + removed, start + used - at - removed)
      this.#keyspace.enterNode(bucket, node, set)
    }
    addToCount(pageBytes(memory, set), valueOffset(memory, set), countChange)
    return set
  }
}
