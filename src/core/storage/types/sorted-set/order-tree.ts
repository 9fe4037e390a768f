/**
 * The order of a large sorted set. It is a B+ tree whose inner blocks count the members below them, so it finds a
 * member's rank or a rank's member in a few steps. The tree does not own the members' nodes, and keeps each score
 * beside its pointer.
 *
 * A block has no links to its neighbours or parent. To continue past a leaf, a caller looks up the next rank. An update
 * goes back up the path that it came down.
 *
 * Hot path: ZADD and ZRANGE, measured by `npm run bench`.
 */
import {
  adjustChild,
  childAt,
  copyEntries,
  entriesMax,
  entryCount,
  entryWords,
  levelOf,
  makeBlock,
  nodeAt,
  scoresAt,
  setChild,
  setEntryCount,
  setMember,
  setNode,
  sizeAt,
  sizeBefore,
} from './tree-block.ts'
import {pageView} from '../../keyspace/node.ts'
import type {Memory} from '../../keyspace/memory.ts'
import type {Bound} from './bound.ts'

/** An upper bound on the tree's height. */
const LEVELS_MAX = 12
/** A block that is at most FILL_MIN full is merged with a neighbour, if the result is at most FILL_JOINED full. */
const FILL_MIN = 0.3
const FILL_JOINED = 0.8

export class OrderTree {
  readonly #memory: Memory
  /** The path of the last search: the blocks from the root down, and the entry taken in each. */
  readonly #blocks = new Int32Array(LEVELS_MAX)
  readonly #entries = new Int32Array(LEVELS_MAX)
  #leaf = 0
  /** True if the last search went past the last entry at every level, so an insert there appends to the tree. */
  #isLast = false
  /** The block and the entry index of the gap that `#open` made last. */
  #target = 0
  #place = 0

  constructor(memory: Memory) {
    this.#memory = memory
  }

