/**
 * Simulates a power cut on the files of a dead node. Synced data stays (sync-notes.ts). Of the rest, any sectors may
 * have been written, or the file may not have grown yet.
 *
 *   synced |------------|
 *   before |------------|-----------|
 *   after  |------------|                  none of it
 *          |------------|-----|            it ends anywhere
 *          |------------|--00--0-0-|       some sectors were not written
 *
 * Renames and removals are kept, even if the folder was not synced.
 */
import {closeSync, ftruncateSync, lstatSync, openSync, readdirSync, readSync, writeSync} from 'node:fs'
import {join} from 'node:path'
import type {Prng} from '../../../../base/prng.ts'
import type {Synced} from './sync-notes.ts'

/** The unit that a disk writes atomically. */
const SECTOR_BYTES = 512

export interface Loss {
  /** The number of bytes that were not synced, whether or not they survived. */
  readonly unsynced: number
  /** The files' sizes after the power cut. All of that is now durable. */
  readonly left: Synced
}

/**
 * Damages the unsynced part of every file in the folder, as a power cut could. `prng` chooses what is lost. With null,
 * all unsynced data is lost. Errors: those of the disk.
 */
export function losePower(dir: string, synced: Synced, prng: Prng | null): Loss {
  let unsynced = 0
  for (const {path, ino, size} of filesIn(dir)) {
    const kept = synced.get(ino) ?? 0n
    if (size > kept) {
      unsynced += Number(size - kept)
      tear(path, Number(kept), Number(size), prng)
    }
  }
  return {unsynced, left: sizesIn(dir)}
}

export function sizesIn(dir: string): Synced {
  return new Map(filesIn(dir).map(({ino, size}) => [ino, size]))
}

function filesIn(dir: string): {readonly path: string; readonly ino: bigint; readonly size: bigint}[] {
  const files = readdirSync(dir, {recursive: true, withFileTypes: true}).filter((entry) => entry.isFile())
  return files.map(({parentPath, name}) => {
    const path = join(parentPath, name)
    const {ino, size} = lstatSync(path, {bigint: true})
    return {path, ino, size}
  })
}

function tear(path: string, synced: number, size: number, prng: Prng | null): void {
  const file = openSync(path, 'r+')
  try {
    if (prng === null) ftruncateSync(file, synced)
    else if (prng.below(2) === 0) ftruncateSync(file, synced + prng.below(size - synced))
    else dropSectors(file, synced, size, prng)
  } finally {
    closeSync(file)
  }
}

/** Zeroes random unsynced sectors, as if they had never been written. */
function dropSectors(file: number, synced: number, size: number, prng: Prng): void {
  const bytes = Buffer.alloc(size - synced)
  readSync(file, bytes, 0, bytes.length, synced)
  for (let from = synced; from < size;) {
    const end = Math.min(size, from - (from % SECTOR_BYTES) + SECTOR_BYTES)
    if (prng.below(2) === 0) bytes.fill(0, from - synced, end - synced)
    from = end
  }
  writeSync(file, bytes, 0, bytes.length, synced)
}
