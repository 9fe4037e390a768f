/**
 * Restores the keys of a bucket when a script is aborted. `Effects` passes each change through this log. The cost
 * depends on the size of the change, not on the size of the value:
 *
 *   a small value                 its bytes are copied
 *   a large one that is deleted   leaves the index, and is freed only when the script has ended
 *   a large one that is changed   keeps the records that undo the change to the part, the range of bytes, or the expiry
 *
 * Hot path: a script that succeeds pays for this too, so entries are packed and their memory is reused
 * (undo-entries.ts).
 */
import {Change, NO_EXPIRY} from '../../../record/codec.ts'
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
  OP_BLESS,
  OP_UNBLESS,
} from '../../../record/op.ts'
import {PAGE_SHIFT} from '../keyspace/memory.ts'
import {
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
  isCompressed,
} from '../keyspace/node.ts'
import {ENTRY_BYTES, UndoEntries} from './undo-entries.ts'
import type {Keyspace} from '../keyspace/keyspace.ts'

/**
 * Pseudo-ops of undo entries. WAS_COPIED: the entry holds the old value, with its flags in `type`. WAS_DETACHED: `node`
 * is the key's old node. WAS_NAMED: `part` is the key's old name.
 */
const WAS_COPIED = -1
const WAS_DETACHED = -2
const WAS_NAMED = -3

const COPIED_STRING_BYTES_MAX = 4096
/** The fixed cost, in bytes, that a script is charged for noting and undoing one entry, on top of the entry's data. */
const ENTRY_COST_BYTES = 5 * ENTRY_BYTES
const BYTES_PER_NODE = 1024

export class UndoLog {
  /** True while a change is being applied. It stays true if the change throws halfway, and that cannot be undone. */
  isMidChange = false
  readonly #keyspace: Keyspace
  readonly #onGrowth: (bytes: number) => void
  readonly #entries = new UndoEntries()
  /** Nodes that were removed from the index, to be freed on commit. */
  #detached: number[] = []
  /**
   * The node of the last changed key if the last entry restores that whole key, so that further changes to it need no
   * entry. Otherwise -1.
   */
  #covered = -1
  readonly #part = new Change()
  readonly #entry = new Change()

  /** `onGrowth` is called before anything is changed, and may throw. */
  constructor(keyspace: Keyspace, onGrowth: (bytes: number) => void) {
    this.#keyspace = keyspace
    this.#onGrowth = onGrowth
  }

  get bytes(): number {
    return this.#entries.bytes
  }

  /**
   * Call when the script continues after other work has run: defragmentation may have given the address in `#covered`
   * to another key.
   */
  resume(): void {
    this.#covered = -1
  }

