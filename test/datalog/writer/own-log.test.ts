/** The writer as a node uses it: a disk that is slow or hangs, compression within a budget, and no history. */
import {setImmediate as nextTurn} from 'node:timers/promises'
import {expect, test} from 'vitest'
import {Prng} from '../../../src/base/prng.ts'
import {verifyLog} from '../../../src/datalog/reader/log-verify.ts'
import {BLOCK_HEAD_BYTES} from '../../../src/datalog/segment/segment-format.ts'
import {
  encodeLogLines,
  SNAPSHOT_RENEWED,
  LOG_SNAPSHOT_BEGIN,
  LOG_SNAPSHOT_END,
  LOG_NOTE,
} from '../../../src/record/log-entry.ts'
import {waitFor} from '../../support/wait.ts'
import {DIR, LogMaker, openWriter, plain, readAll, T0, untilDurable} from '../make-log.ts'
import {MemoryDisk} from '../memory-disk.ts'
import type {LogFileSystem} from '../../../src/datalog/log-fs.ts'
import type {FolderWriter} from '../../../src/datalog/writer/log-writer.ts'

const isLazy = (): boolean => true
const FREE = {share: 1, usedMs: () => 0}
const MB = 1024 * 1024

const namesOf = (disk: MemoryDisk): string[] =>
  Object.keys(disk.files())
    .map((path) => path.slice(DIR.length + 1).replace(/^0+/, ''))
    .sort()

const note = (writer: FolderWriter, body: Buffer | string): number => writer.append(LOG_NOTE, Buffer.from(body), T0)

function line(writer: FolderWriter, kind: number, code = 0): number {
  return writer.append(kind, encodeLogLines([{bucket: 5, epoch: 1, seq: 0, code}]), T0)
}

/** A disk whose syncs of the open segment return only after `open`. */
function gated(disk: MemoryDisk): {fs: LogFileSystem; open: () => void; syncs: () => number} {
  const gate = Promise.withResolvers<void>()
  let syncs = 0
  const openSegment: LogFileSystem['openSegment'] = async (path) => {
    const file = await disk.fs.openSegment(path)
    return {...file, sync: () => (syncs++, gate.promise.then(() => file.sync()))}
  }
  return {fs: {...disk.fs, openSegment}, open: gate.resolve, syncs: () => syncs}
}

test('the caller may use its bytes again, and entries are written while a sync takes long', async () => {
  const disk = new MemoryDisk()
  const {fs, open, syncs} = gated(disk)
  const writer = await openWriter(fs, {isLazy})
  const maker = new LogMaker(new Prng(5), [3, 7], 3000)
  const entries = Array.from({length: 200}, () => maker.next())
  const shared = Buffer.alloc(20_000)
  for (const [i, {kind, body}] of entries.entries()) {
    writer.append(kind, shared.subarray(0, body.copy(shared)), T0)
    shared.fill(0)
    if (i === 20) writer.hurry()
    if (i % 3 === 0) writer.writeNow()
    if (i % 7 === 0) await nextTurn()
  }
  await waitFor('all is written', async () => (await readAll(disk.fs)).length === entries.length)
  expect([writer.durable, syncs()]).toEqual([0, 1])
  open()
  await untilDurable(writer, 21)
  // The sync began before the others were written.
  expect(writer.durable).toBeLessThan(entries.length)
  await writer.close()
  expect(plain(await readAll(disk.afterPowerCut(() => Buffer.alloc(0)).fs))).toEqual(plain(entries))
  expect(await verifyLog(DIR, {fs: disk.fs})).toMatchObject({isOk: true})
})

test('a disk that hangs has failed, and what it finishes later is not acknowledged', async () => {
  const {fs, open} = gated(new MemoryDisk())
  const failure = Promise.withResolvers<Error>()
  const writer = await openWriter(fs, {isLazy, hangMs: 50, onFailed: failure.resolve})
  note(writer, 'one')
  writer.hurry()
  expect((await failure.promise).message).toContain('the disk has not answered for 0.05 s')
  open()
  await writer.close()
  expect(writer.durable).toBe(0)
})

test('a segment that would hardly shrink stays plain, and a large one is read back in pieces', async () => {
  const disk = new MemoryDisk()
  const writer = await openWriter(disk.fs, {isCompressing: true, budget: FREE, segmentBytes: 1})
  const random = new Prng(6)
  const bodies = [
    Buffer.from(Uint32Array.from({length: 50_000}, () => random.next32()).buffer),
    Buffer.alloc(3 * MB, 'abc'),
  ]
  for (const body of [...bodies, 'open']) note(writer, body)
  await waitFor(
    'the second is compressed',
    () => !namesOf(disk).includes('2.kvlog') && namesOf(disk).includes('3.kvlog'),
  )
  await writer.close()
  expect(namesOf(disk)).toEqual(['1.kvlog', '2.kvlog.zst', '3.kvlog'])
  let count = 0
  for (const {body} of await readAll(disk.fs)) expect(body.equals(bodies[count++] ?? Buffer.from('open'))).toBe(true)
  expect(count).toBe(3)
})

