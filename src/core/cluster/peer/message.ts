/**
 * The messages between nodes, little-endian. Stream messages (link.ts) arrive in order and exactly once. Loose messages
 * may be lost. A decoder returns null for a body that it cannot read.
 *
 * Replication:
 *
 *   RECORDS      frames (record/batch.ts) of complete groups
 *   SNAPSHOT     frames of a bucket that is being copied
 *   SYNC_BEGIN   bucket u16, epoch u32, positionEpoch u32, seq f64, index f64
 *                A copy of the bucket begins, and the receiver discards its own data.
 *   SYNC_END     lines of bucket u16, epoch u32
 *                The copy is complete.
 *   AGREE        lines of bucket u16, epoch u32, positionEpoch u32, seq f64
 *                A new master asks whether the receiver is at its position.
 *   AGREED       lines of bucket u16, epoch u32, isSame u8
 *                The answer to AGREE.
 *   REFUSED      lines of bucket u16, epoch u32, reason u8
 *                The sender did not apply the receiver's records.
 *   SERVING      lines of bucket u16, epoch u32
 *                A new master now answers clients.
 *   LOG_AT       lines as in AGREE
 *                A data log is at this other position, and asks the master to resume from there.
 *   LOG_RENEW    lines of bucket u16, epoch u32
 *                A data log is complete, but wants a new snapshot.
 *   HELD         lines as in AGREE; loose
 *                A restarted node reports the positions of the copies on its disk to the leader.
 *   WHERE        lines of bucket u16, epoch u32
 *                A master asks whether the receiver of a new copy has part of it already.
 *   PLACES       lines as in AGREE
 *                The answer to WHERE. A positionEpoch of 0 means that there is nothing to resume from.
 *   SYNC_RESUME  index f64, lines as in AGREE
 *                Copies resume from these positions. The missing records follow, and then SYNC_END.
 *   PAST         lines as in AGREE, newest first
 *                Where the earlier epochs of a newly copied bucket ended.
 *   PART         bucket u16, epoch u32, type u8, totalBytes u32, offset u32, bytes
 *                A piece of a large RECORDS or SNAPSHOT message of one bucket (side-queues.ts).
 *
 * Other messages:
 *
 *   AWAITED             index f64; loose. Asks for APPLIED once the Raft log is applied up to this index
 *   APPLIED             index f64; loose. The sender has applied the Raft log up to this index
 *   EVICT, EVICTED      a full node asks a master to evict, and the answer: core/cluster/reclaim/eviction-messages.ts
 *   NUMBERED            published messages, loose: core/execution/pubsub/relay.ts
 *   HOLDINGS, FETCH, RELAYED   the messages that a node has, a request for missed ones, and messages; loose:
 *                       core/execution/pubsub/holdings.ts
 *   SUBSCRIBERS         the subscriber count of each channel, loose: core/execution/pubsub/roster.ts
 *   FSYNC, FSYNCED      a request to sync the log, and the answer, loose: core/cluster/replication/disk-syncs.ts
 *   MEMORY              a node's limit, use and bucket sizes, loose: core/cluster/memory/report-codec.ts
 *   CALL, RESULT        a remote procedure call, loose: core/cluster/peer/calls.ts
 *   the rest            JSON or Raft's own bytes
 */
import {BUCKET_COUNT, LOG_ENTRY_BYTES_MAX} from '../../../constants.ts'

export const MESSAGE_RECORDS = 1
export const MESSAGE_SNAPSHOT = 2
export const MESSAGE_SYNC_BEGIN = 3
export const MESSAGE_SYNC_END = 4
export const MESSAGE_AGREE = 5
export const MESSAGE_AGREED = 6
export const MESSAGE_REFUSED = 7
export const MESSAGE_SERVING = 8
export const MESSAGE_RAFT = 9
export const MESSAGE_LEASE = 10
export const MESSAGE_GRANT = 11
export const MESSAGE_PROPOSE = 12
export const MESSAGE_JOIN = 13
export const MESSAGE_JOIN_REPLY = 14
export const MESSAGE_LOG_AT = 15
export const MESSAGE_LOG_RENEW = 17
export const MESSAGE_HELD = 18
export const MESSAGE_WHERE = 19
export const MESSAGE_PLACES = 20
export const MESSAGE_SYNC_RESUME = 21
export const MESSAGE_PAST = 22
export const MESSAGE_AWAITED = 23
export const MESSAGE_APPLIED = 24
export const MESSAGE_SUBSCRIBERS = 25
export const MESSAGE_PART = 26
export const MESSAGE_FSYNC = 40
export const MESSAGE_FSYNCED = 41
export const MESSAGE_EVICT = 32
export const MESSAGE_EVICTED = 33
export const MESSAGE_CALL = 48
export const MESSAGE_RESULT = 49
export const MESSAGE_NUMBERED = 27
export const MESSAGE_MEMORY = 56
/** Since feature level 10. */
export const MESSAGE_HOLDINGS = 60
export const MESSAGE_FETCH = 61
export const MESSAGE_RELAYED = 62

/** True for the types that carry published messages. */
export function carriesPublished(type: number | undefined): boolean {
  return type === MESSAGE_NUMBERED || type === MESSAGE_RELAYED
}

/** The refusing node knows a newer epoch of the bucket. */
export const REFUSED_STALE = 1
/** The refusing node's copy lacks records that precede the refused one. */
export const REFUSED_GAP = 2

export interface BucketEpoch {
  readonly bucket: number
  readonly epoch: number
}

/** The position of a copy: `positionEpoch` and `seq` identify its last record. */
export interface Position extends BucketEpoch {
  readonly positionEpoch: number
  readonly seq: number
}

