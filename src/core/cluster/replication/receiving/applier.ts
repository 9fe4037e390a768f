/**
 * Applies the records that a replica has accepted. Most are applied at once. A large message is logged and acknowledged
 * first and then applied in steps, because applying it in one turn would stall every bucket on the link. Later records
 * of its bucket queue behind it.
 *
 * The bucket's position (epoch and seq) advances when a record is accepted, since that is what the replica has
 * acknowledged. So AGREE, WHERE and the log need not wait. Only the keys lag behind. Until they catch up the bucket is
 * listed in `Keyspace.unfinished`, and it is not served, read or put into a snapshot.
 */
import {assert} from '../../../../base/assert.ts'
import {LINK_BUFFER_BYTES_MAX, LOG_ENTRY_BYTES_MAX} from '../../../../constants.ts'
import {frameEnd} from '../../../../record/batch.ts'
import {Change, FRAME_HEAD_BYTES, NO_EXPIRY, RecordCursor, RecordWriter} from '../../../../record/codec.ts'
import {OP_CLEAR, OP_RECEIPT, OP_SET, PART_OF_BLOOM} from '../../../../record/op.ts'
import {Replay} from '../../../storage/changes/replay.ts'
import {BYTES_PER_COST, LongString} from '../../../storage/types/string/long-string.ts'
import {OFFSET_BYTES} from '../../../storage/types/bloom/bloom-parts.ts'
import type {Effects} from '../../../storage/changes/effects.ts'
import type {LargeMessage} from './staging.ts'

/** Queueing a record also applies this many times its cost from the queue, so that the queue shrinks under any load. */
const COST_PER_QUEUED = 2
/** A bucket whose queue exceeds this applies the excess at once. */
const QUEUE_BYTES_MAX = LOG_ENTRY_BYTES_MAX + LINK_BUFFER_BYTES_MAX
const EXCESS_STEP = 1000

interface Queue {
  /** Buffers of queued frames. The next frame begins at `offset` in the first buffer. */
  readonly rows: Buffer[]
  offset: number
  /** The records that were queued after those in `rows`. */
  readonly tail: RecordWriter
  /** The current record of the frame that is being applied. */
  readonly cursor: RecordCursor
  /** The value of the cursor's record, while it is being copied. */
  value: LongString | null
  /** The approximate size of the queued records that have not been started. */
  bytes: number
}

export class Applier {
  readonly #effects: Effects
  readonly #replay: Replay
  readonly #queues = new Map<number, Queue>()
  /** Injected bug `relative-ttl`. */
  restartsTtl = false

  constructor(effects: Effects) {
    this.#effects = effects
    this.#replay = new Replay(effects)
  }

  get hasWork(): boolean {
    return this.#queues.size > 0
  }

  /** Applies the record at the cursor, or queues it if its bucket has a queue. */
  take(record: RecordCursor): void {
    const queue = this.#queues.size === 0 ? undefined : this.#queues.get(record.bucket)
    if (!queue) return this.#apply(record)
    const bytes = record.recordEnd - record.recordOff
    queue.tail.copy(record)
    this.#accept(record.bucket, record.epoch, record.seq, queue, bytes)
    this.#step(record.bucket, COST_PER_QUEUED * (record.changes + bytes / BYTES_PER_COST))
  }

  /** Queues a large message. The body is not copied, so the caller must not change it afterwards. */
  takeLarge({bucket, epoch, lastSeq, body}: LargeMessage): void {
    const queue = this.#queues.get(bucket) ?? this.#open(bucket)
    queue.rows.push(...queue.tail.frames(), body)
    this.#accept(bucket, epoch, lastSeq, queue, body.length)
  }

