/**
 * A data log's position in each bucket: where its entries (log-entry.ts) lead, and whether they follow each other
 * without a gap. Writers, readers and checkers all keep this table. It can be stored and loaded.
 */
import {BUCKET_COUNT} from '../constants.ts'
import {SNAPSHOT_DROPPED, SNAPSHOT_RENEWED, LOG_EPOCH, LOG_SNAPSHOT_BEGIN, LOG_SNAPSHOT_END} from './log-entry.ts'
import type {LogLine} from './log-entry.ts'

/** A bucket's state: the log has nothing of it, a snapshot of it has begun, or it is complete. */
export const LOG_NONE = 0
export const LOG_BEGUN = 1
export const LOG_WHOLE = 2

/** Bytes of the table when it is written down. */
export const LOG_POSITION_BYTES = BUCKET_COUNT * 13

export class LogPositions {
  readonly state = new Uint8Array(BUCKET_COUNT)
  readonly epoch = new Uint32Array(BUCKET_COUNT)
  readonly seq = new Float64Array(BUCKET_COUNT)

  /**
   * Advances over one record of RECORDS, or over all from `seq` to `lastSeq`. Returns false, and changes nothing, if
   * they do not follow the bucket's position.
   */
  record(bucket: number, epoch: number, seq: number, lastSeq = seq): boolean {
    if (this.state[bucket] === LOG_NONE || epoch !== this.epoch[bucket] || seq !== this.seq[bucket]! + 1) return false
    this.seq[bucket] = lastSeq
    return true
  }

  /**
   * Applies a line of SNAPSHOT_BEGIN, SNAPSHOT_END or EPOCH. Returns false, and changes nothing, if it does not follow
   * the bucket's position.
   */
  line(kind: number, {bucket, epoch, seq, code}: LogLine): boolean {
    const state = this.state[bucket]
    const isHere = epoch === this.epoch[bucket] && seq === this.seq[bucket]
    if (kind === LOG_SNAPSHOT_BEGIN) {
      // The old snapshot stays valid until the new one ends.
      if (code === SNAPSHOT_RENEWED && state === LOG_WHOLE && isHere) return true
      if (code === SNAPSHOT_DROPPED) return this.#forget(bucket)
      this.state[bucket] = LOG_BEGUN
      this.seq[bucket] = seq
    } else if (kind === LOG_SNAPSHOT_END) {
      if (state === LOG_NONE || !isHere) return false
      this.state[bucket] = LOG_WHOLE
    } else if (kind !== LOG_EPOCH || state !== LOG_WHOLE || seq !== this.seq[bucket] || epoch < this.epoch[bucket]!) {
      return false
    }
    this.epoch[bucket] = epoch
    return true
  }

  #forget(bucket: number): true {
    this.state[bucket] = LOG_NONE
    this.epoch[bucket] = 0
    this.seq[bucket] = 0
    return true
  }

  copyFrom({state, epoch, seq}: LogPositions): void {
    this.state.set(state)
    this.epoch.set(epoch)
    this.seq.set(seq)
  }

  encode(): Buffer {
    const bytes = Buffer.allocUnsafe(LOG_POSITION_BYTES)
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      const at = bucket * 13
      bytes[at] = this.state[bucket]!
      bytes.writeUInt32LE(this.epoch[bucket]!, at + 1)
      bytes.writeDoubleLE(this.seq[bucket]!, at + 5)
    }
    return bytes
  }

  /** Returns null if the bytes are not a valid table. */
  static decode(bytes: Buffer): LogPositions | null {
    if (bytes.length !== LOG_POSITION_BYTES) return null
    const table = new LogPositions()
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
      const at = bucket * 13
      const seq = bytes.readDoubleLE(at + 5)
      if (bytes[at]! > LOG_WHOLE || !Number.isSafeInteger(seq) || seq < 0) return null
      table.state[bucket] = bytes[at]!
      table.epoch[bucket] = bytes.readUInt32LE(at + 1)
      table.seq[bucket] = seq
    }
    return table
  }
}

/** Names one record among all changes of a cluster. As text it is `bucket:epoch.seq`. */
export interface RecordPosition {
  readonly bucket: number
  readonly epoch: number
  readonly seq: number
}

export function formatPosition({bucket, epoch, seq}: RecordPosition): string {
  return `${bucket}:${epoch}.${seq}`
}

/** Returns null if the text is not a position. */
export function parsePosition(text: string): RecordPosition | null {
  const [bucket = BUCKET_COUNT, epoch = 0, seq = 0] = /^(\d+):(\d+)\.(\d+)$/.exec(text)?.slice(1).map(Number) ?? []
  return bucket < BUCKET_COUNT ? {bucket, epoch, seq} : null
}

/** True if a record of the same bucket with this epoch and seq is the named one, or a later one. */
export function reaches(position: RecordPosition, epoch: number, seq: number): boolean {
  return epoch === position.epoch ? seq >= position.seq : epoch > position.epoch
}
