/**
 * Lists against plain arrays: random commands, small steps of jobs, elements of all lengths; records replayed once and
 * twice; memory given back.
 *
 * @module-tag scaled
 */
import {expect, test} from 'vitest'
import {BUCKET_COUNT} from '../../../../src/constants.ts'
import {canonicalSnapshot} from '../../../../src/core/storage/keyspace/canonical.ts'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {seededRandom} from '../../../support/random.ts'
import {checkKeyspace, emptyBytes} from '../../keyspace-check.ts'
import {replay} from '../../records.ts'
import {TestEngine, bucketOf} from '../../support.ts'
import {rounds} from '../../../support/scale.ts'
import type {Random} from '../../../support/random.ts'
import type {Plain} from '../../support.ts'

const RUNS = Number(process.env['KV_TEST_RUNS'] ?? rounds(3, 6))
const STEPS = 400
const KEYS = ['{l}a', '{l}b']

/** What Redis does, with arrays. */
class Lists {
  readonly lists = new Map<string, string[]>(KEYS.map((key) => [key, []]))

  of(key: string): string[] {
    return this.lists.get(key)!
  }
}

type Step = (
  random: Random,
  key: string,
  list: string[],
  lists: Lists,
) => readonly [command: (string | number)[], reply: Plain]

const LENGTHS = [0, 1, 3, 20, 63, 64, 120, 130, 300, 2000, 5000, 9000]

function value(random: Random): string {
  return random.chance(0.7) ? `v${random.below(6)}` : random.pick(['x', 'y']).repeat(random.pick(LENGTHS))
}

function values(random: Random): string[] {
  return Array.from({length: random.chance(0.1) ? 1 + random.below(600) : 1 + random.below(4)}, () => value(random))
}

function place(random: Random, list: readonly string[]): number {
  return random.below(list.length + 2) - (random.chance(0.3) ? list.length : 0)
}

function slice(list: readonly string[], from: number, to: number): string[] {
  const first = Math.max(0, from < 0 ? from + list.length : from)
  const last = to < 0 ? to + list.length : to
  return list.slice(first, Math.max(first, last + 1))
}

const PUSHES: readonly Step[] = [
  (random, key, list) => {
    const added = values(random)
    list.push(...added)
    return [['rpush', key, ...added], list.length]
  },
  (random, key, list) => {
    const added = values(random)
    list.unshift(...[...added].reverse())
    return [['lpush', key, ...added], list.length]
  },
  (random, key, list) => {
    const pivot = value(random)
    const added = value(random)
    const at = list.indexOf(pivot)
    const isBefore = random.chance(0.5)
    const length = list.length
    if (at >= 0) list.splice(isBefore ? at : at + 1, 0, added)
    const reply = length === 0 ? 0 : at < 0 ? -1 : list.length
    return [['linsert', key, isBefore ? 'before' : 'after', pivot, added], reply]
  },
  (random, key, list) => {
    const at = place(random, list)
    const set = value(random)
    const index = at < 0 ? at + list.length : at
    if (list.length === 0) return [['lset', key, at, set], {error: 'ERR no such key'}]
    if (index < 0 || index >= list.length) return [['lset', key, at, set], {error: 'ERR index out of range'}]
    list[index] = set
    return [['lset', key, at, set], 'OK']
  },
]

const POPS: readonly Step[] = [
  (_random, key, list) => [['lpop', key], list.shift() ?? null],
  (_random, key, list) => [['rpop', key], list.pop() ?? null],
  (random, key, list) => {
    const count = random.below(list.length + 2)
    const reply = list.length === 0 ? null : list.splice(0, count)
    return [['lpop', key, count], reply]
  },
  (random, key, list) => {
    const count = random.below(20)
    const reply = list.length === 0 ? null : list.splice(Math.max(0, list.length - count), count).reverse()
    return [['rpop', key, count], reply]
  },
  (random, key, list) => {
    const [from, to] = [random.below(4), -1 - random.below(4)]
    const kept = slice(list, from, to)
    list.splice(0, list.length, ...kept)
    return [['ltrim', key, from, to], 'OK']
  },
  (random, key, list) => {
    const gone = value(random)
    const count = random.below(5) - 2
    const all = list.flatMap((other, i) => (other === gone ? [i] : []))
    const places = count === 0 ? all : count > 0 ? all.slice(0, count) : all.slice(count)
    for (const at of places.reverse()) list.splice(at, 1)
    return [['lrem', key, count, gone], places.length]
  },
]

