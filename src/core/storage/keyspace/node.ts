/**
 * A node is one block that holds one key with its value, or one part of a large value, such as a field of a hash.
 *
 *   byte 0     flags; 0 = the block is free
 *   byte 1-3   in a key: when or how often it was used (usage.ts); in a part: the lower 24 bits of its table
 *   byte 4, 5  length of the key, length of the value; LONG, 0 if both are stored further down
 *   byte 6     only in a part: the table's upper 8 bits
 *   --- only with an expiry:
 *   byte 7     1 while the node is in the expiry wheel's late list
 *   word 2, 3  neighbours in the expiry wheel
 *   byte 16    expiry, Unix ms, float64
 *   --- only if the key has more than 254 bytes or the value more than 255:
 *   2 words    their lengths
 *   --- then the key's bytes, then the value's bytes, unaligned. A large value is a pointer to its table's descriptor.
 *
 * So most keys have a head of 6 bytes. These functions are the only ones that know the layout.
 */
import {copyBytes, equalBytes} from '../../../base/bytes.ts'
import {NO_EXPIRY} from '../../../record/codec.ts'
import {hashView} from './hash.ts'
import {GRANULE_MASK, PAGE_SHIFT} from './memory.ts'
import type {Memory} from './memory.ts'

export const FLAG_EXPIRES = 1
/** The type codes of keys. A code takes three bits of a node's flags. */
export const TYPE_STRING = 0
export const TYPE_HASH = 1
export const TYPE_LIST = 2
export const TYPE_SET = 3
export const TYPE_SORTED_SET = 4
export const TYPE_STREAM = 5
export const TYPE_JSON = 6
/** Marks a node that is not a key but one part of a large value. */
export const TYPE_PART = 7
const TYPE_SHIFT = 1
export const FLAGS_OF_TYPE = 7 << TYPE_SHIFT
const FLAGS_OF_PART = TYPE_PART << TYPE_SHIFT
/**
 * Set if the value's parts are separate nodes, to which the value's bytes point. If clear, the parts are packed in the
 * value itself.
 */
export const FLAG_LARGE = 16
/** Marks a string that APPEND or SETRANGE wrote, for which `OBJECT ENCODING` returns raw. */
export const FLAG_RAW = 64
/** All 3-bit type codes are taken, so these types have the code of a related type plus FLAG_RAW. */
export const TYPE_BLOOM = TYPE_JSON | (FLAG_RAW >> TYPE_SHIFT)
export const TYPE_SUGGESTIONS = TYPE_SORTED_SET | (FLAG_RAW >> TYPE_SHIFT)
/** Set if compression would not shrink the value enough, so that it is not tried again. */
export const FLAG_TRIED = 32
/**
 * Set unless the value is compressed (../compression/). A compressed string has FLAG_RAW, so a live node's flags are
 * never 0.
 */
export const FLAG_PLAIN = 128
/** A shorter value is not compressed. */
const COMPRESSIBLE_BYTES_MIN = 64

export {NO_EXPIRY}

const WORD_FLAGS = 0
const WORD_LENGTHS = 1
const BYTE_OWNER_HIGH = 6
const BYTE_IS_LATE = 7
export const WORD_WHEEL_PREVIOUS = 2
export const WORD_WHEEL_NEXT = 3
const BYTE_EXPIRE_AT = 16

/** In the key-length byte, this value marks the long form, in which both lengths are stored as words. */
const LONG = 255
const KEY_SHORT_MAX = LONG - 1
const VALUE_SHORT_MAX = 255
const LONG_LENGTHS_BYTES = 8
/** The second of a key's last use is kept in 24 bits, so it wraps after 194 days, as in Redis. */
const USED_MASK = 0xffffff
/**
 * A key whose last use seems to be in the future, because the clock was set back, counts as used just now. 12 of the
 * 194 days are reserved for that.
 */
const USED_AHEAD_MAX = 1 << 20

/** The longest idle time that can be represented. A key that is idle for longer looks recently used again. */
export const IDLE_SECONDS_MAX = USED_MASK - USED_AHEAD_MAX

const HEAD_EXPIRES_BYTES = 24

/** The size of a node's header, which precedes the key, in the short form. */
function headBytes(flags: number): number {
  return (flags & FLAG_EXPIRES) !== 0 ? HEAD_EXPIRES_BYTES : isPart(flags) ? 7 : 6
}

