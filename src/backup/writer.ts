/** Writes a backup (format.ts) to a file or a pipe (sink.ts). */
import {promisify} from 'node:util'
import {constants, zstdCompress} from 'node:zlib'
import {
  BLOCK_END,
  BLOCK_RECORDS,
  encodeBlockHead,
  encodeHeader,
  headerCrc,
  type BackupEnd,
  type BackupHeader,
} from './format.ts'
import type {BackupSink} from './sink.ts'

const compress = promisify(zstdCompress)
/** Level 1: the backup may share its machine with a node. */
const PACKING = {chunkSize: 256 * 1024, params: {[constants.ZSTD_c_compressionLevel]: 1}}
/** Records are gathered up to about this size before they are compressed. */
const BLOCK_BYTES = 2 * 1024 * 1024

export class BackupWriter {
  readonly #sink: BackupSink
  readonly #header: Buffer
  #crc: number
  readonly #gathered: Buffer[] = []
  #gatheredBytes = 0
  /** The bytes of all records, before compression. */
  recordBytes = 0
  /** The bytes of the backup so far. */
  fileBytes = 0

  /** The header is written with the first block. */
  constructor(sink: BackupSink, header: BackupHeader) {
    this.#sink = sink
    this.#header = encodeHeader(header)
    this.#crc = headerCrc(this.#header)
  }

  /** Buffers complete records, synchronously. `flush` writes them. */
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

  /** `onChecked` gets the bytes of records read back so far, and may throw. Errors: E_BACKUP. */
  async finish(end: BackupEnd, onChecked: (bytes: number) => void): Promise<void> {
    await this.flush(1)
    await this.#block(BLOCK_END, Buffer.from(JSON.stringify(end)))
    await this.#sink.finish(onChecked)
  }

  async #block(kind: number, bytes: Buffer): Promise<void> {
    const packed = await compress(bytes, PACKING)
    const head = encodeBlockHead(kind, packed, this.#crc)
    this.#crc = head.readUInt32LE()
    const block = Buffer.concat([...(this.fileBytes === 0 ? [this.#header] : []), head, packed])
    this.fileBytes += block.length
    await this.#sink.write(block)
  }
}
