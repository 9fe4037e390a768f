/** The blocks of a stream's parts. The block in the stream's own node follows its head. */
import {TYPE_STREAM, pageBytes, valueOffset, writeBytes} from '../../keyspace/node.ts'
import {PackedBlocks} from '../packed-blocks.ts'
import {partBytes, writePart} from './block.ts'
import type {Block, NewPart} from './block.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

const BLOCK_BYTES_MIN = 256

export class PartBlocks extends PackedBlocks {
  constructor(keyspace: KeyStore) {
    super(keyspace, TYPE_STREAM, BLOCK_BYTES_MIN)
  }

  /**
   * Writes the part at the current position of `at`, replacing `removed` bytes. Returns the block's node, which may
   * have moved.
   */
  write(bucket: number, table: number, at: Block, part: NewPart, removed: number): number {
    const {memory} = this.keyspace
    const {name} = part
    const shared = at.sharedWith(name)
    const offset = at.at - at.start
    const node = this.splice(bucket, table, at.node, offset, removed, partBytes(shared, name.length, part.valueLen))
    const place = valueOffset(memory, node) + offset
    const to = writePart(pageBytes(memory, node), place, shared, name, part.valueLen)
    writeBytes(memory, node, to, part.value, part.valueOff, part.valueLen)
    return node
  }
}
