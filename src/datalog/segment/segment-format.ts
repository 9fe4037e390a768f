/**
 * The format of a data log: a folder of segments, numbered without a gap from 1, or from where an earlier log ended.
 *
 *   0000000001.kvlog.zst    sealed and compressed
 *   0000000002.kvlog        sealed: its last block is a FOOT, and it never changes again
 *   0000000003.kvlog        open: entries are appended to it
 *   0000000003.kvlog.torn-812   the torn tail that a crash left after byte 812, which was cut off
 *   bypass                  see writer/seal-bypass.ts
 *   log-lock/               see disk/folder-lock.ts
 *
 * A segment is a sequence of blocks: HEAD, then one for each entry (its kind is LOG_* of record/log-entry.ts), with
 * MARKs between them, and finally FOOT. All numbers are little-endian; u48 is 6 bytes.
 *
 *   block
 *   off  size
 *     0    4   'KVLB'
 *     4    1   kind      LOG_*; 128 HEAD, 129 MARK, 130 FOOT
 *     5    1   zero
 *     6    6   time      unix ms; never falls within a log
 *    12    4   length    bytes of the body
 *    16    4   segment   the segment's number
 *    20    4   previous  crc of the block before; in HEAD, of the previous segment's last block, or 0 if there is none
 *    24    6   offset    of this block in its segment
 *    30    6   synced    all before this offset was durable when this block was written
 *    36    4   headCrc   CRC32 of bytes 0..35
 *    40    4   crc       CRC32 of the body, seeded with headCrc
 *    44        body
 *
 * A block records its own position, so that a reader can find it again after damage. A head with a correct CRC, at the
 * offset and in the segment that it names, cannot be a client's value that happens to look like one. The chain
 * (`previous`) detects a block that is intact but is not the one that was written here.
 *
 * `synced` tells a torn tail from damage. After a power failure, any part of the writes in progress may be on disk, in
 * any order. But whatever a later block calls durable must be intact. A graceful close writes a MARK, a block without a
 * body that calls everything durable, so any flipped bit before it is damage. Cutting a tail loses only data that was
 * never acknowledged, or a last group that left no other trace.
 *
 *   HEAD body, and the beginning of a FOOT's
 *     0    2   format    1 to 4
 *     2    2   zero
 *     4   20   cluster id
 *    24   20   node id
 *    44   32   kv version, ASCII, zero-padded
 *    76    4   rows
 *    80        rows of 24 bytes (HEAD only)
 *
 *   FOOT, continued
 *    80    6   created   time of HEAD
 *    86    6   from      time of the first entry; of HEAD if there is none
 *    92    6   to        time of the last entry
 *    98    2   renewed   renewed snapshots' share of entry bytes (0.7: all snapshots'), of 65535; zero before format 3
 *   100   40   blocks, records (of RECORDS), snapshot records, snapshots begun, gaps: f64 each
 *   140        rows of 36 bytes
 *   -16   16   trailer: offset of this FOOT u48, its bytes with its head u32, 'KVLEND'
 *
 *   row, ascending by bucket: the log's state at this point (segment-table.ts)
 *     0    2   bucket
 *     2    1   state     LOG_NONE.. of LogPositions
 *     3    1   zero
 *     4    4   epoch
 *     8    8   seq f64
 *    16    4   snapshot  segment in which the bucket's last complete snapshot begins; 0 = none
 *    20    4   begun     segment of the last SNAPSHOT_BEGIN; 0 = none
 *    24    6   first     FOOT only: offset of this segment's first block that concerns the bucket; 0 = none
 *    30    6   last      FOOT only: offset of the last such block
 *
 * The table in HEAD lets a restart read only one segment. The ranges in FOOT let a reader skip what it does not need.
 *
 * A compressed segment is one zstd frame of all its bytes, then a copy of FOOT in a skippable frame (0x184D2A50, length
 * u32), so that the file ends like a plain one. `zstd -d` restores the plain file.
 *
 * The head of a block and bytes 0..75 of HEAD and FOOT keep their layout in all later formats, so that an older kv can
 * report "newer" instead of "damaged".
 */
import {assert} from '../../base/assert.ts'
import {crc32Of, joinCrc32} from '../../record/crc32.ts'
import {KV_VERSION, LOG_ENTRY_BYTES_MAX, TIME_MS_MAX} from '../../constants.ts'
import {LOG_NOTE, LOG_RECORDS} from '../../record/log-entry.ts'
import type {LogIdentity} from '../types.ts'

export const SEGMENT_FORMAT = 1
/** May have records of PARTS (record/op.ts). Format 2 is read as the first; no version has written it. */
export const SEGMENT_FORMAT_WITH_PARTS = 3
/** May also have RECEIPT records. Nodes write this format, and `kv log compact` keeps an older one that it finds. */
export const SEGMENT_FORMAT_MAX = 4
export const BLOCK_HEAD_BYTES = 44
export const BLOCK_HEAD = 128
export const BLOCK_MARK = 129
export const BLOCK_FOOT = 130

