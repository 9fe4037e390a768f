/** Spans are only a quicker way to read small blocks, so they must give what single blocks give. */
import {expect, test} from 'vitest'
import {Prng} from '../../../src/base/prng.ts'
import {verifyLog} from '../../../src/datalog/reader/log-verify.ts'
import {RecordCursor, walkSealed} from '../../../src/record/codec.ts'
import {LOG_RECORDS} from '../../../src/record/log-entry.ts'
import {DIR, LogMaker, T0, openWriter, readAll, writeLog} from '../make-log.ts'
import {MemoryDisk} from '../memory-disk.ts'
import type {KvError} from '../../../src/errors.ts'

async function logOf(maker: LogMaker, length: number): Promise<MemoryDisk> {
  const disk = new MemoryDisk()
  await writeLog(
    disk.fs,
    Array.from({length}, () => maker.next()),
    {segmentBytes: 2 ** 24},
  )
  return disk
}

/** Every record and every other entry, or the error. */
async function contentOf(files: Record<string, Buffer>, joinsRecords: boolean): Promise<string[]> {
  const all: string[] = []
  const note = ({buf, recordOff, recordEnd}: RecordCursor): void =>
    void all.push(buf.toString('latin1', recordOff, recordEnd))
  try {
    for (const {kind, body} of await readAll(MemoryDisk.of(files).fs, {joinsRecords}))
      if (kind === LOG_RECORDS) walkSealed(body, new RecordCursor(), note)
      else all.push(`${kind} ${body.toString('latin1')}`)
    return all
  } catch (error) {
    return [(error as KvError).message]
  }
}

test.each([20, 1_500])('joined entries have the same records, with values of up to %i bytes', async (valueBytes) => {
  const disk = await logOf(new LogMaker(new Prng(1), [3, 7], valueBytes), 1_500)
  const joined = await readAll(disk.fs, {joinsRecords: true})
  expect(joined.length).toBeLessThan(1_450)
  expect(joined.reduce((sum, {joinedCount = 1}) => sum + joinedCount, 0)).toBe(1_500)
  expect(await contentOf(disk.files(), true)).toEqual(await contentOf(disk.files(), false))
})

test('a flipped bit or a cut in a span has the same result as without spans', async () => {
  const disk = await logOf(new LogMaker(new Prng(2), [3]), 14)
  const [path, good] = Object.entries(disk.files())[0]!
  const {offset} = (await readAll(disk.fs, {joinsRecords: true})).find(({joinedCount = 0}) => joinedCount > 2)!
  for (let at = offset; at < offset + 400; at++) {
    const flipped = Buffer.from(good)
    flipped[at]! ^= 1 << (at % 8)
    for (const files of [{[path]: flipped}, {[path]: good.subarray(0, at)}])
      expect(await contentOf(files, true)).toEqual(await contentOf(files, false))
  }
})

test('a writer that recovers spans continues at their positions, and seals a correct footer', async () => {
  const maker = new LogMaker(new Prng(3))
  const {fs} = await logOf(maker, 300)
  const writer = await openWriter(fs, {segmentBytes: 2 ** 24})
  for (const [bucket, {seq}] of maker.at) expect(writer.positions.seq[bucket]).toBe(seq)
  writer.rotate()
  writer.append(LOG_RECORDS, maker.records(3).body, T0)
  await writer.close()
  expect(await verifyLog(DIR, {fs})).toMatchObject({isOk: true, findings: []})
})
