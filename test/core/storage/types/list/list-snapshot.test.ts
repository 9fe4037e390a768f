/**
 * The snapshot of a bucket while its lists grow, shrink, are packed and rebuilt: it must end as they do.
 *
 * @module-tag scaled
 */
import {expect, test} from 'vitest'
import {BucketSnapshot} from '../../../../../src/core/storage/keyspace/bucket-snapshot.ts'
import {canonicalSnapshot} from '../../../../../src/core/storage/keyspace/canonical.ts'
import {RecordWriter} from '../../../../../src/record/codec.ts'
import {seededRandom} from '../../../../support/random.ts'
import {replay} from '../../../records.ts'
import {TestEngine, bucketOf} from '../../../support.ts'
import {rounds} from '../../../../support/scale.ts'
import type {Argument} from '../../../support.ts'

const RUNS = rounds(3, 8)
const KEY = '{i}list'
const many = (count: number, name: string): string[] =>
  Array.from({length: count}, (_, i) => (i % 2 === 0 ? `${name}-${i}` : 'same'))

const CHANGES: readonly ((n: number) => Argument[])[] = [
  (n) => ['rpush', KEY, ...many(300, `r${n}`)],
  (n) => ['lpush', KEY, ...many(300, `l${n}`)],
  () => ['ltrim', KEY, 2000, 2050],
  () => ['ltrim', KEY, 3, -4],
  () => ['lrem', KEY, 0, 'same'],
  (n) => ['linsert', KEY, 'after', 'same', `i${n}`],
  () => ['lpop', KEY, 200],
  () => ['rpop', KEY, 200],
  () => ['rename', KEY, '{i}other'],
  () => ['copy', '{i}other', KEY, 'replace'],
  () => ['expire', KEY, 1000],
]

test('lists: an image that is written while they change gives what they are in the end', () => {
  for (let seed = 1; seed <= RUNS; seed++) {
    const random = seededRandom(seed)
    const subject = new TestEngine(seed)
    const {effects, keyspace} = subject.engine
    subject.run('rpush', KEY, ...many(4000, 'a'))
    const bucket = bucketOf(subject, KEY)
    const writer = new RecordWriter()
    const snapshot = new BucketSnapshot(effects, bucket, writer)
    for (let n = 0; snapshot.step(1 + random.below(400)) <= 0; n++) {
      if (n < 60 && random.chance(0.6)) subject.run(...random.pick(CHANGES)(n))
    }
    const copy = new TestEngine(2)
    replay(copy, Buffer.from(writer.frame()))
    const same = canonicalSnapshot(copy.engine.keyspace, bucket).equals(canonicalSnapshot(keyspace, bucket))
    expect(same, `seed ${seed}`).toBe(true)
  }
})