/** Where the rows of HEAD and FOOT begin. */
export const HEAD_ROWS_OFF = 80
export const FOOT_ROWS_OFF = 140
export const HEAD_ROW_BYTES = 24
export const FOOT_ROW_BYTES = 36
export const TRAILER_BYTES = 16
export const SKIPPABLE_HEAD_BYTES = 8

const MAGIC = Buffer.from('KVLB')
export const BLOCK_MAGIC = MAGIC.readUInt32LE()
/** The offsets in a block's head. */
export const FIELD = {
  kind: 4,
  time: 6,
  length: 12,
  segment: 16,
  previous: 20,
  offset: 24,
  synced: 30,
  headCrc: 36,
  crc: 40,
} as const
const TRAILER_MAGIC = Buffer.from('KVLEND')
const SKIPPABLE_MAGIC = 0x184d2a50
const VERSION_OFF = 44
const ID_DIGITS = /^[0-9a-f]{40}$/

/** The fields of a block's head that do not depend on its body. */
export interface BlockPlace {
  readonly kind: number
  /** Unix ms. */
  readonly time: number
  readonly segment: number
  readonly offset: number
  readonly previous: number
  readonly synced: number
}

/** A whole block. */
export interface Block extends Omit<BlockPlace, 'segment'> {
  /** Offset in the segment of the byte behind it. */
  readonly end: number
  readonly crc: number
  readonly body: Buffer
}

export type BlockVerdict =
  | {readonly kind: 'ok'; readonly block: Block}
  /** The block needs at least this many more bytes. */
  | {readonly kind: 'need'; readonly bytes: number}
  /** `end`: offset in the segment at which the next block must begin, if the head can be trusted; else null. */
  | {readonly kind: 'bad'; readonly words: string; readonly end: number | null}

/** A body that was summed beforehand. */
export interface SummedBody {
  readonly length: number
  /** CRC32 of its bytes, begun from 0. */
  readonly crc: number
}

const head = Buffer.allocUnsafeSlow(BLOCK_HEAD_BYTES).fill(0)
const headView = new DataView(head.buffer)
head.set(MAGIC, 0)

export function writeUint48(view: DataView, at: number, value: number): void {
  view.setUint32(at, value % 2 ** 32, true)
  view.setUint16(at + 4, Math.floor(value / 2 ** 32), true)
}

export function readUint48(view: DataView, at: number): number {
  return view.getUint16(at + 4, true) * 2 ** 32 + view.getUint32(at, true)
}

/** Encodes a block's head, which is valid until the next call. Also returns its CRC, the next block's `previous`. */
export function encodeBlockHead(place: BlockPlace, body: Buffer | SummedBody): {head: Buffer; crc: number} {
  assert(place.time >= 0 && place.time <= TIME_MS_MAX, 'a time has 48 bits')
  assert(body.length <= LOG_ENTRY_BYTES_MAX, 'an entry must fit its limit')
  head[FIELD.kind] = place.kind
  writeUint48(headView, FIELD.time, place.time)
  headView.setUint32(FIELD.length, body.length, true)
  headView.setUint32(FIELD.segment, place.segment, true)
  headView.setUint32(FIELD.previous, place.previous, true)
  writeUint48(headView, FIELD.offset, place.offset)
  writeUint48(headView, FIELD.synced, place.synced)
  const headCrc = crc32Of(head, 0, FIELD.headCrc)
  const crc = Buffer.isBuffer(body) ? crc32Of(body, 0, body.length, headCrc) : joinCrc32(headCrc, body.crc, body.length)
  headView.setUint32(FIELD.headCrc, headCrc, true)
  headView.setUint32(FIELD.crc, crc, true)
  return {head, crc}
}

function bad(words: string, end: number | null = null): BlockVerdict {
  return {kind: 'bad', words, end}
}

function isKind(kind: number): boolean {
  return (kind >= LOG_RECORDS && kind <= LOG_NOTE) || (kind >= BLOCK_HEAD && kind <= BLOCK_FOOT)
}

/**
 * Reads the block at `off` of a buffer whose byte 0 is byte `base` of the segment. Never throws on hostile bytes and
 * never allocates based on a length in them.
 */
export function readBlock(buf: Buffer, off: number, base: number, segment: number): BlockVerdict {
  const have = buf.length - off
  for (let i = 0; i < MAGIC.length && i < have; i++) if (buf[off + i] !== MAGIC[i]) return bad('no block begins here')
  if (have < BLOCK_HEAD_BYTES) return {kind: 'need', bytes: BLOCK_HEAD_BYTES - have}
  const headCrc = buf.readUInt32LE(off + FIELD.headCrc)
  if (crc32Of(buf, off, off + FIELD.headCrc) !== headCrc) return bad('the head of the block does not match its CRC')
  const offset = buf.readUIntLE(off + FIELD.offset, 6)
  if (buf.readUInt32LE(off + FIELD.segment) !== segment || offset !== base + off)
    return bad('the block is of another place in the log')
  const kind = buf[off + FIELD.kind]!
  const length = buf.readUInt32LE(off + FIELD.length)
  const time = buf.readUIntLE(off + FIELD.time, 6)
  // Invalid fields under a correct CRC come from a foreign or hostile writer, not from damage.
  if (!isKind(kind) || length > LOG_ENTRY_BYTES_MAX)
    return bad(`there is no block of kind ${kind} with ${length} bytes`)
  const bodyOff = off + BLOCK_HEAD_BYTES
  if (bodyOff + length > buf.length) return {kind: 'need', bytes: bodyOff + length - buf.length}
  const end = offset + BLOCK_HEAD_BYTES + length
  const crc = buf.readUInt32LE(off + FIELD.crc)
  const body = buf.subarray(bodyOff, bodyOff + length)
  if (crc32Of(body, 0, length, headCrc) !== crc)
    return bad(`the ${length} bytes of the block do not match its CRC`, end)
  const previous = buf.readUInt32LE(off + FIELD.previous)
  return {
    kind: 'ok',
    block: {kind, time, offset, end, previous, synced: buf.readUIntLE(off + FIELD.synced, 6), crc, body},
  }
}

