/**
 * Measures the keys in the first pass of an import: the memory that each bucket will need, and which keys are
 * too large for one request.
 */
import {BUCKET_COUNT} from '../../constants.ts'
import {LOAD_CHANGES_MAX} from '../../protocol/load.ts'
import {OP_EXPIRE_AT, OP_MAP_SET, OP_PARTS, OP_PART_SET, OP_SET, PART_TYPES} from '../../record/op.ts'
import {countPairs} from '../../record/pairs.ts'
import type {RebuiltKey} from '../../datalog/rebuild/bucket-store.ts'
import type {Change} from '../../record/codec.ts'
import type {KeySink} from '../../redis-files/key-reader.ts'

/** A request counts as full at half of a node's limit, so that one more key of that size still fits. */
export const REQUEST_CHANGES = LOAD_CHANGES_MAX / 2 - 1
export const REQUEST_BYTES = 512 * 1024
/** The least that a key takes in memory beside its bytes. */
const KEY_OVERHEAD_BYTES = 24

export function changesIn({op, value, valueOff, valueLen}: Change): number {
  return op === OP_PARTS ? countPairs(value, valueOff, valueOff + valueLen) : 1
}

export function bytesIn({op, partLen, valueLen}: Change): number {
  return op === OP_EXPIRE_AT ? 0 : valueLen + (op === OP_MAP_SET || op === OP_PART_SET ? partLen : 0)
}

/** True if the key does not fit one request. */
export function isLargeKey({key, node, type}: RebuiltKey): boolean {
  const parts = type.parts?.count(node) ?? 1
  return parts >= REQUEST_CHANGES || parts * key.length + type.memoryBytes(node, parts) > REQUEST_BYTES
}

export class KeySizes implements KeySink {
  /** The estimated memory by bucket. The estimate errs on the low side. */
  readonly bytes = new Float64Array(BUCKET_COUNT)
  #large = new Set<number>()
  #keys = 0
  #keyChanges = 0
  #keyBytes = 0

  write(change: Change, isFirst: boolean): void {
    if (isFirst) {
      this.#keys++
      this.#keyChanges = this.#keyBytes = 0
      this.bytes[change.bucket]! += KEY_OVERHEAD_BYTES + change.keyLen
    }
    const changes = changesIn(change)
    // A list's labels are in its records, but not in its memory.
    const isList = change.op !== OP_SET && change.op !== OP_MAP_SET && PART_TYPES[change.type] === 'list'
    this.bytes[change.bucket]! += Math.max(0, bytesIn(change) - (isList ? 8 * changes : 0))
    this.#keyChanges += changes
    this.#keyBytes += change.keyLen + bytesIn(change)
    if (this.#keyChanges > REQUEST_CHANGES || this.#keyBytes > REQUEST_BYTES) this.#large.add(this.#keys)
  }

  /** Returns the ordinal numbers (from 1) of the large keys in the file just read, and resets for the next file. */
  takeLarge(): ReadonlySet<number> {
    const large = this.#large
    this.#large = new Set()
    this.#keys = 0
    return large
  }
}
