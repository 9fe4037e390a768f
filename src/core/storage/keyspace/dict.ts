/**
 * A hash table of nodes, outside the heap. It serves as the index of a bucket, or holds the fields of a large hash.
 *
 * A slot points to a line (line.ts) of up to 12 nodes, and further nodes continue in another line. All but a slot's
 * last line are full.
 *
 *   descriptor (fixed block)
 *   word 0  nodes in the table
 *   word 1  the block of slots, or the directory (pointer, 0 = no slot yet)
 *   word 2  level      word 3  split      word 4  pointers the directory can hold
 *   word 5  the node of the key that owns the table; 0 for a bucket's index
 *   word 6  nodes that have an expiry
 *   word 7  lines
 *   words 8-15  the slots, as long as there are at most 8
 *
 * It grows and shrinks a slot at a time by linear hashing (Litwin 1980), so no operation ever waits for a rehash. Slot
 * s < split has been split and uses level + 1 bits of the hash, the others use level bits. Above 1,024 slots there is a
 * directory of blocks of 1,024.
 *
 * `scan` walks slots in the order of the reversed hash, each with its own number of bits. As with Redis' SCAN, a node
 * that exists from the first call to the last is reported, whatever splits or merges happen meanwhile.
 */
import {assert} from '../../../base/assert.ts'
import {viewOf} from '../../../base/bytes.ts'
import {FLAG_EXPIRES, hashOf, keyEquals, nodeFlags, setWord, word} from './node.ts'
import {
  LINE_BYTES,
  LINE_NODES,
  L_NEXT,
  hitsOf,
  placeIn,
  placeOf,
  setPlace,
  tagAt,
  tagOf,
  tagsOf,
  usedPlaces,
} from './line.ts'
import {GRANULE_MASK, KIND_FIXED, PAGE_SHIFT} from './memory.ts'
import {nextCursor} from './scan-cursor.ts'
import type {Memory} from './memory.ts'

export const DESCRIPTOR_BYTES = 64
const D_COUNT = 0
const D_TABLE = 1
const D_LEVEL = 2
const D_SPLIT = 3
const D_CAPACITY = 4
const D_OWNER = 5
const D_EXPIRING = 6
const D_LINES = 7
const D_SLOTS = 8
/** The number of slots that fit in the descriptor itself, and the granule at which they begin. */
const OWN_SLOTS = 8
const OWN_SLOTS_GRANULE = D_SLOTS / 2

const SEGMENT_BITS = 10
const SEGMENT_SLOTS = 1 << SEGMENT_BITS
const SEGMENT_MASK = SEGMENT_SLOTS - 1

/** The average nodes per slot above which the table grows, and below which it shrinks. */
const LOAD_MAX = 10
const LOAD_MIN = 4

/** The size of the hint arrays: one hint for each possible tag (one byte of a hash). */
const HINTS = 256

/** `fair` picks a random place among this many in a slot. Hardly any slot holds more nodes. */
const FAIR_PLACES = 40
const FAIR_SPREAD = 2
const FAIR_TRIES = 200

