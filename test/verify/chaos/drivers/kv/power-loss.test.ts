/** What a power cut leaves of files: all that was synced, and of the rest whatever a disk may have written. */
import {mkdirSync, readFileSync, rmSync, statSync, writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {Prng} from '../../../../../src/base/prng.ts'
import {losePower} from '../../../../../src/verify/chaos/drivers/kv/power-loss.ts'
import {readSynced, SyncNotes, writeSynced} from '../../../../../src/verify/chaos/drivers/kv/sync-notes.ts'
import {tempDir} from '../../../../support/temp.ts'

const SECTOR_BYTES = 512
const SYNCED = 700
const SIZE = 5_000

function inodeOf(path: string): bigint {
  return statSync(path, {bigint: true}).ino
}

test('synced bytes stay, and each possible fate of the others occurs', () => {
  const {path: dir} = tempDir('power')
  const file = join(dir, 'sub', 'file')
  const whole = join(dir, 'whole')
  mkdirSync(join(dir, 'sub'))
  const bytes = Buffer.alloc(SIZE, 'x')
  writeFileSync(whole, bytes)
  const ends = new Set<string>()
  for (let seed = 1; seed <= 40; seed++) {
    writeFileSync(file, bytes)
    const synced = new Map([
      [inodeOf(file), BigInt(SYNCED)],
      [inodeOf(whole), BigInt(SIZE)],
    ])
    const {left, unsynced} = losePower(dir, synced, seed % 4 === 0 ? null : new Prng(seed))
    expect(unsynced).toBe(SIZE - SYNCED)
    const found = readFileSync(file)
    expect(found.subarray(0, SYNCED)).toEqual(bytes.subarray(0, SYNCED))
    expect(left.get(inodeOf(file))).toBe(BigInt(found.length))
    expect(readFileSync(whole)).toEqual(bytes)
    if (found.length < SIZE) ends.add(found.length === SYNCED ? 'nothing more' : 'cut')
    for (let from = 2 * SECTOR_BYTES; from < found.length; from += SECTOR_BYTES) {
      const sector = found.subarray(from, from + SECTOR_BYTES)
      expect(new Set(sector).size).toBe(1)
      if (sector[0] === 0) ends.add('holes')
    }
  }
  expect([...ends].sort()).toEqual(['cut', 'holes', 'nothing more'])
})

test('a file of which no sync is known may lose everything', () => {
  const {path: dir} = tempDir('power')
  const file = join(dir, 'file')
  writeFileSync(file, 'never synced')
  expect(losePower(dir, new Map(), null).unsynced).toBe(12)
  expect(statSync(file).size).toBe(0)
})

test('a process goes on with the notes of the one before it, and the last note of a file counts', () => {
  const path = join(tempDir('notes').path, 'synced')
  expect(readSynced(path).size).toBe(0)
  const first = new SyncNotes(path)
  first.note(7n, 100n)
  first.note(2n ** 60n, 5n)
  first.note(7n, 300n)
  const second = new SyncNotes(path)
  second.note(9n, 1n)
  second.note(7n, 200n)
  const all = [
    [7n, 200n],
    [2n ** 60n, 5n],
    [9n, 1n],
  ] as const
  expect([...readSynced(path)]).toEqual(all)
  rmSync(path)
  writeSynced(path, new Map(all))
  expect([...readSynced(path)]).toEqual(all)
})
