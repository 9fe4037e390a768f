/**
 * Splits a log's records by bucket into temporary files, because the log mixes all buckets and memory holds only some.
 * Records are stored unchanged, back to back. A file can be read any number of times. Memory holds one write buffer per
 * file and one read buffer. Only complete groups arrive here, and buckets are independent, so only the order within a
 * file matters.
 *
 * The files can always be rebuilt from the log, so they are not synced, and `close` deletes them.
 */
import {mkdtemp, open, rm, unlink} from 'node:fs/promises'
import {tmpdir} from 'node:os'
import {join} from 'node:path'
import {assert} from '../../base/assert.ts'
import {BUCKET_COUNT, REBUILD_PARTITIONS} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {RecordCursor} from '../../record/codec.ts'
import {ContentIntents} from './transactions.ts'
import type {FileHandle} from 'node:fs/promises'

/** Bytes gathered before one write to a partition file; each file has such a buffer. */
const REBUILD_WRITE_BYTES = 128 * 1024
/** Bytes of such a file read at once; a larger record (one huge value) is read whole. */
const REBUILD_READ_BYTES = 1024 * 1024

const BUCKETS = BUCKET_COUNT / REBUILD_PARTITIONS

export function partitionOf(bucket: number): number {
  return Math.floor(bucket / BUCKETS)
}

/** First bucket of the partition, and the one after its last. */
export function bucketsOf(partition: number): {readonly from: number; readonly to: number} {
  return {from: partition * BUCKETS, to: (partition + 1) * BUCKETS}
}

interface Partition {
  file: FileHandle | null
  buffer: Buffer | null
  used: number
  /** Bytes in the file. */
  size: number
  records: number
}

export class PartitionFiles {
  readonly intents = new ContentIntents()
  readonly #folder: string
  readonly #partitions: Partition[] = Array.from({length: REBUILD_PARTITIONS}, () => ({
    ...{file: null, buffer: null, used: 0, size: 0, records: 0},
  }))
  /** Bytes that did not fit their partition's buffer, and wait for `flush`. */
  readonly #waiting: {readonly partition: number; readonly bytes: Buffer}[] = []

  private constructor(folder: string) {
    this.#folder = folder
  }

  /** Creates a temporary folder in `parent`, by default the system's. Errors: E_TEMP_FILE. */
  static async create(parent: string = tmpdir()): Promise<PartitionFiles> {
    try {
      return new PartitionFiles(await mkdtemp(join(parent, 'kv-rebuild-')))
    } catch (error) {
      throw unusable(parent, error)
    }
  }

  records(partition: number): number {
    return this.#partitions[partition]!.records
  }

  /** Takes one record, which is copied. When `isFull`, `flush` must be awaited before more is added. */
  add(bucket: number, buf: Buffer, off: number, end: number): void {
    const number = partitionOf(bucket)
    const partition = this.#partitions[number]!
    const size = end - off
    this.intents.take(bucket, buf, off, end)
    partition.records++
    partition.buffer ??= Buffer.allocUnsafeSlow(REBUILD_WRITE_BYTES)
    if (partition.used + size > REBUILD_WRITE_BYTES) {
      this.#waiting.push({partition: number, bytes: Buffer.from(partition.buffer.subarray(0, partition.used))})
      partition.used = 0
    }
    if (size > REBUILD_WRITE_BYTES) {
      this.#waiting.push({partition: number, bytes: Buffer.from(buf.subarray(off, end))})
      return
    }
    buf.copy(partition.buffer, partition.used, off, end)
    partition.used += size
  }

  get isFull(): boolean {
    return this.#waiting.length > 0
  }

  /** Writes what does not fit the buffers any more. Errors: E_TEMP_FILE. */
  async flush(): Promise<void> {
    for (const {partition, bytes} of this.#waiting) await this.#write(partition, bytes)
    this.#waiting.length = 0
  }

  /** Call this before `read`. More may be added afterwards. Errors: E_TEMP_FILE. */
  async seal(): Promise<void> {
    await this.flush()
    for (const [number, partition] of this.#partitions.entries()) {
      if (partition.buffer) await this.#write(number, partition.buffer.subarray(0, partition.used))
      partition.buffer = null
      partition.used = 0
    }
  }

  /** Unlinks the file at once, so that its space is freed however the process ends. */
  async #open(number: number): Promise<FileHandle> {
    const path = join(this.#folder, String(number))
    const file = await open(path, 'wx+')
    await unlink(path)
    return file
  }

  async #write(number: number, bytes: Buffer): Promise<void> {
    const partition = this.#partitions[number]!
    try {
      partition.file ??= await this.#open(number)
      for (let at = 0; at < bytes.length;) {
        at += (await partition.file.write(bytes, at, bytes.length - at, partition.size + at)).bytesWritten
      }
      partition.size += bytes.length
    } catch (error) {
      throw unusable(this.#folder, error)
    }
  }

  /** Calls `visit` with each record of the partition, in the order in which they were added. Errors: E_TEMP_FILE. */
  async read(number: number, visit: (record: RecordCursor) => void): Promise<void> {
    const {file, size} = this.#partitions[number]!
    if (file === null) return
    const cursor = new RecordCursor()
    let buf: Buffer = Buffer.allocUnsafeSlow(Math.min(size, REBUILD_READ_BYTES))
    let held = 0
    for (let at = 0; at < size || held > 0;) {
      if (held === buf.length) buf = grown(buf, held)
      const length = Math.min(buf.length - held, size - at)
      await this.#fill(file, buf, held, length, at)
      at += length
      held += length
      cursor.open(buf, 0, held)
      while (cursor.next()) visit(cursor)
      const {fault} = cursor
      assert(fault === null || (fault.code === 'cut' && at < size), 'records come back as they were written')
      const rest = fault === null ? held : fault.offset
      buf.copyWithin(0, rest, held)
      held -= rest
    }
  }

  async #fill(file: FileHandle, buf: Buffer, off: number, length: number, position: number): Promise<void> {
    for (let done = 0; done < length;) {
      const {bytesRead} = await file.read(buf, off + done, length - done, position + done).catch((error: unknown) => {
        throw unusable(this.#folder, error)
      })
      assert(bytesRead > 0, 'a file of ours does not become shorter')
      done += bytesRead
    }
  }

  /** Removes the files. Never throws. */
  async close(): Promise<void> {
    for (const partition of this.#partitions) {
      await partition.file?.close().catch(() => undefined)
      partition.file = partition.buffer = null
    }
    await rm(this.#folder, {recursive: true, force: true}).catch(() => undefined)
  }
}

/** A record that is larger than the buffer (a huge value) makes it grow. */
function grown(buf: Buffer, held: number): Buffer {
  const larger = Buffer.allocUnsafeSlow(buf.length * 2)
  buf.copy(larger, 0, 0, held)
  return larger
}

function unusable(folder: string, error: unknown): KvError {
  const words = error instanceof Error ? error.message : String(error)
  return new KvError(
    'E_TEMP_FILE',
    `Temporary files cannot be written in ${folder}: ${words}.`,
    'Name a folder with more room in the variable TMPDIR.',
  )
}
