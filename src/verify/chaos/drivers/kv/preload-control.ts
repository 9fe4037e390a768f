/**
 * The tester's side of preload.ts. It controls one process' clock, thread and disk, and reads its notes on synced
 * files.
 */
import {mkdirSync, renameSync, rmSync, writeFileSync} from 'node:fs'
import {join, resolve} from 'node:path'
import {losePower, sizesIn} from './power-loss.ts'
import {readSynced, writeSynced} from './sync-notes.ts'
import type {Prng} from '../../../../base/prng.ts'

/** Names the folder to the process. */
export const PRELOAD_VARIABLE = 'KV_CHAOS_PRELOAD'
export const SLEPT_FILE = 'slept'
export const DISK_FULL_FILE = 'disk-full'
export const BUSY_FILE = 'busy'
/** By the process's main thread, and by the one that syncs (disk/quick-sync.ts). */
export const SYNCED_FILE = 'synced'
export const THREAD_SYNCED_FILE = 'synced-by-thread'

export class PreloadControl {
  readonly #folder: string
  #sleptMs = 0

  /** `folder`: of this place alone. */
  constructor(folder: string) {
    this.#folder = folder
  }

  /**
   * For the next process: nothing ails it. What is to stand before the program on node's command line, and in the
   * environment. Errors: those of the disk.
   */
  forProcess(): {readonly args: readonly string[]; readonly env: Readonly<Record<string, string>>} {
    mkdirSync(this.#folder, {recursive: true})
    for (const name of [SLEPT_FILE, DISK_FULL_FILE, BUSY_FILE]) rmSync(join(this.#folder, name), {force: true})
    this.#sleptMs = 0
    const file = import.meta.url.endsWith('.ts') ? './preload.ts' : './preload.js'
    const url = new URL(file, import.meta.url)
    return {args: ['--import', url.href], env: {[PRELOAD_VARIABLE]: resolve(this.#folder)}}
  }

  /** To be called while the process is stopped: its monotonic clock did not count so much. */
  slept(ms: number): void {
    this.#sleptMs += ms
    const path = join(this.#folder, SLEPT_FILE)
    writeFileSync(`${path}.part`, String(this.#sleptMs))
    renameSync(`${path}.part`, path)
  }

  /** Nothing more fits on its disk, or everything does again. */
  set isDiskFull(isFull: boolean) {
    this.#setFlag(DISK_FULL_FILE, isFull)
  }

  /** Its main thread computes without a break, or turns again. */
  set isBusy(isBusy: boolean) {
    this.#setFlag(BUSY_FILE, isBusy)
  }

  #setFlag(name: string, isSet: boolean): void {
    const path = join(this.#folder, name)
    if (isSet) writeFileSync(path, '')
    else rmSync(path, {force: true})
  }

  /**
   * To be called when the process is dead, whose files are in `dataDir`: as `losePower` of power-loss.ts. Returns how
   * many bytes it had not synced.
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

  /** All that is in `dataDir` counts as synced. */
  noteSynced(dataDir: string): void {
    mkdirSync(this.#folder, {recursive: true})
    this.forgetFiles()
    writeSynced(join(this.#folder, SYNCED_FILE), sizesIn(dataDir))
  }

  /** All files are removed: what is noted of them is not true of others. */
  forgetFiles(): void {
    for (const name of [SYNCED_FILE, THREAD_SYNCED_FILE]) rmSync(join(this.#folder, name), {force: true})
  }
}
