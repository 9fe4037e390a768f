/**
 * A lock that keeps a second process out of a folder.
 *
 *   <name>/<pid>-<start>-<random>   the owner. <start> is the process's start time, so that a reused pid is not
 *                                   mistaken for the owner. The file names the pid's scope (boot, pid namespace, host).
 *                                   Its time is renewed every second.
 *
 * The lock is a folder, for two reasons. Renaming a folder over another succeeds only if that one is empty or missing,
 * so exactly one of several starters wins. And a crashed owner's entry can be removed by its name, so a slow starter
 * cannot remove the lock that a faster one has already taken over.
 *
 * A process in the owner's pid scope asks the system whether the owner is alive, and need not wait. In another
 * container or on another machine the pid means nothing. There the process watches the lock, and takes it over if it is
 * not renewed for a while. An owner that was paused for that long finds out before it writes again (`confirm`), or
 * within a second (`lost`). Renewing only the time works on a full disk too.
 *
 * Locks of older versions are not renewed and name no scope. They are judged by their pid, as those versions do.
 */
import {randomBytes} from 'node:crypto'
import {mkdir, readdir, readFile, readlink, rename, rm, rmdir, stat, unlink, utimes, writeFile} from 'node:fs/promises'
import {hostname} from 'node:os'
import {join} from 'node:path'
import {setTimeout as sleep} from 'node:timers/promises'
import {assert} from '../base/assert.ts'
import {errnoCode} from './durable-file.ts'

const LOCK_TRIES = 5
const RENEW_MS = 1_000
/** A lock from another pid scope that is not renewed for this long counts as abandoned. */
const SILENT_MS = 10_000
/**
 * A lock that already looks abandoned is still watched for this long, because the clocks of two machines differ. Its
 * owner may have renewed it a moment ago, so the watch must outlast SURE_MS.
 */
const WATCH_MS = 6_000
const POLL_MS = 100
/** An owner that has not renewed its lock for this long confirms that it still holds it before it writes. */
const SURE_MS = 5_000

assert(
  RENEW_MS < SURE_MS && SURE_MS < WATCH_MS && WATCH_MS < SILENT_MS,
  'an owner stops writing before another process takes its lock over',
)

export interface FolderLock {
  /**
   * Resolves if this process certainly still holds the lock. Await it before each write that must not conflict with
   * another process. Errors: FolderLost.
   */
  confirm(): Promise<void>
  /** The synchronous form of `confirm`. If it returns false, await `confirm`. */
  isSure(): boolean
  /** Releases the lock. Later calls do nothing. */
  release(): Promise<void>
}

export interface LockNotices {
  /** Another process has taken the lock, because this one did not renew it in time. Nothing more may be written. */
  readonly lost?: (error: FolderLost) => void
  /** Receives messages for the operator about a lock from another container or machine. */
  readonly note?: (words: string) => void
}

/** This process held the lock, and has lost it. */
export class FolderLost extends Error {
  override readonly name = 'FolderLost'

  constructor(path: string) {
    super(
      `another process took ${path} over while this one was paused or its disk hung: it must not write there any more (or its lock was removed)`,
    )
  }
}

/** Another process holds the lock. */
export class FolderInUse extends Error {
  override readonly name = 'FolderInUse'
  /** The owner's pid. Null if the lock passed from one starting process to the next during all attempts. */
  readonly pid: number | null
  /** The owner's host, if its process is not visible from here. Otherwise ''. */
  readonly host: string

  constructor(path: string, pid: number | null, host = '') {
    super(pid === null ? `${path} is wanted by several processes that are starting` : `${path} is in use by pid ${pid}`)
    this.pid = pid
    this.host = host
  }

  /** Describes the owner, for messages. */
  get owner(): string {
    return this.host === '' ? `pid ${this.pid}` : `pid ${this.pid} on ${this.host}, in another container or machine`
  }
}

