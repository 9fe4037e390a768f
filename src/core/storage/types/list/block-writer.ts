/**
 * Changes blocks in place, in a list's own node or in the nodes of its table, and reallocates them when they grow or
 * shrink.
 */
import {Block, BLOCK_HEAD_BYTES, STEP, elementBytes, writeBlockHead, writeElement} from './list-block.ts'
import {valueLength, valueOffset, writeBytes} from '../../keyspace/node.ts'
import {PackedBlocks} from '../packed-blocks.ts'
import type {Change} from '../../../../record/codec.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

const BLOCK_BYTES_MIN = 512

export class BlockWriter extends PackedBlocks {
  readonly #first = new Block()

  constructor(keyspace: KeyStore, type: number) {
    super(keyspace, type, BLOCK_BYTES_MIN)
  }

  /**
   * Removes the elements from `from` up to but excluding `to`. If `change` is given, its value is inserted in their
   * place with this label. `from.before` must be set, as `seekLabel` does. `table` is 0 if the block is in the list's
   * own node. Returns the block's node, which may have moved.
   */
  edit(
    bucket: number,
    table: number,
    node: number,
    from: Block,
    to: Block,
    change: Change | null,
    label: number,
  ): number {
    const {memory} = this.keyspace
    const isFirst = from.index === 0
    const isJump = change !== null && !isFirst && label !== from.before + STEP
    const hasNext = to.index < to.count
    const isNextJump =
      hasNext && (change !== null ? to.label !== label + STEP : !isFirst && to.label !== from.before + STEP)
    // The next element must be rewritten if it now needs a stored label, or no longer needs one.
    const isNextMade = hasNext && isNextJump !== to.isJump
    const next = isNextMade ? Buffer.from(to.bytes.subarray(to.valueOff, to.valueOff + to.valueLen)) : null
    const removed = (next === null ? to.at : to.next) - from.at
    const added =
      (change === null ? 0 : elementBytes(change.valueLen, isJump)) +
      (next === null ? 0 : elementBytes(next.length, isNextJump))
    const first = !isFirst ? from.firstLabel : change !== null ? label : to.label
    const count = from.count - (to.index - from.index) + (change === null ? 0 : 1)
    const hasJumps = count > 0 && (from.hasJumps || isJump || isNextJump)
    const offset = from.at - from.start
    const fresh = this.splice(bucket, table, node, offset, removed, added)
    writeBlockHead(memory, fresh, first, count, hasJumps)
    let at = valueOffset(memory, fresh) + offset
    if (change !== null) {
      at = writeElement(memory, fresh, at, label, isJump, change.value, change.valueOff, change.valueLen)
    }
    if (next !== null) writeElement(memory, fresh, at, to.label, isNextJump, next, 0, next.length)
    return fresh
  }

  /** A fast path of `edit` that appends an element. `block.isNext` must be true for its label. */
  append(bucket: number, table: number, node: number, block: Block, {value, valueOff, valueLen}: Change): number {
    const {memory} = this.keyspace
    const used = block.end - block.start
    const fresh = this.splice(bucket, table, node, used, 0, elementBytes(valueLen, false))
    writeBlockHead(memory, fresh, block.firstLabel, block.count + 1, false)
    writeElement(memory, fresh, valueOffset(memory, fresh) + used, 0, false, value, valueOff, valueLen)
    return fresh
  }

  /** A fast path of `edit` that prepends an element. `block.isBefore` must be true for its label. */
  prepend(bucket: number, table: number, node: number, block: Block, {value, valueOff, valueLen}: Change): number {
    const {memory} = this.keyspace
    const fresh = this.splice(bucket, table, node, BLOCK_HEAD_BYTES, 0, elementBytes(valueLen, false))
    writeBlockHead(memory, fresh, block.firstLabel - STEP, block.count + 1, block.hasJumps)
    const at = valueOffset(memory, fresh) + BLOCK_HEAD_BYTES
    writeElement(memory, fresh, at, 0, false, value, valueOff, valueLen)
    return fresh
  }

  /**
   * Copies the elements from `from` on, which must not be the block's first, to a new block with this id. Call `cut` to
   * remove the originals.
   */
  copyRest(table: number, from: Block, id: number): number {
    const {memory} = this.keyspace
    const rest = from.end - from.next
    const own = elementBytes(from.valueLen, false)
    const fresh = this.make(table, id, BLOCK_HEAD_BYTES + own + rest)
    writeBlockHead(memory, fresh, from.label, from.count - from.index, from.hasJumps)
    const to = valueOffset(memory, fresh) + BLOCK_HEAD_BYTES
    const next = writeElement(memory, fresh, to, from.label, false, from.bytes, from.valueOff, from.valueLen)
    writeBytes(memory, fresh, next, from.bytes, from.next, rest)
    return fresh
  }

  /** Removes the block's elements from `from` on. Returns the block's node, which may have moved. */
  cut(table: number, node: number, from: Block): number {
    const left = this.splice(0, table, node, from.at - from.start, from.end - from.at, 0)
    writeBlockHead(this.keyspace.memory, left, from.firstLabel, from.index, from.hasJumps)
    return left
  }

  /** Appends the elements of block `second` to block `first`, and frees `second`. Returns the merged block's node. */
  merge(table: number, first: number, second: number): number {
    const {memory} = this.keyspace
    const left = this.#first
    left.open(memory, first)
    const {count, firstLabel} = left
    left.open(memory, second)
    const label = left.firstLabel
    const total = count + left.count
    left.first()
    const head = elementBytes(left.valueLen, true)
    const rest = left.end - left.next
    const used = valueLength(memory, first)
    const fresh = this.splice(0, table, first, used, 0, head + rest)
    const at = valueOffset(memory, fresh) + used
    const next = writeElement(memory, fresh, at, label, true, left.bytes, left.valueOff, left.valueLen)
    writeBytes(memory, fresh, next, left.bytes, left.next, rest)
    writeBlockHead(memory, fresh, firstLabel, total, true)
    this.remove(table, second)
    return fresh
  }
}
