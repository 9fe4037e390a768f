/**
 * Writes and reads savefiles. A new file is written beside the old one and replaces it atomically
 * (disk/durable-file.ts). A file is loaded only after all of it has been checked. format.ts describes the bytes, and
 * scan.ts validates them.
 *
 * Writing:  open -> append(frames) ... -> commit | abort
 * Loading:  verifySavefile(path), then readSavefile(path, apply), then markUsed(path); or the first two as
 *           loadSavefile.
 *
 * Every failure is a KvError E_SAVEFILE that names the file, what is wrong, at which byte, and what to do.
 */
import * as fsp from 'node:fs/promises'
import {dirname} from 'node:path'
import {setImmediate as nextTurn} from 'node:timers/promises'
import {crc32} from 'node:zlib'
import {assert, AssertionError} from '../base/assert.ts'
import {KV_VERSION} from '../constants.ts'
import {KvError} from '../errors.ts'
import {FRAME_HEAD_BYTES, FrameChain, readFrame, type Fault, type Frame} from '../record/codec.ts'
import {
  describeErrno,
  DurableFile,
  errnoCode,
  linkTarget,
  nodeFileSystem,
  openToRead,
  renameDurably,
  type FileSystem,
  type OpenFile,
} from '../disk/durable-file.ts'
import {
  encodeFooter,
  encodeHeader,
  SAVEFILE_FOOTER_BYTES,
  SAVEFILE_HEADER_BYTES,
  type SavefileHeader,
  type SavefileMeta,
} from './format.ts'
import {SavefileScanner, type SavefileSummary} from './scan.ts'

/** Bytes of a savefile gathered before one write to the disk. */
const SAVEFILE_WRITE_BYTES = 256 * 1024
/** Bytes of a savefile read at once; a larger batch (one huge value) is read whole. */
export const SAVEFILE_READ_BYTES = 1024 * 1024

export type {SavefileKind, SavefileMeta} from './format.ts'
export type {SavefileSummary} from './scan.ts'

/**
 * Called for each batch, in order. The bytes are valid until the call returns or resolves. `share` is the fraction of
 * the file that has been read.
 */
export type ApplyFrame = (buf: Buffer, frame: Frame, share: number) => void | Promise<void>

/** The source from which a savefile is read: a file, or a buffer in tests. */
export interface ByteSource {
  readonly size: number
  /** Reads up to `length` bytes at `position` into `target` at `at`; 0 at the end. */
  read(target: Buffer, at: number, length: number, position: number): Promise<number>
}

/** Suggests a fix, based on the operating system's error code. */
function hintFor(error: unknown, path: string): string {
  switch (errnoCode(error)) {
    case 'ENOSPC':
    case 'EDQUOT':
      return `free some room on the disk of ${dirname(path)}, then save again`
    case 'ENOENT':
    case 'ENOTDIR':
      return `make the folder first: mkdir -p ${dirname(path)}`
    case 'EACCES':
    case 'EPERM':
    case 'EROFS':
      return `the user that runs kv needs to read and write ${path} and its folder`
    default:
      return `check the disk of ${dirname(path)}, or name another file with --save-file`
  }
}

export class SavefileWriter {
  readonly path: string
  readonly #file: DurableFile
  readonly #meta: SavefileMeta
  readonly #headerCrc: number
  readonly #chain: FrameChain
  readonly #buffer: Buffer
  #buffered = 0
  #records = 0
  #batches = 0
  #isBusy = false
  #failure: KvError | null = null

  private constructor(path: string, file: DurableFile, meta: SavefileMeta, header: Buffer) {
    this.path = path
    this.#file = file
    this.#meta = meta
    this.#headerCrc = header.readUInt32LE(SAVEFILE_HEADER_BYTES - 4)
    this.#buffer = Buffer.allocUnsafeSlow(Math.max(SAVEFILE_WRITE_BYTES, header.length))
    this.#chain = new FrameChain(this.#headerCrc)
    this.#buffered = header.copy(this.#buffer)
  }

  /** Begins a savefile that will replace the one at `path`, if any; until `commit` that one stays as it is. */
  static async open(path: string, meta: SavefileMeta, fs: FileSystem = nodeFileSystem): Promise<SavefileWriter> {
    const header = encodeHeader(meta)
    try {
      return new SavefileWriter(path, await DurableFile.create(path, fs), meta, header)
    } catch (error) {
      throw new KvError(
        'E_SAVEFILE',
        `cannot write the savefile ${path}: ${describeErrno(error)}`,
        hintFor(error, path),
      )
    }
  }

  /** The crc that the next frame must name. Call `recordWriter.chain(savefile.previous)` once, at the start. */
  get previous(): number {
    const {previous} = this.#chain
    assert(previous !== null, 'the batches of a savefile are chained')
    return previous
  }

  /** Bytes appended so far, the header included. */
  get size(): number {
    return this.#file.size + this.#buffered
  }

