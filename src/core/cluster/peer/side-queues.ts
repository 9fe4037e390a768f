/**
 * The messages that wait beside a link's stream, one side queue for each bucket.
 *
 * A large message would fill the link's buffer and the socket, and delay other buckets, Raft and leases. So it waits in
 * its bucket's side queue and enters the stream as PART messages, a window at a time. Later messages about that bucket
 * wait behind it. A peer therefore gets the messages of each bucket in order, while other buckets overtake them. Side
 * queues take turns.
 *
 * The link's `cleanTicket` does not cover what went through a side queue, or one large group would delay the replies of
 * every bucket.
 */
import {LOG_ENTRY_BYTES_MAX} from '../../../constants.ts'
import {bytesOf} from '../../../record/frames/frame-rows.ts'
import {MESSAGE_PART, encodePartHead} from './message.ts'

/** The size of a part, chosen so that it fits one socket read together with its headers. */
const PART_BYTES = 63 * 1024
/** The most parts that may be unacknowledged. Other traffic to the peer waits behind at most this many. */
const WINDOW_PARTS = 32
/** If more than this many bytes are queued for a peer, it is too far behind and its link breaks. */
const QUEUED_BYTES_MAX = 2 * LOG_ENTRY_BYTES_MAX

export const NO_TICKET = Number.POSITIVE_INFINITY

/** A message about one bucket. */
export interface BucketMessage {
  readonly bucket: number
  readonly type: number
  /** The message body, in several buffers. They are not copied, so they must not change afterwards. */
  readonly rows: readonly Buffer[]
  /** `ticket` and `records` have the same meaning as in `Link.append`. */
  readonly ticket?: number
  readonly records?: number
  /** The epoch of the records, set only for a large message that travels in parts. */
  readonly largeEpoch?: number | null
}

/** Sends one message as a packet of its own, and returns the link's position after it. */
export type SendPacket = (type: number, pieces: readonly Buffer[]) => number

interface Entry {
  readonly message: BucketMessage
  /** The entry's serial number across all side queues, starting at 1. */
  readonly number: number
  readonly bytes: number
  /** The total bytes sent so far. `row` and `rowOffset` are the corresponding position in `message.rows`. */
  sentBytes: number
  row: number
  rowOffset: number
  /** The link's position after the entry's last part, or Infinity until that is sent. */
  position: number
}

interface SideQueue {
  /** The unacknowledged entries. The first `sentCount` of them were sent completely. */
  readonly entries: Entry[]
  sentCount: number
}

export class SideQueues {
  /** The size of one part. Tests lower it. */
  partBytes = PART_BYTES
  /** Bytes and records that were not sent yet. */
  queuedBytes = 0
  queuedRecords = 0
  /** The number of the last entry that was added to any side queue. */
  mark = 0
  readonly #sideQueues = new Map<number, SideQueue>()
  /** Buckets whose side queues have something to send, in the order of their turns. */
  readonly sending = new Set<number>()
  #unacked: {readonly position: number; readonly bytes: number}[] = []
  #hasOversized = false

  /**
   * True if the link must break, because the peer is too far behind or a message is too large for its log. The peer
   * then gets snapshots instead.
   */
  get isOverfull(): boolean {
    return this.#hasOversized || this.queuedBytes > QUEUED_BYTES_MAX
  }

  add(message: BucketMessage): void {
    const bytes = bytesOf(message.rows)
    const queue = this.#sideQueues.get(message.bucket) ?? {entries: [], sentCount: 0}
    queue.entries.push({message, number: ++this.mark, bytes, sentBytes: 0, row: 0, rowOffset: 0, position: Infinity})
    this.#sideQueues.set(message.bucket, queue)
    this.sending.add(message.bucket)
    this.queuedBytes += bytes
    this.queuedRecords += message.records ?? 0
    this.#hasOversized ||= bytes > LOG_ENTRY_BYTES_MAX
  }

  /**
   * Sends queued data until the window is full. Returns the total size of the large messages that this call completed.
   */
  feed(send: SendPacket): number {
    let room = WINDOW_PARTS * this.partBytes
    for (const {bytes} of this.#unacked) room -= bytes
    let completed = 0
    for (const bucket of this.sending) {
      if (room <= 0) break
      const queue = this.#sideQueues.get(bucket)!
      const entry = queue.entries[queue.sentCount]!
      const {type, rows, records = 0, largeEpoch = null} = entry.message
      const before = entry.sentBytes
      if (largeEpoch === null) entry.sentBytes = entry.bytes
      const position = largeEpoch === null ? send(type, rows) : send(MESSAGE_PART, this.#nextPart(entry, largeEpoch))
      // Sending can break the link, which clears the side queues.
      if (this.#sideQueues.size === 0) return 0
      const bytes = entry.sentBytes - before
      this.#unacked.push({position, bytes})
      this.queuedBytes -= bytes
      room -= bytes
      if (entry.sentBytes === entry.bytes) {
        entry.position = position
        queue.sentCount++
        this.queuedRecords -= records
        if (largeEpoch !== null) completed += entry.bytes
      }
      this.sending.delete(bucket)
      if (queue.sentCount < queue.entries.length) this.sending.add(bucket)
    }
    return completed
  }

  #nextPart(entry: Entry, epoch: number): Buffer[] {
    const {bucket, type, rows} = entry.message
    const pieces = [encodePartHead({bucket, epoch, type, totalBytes: entry.bytes, offset: entry.sentBytes})]
    const end = Math.min(entry.bytes, entry.sentBytes + this.partBytes)
    while (entry.sentBytes < end) {
      const row = rows[entry.row]!
      const piece = row.subarray(entry.rowOffset, entry.rowOffset + end - entry.sentBytes)
      pieces.push(piece)
      entry.sentBytes += piece.length
      entry.rowOffset += piece.length
      if (entry.rowOffset < row.length) continue
      entry.row++
      entry.rowOffset = 0
    }
    return pieces
  }

  /** Removes the entries that the peer has acknowledged up to this position of the link. */
  acked(position: number): void {
    if (this.#sideQueues.size === 0) return
    this.#unacked = this.#unacked.filter((sent) => sent.position > position)
    for (const [bucket, queue] of this.#sideQueues) {
      const count = queue.entries.findIndex((entry) => entry.position > position)
      if (count < 0) this.#sideQueues.delete(bucket)
      else queue.sentCount -= queue.entries.splice(0, count).length
    }
  }

  /**
   * The highest ticket up to which the peer has executed the records of this bucket's side queue. This is on the
   * request path.
   */
  cleanTicket(bucket: number): number {
    if (this.#sideQueues.size === 0) return NO_TICKET
    for (const {message} of this.#sideQueues.get(bucket)?.entries ?? [])
      if (message.ticket !== undefined) return message.ticket - 1
    return NO_TICKET
  }

  /**
   * True if the peer has executed every entry that was in this bucket's side queue when `SideQueues.mark` had the value
   * `mark`.
   */
  isAcked(bucket: number, mark: number): boolean {
    return (this.#sideQueues.get(bucket)?.entries[0]!.number ?? Infinity) > mark
  }

  clear(): void {
    this.#sideQueues.clear()
    this.sending.clear()
    this.#unacked = []
    this.queuedBytes = this.queuedRecords = 0
    this.#hasOversized = false
  }
}
