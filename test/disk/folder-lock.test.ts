/**
 * One process at a time in a folder, also if the other runs where its pid means nothing here: in another container, or
 * on another machine.
 *
 * @module-tag release
 */
import {mkdirSync, readdirSync, readFileSync, rmSync, utimesSync, writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {describe, expect, onTestFinished, test, vi} from 'vitest'
import {FolderInUse, lockFolder, type FolderLost} from '../../src/disk/folder-lock.ts'
import {verifySavefile} from '../../src/savefile/savefile.ts'
import {makeFolder} from '../node/folder.ts'
import {connectTo, fill, liveNode} from '../node/live-node.ts'
import {waitFor} from '../support/wait.ts'

const ELSEWHERE = JSON.stringify({boot: 'another', pids: 'pid:[1]', host: 'box-7'})
const OWNER = '1-5-abc'

/** A folder with the lock of a process elsewhere, renewed so long ago; returns its file. */
function lockedElsewhere(folder: string, agoMs: number, place = ELSEWHERE): string {
  const file = join(folder, 'lock', OWNER)
  mkdirSync(join(folder, 'lock'))
  writeFileSync(file, place)
  const time = new Date(Date.now() - agoMs)
  utimesSync(file, time, time)
  return file
}

describe('the lock of a process that cannot be seen from here', () => {
  test('keeps others out as long as it is renewed, whatever its clock says', async () => {
    const folder = makeFolder()
    const file = lockedElsewhere(folder, 3_600_000)
    let renewals = 0
    const timer = setInterval(() => utimesSync(file, 1, ++renewals), 500)
    onTestFinished(() => clearInterval(timer))
    const error = await lockFolder(folder, 'lock').catch((caught: unknown) => caught)
    expect(error).toBeInstanceOf(FolderInUse)
    expect((error as FolderInUse).owner).toBe('pid 1 on box-7, in another container or machine')
    expect(readdirSync(join(folder, 'lock'))).toEqual([OWNER])
  })

  test.each([
    {what: 'long silent', agoMs: 60_000, fromMs: 5_900, toMs: 9_900},
    {what: 'renewed a moment ago', agoMs: 0, fromMs: 9_900, toMs: 20_000},
  ])('is taken over when it was $what, and that is said', {timeout: 30_000}, async ({agoMs, fromMs, toMs}) => {
    const folder = makeFolder()
    lockedElsewhere(folder, agoMs)
    const notes: string[] = []
    const began = performance.now()
    const lock = await lockFolder(folder, 'lock', {note: (words) => notes.push(words)})
    const tookMs = performance.now() - began
    expect(tookMs).toBeGreaterThan(fromMs)
    expect(tookMs).toBeLessThan(toMs)
    expect(notes.join()).toMatch(/box-7.*watching.*it is taken over/s)
    await lock.release()
    expect(readdirSync(folder)).toEqual([])
  })
})

test('a paused owner has stopped writing before a process whose clock is ahead takes over', async () => {
  const folder = makeFolder()
  lockedElsewhere(folder, 60_000)
  const began = performance.now()
  const lock = await lockFolder(folder, 'lock')
  const watchedMs = performance.now() - began
  // Now play the owner, which renewed its lock just before the watch began and was paused until the takeover.
  const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + watchedMs)
  const isSure = lock.isSure()
  clock.mockRestore()
  await lock.release()
  expect(isSure).toBe(false)
})

test('after a crash in the same place nobody waits', async () => {
  const folder = makeFolder()
  const own = await lockFolder(folder, 'lock')
  const place = readFileSync(join(folder, 'lock', readdirSync(join(folder, 'lock'))[0]!), 'utf8')
  await own.release()
  lockedElsewhere(folder, 0, place)
  const began = performance.now()
  await (await lockFolder(folder, 'lock')).release()
  expect(performance.now() - began).toBeLessThan(1_000)
})

test('a process that was paused until its lock was taken is told, and may not write any more', async () => {
  const folder = makeFolder()
  const lost: FolderLost[] = []
  const lock = await lockFolder(folder, 'lock', {lost: (error) => lost.push(error)})
  await lock.confirm()
  rmSync(join(folder, 'lock'), {recursive: true})
  const other = await lockFolder(folder, 'lock')
  await waitFor('it is told', () => lost.length === 1)
  await expect(lock.confirm()).rejects.toThrow(/took .* over while this one was paused/)
  await lock.release()
  // The other one's is still there.
  await expect(lockFolder(folder, 'lock')).rejects.toThrow(FolderInUse)
  await other.release()
})

test('a node that lost its data dir ends, and what it has in memory goes beside the savefile', async () => {
  const dataDir = makeFolder()
  const saveFile = join(dataDir, 'kv.save')
  const node = await liveNode({dataDir, saveFile})
  await fill(await connectTo(node), 100)
  rmSync(join(dataDir, 'lock'), {recursive: true})
  const other = await lockFolder(dataDir, 'lock')
  const {exitCode, reason} = await node.stopped
  expect(exitCode).toBe(1)
  expect(reason).toMatch(/another process took .* over/)
  const saved = readdirSync(dataDir).filter((name) => name.startsWith('kv.save'))
  expect(saved).toEqual([expect.stringMatching(/^kv\.save\.kept-/)])
  expect((await verifySavefile(join(dataDir, saved[0]!))).keys).toBe(100)
  await other.release()
})
