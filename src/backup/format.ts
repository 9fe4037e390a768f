/**
 * The format of a backup: a header, blocks of records, and a last block that describes the whole backup. Little-endian.
 *
 *   header                                     block
 *   off  size  field                           off  size  field
 *     0    8   'KVBACKUP'                        0    4   CRC32 of the rest, continued from the CRC before it
 *     8    2   format   1                        4    4   bytes that follow this head
 *    10    2   flags    1 may have users         8    1   kind   1 records, 2 the end
 *    12   20   cluster id                        9    n   one zstd frame
 *    32    4   CRC32 of bytes 0..31
 *
 * A block of records holds complete records (record/layout.ts), back to back. Every bucket begins with a CLEAR, and its
 * content is the result of applying its records in order. A bucket that changed its master during the backup begins a
 * second time. The last block has a `BackupEnd` as JSON.
 *
 * Because each CRC continues the one before it, a block that is missing, swapped or of another file is found. The
 * header keeps its layout in later formats, so that this version can say "newer" instead of "damaged".
 */
import {crc32} from 'node:zlib'
import {isCatalogContent, type RecordedCatalog} from '../record/catalog.ts'

export const BACKUP_FORMAT = 1
export const HEADER_BYTES = 36
export const BLOCK_HEAD_BYTES = 9
export const BLOCK_RECORDS = 1
export const BLOCK_END = 2

const MAGIC = Buffer.from('KVBACKUP')
/** Savefiles begin with KV, too. */
const MAGIC_BYTES_MIN = 3
const CRC_OFF = 32
const FLAG_USERS = 1

export interface BackupHeader {
  readonly clusterId: string
  /** The cluster had users when the backup began. Known before the file is read. */
  readonly hasUsers: boolean
}

export interface BackupEnd {
  /** The moment that the backup shows. */
  readonly cutUnixMs: number
  readonly keys: number
  readonly kvVersion: string
  readonly catalog: RecordedCatalog
}

export function encodeHeader({clusterId, hasUsers}: BackupHeader): Buffer {
  const header = Buffer.alloc(HEADER_BYTES)
  MAGIC.copy(header)
  header.writeUInt16LE(BACKUP_FORMAT, 8)
  header.writeUInt16LE(hasUsers ? FLAG_USERS : 0, 10)
  header.write(clusterId, 12, 'hex')
  header.writeUInt32LE(crc32(header.subarray(0, CRC_OFF)), CRC_OFF)
  return header
}

/** `bytes`: the start of a file. Returns null if it is not a backup, and a message if its header is unusable. */
export function decodeHeader(bytes: Buffer): BackupHeader | string | null {
  const start = bytes.subarray(0, MAGIC.length)
  if (start.length < MAGIC_BYTES_MIN || !start.equals(MAGIC.subarray(0, start.length))) return null
  if (bytes.length < HEADER_BYTES) return 'it is truncated'
  if (crc32(bytes.subarray(0, CRC_OFF)) !== headerCrc(bytes)) return 'its header is damaged'
  const format = bytes.readUInt16LE(8)
  if (format !== BACKUP_FORMAT)
    return `a newer kv wrote it, in format ${format}; this one reads format ${BACKUP_FORMAT}`
  return {clusterId: bytes.toString('hex', 12, CRC_OFF), hasUsers: (bytes.readUInt16LE(10) & FLAG_USERS) !== 0}
}

export function headerCrc(header: Buffer): number {
  return header.readUInt32LE(CRC_OFF)
}

/** `previous`: the CRC of the block before, or of the header. */
export function encodeBlockHead(kind: number, packed: Buffer, previous: number): Buffer {
  const head = Buffer.alloc(BLOCK_HEAD_BYTES)
  head.writeUInt32LE(packed.length, 4)
  head[8] = kind
  head.writeUInt32LE(crc32(packed, crc32(head.subarray(4), previous)))
  return head
}

/** Returns null if the bytes are not a valid `BackupEnd`. */
export function decodeEnd(bytes: Buffer): BackupEnd | null {
  try {
    const end = JSON.parse(bytes.toString()) as BackupEnd
    return Number.isSafeInteger(end.cutUnixMs) && Number.isSafeInteger(end.keys) && isCatalogContent(end.catalog)
      ? end
      : null
  } catch {
    return null
  }
}
