/**
 * Small sets, packed in their key's own node:
 *
 *   value = u16: count * 4 + form, then
 *     form 0        { length u8, member } ... in insertion order
 *     form 1, 2, 3  integers of 2, 4 or 8 bytes, sorted (set-integer.ts)
 *
 * A set uses an integer form until it gets a member that is not an integer. The limits are those of Redis' intset and
 * listpack encodings, and CONFIG SET changes them.
 */
import {equalBytes, viewOf} from '../../../../base/bytes.ts'
import {
  TYPE_SET,
  fitsValue,
  flagsOfType,
  pageBytes,
  pageView,
  setValueLength,
  valueLength,
  valueOffset,
  writeBytes,
} from '../../keyspace/node.ts'
import {DIGITS_MAX, MemberInteger} from './set-integer.ts'
import {readMember} from './set-part.ts'
import type {Change} from '../../../../record/codec.ts'
import type {Memory} from '../../keyspace/memory.ts'
import type {PartVisitor} from '../type.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

/**
 * Hard caps on the packing settings: operations on a packed set take linear time, and each length is stored in one
 * byte.
 */
const INTEGERS_LIMIT = 8192
const MEMBERS_LIMIT = 512
const BYTES_LIMIT = 255

const HEAD_BYTES = 2
const FORM_MEMBERS = 0
const FORM_INT16 = 1

export class PackedSets {
  readonly #keyspace: KeyStore
  readonly #memory: Memory
  readonly #wanted = new MemberInteger()
  readonly #kept = new MemberInteger()
  readonly #digits = Buffer.alloc(DIGITS_MAX)
  #integersMax = 512
  #membersMax = 128
  #bytesMax = 64

  constructor(keyspace: KeyStore) {
    this.#keyspace = keyspace
    this.#memory = keyspace.memory
  }

  /** A set of integers that grows beyond this many becomes large. Changing the limit does not convert existing sets. */
  get integersMax(): number {
    return this.#integersMax
  }

  set integersMax(count: number) {
    this.#integersMax = Math.min(count, INTEGERS_LIMIT)
  }

  /** A set with non-integer members becomes large when it grows beyond this many members. */
  get membersMax(): number {
    return this.#membersMax
  }

  set membersMax(count: number) {
    this.#membersMax = Math.min(count, MEMBERS_LIMIT)
  }

  /** A set becomes large when it gets a member of more bytes than this. */
  get bytesMax(): number {
    return this.#bytesMax
  }

  set bytesMax(bytes: number) {
    this.#bytesMax = Math.min(bytes, BYTES_LIMIT)
  }

  /** Creates an empty packed set and enters it in the bucket's index. */
  make(change: Change): number {
    const fresh = this.#keyspace.makeNode(change, flagsOfType(TYPE_SET), HEAD_BYTES)
    this.#setHead(fresh, 0, FORM_INT16)
    this.#keyspace.enterNode(change.bucket, 0, fresh, change.hash)
    return fresh
  }

  count(node: number): number {
    return this.#head(node) >> 2
  }

  hasIntegers(node: number): boolean {
    return this.#form(node) !== FORM_MEMBERS
  }

  has(node: number, member: Buffer, from: number, length: number): boolean {
    const form = this.#form(node)
    if (form === FORM_MEMBERS) return this.#findMember(node, member, from, length) >= 0
    return this.#wanted.parse(member, from, length) && this.#findInteger(node, form) >= 0
  }

