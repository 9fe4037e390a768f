/**
 * What it takes to put the keys of a bucket back as they were, for a script that is cut. `Effects` shows it each change before that is applied. The cost
 * is that of the change, not that of the value:
 *
 *   a small value                 its bytes are copied
 *   a large one that goes         leaves the index, and is freed only when the script has ended
 *   a large one that is changed   the records that undo the change: of the part, the range of bytes, or the expiry
 *
 * Hot path: a script that ends well pays for this, too, so entries and their bytes are used again and again.
 */
import {copyBytes} from '../../base/bytes.ts'
import {Change, NO_EXPIRY} from '../../record/codec.ts'
import {
  OP_DELETE,
  OP_EXPIRE_AT,
  OP_MAP_DELETE,
  OP_PART_CUT,
  OP_PART_DELETE,
  OP_PERSIST,
  OP_SET,
  OP_SET_RANGE,
  isPartOp,
} from '../../record/op.ts'
import {PAGE_SHIFT} from '../keyspace/memory.ts'
import {
  FLAGS_KEPT,
  expireAt,
  isLarge,
  keyLength,
  keyOffset,
  nodeFlags,
  pageBytes,
  setExpireAt,
  valueLength,
  valueOffset,
  writeBytes,
} from '../keyspace/node.ts'
import type {Keyspace} from '../keyspace/keyspace.ts'

/** Stand for ops. The value was this, with the flags in `type`; it was the node in `node`; it had the name in `part`. */
const WAS_COPIED = -1
const WAS_DETACHED = -2
const WAS_NAMED = -3

const COPIED_STRING_BYTES_MAX = 4096
const BLOCK_BYTES = 256 * 1024
const ENTRIES_KEPT_MAX = 1024
const ENTRY_BYTES = 200

export class UndoLog {
  readonly #keyspace: Keyspace
  readonly #onGrowth: (bytes: number) => void
  readonly #entries: Change[] = []
  #count = 0
  #block = Buffer.allocUnsafeSlow(0)
  #view = new DataView(this.#block.buffer)
  #used = 0
  #hasDetached = false
  /** Entries lie in more than one block. */
  #hasOverflowed = false
  /** The node of the key that was changed last, if the last entry brings all of that key back; else -1. */
  #covered = -1
  readonly #part = new Change()

  /** `onGrowth` is called before anything is changed, and may throw. */
  constructor(keyspace: Keyspace, onGrowth: (bytes: number) => void) {
    this.#keyspace = keyspace
    this.#onGrowth = onGrowth
  }

  /** Notes how to undo the change, and applies it. */
  apply(change: Change): number {
    const isCovered = change.node === this.#covered || this.#note(change)
    const node = this.#keyspace.types.apply(change)
    this.#covered = isCovered && node !== 0 ? node : -1
    return node
  }