/** Takes the lock `name` of the folder, which must exist. Errors: FolderInUse, those of the file system. */
export async function lockFolder(path: string, name: string, notices: LockNotices = {}): Promise<FolderLock> {
  const target = join(path, name)
  const entry = `${process.pid}-${(await statOf(process.pid)).startedAt}-${randomBytes(6).toString('hex')}`
  const mine = `${target}.${entry}`
  await mkdir(mine)
  try {
    await writeFile(join(mine, entry), JSON.stringify(await here()))
    await take(path, mine, target, notices)
    await removeLeftovers(path, name)
  } finally {
    // The folder no longer exists if it was renamed to become the lock.
    await rm(mine, {recursive: true, force: true})
  }
  return new HeldLock(path, target, entry, notices)
}

class HeldLock implements FolderLock {
  readonly #path: string
  readonly #target: string
  readonly #entry: string
  readonly #notices: LockNotices
  readonly #timer: NodeJS.Timeout
  #renewedAt = performance.now()
  #renewing: Promise<void> | null = null
  #lost: FolderLost | null = null
  #isHeld = true

  constructor(path: string, target: string, entry: string, notices: LockNotices) {
    this.#path = path
    this.#target = target
    this.#entry = entry
    this.#notices = notices
    this.#timer = setInterval(() => void this.#renew(), RENEW_MS).unref()
  }

  isSure(): boolean {
    return this.#isHeld && this.#lost === null && performance.now() - this.#renewedAt <= SURE_MS
  }