  /**
   * Appends the result of `RecordWriter.frame()`: complete frames, chained from `previous`. The caller may reuse the
   * bytes once the call resolves. Each call must be awaited, which keeps memory bounded.
   */
  async append(frames: Buffer): Promise<void> {
    await this.#exclusive(async () => {
      await this.#accept(frames)
      if (this.#buffered + frames.length > this.#buffer.length) await this.#flush()
      if (frames.length >= this.#buffer.length) return this.#file.write(frames)
      this.#buffered += frames.copy(this.#buffer, this.#buffered)
    })
  }

  /**
   * Writes the footer, makes the file durable and replaces the old file. `keys`: the number of keys in the file.
   * `succeeds`: see `SavefileTotals`; 0 = none.
   */
  async commit(keys: number, succeeds = 0): Promise<SavefileSummary> {
    assert(!this.#chain.isGroupOpen, 'a savefile ends with a whole group')
    const totals = {records: this.#records, keys, batches: this.#batches, ...(succeeds !== 0 && {succeeds})}
    await this.#exclusive(async () => {
      if (this.#buffered + SAVEFILE_FOOTER_BYTES > this.#buffer.length) await this.#flush()
      this.#buffered += encodeFooter(totals, this.size, this.previous).copy(this.#buffer, this.#buffered)
      await this.#flush()
      await this.#file.commit()
    })
    return {...this.#meta, ...totals, kvVersion: KV_VERSION, crc: this.#headerCrc, bytes: this.size}
  }

  /** Gives up, even while a call is under way: the temp is removed, the old savefile stays. Never throws. */
  async abort(): Promise<void> {
    this.#failure ??= new KvError('E_SAVEFILE', `the savefile ${this.path} was given up`)
    await this.#file.abort()
  }

  /**
   * Keeps a frame that a reader would refuse from reaching the disk. Such a frame is a bug in kv, and is better found
   * while the data is still in memory.
   */
  async #accept(frames: Buffer): Promise<void> {
    for (let off = 0; off < frames.length;) {
      const verdict = readFrame(frames, off, frames.length, await longCrc(frames, off))
      assert(verdict.kind === 'ok', 'only whole frames are appended to a savefile')
      const fault = this.#chain.accept(verdict.frame)
      assert(fault === null, 'the frames of a savefile are chained, from its header on')
      this.#records += verdict.frame.count
      this.#batches++
      off = verdict.frame.end
    }
  }

  async #flush(): Promise<void> {
    await this.#file.write(this.#buffer.subarray(0, this.#buffered))
    this.#buffered = 0
  }

