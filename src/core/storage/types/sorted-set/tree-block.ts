/**
 * The blocks of an order tree (order-tree.ts). A leaf holds members in order, and an inner block holds its children.
 * Each inner entry begins with a copy of its child's first member, so a search chooses a child without reading other
 * blocks.
 *
 *   word 0  entries      word 1  level, 0 = a leaf
 *   then the entries: a score (float64) and a node; in an inner block also a child, and the number of members below it
 */
import {GRANULE_MASK, KIND_FIXED, PAGE_SHIFT} from '../../keyspace/memory.ts'
import {pageView, setWord, word} from '../../keyspace/node.ts'
import type {Memory} from '../../keyspace/memory.ts'

const LEAF_ENTRIES = 63
const INNER_ENTRIES = 153
const HEAD_WORDS = 2
/** The size of one entry in words, in a leaf and in an inner block. */
const LEAF_WORDS = 3
const INNER_WORDS = 5
const NODE = HEAD_WORDS + 2
const CHILD = HEAD_WORDS + 3
const SIZE = HEAD_WORDS + 4
const LEAF_BYTES = (HEAD_WORDS + LEAF_ENTRIES * LEAF_WORDS) * 4
const INNER_BYTES = (HEAD_WORDS + INNER_ENTRIES * INNER_WORDS) * 4

export function makeBlock(memory: Memory, level: number): number {
  const block = memory.alloc(level === 0 ? LEAF_BYTES : INNER_BYTES, KIND_FIXED)
  setWord(memory, block, 0, 0)
  setWord(memory, block, 1, level)
  return block
}

export function entriesMax(level: number): number {
  return level === 0 ? LEAF_ENTRIES : INNER_ENTRIES
}

export function entryCount(memory: Memory, block: number): number {
  return word(memory, block, 0)
}

export function setEntryCount(memory: Memory, block: number, count: number): void {
  setWord(memory, block, 0, count)
}

export function levelOf(memory: Memory, block: number): number {
  return word(memory, block, 1)
}

/** The byte offset of the block's first score within its page. */
export function scoresAt(block: number): number {
  return ((block & GRANULE_MASK) << 3) + HEAD_WORDS * 4
}

export function entryWords(memory: Memory, block: number): number {
  return levelOf(memory, block) === 0 ? LEAF_WORDS : INNER_WORDS
}

export function scoreAt(memory: Memory, block: number, i: number): number {
  return pageView(memory, block).getFloat64(scoresAt(block) + i * entryWords(memory, block) * 4, true)
}

export function nodeAt(memory: Memory, block: number, i: number): number {
  return word(memory, block, NODE + i * entryWords(memory, block))
}

/** A faster `nodeAt` for a block that is known to be a leaf. */
export function memberAt(memory: Memory, leaf: number, i: number): number {
  return word(memory, leaf, NODE + i * LEAF_WORDS)
}

export function setNode(memory: Memory, block: number, i: number, node: number): void {
  setWord(memory, block, NODE + i * entryWords(memory, block), node)
}

export function childAt(memory: Memory, block: number, i: number): number {
  return word(memory, block, CHILD + i * INNER_WORDS)
}

/** The number of members in the subtree of entry `i` of an inner block. */
export function sizeAt(memory: Memory, block: number, i: number): number {
  return word(memory, block, SIZE + i * INNER_WORDS)
}

/** The number of members in the subtrees of the first `count` entries of an inner block. */
export function sizeBefore(memory: Memory, block: number, count: number): number {
  let size = 0
  for (let i = 0; i < count; i++) size += sizeAt(memory, block, i)
  return size
}

/** The number of members in the block's subtree. */
export function sizeOf(memory: Memory, block: number): number {
  const count = entryCount(memory, block)
  return levelOf(memory, block) === 0 ? count : sizeBefore(memory, block, count)
}

export function setMember(memory: Memory, block: number, i: number, score: number, node: number): void {
  pageView(memory, block).setFloat64(scoresAt(block) + i * entryWords(memory, block) * 4, score, true)
  setNode(memory, block, i, node)
}

/** Points entry `i` of an inner block at `child`, and recomputes the entry's member count and first member. */
export function setChild(memory: Memory, block: number, i: number, child: number): void {
  setWord(memory, block, CHILD + i * INNER_WORDS, child)
  setWord(memory, block, SIZE + i * INNER_WORDS, 0)
  adjustChild(memory, block, i, sizeOf(memory, child))
}

/**
 * Adds `by` to the member count of entry `i` of an inner block, and refreshes the entry's copy of its child's first
 * member, which may have changed.
 */
export function adjustChild(memory: Memory, block: number, i: number, by: number): void {
  const words = memory.words[block >>> PAGE_SHIFT]!
  const at = ((block & GRANULE_MASK) << 1) + i * INNER_WORDS
  const child = words[at + CHILD]!
  const below = memory.words[child >>> PAGE_SHIFT]!
  const first = (child & GRANULE_MASK) << 1
  for (let n = HEAD_WORDS; n <= NODE; n++) words[at + n] = below[first + n]!
  words[at + SIZE]! += by
}

/** Copies entries to another block of the same level, or within one block. The ranges may overlap. */
export function copyEntries(memory: Memory, from: number, i: number, to: number, at: number, count: number): void {
  if (count <= 0) return
  const width = entryWords(memory, from)
  const source = memory.words[from >>> PAGE_SHIFT]!
  const start = ((from & GRANULE_MASK) << 1) + HEAD_WORDS + i * width
  const goal = ((to & GRANULE_MASK) << 1) + HEAD_WORDS + at * width
  if (from === to) source.copyWithin(goal, start, start + count * width)
  else memory.words[to >>> PAGE_SHIFT]!.set(source.subarray(start, start + count * width), goal)
}