  /** True if all of the key is noted. */
  #note(change: Change): boolean {
    const {memory, types} = this.#keyspace
    const {node, op} = change
    if (node === 0 || op === OP_DELETE) this.clearKey(change)
    else if (op === OP_EXPIRE_AT || op === OP_PERSIST) {
      this.#add(OP_EXPIRE_AT, change).at = expireAt(memory, node)
      return false
    } else if (!isLarge(memory, node) && (valueLength(memory, node) <= COPIED_STRING_BYTES_MAX || types.of(node).parts))
      this.copy(change)
    else if (op === OP_SET) this.clearKey(change)
    else {
      if (op === OP_SET_RANGE) this.#noteRange(change)
      else this.#noteParts(change)
      return false
    }
    return true
  }

  /** Takes away what the change's key has, if anything: it is about to get another value. */
  clearKey(change: Change): void {
    const {bucket, node} = change
    this.#add(node === 0 ? OP_DELETE : WAS_DETACHED, change).node = node
    if (node === 0) return
    this.#keyspace.detach(bucket, node)
    this.#hasDetached = true
    change.node = 0
  }

  /** The change's key, which has no large value, is about to be written where it lies. */
  copy(change: Change): void {
    const {memory} = this.#keyspace
    const {node} = change
    if (node === 0) return this.clearKey(change)
    const length = valueLength(memory, node)
    const entry = this.#add(WAS_COPIED, change, length)
    const at = this.#put(pageBytes(memory, node), valueOffset(memory, node), length, memory.views[node >>> PAGE_SHIFT])
    entry.setValue(this.#block, at, length)
    entry.type = nodeFlags(memory, node) & FLAGS_KEPT
    entry.at = expireAt(memory, node)
  }

  /** The value of `node` is about to move to the change's key. */
  rename(change: Change, node: number): void {
    const {memory} = this.#keyspace
    const length = keyLength(memory, node)
    const entry = this.#add(WAS_NAMED, change, length)
    entry.setPart(this.#block, this.#put(pageBytes(memory, node), keyOffset(memory, node), length), length)
  }

  /** Bytes beyond the string's end are noted as zeros, and its length in `at`. */
  #noteRange(change: Change): void {
    const {memory} = this.#keyspace
    const {node, part, partOff, partLen, valueLen} = change
    const from = valueOffset(memory, node)
    const length = valueLength(memory, node)
    const old = pageBytes(memory, node).subarray(from + part.readUInt32LE(partOff), from + length)
    this.#onGrowth(valueLen)
    const entry = this.#add(OP_SET_RANGE, change, partLen)
    entry.setPart(this.#block, this.#put(part, partOff, partLen), partLen)
    entry.setValue(Buffer.concat([old], valueLen), 0, valueLen)
    entry.at = length
  }

  #noteParts(change: Change): void {
    const type = this.#keyspace.types.of(change.node)
    const part = this.#part
    type.parts!.affected?.(change, part, () => this.#addRecord(change, part))
    if (change.op === OP_PART_CUT) return
    part.setPart(change.part, change.partOff, change.partLen)
    if (!type.read(change.node, part)) {
      part.op = isPartOp(change.op) ? OP_PART_DELETE : OP_MAP_DELETE
      part.type = change.type
      part.valueLen = 0
    }
    this.#addRecord(change, part)
  }

  #addRecord(key: Change, {op, type, at, part, partOff, partLen, value, valueOff, valueLen}: Change): void {
    const entry = this.#add(op, key, partLen + valueLen)
    entry.type = type
    entry.at = at
    entry.setPart(this.#block, this.#put(part, partOff, partLen), partLen)
    entry.setValue(this.#block, this.#put(value, valueOff, valueLen), valueLen)
  }

  /** An entry for the change's key, with room in the block for so many more bytes. */
  #add(op: number, {bucket, hash, key, keyOff, keyLen}: Change, moreBytes = 0): Change {
    const bytes = keyLen + moreBytes
    // A value that a job has built would have no owner if it were stopped here.
    if (op !== OP_DELETE && op !== WAS_DETACHED) this.#onGrowth(ENTRY_BYTES + bytes)
    if (this.#used + bytes > this.#block.length) this.#newBlock(bytes)
    if (this.#count === this.#entries.length) this.#entries.push(new Change())
    const entry = this.#entries[this.#count++]!
    entry.op = op
    entry.bucket = bucket
    entry.hash = hash
    entry.setKey(this.#block, this.#put(key, keyOff, keyLen), keyLen)
    this.#covered = -1
    return entry
  }

  #newBlock(bytes: number): void {
    this.#block = Buffer.allocUnsafeSlow(Math.max(bytes, BLOCK_BYTES))
    this.#view = new DataView(this.#block.buffer)
    this.#used = 0
    this.#hasOverflowed = true
  }

  #put(bytes: Buffer, from: number, length: number, view?: DataView): number {
    const at = this.#used
    copyBytes(this.#block, this.#view, at, bytes, from, length, view)
    this.#used += length
    return at
  }

  /** The changes stay. */
  commit(): void {
    for (let i = 0; this.#hasDetached && i < this.#count; i++) {
      const {op, node} = this.#entries[i]!
      if (op === WAS_DETACHED) this.#keyspace.dropDetached(node)
    }
    this.#clear()
  }

  rollBack(): void {
    for (let i = this.#count - 1; i >= 0; i--) this.#undo(this.#entries[i]!)
    this.#clear()
  }

  #undo(entry: Change): void {
    const keyspace = this.#keyspace
    const {op, bucket, hash, node: detached, part, partOff, partLen} = entry
    const node = (entry.node = keyspace.find(bucket, hash, entry.key, entry.keyOff, entry.keyLen))
    if (op === WAS_DETACHED || op === WAS_COPIED) {
      keyspace.enterNode(bucket, node, op === WAS_DETACHED ? detached : this.#rebuild(entry), hash)
    } else if (op === WAS_NAMED) {
      entry.setKey(part, partOff, partLen)
      entry.hash = keyspace.hash(part, partOff, partLen)
      keyspace.rename(entry, node)
    } else entry.node = keyspace.types.apply(entry)
    if (op === OP_SET_RANGE) keyspace.types.strings.resize(entry, entry.at)
  }

  #rebuild(entry: Change): number {
    const {memory} = this.#keyspace
    const node = this.#keyspace.makeNode(entry, entry.type, entry.valueLen)
    writeBytes(memory, node, valueOffset(memory, node), entry.value, entry.valueOff, entry.valueLen)
    if (entry.at !== NO_EXPIRY) setExpireAt(memory, node, entry.at)
    return node
  }

  #clear(): void {
    if (this.#hasOverflowed || this.#count > ENTRIES_KEPT_MAX) {
      this.#entries.length = 0
      this.#part.letGo()
      if (this.#block.length > BLOCK_BYTES) this.#newBlock(0)
    }
    this.#count = this.#used = 0
    this.#covered = -1
    this.#hasDetached = this.#hasOverflowed = false
  }
}
