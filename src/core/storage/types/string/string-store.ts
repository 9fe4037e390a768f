/** Stores strings. The value follows the key in the key's own node. Hot path: `apply`, measured by `npm run bench`. */
import {VALUE_BYTES_MAX} from '../../../../constants.ts'
import {OP_SET} from '../../../../record/op.ts'
import {parseInt64} from '../../../../base/numbers.ts'
import {hashBytes} from '../../keyspace/hash.ts'
import {SLAB_BYTES_MAX} from '../../keyspace/memory.ts'
import {
  FLAG_EXPIRES,
  FLAG_PLAIN,
  FLAG_RAW,
  NO_EXPIRY,
  TYPE_STRING,
  expireAt,
  nodeFlags,
  pageBytes,
  reuseNode,
  setExpireAt,
  setFlags,
  setValueLength,
  typeOf,
  valueLength,
  valueOffset,
  valueRoom,
  writeBytes,
} from '../../keyspace/node.ts'
import {ForeignString} from './string-foreign.ts'
import type {Change} from '../../../../record/codec.ts'
import type {Memory} from '../../keyspace/memory.ts'
import type {KeyType, PartVisitor} from '../type.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

const EMBSTR_BYTES_MAX = 44
const SPARSE_BYTES_DEFAULT = 3000
/**
 * A growing string doubles its capacity, adding at most this many spare bytes. A long one gets SLACK_SHARE of its
 * length if that is more, so that it is seldom copied.
 */
const DOUBLED_BYTES_MAX = 1 << 20
const SLACK_SHARE = 1 / 8

export class StringStore implements KeyType {
  readonly code = TYPE_STRING
  readonly name = 'string'
  readonly parts = null
  readonly foreign: ForeignString
  /** A sparse HyperLogLog that would exceed this many bytes is converted to the dense encoding. */
  sparseBytesMax = SPARSE_BYTES_DEFAULT
  readonly #keyspace: KeyStore
  readonly #memory: Memory

  constructor(keyspace: KeyStore) {
    this.#keyspace = keyspace
    this.#memory = keyspace.memory
    this.foreign = new ForeignString(keyspace)
  }

  /**
   * Sets the key to the change's string. The value must not be a view of keyspace memory that this call could free, so
   * the caller must copy such a value first.
   */
  apply(change: Change): number {
    const keyspace = this.#keyspace
    const memory = this.#memory
    const {node, at, valueLen} = change
    const flags = at === NO_EXPIRY ? FLAG_PLAIN : FLAG_PLAIN | FLAG_EXPIRES
    if (node !== 0 && (nodeFlags(memory, node) & ~FLAG_RAW) === flags) {
      const to = reuseNode(memory, node, flags, valueLen, keyspace.usage.afterWrite(node))
      if (to >= 0) {
        writeBytes(memory, node, to, change.value, change.valueOff, valueLen)
        if (at !== NO_EXPIRY) keyspace.moveExpiry(node, at)
        return node
      }
    }
    const fresh = keyspace.makeNode(change, flags, valueLen)
    writeBytes(memory, fresh, valueOffset(memory, fresh), change.value, change.valueOff, valueLen)
    if (at !== NO_EXPIRY) setExpireAt(memory, fresh, at)
    keyspace.enterNode(change.bucket, node, fresh, change.hash)
    return fresh
  }

  /** Applies a SET_RANGE record, creating or growing the string as needed. */
  applyRange(change: Change): number {
    const memory = this.#memory
    if (change.node !== 0 && typeOf(memory, change.node) !== TYPE_STRING) {
      this.#keyspace.remove(change.bucket, change.node)
      change.node = 0
    }
    const offset = change.part.readUInt32LE(change.partOff)
    const before = change.node === 0 ? 0 : valueLength(memory, change.node)
    const node = this.resize(change, Math.max(before, offset + change.valueLen))
    writeBytes(memory, node, valueOffset(memory, node) + offset, change.value, change.valueOff, change.valueLen)
    return node
  }

