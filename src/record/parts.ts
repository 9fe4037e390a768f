/**
 * Joins the changes of one key into records of PARTS (op.ts), and splits such records again. pairs.ts describes their
 * bytes.
 */
import {assert} from '../base/assert.ts'
import {copyBytes} from '../base/bytes.ts'
import {Change} from './change.ts'
import {NO_EXPIRY} from './layout.ts'
import {OP_EXPIRE_AT, OP_MAP_SET, OP_PARTS, OP_PART_SET, PARTS_OF_HASH} from './op.ts'
import {MORE, PAIRS_BYTES_MAX, PAIRS_MAX} from './pairs.ts'
import type {RecordWriter} from './writer.ts'

/** The most bytes that the two lengths of a pair take together. */
const LENGTHS_BYTES_MAX = 4
/** A larger pair gains little, and gets a record of its own. Its lengths would need a third byte from 16 KB on. */
const PAIR_BYTES_MAX = 4096

type ChangeWriter = Pick<RecordWriter, 'write'>

/** Writes the changes of one key, and joins those that set parts. Hot path: it allocates nothing. */
export class PartsPacker {
  readonly #pairs = Buffer.allocUnsafeSlow(PAIRS_BYTES_MAX)
  readonly #view = new DataView(this.#pairs.buffer)
  readonly #record = new Change()
  readonly #reader = new PartsReader()
  #writer: ChangeWriter | null = null
  #used = 0
  #count = 0

  /**
   * As `writer.write(change)`, but the record may be buffered until `end`. Until then, all changes must be for the same
   * key and the same writer, and the key's bytes must not change.
   */
  write(writer: ChangeWriter, change: Change): void {
    const {op, partLen, valueLen} = change
    const size = partLen + valueLen
    const isPair = (op === OP_MAP_SET || op === OP_PART_SET) && change.at === NO_EXPIRY && size <= PAIR_BYTES_MAX
    if (!isPair || this.#count === PAIRS_MAX || this.#used + LENGTHS_BYTES_MAX + size > PAIRS_BYTES_MAX) this.end()
    if (!isPair) return writer.write(change)
    const record = this.#record
    if (this.#count++ === 0) this.#begin(writer, change)
    record.seq = change.seq
    const pairs = this.#pairs
    const at = writeLength(pairs, writeLength(pairs, this.#used, partLen), valueLen)
    copyBytes(pairs, this.#view, at, change.part, change.partOff, partLen)
    copyBytes(pairs, this.#view, at + partLen, change.value, change.valueOff, valueLen)
    this.#used = at + size
  }

  #begin(writer: ChangeWriter, change: Change): void {
    const record = this.#record
    this.#writer = writer
    record.type = change.op === OP_MAP_SET ? PARTS_OF_HASH : change.type
    record.bucket = change.bucket
    record.epoch = change.epoch
    record.time = change.time
    record.setKey(change.key, change.keyOff, change.keyLen)
  }

  /** Discards the buffered pairs. */
  drop(): void {
    this.#used = this.#count = 0
  }

  /**
   * Writes the buffered pairs. `at`: the key's expiry, for a snapshot. Returns false if there were none; the expiry is
   * then not written either.
   */
  end(at = NO_EXPIRY): boolean {
    if (this.#count === 0) return false
    const record = this.#record
    record.op = OP_PARTS
    record.at = at
    record.setValue(this.#pairs, 0, this.#used)
    if (this.#count === 1 && at === NO_EXPIRY) this.#reader.open(record).next(record)
    this.#writer!.write(record)
    record.letGo()
    this.#used = this.#count = 0
    return true
  }
}

function writeLength(bytes: Buffer, at: number, length: number): number {
  if (length < MORE) {
    bytes[at] = length
    return at + 1
  }
  bytes[at] = length | MORE
  bytes[at + 1] = length >> 7
  return at + 2
}

/** Gives the changes that a record of PARTS stands for. Its pairs must be well-formed: `RecordCursor` checks that. */
export class PartsReader {
  #bytes: Buffer = Buffer.alloc(0)
  #next = 0
  #end = 0
  #type = 0
  #expireAt = NO_EXPIRY

  open({op, type, value, valueOff, valueLen, at}: Change): this {
    assert(op === OP_PARTS, 'only a record of parts has pairs')
    if (this.#bytes !== value) this.#bytes = value
    this.#next = valueOff
    this.#end = valueOff + valueLen
    this.#type = type
    this.#expireAt = at
    return this
  }

  /**
   * Fills `change` with the next change, and leaves its key and position alone. The key's expiry, if the record has
   * one, comes last. Returns false at the end.
   */
  next(change: Change): boolean {
    if (this.#next === this.#end) return this.#nextExpiry(change)
    const bytes = this.#bytes
    let at = this.#next
    let partLen = bytes[at++]!
    if (partLen >= MORE) partLen += (bytes[at++]! << 7) - MORE
    let valueLen = bytes[at++]!
    if (valueLen >= MORE) valueLen += (bytes[at++]! << 7) - MORE
    change.op = this.#type === PARTS_OF_HASH ? OP_MAP_SET : OP_PART_SET
    change.type = this.#type
    change.at = NO_EXPIRY
    change.setPart(bytes, at, partLen)
    change.setValue(bytes, at + partLen, valueLen)
    this.#next = at + partLen + valueLen
    return true
  }

  #nextExpiry(change: Change): boolean {
    if (this.#expireAt === NO_EXPIRY) return false
    change.op = OP_EXPIRE_AT
    change.at = this.#expireAt
    this.#expireAt = NO_EXPIRY
    return true
  }
}
