/** Saving beside clients: nobody waits for it, whatever is being written, and the file is right all the same. */
import {join} from 'node:path'
import {setImmediate as nextTurn} from 'node:timers/promises'
import {expect, test} from 'vitest'
import {ROLE_FOREIGN} from '../../../src/core/cluster/replication/roles.ts'
import {DONE} from '../../../src/core/execution/context.ts'
import {SILENT_LOG} from '../../../src/node/log.ts'
import {Saver} from '../../../src/node/savefile/saver.ts'
import {RecordWriter} from '../../../src/record/codec.ts'
import {TestEngine, bucketOf} from '../../core/support.ts'
import {makeFolder} from '../folder.ts'

const FIELDS = 30_000

function makeSaver({engine}: TestEngine, path: string): Saver {
  return new Saver(engine, path, SILENT_LOG, () => '127.0.0.1:1')
}

/** A node whose buckets have replicas, with a large map in one of them. */
function makeMaster(): TestEngine {
  const subject = new TestEngine()
  const replicas = new RecordWriter()
  for (const tag of ['{big}', '{other}']) subject.engine.effects.listen(bucketOf(subject, tag), replicas)
  for (let i = 0; i < FIELDS; i += 1000) {
    const pairs = Array.from({length: 1000}, (_, j) => [`f${i + j}`, 'value']).flat()
    subject.run('hset', '{big}map', ...pairs)
  }
  subject.run('set', '{other}key', 'v')
  return subject
}

test('a save holds up no command, not even for the map that is being written', async () => {
  const subject = makeMaster()
  const saver = makeSaver(subject, join(makeFolder(), 'save'))
  const saved = saver.save('snapshot', false)
  let turns = 0
  for (; saver.isSaving; turns++) {
    expect(subject.client.send('hset', '{big}map', `f${turns % FIELDS}`, `changed ${turns}`).verdict).toBe(DONE)
    await nextTurn()
  }
  await saved
  expect(turns).toBeGreaterThan(FIELDS / 1000)
  const copy = new TestEngine(2)
  await makeSaver(copy, saver.path).load()
  expect(copy.run('hlen', '{big}map')).toBe(FIELDS)
  // Of what was changed while the bucket was written nothing is missing: the file is as of one moment.
  const values = Array.from({length: turns}, (_, i) => copy.run('hget', '{big}map', `f${i}`))
  const firstOld = values.indexOf('value')
  expect(firstOld).toBeGreaterThan(5)
  expect(values.slice(firstOld).every((value) => value === 'value')).toBe(true)
})

test('a bucket that goes to another node while it is written is not in the file', async () => {
  const subject = makeMaster()
  const {effects, roles} = subject.engine
  const bucket = bucketOf(subject, '{big}')
  const saver = makeSaver(subject, join(makeFolder(), 'save'))
  const saved = saver.save('snapshot', false)
  // While it is written, its records gather in a writer of their own.
  while (effects.listener(bucket)?.pendingBytes !== 0) await nextTurn()
  roles.set(bucket, ROLE_FOREIGN, 0)
  await saved
  const copy = new TestEngine(2)
  const result = await makeSaver(copy, saver.path).load()
  expect(copy.run('exists', '{big}map')).toBe(0)
  expect(copy.run('get', '{other}key')).toBe('v')
  expect(result!.epochs![bucket]).toBe(0)
})
