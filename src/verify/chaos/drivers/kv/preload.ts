/**
 * Runs in each thread of a node that the tester started, before the node's own code (`--import`), and injects faults at
 * the tester's request. So the node needs no such switch, and nothing but Node.js is required. The tester communicates
 * through files in one folder (preload-control.ts):
 *
 *   slept       ms that the monotonic clock of this process has not counted, as if its machine had slept
 *   disk-full   while this file exists, the disk is full
 *   busy        while this file exists, the main thread computes and its event loop is blocked
 *   synced      written by the node: how much of each file is certainly on disk, for when the tester cuts the power
 *               (sync-notes.ts)
 */
import fs, {existsSync, fstatSync, readFileSync, rmSync} from 'node:fs'
import fsp, {open, type FileHandle} from 'node:fs/promises'
import {syncBuiltinESMExports} from 'node:module'
import {constants} from 'node:os'
import {join} from 'node:path'
import {isMainThread} from 'node:worker_threads'
import {yieldToTester} from './priorities.ts'
import {
  BUSY_FILE,
  DISK_FULL_FILE,
  PRELOAD_VARIABLE,
  SLEPT_FILE,
  SYNCED_FILE,
  THREAD_SYNCED_FILE,
} from './preload-control.ts'
import {SyncNotes} from './sync-notes.ts'

/**
 * A process that last read its clock within this time was not suspended in between. A running node reads it several
 * times as often.
 */
const AWAKE_MS = 200

const STDERR = 2
const BUSY_POLL_MS = 50
/** A node whose tester has died must see that, and stop. */
const BUSY_MS_MAX = 30_000

type Methods = Record<string, (...args: unknown[]) => Promise<unknown>>

const folder = process.env[PRELOAD_VARIABLE]
if (folder !== undefined) {
  if (isMainThread) yieldToTester()
  stopClock(join(folder, SLEPT_FILE))
  if (isMainThread) setInterval(() => stayBusy(join(folder, BUSY_FILE)), BUSY_POLL_MS).unref()
  const methods = await fileMethods()
  fillDisk(join(folder, DISK_FULL_FILE), methods)
  noteSyncs(new SyncNotes(join(folder, isMainThread ? SYNCED_FILE : THREAD_SYNCED_FILE)), methods)
  // Make named ESM imports of these functions see the replacements too.
  syncBuiltinESMExports()
}

/**
 * Subtracts the time slept from `performance.now`. Timers use another clock, which cannot be patched from here, so
 * those that fall due during a sleep fire on waking.
 */
function stopClock(file: string): void {
  const real = performance.now.bind(performance)
  let sleptMs = 0
  let lookedAt = Date.now()
  let latest = 0
  performance.now = () => {
    const wallMs = Date.now()
    if (wallMs - lookedAt > AWAKE_MS && existsSync(file)) sleptMs = Number(readFileSync(file, 'utf8'))
    lookedAt = wallMs
    latest = Math.max(latest, real() - sleptMs)
    return latest
  }
}

function stayBusy(file: string): void {
  const until = Date.now() + BUSY_MS_MAX
  while (existsSync(file)) if (Date.now() > until) rmSync(file, {force: true})
}

/** Returns the prototype of all file handles of node:fs/promises. */
async function fileMethods(): Promise<Methods> {
  const handle = await open(process.execPath, 'r')
  await handle.close()
  return Object.getPrototypeOf(handle) as Methods
}

/**
 * Makes writes to files fail while `file` exists. Files can still be opened, read and removed, as on a full disk.
 * Writes to stdout, stderr and sockets are not affected.
 */
function fillDisk(file: string, methods: Methods): void {
  for (const name of ['write', 'writev', 'writeFile', 'appendFile'] as const satisfies readonly (keyof FileHandle)[]) {
    const original = methods[name]!
    methods[name] = function (this: FileHandle, ...args) {
      return existsSync(file) ? Promise.reject(noSpace()) : original.apply(this, args)
    }
  }
  for (const name of ['writeSync', 'writevSync'] as const) {
    const original = fs[name] as (fd: number, ...args: unknown[]) => number
    const ifRoom: typeof original = (fd, ...args) => {
      if (fd > STDERR && existsSync(file) && fstatSync(fd).isFile()) throw noSpace()
      return original(fd, ...args)
    }
    Object.assign(fs, {[name]: ifRoom})
  }
  const {statfs} = fsp
  const statfsOfFull = async (path: string): Promise<unknown> =>
    Object.assign(await statfs(path), existsSync(file) && {bavail: 0, bfree: 0})
  Object.assign(fsp, {statfs: statfsOfFull})
}

function noSpace(): Error {
  const facts = {code: 'ENOSPC', errno: -constants.errno.ENOSPC, syscall: 'write'}
  return Object.assign(new Error('ENOSPC: no space left on device, write'), facts)
}

/**
 * Notes each sync before the node sees it complete, because the node may then acknowledge the data. Bytes written
 * during the sync do not count as synced.
 */
function noteSyncs(notes: SyncNotes, methods: Methods): void {
  for (const name of ['sync', 'datasync'] as const satisfies readonly (keyof FileHandle)[]) {
    const original = methods[name]!
    methods[name] = async function (this: FileHandle) {
      const stat = fstatSync(this.fd, {bigint: true})
      await original.apply(this)
      if (stat.isFile()) notes.note(stat.ino, stat.size)
    }
  }
  const {fdatasyncSync} = fs
  const noted: typeof fdatasyncSync = (fd) => {
    const stat = fstatSync(fd, {bigint: true})
    fdatasyncSync(fd)
    notes.note(stat.ino, stat.size)
  }
  Object.assign(fs, {fdatasyncSync: noted})
}
