/**
 * Rebuilt buckets in memory: the engine's own keyspace without an engine. It holds the buckets of one partition at a
 * time; `clear` makes room for the next, in the same memory.
 */
import {assert} from '../../base/assert.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {Effects, NO_OWNER} from '../../core/storage/changes/effects.ts'
import {Keyspace} from '../../core/storage/keyspace/keyspace.ts'
import {expireAt, keyLength, keyOffset, NO_EXPIRY, pageBytes} from '../../core/storage/keyspace/node.ts'
import {Replay} from '../../core/storage/changes/replay.ts'
import {OP_EXPIRE_AT, OP_RECEIPT, OP_BLESS} from '../../record/op.ts'
import {isReceiptKey} from '../../base/receipt-key.ts'
import type {KeyType} from '../../core/storage/types/type.ts'
import {Change, type RecordCursor} from '../../record/codec.ts'
import {isIntentAt} from '../../record/intent.ts'

/** Any fixed seed will do: the hashes never leave this process, and a log's keys are not chosen to collide under it. */
const SEED = 0x6b76
const COLLECT_ALL = Number.MAX_SAFE_INTEGER

/** A key that was rebuilt. Views and the node are valid until the store changes. */
export interface RebuiltKey {
  readonly bucket: number
  readonly key: Buffer
  readonly node: number
  readonly type: KeyType
  /** Unix ms, or NO_EXPIRY. */
  readonly expireAt: number
}

export class BucketStore {
  readonly effects: Effects
  readonly #replay: Replay
  readonly #change = new Change()

  constructor() {
    const keyspace = new Keyspace(SEED, 0)
    this.effects = new Effects(keyspace, NO_OWNER)
    this.#replay = new Replay(this.effects)
  }

  apply(record: RecordCursor, keepsIntents = false): void {
    if (record.op === OP_RECEIPT && !(keepsIntents && isIntentAt(record.buf, record.recordOff))) return
    this.#replay.apply(record)
    this.effects.keyspace.collect(COLLECT_ALL)
  }

  /** Applies the record to another key. */
  applyAs(record: RecordCursor, bucket: number, key: Buffer): void {
    const {keyspace} = this.effects
    const change = this.#change
    change.readPart(record)
    change.bucket = bucket
    change.setKey(key, 0, key.length)
    change.hash = keyspace.hash(key, 0, key.length)
    change.node = keyspace.find(bucket, change.hash, key, 0, key.length)
    keyspace.types.apply(change)
    keyspace.collect(COLLECT_ALL)
  }

  /** Deletes the keys that had expired at this time, and returns how many. */
  dropExpired(bucket: number, time: number): number {
    const expired: number[] = []
    for (const {node, expireAt: at} of this.keys(bucket)) if (at <= time) expired.push(node)
    for (const node of expired) this.effects.delete(bucket, node)
    this.effects.keyspace.collect(COLLECT_ALL)
    return expired.length
  }

  /** Visits the changes that create the key. The change is reused. */
  describe({bucket, node, type, expireAt: at}: Omit<RebuiltKey, 'key'>, visit: (change: Change) => void): void {
    const change = this.#change
    this.effects.keyspace.aim(change, bucket, node)
    change.epoch = change.seq = change.time = 0
    type.each(node, change, visit)
    change.op = OP_BLESS
    if (this.effects.keyspace.blessed.has(bucket, node)) visit(change)
    if (type.parts === null || at === NO_EXPIRY) return
    change.op = OP_EXPIRE_AT
    change.at = at
    visit(change)
  }

  count(bucket: number): number {
    return this.effects.keyspace.bucketCount(bucket)
  }

  /** Removes all keys and frees their memory. */
  clear(): void {
    const {keyspace} = this.effects
    for (let bucket = keyspace.nextBucket(0); bucket >= 0; bucket = keyspace.nextBucket(bucket + 1)) {
      keyspace.clearBucket(bucket)
    }
    keyspace.intents.prepared.clear()
    keyspace.intents.decisions.clear()
    while (keyspace.hasGarbage) keyspace.collect(COLLECT_ALL)
    this.effects.epoch.fill(0)
    this.effects.seq.fill(0)
    assert(keyspace.keyCount === 0, 'a store that was cleared is empty')
  }

  /**
   * Every key of the bucket, by default without receipts, expired or not, in no order. The store must not change
   * meanwhile.
   */
  *keys(bucket: number, hasReceipts = false): Generator<RebuiltKey> {
    assert(bucket >= 0 && bucket < BUCKET_COUNT, 'no such bucket')
    const {memory, dict, types} = this.effects.keyspace
    const table = this.effects.keyspace.table(bucket)
    const slots = dict.slots(table)
    for (let slot = 0; slot < slots; slot++) {
      const nodes: number[] = []
      dict.visit(table, slot, (node) => nodes.push(node))
      for (const node of nodes) {
        const from = keyOffset(memory, node)
        const key = pageBytes(memory, node).subarray(from, from + keyLength(memory, node))
        if (!hasReceipts && isReceiptKey(key)) continue
        yield {
          bucket,
          key,
          node,
          type: types.of(node),
          expireAt: expireAt(memory, node),
        }
      }
    }
  }
}

export {NO_EXPIRY}