const READS: readonly Step[] = [
  (_random, key, list) => [['llen', key], list.length],
  (_random, key, list) => [['lrange', key, 0, -1], [...list]],
  (random, key, list) => {
    const [from, to] = [place(random, list), place(random, list)]
    return [['lrange', key, from, to], slice(list, from, to)]
  },
  (random, key, list) => {
    const at = place(random, list)
    return [['lindex', key, at], list.at(at) ?? null]
  },
  (random, key, list) => {
    const wanted = value(random)
    const places = list.flatMap((other, i) => (other === wanted ? [i] : []))
    const isLast = random.chance(0.5)
    if (isLast) places.reverse()
    return [['lpos', key, wanted, 'count', 0, 'rank', isLast ? -1 : 1], places]
  },
]

const MOVES: readonly Step[] = [
  (random, key, list, lists) => {
    const to = random.pick(KEYS)
    const [fromLeft, toLeft] = [random.chance(0.5), random.chance(0.5)]
    const moved = fromLeft ? list.shift() : list.pop()
    if (moved !== undefined && toLeft) lists.of(to).unshift(moved)
    else if (moved !== undefined) lists.of(to).push(moved)
    return [['lmove', key, to, fromLeft ? 'left' : 'right', toLeft ? 'left' : 'right'], moved ?? null]
  },
  (_random, key, list, lists) => {
    const copied = [...list]
    const other = key === KEYS[0] ? KEYS[1]! : KEYS[0]!
    if (copied.length > 0) lists.lists.set(other, copied)
    return [['copy', key, other, 'replace'], copied.length > 0 ? 1 : 0]
  },
]

const STEPS_OF: readonly Step[] = [...PUSHES, ...PUSHES, ...POPS, ...READS, ...MOVES]

function run(seed: number, subject: TestEngine): Lists {
  const random = seededRandom(seed)
  const lists = new Lists()
  for (let i = 0; i < STEPS; i++) {
    const key = random.pick(KEYS)
    const [command, reply] = random.pick(STEPS_OF)(random, key, lists.of(key), lists)
    expect(subject.run(...command), `seed ${seed}, step ${i}: ${command.join(' ').slice(0, 60)}`).toEqual(reply)
  }
  return lists
}

test('lists: random commands answer as arrays do, and everything is given back', () => {
  for (let seed = 1; seed <= RUNS; seed++) {
    const subject = new TestEngine(seed)
    if (seed % 3 !== 0) subject.engine.firstStepBudget = seed % 7
    const lists = run(seed, subject)
    subject.settle()
    checkKeyspace(subject.engine)
    for (const key of KEYS) expect(subject.run('lrange', key, 0, -1)).toEqual(lists.of(key))
    subject.run('del', ...KEYS)
    subject.collect()
    expect(subject.engine.keyspace.memory.usedBytes).toBe(emptyBytes())
  }
})

test('lists: records replayed once or twice give the same', () => {
  for (let seed = 1; seed <= RUNS; seed++) {
    const subject = new TestEngine(seed)
    const writer = new RecordWriter()
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) subject.engine.effects.listen(bucket, writer)
    run(seed, subject)
    subject.settle()
    const frames = Buffer.from(writer.frame())
    const copy = new TestEngine(2)
    const bucket = bucketOf(subject, KEYS[0]!)
    for (let times = 0; times < 2; times++) {
      replay(copy, frames)
      expect(copy.engine.effects.seq[bucket]).toBe(subject.engine.effects.seq[bucket])
      expect(
        canonicalSnapshot(copy.engine.keyspace, bucket).equals(canonicalSnapshot(subject.engine.keyspace, bucket)),
      ).toBe(true)
    }
    copy.collect()
    checkKeyspace(copy.engine)
  }
})
