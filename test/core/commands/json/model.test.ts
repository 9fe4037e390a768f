/**
 * Random changes of a document in tiny pieces, beside a model. test/e2e/documents.test.ts does the same with real
 * replicas, restarts and backups.
 *
 * @module-tag scaled
 */
import {expect, test} from 'vitest'
import {BucketSnapshot} from '../../../../src/core/storage/keyspace/bucket-snapshot.ts'
import {RecordWriter} from '../../../../src/record/writer.ts'
import {runSeed, seededRandom} from '../../../support/random.ts'
import {seeds} from '../../../support/scale.ts'
import {checkKeyspace, contents} from '../../keyspace-check.ts'
import {replay} from '../../records.ts'
import {TestEngine} from '../../support.ts'
import {RecordedEngine} from '../shared/recorded.ts'
import {Model, textOf} from './model.ts'

const KEY = '{t}doc'
const bytesOf = (words: readonly string[]): Buffer[] => words.map((word) => Buffer.from(word))
const textIn = (subject: TestEngine, ...path: string[]): string =>
  Buffer.from(subject.run('JSON.GET', KEY, ...bytesOf(path)) as string, 'latin1').toString()
/** In the spread database, a script that uses a key of another bucket is undone. */
const UNDONE = `redis.call(unpack(ARGV)) redis.call('GET', 'elsewhere')`

test.each(seeds(4, 16))('the master, its records and a snapshot under writes give the model: seed %i', (seed) => {
  const random = seededRandom(1000 * runSeed() + seed)
  const [subject, model, writer] = [new RecordedEngine(), new Model(random), new RecordWriter()]
  const {keyspace, effects} = subject.engine
  keyspace.types.documents.pieceBytes = [1, 2, 5, 16, 60, 3][seed % 6]!
  subject.run(...bytesOf(model.change(KEY)))
  subject.run('EXPIRE', KEY, 100)
  const snapshot = new BucketSnapshot(effects, subject.bucket, writer)
  for (let step = 0, isCopied = false; step < 250 || !isCopied; step++) {
    const request = model.change(KEY)
    subject.run(...bytesOf(request))
    expect(textIn(subject), request.join(' ')).toBe(model.text)
    const [path, places] = model.select()
    expect(textIn(subject, path), path).toBe(textOf(places.map(({value}) => value)))
    if (step < 100 || isCopied || !(isCopied = snapshot.step(5) > 0)) continue
    const copy = new TestEngine()
    replay(copy, Buffer.concat(writer.frames()))
    expect(contents(copy.engine)).toEqual(contents(subject.engine))
  }
  expect(subject.run('TTL', KEY)).toBe(100)
  subject.run('RESTORE', KEY, 0, subject.run('DUMP', KEY) as string, 'REPLACE')
  expect(textIn(subject)).toBe(model.text)
  checkKeyspace(subject.engine)
  subject.expectSound()
})

test.each(seeds(3, 8))('a script that is undone leaves the document as it was: seed %i', (seed) => {
  const [subject, model] = [new TestEngine(), new Model(seededRandom(1000 * runSeed() + seed))]
  subject.spreadUntil('done')
  subject.engine.keyspace.types.documents.pieceBytes = [2, 4, 40][seed % 3]!
  const client = subject.connectTo(0)
  for (let step = 0; step < 100; step++) {
    const [before, request] = [contents(subject.engine), bytesOf(model.change(KEY))]
    expect(client.run('EVAL', UNDONE, 1, KEY, ...request)).toEqual({error: expect.stringContaining('same slot')})
    expect(contents(subject.engine)).toEqual(before)
    client.run(...request)
    expect(textIn(subject)).toBe(model.text)
  }
})
