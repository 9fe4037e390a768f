/**
 * What the look-ahead has found may be gone by the time that the command is executed.
 *
 * @module-tag scaled
 */
import {expect, test} from 'vitest'
import {LOOK_AHEAD_REQUESTS} from '../../../src/core/execution/look-ahead.ts'
import {NO_DATABASE} from '../../../src/core/execution/command/database-indexes.ts'
import {tagOf} from '../../../src/core/storage/keyspace/line.ts'
import {RANDOM_KEYS, randomCommand} from '../../compat/differential/random-commands.ts'
import {runSeed, seededRandom, type Random} from '../../support/random.ts'
import {rounds, seeds} from '../../support/scale.ts'
import {checkIndexes, contents} from '../keyspace-check.ts'
import {TestEngine, request, type Argument} from '../support.ts'

/** Names of one length that the look-ahead takes for each other, when they are stored behind this prefix. */
function lookalikes({engine}: TestEngine, prefix: string, count: number): string[] {
  const tagOfName = (name: string): number => {
    const bytes = Buffer.from(prefix + name)
    return tagOf(engine.keyspace.hash(bytes, 0, bytes.length))
  }
  const names = ['{r}10000']
  for (let i = 10_001; names.length < count; i++)
    if (tagOfName(`{r}${i}`) === tagOfName(names[0]!)) names.push(`{r}${i}`)
  return names
}

/** Half of the commands are those of the differential test. The others add expiry, parts and undone scripts. */
function command(random: Random, keys: readonly string[], parts: readonly string[]): Argument[] {
  if (random.chance(0.5))
    return randomCommand(random).map((word) => (RANDOM_KEYS.includes(word) ? random.pick(keys) : word))
  const [key, other, part] = [random.pick(keys), random.pick(keys), random.pick(parts)]
  return random.pick<Argument[]>([
    ['exists', key],
    ['del', key],
    ['set', key, 'v'.repeat(random.below(400)), 'PX', 20],
    ['pexpire', key, 20],
    ['hset', key, part, 'v'.repeat(random.below(100))],
    ['hpexpire', key, 20, 'FIELDS', 1, part],
    ['zadd', key, random.below(9), part],
    ['sadd', key, part],
    [random.pick(['hget', 'sismember', 'zscore', 'hdel', 'srem', 'zrem']), key, part],
    ['sunionstore', key, other],
    ['eval', "redis.call('rename', KEYS[1], KEYS[2]) redis.call('get', 'elsewhere')", 2, key, other],
    ...(random.chance(0.1) ? [['flushdb']] : []),
  ])
}

test('a key is looked up, its lookalike is deleted, and a union is stored under the first name', () => {
  const kv = new TestEngine(1)
  const [a, b] = lookalikes(kv, '', 2) as [string, string]
  for (const key of [a, '{r}all']) kv.run('SADD', key, 'x')
  const requests = [request('EXISTS', b), request('DEL', a), request('SUNIONSTORE', b, '{r}all')]
  expect(kv.pipeline(kv.client.session, requests).join('')).toBe(':0\r\n:1\r\n:1\r\n')
  expect(kv.run('SMEMBERS', b)).toEqual(['x'])
})

test.each([
  ['the cluster port', NO_DATABASE, ''],
  ['a database', 1, '{1}'],
])('random pipelines on %s give the same with and without the look-ahead', (_name, database, prefix) => {
  for (const seed of seeds(12, 40).map((one) => (runSeed() * 1000 + one) >>> 0)) {
    const random = seededRandom(seed)
    const [plain, ahead] = [new TestEngine(seed), new TestEngine(seed)]
    const [keys, parts] = [lookalikes(ahead, prefix, 2 + random.below(4)), lookalikes(ahead, '', 4)]
    plain.looksAhead = false
    for (const kv of [plain, ahead]) {
      // Small values then have tables of their own, in which the look-ahead also leaves hints.
      for (const type of seed % 2 === 0 ? ['hash', 'set', 'zset'] : [])
        expect(kv.run('CONFIG', 'SET', `${type}-max-listpack-entries`, 0)).toBe('OK')
      kv.client.session.database = database
    }
    for (let round = 0; round < rounds(25, 100); round++) {
      const commands = Array.from({length: LOOK_AHEAD_REQUESTS}, () => command(random, keys, parts))
      const [wanted, got] = [plain, ahead].map((kv) => {
        if (round % 3 === 0) kv.advance(10)
        else kv.sleep(10)
        return kv
          .pipeline(
            kv.client.session,
            commands.map((words) => request(...words)),
          )
          .map(String)
      })
      expect(got, `seed ${seed}, round ${round}`).toEqual(wanted)
      checkIndexes(ahead.engine)
    }
    expect(contents(ahead.engine), `seed ${seed}`).toEqual(contents(plain.engine))
  }
})
