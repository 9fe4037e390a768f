/**
 * The entries of an undo log, packed into blocks, so that millions of them put nothing on the JavaScript heap. The
 * newest is read first.
 *
 *   | key | part | value | op, type, bucket, hash, node, at, and the three lengths |
 *
 * Hot path: `npm run bench -- wide`.
 */
import {copyBytes} from '../../../base/bytes.ts'
import type {Change} from '../../../record/codec.ts'

const BLOCK_BYTES = 256 * 1024
const [OP, TYPE, BUCKET, HASH, NODE, AT, KEY_LENGTH, PART_LENGTH, VALUE_LENGTH] = [0, 1, 2, 4, 12, 20, 28, 32, 36]
export const ENTRY_BYTES = 40

export class UndoEntries {
  /** The blocks before the current one, each trimmed to its used length. */
  #full: Buffer[] = []
  #fullBytes = 0
  #block: Buffer = Buffer.allocUnsafeSlow(0)
  #view: DataView = new DataView(this.#block.buffer)
  #used = 0

  get bytes(): number {
    return this.#fullBytes + this.#used
  }

  /**
   * Begins an entry for the change's key, with room for `moreBytes` of part and value. Add those with `put`, then call
   * `end`.
   */
  begin({key, keyOff, keyLen}: Change, moreBytes: number): void {
    const bytes = keyLen + moreBytes + ENTRY_BYTES
    if (this.#used + bytes > this.#block.length) this.#nextBlock(bytes)
    this.put(key, keyOff, keyLen)
  }

  put(bytes: Buffer, from: number, length: number, view?: DataView): void {
    copyBytes(this.#block, this.#view, this.#used, bytes, from, length, view)
    this.#used += length
  }

  putZeros(length: number): void {
    this.#block.fill(0, this.#used, (this.#used += length))
  }

  end(
    {bucket, hash, node, keyLen}: Change,
    op: number,
    type: number,
    at: number,
    partLen: number,
    valueLen: number,
  ): void {
    const view = this.#view
    const tail = this.#used
    view.setInt8(tail + OP, op)
    view.setUint8(tail + TYPE, type)
    view.setUint16(tail + BUCKET, bucket, true)
    view.setFloat64(tail + HASH, hash, true)
    view.setFloat64(tail + NODE, node, true)
    view.setFloat64(tail + AT, at, true)
    view.setUint32(tail + KEY_LENGTH, keyLen, true)
    view.setUint32(tail + PART_LENGTH, partLen, true)
    view.setUint32(tail + VALUE_LENGTH, valueLen, true)
    this.#used = tail + ENTRY_BYTES
  }

  /** Removes the newest entry and describes it in `entry`. Returns false if there is none. */
  pop(entry: Change): boolean {
    if (this.#used === 0 && !this.#previousBlock()) return false
    const block = this.#block
    const view = this.#view
    const tail = this.#used - ENTRY_BYTES
    entry.op = view.getInt8(tail + OP)
    entry.type = view.getUint8(tail + TYPE)
    entry.bucket = view.getUint16(tail + BUCKET, true)
    entry.hash = view.getFloat64(tail + HASH, true)
    entry.node = view.getFloat64(tail + NODE, true)
    entry.at = view.getFloat64(tail + AT, true)
    const valueOff = tail - view.getUint32(tail + VALUE_LENGTH, true)
    const partOff = valueOff - view.getUint32(tail + PART_LENGTH, true)
    this.#used = partOff - view.getUint32(tail + KEY_LENGTH, true)
    entry.setKey(block, this.#used, partOff - this.#used)
    entry.setPart(block, partOff, valueOff - partOff)
    entry.setValue(block, valueOff, tail - valueOff)
    return true
  }

  /** Removes all entries, but keeps one block of ordinary size for the next script. */
  clear(): void {
    this.#used = this.#fullBytes = 0
    if (this.#full.length > 0) this.#full = []
    if (this.#block.length > BLOCK_BYTES) this.#use(Buffer.allocUnsafeSlow(0))
  }

  #nextBlock(bytes: number): void {
    if (this.#used > 0) this.#full.push(this.#block.subarray(0, this.#used))
    this.#fullBytes += this.#used
    this.#use(Buffer.allocUnsafeSlow(Math.max(bytes, BLOCK_BYTES)))
    this.#used = 0
  }

  #previousBlock(): boolean {
    const block = this.#full.pop()
    if (block === undefined) return false
    this.#use(block)
    this.#used = block.length
    this.#fullBytes -= block.length
    return true
  }

  #use(block: Buffer): void {
    this.#block = block
    this.#view = new DataView(block.buffer)
  }
}
