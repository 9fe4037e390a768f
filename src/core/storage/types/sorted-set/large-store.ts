/**
 * Large sorted sets. The key's value is two pointers: to a table, which finds a member by its name, and to the root of
 * a tree, which has them in order. A member is a node of its own whose value is the score; table and tree lead to the
 * same one.
 */
import {NO_EXPIRY} from '../../../../record/codec.ts'
import {DESCRIPTOR_BYTES} from '../../keyspace/dict.ts'
import {KIND_FIXED, KIND_NODES} from '../../keyspace/memory.ts'
import {
  FLAG_EXPIRES,
  FLAG_LARGE,
  FLAG_PLAIN,
  TABLE_POINTER_BYTES,
  TYPE_PART,
  blockBytes,
  flagsOfType,
  isKeyOf,
  keyLength,
  keyOffset,
  pageBytes,
  pageView,
  setExpireAt,
  setTable,
  tableOf,
  valueOffset,
  writeBytes,
  writeHead,
} from '../../keyspace/node.ts'
import {Bound} from './bound.ts'
import {SCORE_BYTES, aimAtMember, scoreIn} from './member-record.ts'
import {OrderTree} from './order-tree.ts'
import {entryCount, memberAt, scoreAt} from './tree-block.ts'
import type {Change} from '../../../../record/codec.ts'
import type {ReplyWriter} from '../../../../resp/reply-writer.ts'
import type {Dict} from '../../keyspace/dict.ts'
import type {Memory} from '../../keyspace/memory.ts'
import type {PartVisitor} from '../type.ts'
import type {Codes, MemberVisitor} from './member-record.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

const VALUE_BYTES = 2 * TABLE_POINTER_BYTES
/** At most this many of a tree's blocks are freed at once. The rest are freed later, in steps. */
const FREE_NOW_MAX = 64

export class LargeSortedSets {
  readonly #codes: Codes
  readonly #keyspace: KeyStore
  readonly #memory: Memory
  readonly #dict: Dict
  readonly #tree: OrderTree
  readonly #bound = new Bound()
  /** The node and the rank of the member that `pick` returned last. */
  #picked = 0
  #pickedRank = 0

  constructor(keyspace: KeyStore, codes: Codes) {
    this.#codes = codes
    this.#keyspace = keyspace
    this.#memory = keyspace.memory
    this.#dict = keyspace.dict
    this.#tree = new OrderTree(keyspace.memory)
  }

  count(set: number): number {
    return this.#dict.count(tableOf(this.#memory, set))
  }

  /** The member's node, or 0. */
  find(set: number, bytes: Buffer, off: number, len: number): number {
    return this.#dict.find(tableOf(this.#memory, set), this.#keyspace.hash(bytes, off, len), bytes, off, len)
  }