/**
 * Returns the offset in the buffer, from `from` on, of the next intact block head that records its own position
 * correctly. Returns -1 if there is none.
 */
export function findBlockHead(buf: Buffer, from: number, base: number, segment: number): number {
  for (let at = buf.indexOf(MAGIC, from); at >= 0; at = buf.indexOf(MAGIC, at + 1)) {
    if (buf.length - at < BLOCK_HEAD_BYTES) return -1
    const isHere =
      buf.readUInt32LE(at + FIELD.segment) === segment && buf.readUIntLE(at + FIELD.offset, 6) === base + at
    if (isHere && crc32Of(buf, at, at + FIELD.headCrc) === buf.readUInt32LE(at + FIELD.headCrc)) return at
  }
  return -1
}

/** Reads the `synced` field of a block head that `findBlockHead` found. */
export function syncedOf(buf: Buffer, at: number): number {
  return buf.readUIntLE(at + FIELD.synced, 6)
}

/** The fields that HEAD and FOOT share. */
export interface SegmentIdentity extends LogIdentity {
  /** The version of kv that wrote it. */
  readonly kvVersion: string
}

/** The first 80 bytes of HEAD and FOOT. */
export function writeIdentity(body: Buffer, {clusterId, nodeId}: LogIdentity, format: number, rows: number): void {
  assert(ID_DIGITS.test(clusterId) && ID_DIGITS.test(nodeId), 'ids have 40 hex digits')
  body.writeUInt16LE(format, 0)
  body.write(clusterId, 4, 'hex')
  body.write(nodeId, 24, 'hex')
  body.write(KV_VERSION, VERSION_OFF, 'latin1')
  body.writeUInt32LE(rows, HEAD_ROWS_OFF - 4)
}

/** Why an identity cannot be read: the format is unknown (`isFormat`), or the body is malformed. */
export interface IdentityFault {
  readonly words: string
  readonly isFormat: boolean
}

/** Reads the beginning of a HEAD's or FOOT's body. */
export function readIdentity(body: Buffer): SegmentIdentity | IdentityFault {
  if (body.length < HEAD_ROWS_OFF) return {words: 'the block is too short to hold a cluster id', isFormat: false}
  const text = body.toString('latin1', VERSION_OFF, HEAD_ROWS_OFF - 4)
  const kvVersion = text.replace(/[^\x20-\x7e].*$/s, '')
  const format = body.readUInt16LE(0)
  if (format < SEGMENT_FORMAT || format > SEGMENT_FORMAT_MAX) {
    const age = format > SEGMENT_FORMAT_MAX ? 'a newer' : 'an unknown'
    const reads = `this kv (${KV_VERSION}) reads format ${SEGMENT_FORMAT_MAX}`
    return {words: `written by ${age} kv (${kvVersion || '?'}) in format ${format}; ${reads}`, isFormat: true}
  }
  return {clusterId: body.toString('hex', 4, 24), nodeId: body.toString('hex', 24, VERSION_OFF), kvVersion}
}

/** Writes the last bytes of a FOOT's body. */
export function writeTrailer(body: Buffer, offset: number): void {
  const at = body.length - TRAILER_BYTES
  body.writeUIntLE(offset, at, 6)
  body.writeUInt32LE(BLOCK_HEAD_BYTES + body.length, at + 6)
  body.set(TRAILER_MAGIC, at + 10)
}

/** Reads the FOOT's offset in the segment, and its size, from a file's last bytes. Null if it is not sealed. */
export function readTrailer(trailer: Buffer): {readonly offset: number; readonly bytes: number} | null {
  if (trailer.length < TRAILER_BYTES || !trailer.subarray(10).equals(TRAILER_MAGIC)) return null
  return {offset: trailer.readUIntLE(0, 6), bytes: trailer.readUInt32LE(6)}
}

/** The header before the copy of FOOT in a compressed segment. It makes zstd skip the next `bytes` bytes. */
export function skippableHead(bytes: number): Buffer {
  const head = Buffer.alloc(SKIPPABLE_HEAD_BYTES)
  head.writeUInt32LE(SKIPPABLE_MAGIC, 0)
  head.writeUInt32LE(bytes, 4)
  return head
}
