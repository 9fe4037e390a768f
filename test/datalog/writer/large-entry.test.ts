/** A large entry is summed and written over several turns, and is an ordinary block on disk. */
import {expect, test} from 'vitest'
import {LARGE_BODY_BYTES} from '../../../src/record/log-entry.ts'
import {RecordWriter} from '../../../src/record/codec.ts'
import {runsOf} from '../../../src/record/frames/frame-rows.ts'
import {LOG_SNAPSHOT_BEGIN, LOG_NOTE, LOG_RECORDS, encodeLogLines} from '../../../src/record/log-entry.ts'
import {setOf} from '../../record/make.ts'
import {T0, openWriter, readAll} from '../make-log.ts'
import {MemoryDisk} from '../memory-disk.ts'

const [BUCKET, EPOCH] = [3, 1]
const VALUE = Buffer.alloc(10_000, 'value')
const COUNT = Math.ceil(LARGE_BODY_BYTES / VALUE.length)

test('a large entry is not written at once, keeps its place, and is read back after a restart', async () => {
  const records = new RecordWriter()
  records.beginGroup()
  for (let seq = 1; seq <= COUNT; seq++) records.write(setOf([BUCKET, EPOCH, seq, T0], Buffer.from(`${seq}`), VALUE))
  records.endGroup()
  const rows = runsOf(records.frames()).flat()
  const {fs} = new MemoryDisk()
  const writer = await openWriter(fs)
  writer.append(LOG_SNAPSHOT_BEGIN, encodeLogLines([{bucket: BUCKET, epoch: EPOCH, seq: 0, code: 0}]), T0)
  const number = writer.append(LOG_RECORDS, rows, T0)
  writer.append(LOG_NOTE, Buffer.from('{}'), T0)
  for (let i = 0; i < 2; i++) writer.writeNow()
  expect([writer.durable < number, writer.positions.seq[BUCKET]]).toEqual([true, COUNT])
  await writer.close()
  const reopened = await openWriter(fs)
  expect(reopened.positions.seq[BUCKET]).toBe(COUNT)
  await reopened.close()
  const entries = await readAll(fs)
  expect(entries.map(({kind}) => kind)).toEqual([LOG_SNAPSHOT_BEGIN, LOG_RECORDS, LOG_NOTE])
  expect(entries[1]!.body.equals(Buffer.concat(rows))).toBe(true)
})