  async confirm(): Promise<void> {
    if (this.#isHeld && performance.now() - this.#renewedAt > SURE_MS) await this.#renew()
    if (this.#lost) throw this.#lost
  }

  async release(): Promise<void> {
    if (!this.#isHeld) return
    this.#isHeld = false
    clearInterval(this.#timer)
    await this.#renewing
    await unlock(this.#target, this.#entry)
  }

  #renew(): Promise<void> {
    this.#renewing ??= this.#touch().finally(() => (this.#renewing = null))
    return this.#renewing
  }

  async #touch(): Promise<void> {
    const began = performance.now()
    try {
      const now = new Date()
      await utimes(join(this.#target, this.#entry), now, now)
      this.#renewedAt = began
    } catch (error) {
      // Only ENOENT means that the lock is lost. Any other failure is a disk error.
      if (errnoCode(error) !== 'ENOENT' || !this.#isHeld || this.#lost) return
      clearInterval(this.#timer)
      this.#lost = new FolderLost(this.#path)
      this.#notices.lost?.(this.#lost)
    }
  }
}

async function take(path: string, mine: string, target: string, notices: LockNotices): Promise<void> {
  for (let attempt = 0; attempt < LOCK_TRIES; attempt++) {
    if (await tryRename(mine, target)) return
    for (const owner of await readdir(target).catch(() => [])) {
      const file = join(target, owner)
      const host = await foreignHost(file)
      if (host === null ? await isAlive(owner) : await isRenewed(file, host, notices))
        throw new FolderInUse(path, pidOf(owner), host ?? '')
      // Left over from a crash.
      await unlink(file).catch(() => undefined)
    }
  }
  throw new FolderInUse(path, null)
}

/** The scope in which a pid is meaningful: one boot and one pid namespace. */
interface Place {
  readonly boot: string
  readonly pids: string
  readonly host: string
}

async function here(): Promise<Place> {
  const boot = await readFile('/proc/sys/kernel/random/boot_id', 'utf8').catch(() => '')
  return {boot: boot.trim(), pids: await readlink('/proc/self/ns/pid').catch(() => ''), host: hostname()}
}

/** The host of a lock's owner, if it runs in another pid scope. Null if it runs in this one, or the lock names none. */
async function foreignHost(file: string): Promise<string | null> {
  const text = await readFile(file, 'utf8').catch(() => '')
  const [, boot, pids, host] = /^{"boot":"([^"]*)","pids":"([^"]*)","host":"([^"]*)"}$/.exec(text) ?? []
  if (host === undefined) return null
  const own = await here()
  // On a system without these ids, compare the host name.
  const isHere = boot === own.boot && pids === own.pids && (boot !== '' || host === own.host)
  return isHere ? null : host || 'a host without a name'
}

/** Watches the lock until it is renewed, or was silent for long enough. */
async function isRenewed(file: string, host: string, {note}: LockNotices): Promise<boolean> {
  const first = await timeOf(file)
  if (first === null) return false
  const silentMs = Date.now() - first
  const watchMs = silentMs >= SILENT_MS ? WATCH_MS : SILENT_MS
  note?.(
    `its lock belongs to a process on ${host} that cannot be seen from here: watching for up to ${watchMs / 1000} s to see whether it is alive`,
  )
  for (const until = performance.now() + watchMs; performance.now() < until;) {
    await sleep(POLL_MS)
    const time = await timeOf(file)
    if (time === null) return false
    if (time !== first) return true
  }
  note?.(`that process did not renew its lock: it is taken over. If it was only paused, it will end when it notices`)
  return false
}

/** The file's mtime, or null if it is gone. Opens the file each time, or a network volume may answer from its cache. */
async function timeOf(file: string): Promise<number | null> {
  await readFile(file).catch(() => undefined)
  return stat(file).then(
    ({mtimeMs}) => mtimeMs,
    () => null,
  )
}

/** Removes the folders of processes that crashed before they got the lock. */
async function removeLeftovers(path: string, name: string): Promise<void> {
  for (const found of await readdir(path)) {
    const owner = found.slice(name.length + 1)
    if (!found.startsWith(`${name}.`) || (await isAlive(owner))) continue
    // Keep a folder from another pid scope: its process may be about to take the lock, and the folder does no harm.
    if ((await foreignHost(join(path, found, owner))) !== null) continue
    await rm(join(path, found), {recursive: true, force: true}).catch(() => undefined)
  }
}

async function unlock(target: string, entry: string): Promise<void> {
  await unlink(join(target, entry)).catch(() => undefined)
  // This fails if the next owner has already taken the lock.
  await rmdir(target).catch(() => undefined)
}

/** False if the lock has an owner, dead or alive. */
async function tryRename(from: string, to: string): Promise<boolean> {
  try {
    await rename(from, to)
    return true
  } catch (error) {
    if (['ENOTEMPTY', 'EEXIST'].includes(errnoCode(error))) return false
    throw error
  }
}

function pidOf(owner: string): number {
  return Number(/^[1-9][0-9]{0,9}(?=-)/.exec(owner)?.[0] ?? 0)
}

async function isAlive(owner: string): Promise<boolean> {
  const pid = pidOf(owner)
  // The entry is not in kv's format and names no owner, so it does not count.
  if (pid === 0) return false
  try {
    process.kill(pid, 0)
  } catch (error) {
    return errnoCode(error) === 'EPERM'
  }
  const startedAt = owner.split('-')[1] ?? ''
  const now = await statOf(pid)
  if (now.isDead) return false
  return startedAt === '' || now.startedAt === '' || now.startedAt === startedAt
}

interface ProcessStat {
  /** In clock ticks since boot; '' if the system does not provide it. */
  readonly startedAt: string
  /** True for a zombie: the process has ended, and its parent has not yet reaped it. */
  readonly isDead: boolean
}

/** Reads /proc/<pid>/stat. */
async function statOf(pid: number): Promise<ProcessStat> {
  try {
    const stat = await readFile(`/proc/${pid}/stat`, 'utf8')
    // The second field is the program's name in parentheses and may hold blanks.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
    return {startedAt: fields[19] ?? '', isDead: fields[0] === 'Z' || fields[0] === 'X'}
  } catch {
    return {startedAt: '', isDead: false}
  }
}
