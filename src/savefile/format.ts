/**
 * The format of a savefile, which holds all data of a node. Little-endian:
 *
 *   header                                      footer
 *   off  size  field                            off  size  field
 *     0    6   'KVSAVE'                           0    3   'KVE'
 *     6    2   format   1 to 6                    3    1   version 1
 *     8    1   kind     1 final, 2 snapshot       4    4   crc of bytes 8..55
 *     9    1   flags    1 lists its buckets,      8    8   records
 *                       2 of a stop, 4 its cluster
 *                       needed a password,
 *                       8 it has users (from format 5)
 *    10    2   feature level, 0 = the first      16    8   keys
 *    12    4   zero
 *    16    8   created, unix ms                  24    8   offset of the footer
 *    24   20   node id                           32    8   batches
 *    44   20   cluster id, zero = none           40    4   previous: crc of the last batch
 *    64   32   kv version, ASCII, zero-padded    44    4   crc of the header of the savefile that
 *                                                          it succeeds; zero = unknown
 *    96    4   bytes of the catalog              48    8   'KVSAVEND'
 *   100    4   its CRC32
 *   104   20   zero
 *   124    4   CRC32 of bytes 0..123
 *
 * The batches are chained frames of src/record/batch.ts: the first names the header's CRC, each later one the previous
 * batch, and the footer the last. So a batch that is missing, duplicated, swapped or from another savefile is detected,
 * even if its own CRC is correct.
 *
 * A file that lists its buckets begins each of them, even an empty one, with a CLEAR in the epoch of the node's copy. A
 * bucket without a CLEAR was lost or belonged to another node, and its content is unknown. Files of an older kv lack
 * that flag, and count as the content of all buckets.
 *
 * The last record may be a mark (record/save-mark.ts), which a reader need not know.
 *
 * This version writes format 6, and reads all formats. Each adds something to the one before it:
 *
 *   2   records of parts (record/op.ts)
 *   3   a catalog of scripts and functions (record/catalog.ts), between the header and the first batch
 *   4   users in the catalog
 *   5   PARTS records. A catalog of 0 bytes means that there is none
 *   6   RECEIPT records
 *
 * The header's 128 bytes and their CRC keep their position in all later formats, so that an older kv can reliably
 * report "newer" instead of "damaged".
 */
import {crc32} from 'node:zlib'
import {encodeCatalog, type CatalogContent} from '../record/catalog.ts'
import type {NodeId} from '../base/brand.ts'
import {assert} from '../base/assert.ts'
import {KV_VERSION, TIME_MS_MAX} from '../constants.ts'
import type {Fault} from '../record/codec.ts'

const FORMAT_FIRST = 1
const FORMAT_WITH_CATALOG = 3
const FORMAT_WITH_USERS = 4
const FORMAT_WITH_PARTS = 5
const SAVEFILE_FORMAT = 6
export const SAVEFILE_HEADER_BYTES = 128
export const SAVEFILE_FOOTER_BYTES = 56

/**
 * `final`: the content of a cluster that ended with this node. `snapshot`: the data of one node, whose cluster kept
 * running.
 */
export type SavefileKind = 'final' | 'snapshot'

export interface SavefileMeta {
  readonly kind: SavefileKind
  readonly nodeId: NodeId
  readonly createdUnixMs: number
  /** 40 lower-case hex digits. Absent if the node was in no cluster, or if an older kv wrote the file. */
  readonly clusterId?: string
  /** True if each bucket in the file begins with a CLEAR. */
  readonly listsBuckets?: boolean
  /**
   * True for a snapshot that was written when the node stopped, so the node changed nothing afterwards. After SAVE and
   * BGSAVE it may have.
   */
  readonly isOfStop?: boolean
  /** The cluster's feature level. 0.9 and older create a cluster at that level from the file. */
  readonly level?: number
  /** The nodes of its cluster were started with a password. kv 0.6 and older neither write nor read this. */
  readonly needsPassword?: boolean
  /** Absent if the file has no scripts, functions or users. */
  readonly catalog?: CatalogContent
}

/** True if the node cannot have changed any data after it wrote the file. */
export function isComplete({kind, isOfStop}: SavefileMeta): boolean {
  return kind === 'final' || isOfStop === true
}

export interface SavefileHeader extends SavefileMeta {
  /** The version of kv that wrote it. */
  readonly kvVersion: string
  /** Taken from the header, so it is known before the catalog is read. */
  readonly hasUsers?: true
  /** The header's CRC, which the first batch names as its predecessor. */
  readonly crc: number
}

export interface SavefileTotals {
  readonly records: number
  readonly keys: number
  readonly batches: number
  /** The header CRC of an older savefile whose whole content this file continues. */
  readonly succeeds?: number
}

export type SavefileFaultCode = 'foreign' | 'version' | 'header' | 'footer'

