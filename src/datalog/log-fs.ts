/**
 * The file system calls that a data log needs. Tests replace them with ones that fail, lose data or end the process.
 */
import {writeSync, writevSync} from 'node:fs'
import * as fsp from 'node:fs/promises'
import {nodeFileSystem, type FileSystem, makeFolder} from '../disk/durable-file.ts'
import {QuickSync} from '../disk/quick-sync.ts'
import {lockFolder, type FolderLock, type LockNotices} from '../disk/folder-lock.ts'
import {LOG_READ_BYTES} from './limits.ts'

/** Shared by all logs of this process. */
const quickSync = new QuickSync()

/** The lock's name in a log's folder. A node that uses the same folder as its data dir takes a separate lock. */
const LOCK = 'log-lock'

/** The open segment. */
export interface SegmentFile {
  /** Appends all of the bytes, in order; they must not change until it resolves. */
  append(buffers: readonly Uint8Array[]): Promise<void>
  /** Like `append`, but synchronous. */
  appendNow(buffers: readonly Uint8Array[]): void
  /** fdatasync(2). */
  sync(): Promise<void>
  /** Like `sync`, but blocks and returns null if the sync is quick. Errors: the disk's. */
  syncNow(): Promise<void> | null
  close(): Promise<void>
}

export interface LogFileSystem extends FileSystem {
  /** Makes a folder that survives a crash, if it is not there. */
  makeFolder(path: string): Promise<void>
  openSegment(path: string): Promise<SegmentFile>
  /**
   * Truncates a file to `bytes` if it is longer, and makes all of it durable. The bytes from `durable` on are written
   * again: if their sync failed in an earlier process, the kernel considers them written and would not retry.
   */
  settle(path: string, bytes: number, durable: number): Promise<void>
  /** Keeps other writers out. Errors: FolderInUse. */
  lock(dir: string, notices?: LockNotices): Promise<FolderLock>
}

export const nodeLogFileSystem: LogFileSystem = {
  ...nodeFileSystem,
  async makeFolder(path) {
    await makeFolder(path)
  },
  async openSegment(path) {
    const handle = await fsp.open(path, 'a')
    return {
      append: (buffers) => appendAll(handle, buffers),
      appendNow: (buffers) => appendAllNow(handle.fd, buffers),
      sync: () => handle.datasync(),
      syncNow: () => (quickSync.isReady ? quickSync.sync(handle.fd) : handle.datasync()),
      close: () => handle.close(),
    }
  },
  async settle(path, bytes, durable) {
    const handle = await fsp.open(path, 'r+')
    try {
      if ((await handle.stat()).size > bytes) await handle.truncate(bytes)
      await rewrite(handle, durable, bytes)
      await handle.sync()
    } finally {
      await handle.close()
    }
  },
  lock: (dir, notices) => lockFolder(dir, LOCK, notices),
}

/** Reads a range of the file and writes it back in place. */
async function rewrite(handle: fsp.FileHandle, from: number, to: number): Promise<void> {
  const buf = Buffer.allocUnsafe(Math.min(LOG_READ_BYTES, to - from))
  for (let at = from; at < to;) {
    const {bytesRead} = await handle.read(buf, 0, Math.min(buf.length, to - at), at)
    if (bytesRead === 0) throw new Error('the file became shorter')
    for (let done = 0; done < bytesRead;) {
      done += (await handle.write(buf, done, bytesRead - done, at + done)).bytesWritten
    }
    at += bytesRead
  }
}

/** writev(2) until all is written: it may take less than it is given. */
async function appendAll(handle: fsp.FileHandle, buffers: readonly Uint8Array[]): Promise<void> {
  for (let rest = buffers; rest.length > 0;) rest = restOf(rest, (await handle.writev(rest)).bytesWritten)
}

function appendAllNow(fd: number, buffers: readonly Uint8Array[]): void {
  for (let rest = buffers; rest.length > 0;)
    rest = restOf(rest, rest.length === 1 ? writeSync(fd, rest[0]!) : writevSync(fd, rest))
}

/** Returns the part of `buffers` that remains after `bytesWritten` bytes. */
function restOf(buffers: readonly Uint8Array[], bytesWritten: number): readonly Uint8Array[] {
  let over = bytesWritten
  const next = buffers.findIndex((buffer) => (over -= buffer.length) < 0)
  if (next < 0) return []
  if (bytesWritten === 0) throw new Error('the disk takes no more bytes')
  return [buffers[next]!.subarray(over + buffers[next]!.length), ...buffers.slice(next + 1)]
}