/** The size of a node's header in the long form. */
function longHeadBytes(flags: number): number {
  return ((flags & FLAG_EXPIRES) !== 0 ? HEAD_EXPIRES_BYTES : 8) + LONG_LENGTHS_BYTES
}

function isPart(flags: number): boolean {
  return (flags & FLAGS_OF_TYPE) === FLAGS_OF_PART
}

function isLongForm(keyBytes: number, valueBytes: number): boolean {
  return keyBytes > KEY_SHORT_MAX || valueBytes > VALUE_SHORT_MAX
}

/** Bytes that a node with this key and value takes. */
export function blockBytes(flags: number, keyBytes: number, valueBytes: number): number {
  return (isLongForm(keyBytes, valueBytes) ? longHeadBytes(flags) : headBytes(flags)) + keyBytes + valueBytes
}

/**
 * Writes the header of a new node, and may overwrite a few bytes after it. For a key, `used` is its usage bits
 * (usage.ts). For a part, it is the descriptor of the part's table.
 */
export function writeHead(
  memory: Memory,
  pointer: number,
  flags: number,
  keyBytes: number,
  valueBytes: number,
  used: number,
): void {
  const words = memory.words[pointer >>> PAGE_SHIFT]!
  const at = (pointer & GRANULE_MASK) << 1
  words[at + WORD_FLAGS] = flags | (used << 8)
  const high = isPart(flags) ? (used >>> 24) << 16 : 0
  if (!isLongForm(keyBytes, valueBytes)) {
    words[at + WORD_LENGTHS] = keyBytes | (valueBytes << 8) | high
    return
  }
  words[at + WORD_LENGTHS] = LONG | high
  const lengths = at + lengthsIndex(flags)
  words[lengths] = keyBytes
  words[lengths + 1] = valueBytes
}

/**
 * Reuses the node in place for a value of `valueBytes`, if a new node would have the same block size and header form.
 * Returns the offset of the value, or -1 if the node cannot be reused. `used` is the usage bits (usage.ts).
 */
export function reuseNode(memory: Memory, pointer: number, flags: number, valueBytes: number, used: number): number {
  const granule = pointer & GRANULE_MASK
  const words = memory.words[pointer >>> PAGE_SHIFT]!
  const lengths = words[(granule << 1) + WORD_LENGTHS]!
  const keyBytes = lengths & 0xff
  if (keyBytes === LONG || valueBytes > VALUE_SHORT_MAX) {
    if (!fitsValue(memory, pointer, valueBytes)) return -1
    words[granule << 1] = flags | (used << 8)
    setValueLength(memory, pointer, valueBytes)
    return valueOffset(memory, pointer)
  }
  const from = headBytes(flags) + keyBytes
  if (!memory.fitsExactly(pointer, from + valueBytes)) return -1
  words[granule << 1] = flags | (used << 8)
  words[(granule << 1) + WORD_LENGTHS] = (lengths & ~0xff00) | (valueBytes << 8)
  return (granule << 3) + from
}

/** True if a new node for a value of this length would have the same block size and header form as this one. */
export function fitsValue(memory: Memory, pointer: number, valueBytes: number): boolean {
  const keyBytes = keyLength(memory, pointer)
  if (isLong(memory, pointer) !== isLongForm(keyBytes, valueBytes)) return false
  return memory.fitsExactly(pointer, blockBytes(nodeFlags(memory, pointer), keyBytes, valueBytes))
}

/** The greatest length that the value can have without moving to another block. */
export function valueRoom(memory: Memory, pointer: number): number {
  const room = memory.capacity(pointer) - (valueOffset(memory, pointer) - ((pointer & GRANULE_MASK) << 3))
  return isLong(memory, pointer) ? room : Math.min(room, VALUE_SHORT_MAX)
}

function isLong(memory: Memory, pointer: number): boolean {
  return (word(memory, pointer, WORD_LENGTHS) & 0xff) === LONG
}

/** The index of the word that holds the key's length in the long form. The value's length is in the next word. */
function lengthsIndex(flags: number): number {
  return (longHeadBytes(flags) >>> 2) - 2
}

export function pageBytes(memory: Memory, pointer: number): Buffer {
  return memory.bytes[pointer >>> PAGE_SHIFT]!
}

export function pageView(memory: Memory, pointer: number): DataView {
  return memory.views[pointer >>> PAGE_SHIFT]!
}

