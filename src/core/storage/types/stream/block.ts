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
  /** Page offsets: where the node's value begins, where its first part begins, and where its parts end. */
  start = 0
  from = 0
  end = 0
  /** The current part's offset, its index in the block, and the offset of the next part. */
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

  /**
   * Opens the block in `node` and moves to its first part. `skip` is the number of the value's bytes before the block.
   */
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

  /** Moves to the part at offset `at`, whose index in the block is `index`. */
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
   * Advances to the first part whose name is at least `name`. The prefix that `name` shares with the base decides most
   * comparisons without reading the part's name. Hot path: a whole block is scanned for each pending entry.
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

  /** Compares the current part's name with the given one. The result is negative if the part's name is lower. */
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

  /** The first four bytes of the current part's value as a u32, or 0 if the value is shorter. */
  get number(): number {
    return this.valueLen < 4 ? 0 : this.view.getUint32(this.valueOff)
  }

  readName(name: PartName): void {
    const {bytes} = this
    for (let i = 0; i < this.#shared; i++) name.bytes[i] = bytes[this.#baseAt + i]!
    for (let i = 0; i < this.#restLen; i++) name.bytes[this.#shared + i] = bytes[this.#restAt + i]!
    name.length = this.#shared + this.#restLen
  }

  /** The length of the common prefix of this name and the block's base. */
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

/** Compares `bytes[from, from + length)` with `name[at, end)`, like memcmp. */
function compareRest(bytes: Buffer, from: number, length: number, name: Buffer, at: number, end: number): number {
  const count = Math.min(length, end - at)
  for (let i = 0; i < count; i++) if (bytes[from + i] !== name[at + i]) return bytes[from + i]! - name[at + i]!
  return length - (end - at)
}

/** The encoded size of a part whose name has `length` bytes, of which `shared` are in common with the block's base. */
export function partBytes(shared: number, length: number, valueLen: number): number {
  return ENTRY_HEAD_BYTES + sizeBytes(valueLen) + length - shared + valueLen
}

/** Writes a part's header and name. Returns the offset at which the caller writes the value. */
export function writePart(bytes: Buffer, at: number, shared: number, name: PartName, valueLen: number): number {
  const {length} = name
  bytes[at] = shared
  bytes[at + 1] = length - shared
  let next = writeSize(bytes, at + ENTRY_HEAD_BYTES, valueLen)
  for (let i = shared; i < length; i++) bytes[next++] = name.bytes[i]!
  return next
}

/** The size of an empty block whose base has this length. */
export function baseBytes(length: number): number {
  return 1 + length
}

export function writeBase(bytes: Buffer, at: number, name: PartName): void {
  bytes[at] = name.length
  for (let i = 0; i < name.length; i++) bytes[at + 1 + i] = name.bytes[i]!
}

/** Assembles parts in a buffer, to form a new block or to be appended to an existing one. */
export class PartsBuilder {
  bytes = Buffer.allocUnsafe(8192)
  size = 0
  count = 0
  readonly #name = new PartName()

  clear(): void {
    this.size = 0
    this.count = 0
  }

  /**
   * Adds the current part of `from`, encoded against the base of `to`. If `to` is null, the first part added becomes
   * the base of a new block.
   */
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
