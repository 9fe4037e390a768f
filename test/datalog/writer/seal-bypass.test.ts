/** A journal's entries reach a file while a seal waits for the disk, and a kill at any call loses none of them. */
import {readFileSync} from 'node:fs'
import {setImmediate as nextTurn} from 'node:timers/promises'
import {zstdDecompressSync} from 'node:zlib'
import {expect, test} from 'vitest'
import {Prng} from '../../../src/base/prng.ts'
import {openLogReader} from '../../../src/datalog/reader/log-reader.ts'
import {withBypass} from '../../../src/datalog/rebuild/with-bypass.ts'
import {verifyLog} from '../../../src/datalog/reader/log-verify.ts'
import {LOG_NOTE} from '../../../src/record/log-entry.ts'
import {waitFor} from '../../support/wait.ts'
import {DIR, LogMaker, openWriter, plain, readAll, T0, type PlainEntry} from '../make-log.ts'
import {Killed, MemoryDisk} from '../memory-disk.ts'
import type {LogFileSystem} from '../../../src/datalog/log-fs.ts'

const JOURNAL = {isLazy: () => true, onWritten: () => undefined}
const maker = new LogMaker(new Prng(4), [3, 7], 10)
const ENTRIES = Array.from({length: 24}, () => maker.next())
const BEFORE_SEAL = 6

function withSyncs(disk: MemoryDisk, wait: () => Promise<unknown>): LogFileSystem {
  const openSegment: LogFileSystem['openSegment'] = async (path) => {
    const file = await disk.fs.openSegment(path)
    return {...file, sync: () => wait().then(() => file.sync())}
  }
  return {...disk.fs, openSegment}
}

/** The entries after a restart. The tools must find the same ones without a restart. */
async function reopened(disk: MemoryDisk): Promise<ReturnType<typeof plain>> {
  const reader = await withBypass(await openLogReader(DIR, disk), DIR, disk.fs)
  const forTools: PlainEntry[] = []
  for await (const entry of reader.entries()) forTools.push(entry)
  await (await openWriter(disk.fs, JOURNAL)).close()
  expect(await verifyLog(DIR, {fs: disk.fs})).toMatchObject({isOk: true})
  expect(Object.keys(disk.files())).not.toContain(`${DIR}/bypass`)
  expect(plain(await readAll(disk.fs))).toEqual(plain(forTools))
  return plain(forTools)
}

/** The files of a writer that is killed while the first sync of a seal hangs. */
async function killedInSeal(): Promise<Record<string, Buffer>> {
  const [disk, sync] = [new MemoryDisk(), Promise.withResolvers<void>()]
  const writer = await openWriter(
    withSyncs(disk, () => sync.promise),
    JOURNAL,
  )
  for (const [i, {kind, body}] of ENTRIES.entries()) {
    if (i === BEFORE_SEAL) writer.rotate()
    const number = writer.append(kind, body, T0 + i)
    writer.writeNow()
    await waitFor('the entry is in a file', () => writer.written === number)
  }
  expect(writer.durable).toBe(0)
  const files = disk.files()
  sync.resolve()
  await writer.close()
  expect(Object.keys(disk.files())).not.toContain(`${DIR}/bypass`)
  return files
}

test('entries are written while a seal hangs, and the next writer has them, even if it is killed too', async () => {
  const files = await killedInSeal()
  for (let killAt = 1, isKilled = true; isKilled; killAt++) {
    const disk = MemoryDisk.of(files)
    disk.deadShare = 0.5
    disk.hook = ({number}) => {
      if (number === killAt) throw new Killed('killed')
    }
    await openWriter(disk.fs, JOURNAL).then(
      (writer) => writer.close(),
      () => undefined,
    )
    isKilled = disk.isDead
    expect(await reopened(disk.afterKill()), `killed at call ${killAt}`).toEqual(plain(ENTRIES))
  }
})

test('a kill at any call of a seal loses no entry that was reported as written', async () => {
  for (let killAt = 5, isKilled = true; isKilled; killAt++) {
    const disk = new MemoryDisk()
    const slowly = (): Promise<void> => nextTurn().then(() => nextTurn())
    const writer = await openWriter(withSyncs(disk, slowly), JOURNAL)
    disk.deadShare = 0.5
    disk.hook = ({number}) => {
      if (number === killAt) throw new Killed('killed')
    }
    for (const [i, {kind, body}] of ENTRIES.entries()) {
      if (i % BEFORE_SEAL === 0) writer.rotate()
      writer.append(kind, body, T0 + i)
      writer.writeNow()
      await nextTurn()
    }
    await writer.close()
    isKilled = disk.isDead
    const found = await reopened(disk.afterKill())
    expect(found.length, `killed at call ${killAt}`).toBeGreaterThanOrEqual(writer.written)
    expect(found).toEqual(plain(ENTRIES).slice(0, found.length))
  }
})

test('a bypass is ignored if the log has lost its end, or has gone on without it', async () => {
  const {[`${DIR}/bypass`]: bypass, ...segments} = await killedInSeal()
  const [[path, bytes]] = Object.entries(segments) as [[string, Buffer]]
  const torn = MemoryDisk.of({[path]: bytes.subarray(0, -1), [`${DIR}/bypass`]: bypass!})
  expect(await reopened(torn)).toEqual(plain(ENTRIES.slice(0, BEFORE_SEAL - 1)))

  const disk = MemoryDisk.of(segments)
  const writer = await openWriter(disk.fs)
  writer.rotate()
  writer.append(LOG_NOTE, Buffer.from('{}'), T0 + 1000)
  await writer.close()
  const ahead = MemoryDisk.of({...disk.files(), [`${DIR}/bypass`]: bypass!})
  expect(await reopened(ahead)).toHaveLength(BEFORE_SEAL + 1)
})

test('version 1 of the bypass is read', async () => {
  const stored = zstdDecompressSync(readFileSync(new URL('../../released/bypass.json.zst', import.meta.url)))
  const {files, entries} = JSON.parse(stored.toString()) as {files: Record<string, string>; entries: number}
  const disk = MemoryDisk.of(
    Object.fromEntries(Object.entries(files).map(([path, text]) => [path, Buffer.from(text, 'base64')])),
  )
  expect((await readAll(disk.fs)).length).toBeLessThan(entries)
  expect(await reopened(disk)).toHaveLength(entries)
})
