/** Members of sets that expire. Their replies are compared with those of Redis in test/compat/answers. */
import {expect, test} from 'vitest'
import {checkKeyspace} from '../../keyspace-check.ts'
import {TestEngine, type Plain} from '../../support.ts'

const names = (prefix: string, count: number): string[] => Array.from({length: count}, (_, i) => `${prefix}${i}`)

/** The set `{t}s` has the members `a` and `b`, and so many that have expired and are not deleted yet. */
function withExpired(count: number): {t: TestEngine; run: (line: string) => Plain} {
  const t = new TestEngine()
  t.run('SADDEX', '{t}s', 'PX', 100, 'MEMBERS', count, ...names('old', count))
  t.run('SADD', '{t}s', 'a')
  t.run('SADDEX', '{t}s', 'EX', 100, 'MEMBERS', 1, 'b')
  t.run('SADD', '{t}other', 'a', 'old0')
  t.sleep(100)
  return {t, run: (line) => t.run(...line.split(' '))}
}

test.each<[string, Plain]>([
  ['SMEMBERS {t}s', ['a', 'b']],
  ['SRANDMEMBER {t}s 5', ['a', 'b']],
  ['SPOP {t}s 2', ['a', 'b']],
  ['SMISMEMBER {t}s old0', [0]],
  ['SINTER {t}s {t}other', ['a']],
  ['SDIFF {t}other {t}s', ['old0']],
  ['SUNIONCARD 1 {t}s', 2],
  ['ZUNION 1 {t}s', ['a', 'b']],
  ['ZINTER 2 {t}other {t}s', ['a']],
  ['SORT {t}s ALPHA', ['a', 'b']],
  ['SADD {t}s old0', 1],
  ['SMOVE {t}s {t}other old0', 0],
])('%s does not see a member that has expired', (line, wanted) => {
  for (const count of [1, 2_000]) {
    const {t, run} = withExpired(count)
    const reply = run(line)
    expect(Array.isArray(reply) ? (reply as string[]).sort() : reply).toEqual(wanted)
    t.collect()
    checkKeyspace(t.engine)
  }
})

test('random members are live ones', () => {
  const {run} = withExpired(500)
  expect(new Set(run('SRANDMEMBER {t}s -50') as string[])).toEqual(new Set(['a', 'b']))
  expect(new Set([run('SPOP {t}s'), run('SPOP {t}s'), run('SPOP {t}s')])).toEqual(new Set(['a', 'b', null]))
})

test('members are deleted in the background, and the set with its last one', () => {
  const {t, run} = withExpired(2_000)
  t.advance(1_000)
  expect([run('SCARD {t}s'), run('SREM {t}s a')]).toEqual([2, 1])
  t.advance(100_000)
  expect(t.engine.keyspace.keyCount).toBe(1)
})

test('the expiry survives DUMP and COPY', () => {
  const {t, run} = withExpired(2_000)
  const dump = Buffer.from(run('DUMP {t}s') as string, 'latin1')
  expect([t.run('RESTORE', '{t}restored', 0, dump), run('COPY {t}s {t}copy')]).toEqual(['OK', 1])
  t.advance(1_000)
  for (const key of ['s', 'restored', 'copy'])
    expect(run(`SPTTL {t}${key} MEMBERS 3 a b old0`)).toEqual([-1, 98_900, -2])
  checkKeyspace(t.engine)
})