export function word(memory: Memory, pointer: number, index: number): number {
  return memory.words[pointer >>> PAGE_SHIFT]![((pointer & GRANULE_MASK) << 1) + index]!
}

export function setWord(memory: Memory, pointer: number, index: number, value: number): void {
  memory.words[pointer >>> PAGE_SHIFT]![((pointer & GRANULE_MASK) << 1) + index] = value
}

export function nodeFlags(memory: Memory, pointer: number): number {
  return word(memory, pointer, WORD_FLAGS) & 0xff
}

export function setFlags(memory: Memory, pointer: number, flags: number): void {
  setWord(memory, pointer, WORD_FLAGS, (word(memory, pointer, WORD_FLAGS) & ~0xff) | flags)
}

/** The node's type, one of the TYPE_* codes. */
export function typeOf(memory: Memory, pointer: number): number {
  const code = (word(memory, pointer, WORD_FLAGS) & (FLAGS_OF_TYPE | FLAG_RAW)) >> TYPE_SHIFT
  return code === FLAG_RAW >> TYPE_SHIFT ? TYPE_STRING : code
}

export function flagsOfType(type: number): number {
  return type << TYPE_SHIFT
}

export function isLarge(memory: Memory, pointer: number): boolean {
  return (word(memory, pointer, WORD_FLAGS) & FLAG_LARGE) !== 0
}

export function isCompressed(memory: Memory, pointer: number): boolean {
  return (word(memory, pointer, WORD_FLAGS) & FLAG_PLAIN) === 0
}

/** The flags of a compressed node of this type, without FLAG_EXPIRES. */
export function compressedFlags(type: number): number {
  return type === TYPE_STRING ? FLAG_RAW : flagsOfType(type)
}

/** True for a plain string, small hash or JSON document that is not too short to be compressed. */
export function isCompressible(flags: number, valueBytes: number): boolean {
  const kind = flags & (FLAG_PLAIN | FLAGS_OF_TYPE | FLAG_RAW | FLAG_LARGE)
  if (valueBytes < COMPRESSIBLE_BYTES_MIN) return kind === (FLAG_PLAIN | FLAG_LARGE | flagsOfType(TYPE_JSON))
  const type = kind ^ FLAG_PLAIN
  return type === 0 || type === FLAG_RAW || type === flagsOfType(TYPE_HASH) || type === flagsOfType(TYPE_JSON)
}

/** For a node with an expiry. */
export function isLate(memory: Memory, pointer: number): boolean {
  return pageBytes(memory, pointer)[((pointer & GRANULE_MASK) << 3) + BYTE_IS_LATE] === 1
}

export function setLate(memory: Memory, pointer: number, isLate: boolean): void {
  pageBytes(memory, pointer)[((pointer & GRANULE_MASK) << 3) + BYTE_IS_LATE] = Number(isLate)
}

/** The 24 bits that record when or how often the key was used (usage.ts). */
export function usedBits(memory: Memory, pointer: number): number {
  return word(memory, pointer, WORD_FLAGS) >>> 8
}

export function setUsed(memory: Memory, pointer: number, used: number): void {
  const words = memory.words[pointer >>> PAGE_SHIFT]!
  const at = ((pointer & GRANULE_MASK) << 1) + WORD_FLAGS
  words[at] = (words[at]! & 0xff) | (used << 8)
}

/** Seconds since the key was last used. */
export function idleSeconds(memory: Memory, pointer: number, clock: number): number {
  const idle = (clock - usedBits(memory, pointer)) & USED_MASK
  return idle > IDLE_SECONDS_MAX ? 0 : idle
}

/** Descriptor of the table that a part is in. */
export function ownerOf(memory: Memory, pointer: number): number {
  const high = pageBytes(memory, pointer)[((pointer & GRANULE_MASK) << 3) + BYTE_OWNER_HIGH]!
  return (word(memory, pointer, WORD_FLAGS) >>> 8) | (high << 24)
}

export function keyLength(memory: Memory, pointer: number): number {
  const length = word(memory, pointer, WORD_LENGTHS) & 0xff
  return length !== LONG ? length : word(memory, pointer, lengthsIndex(nodeFlags(memory, pointer)))
}

/** Offset of the key in `pageBytes(memory, pointer)`. */
export function keyOffset(memory: Memory, pointer: number): number {
  const words = memory.words[pointer >>> PAGE_SHIFT]!
  const granule = pointer & GRANULE_MASK
  const flags = words[(granule << 1) + WORD_FLAGS]! & 0xff
  const isShort = (words[(granule << 1) + WORD_LENGTHS]! & 0xff) !== LONG
  return (granule << 3) + (isShort ? headBytes(flags) : longHeadBytes(flags))
}

