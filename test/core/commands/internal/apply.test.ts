/** What a node does with followed buckets: KVAPPLY and its marks. */
import {expect, test} from 'vitest'
import {tagBucket} from '../../../../src/base/database-tag.ts'
import {argumentsOf, rewritten} from '../../../../src/redis-files/newer-commands.ts'
import {TestEngine, encode, request, type Plain} from '../../support.ts'

const MIGRATION = {
  ...{token: '1'.repeat(16), revision: 1, phase: 'following', source: 'redis://old:6379', databases: 1},
  ...{buckets: String(tagBucket(0)), master: null, needsLogin: false, follower: 'f', dir: '/spool', fenced: []},
}

function following() {
  const kv = new TestEngine()
  expect(kv.run('KVFOLLOW', 'SET', '', JSON.stringify(MIGRATION))).toBe('OK')
  const apply = (from: string, to: string, ...lines: string[]): Plain => {
    const commands = ['KVTAG 0', ...lines].map((line) => encode(line.split(' ')))
    return kv.run('KVAPPLY', '{0}', 'f', from, to, Buffer.concat(commands))
  }
  const takeOver = (): Plain =>
    kv.run('KVFOLLOW', 'SET', MIGRATION.token, JSON.stringify({...MIGRATION, token: '2'.repeat(16), phase: 'done'}))
  return {kv, apply, takeOver}
}

test('a batch that is sent again does nothing', () => {
  const {apply} = following()
  expect([apply('', 'a', 'INCR n'), apply('', 'a', 'INCR n')]).toEqual(['a', 'a'])
  expect(apply('a', 'a', 'GET n')).toEqual(['a', '1'])
})

test('a batch does not overtake one that was lost', () => {
  const {apply} = following()
  expect(apply('a', 'b', 'RPUSH l 2')).toBe('')
  expect([apply('', 'a', 'RPUSH l 1'), apply('a', 'b', 'RPUSH l 2')]).toEqual(['a', 'b'])
  expect(apply('b', 'b', 'LRANGE l 0 -1', 'KVCOUNT')).toEqual(['b', ['1', '2'], 1])
})

test('nothing expires until kv has taken over', () => {
  const {kv, apply, takeOver} = following()
  apply('', 'a', 'SET n 5 PX 300', 'SET gone 1 PX 300', 'HSET h f 1', 'HPEXPIRE h 300 FIELDS 1 f')
  kv.sleep(400)
  apply('a', 'b', 'INCR n', 'PERSIST n', 'HINCRBY h f 1', 'HPERSIST h FIELDS 1 f', 'PEXPIREAT gone 5')
  expect(apply('b', 'b', 'EXISTS gone')).toEqual(['b', 1])
  takeOver()
  expect([kv.run('GET', '{0}n'), kv.run('HGET', '{0}h', 'f'), kv.run('GET', '{0}gone')]).toEqual(['6', '2', null])
  expect(kv.run('KEYS', '*')).toHaveLength(2)
})

test('a relative expiry counts from the time that the follower names', () => {
  const {apply} = following()
  apply('', 'a', 'KVTIME 1000', 'SET n 5 PX 300')
  expect(apply('a', 'a', 'PEXPIRETIME n')).toEqual(['a', 1300])
})

test('a full node evicts no followed key, and refuses the batch', () => {
  const {kv, apply} = following()
  apply('', 'a', `SET n ${'x'.repeat(100_000)}`)
  kv.run('CONFIG', 'SET', 'maxmemory-policy', 'allkeys-random', 'maxmemory', '1')
  kv.sleep(200)
  expect(apply('a', 'b', 'SET m 1')).toEqual({error: expect.stringMatching(/^OOM/) as string})
  expect(apply('a', 'a', 'KVCOUNT')).toEqual(['a', 1])
})

test('a followed bucket serves no client and no other follower', () => {
  const {kv} = following()
  for (const line of ['GET {0}n', 'SET {0}n 1', 'FLUSHALL', 'KVAPPLY {0} other * a'])
    expect(kv.run(...line.split(' ')), line).toEqual({error: expect.stringMatching(/^TRYAGAIN/) as string})
  expect(kv.run('SET', 'other', 1)).toBe('OK')
  expect(kv.run('KVAPPLY', '{1}', 'f', '*', 'a')).toEqual({error: expect.stringMatching(/^TRYAGAIN/) as string})
})

test.each(['LPUSH n 1', 'ARSET a 1 1', 'EVAL return 0', 'MOVE n 1', 'SHUTDOWN', 'KVTAG 1'])(
  'after %s has failed, no batch goes on from the mark',
  (line) => {
    const {apply} = following()
    expect(apply('', 'a', 'SET n 1', line)).toEqual({error: expect.stringMatching(/^FAILED "/) as string})
    expect([apply('', 'a', 'SET n 2'), apply('a', 'b')]).toEqual(['failed', 'failed'])
  },
)

test('a change of the migration that follows an older one is refused, and so is a malformed one', () => {
  const {kv} = following()
  const next = JSON.stringify({...MIGRATION, token: '2'.repeat(16)})
  expect(kv.run('KVFOLLOW', 'SET', '', next)).toEqual({error: expect.stringMatching(/^CHANGED/) as string})
  for (const bad of ['{', '7', JSON.stringify({...MIGRATION, buckets: 'x'})])
    expect(kv.run('KVFOLLOW', 'SET', MIGRATION.token, bad)).toEqual({error: 'ERR syntax error'})
})

test('a node tells nobody the password that it was given', () => {
  const {kv} = following()
  const state = kv.run('KVFOLLOW', 'REPORT', '{"follower":"f","shards":[]}', '{"password":"sesame"}')
  expect(kv.engine.following.login).toEqual({password: 'sesame'})
  expect(JSON.stringify(state)).not.toContain('sesame')
})

test.each([
  ['XADD s IDMP p i 1-0 a 1', 'XADD s 1-0 a 1'],
  ['XADD s NOMKSTREAM MAXLEN = 2 IDMPAUTO p 1-0 a 1', 'XADD s NOMKSTREAM MAXLEN = 2 1-0 a 1'],
  ['XADD s 1-0 IDMP 1', 'XADD s 1-0 IDMP 1'],
  ['BITROAROP AND d a b', 'BITOP AND d a b'],
  ['XCFGSET s IDMP-DURATION 10', undefined],
])('%s of Redis 8 is rewritten', (line, wanted) => {
  const words = line.split(' ')
  expect(rewritten(words[0]!.toLowerCase(), argumentsOf(request(...words)))?.join(' ')).toBe(wanted)
})
