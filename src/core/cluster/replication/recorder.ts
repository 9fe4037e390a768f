/**
 * The receiving side of a data-log node. It writes down what a replica would apply, for every bucket of the cluster
 * (record/log-entry.ts).
 *
 *   unknown --SYNC_BEGIN--> begun --SYNC_END--> complete
 *   a gap, or a master at another position --> adrift: the bucket needs a snapshot
 *
 * A master asks for the log's position in each of its buckets (AGREE), and sends its records right after the question.
 * If the positions match, the log follows. Otherwise it refuses once, and then ignores that bucket until the snapshot
 * begins. It uses the same fences as a replica, so a deposed master writes nothing here.
 *
 * To delete old segments, the log asks for new snapshots of buckets that it has completely. Such a snapshot is written
 * as it arrives, interleaved with the changes, and the old one stays valid until it ends.
 *
 * The master gets its acknowledgement when the data is durable. The sink numbers its input, and `Link` waits for the
 * number.
 */
import {assert} from '../../../base/assert.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {
  SNAPSHOT_FIRST,
  SNAPSHOT_GAP,
  SNAPSHOT_RENEWED,
  LOG_EPOCH,
  LOG_SNAPSHOT,
  LOG_SNAPSHOT_BEGIN,
  LOG_SNAPSHOT_END,
  LOG_NOTE,
  LOG_RECORDS,
  encodeLogLines,
} from '../../../record/log-entry.ts'
import {LOG_BEGUN, LOG_NONE, LOG_WHOLE, LogPositions} from '../../../record/log-position.ts'
import {MESSAGE_RECORDS, REFUSED_GAP, REFUSED_STALE} from '../peer/message.ts'
import {Replica} from './replica.ts'
import type {RecordCursor} from '../../../record/codec.ts'
import type {LogLine, LogSink} from '../../../record/log-entry.ts'
import type {BucketEpoch, Position, SyncBegin, Verdict} from '../peer/message.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {ReplicaHost} from './replica.ts'
import type {LargeMessage} from './receiving/staging.ts'

const TAKEN = 0
/** The verdict for a record that is skipped without sending a refusal. */
const SILENT = -1

export class Recorder extends Replica {
  readonly positions = new LogPositions()
  readonly #sink: LogSink
  /** 1 for each bucket in which the log follows no master. The log has reported that and waits for a snapshot. */
  readonly #isAdrift = new Uint8Array(BUCKET_COUNT)
  /** The buckets whose renewal snapshot is being written. */
  readonly #renewing = new Set<number>()
  /** The number that the sink gave to the last appended entry. */
  mark = 0
  recordCount = 0
  /** The number of snapshots that were started to close a gap. */
  gaps = 0
  /** The number of completed renewals: snapshots of buckets that had no gap. */
  renewed = 0
  /** Injected bug `log-skip-record`: skips every nth record. */
  skipEvery = 0
  #seen = 0
  /** The verdict for each record of the current message. The array is reused. */
  readonly #verdicts: number[] = []

  /** `positions` is how far the existing log files reach in each bucket. */
  constructor(effects: Effects, host: ReplicaHost, sink: LogSink, positions: LogPositions) {
    super(effects, host)
    this.#sink = sink
    this.positions.copyFrom(positions)
  }

  note(body: Buffer): void {
    this.mark = this.#sink.append(LOG_NOTE, body)
  }

  /** True if the log has everything of the bucket up to the last record that its master sent. */
  isWhole(bucket: number): boolean {
    return this.positions.state[bucket] === LOG_WHOLE && this.#isAdrift[bucket] === 0
  }

  /** True if the bucket is complete in the log and a renewal snapshot of it could start now. */
  isRenewable(bucket: number): boolean {
    return this.isWhole(bucket) && !this.#renewing.has(bucket)
  }