/** Length of a string's value, or of packed parts, in bytes. */
export function valueLength(memory: Memory, pointer: number): number {
  const lengths = word(memory, pointer, WORD_LENGTHS)
  if ((lengths & 0xff) !== LONG) return (lengths >>> 8) & 0xff
  return word(memory, pointer, lengthsIndex(nodeFlags(memory, pointer)) + 1)
}

/** Changes the value's length in place. `bytes` must not exceed `valueRoom`. */
export function setValueLength(memory: Memory, pointer: number, bytes: number): void {
  const lengths = word(memory, pointer, WORD_LENGTHS)
  if ((lengths & 0xff) !== LONG) setWord(memory, pointer, WORD_LENGTHS, (lengths & ~0xff00) | (bytes << 8))
  else setWord(memory, pointer, lengthsIndex(nodeFlags(memory, pointer)) + 1, bytes)
}

/** Offset of the value in `pageBytes(memory, pointer)`. */
export function valueOffset(memory: Memory, pointer: number): number {
  const words = memory.words[pointer >>> PAGE_SHIFT]!
  const at = (pointer & GRANULE_MASK) << 1
  const flags = words[at + WORD_FLAGS]!
  const short = words[at + WORD_LENGTHS]! & 0xff
  return (
    (at << 2) + (short !== LONG ? headBytes(flags) + short : longHeadBytes(flags) + words[at + lengthsIndex(flags)]!)
  )
}

/** The length of a large value within its node, which holds only the pointer to its table. */
export const TABLE_POINTER_BYTES = 4

/** Descriptor of a large value's table, which stays the same for as long as the value lives. */
export function tableOf(memory: Memory, pointer: number): number {
  return pageView(memory, pointer).getInt32(valueOffset(memory, pointer), true)
}

export function setTable(memory: Memory, pointer: number, table: number): void {
  pageView(memory, pointer).setInt32(valueOffset(memory, pointer), table, true)
}

/** When the node expires, Unix ms; NO_EXPIRY if it does not. */
export function expireAt(memory: Memory, pointer: number): number {
  if ((word(memory, pointer, WORD_FLAGS) & FLAG_EXPIRES) === 0) return NO_EXPIRY
  return pageView(memory, pointer).getFloat64(((pointer & GRANULE_MASK) << 3) + BYTE_EXPIRE_AT, true)
}

export function setExpireAt(memory: Memory, pointer: number, at: number): void {
  pageView(memory, pointer).setFloat64(((pointer & GRANULE_MASK) << 3) + BYTE_EXPIRE_AT, at, true)
}

/** Hash of the node's key; `seed` is the keyspace's. */
export function hashOf(memory: Memory, pointer: number, seed: number): number {
  return hashView(pageView(memory, pointer), keyOffset(memory, pointer), keyLength(memory, pointer), seed)
}

export function keyEquals(memory: Memory, pointer: number, view: DataView, offset: number, length: number): boolean {
  const page = pointer >>> PAGE_SHIFT
  const granule = pointer & GRANULE_MASK
  const words = memory.words[page]!
  const short = words[(granule << 1) + WORD_LENGTHS]! & 0xff
  if ((short !== LONG ? short : keyLength(memory, pointer)) !== length) return false
  const flags = words[granule << 1]! & 0xff
  const from = (granule << 3) + (short !== LONG ? headBytes(flags) : longHeadBytes(flags))
  return equalBytes(memory.views[page]!, from, view, offset, length)
}

/** True if `bytes` at `offset` is the node's own key in memory, and not just an equal copy. */
export function isKeyOf(memory: Memory, pointer: number, bytes: Buffer, offset: number): boolean {
  return pointer !== 0 && bytes === pageBytes(memory, pointer) && offset === keyOffset(memory, pointer)
}

/** Copies `source[from, from + length)` into the page of `pointer`, at this offset of the page. */
export function writeBytes(
  memory: Memory,
  pointer: number,
  at: number,
  source: Buffer,
  from: number,
  length: number,
): void {
  const page = pointer >>> PAGE_SHIFT
  copyBytes(memory.bytes[page]!, memory.views[page]!, at, source, from, length)
}