const MAGIC = Buffer.from('KVSAVE')
const FOOTER_MAGIC = Buffer.from([0x4b, 0x56, 0x45, 1])
const END_MAGIC = Buffer.from('KVSAVEND')
const KINDS: readonly SavefileKind[] = ['final', 'snapshot']
const ID_DIGITS = /^[0-9a-f]{40}$/
const NO_ID = '0'.repeat(40)
const LEVEL_OFF = 10
const VERSION_OFF = 64
const VERSION_BYTES = 32
const CATALOG_OFF = 96
const HEADER_CRC_OFF = 124
const FLAG_LISTS_BUCKETS = 1
const FLAG_OF_STOP = 2
const FLAG_NEEDS_PASSWORD = 4
const FLAG_HAS_USERS = 8

function fault(code: SavefileFaultCode, offset: number, words: string): Fault<SavefileFaultCode> {
  return {code, offset, words}
}

function readUInt64(buf: Buffer, off: number): number {
  return buf.readUInt32LE(off + 4) * 2 ** 32 + buf.readUInt32LE(off)
}

function writeUInt64(buf: Buffer, n: number, off: number): void {
  assert(Number.isSafeInteger(n) && n >= 0, 'a count is a natural number')
  buf.writeUInt32LE(n % 2 ** 32, off)
  buf.writeUInt32LE(Math.floor(n / 2 ** 32), off + 4)
}

/** Returns the header, followed by the catalog. */
export function encodeHeader(meta: SavefileMeta): Buffer {
  assert(ID_DIGITS.test(meta.nodeId), 'a node id has 40 hex digits')
  assert(meta.clusterId === undefined || ID_DIGITS.test(meta.clusterId), 'a cluster id has 40 hex digits')
  assert(meta.createdUnixMs <= TIME_MS_MAX, 'a time has 48 bits')
  assert(KV_VERSION.length <= VERSION_BYTES, 'the version must fit the header')
  const header = Buffer.alloc(SAVEFILE_HEADER_BYTES)
  MAGIC.copy(header, 0)
  const catalog = meta.catalog ? encodeCatalog(meta.catalog) : Buffer.alloc(0)
  header.writeUInt16LE(SAVEFILE_FORMAT, 6)
  header.writeUInt32LE(catalog.length, CATALOG_OFF)
  header.writeUInt32LE(crc32(catalog), CATALOG_OFF + 4)
  header.writeUInt8(KINDS.indexOf(meta.kind) + 1, 8)
  const flags = (meta.listsBuckets ? FLAG_LISTS_BUCKETS : 0) | (meta.isOfStop ? FLAG_OF_STOP : 0)
  const users = meta.catalog?.users ? FLAG_HAS_USERS : 0
  header.writeUInt8(flags | users | (meta.needsPassword ? FLAG_NEEDS_PASSWORD : 0), 9)
  header.writeUInt16LE(meta.level ?? 0, LEVEL_OFF)
  writeUInt64(header, meta.createdUnixMs, 16)
  header.write(meta.nodeId, 24, 'hex')
  header.write(meta.clusterId ?? NO_ID, 44, 'hex')
  header.write(KV_VERSION, VERSION_OFF, 'latin1')
  header.writeUInt32LE(crc32(header.subarray(0, HEADER_CRC_OFF)), HEADER_CRC_OFF)
  return Buffer.concat([header, catalog])
}

/** The length and CRC of the catalog that follows the valid header at `off`. Null if there is no catalog. */
export function catalogOfHeader(buf: Buffer, off: number): {readonly bytes: number; readonly crc: number} | null {
  const [format, bytes] = [buf.readUInt16LE(off + 6), buf.readUInt32LE(off + CATALOG_OFF)]
  if (format < FORMAT_WITH_CATALOG || (format >= FORMAT_WITH_PARTS && bytes === 0)) return null
  return {bytes, crc: buf.readUInt32LE(off + CATALOG_OFF + 4)}
}

/**
 * Returns a fault that names the kind of file, if its first bytes are not those of a savefile. Returns null if the
 * bytes available so far match.
 */
export function checkForeign(buf: Buffer, off: number, end: number): Fault<SavefileFaultCode> | null {
  const start = buf.subarray(off, Math.min(off + MAGIC.length, end))
  if (start.equals(MAGIC.subarray(0, start.length))) return null
  if (start.subarray(0, 5).equals(Buffer.from('REDIS'))) {
    return fault('foreign', 0, 'it is a Redis RDB file, not a savefile of kv')
  }
  if (start.equals(Buffer.from('KVBACK'))) return fault('foreign', 0, 'it is a backup, which is restored with --load')
  return fault('foreign', 0, 'it is not a savefile of kv (those begin with KVSAVE)')
}

