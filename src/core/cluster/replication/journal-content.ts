/**
 * Loads a node's own log (journal.ts). Its entries are applied once, in order, as they are read. A bucket whose last
 * snapshot is unfinished is incomplete, and is discarded. A snapshot that only renews an older one changes nothing,
 * finished or not. Entries before a bucket's last complete snapshot are skipped.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {bucketsWhere} from '../../../base/bucket-ranges.ts'
import {RecordCursor, walkSealed} from '../../../record/codec.ts'
import {
  SNAPSHOT_DROPPED,
  SNAPSHOT_RENEWED,
  LOG_EPOCH,
  LOG_SNAPSHOT,
  LOG_SNAPSHOT_BEGIN,
  LOG_SNAPSHOT_END,
  LOG_RECORDS,
  decodeLogLines,
} from '../../../record/log-entry.ts'
import {Replay} from '../../storage/changes/replay.ts'
import type {LogLine} from '../../../record/log-entry.ts'
import type {Effects} from '../../storage/changes/effects.ts'

const NONE = 0
const BEGUN = 1
const WHOLE = 2
/** The bucket is complete, and the records of a snapshot that only renews it are being skipped. */
const RENEWED = 3

export class JournalContent {
  readonly #effects: Effects
  readonly #replay: Replay
  readonly #cursor = new RecordCursor()
  readonly #state = new Uint8Array(BUCKET_COUNT)
  readonly #firstSegments: Float64Array
  readonly #keyCounts: readonly number[]

  /**
   * Fills the empty keyspace behind `effects`. For each bucket, `firstSegments` has the segment in which its last
   * complete snapshot begins, and `keyCounts` its expected number of keys.
   */
  constructor(
    effects: Effects,
    firstSegments: Float64Array = new Float64Array(BUCKET_COUNT),
    keyCounts: readonly number[] = [],
  ) {
    this.#keyCounts = keyCounts
    this.#firstSegments = firstSegments
    this.#effects = effects
    this.#replay = new Replay(effects, true)
  }

  /**
   * Applies one entry. Returns an error message if it is malformed, and null otherwise. First frees the data that
   * earlier entries deleted, because a log may hold a large bucket several times.
   */
  take(kind: number, body: Buffer, segment = 0): string | null {
    this.#effects.keyspace.collect(Number.MAX_SAFE_INTEGER)
    if (kind === LOG_RECORDS || kind === LOG_SNAPSHOT) {
      const isSnapshot = kind === LOG_SNAPSHOT
      // The log's reader has already verified the entry's checksum.
      return walkSealed(body, this.#cursor, (cursor) => {
        const state = this.#state[cursor.bucket]
        if (state === BEGUN || (state !== NONE && !isSnapshot)) this.#replay.apply(cursor)
      })
    }
    if (kind !== LOG_SNAPSHOT_BEGIN && kind !== LOG_SNAPSHOT_END && kind !== LOG_EPOCH) return null
    const lines = decodeLogLines(body)
    for (const line of lines ?? []) if (segment >= this.#firstSegments[line.bucket]!) this.#line(kind, line)
    return lines ? null : 'its lines cannot be read'
  }

  /** Finishes loading. Returns the complete buckets, and empties the others. */
  end(): readonly number[] {
    const {keyspace} = this.#effects
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      if (this.#state[bucket] === BEGUN) keyspace.dropCopy(bucket)
      if (this.#keyCounts[bucket]) keyspace.dict.trim(keyspace.table(bucket))
    }
    return bucketsWhere((bucket) => this.#state[bucket]! >= WHOLE)
  }

  #beginCopy(bucket: number): void {
    const {keyspace} = this.#effects
    keyspace.dropCopy(bucket)
    keyspace.dict.reserve(keyspace.table(bucket), this.#keyCounts[bucket] ?? 0)
  }

  #line(kind: number, {bucket, epoch, seq, code}: LogLine): void {
    const state = this.#state[bucket]!
    if (kind === LOG_SNAPSHOT_BEGIN && code === SNAPSHOT_DROPPED) {
      this.#state[bucket] = NONE
      this.#effects.keyspace.dropCopy(bucket)
    } else if (kind === LOG_SNAPSHOT_BEGIN) {
      this.#state[bucket] = state >= WHOLE && code === SNAPSHOT_RENEWED ? RENEWED : BEGUN
      if (this.#state[bucket] === BEGUN) this.#beginCopy(bucket)
    } else if (kind === LOG_SNAPSHOT_END && state !== NONE) this.#state[bucket] = WHOLE
    this.#effects.epoch[bucket] = epoch
    this.#effects.seq[bucket] = seq
  }
}
