/**
 * Compresses a sealed segment, a piece at a time.
 *
 *   <n>.kvlog  ->  temp, fsync, rename to <n>.kvlog.zst, fsync of the folder  ->  <n>.kvlog is removed
 *
 * A kill at any moment leaves the plain segment, the compressed one, or both. If both exist, the next writer removes
 * the plain one. A segment is one zstd frame, because Node's decoder silently stops after the first.
 */
import {finished} from 'node:stream/promises'
import {promisify} from 'node:util'
import {constants, createZstdCompress, zstdCompress} from 'node:zlib'
import {DurableFile} from '../../disk/durable-file.ts'
import {LOG_READ_BYTES} from '../limits.ts'
import {COMPRESSED_SUFFIX, PLAIN_SUFFIX, SegmentSource, type SegmentName} from '../segment/segment-files.ts'
import {skippableHead} from '../segment/segment-format.ts'
import type {LogFileSystem} from '../log-fs.ts'

const QUICK = {params: {[constants.ZSTD_c_compressionLevel]: 1}}
const OUTPUT_BYTES = 128 * 1024
const SAMPLES = 4
const SAMPLE_BYTES = 32 * 1024
/** A segment whose samples keep more than this share of their size is not worth the CPU time. */
const SAMPLE_SHARE_MAX = 0.8

const compress = promisify(zstdCompress)

export interface CompressOptions {
  readonly fs: LogFileSystem
  /** Uses zstd's quickest level, and leaves a segment alone that would hardly shrink. */
  readonly isThrifty: boolean
  /** Called after each piece. False: give up. */
  readonly goOn: () => Promise<boolean>
}

/** False: the segment stays as it is. Errors: the disk's. */
export async function compressSegment(dir: string, name: SegmentName, options: CompressOptions): Promise<boolean> {
  const {fs, isThrifty} = options
  const source = await SegmentSource.open(name, fs)
  try {
    // A segment without a FOOT is damaged, which its readers will report.
    if (source.foot === null || (isThrifty && !(await shrinks(source)))) return false
    const file = await DurableFile.create(name.file.slice(0, -PLAIN_SUFFIX.length) + COMPRESSED_SUFFIX, fs)
    try {
      if (!(await writeFrame(source, file, options))) return false
      const {offset, end} = source.foot
      await file.write(skippableHead(end - offset))
      await file.write(await source.read(offset, end - offset))
      await file.commit()
    } finally {
      await file.abort()
    }
  } finally {
    await source.close()
  }
  await fs.unlink(name.file)
  await fs.syncFolder(dir)
  return true
}

async function shrinks(source: SegmentSource): Promise<boolean> {
  const samples: Buffer[] = []
  for (let i = 0; i < SAMPLES; i++)
    samples.push(await source.read(Math.floor((source.bytes * (i + 0.5)) / SAMPLES), SAMPLE_BYTES))
  const plain = Buffer.concat(samples)
  return (await compress(plain, QUICK)).length <= SAMPLE_SHARE_MAX * plain.length
}

async function writeFrame(
  source: SegmentSource,
  file: DurableFile,
  {isThrifty, goOn}: CompressOptions,
): Promise<boolean> {
  const zstd = createZstdCompress({...(isThrifty && QUICK), chunkSize: OUTPUT_BYTES})
  const output: Buffer[] = []
  const ended = finished(zstd.on('data', (bytes: Buffer) => output.push(bytes)))
  const piece = Buffer.allocUnsafeSlow(Math.min(source.bytes, LOG_READ_BYTES))
  try {
    for (let at = 0; at < source.bytes; at += piece.length) {
      const bytes = await source.read(at, piece.length, piece)
      const isLast = at + piece.length >= source.bytes
      if (isLast) zstd.end(bytes)
      await (isLast ? ended : Promise.race([ended, new Promise((resolve) => zstd.write(bytes, resolve))]))
      for (const packed of output.splice(0)) await file.write(packed)
      if (!(await goOn())) return false
    }
    return true
  } finally {
    ended.catch(() => undefined)
    zstd.destroy()
  }
}
