/**
 * Files that survive a crash. A file is replaced in one step and never seen half-written:
 *
 *   <path>.tmp-<pid>  write ... write, fsync, close  ->  rename to <path>  ->  fsync of the folder
 *
 * A crash before the rename leaves the old file unchanged, and a temp file that the next writer removes. After the
 * rename the new file is complete. Failures are thrown as Node.js reports them (`errno`, `code`), because only the
 * caller knows what the file is for.
 */
import {constants} from 'node:fs'
import * as fsp from 'node:fs/promises'
import {basename, dirname, join, resolve} from 'node:path'
import {getSystemErrorMap} from 'node:util'
import {assert} from '../base/assert.ts'

/** The few calls that durable files need. Tests substitute an implementation that fails. */
export interface FileSystem {
  /** `flags`: those of open(2), as Node.js names them. */
  open(path: string, flags: string | number, mode?: number): Promise<OpenFile>
  rename(from: string, to: string): Promise<void>
  unlink(path: string): Promise<void>
  readdir(folder: string): Promise<string[]>
  /** Makes renames and removals in the folder durable. */
  syncFolder(folder: string): Promise<void>
}

export interface OpenFile {
  /** Appends to the file. May write fewer than all bytes, and returns how many it wrote. */
  write(bytes: Buffer): Promise<number>
  /** Reads up to `length` bytes at `position`; 0 at the end of the file. */
  read(target: Buffer, at: number, length: number, position: number): Promise<number>
  stat(): Promise<{readonly size: number; readonly isFile: boolean}>
  sync(): Promise<void>
  close(): Promise<void>
}

function openFile(handle: fsp.FileHandle): OpenFile {
  return {
    write: async (bytes) => (await handle.write(bytes)).bytesWritten,
    read: async (target, at, length, position) => (await handle.read(target, at, length, position)).bytesRead,
    async stat() {
      const stat = await handle.stat()
      return {size: stat.size, isFile: stat.isFile()}
    },
    sync: () => handle.sync(),
    close: () => handle.close(),
  }
}

export const nodeFileSystem: FileSystem = {
  open: async (path, flags, mode) => openFile(await fsp.open(path, flags, mode)),
  rename: (from, to) => fsp.rename(from, to),
  unlink: (path) => fsp.unlink(path),
  readdir: (folder) => fsp.readdir(folder),
  async syncFolder(folder) {
    await using handle = await fsp.open(folder, 'r')
    await handle.sync()
  },
}

/**
 * Creates a folder and its missing ancestors, and syncs the parent of each. Without that, a power cut can lose a new
 * folder and all its content. Returns true if the folder is new.
 */
export async function makeFolder(path: string, fs: Pick<FileSystem, 'syncFolder'> = nodeFileSystem): Promise<boolean> {
  const first = await fsp.mkdir(resolve(path), {recursive: true})
  if (first === undefined) return false
  for (let made = resolve(path); made.length >= first.length; made = dirname(made)) await fs.syncFolder(dirname(made))
  return true
}

/** The operating system's code of a failure ('ENOSPC'), or '' if it is not one. */
export function errnoCode(error: unknown): string {
  return error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : ''
}

/** A failure in words: 'no space left on device (ENOSPC)'. */
export function describeErrno(error: unknown): string {
  const errno = error instanceof Error && 'errno' in error ? error.errno : undefined
  const known = typeof errno === 'number' ? getSystemErrorMap().get(errno) : undefined
  if (known !== undefined) return `${known[1]} (${known[0]})`
  return error instanceof Error ? error.message : String(error)
}

/** Opens a file for reading. Not blocked by a pipe of that name; the caller asks `stat` whether it is a file. */
export function openToRead(path: string, fs: FileSystem): Promise<OpenFile> {
  return fs.open(path, constants.O_RDONLY | constants.O_NONBLOCK)
}

/** The target of a symlink, even if that file does not exist yet. Returns `path` itself if it is not a link. */
export async function linkTarget(path: string): Promise<string> {
  const link = await fsp.readlink(path).catch((error: unknown) => {
    if (['EINVAL', 'ENOENT'].includes(errnoCode(error))) return null
    throw error
  })
  return link === null ? path : linkTarget(resolve(await fsp.realpath(dirname(path)), link))
}

/** Resolves `path` through symlinks. Replacing the link itself would put the data in the wrong place. */
async function realTarget(path: string): Promise<string> {
  const real = await fsp.realpath(path).catch((error: unknown) => {
    if (errnoCode(error) === 'ENOENT') return null
    throw error
  })
  if (real === null) return linkTarget(path)
  if (!(await fsp.stat(real)).isFile()) throw new Error('it is not a file (a folder, a device?)')
  return real
}

export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return errnoCode(error) !== 'ESRCH'
  }
}

/** Temps that this process is writing. */
const ownTemps = new Set<string>()

/**
 * Removes the temp files that dead writers of `target` have left. This process's own pid counts as dead: the caller has
 * checked that it is not writing, so an earlier process had the same pid, as is usual in a container.
 */
