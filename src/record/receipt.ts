/**
 * The record RECEIPT: the replies that a batch of forwarded requests has had in one bucket. It is the last record of
 * the group that has the batch's changes. Its key is the id of the retry session, followed by the name of the user
 * (nothing for `default`). Its value, little-endian:
 *
 *   off  size  field
 *     0    4   batch     the batch's number in its session
 *     4    2   from      position of the first reply
 *     6    2   end       the position behind the last
 *     8    4   age       seconds since the batch ran; zero except in snapshots
 *    12        replies   each a u32 length and so many bytes of RESP. Length zero: the reply was too large to keep. No
 *                        replies at all: they were discarded.
 *                         A length of 2^31 + n has no bytes, and stands for n positions of other buckets
 *
 * From feature level 9 on, a snapshot may have a record with the key LOSS_KEY. It says that the bucket has lost
 * receipts, the newest of which had this age.
 */
import {isReceiptKey} from '../base/receipt-key.ts'
import {OP_RECEIPT} from './op.ts'
import {DEFAULT_USER} from '../base/user-names.ts'

export const SESSION_ID_BYTES = 12
export const RECEIPT_HEAD_BYTES = 12
export const REPLY_LENGTH_BYTES = 4
/** No sender has this session id: it lacks the OUTSIDE bit, and no node creates that many sessions. */
export const LOSS_KEY = 'kv:forgotten'
/**
 * This bit is set in the last byte of a session id if the sender is not a node. Such senders can then neither name the
 * sessions of nodes nor use up their share of the table.
 */
const OUTSIDE = 0x80
const GAP = 2 ** 31
const POSITION_MAX = 0xffff

/** The key of a retry session's receipts, in Latin-1. */
export function receiptKeyOf(id: string, user: string): string {
  return user === DEFAULT_USER ? id : id + Buffer.from(user).toString('latin1')
}

export function markOutside(id: Buffer): void {
  id[SESSION_ID_BYTES - 1]! |= OUTSIDE
}

/** `id` is in Latin-1, and may be followed by the user's name. */
export function isOutside(id: string): boolean {
  return (id.charCodeAt(SESSION_ID_BYTES - 1) & OUTSIDE) !== 0
}

export interface ReceiptHead {
  readonly batch: number
  readonly from: number
  readonly end: number
  readonly ageSeconds: number
}

export interface Receipt extends ReceiptHead {
  /** The key and the replies of its record, in Latin-1. */
  readonly key: string
  readonly replies: string
}

export function writeReceiptHead(bytes: Buffer, at: number, {batch, from, end, ageSeconds}: ReceiptHead): void {
  bytes.writeUInt32LE(batch, at)
  bytes.writeUInt16LE(from, at + 4)
  bytes.writeUInt16LE(end, at + 6)
  bytes.writeUInt32LE(ageSeconds, at + 8)
}

export function readReceiptHead(bytes: Buffer, at: number): ReceiptHead {
  return {
    batch: bytes.readUInt32LE(at),
    from: bytes.readUInt16LE(at + 4),
    end: bytes.readUInt16LE(at + 6),
    ageSeconds: bytes.readUInt32LE(at + 8),
  }
}

export function gapWord(positions: number): number {
  return GAP + positions
}

/**
 * `replies`: as a record has them, in Latin-1. An empty string stands for a reply that was not kept, and for each
 * position of a gap.
 */
export function splitReplies(replies: string): string[] {
  const bytes = Buffer.from(replies, 'latin1')
  const all: string[] = []
  for (let at = 0; at + REPLY_LENGTH_BYTES <= bytes.length;) {
    const word = bytes.readUInt32LE(at)
    at += REPLY_LENGTH_BYTES
    if (word < GAP) all.push(replies.slice(at, (at += word)))
    else for (let left = word & POSITION_MAX; left > 0; left--) all.push('')
  }
  return all
}

/** Returns the prefix of `replies` that covers exactly `positions` positions. If there are fewer, a gap is added. */
export function firstReplies(replies: string, positions: number): string {
  const bytes = Buffer.from(replies, 'latin1')
  let [at, left] = [0, positions]
  while (left > 0 && at < bytes.length) {
    const word = bytes.readUInt32LE(at)
    if (word - GAP > left) break
    left -= word < GAP ? 1 : word - GAP
    at += REPLY_LENGTH_BYTES + (word < GAP ? word : 0)
  }
  const gap = Buffer.alloc(left === 0 ? 0 : REPLY_LENGTH_BYTES)
  if (left > 0) gap.writeUInt32LE(gapWord(left))
  return replies.slice(0, at) + gap.toString('latin1')
}

/** Returns the pieces of a record's replies in which each longer reply is marked as not kept. */
export function repliesUpTo(replies: Buffer, bytesMax: number): Buffer[] {
  const pieces: Buffer[] = []
  let from = 0
  for (let at = 0, end; at + REPLY_LENGTH_BYTES <= replies.length; at = end) {
    const word = replies.readUInt32LE(at)
    end = at + REPLY_LENGTH_BYTES + (word < GAP ? word : 0)
    if (word >= GAP || word <= bytesMax) continue
    pieces.push(replies.subarray(from, at), Buffer.alloc(REPLY_LENGTH_BYTES))
    from = end
  }
  return [...pieces, replies.subarray(from)]
}

/**
 * True if the record is no user data: a RECEIPT, or a change of a receipt key (base/receipt-key.ts). Backups and tools
 * skip it.
 */
export function isReceipt(record: {op: number; buf: Buffer; keyOff: number; keyLen: number}): boolean {
  return record.op === OP_RECEIPT || isReceiptKey(record.buf, record.keyOff, record.keyLen)
}
