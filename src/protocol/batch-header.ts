/**
 * The header that a sender puts before a batch: requests of one client connection for one bucket, which run once
 * however often they are sent. A request is named by its retry session, batch number, bucket and position. A
 * transaction takes one position. Little-endian:
 *
 *   off  size  field            off  size  field
 *     0   12   session           30    2   first
 *    12    4   batch             32    2   end
 *    16    4   attempt           34    2   writeEnd
 *    20    6   stamp             36    2   spentEnd
 *    26    2   tag               38    4   waitedMs
 *    28    2   database          42    1   flags     1 isWatchLost, 2 isRecalled, 4 mayRunOnceMore
 *                                43    2   bucket
 *
 * It names no user and no node. The master adds the user that it knows for the connection, so one user cannot read
 * another's receipts. A sender that splits a batch by bucket gives each bucket a header with the same session and batch
 * number, and positions of its own.
 */
import {latin1, writeLatin1} from '../base/latin1.ts'
import {SPREAD_TAG} from '../base/spread.ts'
import {BUCKET_COUNT, DATABASES_MAX} from '../constants.ts'
import {SESSION_ID_BYTES} from '../record/receipt.ts'

export const BATCH_HEADER_BYTES = 45
const WATCH_LOST = 1
const RECALLED = 2
const ONCE_MORE = 4
const STAMP_BYTES = 6
const WAITED_MS_MAX = 0xffff_ffff

/** Hot path: one object serves batch after batch. */
export class BatchHeader {
  /** SESSION_ID_BYTES in Latin-1, unique in the cluster. */
  session = ''
  /** Rises within the session. A new number lets the masters discard the receipts of the session's earlier batches. */
  batch = 0
  /** Rises each time the batch is sent, from 1. */
  attempt = 0
  /** A Raft index at which the sender knew the bucket's master. */
  stamp = 0
  /**
   * The database's tag, and the bucket that has the receipts. Both stay when the batch is sent again. Only nodes fill
   * in the bucket.
   */
  tag = 0
  bucket = 0
  /** The index that the client has selected. Requests run only while this index has that tag. */
  database = 0
  /** The positions of the requests that follow: from `first` up to but without `end`. */
  first = 0
  end = 0
  /** No request from this position on may write. */
  writeEnd = 0
  /** Requests before this position may have killed their masters. They are answered from the receipt or refused. */
  spentEnd = 0
  /** The master may run those requests if it knows that they killed no two masters. */
  mayRunOnceMore = false
  /** How long a blocking request has waited at other masters. With `mayRunOnceMore`, the age of the spent requests. */
  waitedMs = 0
  /** For a transaction: its WATCH ran on another master, so EXEC must fail as if a watched key had changed. */
  isWatchLost = false
  /** The client of a blocking request has stopped waiting. The request is answered from the receipt or handed back. */
  isRecalled = false

  write(bytes: Buffer, at: number): void {
    writeLatin1(bytes, at, this.session)
    bytes.writeUInt32LE(this.batch, at + 12)
    bytes.writeUInt32LE(this.attempt, at + 16)
    bytes.writeUIntLE(this.stamp, at + 20, STAMP_BYTES)
    bytes.writeUInt16LE(this.tag, at + 26)
    bytes.writeUInt16LE(this.database, at + 28)
    bytes.writeUInt16LE(this.first, at + 30)
    bytes.writeUInt16LE(this.end, at + 32)
    bytes.writeUInt16LE(this.writeEnd, at + 34)
    bytes.writeUInt16LE(this.spentEnd, at + 36)
    bytes.writeUInt32LE(Math.min(this.waitedMs, WAITED_MS_MAX), at + 38)
    bytes[at + 42] =
      (this.isWatchLost ? WATCH_LOST : 0) | (this.isRecalled ? RECALLED : 0) | (this.mayRunOnceMore ? ONCE_MORE : 0)
    bytes.writeUInt16LE(this.bucket, at + 43)
  }

  /** False: the bytes are not a header. */
  read(bytes: Buffer, at: number, length: number): boolean {
    if (length !== BATCH_HEADER_BYTES) return false
    this.session = latin1(bytes, at, SESSION_ID_BYTES)
    this.batch = bytes.readUInt32LE(at + 12)
    this.attempt = bytes.readUInt32LE(at + 16)
    this.stamp = bytes.readUIntLE(at + 20, STAMP_BYTES)
    this.tag = bytes.readUInt16LE(at + 26)
    this.database = bytes.readUInt16LE(at + 28)
    this.first = bytes.readUInt16LE(at + 30)
    this.end = bytes.readUInt16LE(at + 32)
    this.writeEnd = bytes.readUInt16LE(at + 34)
    this.spentEnd = bytes.readUInt16LE(at + 36)
    this.waitedMs = bytes.readUInt32LE(at + 38)
    this.isWatchLost = (bytes[at + 42]! & WATCH_LOST) !== 0
    this.isRecalled = (bytes[at + 42]! & RECALLED) !== 0
    this.mayRunOnceMore = (bytes[at + 42]! & ONCE_MORE) !== 0
    this.bucket = bytes.readUInt16LE(at + 43)
    return (
      this.first < this.end && this.tag <= SPREAD_TAG && this.database < DATABASES_MAX && this.bucket < BUCKET_COUNT
    )
  }
}
