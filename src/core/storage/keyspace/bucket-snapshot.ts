/**
 * Writes the snapshot of a bucket: the records that rebuild it. The snapshot is written in steps, while commands keep
 * changing the bucket.
 *
 * From the first step to the last, the bucket's live records go to the same writer, interleaved with those of the
 * snapshot. All records are absolute, so the last one wins. A key that changes before it is visited is written in its
 * new state. One that changes afterwards is followed by its record. One that is deleted before it is visited is not
 * written. When `step` reports the end, the output gives exactly the state at that moment. The snapshot waits while a
 * job holds the bucket (record-feed.ts).
 *
 * Large values are copied over several steps (long-value.ts), so that no step is long. The bucket's receipts and
 * intents follow its keys.
 */
import {isReceiptKey} from '../../../base/receipt-key.ts'
import {Change, NO_EXPIRY} from '../../../record/codec.ts'
import {OP_EXPIRE_AT, OP_RECEIPT, OP_BLESS} from '../../../record/op.ts'
import {RECEIPT_HEAD_BYTES, writeReceiptHead, type Receipt} from '../../../record/receipt.ts'
import {expireAt, isLarge, tableOf} from './node.ts'
import {LongValue} from './long-value.ts'
import {keyBytesOf, type Intent} from '../../../record/intent.ts'
import type {Effects} from '../changes/effects.ts'
import type {PartsPacker, RecordWriter} from '../../../record/codec.ts'

/** A record costs 1 of the step's budget, plus 1 for each this many bytes of its value, which take as long to copy. */
const BYTES_PER_RECORD = 1024
/** A value of more bytes than this is written in pieces, over several steps. */
const VALUE_BYTES_MAX = 128 * 1024
/** The size of one piece of a long value. A piece costs double, because it is copied to newly allocated memory. */
const PIECE_BYTES = 128 * 1024
const PIECE_COST = (2 * PIECE_BYTES) / BYTES_PER_RECORD

/** A large value whose parts are being written. Each step looks it up by key, because nodes can move. */
interface OpenValue {
  readonly key: Buffer
  /** The value's type, one of the TYPE_* codes of node.ts. */
  readonly type: number
  readonly table: number
  cursor: number
  /** True once every part is written, or queued in `#values` as a long value. */
  isWalked: boolean
}

export class BucketSnapshot {
  readonly #effects: Effects
  readonly #writer: RecordWriter
  readonly bucket: number
  #cursor = 0
  #isLastSlot = false
  #hasBegun = false
  readonly #open: OpenValue[] = []
  readonly #listens: boolean
  /** Packs several parts of a value into one record. If null, each part gets a record of its own. */
  readonly #packer: PartsPacker | null
  /** A value of more bytes than this is copied in pieces. */
  readonly #longBytes: number
  /** Values that are too large for one step. */
  readonly #values: LongValue[] = []
  /** The bucket's receipts that are not written yet. Null until all keys are written. */
  #receipts: Iterator<Receipt, undefined> | null = null
  /** Describes the record that is being written. */
  readonly #change = new Change()
  /** Keys written so far. */
  keys = 0

  /**
   * If `listens` is false, the snapshot does not follow the bucket's live records: the caller must deliver them after
   * the snapshot's records, in order. If `isSliced` is true, long values are copied in pieces, and a caller that
   * abandons the snapshot must call `end`.
   */
  constructor(effects: Effects, bucket: number, writer: RecordWriter, listens = true, isSliced = listens) {
    this.#longBytes = listens ? VALUE_BYTES_MAX : isSliced ? effects.keyspace.longValueBytes : Infinity
    this.#listens = listens
    this.#packer = effects.packsParts ? effects.packer : null
    this.#effects = effects
    this.bucket = bucket
    this.#change.bucket = bucket
    this.#writer = writer
  }

