/** Writes a backup (format.ts) under a temporary name. It gets its own name only after it was read back, and never replaces a file. */
import {lstat} from 'node:fs/promises'
import {dirname} from 'node:path'
import {promisify} from 'node:util'
import {constants, zstdCompress} from 'node:zlib'
import {DurableFile, describeErrno, errnoCode, nodeFileSystem, type FileSystem} from '../disk/durable-file.ts'
import {KvError} from '../errors.ts'
import {
  BLOCK_END,
  BLOCK_RECORDS,
  encodeBlockHead,
  encodeHeader,
  headerCrc,
  type BackupEnd,
  type BackupHeader,
} from './format.ts'
import {readBackup} from './reader.ts'

const compress = promisify(zstdCompress)
/** Level 1: the backup may share its machine with a node. */
const PACKING = {chunkSize: 256 * 1024, params: {[constants.ZSTD_c_compressionLevel]: 1}}
/** Records are gathered up to about this size before they are compressed. */
const BLOCK_BYTES = 2 * 1024 * 1024

export class BackupWriter {
  readonly #path: string
  readonly #file: DurableFile
  #crc: number
  readonly #gathered: Buffer[] = []
  #gatheredBytes = 0
  /** Of all records, before compression. */
  recordBytes = 0

  private constructor(path: string, file: DurableFile, crc: number) {
    this.#path = path
    this.#file = file
    this.#crc = crc
  }

  /** Errors: E_BACKUP. */
  static async create(path: string, header: BackupHeader, fs: FileSystem = nodeFileSystem): Promise<BackupWriter> {
    if (await lstat(path).catch(() => null)) throw exists(path)
    const bytes = encodeHeader(header)
    try {
      const file = await DurableFile.create(path, fs)
      await file.write(bytes)
      return new BackupWriter(path, file, headerCrc(bytes))
    } catch (error) {
      throw notWritten(path, error)
    }
  }

  get fileBytes(): number {
    return this.#file.size
  }

  /** Takes whole records, at once. `flush` writes them. */
  add(records: Buffer): void {
    if (records.length > 0) this.#gathered.push(records)
    this.#gatheredBytes += records.length
    this.recordBytes += records.length
  }

  /** Writes full blocks. Errors: E_BACKUP. */
  async flush(bytesMin = BLOCK_BYTES): Promise<void> {
    while (this.#gatheredBytes >= bytesMin) {
      let count = 0
      for (let bytes = 0; bytes < BLOCK_BYTES && count < this.#gathered.length;)
        bytes += this.#gathered[count++]!.length
      const records = Buffer.concat(this.#gathered.splice(0, count))
      this.#gatheredBytes -= records.length
      await this.#block(BLOCK_RECORDS, records)
    }
  }

  /** `onChecked`: is told the bytes of records that were read back, and may throw. Errors: E_BACKUP. */
  async finish(end: BackupEnd, onChecked: (bytes: number) => void): Promise<void> {
    await this.flush(1)
    await this.#block(BLOCK_END, Buffer.from(JSON.stringify(end)))
    let checked = 0
    try {
      await this.#file.commitNew(async (temp) => {
        await readBackup(temp, async ({buf}) => onChecked((checked += buf.length)))
      })
    } catch (error) {
      throw errnoCode(error) === 'EEXIST' ? exists(this.#path) : notWritten(this.#path, error)
    }
  }

  /** Removes what was written, unless it is finished. Never throws. */
  abort(): Promise<void> {
    return this.#file.abort()
  }

  async #block(kind: number, bytes: Buffer): Promise<void> {
    const packed = await compress(bytes, PACKING)
    const head = encodeBlockHead(kind, packed, this.#crc)
    this.#crc = head.readUInt32LE()
    await this.#file.write(Buffer.concat([head, packed])).catch((error: unknown) => {
      throw notWritten(this.#path, error)
    })
  }
}

function exists(path: string): KvError {
  return new KvError(
    'E_BACKUP',
    `${path} exists, and a backup never replaces a file.`,
    'Name another, or remove it first.',
  )
}

function notWritten(path: string, error: unknown): unknown {
  if (error instanceof KvError) return error
  const isFull = ['ENOSPC', 'EDQUOT', 'EFBIG'].includes(errnoCode(error))
  const hint = isFull
    ? 'Make room on that disk, or name a file on another.'
    : `Check that you can write to the folder ${dirname(path)}.`
  return new KvError('E_BACKUP', `${path} cannot be written: ${describeErrno(error)}. There is no backup.`, hint)
}