  /**
   * Adds the member unless it exists. `isNew` skips that check. Returns the set's node, or 0 if the member does not fit
   * and the set must become large first.
   */
  add(change: Change, node: number, isNew: boolean): number {
    const {bucket, part, partOff, partLen} = change
    const form = this.#form(node)
    const count = this.count(node)
    if (form === FORM_MEMBERS) {
      if (!isNew && this.#findMember(node, part, partOff, partLen) >= 0) return node
      return count < this.#membersMax && partLen <= this.#bytesMax ? this.#append(change, node) : 0
    }
    // If `integersMax` is 0, the integer forms are off and even a first integer is stored as text.
    if (this.#wanted.parse(part, partOff, partLen) && (count > 0 || this.#integersMax > 0)) {
      const place = this.#findInteger(node, form)
      if (place >= 0) return node
      return count < this.#integersMax ? this.#insertInteger(bucket, node, -1 - place) : 0
    }
    const isShort = partLen <= this.#bytesMax && (count === 0 || this.#bytesMax >= DIGITS_MAX)
    return count < this.#membersMax && isShort ? this.#append(change, this.#spellOut(bucket, node)) : 0
  }

  /** Removes the member if it exists, but keeps the set even if it is now empty. Returns the set's node. */
  remove({bucket, part, partOff, partLen}: Change, node: number): number {
    const form = this.#form(node)
    const head = this.#head(node) - 4
    if (form === FORM_MEMBERS) {
      const at = this.#findMember(node, part, partOff, partLen)
      return at < 0 ? node : this.#splice(bucket, node, at, 1 + partLen, 0, head)
    }
    if (!this.#wanted.parse(part, partOff, partLen)) return node
    const place = this.#findInteger(node, form)
    const width = widthOf(form)
    return place < 0 ? node : this.#splice(bucket, node, HEAD_BYTES + place * width, width, 0, head)
  }

  /** Visits every member. A member's bytes stay valid after `visit` returns. */
  each(node: number, part: Change, visit: PartVisitor): void {
    const memory = this.#memory
    const form = this.#form(node)
    const from = valueOffset(memory, node) + HEAD_BYTES
    const end = valueOffset(memory, node) + valueLength(memory, node)
    if (form !== FORM_MEMBERS) return this.#eachInteger(node, part, visit)
    const bytes = pageBytes(memory, node)
    for (let at = from; at < end;) {
      const length = bytes[at]!
      readMember(part, bytes, at + 1, length)
      visit(part)
      at += 1 + length
    }
  }

  #eachInteger(node: number, part: Change, visit: PartVisitor): void {
    const view = pageView(this.#memory, node)
    const width = widthOf(this.#form(node))
    const count = this.count(node)
    const text = Buffer.allocUnsafe(count * DIGITS_MAX)
    let at = valueOffset(this.#memory, node) + HEAD_BYTES
    for (let i = 0, from = 0; i < count; i++, at += width) {
      this.#kept.read(view, at, width)
      const end = this.#kept.spell(text, from)
      readMember(part, text, from, end - from)
      from = end
      visit(part)
    }
  }

  /** Fills `part` with the n-th member (0-based). Its bytes are valid until the next call. */
  readNth(node: number, n: number, part: Change): void {
    const memory = this.#memory
    const form = this.#form(node)
    let at = valueOffset(memory, node) + HEAD_BYTES
    if (form !== FORM_MEMBERS) {
      const width = widthOf(form)
      this.#kept.read(pageView(memory, node), at + n * width, width)
      return readMember(part, this.#digits, 0, this.#kept.spell(this.#digits, 0))
    }
    const bytes = pageBytes(memory, node)
    for (let i = 0; i < n; i++) at += 1 + bytes[at]!
    readMember(part, bytes, at + 1, bytes[at]!)
  }

  #head(node: number): number {
    return pageView(this.#memory, node).getUint16(valueOffset(this.#memory, node), true)
  }

  #form(node: number): number {
    return this.#head(node) & 3
  }

  #setHead(node: number, count: number, form: number): void {
    pageView(this.#memory, node).setUint16(valueOffset(this.#memory, node), count * 4 + form, true)
  }

  #findInteger(node: number, form: number): number {
    const at = valueOffset(this.#memory, node) + HEAD_BYTES
    return this.#wanted.placeIn(pageView(this.#memory, node), at, widthOf(form), this.count(node))
  }

  /** Returns the offset of the member's length byte within the value, or -1 if there is no such member. */
  #findMember(node: number, member: Buffer, from: number, length: number): number {
    const memory = this.#memory
    const bytes = pageBytes(memory, node)
    const view = pageView(memory, node)
    const wanted = viewOf(member)
    const start = valueOffset(memory, node)
    const end = start + valueLength(memory, node)
    for (let at = start + HEAD_BYTES; at < end; at += 1 + bytes[at]!) {
      if (bytes[at] === length && equalBytes(view, at + 1, wanted, from, length)) return at - start
    }
    return -1
  }

  #append({bucket, part, partOff, partLen}: Change, node: number): number {
    const memory = this.#memory
    const used = valueLength(memory, node)
    const set = this.#splice(bucket, node, used, 0, 1 + partLen, this.#head(node) + 4)
    const at = valueOffset(memory, set) + used
    pageBytes(memory, set)[at] = partLen
    writeBytes(memory, set, at + 1, part, partOff, partLen)
    return set
  }

  /** Inserts the integer in `#wanted` at index `place`, first widening all stored integers if it needs more bytes. */
  #insertInteger(bucket: number, node: number, place: number): number {
    const memory = this.#memory
    const form = Math.max(this.#form(node), formOf(this.#wanted.width))
    const width = widthOf(form)
    const wide = form === this.#form(node) ? node : this.#widen(bucket, node, form)
    const at = HEAD_BYTES + place * width
    const set = this.#splice(bucket, wide, at, 0, width, this.#head(wide) + 4)
    this.#wanted.write(pageView(memory, set), valueOffset(memory, set) + at, width)
    return set
  }

  #widen(bucket: number, node: number, form: number): number {
    const memory = this.#memory
    const count = this.count(node)
    const [from, to] = [widthOf(this.#form(node)), widthOf(form)]
    const fresh = this.#keyspace.remakeNode(node, flagsOfType(TYPE_SET), HEAD_BYTES + count * to)
    this.#setHead(fresh, count, form)
    const source = valueOffset(memory, node) + HEAD_BYTES
    const target = valueOffset(memory, fresh) + HEAD_BYTES
    for (let i = 0; i < count; i++) {
      this.#kept.read(pageView(memory, node), source + i * from, from)
      this.#kept.write(pageView(memory, fresh), target + i * to, to)
    }
    this.#keyspace.enterNode(bucket, node, fresh)
    return fresh
  }

  /** Converts a set of integers to the text form, in which any member can be stored. */
  #spellOut(bucket: number, node: number): number {
    const memory = this.#memory
    const count = this.count(node)
    const text = Buffer.allocUnsafe(count * (1 + DIGITS_MAX))
    const width = widthOf(this.#form(node))
    const from = valueOffset(memory, node) + HEAD_BYTES
    let bytes = 0
    for (let i = 0; i < count; i++) {
      this.#kept.read(pageView(memory, node), from + i * width, width)
      const end = this.#kept.spell(text, bytes + 1)
      text[bytes] = end - bytes - 1
      bytes = end
    }
    const fresh = this.#keyspace.remakeNode(node, flagsOfType(TYPE_SET), HEAD_BYTES + bytes)
    this.#setHead(fresh, count, FORM_MEMBERS)
    writeBytes(memory, fresh, valueOffset(memory, fresh) + HEAD_BYTES, text, 0, bytes)
    this.#keyspace.enterNode(bucket, node, fresh)
    return fresh
  }

  /**
   * Replaces `removed` bytes at `at` in the value by a gap of `added` bytes, and writes the new `head`. Returns the
   * node, which may have moved.
   */
  #splice(bucket: number, node: number, at: number, removed: number, added: number, head: number): number {
    const memory = this.#memory
    const old = pageBytes(memory, node)
    const start = valueOffset(memory, node)
    const used = valueLength(memory, node)
    const size = used - removed + added
    let set = node
    if (fitsValue(memory, node, size)) {
      old.copyWithin(start + at + added, start + at + removed, start + used)
      setValueLength(memory, node, size)
    } else {
      set = this.#keyspace.remakeNode(node, flagsOfType(TYPE_SET), size)
      const to = valueOffset(memory, set)
      writeBytes(memory, set, to, old, start, at)
      writeBytes(memory, set, to + at + added, old, start + at + removed, used - at - removed)
      this.#keyspace.enterNode(bucket, node, set)
    }
    pageView(memory, set).setUint16(valueOffset(memory, set), head, true)
    return set
  }
}

function widthOf(form: number): number {
  return 1 << form
}

function formOf(width: number): number {
  return width === 8 ? 3 : width >> 1
}
