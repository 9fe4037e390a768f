/**
 * The value of a key as one run of bytes, for the types that are compressed. For a string, a small hash and a small
 * JSON document, those are the bytes in its node. A large document is its pieces, each as
 * | label | length u32 | bytes |.
 *
 * A large hash is never compressed: its table would be rebuilt, and snapshots and jobs keep their places in that table.
 */
import {Change} from '../../../record/change.ts'
import * as nodes from '../keyspace/node.ts'
import {LABEL_BYTES} from '../types/list/list-labels.ts'
import type {TypedKeys} from './keys.ts'

/** A longer value is not compressed, because that would make other clients wait for milliseconds. */
export const VALUE_BYTES_MAX = 256 * 1024
const PIECE_HEAD_BYTES = LABEL_BYTES + 4

export class PlainValue {
  /** The value that was read last. It is valid until the keyspace changes. */
  bytes: Buffer = Buffer.alloc(0)
  off = 0
  length = 0
  readonly #keyspace: TypedKeys
  readonly #part = new Change()
  #pieces: Buffer | null = null

  constructor(keyspace: TypedKeys) {
    this.#keyspace = keyspace
  }

  /** Reads a plain node. False if its value is of a kind or size that is not compressed. */
  read(node: number): boolean {
    const {memory} = this.#keyspace
    if (!nodes.isCompressible(nodes.nodeFlags(memory, node), nodes.valueLength(memory, node))) return false
    if (nodes.isLarge(memory, node)) return this.#readLarge(node)
    this.bytes = nodes.pageBytes(memory, node)
    this.off = nodes.valueOffset(memory, node)
    this.length = nodes.valueLength(memory, node)
    return this.length <= VALUE_BYTES_MAX
  }

  #readLarge(node: number): boolean {
    const {documents} = this.#keyspace.types
    if (documents.count(node) === 0 || documents.memoryBytes(node, 1) > 2 * VALUE_BYTES_MAX) return false
    const bytes = this.room(0)
    documents.each(node, this.#part, ({part, partOff, value, valueOff, valueLen}) => {
      const at = this.length
      if ((this.length += PIECE_HEAD_BYTES + valueLen) > VALUE_BYTES_MAX) return
      part.copy(bytes, at, partOff, partOff + LABEL_BYTES)
      value.copy(bytes, bytes.writeUInt32LE(valueLen, at + LABEL_BYTES), valueOff, valueOff + valueLen)
    })
    return this.length <= VALUE_BYTES_MAX
  }

  /** Makes the value this many bytes at the start of the returned buffer, which the caller fills. */
  room(length: number): Buffer {
    this.off = 0
    this.length = length
    return (this.bytes = this.#pieces ??= Buffer.allocUnsafeSlow(VALUE_BYTES_MAX))
  }

  /** Builds a large document from the value, with the change's key and expiry. Its node is in no table. */
  buildLarge(change: Change): number {
    const {documents} = this.#keyspace.types
    const {bytes, length} = this
    const node = documents.make(change)
    for (let at = 0; at < length; at += PIECE_HEAD_BYTES + change.valueLen) {
      change.setPart(bytes, at, LABEL_BYTES)
      change.setValue(bytes, at + PIECE_HEAD_BYTES, bytes.readUInt32LE(at + LABEL_BYTES))
      documents.add(node, change)
    }
    return node
  }
}
