/**
 * A block holds parts of a stream, in order. It is the value of its own node, or follows the head (head.ts) in the key
 * of a small stream.
 *
 *   base length u8 | base | { shared u8, length u8, value length (size.ts), rest of the name, value } ...
 *
 * A name omits the prefix that it has in common with the base (`shared` bytes). The base stays the same while parts are
 * added and removed, so no part depends on its neighbours.
 *
 * This class points at one part, or past the last. It is valid until memory changes.
 */
import {pageBytes, pageView, valueLength, valueOffset} from '../../keyspace/node.ts'
import {PartName} from './part-name.ts'
import {readSize, sizeBytes, writeSize} from './size.ts'
import type {Memory} from '../../keyspace/memory.ts'

const ENTRY_HEAD_BYTES = 2

export class Block {
  bytes: Buffer = Buffer.alloc(0)
  view: DataView = new DataView(new ArrayBuffer(0))
  node = 0
  /** Where the value of the node begins, the parts, and where they end. */
  start = 0
  from = 0
  end = 0
  /** Of the part: where it begins, how many are before it, and where the next one begins. */
  at = 0
  index = 0
  next = 0
  valueOff = 0
  valueLen = 0
  #baseAt = 0
  #baseLen = 0
  #shared = 0
  #restAt = 0
  #restLen = 0

  /** Stands at the first part. `skip`: bytes of the value before the block. */
  open(memory: Memory, node: number, skip: number): void {
    if (this.bytes !== pageBytes(memory, node)) {
      this.bytes = pageBytes(memory, node)
      this.view = pageView(memory, node)
    }
    this.node = node
    this.start = valueOffset(memory, node)
    this.end = this.start + valueLength(memory, node)
    this.#baseLen = this.bytes[this.start + skip]!
    this.#baseAt = this.start + skip + 1
    this.from = this.#baseAt + this.#baseLen
    this.goTo(this.from, 0)
  }

  get isThere(): boolean {
    return this.at < this.end
  }

  /** Stands at the part that begins here. */
  goTo(at: number, index: number): void {
    this.at = at
    this.index = index
    if (at >= this.end) return
    const {bytes} = this
    this.#shared = bytes[at]!
    this.#restLen = bytes[at + 1]!
    this.valueLen = readSize(bytes, at + ENTRY_HEAD_BYTES)
    this.#restAt = at + ENTRY_HEAD_BYTES + sizeBytes(this.valueLen)
    this.valueOff = this.#restAt + this.#restLen
    this.next = this.valueOff + this.valueLen
  }

  forward(): void {
    this.goTo(this.next, this.index + 1)
  }

  /**
   * Goes on to the first part with this name or a higher one. What the name has in common with the base says at once
   * how most parts compare. Hot path: all of a block is looked at for each entry that is pending.
   */
  seek(name: PartName): void {
    const {bytes, end} = this
    const {bytes: wanted, length} = name
    const common = this.sharedWith(name)
    const isBaseLower = common < length && common < this.#baseLen && bytes[this.#baseAt + common]! < wanted[common]!
    let {at, index} = this
    for (; at < end; index++) {
      const shared = bytes[at]!
      const rest = bytes[at + 1]!
      const valueLen = readSize(bytes, at + ENTRY_HEAD_BYTES)
      const from = at + ENTRY_HEAD_BYTES + sizeBytes(valueLen)
      if (shared > common ? !isBaseLower : compareRest(bytes, from, rest, wanted, shared, length) >= 0) break
      at = from + rest + valueLen
    }
    this.goTo(at, index)
  }