  scoreOf(member: number): number {
    return pageView(this.#memory, member).getFloat64(valueOffset(this.#memory, member), true)
  }

  rank(set: number, bound: Bound): number {
    return this.#tree.rank(this.#root(set), bound)
  }

  walk(set: number, rank: number, count: number, step: number, visit: MemberVisitor): void {
    const memory = this.#memory
    let next = rank
    for (let left = count; left > 0;) {
      let i = this.#tree.seek(this.#root(set), next)
      const {leaf} = this.#tree
      const end = step > 0 ? entryCount(memory, leaf) : -1
      for (; i !== end && left > 0; i += step, left--, next += step) {
        const node = memberAt(memory, leaf, i)
        visit(
          pageBytes(memory, node),
          keyOffset(memory, node),
          keyLength(memory, node),
          scoreAt(memory, leaf, i),
          pageView(memory, node),
        )
      }
    }
  }

  /** Like `walk`, but writes the members' names, without scores, straight into a reply. */
  replyNames(set: number, rank: number, count: number, step: number, out: ReplyWriter): void {
    const memory = this.#memory
    for (let done = 0; done < count;) {
      let i = this.#tree.seek(this.#root(set), rank + done * step)
      const {leaf} = this.#tree
      for (const end = step > 0 ? entryCount(memory, leaf) : -1; i !== end && done < count; i += step, done++) {
        const node = memberAt(memory, leaf, i)
        out.bulk(pageBytes(memory, node), keyOffset(memory, node), keyLength(memory, node), pageView(memory, node))
      }
    }
  }

  /**
   * Returns the node of the member with this rank. If the next `delete` points at that node's own bytes, it skips the
   * lookup.
   */
  pick(set: number, rank: number): number {
    const i = this.#tree.seek(this.#root(set), rank)
    this.#picked = memberAt(this.#memory, this.#tree.leaf, i)
    this.#pickedRank = rank
    return this.#picked
  }

  add(set: number, member: Change): void {
    this.set(set, member.part, member.partOff, member.partLen, scoreIn(member))
  }

  /** Sets the member's score, adding the member if needed. The set's own node does not move. */
  set(set: number, bytes: Buffer, off: number, len: number, wanted: number): void {
    const memory = this.#memory
    // Adding 0 turns -0 into 0, because the two are the same score.
    const score = wanted + 0
    const hash = this.#keyspace.hash(bytes, off, len)
    const table = tableOf(memory, set)
    const found = this.#dict.find(table, hash, bytes, off, len)
    if (found !== 0) {
      if (this.scoreOf(found) === score) return
      this.#setRoot(set, this.#tree.remove(this.#root(set), this.#behind(found)))
      pageView(memory, found).setFloat64(valueOffset(memory, found), score, true)
      return this.#enter(set, found, score)
    }
    const flags = FLAG_PLAIN | flagsOfType(TYPE_PART)
    const node = memory.alloc(blockBytes(flags, len, SCORE_BYTES), KIND_NODES)
    writeHead(memory, node, flags, len, SCORE_BYTES, table)
    writeBytes(memory, node, keyOffset(memory, node), bytes, off, len)
    pageView(memory, node).setFloat64(valueOffset(memory, node), score, true)
    this.#dict.insert(table, node, hash)
    this.#enter(set, node, score)
  }

  /** Removes the member, if it is there. */
  delete(set: number, bytes: Buffer, off: number, len: number): void {
    const isPicked = isKeyOf(this.#memory, this.#picked, bytes, off)
    const found = isPicked ? this.#picked : this.find(set, bytes, off, len)
    this.#picked = 0
    if (found === 0) return
    const root = this.#root(set)
    const top = isPicked ? this.#tree.removeAt(root, this.#pickedRank) : this.#tree.remove(root, this.#behind(found))
    if (top !== root) this.#setRoot(set, top)
    this.#dict.remove(tableOf(this.#memory, set), found)
    this.#keyspace.release(found)
  }

  /** Visits every member in the order of the hash table, not in score order. */
  each(set: number, part: Change, visit: PartVisitor): void {
    const table = tableOf(this.#memory, set)
    const slots = this.#dict.slots(table)
    for (let slot = 0; slot < slots; slot++) {
      this.#dict.visit(table, slot, (member) => {
        this.read(member, part)
        visit(part)
      })
    }
  }

  /**
   * Visits the members in one slot of the table. The set may change between calls. Returns the next cursor, or 0 at the
   * end.
   */
  scan(set: number, cursor: number, part: Change, visit: PartVisitor): number {
    return this.#dict.scan(tableOf(this.#memory, set), cursor, (member) => {
      this.read(member, part)
      visit(part)
    })
  }

  /** Fills `part` with the record of a member, given the member's node. */
  read(member: number, part: Change): void {
    const memory = this.#memory
    const bytes = pageBytes(memory, member)
    aimAtMember(part, bytes, keyOffset(memory, member), keyLength(memory, member), this.#codes.partType)
    part.setValue(bytes, valueOffset(memory, member), SCORE_BYTES)
  }

  /** Allocates an empty large sorted set for the change's key, not yet in any index. */
  make(change: Change): number {
    const {at} = change
    const flags = flagsOfType(this.#codes.type) | FLAG_LARGE | (at === NO_EXPIRY ? 0 : FLAG_EXPIRES)
    const set = this.#keyspace.makeNode(change, flags, VALUE_BYTES)
    if (at !== NO_EXPIRY) setExpireAt(this.#memory, set, at)
    return this.#begin(set)
  }

  /** Like `make`, but takes the key and the expiry from the packed set `node`. */
  remake(node: number): number {
    return this.#begin(this.#keyspace.remakeNode(node, flagsOfType(this.#codes.type) | FLAG_LARGE, VALUE_BYTES))
  }

  #begin(set: number): number {
    const table = this.#memory.alloc(DESCRIPTOR_BYTES, KIND_FIXED)
    this.#dict.reset(table)
    setTable(this.#memory, set, table)
    this.#dict.setOwner(table, set)
    this.#setRoot(set, this.#tree.make())
    return set
  }

  /** Frees the tree, the table and the members of a set whose key is being freed, in steps if they are many. */
  release(set: number): void {
    let root = this.#tree.free(this.#root(set), FREE_NOW_MAX)
    if (root !== 0) {
      this.#keyspace.collectLater((blocks) => {
        root = this.#tree.free(root, blocks)
        return root === 0
      })
    }
    this.#keyspace.releaseTable(tableOf(this.#memory, set))
  }

  /** Updates the tree after a member's node was copied to the new address `member`. The old node must still exist. */
  partMoved(set: number, member: number): void {
    this.#tree.replace(this.#root(set), this.#behind(member), member)
  }

  /** Bytes of the tree. */
  treeBytes(set: number): number {
    return this.#tree.bytes(this.#root(set))
  }

  #enter(set: number, member: number, score: number): void {
    const memory = this.#memory
    const bytes = pageBytes(memory, member)
    const bound = this.#bound.atMember(score, bytes, keyOffset(memory, member), keyLength(memory, member), false)
    this.#setRoot(set, this.#tree.insert(this.#root(set), bound, member))
  }

  /** Returns the bound just after this member. */
  #behind(member: number): Bound {
    const memory = this.#memory
    const bytes = pageBytes(memory, member)
    return this.#bound.atMember(this.scoreOf(member), bytes, keyOffset(memory, member), keyLength(memory, member), true)
  }

  #root(set: number): number {
    return pageView(this.#memory, set).getInt32(valueOffset(this.#memory, set) + TABLE_POINTER_BYTES, true)
  }

  #setRoot(set: number, root: number): void {
    pageView(this.#memory, set).setInt32(valueOffset(this.#memory, set) + TABLE_POINTER_BYTES, root, true)
  }
}