export class Dict {
  /** Collects the words that `#warm` reads, so that the compiler cannot optimize the reads away. */
  touched = 0
  readonly #memory: Memory
  readonly #seed: number
  /** Scratch space for the contents of a line while `#moveNodes` redistributes them. */
  readonly #moving = {
    nodes: new Int32Array(LINE_NODES),
    tags: new Int32Array(LINE_NODES),
    slots: new Int32Array(LINE_NODES),
  }

  /**
   * Hints: the nodes that the look-ahead has found, which `find` tries first. Table 0 marks an unused hint. A hint may
   * point to another key's node that only has the same tag. Hints are therefore indexed by tag, so that removing a node
   * has just one hint to clear.
   */
  readonly #hintHashes = new Int32Array(HINTS)
  readonly #hintTables = new Int32Array(HINTS)
  readonly #hintNodes = new Int32Array(HINTS)

  /** `seed` is the seed of the key hashes. */
  constructor(memory: Memory, seed: number) {
    this.#memory = memory
    this.#seed = seed
  }

  /** Initializes the descriptor `d` as an empty table, whatever its block held before. */
  reset(d: number): void {
    const words = this.#memory.words[d >>> PAGE_SHIFT]!
    const at = (d & GRANULE_MASK) << 1
    // A plain loop, because a server resets 16,384 descriptors at startup and that many `fill` calls take several ms.
    for (let i = at; i < at + DESCRIPTOR_BYTES / 4; i++) words[i] = 0
  }

  /** Moves the table's contents to a new descriptor and returns that descriptor. `d` is left empty. */
  detach(d: number): number {
    const memory = this.#memory
    const detached = memory.alloc(DESCRIPTOR_BYTES, KIND_FIXED)
    for (let i = 0; i < DESCRIPTOR_BYTES / 4; i++) setWord(memory, detached, i, word(memory, d, i))
    if (this.#hasOwnSlots(d)) setWord(memory, detached, D_TABLE, detached + OWN_SLOTS_GRANULE)
    this.reset(d)
    this.#hintTables.fill(0)
    return detached
  }

  count(d: number): number {
    return word(this.#memory, d, D_COUNT)
  }

  owner(d: number): number {
    return word(this.#memory, d, D_OWNER)
  }

  setOwner(d: number, node: number): void {
    setWord(this.#memory, d, D_OWNER, node)
  }

  /** The number of nodes in the table that have an expiry. */
  expiring(d: number): number {
    return word(this.#memory, d, D_EXPIRING)
  }

  addExpiring(d: number, change: number): void {
    setWord(this.#memory, d, D_EXPIRING, word(this.#memory, d, D_EXPIRING) + change)
  }

  /** The node with this key, or 0. */
  find(d: number, hash: number, bytes: Uint8Array, offset: number, length: number): number {
    const view = viewOf(bytes)
    const hint = tagOf(hash)
    if (this.#hintHashes[hint] === hash && this.#hintTables[hint] === d) {
      const node = this.#hintNodes[hint]!
      if (keyEquals(this.#memory, node, view, offset, length)) return node
    }
    return this.search(d, hash, view, offset, length)
  }

  /** Like `find`, but ignores the look-ahead's hints. */
  search(d: number, hash: number, view: DataView, offset: number, length: number): number {
    const memory = this.#memory
    const tags = tagsOf(hash)
    for (let line = this.lineOf(d, hash); line !== 0;) {
      const words = memory.words[line >>> PAGE_SHIFT]!
      const at = (line & GRANULE_MASK) << 1
      for (let hits = hitsOf(words, at, tags); hits !== 0; hits &= hits - 1) {
        const node = words[at + placeOf(hits)]!
        if (keyEquals(memory, node, view, offset, length)) return node
      }
      line = words[at + L_NEXT]!
    }
    return 0
  }

  /** Returns the first line of the hash's slot, or 0 if the slot is empty. This is the look-ahead's first step. */
  lineOf(d: number, hash: number): number {
    const memory = this.#memory
    const words = memory.words[d >>> PAGE_SHIFT]!
    const at = (d & GRANULE_MASK) << 1
    const table = words[at + D_TABLE]!
    if (table === 0) return 0
    const level = words[at + D_LEVEL]!
    let slot = hash & ((1 << level) - 1)
    if (slot < words[at + D_SPLIT]!) slot = hash & ((2 << level) - 1)
    if (words[at + D_CAPACITY] !== 0) return this.#load(d, slot)
    return memory.words[table >>> PAGE_SHIFT]![((table & GRANULE_MASK) << 1) + slot]!
  }

  /**
   * Returns the line's first node whose tag matches the hash, or 0, and saves it as a hint that `find` tries first.
   * This is the look-ahead's second step.
   */
  likelyNode(d: number, line: number, hash: number): number {
    const words = this.#memory.words[line >>> PAGE_SHIFT]!
    const at = (line & GRANULE_MASK) << 1
    const hits = hitsOf(words, at, tagsOf(hash))
    if (hits === 0) return 0
    const node = words[at + placeOf(hits)]!
    const hint = tagOf(hash)
    this.#hintHashes[hint] = hash
    this.#hintTables[hint] = d
    this.#hintNodes[hint] = node
    return node
  }

  /** The hints that `find` would follow, for checks of the keyspace. */
  hints(): {table: number; node: number}[] {
    const all = Array.from(this.#hintTables, (table, hint) => ({table, node: this.#hintNodes[hint]!}))
    return all.filter(({table}) => table !== 0)
  }

  /** Adds a node whose key is not in the table yet. The node's flags must already be set. */
  insert(d: number, node: number, hash = hashOf(this.#memory, node, this.#seed)): void {
    const memory = this.#memory
    const count = word(memory, d, D_COUNT) + 1
    setWord(memory, d, D_COUNT, count)
    if ((nodeFlags(memory, node) & FLAG_EXPIRES) !== 0) this.addExpiring(d, 1)
    if (count > this.slots(d) * LOAD_MAX) this.#splitSlot(d)
    this.#put(d, this.#slotOf(d, hash), node, tagOf(hash))
  }

  /**
   * Grows the table in advance to hold `count` nodes. Call `trim` before anything but `find`, `insert` and `remove`
   * uses the table.
   */
  reserve(d: number, count: number): void {
    while (this.slots(d) * LOAD_MAX < count) this.#splitSlot(d)
  }

  /** Frees the slots that `reserve` added but that were not needed. */
  trim(d: number): void {
    while (this.slots(d) > 1 && this.count(d) < this.slots(d) * LOAD_MIN) this.#mergeSlot(d)
    if (this.slots(d) > 0 && this.count(d) === 0) this.#freeTable(d)
  }

  /** Removes the node from the table without freeing its block. */
  remove(d: number, node: number): void {
    const memory = this.#memory
    const hash = hashOf(memory, node, this.#seed)
    const slot = this.#slotOf(d, hash)
    const line = this.#lineWith(d, slot, node)
    this.#hintTables[tagOf(hash)] = 0
    this.#fillPlace(d, slot, line, placeIn(memory, line, node))
    const count = word(memory, d, D_COUNT) - 1
    setWord(memory, d, D_COUNT, count)
    if ((nodeFlags(memory, node) & FLAG_EXPIRES) !== 0) this.addExpiring(d, -1)
    if (count === 0) this.#freeTable(d)
    else if (count < this.slots(d) * LOAD_MIN && this.slots(d) > 1) this.#mergeSlot(d)
  }

  /** Puts `replacement` (same key and hash) where `node` was. */
  replace(d: number, node: number, replacement: number, hash = hashOf(this.#memory, node, this.#seed)): void {
    const memory = this.#memory
    const was = nodeFlags(memory, node) & FLAG_EXPIRES
    const is = nodeFlags(memory, replacement) & FLAG_EXPIRES
    if (was !== is) this.addExpiring(d, is !== 0 ? 1 : -1)
    const line = this.#lineWith(d, this.#slotOf(d, hash), node)
    setWord(memory, line, placeIn(memory, line, node), replacement)
    this.#hintTables[tagOf(hash)] = 0
  }

  /** The number of slots. `visit` accepts any slot below it. */
  slots(d: number): number {
    const words = this.#memory.words[d >>> PAGE_SHIFT]!
    const at = (d & GRANULE_MASK) << 1
    return words[at + D_TABLE] === 0 ? 0 : (1 << words[at + D_LEVEL]!) + words[at + D_SPLIT]!
  }

  /** Calls `visit` for each node of one slot. The callback must not change the table. */
  visit(d: number, slot: number, visit: (node: number) => void): void {
    for (let line = this.#load(d, slot); line !== 0; line = word(this.#memory, line, L_NEXT)) {
      this.#warm(line)
      for (let i = 0; i < LINE_NODES; i++) {
        const node = word(this.#memory, line, i)
        if (node === 0) return
        visit(node)
      }
    }
  }

  /** Prefetches the first cache lines of all nodes in a line, so that their cache misses overlap (prefetch.ts). */
  #warm(line: number): void {
    const memory = this.#memory
    for (let i = 0, used = usedPlaces(memory, line); i < used; i++) {
      const node = word(memory, line, i)
      const words = memory.words[node >>> PAGE_SHIFT]!
      const at = (node & GRANULE_MASK) << 1
      if (at + 32 < words.length) this.touched |= words[at]! | words[at + 16]! | words[at + 32]!
    }
  }

  /**
   * Picks a node almost uniformly at random, by trying random places in random slots until one holds a node. Returns 0
   * if the table is empty. `random` returns numbers in 0..1.
   */
  fair(d: number, random: () => number): number {
    const slots = this.slots(d)
    if (slots > SEGMENT_SLOTS) return this.#fairOfMany(d, random)
    for (let i = 0; i < FAIR_TRIES && slots > 0; i++) {
      const node = this.#at(this.#load(d, Math.floor(random() * slots)), Math.floor(random() * FAIR_PLACES))
      if (node !== 0) return node
    }
    return this.random(d, random(), random())
  }

  /**
   * `fair` for a large table, where each try is a cache miss and so fewer tries are wanted. It takes the slot of a
   * random hash, then a random place among FAIR_SPREAD times that slot's expected length. The few slots that are even
   * longer are slightly under-sampled.
   */
  #fairOfMany(d: number, random: () => number): number {
    const unsplit = 1 << word(this.#memory, d, D_LEVEL)
    const places = (FAIR_SPREAD * this.count(d)) / unsplit
    for (let i = 0; i < FAIR_TRIES; i++) {
      const slot = this.#slotOf(d, Math.floor(random() * 2 * unsplit))
      const isSplit = (slot & (unsplit - 1)) < word(this.#memory, d, D_SPLIT)
      const first = this.#load(d, slot)
      const length = this.#length(first)
      const place = Math.floor(random() * Math.max(length, isSplit ? places / 2 : places))
      if (place < length) return this.#at(first, place)
    }
    return this.random(d, random(), random())
  }

  /** Picks a node by a random slot and a random place in it, so not uniformly. Returns 0 if the table is empty. */
  random(d: number, random1: number, random2: number): number {
    const slots = this.slots(d)
    if (slots === 0 || this.count(d) === 0) return 0
    let slot = Math.floor(random1 * slots)
    while (this.#load(d, slot) === 0) slot = slot + 1 === slots ? 0 : slot + 1
    const first = this.#load(d, slot)
    return this.#at(first, Math.floor(random2 * this.#length(first)))
  }

  /**
   * Calls `visit` for the nodes of one slot and returns the next cursor; start with 0, and 0 means the end.
   * `visit` must not change the table.
   */
  scan(d: number, cursor: number, visit: (node: number) => void): number {
    if (word(this.#memory, d, D_TABLE) === 0) return 0
    const level = word(this.#memory, d, D_LEVEL)
    let bits = level
    let slot = cursor & ((1 << level) - 1)
    if (slot < word(this.#memory, d, D_SPLIT)) {
      bits = level + 1
      slot = cursor & ((1 << bits) - 1)
    }
    this.visit(d, slot, visit)
    return nextCursor(slot, bits)
  }

  /**
   * Passes about `budget` nodes to `release`, slot by slot from the last slot. A slot that was begun is finished.
   * Returns the number of nodes freed. Once the table is empty, its own blocks are freed too and the descriptor is as
   * after `reset`.
   */
  clear(d: number, budget: number, release: (node: number) => void): number {
    const memory = this.#memory
    let freed = 0
    let visited = 0
    this.#hintTables.fill(0)
    while (word(memory, d, D_TABLE) !== 0 && freed + (visited >> 2) < budget) {
      const last = this.slots(d) - 1
      visited++
      for (let line = this.#load(d, last); line !== 0;) {
        const next = word(memory, line, L_NEXT)
        const used = usedPlaces(memory, line)
        this.#warm(line)
        for (let i = 0; i < used; i++) release(word(memory, line, i))
        freed += used
        this.#freeLine(d, line)
        line = next
      }
      this.#store(d, last, 0)
      this.#dropSlot(d)
    }
    if (word(memory, d, D_TABLE) === 0) {
      setWord(memory, d, D_COUNT, 0)
      setWord(memory, d, D_EXPIRING, 0)
    }
    return freed
  }

  /** Bytes of the table's own blocks, the descriptor not included. */
  tableBytes(d: number): number {
    const memory = this.#memory
    const lines = word(memory, d, D_LINES) * LINE_BYTES
    const table = word(memory, d, D_TABLE)
    if (table === 0 || this.#hasOwnSlots(d)) return lines
    const capacity = word(memory, d, D_CAPACITY)
    const segments = capacity === 0 ? 0 : Math.ceil(this.slots(d) / SEGMENT_SLOTS)
    return lines + memory.capacity(table) + segments * SEGMENT_SLOTS * 4
  }

  #hasOwnSlots(d: number): boolean {
    return word(this.#memory, d, D_TABLE) === d + OWN_SLOTS_GRANULE
  }

  #slotOf(d: number, hash: number): number {
    const level = word(this.#memory, d, D_LEVEL)
    const slot = hash & ((1 << level) - 1)
    return slot < word(this.#memory, d, D_SPLIT) ? hash & ((2 << level) - 1) : slot
  }

  #segment(d: number, slot: number): number {
    const table = word(this.#memory, d, D_TABLE)
    return word(this.#memory, d, D_CAPACITY) === 0 ? table : word(this.#memory, table, slot >>> SEGMENT_BITS)
  }

  #load(d: number, slot: number): number {
    return word(this.#memory, this.#segment(d, slot), slot & SEGMENT_MASK)
  }

  #store(d: number, slot: number, line: number): void {
    setWord(this.#memory, this.#segment(d, slot), slot & SEGMENT_MASK, line)
  }

  // --- Lines.

  /** Counts the nodes in the chain of lines that begins at `first`. */
  #length(first: number): number {
    let length = 0
    for (let line = first; line !== 0; line = word(this.#memory, line, L_NEXT)) length += usedPlaces(this.#memory, line)
    return length
  }

  /** Returns the node at index `place` in the chain of lines that begins at `first`, or 0 if there is none. */
  #at(first: number, place: number): number {
    let line = first
    let left = place
    for (; line !== 0 && left >= LINE_NODES; left -= LINE_NODES) line = word(this.#memory, line, L_NEXT)
    return line === 0 ? 0 : word(this.#memory, line, left)
  }

  #lineWith(d: number, slot: number, node: number): number {
    let line = this.#load(d, slot)
    while (placeIn(this.#memory, line, node) < 0) {
      line = word(this.#memory, line, L_NEXT)
      assert(line !== 0, 'a node is in the slot that its hash names')
    }
    return line
  }

  /** Adds the node to the last line of the slot. */
  #put(d: number, slot: number, node: number, tag: number): void {
    const memory = this.#memory
    let last = 0
    for (let line = this.#load(d, slot); line !== 0; line = word(memory, line, L_NEXT)) last = line
    const used = last === 0 ? LINE_NODES : usedPlaces(memory, last)
    if (used < LINE_NODES) return setPlace(memory, last, used, node, tag)
    const added = this.#allocWords(LINE_BYTES / 4)
    setWord(memory, d, D_LINES, word(memory, d, D_LINES) + 1)
    if (last === 0) this.#store(d, slot, added)
    else setWord(memory, last, L_NEXT, added)
    setPlace(memory, added, 0, node, tag)
  }

  /** Removes the node at `place` by moving the slot's last node into the gap. */
  #fillPlace(d: number, slot: number, line: number, place: number): void {
    const memory = this.#memory
    let last = this.#load(d, slot)
    let before = 0
    for (let next = word(memory, last, L_NEXT); next !== 0; next = word(memory, last, L_NEXT)) {
      before = last
      last = next
    }
    const end = usedPlaces(memory, last) - 1
    setPlace(memory, line, place, word(memory, last, end), tagAt(memory, last, end))
    setPlace(memory, last, end, 0, 0)
    if (end > 0) return
    if (before === 0) this.#store(d, slot, 0)
    else setWord(memory, before, L_NEXT, 0)
    this.#freeLine(d, last)
  }

  #freeLine(d: number, line: number): void {
    this.#memory.free(line)
    setWord(this.#memory, d, D_LINES, word(this.#memory, d, D_LINES) - 1)
  }

  // --- Growing and shrinking.

  #allocWords(count: number): number {
    const block = this.#memory.alloc(count * 4, KIND_FIXED)
    const words = this.#memory.words[block >>> PAGE_SHIFT]!
    const at = (block & GRANULE_MASK) << 1
    if (count > LINE_BYTES / 4) words.fill(0, at, at + count)
    else for (let i = at; i < at + count; i++) words[i] = 0
    return block
  }

  #splitSlot(d: number): void {
    const memory = this.#memory
    if (word(memory, d, D_TABLE) === 0) return setWord(memory, d, D_TABLE, d + OWN_SLOTS_GRANULE)
    const level = word(memory, d, D_LEVEL)
    const split = word(memory, d, D_SPLIT)
    const added = (1 << level) + split
    this.#makeRoom(d, added)
    const isDoubled = split + 1 === 1 << level
    const first = this.#load(d, split)
    this.#store(d, split, 0)
    setWord(memory, d, D_SPLIT, isDoubled ? 0 : split + 1)
    if (isDoubled) setWord(memory, d, D_LEVEL, level + 1)
    this.#moveNodes(d, first, split, added, 1 << level)
  }

  /**
   * Moves the nodes of a detached chain of lines to slot `high` if their hash has `bit` set, otherwise to slot `low`.
   */
  #moveNodes(d: number, first: number, low: number, high: number, bit: number): void {
    const memory = this.#memory
    const {nodes, tags, slots} = this.#moving
    for (let line = first; line !== 0;) {
      const used = usedPlaces(memory, line)
      // Prefetch: the nodes are far apart in memory, and in a short loop their cache misses overlap.
      if (bit !== 0) for (let i = 0; i < used; i++) slots[i] = nodeFlags(memory, word(memory, line, i))
      for (let i = 0; i < used; i++) {
        const node = word(memory, line, i)
        nodes[i] = node
        tags[i] = tagAt(memory, line, i)
        slots[i] = bit === 0 || (hashOf(memory, node, this.#seed) & bit) === 0 ? low : high
      }
      const next = word(memory, line, L_NEXT)
      this.#freeLine(d, line)
      for (let i = 0; i < used; i++) this.#put(d, slots[i]!, nodes[i]!, tags[i]!)
      line = next
    }
  }

  /** Makes sure that there is storage for the new slot number `added`, which follows the last existing slot. */
  #makeRoom(d: number, added: number): void {
    const memory = this.#memory
    if (added >= SEGMENT_SLOTS) {
      if ((added & SEGMENT_MASK) === 0) this.#addSegment(d, added >>> SEGMENT_BITS)
    } else if (added >= OWN_SLOTS && (added & (added - 1)) === 0) this.#moveSlots(d, this.#allocWords(added * 2), added)
    else setWord(memory, this.#segment(d, added), added, 0)
  }

  /** Moves the first `count` slots to `block`, and frees their old block. */
  #moveSlots(d: number, block: number, count: number): void {
    const memory = this.#memory
    const old = word(memory, d, D_TABLE)
    for (let slot = 0; slot < count; slot++) setWord(memory, block, slot, word(memory, old, slot))
    if (!this.#hasOwnSlots(d)) memory.free(old)
    setWord(memory, d, D_TABLE, block)
  }

  #addSegment(d: number, index: number): void {
    const memory = this.#memory
    let directory = word(memory, d, D_TABLE)
    const capacity = word(memory, d, D_CAPACITY)
    if (index >= capacity) {
      const larger = this.#allocWords(capacity === 0 ? 4 : capacity * 2)
      if (capacity === 0) setWord(memory, larger, 0, directory)
      else {
        for (let i = 0; i < capacity; i++) setWord(memory, larger, i, word(memory, directory, i))
        memory.free(directory)
      }
      directory = larger
      setWord(memory, d, D_TABLE, directory)
      setWord(memory, d, D_CAPACITY, capacity === 0 ? 4 : capacity * 2)
    }
    setWord(memory, directory, index, this.#allocWords(SEGMENT_SLOTS))
  }

  /** The reverse of a split: the last slot's nodes join those of the slot they came from. */
  #mergeSlot(d: number): void {
    const memory = this.#memory
    const last = this.slots(d) - 1
    const level = word(memory, d, D_LEVEL)
    const split = word(memory, d, D_SPLIT)
    const target = split > 0 ? split - 1 : (1 << (level - 1)) - 1
    const first = this.#load(d, last)
    this.#store(d, last, 0)
    this.#moveNodes(d, first, target, target, 0)
    this.#dropSlot(d)
  }

  /** Takes the last slot, which must be empty, out of the table. */
  #dropSlot(d: number): void {
    const memory = this.#memory
    const level = word(memory, d, D_LEVEL)
    const split = word(memory, d, D_SPLIT)
    const last = (1 << level) + split - 1
    if (last === 0) return this.#freeTable(d)
    setWord(memory, d, D_LEVEL, split > 0 ? level : level - 1)
    setWord(memory, d, D_SPLIT, split > 0 ? split - 1 : (1 << (level - 1)) - 1)
    if (last >= SEGMENT_SLOTS) {
      if ((last & SEGMENT_MASK) === 0) this.#dropSegment(d, last >>> SEGMENT_BITS)
    } else if (last === OWN_SLOTS) this.#moveSlots(d, d + OWN_SLOTS_GRANULE, last)
    else if (last > OWN_SLOTS && (last & (last - 1)) === 0) this.#moveSlots(d, this.#allocWords(last), last)
  }

  #dropSegment(d: number, index: number): void {
    const memory = this.#memory
    const directory = word(memory, d, D_TABLE)
    memory.free(word(memory, directory, index))
    setWord(memory, directory, index, 0)
    if (index !== 1) return
    // Only one segment is left, so the descriptor points straight to it and the directory is freed.
    setWord(memory, d, D_TABLE, word(memory, directory, 0))
    setWord(memory, d, D_CAPACITY, 0)
    memory.free(directory)
  }

  /** Frees the slots of a table that has become empty. */
  #freeTable(d: number): void {
    const memory = this.#memory
    while (word(memory, d, D_CAPACITY) !== 0) this.#dropSlot(d)
    if (!this.#hasOwnSlots(d)) memory.free(word(memory, d, D_TABLE))
    setWord(memory, d, D_TABLE, 0)
    setWord(memory, d, D_LEVEL, 0)
    setWord(memory, d, D_SPLIT, 0)
  }
}