export interface Verdict extends BucketEpoch {
  /** In AGREED, 1 if the position is the same and 0 if not. In REFUSED, one of REFUSED_*. */
  readonly code: number
}

const EPOCH_LINE = 6
const VERDICT_LINE = 7
const POSITION_LINE = 18

export function encodeEpochs(lines: readonly BucketEpoch[]): Buffer {
  const body = Buffer.allocUnsafe(lines.length * EPOCH_LINE)
  lines.forEach(({bucket, epoch}, i) => writeEpoch(body, i * EPOCH_LINE, bucket, epoch))
  return body
}

export function decodeEpochs(body: Buffer): BucketEpoch[] | null {
  return lines(body, EPOCH_LINE, (at) => ({...readEpoch(body, at)}))
}

export function encodeVerdicts(verdicts: readonly Verdict[]): Buffer {
  const body = Buffer.allocUnsafe(verdicts.length * VERDICT_LINE)
  verdicts.forEach(({bucket, epoch, code}, i) => {
    writeEpoch(body, i * VERDICT_LINE, bucket, epoch)
    body[i * VERDICT_LINE + 6] = code
  })
  return body
}

export function decodeVerdicts(body: Buffer): Verdict[] | null {
  return lines(body, VERDICT_LINE, (at) => ({...readEpoch(body, at), code: body[at + 6]!}))
}

export function encodePositions(positions: readonly Position[]): Buffer {
  const body = Buffer.allocUnsafe(positions.length * POSITION_LINE)
  positions.forEach(({bucket, epoch, positionEpoch, seq}, i) => {
    const at = i * POSITION_LINE
    writeEpoch(body, at, bucket, epoch)
    body.writeUInt32LE(positionEpoch, at + 6)
    body.writeDoubleLE(seq, at + 10)
  })
  return body
}

export function decodePositions(body: Buffer): Position[] | null {
  return lines(body, POSITION_LINE, (at) => ({
    ...readEpoch(body, at),
    positionEpoch: body.readUInt32LE(at + 6),
    seq: body.readDoubleLE(at + 10),
  }))
}

export interface SyncBegin extends Position {
  /** The last Raft index that the master had applied. Older entries must not make the receiver drop the new copy. */
  readonly index: number
}

export function encodeSyncBegin({bucket, epoch, positionEpoch, seq, index}: SyncBegin): Buffer {
  const body = Buffer.allocUnsafe(POSITION_LINE + 8)
  writeEpoch(body, 0, bucket, epoch)
  body.writeUInt32LE(positionEpoch, 6)
  body.writeDoubleLE(seq, 10)
  body.writeDoubleLE(index, POSITION_LINE)
  return body
}

export function decodeSyncBegin(body: Buffer): SyncBegin | null {
  if (body.length !== POSITION_LINE + 8) return null
  const position = {...readEpoch(body, 0), positionEpoch: body.readUInt32LE(6), seq: body.readDoubleLE(10)}
  return position.bucket < BUCKET_COUNT ? {...position, index: body.readDoubleLE(POSITION_LINE)} : null
}

export interface Resume {
  /** The last Raft index that the master had applied, as in `SyncBegin.index`. */
  readonly index: number
  readonly places: readonly Position[]
}

export function encodeResume({index, places}: Resume): Buffer {
  const head = Buffer.allocUnsafe(8)
  head.writeDoubleLE(index)
  return Buffer.concat([head, encodePositions(places)])
}

export function decodeResume(body: Buffer): Resume | null {
  const places = body.length < 8 ? null : decodePositions(body.subarray(8))
  return places && {index: body.readDoubleLE(0), places}
}

export interface Part extends BucketEpoch {
  /** The type and length of the complete message that this part belongs to. */
  readonly type: number
  readonly totalBytes: number
  /** The offset of `bytes` in the complete message's body. */
  readonly offset: number
  readonly bytes: Buffer
}

const PART_HEAD_BYTES = 15

/** Encodes the header of a PART message. The part's bytes must follow it. */
export function encodePartHead({bucket, epoch, type, totalBytes, offset}: Omit<Part, 'bytes'>): Buffer {
  const head = Buffer.allocUnsafe(PART_HEAD_BYTES)
  writeEpoch(head, 0, bucket, epoch)
  head[6] = type
  head.writeUInt32LE(totalBytes, 7)
  head.writeUInt32LE(offset, 11)
  return head
}

export function decodePart(body: Buffer): Part | null {
  if (body.length <= PART_HEAD_BYTES) return null
  const {bucket, epoch} = readEpoch(body, 0)
  const [type, totalBytes, offset] = [body[6]!, body.readUInt32LE(7), body.readUInt32LE(11)]
  const bytes = body.subarray(PART_HEAD_BYTES)
  if (bucket >= BUCKET_COUNT || (type !== MESSAGE_RECORDS && type !== MESSAGE_SNAPSHOT)) return null
  if (totalBytes > LOG_ENTRY_BYTES_MAX || offset + bytes.length > totalBytes) return null
  return {bucket, epoch, type, totalBytes, offset, bytes}
}

function writeEpoch(body: Buffer, at: number, bucket: number, epoch: number): void {
  body.writeUInt16LE(bucket, at)
  body.writeUInt32LE(epoch, at + 2)
}

function readEpoch(body: Buffer, at: number): BucketEpoch {
  return {bucket: body.readUInt16LE(at), epoch: body.readUInt32LE(at + 2)}
}

function lines<T extends BucketEpoch>(body: Buffer, size: number, read: (at: number) => T): T[] | null {
  if (body.length % size !== 0) return null
  const result: T[] = []
  for (let at = 0; at < body.length; at += size) {
    const line = read(at)
    if (line.bucket >= BUCKET_COUNT) return null
    result.push(line)
  }
  return result
}
