/** The segments of a folder, and the bytes of one of them, whether it is compressed or not. */
import {join} from 'node:path'
import {errnoCode, openToRead, type OpenFile} from '../../disk/durable-file.ts'
import {BLOCK_FOOT, readBlock, readTrailer, SKIPPABLE_HEAD_BYTES, TRAILER_BYTES, type Block} from './segment-format.ts'
import {Unpacker} from './unpacker.ts'
import type {LogFileSystem} from '../log-fs.ts'

export const PLAIN_SUFFIX = '.kvlog'
export const COMPRESSED_SUFFIX = '.kvlog.zst'
const NUMBER_DIGITS = 10
const NAME = /^(\d{10})\.kvlog(\.zst)?$/
const TEMP = /^\d{10}\.kvlog.*\.tmp-\d+$/

export interface SegmentName {
  readonly number: number
  /** Path. */
  readonly file: string
  readonly isCompressed: boolean
}

/** Name of the file of a segment, without its suffix: names sort by number. */
export function segmentStem(number: number): string {
  return String(number).padStart(NUMBER_DIGITS, '0')
}

/** Both files that a segment may be in. */
export function segmentFiles(dir: string, number: number): string[] {
  return [COMPRESSED_SUFFIX, PLAIN_SUFFIX].map((suffix) => join(dir, segmentStem(number) + suffix))
}

/**
 * Lists the segments in ascending order. If one exists in both forms, only the compressed file is listed, because it
 * was created atomically. The plain one may be older, in a copy of the folder that was updated later.
 */
export async function listSegments(dir: string, fs: LogFileSystem): Promise<SegmentName[]> {
  const byNumber = new Map<number, SegmentName>()
  for (const name of (await fs.readdir(dir)).sort()) {
    const match = NAME.exec(name)
    if (!match) continue
    const number = Number(match[1])
    byNumber.set(number, {number, file: join(dir, name), isCompressed: match[2] !== undefined})
  }
  return [...byNumber.values()]
}

/**
 * Lists the files that a crashed writer left: temporary files, and plain segments that also exist compressed. Only the
 * lock's holder may remove them.
 */
export async function listLeftovers(dir: string, fs: LogFileSystem): Promise<string[]> {
  const names = new Set(await fs.readdir(dir))
  const isTwin = (name: string): boolean => {
    const match = NAME.exec(name)
    return match !== null && match[2] === undefined && names.has(match[1]! + COMPRESSED_SUFFIX)
  }
  return [...names].filter((name) => TEMP.test(name) || isTwin(name)).map((name) => join(dir, name))
}

/** Opens a segment in its current form, for a reader without the lock. Null if it was removed since it was listed. */
export async function openListed(dir: string, name: SegmentName, fs: LogFileSystem): Promise<SegmentSource | null> {
  for (let now: SegmentName | undefined = name; now !== undefined;) {
    try {
      return await SegmentSource.open(now, fs)
    } catch (error) {
      if (errnoCode(error) !== 'ENOENT') throw error
    }
    now = (await listSegments(dir, fs)).find(({number}) => number === name.number)
  }
  return null
}

/** The bytes of a segment as they were before it was compressed. */
export class SegmentSource {
  readonly name: SegmentName
  /** Bytes of the file. */
  readonly bytes: number
  /** The FOOT, read from the end of the file. Null if the segment is not sealed, or the FOOT is damaged. */
  readonly foot: Block | null
  readonly #file: OpenFile
  /** Null: it is not compressed. */
  readonly #unpacker: Unpacker | null

  private constructor(name: SegmentName, file: OpenFile, bytes: number, foot: Block | null) {
    this.name = name
    this.bytes = bytes
    this.foot = foot
    this.#file = file
    const packedBytes = bytes - (foot === null ? 0 : SKIPPABLE_HEAD_BYTES + foot.end - foot.offset)
    this.#unpacker = name.isCompressed
      ? new Unpacker((offset, length) => readUpTo(file, offset, length), packedBytes, foot?.end ?? Infinity)
      : null
  }

  /** Errors: what the file system throws. */
  static async open(name: SegmentName, fs: LogFileSystem): Promise<SegmentSource> {
    const file = await openToRead(name.file, fs)
    try {
      const {size} = await file.stat()
      return new SegmentSource(name, file, size, await readFoot(name, file, size))
    } catch (error) {
      await file.close()
      throw error
    }
  }

  /**
   * Up to `length` bytes of the segment from `offset` on; fewer only at its end. They are put `into` that buffer if
   * they fit.
   */
  async read(offset: number, length: number, into?: Buffer): Promise<Buffer> {
    if (this.#unpacker !== null) return this.#unpacker.read(offset, length, into)
    const size = this.foot === null ? (await this.#file.stat()).size : this.bytes
    return readUpTo(this.#file, offset, Math.max(0, Math.min(length, size - offset)), into)
  }

  async close(): Promise<void> {
    await this.#unpacker?.close()
    await this.#file.close()
  }
}

async function readUpTo(file: OpenFile, offset: number, length: number, into?: Buffer): Promise<Buffer> {
  const buf = into && length <= into.length ? into : Buffer.allocUnsafeSlow(length)
  let done = 0
  while (done < length) {
    const got = await file.read(buf, done, length - done, offset + done)
    if (got === 0) break
    done += got
  }
  return buf.subarray(0, done)
}

async function readFoot(name: SegmentName, file: OpenFile, size: number): Promise<Block | null> {
  if (size < TRAILER_BYTES) return null
  const trailer = readTrailer(await readUpTo(file, size - TRAILER_BYTES, TRAILER_BYTES))
  if (trailer === null || trailer.bytes > size) return null
  if (!name.isCompressed && trailer.offset + trailer.bytes !== size) return null
  const verdict = readBlock(await readUpTo(file, size - trailer.bytes, trailer.bytes), 0, trailer.offset, name.number)
  return verdict.kind === 'ok' && verdict.block.kind === BLOCK_FOOT ? verdict.block : null
}