  /** Writes about `budget` records; returns what is left of the budget, 0 or less if there is more to write. */
  step(budget: number): number {
    let left = budget
    if (this.#effects.isBusy(this.bucket)) return 0
    const finish = this.#effects.keyspace.unfinished.get(this.bucket)
    if (finish) {
      finish(budget)
      return 0
    }
    if (this.#listens) this.#listen()
    const {dict, compressed} = this.#effects.keyspace
    const table = this.#effects.keyspace.table(this.bucket)
    while (left > 0) {
      if (this.#values.length > 0) {
        // Only a caller that set `listens` can pause the bucket's writes. For other callers, a value that keeps
        // changing is copied in a single step.
        const bytes = this.needsRest && !this.#listens ? Infinity : Math.min(PIECE_BYTES, this.#longBytes)
        if (this.#values.at(-1)!.step(bytes, this.#writer)) this.#values.pop()
        left -= PIECE_COST
        continue
      }
      if (this.#open.length > 0) {
        left -= this.#stepOpen(this.#open[this.#open.length - 1]!, left)
        continue
      }
      if (this.#isLastSlot) {
        const receipt = (this.#receipts ??= this.#effects.keyspace.receipts.of(this.bucket)).next().value
        if (receipt === undefined) {
          for (const intent of this.#effects.keyspace.intents.of(this.bucket)) this.#writeIntent(intent)
          this.end()
          return left
        }
        describeReceipt(receipt, this.#change)
        left -= this.#writeNow()
        continue
      }
      this.#cursor = dict.scan(table, this.#cursor, (node) => {
        left -= compressed.reading(this.bucket, node, this.#visit)
      })
      left -= 0.25
      this.#isLastSlot = this.#cursor === 0
    }
    return 0
  }

  /** True if a long value changes faster than it is copied. The snapshot can then finish only if writes pause. */
  get needsRest(): boolean {
    return this.#values.at(-1)?.needsRest ?? false
  }

  /** Stops following the bucket's live records, whether or not the snapshot is complete. */
  end(): void {
    for (const value of this.#values.splice(0)) value.end()
    if (this.#hasBegun) this.#effects.unfollow(this.bucket)
    this.#hasBegun = false
  }

  /** Starts following the bucket. On later steps, writes the live records since the last step ahead of this step's. */
  #listen(): void {
    if (this.#hasBegun) return this.#effects.passOn(this.bucket)
    this.#hasBegun = true
    this.#effects.follow(this.bucket, this.#writer)
  }

  /** Writes the key, or queues a large value for later steps. Returns the budget spent. */
  readonly #visit = (node: number): number => {
    const {keyspace} = this.#effects
    const {memory, types} = keyspace
    const type = types.of(node)
    const change = this.#change
    this.keys++
    keyspace.aim(change, this.bucket, node)
    if (isLarge(memory, node)) {
      const key = Buffer.from(change.key.subarray(change.keyOff, change.keyOff + change.keyLen))
      this.#open.push({key, type: type.code, table: tableOf(memory, node), cursor: 0, isWalked: false})
      return 1
    }
    let cost = 0
    type.each(node, change, () => {
      // Packed parts are written at once and never queued: they are small, and must come before the key's expiry.
      cost += type.parts === null ? this.#writePart(type.code) : this.#writeNow()
    })
    if (type.parts !== null) this.#writeExpiry(node)
    this.#writeBlessing()
    return cost
  }

  #stepOpen(value: OpenValue, budget: number): number {
    const {keyspace} = this.#effects
    const {types} = keyspace
    const {key} = value
    const node = keyspace.find(this.bucket, keyspace.hash(key, 0, key.length), key, 0, key.length)
    if (node === 0 || !this.#isSame(node, value)) {
      // The key was deleted or replaced meanwhile. The live records carry that change.
      this.#open.pop()
      return 1
    }
    this.#change.setKey(key, 0, key.length)
    if (value.isWalked) {
      this.#writeExpiry(node)
      this.#writeBlessing()
      this.#open.pop()
      return 1
    }
    const {code, parts} = types.of(node)
    let cost = 0
    const visit = (): void => void (cost += this.#writePart(code))
    do {
      value.cursor = parts!.scan(node, value.cursor, this.#change, visit)
      cost += 0.25
    } while (value.cursor !== 0 && cost < budget && this.#values.length === 0)
    this.#packer?.end()
    value.isWalked = value.cursor === 0
    return cost
  }

  /**
   * True if `node` still holds the value that the snapshot began to write. A type that scans by name only needs to
   * match in type, because its cursor stays valid when the value is packed or rebuilt.
   */
  #isSame(node: number, {type, table}: OpenValue): boolean {
    const {memory, types} = this.#effects.keyspace
    const found = types.of(node)
    if (found.code !== type) return false
    return found.parts!.scansByName === true || (isLarge(memory, node) && tableOf(memory, node) === table)
  }

  /** Writes the part that `#change` describes, or queues it if its value is long. Returns the budget spent. */
  #writePart(type: number): number {
    const change = this.#change
    // A receipt key is always written at once: LongValue relies on watching the key, and receipt keys cannot be
    // watched.
    if (change.valueLen > this.#longBytes && !isReceiptKey(change.key, change.keyOff, change.keyLen)) {
      this.#values.push(new LongValue(this.#effects, change, type))
      return 1
    }
    return this.#writeNow()
  }

  #writeIntent(intent: Intent): void {
    const keyBytes = keyBytesOf(intent)
    this.#change.op = OP_RECEIPT
    this.#change.setKey(intent.bytes, 0, keyBytes)
    this.#change.setValue(intent.bytes, keyBytes, intent.bytes.length - keyBytes)
    this.#write()
  }

  #writeNow(): number {
    this.#write()
    return 1 + this.#change.valueLen / BYTES_PER_RECORD
  }

  #writeExpiry(node: number): void {
    const at = expireAt(this.#effects.keyspace.memory, node)
    if (this.#packer?.end(at) || at === NO_EXPIRY) return
    this.#change.op = OP_EXPIRE_AT
    this.#change.at = at
    this.#write()
  }

  #writeBlessing(): void {
    if (!this.#effects.keyspace.blessed.hasKeyOf(this.#change)) return
    this.#change.op = OP_BLESS
    this.#write()
  }

  #write(): void {
    const {epoch, seq, time} = this.#effects
    const change = this.#change
    change.epoch = epoch[this.bucket]!
    change.seq = seq[this.bucket]!
    change.time = time
    if (this.#packer === null) this.#writer.write(change)
    else this.#packer.write(this.#writer, change)
  }
}

/** Fills `change` with the RECEIPT record for this receipt. */
function describeReceipt(receipt: Receipt, change: Change): void {
  const {key, replies} = receipt
  const bytes = Buffer.from(key + '\0'.repeat(RECEIPT_HEAD_BYTES) + replies, 'latin1')
  writeReceiptHead(bytes, key.length, receipt)
  change.op = OP_RECEIPT
  change.setKey(bytes, 0, key.length)
  change.setValue(bytes, key.length, bytes.length - key.length)
}