  /** Allows one operation at a time. The first failure ends the savefile, and all later calls throw it again. */
  async #exclusive(work: () => Promise<void>): Promise<void> {
    if (this.#failure !== null) throw this.#failure
    assert(!this.#isBusy, 'calls of a savefile writer are awaited one by one')
    this.#isBusy = true
    try {
      await work()
    } catch (error) {
      if (error instanceof AssertionError) throw error
      const state = this.#file.isReplaced
        ? 'the new savefile is in place, but might not survive a power cut'
        : 'a savefile that was there before is unchanged'
      const words = `cannot write the savefile ${this.path}: ${describeErrno(error)} after ${this.#file.size} bytes`
      this.#failure ??= new KvError('E_SAVEFILE', `${words}; ${state}`, hintFor(error, this.path))
      throw this.#failure
    } finally {
      this.#isBusy = false
    }
  }
}

/** Computes the CRC32 of a large frame's records, yielding to the event loop between pieces. Null for a small frame. */
async function longCrc(frames: Buffer, off: number): Promise<number | null> {
  if (frames.length - off <= SAVEFILE_READ_BYTES) return null
  const records = frames.subarray(off + FRAME_HEAD_BYTES, off + FRAME_HEAD_BYTES + frames.readUInt32LE(off + 4))
  if (records.length <= SAVEFILE_READ_BYTES) return null
  let crc = 0
  for (let at = 0; at < records.length; at += SAVEFILE_READ_BYTES) {
    crc = crc32(records.subarray(at, at + SAVEFILE_READ_BYTES), crc)
    await nextTurn()
  }
  return crc
}

/** Is there something to load at `path`? A missing file is no error. */
export async function savefileExists(path: string): Promise<boolean> {
  try {
    await fsp.stat(path)
    return true
  } catch (error) {
    if (errnoCode(error) === 'ENOENT') return false
    throw cannotRead(path, error)
  }
}

/**
 * Reads a savefile's header. Returns null if the file is missing or its header is damaged; loading reports the damage.
 */
export async function savefileHeader(path: string, fs: FileSystem = nodeFileSystem): Promise<SavefileHeader | null> {
  if (!(await savefileExists(path))) return null
  return withSource(path, fs, async (source) => {
    const scanner = new SavefileScanner(source.size)
    const buf = Buffer.alloc(Math.min(source.size, SAVEFILE_HEADER_BYTES))
    const step = scanner.step(buf, 0, await source.read(buf, 0, buf.length, 0))
    return step.kind === 'header' ? step.header : null
  })
}

/** Checks all of a savefile: every byte, every record, the totals. Throws KvError E_SAVEFILE if anything is wrong. */
export function verifySavefile(path: string, fs: FileSystem = nodeFileSystem): Promise<SavefileSummary> {
  return withSource(path, fs, (source) => scanOrThrow(path, source, null))
}

/**
 * Reads a savefile in bounded memory and gives each batch to `apply`, checked once more. It finds damage only when it
 * gets there, with a part already applied: verify first, unless a half-applied file does no harm.
 */
export function readSavefile(
  path: string,
  apply: ApplyFrame,
  fs: FileSystem = nodeFileSystem,
): Promise<SavefileSummary> {
  return withSource(path, fs, (source) => scanOrThrow(path, source, apply))
}

/**
 * Verifies the whole file and then reads it, through one file descriptor. So the verified data is applied even if the
 * file is renamed meanwhile.
 */
export function loadSavefile(
  path: string,
  apply: ApplyFrame,
  fs: FileSystem = nodeFileSystem,
): Promise<SavefileSummary> {
  return withSource(path, fs, async (source) => {
    await scanOrThrow(path, source, null)
    return scanOrThrow(path, source, apply)
  })
}

/**
 * Renames a loaded savefile to `<path>.used` in its own folder, replacing an older one, and returns that name. A later
 * crash then cannot bring its data back.
 */
export async function markUsed(path: string, fs: FileSystem = nodeFileSystem): Promise<string> {
  let used = `${path}.used`
  try {
    // Rename a symlink's target and keep the link, so that the next savefile goes to the same place.
    const file = await linkTarget(path)
    used = `${file}.used`
    await renameDurably(file, used, fs)
  } catch (error) {
    const words = `cannot rename the savefile ${path} to ${used}: ${describeErrno(error)}`
    const why = 'it was loaded and must not be loaded again, over newer data, by a later start'
    throw new KvError('E_SAVEFILE', `${words}; ${why}`, hintFor(error, path))
  }
  return used
}

function cannotRead(path: string, error: unknown): KvError {
  return new KvError('E_SAVEFILE', `cannot read the savefile ${path}: ${describeErrno(error)}`, hintFor(error, path))
}

async function withSource<T>(path: string, fs: FileSystem, work: (source: ByteSource) => Promise<T>): Promise<T> {
  let file: OpenFile
  try {
    file = await openToRead(path, fs)
  } catch (error) {
    if (errnoCode(error) !== 'ENOENT') throw cannotRead(path, error)
    throw new KvError('E_SAVEFILE', `there is no savefile ${path}`)
  }
  try {
    const stat = await file.stat().catch((error: unknown) => Promise.reject(cannotRead(path, error)))
    if (!stat.isFile) throw cannotRead(path, new Error('it is not a file (a folder, a device?)'))
    const read: ByteSource['read'] = (target, at, length, position) =>
      file.read(target, at, length, position).catch((error: unknown) => Promise.reject(cannotRead(path, error)))
    return await work({size: stat.size, read})
  } finally {
    await file.close().catch(() => undefined)
  }
}

async function scanOrThrow(path: string, source: ByteSource, apply: ApplyFrame | null): Promise<SavefileSummary> {
  const result = await scanSavefile(source, apply)
  if (!('words' in result)) return result
  const hint =
    result.code === 'version'
      ? 'start that version of kv with it, or move the file away to start empty'
      : result.code === 'foreign'
        ? 'name a file that kv has written'
        : `put a good copy in its place, or start empty: mv ${path} ${path}.damaged`
  throw new KvError('E_SAVEFILE', `savefile ${path} is refused, byte ${result.offset}: ${result.words}`, hint)
}

/** Runs the scanner over a source in bounded memory. The single buffer grows only for a batch that needs it. */
export async function scanSavefile(source: ByteSource, apply: ApplyFrame | null): Promise<SavefileSummary | Fault> {
  const scanner = new SavefileScanner(source.size)
  let buf = Buffer.allocUnsafe(Math.min(source.size, SAVEFILE_READ_BYTES))
  let start = 0
  let end = 0
  for (;;) {
    const {offset} = scanner
    const step = scanner.step(buf, start, end)
    if (step.kind === 'done') return step.summary
    if (step.kind === 'bad') return step.fault
    if (step.kind === 'batch' && apply !== null) await apply(buf, step.frame, scanner.offset / source.size)
    if (step.kind !== 'need') {
      start += scanner.offset - offset
      continue
    }
    const capacity = Math.min(source.size - scanner.offset, Math.max(SAVEFILE_READ_BYTES, step.bytes))
    const next = capacity > buf.length ? Buffer.allocUnsafe(capacity) : buf
    buf.copy(next, 0, start, end)
    end -= start
    start = 0
    buf = next
    while (end < step.bytes) {
      const length = Math.min(buf.length - end, source.size - scanner.offset - end)
      const read = await source.read(buf, end, length, scanner.offset + end)
      if (read === 0) return {code: 'cut', offset: scanner.offset + end, words: 'it became shorter while it was read'}
      end += read
    }
  }
}