test('compression rests to keep its budget, and neither a removal nor a stop waits for it', async () => {
  const disk = new MemoryDisk()
  const budget = {share: 1e-9, usedMs: () => performance.now()}
  const writer = await openWriter(disk.fs, {isCompressing: true, budget, keepsNoHistory: true, segmentBytes: 2.5 * MB})
  for (const kind of [LOG_SNAPSHOT_BEGIN, LOG_SNAPSHOT_END]) line(writer, kind)
  for (let i = 0; i < 2; i++) note(writer, Buffer.alloc(2 * MB))
  await waitFor('compression has begun', () => namesOf(disk).some((name) => name.includes('.tmp-')))
  line(writer, LOG_SNAPSHOT_BEGIN, SNAPSHOT_RENEWED)
  line(writer, LOG_SNAPSHOT_END)
  note(writer, Buffer.alloc(2 * MB))
  await waitFor('the first segment is gone', () => !namesOf(disk).includes('1.kvlog'))
  await writer.close()
  expect(namesOf(disk)).toEqual(['2.kvlog', '3.kvlog'])
})

test('the limit counts bytes before compression, and old segments go as soon as the new snapshot is durable', async () => {
  const disk = new MemoryDisk()
  const asked = Promise.withResolvers<number>()
  const options = {isCompressing: true, budget: FREE, keepsNoHistory: true, segmentBytes: 60_000, keepBytes: 120_000}
  const writer = await openWriter(disk.fs, {...options, onNeeded: asked.resolve})
  for (const kind of [LOG_SNAPSHOT_BEGIN, LOG_SNAPSHOT_END]) line(writer, kind)
  for (let i = 0; i < 2; i++) note(writer, Buffer.alloc(50_000))
  await waitFor('the first is compressed', () => namesOf(disk).join() === '1.kvlog.zst,2.kvlog')
  note(writer, Buffer.alloc(50_000))
  expect(await asked.promise).toBe(1)
  line(writer, LOG_SNAPSHOT_BEGIN, SNAPSHOT_RENEWED)
  line(writer, LOG_SNAPSHOT_END)
  await waitFor('only the new snapshot is left', () => /^3\.kvlog(\.zst)?,4\.kvlog$/.test(namesOf(disk).join()))
  await writer.close()
})

test('the files stay as they are while the node reads them', async () => {
  const disk = new MemoryDisk()
  const before = await openWriter(disk.fs, {segmentBytes: 1})
  note(before, 'unneeded')
  for (const kind of [LOG_SNAPSHOT_BEGIN, LOG_SNAPSHOT_END]) line(before, kind)
  await before.close()
  const writer = await openWriter(disk.fs, {isCompressing: true, keepsNoHistory: true, isUpkeepHeld: true})
  for (let turn = 0; turn < 50; turn++) await nextTurn()
  expect(namesOf(disk)).toEqual(['1.kvlog', '2.kvlog', '3.kvlog'])
  writer.releaseUpkeep()
  await waitFor('the upkeep has run', () => namesOf(disk).join() === '2.kvlog.zst,3.kvlog')
  await writer.close()
})

test('each newer format begins with a segment of its own, and stays', async () => {
  const disk = new MemoryDisk()
  let format = 1
  const writer = await openWriter(disk.fs, {format: () => format})
  note(writer, 'before')
  format = 3
  note(writer, 'between')
  format = 4
  note(writer, 'after')
  await writer.close()
  const next = await openWriter(disk.fs, {segmentBytes: 1})
  note(next, 'later')
  await next.close()
  expect(Object.values(disk.files()).map((bytes) => bytes.readUInt16LE(BLOCK_HEAD_BYTES))).toEqual([1, 3, 4, 4])
})

test('damage in a compressed segment is named with its file', async () => {
  const disk = new MemoryDisk()
  const writer = await openWriter(disk.fs, {isCompressing: true, budget: FREE, segmentBytes: 1})
  for (const body of [Array.from({length: 5_000}, (_, i) => i).join(), 'open']) note(writer, body)
  await waitFor('it is compressed', () => namesOf(disk).join() === '1.kvlog.zst,2.kvlog')
  await writer.close()
  const path = `${DIR}/0000000001.kvlog.zst`
  const damaged = MemoryDisk.of({...disk.files(), [path]: Buffer.from(disk.files()[path]!).fill(7, 2000, 2010)})
  await expect(readAll(damaged.fs)).rejects.toMatchObject({
    code: 'E_LOG_DAMAGED',
    message: expect.stringContaining(path) as string,
  })
})