/** Reads the header at `off`; all of its bytes must be there. */
export function decodeHeader(buf: Buffer, off: number): SavefileHeader | Fault<SavefileFaultCode> {
  const header = buf.subarray(off, off + SAVEFILE_HEADER_BYTES)
  const crc = header.readUInt32LE(HEADER_CRC_OFF)
  if (crc32(header.subarray(0, HEADER_CRC_OFF)) !== crc) {
    return fault('header', 0, 'the header does not match its CRC')
  }
  const versionBytes = header.subarray(VERSION_OFF, VERSION_OFF + VERSION_BYTES)
  const kvVersion = versionBytes.toString('latin1').replace(/[^\x20-\x7e].*$/s, '')
  const format = header.readUInt16LE(6)
  if (format < FORMAT_FIRST || format > SAVEFILE_FORMAT) {
    const age = format > SAVEFILE_FORMAT ? 'a newer' : 'an unknown'
    const reads = `this kv (${KV_VERSION}) reads format ${SAVEFILE_FORMAT}`
    return fault('version', 6, `written by ${age} kv (${kvVersion || '?'}) in format ${format}; ${reads}`)
  }
  const kind = KINDS[header.readUInt8(8) - 1]
  const createdUnixMs = readUInt64(header, 16)
  if (kind === undefined) return fault('header', 8, `there is no savefile of kind ${header[8]}`)
  if (createdUnixMs > TIME_MS_MAX) return fault('header', 16, 'the time of writing is out of range')
  const clusterId = header.toString('hex', 44, 64)
  const flags = header.readUInt8(9)
  const level = header.readUInt16LE(LEVEL_OFF)
  return {
    ...{kind, createdUnixMs, kvVersion, crc, nodeId: header.toString('hex', 24, 44) as NodeId},
    ...(clusterId !== NO_ID && {clusterId}),
    ...((flags & FLAG_LISTS_BUCKETS) !== 0 && {listsBuckets: true}),
    ...((flags & FLAG_OF_STOP) !== 0 && {isOfStop: true}),
    ...((flags & FLAG_NEEDS_PASSWORD) !== 0 && {needsPassword: true}),
    ...(level !== 0 && {level}),
    ...((format === FORMAT_WITH_USERS || (flags & FLAG_HAS_USERS) !== 0) && {hasUsers: true}),
  }
}

/**
 * `offset`: the footer's position in the file. `previous`: the crc of the last batch, or of the header if there is no
 * batch.
 */
export function encodeFooter(totals: SavefileTotals, offset: number, previous: number): Buffer {
  const footer = Buffer.alloc(SAVEFILE_FOOTER_BYTES)
  FOOTER_MAGIC.copy(footer, 0)
  writeUInt64(footer, totals.records, 8)
  writeUInt64(footer, totals.keys, 16)
  writeUInt64(footer, offset, 24)
  writeUInt64(footer, totals.batches, 32)
  footer.writeUInt32LE(previous, 40)
  footer.writeUInt32LE(totals.succeeds ?? 0, 44)
  END_MAGIC.copy(footer, 48)
  footer.writeUInt32LE(crc32(footer.subarray(8)), 4)
  return footer
}

/** True if a footer begins at `off`. At least three bytes must be available. */
export function isFooter(buf: Buffer, off: number): boolean {
  return buf[off] === FOOTER_MAGIC[0] && buf[off + 1] === FOOTER_MAGIC[1] && buf[off + 2] === FOOTER_MAGIC[2]
}

/**
 * Reads the footer at `off`, all of whose bytes must be available, and checks it against the batches that were read.
 * `offset` is the footer's position in the file.
 */
export function decodeFooter(
  buf: Buffer,
  off: number,
  offset: number,
  read: {readonly records: number; readonly batches: number; readonly previous: number},
): SavefileTotals | Fault<SavefileFaultCode> {
  const footer = buf.subarray(off, off + SAVEFILE_FOOTER_BYTES)
  const isWhole = footer.subarray(0, 4).equals(FOOTER_MAGIC) && footer.subarray(48).equals(END_MAGIC)
  if (!isWhole || crc32(footer.subarray(8)) !== footer.readUInt32LE(4)) {
    return fault('footer', offset, 'the footer does not match its CRC')
  }
  const records = readUInt64(footer, 8)
  const keys = readUInt64(footer, 16)
  const batches = readUInt64(footer, 32)
  if (footer.readUInt32LE(40) !== read.previous || readUInt64(footer, 24) !== offset) {
    return fault('footer', offset, 'the footer does not follow the last batch: batches are missing or of another file')
  }
  if (records !== read.records || batches !== read.batches) {
    const counted = `${read.records} records in ${read.batches} batches`
    return fault('footer', offset, `the file has ${counted}, its footer says ${records} in ${batches}`)
  }
  const succeeds = footer.readUInt32LE(44)
  return {records, keys, batches, ...(succeeds !== 0 && {succeeds})}
}
