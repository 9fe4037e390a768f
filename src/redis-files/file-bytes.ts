/**
 * The bytes of a file of Redis, which readers may go through more than once. A pipe, standard input and a gzipped file
 * are first copied into a temporary file, which is unlinked at once and so disappears with the process.
 */
import {closeSync, createReadStream, fstatSync, mkdtempDisposableSync, openSync, readSync, writeFileSync} from 'node:fs'
import {tmpdir} from 'node:os'
import {join} from 'node:path'
import {pipeline} from 'node:stream/promises'
import {createGunzip} from 'node:zlib'
import {describeErrno} from '../disk/durable-file.ts'
import {KvError} from '../errors.ts'
import type {ByteSource} from '../rdb/input.ts'

export const STDIN = '-'
const CHUNK_BYTES = 1024 * 1024

export function isGzip(head: Buffer): boolean {
  return head[0] === 0x1f && head[1] === 0x8b
}

export class FileBytes implements ByteSource {
  /** For messages. */
  readonly name: string
  readonly size: number
  readonly #fd: number

  private constructor(name: string, fd: number) {
    this.name = name
    this.#fd = fd
    this.size = fstatSync(fd).size
  }

  /** Errors: E_REDIS_FILE, E_TEMP_FILE, E_INTERRUPTED. */
  static async open(path: string, signal?: AbortSignal): Promise<FileBytes> {
    const name = path === STDIN ? 'Standard input' : path
    let fd = path === STDIN ? await spool(name, process.stdin, false, signal) : openFile(path)
    const copy = async (isPacked: boolean): Promise<number> => {
      const stream = createReadStream('', {fd, highWaterMark: CHUNK_BYTES, ...(isPacked && {start: 0})})
      return spool(name, stream, isPacked, signal)
    }
    if (!fstatSync(fd).isFile()) fd = await copy(false)
    if (isGzip(new FileBytes(name, fd).head(2))) fd = await copy(true)
    return new FileBytes(name, fd)
  }

  /** At most `count` bytes from `position` on. */
  head(count: number, position = 0): Buffer {
    const bytes = Buffer.allocUnsafe(Math.min(count, this.size - position))
    this.read(bytes, 0, bytes.length, position)
    return bytes
  }

  /** Errors: E_REDIS_FILE. */
  read(into: Buffer, off: number, length: number, position: number): void {
    try {
      for (let done = 0; done < length;) {
        const count = readSync(this.#fd, into, off + done, length - done, position + done)
        if (count === 0) throw new Error('it has become shorter')
        done += count
      }
    } catch (error) {
      throw unreadable(this.name, error)
    }
  }

  close(): void {
    closeSync(this.#fd)
  }
}

function unreadable(name: string, error: unknown): KvError {
  return new KvError('E_REDIS_FILE', `${name} cannot be read: ${describeErrno(error)}.`)
}

function openFile(path: string): number {
  try {
    return openSync(path, 'r')
  } catch (error) {
    throw unreadable(path, error)
  }
}

/** Runs `work`, which uses the temp directory, and turns its errors into E_TEMP_FILE. */
function inTemp<T>(work: () => T): T {
  try {
    return work()
  } catch (error) {
    const text = `A temporary copy cannot be written in ${tmpdir()}: ${describeErrno(error)}.`
    throw new KvError('E_TEMP_FILE', text, 'Name a folder with more room in the variable TMPDIR, or an unpacked file.')
  }
}

/** Copies `from` into a temporary file and closes `from`. Returns the descriptor of the copy. */
async function spool(
  name: string,
  from: NodeJS.ReadableStream,
  isPacked: boolean,
  signal?: AbortSignal,
): Promise<number> {
  const fd = inTemp(() => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'kv-import-'))
    return openSync(join(folder.path, 'copy'), 'wx+', 0o600)
  })
  const write = async (chunks: AsyncIterable<Buffer | string>): Promise<void> => {
    for await (const chunk of chunks) inTemp(() => writeFileSync(fd, chunk))
  }
  try {
    if (isPacked) await pipeline(from, createGunzip({chunkSize: CHUNK_BYTES}), write, {signal})
    else await pipeline(from, write, {signal})
    return fd
  } catch (error) {
    closeSync(fd)
    if (signal?.aborted) throw new KvError('E_INTERRUPTED', 'Interrupted; nothing was written.')
    if (error instanceof KvError) throw error
    if (!isPacked) throw unreadable(name, error)
    const text = `${name} is a truncated or damaged gzip file: ${(error as Error).message}.`
    throw new KvError('E_REDIS_FILE', text, 'Copy it again from where it was made.')
  }
}