  make(): number {
    return makeBlock(this.#memory, 0)
  }

  /** Returns the number of members before the bound. */
  rank(root: number, bound: Bound): number {
    const memory = this.#memory
    let rank = 0
    let block = root
    while (levelOf(memory, block) > 0) {
      const i = Math.max(0, this.#entriesBefore(block, bound) - 1)
      rank += sizeBefore(memory, block, i)
      block = childAt(memory, block, i)
    }
    return rank + this.#entriesBefore(block, bound)
  }

  /** The leaf block that the last `seek` reached. */
  get leaf(): number {
    return this.#blocks[this.#leaf]!
  }

  /** Inserts the member's node at the bound. Returns the root, which may have changed. */
  insert(root: number, bound: Bound, node: number): number {
    const memory = this.#memory
    const at = this.#descend(root, bound)
    let added = this.#open(this.#blocks[this.#leaf]!, at)
    setMember(memory, this.#target, this.#place, bound.score, node)
    for (let depth = this.#leaf - 1; depth >= 0; depth--) {
      const block = this.#blocks[depth]!
      const i = this.#entries[depth]!
      if (added === 0) {
        adjustChild(memory, block, i, 1)
        continue
      }
      setChild(memory, block, i, this.#blocks[depth + 1]!)
      const below = added
      added = this.#open(block, i + 1)
      setChild(memory, this.#target, this.#place, below)
    }
    return added === 0 ? root : this.#addLevel(root, added)
  }

  /** Removes the member just before the bound. Returns the root, which may have changed. */
  remove(root: number, bound: Bound): number {
    return this.#removeFound(root, this.#descend(root, bound) - 1)
  }

  /** Removes the member with this rank. Returns the root, which may have changed. */
  removeAt(root: number, rank: number): number {
    return this.#removeFound(root, this.seek(root, rank))
  }

  #removeFound(root: number, at: number): number {
    const memory = this.#memory
    this.#drop(this.#blocks[this.#leaf]!, at)
    for (let depth = this.#leaf - 1; depth >= 0; depth--) this.#settle(this.#blocks[depth]!, this.#entries[depth]!)
    let top = root
    while (levelOf(memory, top) > 0 && entryCount(memory, top) === 1) {
      const child = childAt(memory, top, 0)
      memory.free(top)
      top = child
    }
    return top
  }

  /** Points the entry just before the bound at `node`, the member's new address. */
  replace(root: number, bound: Bound, node: number): void {
    const memory = this.#memory
    const at = this.#descend(root, bound) - 1
    setNode(memory, this.#blocks[this.#leaf]!, at, node)
    // An inner entry holds a copy of its subtree's first member, so update the ancestors for which this member is
    // first.
    let isFirst = at === 0
    for (let depth = this.#leaf - 1; depth >= 0 && isFirst; depth--) {
      setNode(memory, this.#blocks[depth]!, this.#entries[depth]!, node)
      isFirst = this.#entries[depth] === 0
    }
  }

  /** Frees up to `blocks` blocks, starting from the tree's end. Returns the root, or 0 once the whole tree is freed. */
  free(root: number, blocks: number): number {
    const memory = this.#memory
    for (let i = 0; i < blocks; i++) {
      let above = 0
      let block = root
      while (levelOf(memory, block) > 0 && entryCount(memory, block) > 0) {
        above = block
        block = childAt(memory, block, entryCount(memory, block) - 1)
      }
      memory.free(block)
      if (above === 0) return 0
      setEntryCount(memory, above, entryCount(memory, above) - 1)
    }
    return root
  }

  /** Bytes of all blocks. */
  bytes(root: number): number {
    const memory = this.#memory
    let bytes = memory.capacity(root)
    const level = levelOf(memory, root)
    const count = entryCount(memory, root)
    if (level === 1) return bytes + count * memory.capacity(childAt(memory, root, 0))
    for (let i = 0; level > 1 && i < count; i++) bytes += this.bytes(childAt(memory, root, i))
    return bytes
  }

  /**
   * Counts the block's entries that come before the bound. An inner entry is compared by its subtree's first member.
   */
  #entriesBefore(block: number, bound: Bound): number {
    const memory = this.#memory
    const view = pageView(memory, block)
    const scores = scoresAt(block)
    const {score: wanted, isOfMembers} = bound
    const width = entryWords(memory, block) * 4
    let low = 0
    let high = entryCount(memory, block)
    while (low < high) {
      const middle = (low + high) >>> 1
      const score = view.getFloat64(scores + middle * width, true)
      const isDecided = !isOfMembers && score !== wanted
      // Reading a member's node is likely a cache miss, so do it only when the scores do not decide.
      const isBefore = isDecided ? score < wanted : bound.isAfterNode(memory, nodeAt(memory, block, middle))
      if (isBefore) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Descends to the leaf that contains the bound, recording the path. Returns the bound's index in that leaf. */
  #descend(root: number, bound: Bound): number {
    const memory = this.#memory
    let block = root
    this.#isLast = true
    for (let depth = 0; ; depth++) {
      this.#blocks[depth] = block
      const before = this.#entriesBefore(block, bound)
      if (before < entryCount(memory, block)) this.#isLast = false
      if (levelOf(memory, block) === 0) {
        this.#leaf = depth
        return before
      }
      const i = Math.max(0, before - 1)
      this.#entries[depth] = i
      block = childAt(memory, block, i)
    }
  }

  /** Descends to the leaf that holds the member with this rank. Returns the member's index in that leaf. */
  seek(root: number, rank: number): number {
    const memory = this.#memory
    let block = root
    let left = rank
    const leaf = levelOf(memory, root)
    for (let depth = 0; depth < leaf; depth++) {
      let i = 0
      for (let size = sizeAt(memory, block, 0); left >= size; size = sizeAt(memory, block, i)) {
        left -= size
        i++
      }
      this.#blocks[depth] = block
      this.#entries[depth] = i
      block = childAt(memory, block, i)
    }
    this.#leaf = leaf
    this.#blocks[leaf] = block
    return left
  }

  /**
   * Splits the block if it is full, to make room for a new entry at `at`. Returns the new block that follows it, or 0
   * if no split was needed.
   */
  #makeRoom(block: number, at: number): number {
    const memory = this.#memory
    const level = levelOf(memory, block)
    const count = entryCount(memory, block)
    if (count < entriesMax(level)) return 0
    const added = makeBlock(memory, level)
    // Split unevenly at either end, so that a set that grows only at one end keeps its blocks full.
    const kept = at === count && this.#isLast ? count : at === 0 ? 1 : count >>> 1
    copyEntries(memory, block, kept, added, 0, count - kept)
    setEntryCount(memory, added, count - kept)
    setEntryCount(memory, block, kept)
    return added
  }

  #addLevel(root: number, added: number): number {
    const memory = this.#memory
    const top = makeBlock(memory, levelOf(memory, root) + 1)
    setEntryCount(memory, top, 2)
    setChild(memory, top, 0, root)
    setChild(memory, top, 1, added)
    return top
  }

  /**
   * Opens a gap for a new entry at `at`, and leaves the gap's location in `#target` and `#place`. Returns the block
   * that a split added, or 0.
   */
  #open(block: number, at: number): number {
    const memory = this.#memory
    const added = this.#makeRoom(block, at)
    const kept = entryCount(memory, block)
    const isInAdded = added !== 0 && (at > kept || entryCount(memory, added) === 0)
    const target = isInAdded ? added : block
    const place = isInAdded ? at - kept : at
    const count = entryCount(memory, target)
    copyEntries(memory, target, place, target, place + 1, count - place)
    setEntryCount(memory, target, count + 1)
    this.#target = target
    this.#place = place
    return added
  }

  #drop(block: number, at: number): void {
    const memory = this.#memory
    const count = entryCount(memory, block) - 1
    copyEntries(memory, block, at + 1, block, at, count - at)
    setEntryCount(memory, block, count)
  }

  /**
   * Updates entry `i` after a member was removed below it. Frees the child if it is empty, or merges it with a
   * neighbour if it is underfull.
   */
  #settle(block: number, i: number): void {
    const memory = this.#memory
    const child = childAt(memory, block, i)
    const count = entryCount(memory, child)
    if (count === 0) {
      memory.free(child)
      return this.#drop(block, i)
    }
    adjustChild(memory, block, i, -1)
    const max = entriesMax(levelOf(memory, child))
    if (count > max * FILL_MIN) return
    const left = i + 1 < entryCount(memory, block) ? i : i - 1
    if (left < 0) return
    const first = childAt(memory, block, left)
    const second = childAt(memory, block, left + 1)
    const before = entryCount(memory, first)
    const moved = entryCount(memory, second)
    if (before + moved > max * FILL_JOINED) return
    copyEntries(memory, second, 0, first, before, moved)
    setEntryCount(memory, first, before + moved)
    memory.free(second)
    setChild(memory, block, left, first)
    this.#drop(block, left + 1)
  }
}