async function removeStaleTemps(target: string, fs: FileSystem): Promise<void> {
  const folder = dirname(target)
  const prefix = `${basename(target)}.tmp-`
  for (const name of await fs.readdir(folder)) {
    const pid = name.slice(prefix.length)
    if (!name.startsWith(prefix) || !/^[1-9]\d{0,9}$/.test(pid)) continue
    if (Number(pid) !== process.pid && isAlive(Number(pid))) continue
    // A temp file that cannot be removed only wastes space.
    await fs.unlink(join(folder, name)).catch(() => undefined)
  }
}

/**
 * A file being written beside the one that it will replace. After a failure the temp is gone and the old file intact.
 */
export class DurableFile {
  /** Bytes written so far. */
  size = 0
  readonly #target: string
  readonly #temp: string
  readonly #fs: FileSystem
  readonly #file: OpenFile
  #isOpen = true
  #isRenamed = false

  private constructor(target: string, temp: string, fs: FileSystem, file: OpenFile) {
    this.#target = target
    this.#temp = temp
    this.#fs = fs
    this.#file = file
  }

  /**
   * Begins to replace `path`, which need not exist; its folder must. Removes temps of dead processes. One writer of a
   * path at a time in a process.
   */
  static async create(path: string, fs: FileSystem = nodeFileSystem): Promise<DurableFile> {
    const target = await realTarget(path)
    const temp = join(dirname(target), `${basename(target)}.tmp-${process.pid}`)
    assert(!ownTemps.has(temp), 'a file is replaced by one writer at a time')
    ownTemps.add(temp)
    try {
      await removeStaleTemps(target, fs)
      return new DurableFile(target, temp, fs, await fs.open(temp, 'wx', 0o600))
    } catch (error) {
      ownTemps.delete(temp)
      throw error
    }
  }

  /** Appends all of `bytes`; they must not change until it resolves. */
  async write(bytes: Buffer): Promise<void> {
    await this.#orAbort(async () => {
      for (let done = 0; done < bytes.length;) {
        this.#checkOpen()
        const written = await this.#file.write(done === 0 ? bytes : bytes.subarray(done))
        if (written === 0) throw new Error('the disk takes no more bytes')
        done += written
      }
      this.size += bytes.length
    })
  }

  /** Makes the file durable and puts it in the place of the old one. */
  commit(): Promise<void> {
    return this.#commit(() => this.#fs.rename(this.#temp, this.#target))
  }

  /** As `commit`, after `check` has accepted the durable file; but it fails with EEXIST instead of replacing one. */
  commitNew(check: (temp: string) => Promise<void>): Promise<void> {
    return this.#commit(async () => {
      await check(this.#temp)
      try {
        await fsp.link(this.#temp, this.#target)
      } catch (error) {
        // Some file systems have no hard links.
        if (errnoCode(error) === 'EEXIST' || (await fsp.lstat(this.#target).catch(() => null))) throw error
        return this.#fs.rename(this.#temp, this.#target)
      }
      await this.#fs.unlink(this.#temp)
    })
  }

  async #commit(giveName: () => Promise<void>): Promise<void> {
    await this.#orAbort(async () => {
      this.#checkOpen()
      // A failed fsync is final: the kernel may have dropped the pages and would report success the next time.
      await this.#file.sync()
      this.#checkOpen()
      this.#isOpen = false
      await this.#file.close()
      await giveName()
      this.#isRenamed = true
      ownTemps.delete(this.#temp)
      await this.#fs.syncFolder(dirname(this.#target))
    })
  }

  /** True once the new file has taken the old one's place, even if making that durable then failed. */
  get isReplaced(): boolean {
    return this.#isRenamed
  }

  /**
   * Gives up and removes the temp file; a call in progress then fails. Has no effect after `commit`. Never throws: a
   * temp file that cannot be removed is left for the next writer.
   */
  async abort(): Promise<void> {
    if (this.#isOpen) {
      this.#isOpen = false
      await this.#file.close().catch(() => undefined)
    }
    if (this.#isRenamed || !ownTemps.has(this.#temp)) return
    await this.#fs.unlink(this.#temp).catch(() => undefined)
    ownTemps.delete(this.#temp)
  }

  #checkOpen(): void {
    assert(!this.#isRenamed, 'the file was committed')
    if (!this.#isOpen) throw new Error('it was given up')
  }

  async #orAbort(work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      await this.abort()
      throw error
    }
  }
}

/** Replaces a small file in one durable step. */
export async function replaceFile(path: string, bytes: Buffer, fs: FileSystem = nodeFileSystem): Promise<void> {
  const file = await DurableFile.create(path, fs)
  await file.write(bytes)
  await file.commit()
}

/**
 * Renames a file within one folder, in one durable step. A file with the new name is replaced. After a failure the file
 * has its old name, if the disk still allows renaming it back.
 */
export async function renameDurably(from: string, to: string, fs: FileSystem = nodeFileSystem): Promise<void> {
  assert(dirname(from) === dirname(to), 'a rename over folders needs both to be synced')
  await fs.rename(from, to)
  try {
    await fs.syncFolder(dirname(to))
  } catch (error) {
    await fs.rename(to, from).catch(() => undefined)
    throw error
  }
}