  /** Below 0: the part's name is lower than this one. */
  compare({bytes: name, length}: PartName): number {
    const {bytes} = this
    const shared = this.#shared
    const ofBase = compareRest(bytes, this.#baseAt, shared, name, 0, Math.min(shared, length))
    return ofBase === 0 ? compareRest(bytes, this.#restAt, this.#restLen, name, shared, length) : ofBase
  }

  /** True if the part has this name. */
  isAt(name: PartName): boolean {
    return this.at < this.end && this.compare(name) === 0
  }

  /** The first four bytes of the value; 0: it has fewer. */
  get number(): number {
    return this.valueLen < 4 ? 0 : this.view.getUint32(this.valueOff)
  }

  readName(name: PartName): void {
    const {bytes} = this
    for (let i = 0; i < this.#shared; i++) name.bytes[i] = bytes[this.#baseAt + i]!
    for (let i = 0; i < this.#restLen; i++) name.bytes[this.#shared + i] = bytes[this.#restAt + i]!
    name.length = this.#shared + this.#restLen
  }

  /** Bytes of the base that this name begins with. */
  sharedWith({bytes, length}: PartName): number {
    let i = 0
    while (i < this.#baseLen && i < length && this.bytes[this.#baseAt + i] === bytes[i]) i++
    return i
  }
}

/** A part that is to be written. */
export class NewPart {
  readonly name = new PartName()
  value: Buffer = Buffer.alloc(0)
  valueOff = 0
  valueLen = 0

  setValue(bytes: Buffer, off = 0, length = bytes.length): this {
    this.value = bytes
    this.valueOff = off
    this.valueLen = length
    return this
  }
}

/** Compares `length` bytes of a name, from `from` on, with the end of another one. */
function compareRest(bytes: Buffer, from: number, length: number, name: Buffer, at: number, end: number): number {
  const count = Math.min(length, end - at)
  for (let i = 0; i < count; i++) if (bytes[from + i] !== name[at + i]) return bytes[from + i]! - name[at + i]!
  return length - (end - at)
}

/** Bytes of a part that shares so many with its block's base. */
export function partBytes(shared: number, length: number, valueLen: number): number {
  return ENTRY_HEAD_BYTES + sizeBytes(valueLen) + length - shared + valueLen
}

/** Writes all of a part but its value; returns where that goes. */
export function writePart(bytes: Buffer, at: number, shared: number, name: PartName, valueLen: number): number {
  const {length} = name
  bytes[at] = shared
  bytes[at + 1] = length - shared
  let next = writeSize(bytes, at + ENTRY_HEAD_BYTES, valueLen)
  for (let i = shared; i < length; i++) bytes[next++] = name.bytes[i]!
  return next
}

/** Bytes of a block with this base and no part. */
export function baseBytes(length: number): number {
  return 1 + length
}

export function writeBase(bytes: Buffer, at: number, name: PartName): void {
  bytes[at] = name.length
  for (let i = 0; i < name.length; i++) bytes[at + 1 + i] = name.bytes[i]!
}

/** Parts that are put together in a buffer, to be a block or the end of one. */
export class PartsBuilder {
  bytes = Buffer.allocUnsafe(8192)
  size = 0
  count = 0
  readonly #name = new PartName()

  clear(): void {
    this.size = 0
    this.count = 0
  }

  /** Adds the part at which `from` stands, for a block with the base of `to`, or with its own name as the base. */
  add(from: Block, to: Block | null): void {
    const name = this.#name
    from.readName(name)
    const {length} = name
    if (this.size + baseBytes(length) + partBytes(0, length, from.valueLen) > this.bytes.length)
      this.#grow(from.valueLen)
    if (to === null && this.size === 0) {
      writeBase(this.bytes, 0, name)
      this.size = baseBytes(length)
    }
    const shared = to === null ? this.#sharedWithBase() : to.sharedWith(name)
    const at = writePart(this.bytes, this.size, shared, name, from.valueLen)
    from.bytes.copy(this.bytes, at, from.valueOff, from.valueOff + from.valueLen)
    this.size = at + from.valueLen
    this.count++
  }

  #sharedWithBase(): number {
    const {bytes, length} = this.#name
    let i = 0
    while (i < this.bytes[0]! && i < length && this.bytes[1 + i] === bytes[i]) i++
    return i
  }

  #grow(more: number): void {
    const larger = Buffer.allocUnsafe(2 * this.bytes.length + more)
    this.bytes.copy(larger, 0, 0, this.size)
    this.bytes = larger
  }
}
