/**
 * The tester's side of preload.ts. It controls one process' clock, thread and disk, and reads its notes on synced
 * files.
 */
import {mkdirSync, renameSync, rmSync, writeFileSync} from 'node:fs'
import {join, resolve} from 'node:path'
import {losePower, sizesIn} from './power-loss.ts'
import {readSynced, writeSynced} from './sync-notes.ts'
import type {Prng} from '../../../../base/prng.ts'

/** The environment variable that gives the process its control folder. */
export const PRELOAD_VARIABLE = 'KV_CHAOS_PRELOAD'
export const SLEPT_FILE = 'slept'
export const DISK_FULL_FILE = 'disk-full'
export const BUSY_FILE = 'busy'
/** The sync notes of the process's main thread, and of its sync thread (disk/quick-sync.ts). */
export const SYNCED_FILE = 'synced'
export const THREAD_SYNCED_FILE = 'synced-by-thread'

export class PreloadControl {
  readonly #folder: string
  #sleptMs = 0

  /** `folder` is the control folder, which no other place shares. */
  constructor(folder: string) {
    this.#folder = folder
  }

  /**
   * Clears all faults for the next process. Returns its environment, and the arguments that go before the program on
   * node's command line. Errors: those of the disk.
   */
  forProcess(): {readonly args: readonly string[]; readonly env: Readonly<Record<string, string>>} {
    mkdirSync(this.#folder, {recursive: true})
    for (const name of [SLEPT_FILE, DISK_FULL_FILE, BUSY_FILE]) rmSync(join(this.#folder, name), {force: true})
    this.#sleptMs = 0
    const file = import.meta.url.endsWith('.ts') ? './preload.ts' : './preload.js'
    const url = new URL(file, import.meta.url)
    return {args: ['--import', url.href], env: {[PRELOAD_VARIABLE]: resolve(this.#folder)}}
  }

  /** Hides `ms` from the process's monotonic clock. Call this while the process is suspended. */
  slept(ms: number): void {
    this.#sleptMs += ms
    const path = join(this.#folder, SLEPT_FILE)
    writeFileSync(`${path}.part`, String(this.#sleptMs))
    renameSync(`${path}.part`, path)
  }

  /** While true, the process's writes to files fail with ENOSPC. */
  set isDiskFull(isFull: boolean) {
    this.#setFlag(DISK_FULL_FILE, isFull)
  }

  /** While true, the process's main thread computes and its event loop is blocked. */
  set isBusy(isBusy: boolean) {
    this.#setFlag(BUSY_FILE, isBusy)
  }

  #setFlag(name: string, isSet: boolean): void {
    const path = join(this.#folder, name)
    if (isSet) writeFileSync(path, '')
    else rmSync(path, {force: true})
  }

  /**
   * Applies `losePower` (power-loss.ts) to `dataDir`, and returns the number of unsynced bytes. The process must be
   * dead.
   */
  losePower(dataDir: string, prng: Prng | null): number {
    const [path, ofThread] = [SYNCED_FILE, THREAD_SYNCED_FILE].map((name) => join(this.#folder, name)) as [
      string,
      string,
    ]
    const {unsynced, left} = losePower(dataDir, readSynced(path, ofThread), prng)
    writeSynced(path, left)
    rmSync(ofThread, {force: true})
    return unsynced
  }

  /** Marks everything in `dataDir` as synced. */
  noteSynced(dataDir: string): void {
    mkdirSync(this.#folder, {recursive: true})
    this.forgetFiles()
    writeSynced(join(this.#folder, SYNCED_FILE), sizesIn(dataDir))
  }

  /** Deletes the sync notes. Call this when the data dir is wiped, because the notes would be wrong for new files. */
  forgetFiles(): void {
    for (const name of [SYNCED_FILE, THREAD_SYNCED_FILE]) rmSync(join(this.#folder, name), {force: true})
  }
}