  /**
   * Truncates the string, or pads it with zeros, to `valueBytes`, and keeps its expiry. `change` names the key, which
   * is created if `change.node` is 0.
   */
  resize(change: Change, valueBytes: number): number {
    const memory = this.#memory
    const old = change.node
    const oldBytes = old === 0 ? 0 : valueLength(memory, old)
    let node = old
    if (old === 0) node = this.#keyspace.makeNode(change, FLAG_RAW, valueBytes)
    else if (valueBytes <= valueRoom(memory, old)) setFlags(memory, old, nodeFlags(memory, old) | FLAG_RAW)
    else {
      node = this.makeLarger(old, valueBytes)
      this.copyRange(old, node, 0, oldBytes)
    }
    this.#zero(node, oldBytes, valueBytes)
    setValueLength(memory, node, valueBytes)
    if (node !== old) this.#keyspace.enterNode(change.bucket, old, node, change.hash)
    return node
  }

  /**
   * Allocates a node with the key, expiry and length of `node`, and room for `valueBytes` plus slack. The node is in no
   * index, and the caller must copy the value.
   */
  makeLarger(node: number, valueBytes: number): number {
    const slack = Math.max(Math.min(valueBytes, DOUBLED_BYTES_MAX), Math.floor(valueBytes * SLACK_SHARE))
    const fresh = this.#keyspace.remakeNode(node, FLAG_RAW, Math.min(valueBytes + slack, VALUE_BYTES_MAX))
    setValueLength(this.#memory, fresh, valueLength(this.#memory, node))
    return fresh
  }

  /** Copies bytes of one string to the same offset of another. */
  copyRange(source: number, target: number, offset: number, length: number): void {
    const memory = this.#memory
    const from = valueOffset(memory, source) + offset
    writeBytes(memory, target, valueOffset(memory, target) + offset, pageBytes(memory, source), from, length)
  }

  each(node: number, part: Change, visit: PartVisitor): void {
    this.read(node, part)
    visit(part)
  }

  read(node: number, part: Change): boolean {
    const memory = this.#memory
    part.op = OP_SET
    part.partLen = 0
    part.setValue(pageBytes(memory, node), valueOffset(memory, node), valueLength(memory, node))
    part.at = expireAt(memory, node)
    return true
  }

  encoding(node: number): string {
    const memory = this.#memory
    if ((nodeFlags(memory, node) & FLAG_RAW) !== 0) return 'raw'
    const length = valueLength(memory, node)
    if (parseInt64(pageBytes(memory, node), valueOffset(memory, node), length) !== null) return 'int'
    return length <= EMBSTR_BYTES_MAX ? 'embstr' : 'raw'
  }

  memoryBytes(node: number): number {
    return this.#memory.capacity(node)
  }

  digest(node: number, seed: number): number {
    const memory = this.#memory
    return hashBytes(pageBytes(memory, node), valueOffset(memory, node), valueLength(memory, node), seed)
  }

  /**
   * Zeroes the value's bytes `[from, to)`, but at most SLAB_BYTES_MAX of them. Stale bytes cannot lie further past a
   * value's end: a larger block is a new, zeroed buffer, and no value shrinks that much in place. Leaving the rest
   * untouched saves the system from committing those pages.
   */
  #zero(node: number, from: number, to: number): void {
    if (to <= from) return
    const memory = this.#memory
    const start = valueOffset(memory, node)
    pageBytes(memory, node).fill(0, start + from, start + Math.min(to, from + SLAB_BYTES_MAX))
  }
}

/** A view of the string, valid until the keyspace changes; empty for node 0. */
export function stringBytes(memory: Memory, node: number): Buffer {
  if (node === 0) return Buffer.alloc(0)
  const from = valueOffset(memory, node)
  return pageBytes(memory, node).subarray(from, from + valueLength(memory, node))
}
