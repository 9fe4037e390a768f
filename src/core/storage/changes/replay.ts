/**
 * Applies records to a keyspace, when a savefile is loaded or records are received. It is the counterpart of Effects
 * and ends in the same `apply` (types/registry.ts). Replay makes no decisions, emits nothing and is idempotent.
 */
import {SHARED_READ_BYTES} from '../../../constants.ts'
import {Change, RecordCursor} from '../../../record/codec.ts'
import {OP_RECEIPT, OP_DELETE, OP_EXPIRE_AT, OP_SET, OP_BLESS} from '../../../record/op.ts'
import {PREFETCH_MAX, Prefetch} from '../keyspace/prefetch.ts'
import {readIntent} from '../../../record/intent.ts'
import {isCompressed} from '../keyspace/node.ts'
import type {Effects} from './effects.ts'

/**
 * The index of a bucket with at most this many keys stays in the CPU cache while its snapshot is applied, so it needs
 * no prefetching.
 */
const CACHED_KEYS_MAX = 20_000

export class Replay {
  readonly #effects: Effects
  readonly #isLoading: boolean
  readonly #change = new Change()
  readonly #ahead = new RecordCursor()
  readonly #prefetch: Prefetch
  /** The number of upcoming records whose keys are already prefetched. */
  #warm = 0

  /** `isLoading`: the records come from a file, and nothing else uses the keyspace meanwhile. */
  constructor(effects: Effects, isLoading = false) {
    this.#isLoading = isLoading
    this.#effects = effects
    this.#prefetch = new Prefetch(effects.keyspace)
  }

  /** Applies the cursor's current record, and sets the bucket's epoch and seq to the record's. */
  apply(record: RecordCursor): void {
    const {keyspace, epoch, seq} = this.#effects
    const change = this.#change
    const {bucket, buf, keyOff, keyLen} = record
    if (--this.#warm <= 0 && (bucket !== change.bucket || keyspace.bucketCount(bucket) > CACHED_KEYS_MAX))
      this.#lookAhead(record)
    epoch[bucket] = record.epoch
    seq[bucket] = record.seq
    change.read(record)
    if (record.op === OP_RECEIPT) {
      const intent = readIntent(record)
      if (intent === null) keyspace.receipts.apply(change)
      else keyspace.intents.apply(bucket, intent)
    } else {
      change.hash = keyspace.hash(buf, keyOff, keyLen)
      const needsValue =
        record.op !== OP_SET && record.op !== OP_DELETE && record.op !== OP_EXPIRE_AT && record.op < OP_BLESS
      change.node = keyspace.locate(bucket, change.hash, buf, keyOff, keyLen)
      if (needsValue && change.node !== 0 && isCompressed(keyspace.memory, change.node))
        change.node = keyspace.compressed.restore(bucket, change.hash, change.node)
      keyspace.types.apply(change)
      keyspace.watcher?.catchUp()
      if (this.#isLoading) keyspace.compressor.keepUp()
    }
    if (buf.length > SHARED_READ_BYTES) change.letGo()
  }

  #lookAhead(record: RecordCursor): void {
    const {keyspace} = this.#effects
    const ahead = this.#ahead
    const {tables, hashes} = this.#prefetch
    let count = 0
    for (ahead.openAt(record); count < PREFETCH_MAX && ahead.next(); count++) {
      tables[count] = keyspace.table(ahead.bucket)
      hashes[count] = keyspace.hash(ahead.buf, ahead.keyOff, ahead.keyLen)
    }
    ahead.close()
    this.#prefetch.run(count)
    this.#warm = count
  }
}