  /** Applies about `budget` records. */
  work(budget: number): void {
    for (const bucket of [...this.#queues.keys()]) this.#step(bucket, budget / this.#queues.size)
  }

  /** Drops the bucket's queued records. If any were unapplied, the caller must empty the bucket. */
  forget(bucket: number): void {
    if (this.#queues.size === 0) return
    this.#queues.get(bucket)?.value?.drop()
    this.#queues.delete(bucket)
    this.#effects.keyspace.unfinished.delete(bucket)
  }

  #open(bucket: number): Queue {
    const queue = {rows: [], offset: 0, tail: new RecordWriter(), cursor: new RecordCursor(), value: null, bytes: 0}
    this.#queues.set(bucket, queue)
    this.#effects.keyspace.unfinished.set(bucket, (budget) => this.#step(bucket, budget))
    return queue
  }

  #accept(bucket: number, epoch: number, seq: number, queue: Queue, bytes: number): void {
    this.#effects.epoch[bucket] = epoch
    this.#effects.seq[bucket] = seq
    queue.bytes += bytes
    while (queue.bytes > QUEUE_BYTES_MAX && this.#queues.has(bucket)) this.#step(bucket, EXCESS_STEP)
  }

  #step(bucket: number, budget: number): void {
    const queue = this.#queues.get(bucket)
    if (!queue) return
    const effects = this.#effects
    const [epoch, seq] = [effects.epoch[bucket]!, effects.seq[bucket]!]
    let left = budget
    while (left > 0 && (queue.value !== null || advance(queue)))
      left -= queue.value === null ? this.#begin(queue) : this.#copy(queue, queue.value, left)
    if (left > 0) this.forget(bucket)
    effects.epoch[bucket] = epoch
    effects.seq[bucket] = seq
  }

  /** Applies the cursor's record, or begins to. Returns the cost. */
  #begin(queue: Queue): number {
    const {cursor} = queue
    const {keyspace} = this.#effects
    queue.bytes -= cursor.recordEnd - cursor.recordOff
    if (cursor.op !== OP_SET || cursor.valueLen <= keyspace.longValueBytes) {
      this.#apply(cursor)
      // Each offset of an item added to a Bloom filter touches a different page, so each one costs a unit.
      const pages = cursor.type === PART_OF_BLOOM ? cursor.fieldLen / OFFSET_BYTES : 0
      return cursor.changes + pages + cursor.valueLen / BYTES_PER_COST
    }
    const change = new Change()
    change.read(cursor)
    queue.value = new LongString(keyspace, change)
    return 1
  }

  #copy(queue: Queue, value: LongString, budget: number): number {
    const {length} = value.copy(budget)
    if (value.isComplete) {
      value.enter()
      queue.value = null
      this.#touch(queue.cursor)
    }
    return length / BYTES_PER_COST
  }

  #apply(record: RecordCursor): void {
    if (this.restartsTtl && record.expireAt !== NO_EXPIRY) record.expireAt += this.#effects.time - record.time
    this.#replay.apply(record)
    if (this.#effects.watches.isActive) this.#touch(record)
  }

  /** Reports the change to the key's watchers: READONLY sessions that read it, and snapshots that are copying it. */
  #touch({bucket, op, buf, keyOff, keyLen}: RecordCursor): void {
    const {watches} = this.#effects
    if (op === OP_CLEAR) watches.bucketLeft(bucket)
    else if (op !== OP_RECEIPT) watches.touch(buf, keyOff, keyLen)
  }
}

/** Moves the queue's cursor to the next record. Returns false if the queue is empty. */
function advance(queue: Queue): boolean {
  const {rows, cursor} = queue
  while (!cursor.next()) {
    assert(cursor.fault === null, 'records are checked before they are queued')
    if (queue.offset === rows[0]?.length) {
      rows.shift()
      queue.offset = 0
    }
    if (rows.length === 0) rows.push(...queue.tail.frames())
    const row = rows[0]
    if (!row) return false
    const end = frameEnd(row, queue.offset)
    cursor.open(row, queue.offset + FRAME_HEAD_BYTES, end)
    queue.offset = end
  }
  return true
}