  /** Counts the buckets that are complete in the log. */
  countWhole(): number {
    let count = 0
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) if (this.isWhole(bucket)) count++
    return count
  }

  override records(index: number, body: Buffer): Verdict[] {
    return this.#take(LOG_RECORDS, body, (cursor) => {
      const {bucket, epoch, firstSeq, seq} = cursor
      if (!this.admit(bucket, epoch, index)) return REFUSED_STALE
      if (this.#isAdrift[bucket] === 1) return SILENT
      if (this.skipEvery > 0 && ++this.#seen % this.skipEvery === 0) {
        // The injected bug advances the position, so that no gap is detected.
        this.positions.seq[bucket] = seq
        return SILENT
      }
      if (this.positions.record(bucket, epoch, firstSeq, seq)) return TAKEN
      this.#drift(bucket)
      return REFUSED_GAP
    })
  }

  override snapshot(index: number, body: Buffer): void {
    this.#take(LOG_SNAPSHOT, body, (cursor) => {
      const {bucket, epoch} = cursor
      const isCurrent = epoch === this.fence[bucket] && this.source[bucket] === index
      const isBegun = this.positions.state[bucket] === LOG_BEGUN && this.#isAdrift[bucket] === 0
      return isCurrent && (isBegun || this.#renewing.has(bucket)) ? TAKEN : SILENT
    })
  }

  protected override takeLarge(_index: number, message: LargeMessage): number {
    const {bucket, epoch, firstSeq, lastSeq} = message
    const isSnapshot = message.type !== MESSAGE_RECORDS
    if (this.#isAdrift[bucket] === 1) return 0
    if (isSnapshot && this.positions.state[bucket] !== LOG_BEGUN && !this.#renewing.has(bucket)) return 0
    if (!isSnapshot && !this.positions.record(bucket, epoch, firstSeq, lastSeq)) return this.missed(bucket)
    this.mark = this.#sink.append(isSnapshot ? LOG_SNAPSHOT : LOG_RECORDS, message.body)
    this.recordCount += message.records
    return 0
  }

  protected override missed(bucket: number): number {
    if (this.#isAdrift[bucket] === 1) return 0
    this.#drift(bucket)
    return REFUSED_GAP
  }

  override syncBegin(index: number, {bucket, epoch, seq}: SyncBegin): boolean {
    if (!this.admit(bucket, epoch, index)) return false
    this.staging.discard(bucket)
    const {positions} = this
    this.#renewing.delete(bucket)
    if (this.isWhole(bucket) && positions.epoch[bucket] === epoch && positions.seq[bucket] === seq) {
      this.#renewing.add(bucket)
      this.#line(LOG_SNAPSHOT_BEGIN, {bucket, epoch, seq, code: SNAPSHOT_RENEWED})
      return true
    }
    const code = this.positions.state[bucket] === LOG_NONE ? SNAPSHOT_FIRST : SNAPSHOT_GAP
    if (code === SNAPSHOT_GAP) this.gaps++
    this.#isAdrift[bucket] = 0
    this.#line(LOG_SNAPSHOT_BEGIN, {bucket, epoch, seq, code})
    return true
  }

  override syncEnd(index: number, {bucket, epoch}: BucketEpoch): void {
    const isCurrent = epoch === this.fence[bucket] && this.source[bucket] === index
    if (!isCurrent || this.#isAdrift[bucket] === 1) return
    if (this.#renewing.delete(bucket)) this.renewed++
    else if (this.positions.state[bucket] !== LOG_BEGUN) return
    this.#line(LOG_SNAPSHOT_END, {bucket, epoch, seq: this.positions.seq[bucket]!, code: 0})
  }

  override agree(index: number, {bucket, epoch, positionEpoch, seq}: Position): boolean | null {
    if (!this.admit(bucket, epoch, index)) return null
    const {positions} = this
    const isSame =
      positions.state[bucket] === LOG_WHOLE &&
      positions.seq[bucket] === seq &&
      (positions.epoch[bucket] === positionEpoch || positions.epoch[bucket] === epoch)
    if (isSame) this.#isAdrift[bucket] = 0
    else this.#drift(bucket)
    // AGREE means that the master has restarted its feed, which abandons any renewal.
    this.#renewing.delete(bucket)
    if (isSame && positions.epoch[bucket] !== epoch) this.#line(LOG_EPOCH, {bucket, epoch, seq, code: 0})
    return isSame
  }

  override whereabouts(bucket: number): Position | null {
    const {state, epoch, seq} = this.positions
    if (state[bucket] !== LOG_WHOLE) return null
    return {bucket, epoch: this.fence[bucket]!, positionEpoch: epoch[bucket]!, seq: seq[bucket]!}
  }

  /** A data-log node never drops a bucket and never becomes its master. */
  override drop(): void {}

  override claim(): boolean {
    return false
  }

  #drift(bucket: number): void {
    this.#isAdrift[bucket] = 1
    this.#renewing.delete(bucket)
  }

  #line(kind: number, line: LogLine): void {
    assert(this.positions.line(kind, line), 'the log takes only what follows')
    this.mark = this.#sink.append(kind, encodeLogLines([line]))
  }

  /**
   * Writes the records for which `judge` returns TAKEN, and returns the refusals. Usually all are taken, and the
   * message is written unchanged.
   */
  #take(kind: number, body: Buffer, judge: (cursor: RecordCursor) => number): Verdict[] {
    const refused = new Map<number, Verdict>()
    const verdicts = this.#verdicts
    let count = 0
    let taken = 0
    this.reader.each(body, (cursor) => {
      const verdict = judge(cursor)
      verdicts[count++] = verdict
      if (verdict === TAKEN) taken++
      else if (verdict !== SILENT && !refused.has(cursor.bucket)) {
        const {bucket} = cursor
        refused.set(bucket, {bucket, epoch: this.fence[bucket]!, code: verdict})
      }
    })
    if (taken > 0) this.mark = this.#sink.append(kind, taken === count ? body : this.#some(body))
    this.recordCount += taken
    return [...refused.values()]
  }

  /** Returns a copy of the message with only the records that were taken. */
  #some(body: Buffer): Buffer {
    return this.reader.filter(body, (i) => this.#verdicts[i] === TAKEN)
  }
}
