/** HyperLogLogs as records and under damage; test/compat/differential compares their bytes with those of Redis. */
import {expect, test} from 'vitest'
import {seededRandom} from '../../../support/random.ts'
import {TestEngine} from '../../support.ts'
import {RecordedEngine} from '../shared/recorded.ts'

const numbers = (from: number, count: number): number[] => Array.from({length: count}, (_, i) => from + i)

test('the self test passes', () => {
  expect(new TestEngine().run('PFSELFTEST')).toBe('OK')
})

test('records follow a value from sparse to dense, and are small for one register', () => {
  const subject = new RecordedEngine()
  for (let i = 0; i < 3000; i += 3) {
    subject.run('PFADD', '{t}dense', ...numbers(i, 3))
    subject.run('PFADD', '{t}sparse', -i)
    if (i % 300 === 0) subject.run('PFMERGE', `{t}${i}`, '{t}dense', '{t}sparse')
  }
  for (const name of ['sparse', 'dense']) expect(subject.run('PFDEBUG', 'ENCODING', `{t}${name}`)).toBe(name)
  expect(subject.run('PFCOUNT', '{t}dense', '{t}sparse')).toBeCloseTo(4000, -2.3)
  for (const command of [
    ['PFADD', '{t}dense', 'one more'],
    ['PFCOUNT', '{t}dense'],
  ]) {
    expect(subject.recordBytes(...command)).toSatisfy((bytes: number) => bytes > 0 && bytes < 150)
    expect(subject.recordBytes(...command)).toBe(0)
  }
  subject.expectSound()
})

test('a merge of dense values has the highest registers, and records only those that change', () => {
  const subject = new RecordedEngine()
  const registers = (key: string): number[] => subject.run('PFDEBUG', 'GETREG', key) as number[]
  subject.run('PFADD', '{t}all', ...numbers(0, 5000))
  subject.run('PFADD', '{t}more', ...numbers(5000, 5000))
  for (const [added, bytesMax] of [
    [0, 13_000],
    [20, 2000],
    [0, 100],
  ] as const) {
    subject.run('PFADD', '{t}more', ...numbers(-added, added))
    const more = registers('{t}more')
    const highest = registers('{t}all').map((rank, i) => Math.max(rank, more[i]!))
    expect(subject.recordBytes('PFMERGE', '{t}all', '{t}more')).toBeLessThan(bytesMax)
    expect(registers('{t}all')).toEqual(highest)
  }
  subject.expectSound()
})

test.each<[string, (subject: RecordedEngine) => unknown]>([
  ['writes are paused', (subject) => subject.run('CLIENT', 'PAUSE', 1000, 'WRITE')],
  ['writes are refused', (subject) => subject.run('CONFIG', 'SET', 'min-replicas-to-write', 1)],
])('PFCOUNT changes nothing while %s', (_when, prepare) => {
  const subject = new RecordedEngine()
  subject.run('PFADD', '{t}', 'a', 'b')
  const before = subject.run('GET', '{t}')
  prepare(subject)
  expect(subject.run('PFCOUNT', '{t}')).toBe(2)
  expect(subject.run('GET', '{t}')).toBe(before)
})

test('a damaged value is used or refused, and a refusal changes nothing', () => {
  const subject = new RecordedEngine()
  const random = seededRandom(2)
  let refusals = 0
  subject.run('PFADD', '{t}good', ...numbers(0, 200))
  const good = subject.run('GET', '{t}good') as string
  for (let i = 0; i < 300; i++) {
    const key = `{t}${i}`
    subject.run('SET', key, good.slice(0, random.pick([good.length, random.below(good.length)])))
    subject.run('SETRANGE', key, random.below(random.chance(0.05) ? 90_000 : good.length), random.bytes(2))
    const before = subject.run('GET', key)
    const reply = subject.run(
      ...random.pick([
        ['PFADD', key, ...numbers(500, 9)],
        ['PFCOUNT', key],
        ['PFMERGE', key, '{t}good'],
        ['PFDEBUG', 'TODENSE', key],
      ]),
    )
    if (typeof reply !== 'object') continue
    refusals++
    expect(reply).toEqual({error: expect.stringMatching(/^(INVALIDOBJ|WRONGTYPE) /)})
    expect(subject.run('GET', key)).toBe(before)
  }
  expect(refusals).toBeGreaterThan(100)
  subject.expectSound()
})
