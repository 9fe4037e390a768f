/**
 * A line of a table's index is 64 bytes, one CPU cache line. It holds up to 12 nodes and a tag for each, which is one
 * byte of its hash. So a lookup finds a key without reading other nodes.
 *
 *   words 0-11   nodes (pointers, 0 = none), from the first place on
 *   words 12-14  their tags, 0 = none
 *   word 15      the line that follows, 0 = none
 *
 * Hot path: `hitsOf` and `placeOf`, measured by `npm run bench`.
 */
import {word} from './node.ts'
import {GRANULE_MASK, PAGE_SHIFT} from './memory.ts'
import type {Memory} from './memory.ts'

export const LINE_BYTES = 64
export const LINE_NODES = 12
export const L_TAGS = 12
export const L_NEXT = 15
const ONES = 0x01010101
const LOW_BITS = 0x7f7f7f7f

/** The tag that a line stores for a hash: its top byte, but never 0, which marks an empty place. */
export function tagOf(hash: number): number {
  return hash >>> 24 || 1
}

/** The hash's tag repeated in all four bytes of a word, as `hitsOf` expects. */
export function tagsOf(hash: number): number {
  return Math.imul(tagOf(hash), ONES)
}

/**
 * Returns a mask with one bit for each node whose tag matches, in the line at `words[at]`. The code has no branch,
 * because a misprediction would stall the look-ahead.
 */
export function hitsOf(words: Int32Array, at: number, tags: number): number {
  const first = zeroBytes(words[at + L_TAGS]! ^ tags)
  const second = zeroBytes(words[at + L_TAGS + 1]! ^ tags)
  const third = zeroBytes(words[at + L_TAGS + 2]! ^ tags)
  return (first >>> 7) | (second >>> 6) | (third >>> 5)
}

/** Returns a mask with the top bit set in each byte of `value` that is 0. */
function zeroBytes(value: number): number {
  return ~(((value & LOW_BITS) + LOW_BITS) | value | LOW_BITS)
}

/** Converts the lowest set bit of a `hitsOf` mask to a place in the line. */
export function placeOf(hits: number): number {
  const bit = 31 - Math.clz32(hits & -hits)
  return ((bit & 7) << 2) | (bit >> 3)
}

/** The number of nodes in the line. */
export function usedPlaces(memory: Memory, line: number): number {
  const words = memory.words[line >>> PAGE_SHIFT]!
  const at = ((line & GRANULE_MASK) << 1) + L_TAGS
  return (
    LINE_NODES - (Math.clz32(words[at]!) >> 3) - (Math.clz32(words[at + 1]!) >> 3) - (Math.clz32(words[at + 2]!) >> 3)
  )
}

/** Place of the node in the line, or -1. */
export function placeIn(memory: Memory, line: number, node: number): number {
  const words = memory.words[line >>> PAGE_SHIFT]!
  const at = (line & GRANULE_MASK) << 1
  for (let i = 0; i < LINE_NODES; i++) if (words[at + i] === node) return i
  return -1
}

export function setPlace(memory: Memory, line: number, place: number, node: number, tag: number): void {
  const shift = (place & 3) << 3
  const words = memory.words[line >>> PAGE_SHIFT]!
  const at = (line & GRANULE_MASK) << 1
  const tags = at + L_TAGS + (place >> 2)
  words[at + place] = node
  words[tags] = (words[tags]! & ~(0xff << shift)) | (tag << shift)
}

export function tagAt(memory: Memory, line: number, place: number): number {
  return (word(memory, line, L_TAGS + (place >> 2)) >>> ((place & 3) << 3)) & 0xff
}
