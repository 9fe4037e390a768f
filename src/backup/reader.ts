/** Reads a backup (format.ts) block by block, and checks every byte and every record on the way. */
import {promisify} from 'node:util'
import {zstdDecompress} from 'node:zlib'
import {BUCKET_COUNT, REPLY_BYTES_MAX} from '../constants.ts'
import {describeErrno, errnoCode, nodeFileSystem, openToRead, type OpenFile} from '../disk/durable-file.ts'
import {KvError} from '../errors.ts'
import {RecordCursor} from '../record/codec.ts'
import {OP_CLEAR} from '../record/op.ts'
import {
  BLOCK_END,
  BLOCK_HEAD_BYTES,
  HEADER_BYTES,
  decodeEnd,
  decodeHeader,
  encodeBlockHead,
  headerCrc,
  type BackupEnd,
  type BackupHeader,
} from './format.ts'

const decompress = promisify(zstdDecompress)
const UNPACKING = {chunkSize: 1024 * 1024, maxOutputLength: REPLY_BYTES_MAX}

interface Block {
  readonly kind: number
  readonly offset: number
  readonly bytes: Buffer
}

/** Returns null if the file is not a backup. Errors: E_BACKUP. */
export function backupHeader(path: string): Promise<BackupHeader | null> {
  return withFile(path, async (file) => headerOf(path, await readAt(file, 0, HEADER_BYTES)))
}

/**
 * Calls `visit` for each block, with a cursor before its records and the fraction of the file that precedes it. Damage
 * is found only when the reader reaches it, so do not rely on visited records until this resolves. Errors: E_BACKUP,
 * those of `visit`.
 */
export function readBackup(
  path: string,
  visit: (cursor: RecordCursor, share: number) => Promise<void>,
): Promise<BackupEnd> {
  return withFile(path, async (file) => {
    const {size} = await file.stat()
    const cursor = new RecordCursor()
    const begun = new Set<number>()
    let end: BackupEnd | null = null
    for await (const {kind, offset, bytes} of blocksOf(path, file, size)) {
      if (end) throw refused(path, `there is more after its end, at byte ${offset}`)
      if (kind === BLOCK_END) {
        end = decodeEnd(bytes)
        if (!end) throw refused(path, `its last block cannot be read, at byte ${offset}`)
        continue
      }
      for (cursor.open(bytes, 0, bytes.length); cursor.next();) if (cursor.op === OP_CLEAR) begun.add(cursor.bucket)
      if (cursor.fault) throw refused(path, `in the block at byte ${offset}: ${cursor.fault.words}`)
      cursor.open(bytes, 0, bytes.length)
      await visit(cursor, offset / size)
    }
    if (!end) throw refused(path, 'it is truncated')
    if (begun.size < BUCKET_COUNT) throw refused(path, `it lacks ${BUCKET_COUNT - begun.size} buckets`)
    return end
  })
}

async function* blocksOf(path: string, file: OpenFile, size: number): AsyncGenerator<Block> {
  const header = await readAt(file, 0, HEADER_BYTES)
  if (!headerOf(path, header)) throw refused(path, 'it is not a kv backup')
  let crc = headerCrc(header)
  for (let offset = HEADER_BYTES; offset < size;) {
    const head = await readAt(file, offset, BLOCK_HEAD_BYTES)
    const length = head.length < BLOCK_HEAD_BYTES ? Infinity : head.readUInt32LE(4)
    if (offset + BLOCK_HEAD_BYTES + length > size) throw refused(path, `it is truncated, or damaged at byte ${offset}`)
    const packed = await readAt(file, offset + BLOCK_HEAD_BYTES, length)
    const kind = head[8]!
    const isGood = encodeBlockHead(kind, packed, crc).equals(head)
    const bytes = isGood ? await decompress(packed, UNPACKING).catch(() => null) : null
    if (!bytes) throw refused(path, `the block at byte ${offset} is damaged`)
    yield {kind, offset, bytes}
    crc = head.readUInt32LE()
    offset += BLOCK_HEAD_BYTES + length
  }
}

function headerOf(path: string, bytes: Buffer): BackupHeader | null {
  const header = decodeHeader(bytes)
  if (typeof header === 'string') throw refused(path, header)
  return header
}

/** Returns fewer than `length` bytes at the end of the file. */
async function readAt(file: OpenFile, position: number, length: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafe(length)
  let done = 0
  for (let read = -1; done < length && read !== 0; done += read)
    read = await file.read(bytes, done, length - done, position + done)
  return bytes.subarray(0, done)
}

async function withFile<T>(path: string, work: (file: OpenFile) => Promise<T>): Promise<T> {
  let file: OpenFile | undefined
  try {
    return await work((file = await openToRead(path, nodeFileSystem)))
  } catch (error) {
    if (!(error instanceof Error && 'errno' in error)) throw error
    const hint = ['EACCES', 'EPERM'].includes(errnoCode(error))
      ? 'A backup is readable only by the user who made it.'
      : 'Check the path, and the disk that it is on.'
    throw new KvError('E_BACKUP', `${path} cannot be read: ${describeErrno(error)}.`, hint)
  } finally {
    await file?.close()
  }
}

function refused(path: string, why: string): KvError {
  const hint = why.startsWith('a newer')
    ? 'Use that version of kv.'
    : 'Copy it again from where it came, or use another.'
  return new KvError('E_BACKUP', `The backup ${path} cannot be used: ${why}.`, hint)
}