  /** Notes how to undo the change, and applies it. */
  apply(change: Change): number {
    const old = change.node
    if (change.op >= OP_BLESS || (change.op === OP_DELETE && this.#keyspace.blessed.hasKeyOf(change)))
      this.noteBlessing(change)
    if (change.op >= OP_BLESS) return this.#keyspace.apply(change)
    const isCovered = old === this.#covered || this.#note(change)
    const isDetached = old !== change.node
    this.isMidChange = true
    const node = this.#keyspace.types.apply(change)
    this.isMidChange = false
    if (isDetached && node !== 0) this.#keyspace.usage.carry(old, node)
    this.#covered = isCovered && node !== 0 ? node : -1
    return node
  }

  /** Adds the entries that undo the change. Returns true if they restore the whole key. */
  #note(change: Change): boolean {
    const {memory, types} = this.#keyspace
    const {node, op} = change
    if (node === 0 || op === OP_DELETE || (op === OP_SET && isCompressed(memory, node))) this.clearKey(change)
    else if (op === OP_EXPIRE_AT || op === OP_PERSIST) {
      this.#begin(change, 0)
      this.#entries.end(change, OP_EXPIRE_AT, 0, expireAt(memory, node), 0, 0)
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

  /**
   * Detaches the current value of the change's key, if any, and notes how to restore it. The key is about to be
   * replaced or deleted.
   */
  clearKey(change: Change): void {
    const {bucket, node} = change
    // `onGrowth` is not called, because it may stop the script here and leak a value that a job has built.
    this.#covered = -1
    this.#entries.begin(change, 0)
    this.#entries.end(change, node === 0 ? OP_DELETE : WAS_DETACHED, 0, NO_EXPIRY, 0, 0)
    if (node === 0) return
    this.#keyspace.detach(bucket, node)
    this.#detached.push(node)
    change.node = 0
  }

  /** Notes whether the change's key is blessed now. Like `clearKey`, it cannot stop the script. */
  noteBlessing(change: Change): void {
    this.#covered = -1
    this.#entries.begin(change, 0)
    this.#entries.end(change, this.#keyspace.blessed.hasKeyOf(change) ? OP_BLESS : OP_UNBLESS, 0, NO_EXPIRY, 0, 0)
  }

  /** Saves a copy of the key's value, which must not be large, before it is modified in place. */
  copy(change: Change): void {
    const {memory} = this.#keyspace
    const {node} = change
    if (node === 0) return this.clearKey(change)
    const length = valueLength(memory, node)
    this.#begin(change, length)
    this.#entries.put(pageBytes(memory, node), valueOffset(memory, node), length, memory.views[node >>> PAGE_SHIFT])
    this.#entries.end(change, WAS_COPIED, nodeFlags(memory, node), expireAt(memory, node), 0, length)
  }

  /** Notes the old name of `node`, whose value is about to move to the change's key. */
  rename(change: Change, node: number): void {
    const {memory} = this.#keyspace
    const length = keyLength(memory, node)
    this.#begin(change, length)
    this.#entries.put(pageBytes(memory, node), keyOffset(memory, node), length)
    this.#entries.end(change, WAS_NAMED, 0, NO_EXPIRY, length, 0)
  }

  /**
   * Saves the bytes that a SET_RANGE will overwrite, with zeros for those past the string's end. The entry's `at` holds
   * the old length.
   */
  #noteRange(change: Change): void {
    const {memory} = this.#keyspace
    const {node, part, partOff, partLen, valueLen} = change
    const length = valueLength(memory, node)
    const offset = Math.min(part.readUInt32LE(partOff), length)
    const kept = Math.min(valueLen, length - offset)
    this.#begin(change, partLen + valueLen)
    this.#entries.put(part, partOff, partLen)
    this.#entries.put(pageBytes(memory, node), valueOffset(memory, node) + offset, kept)
    this.#entries.putZeros(valueLen - kept)
    this.#entries.end(change, OP_SET_RANGE, 0, length, partLen, valueLen)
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
    this.#begin(key, partLen + valueLen)
    this.#entries.put(part, partOff, partLen)
    this.#entries.put(value, valueOff, valueLen)
    this.#entries.end(key, op, type, at, partLen, valueLen)
  }

  /** Charges for and begins an entry for the change's key, with room for `moreBytes` of part and value. */
  #begin(change: Change, moreBytes: number): void {
    this.#onGrowth(ENTRY_COST_BYTES + change.keyLen + moreBytes)
    this.#covered = -1
    this.#entries.begin(change, moreBytes)
  }

  /** Keeps the changes: frees the detached old values and empties the log. */
  commit(): void {
    for (const node of this.#detached) this.#keyspace.dropDetached(node)
    this.#clear()
  }

  /**
   * Undoes about `budget` entries, the newest first. Returns the remaining budget, which is above 0 once everything is
   * undone.
   */
  rollBack(budget = Infinity): number {
    const entry = this.#entry
    let left = budget
    while (left > 0 && this.#entries.pop(entry)) {
      left -= 1 + entry.valueLen / BYTES_PER_NODE
      this.#undo(entry)
    }
    entry.letGo()
    if (left > 0) this.#clear()
    return left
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
    } else if (op !== OP_DELETE) entry.node = keyspace.types.apply(entry)
    // The key's protection has entries of its own.
    else if (node !== 0) keyspace.remove(bucket, node)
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
    if (this.#entries.bytes > COPIED_STRING_BYTES_MAX) this.#part.letGo()
    this.#entries.clear()
    this.isMidChange = false
    if (this.#detached.length > 0) this.#detached = []
    this.#covered = -1
  }
}
