/** What a node does during a restore: the fence, the revisions of KVFILL, its checksum, and the end. */
import {expect, test} from 'vitest'
import {tagBucket} from '../../../../src/base/database-tag.ts'
import {BucketDigest} from '../../../../src/core/storage/keyspace/bucket-digest.ts'
import {BucketSnapshot} from '../../../../src/core/storage/keyspace/bucket-snapshot.ts'
import {RecordWriter} from '../../../../src/record/codec.ts'
import {ERR_RESTORE_CHANGED, ERR_RESTORING, type Restore} from '../../../../src/protocol/restore.ts'
import {START_MS, TestEngine, error, type Argument, type Plain} from '../../support.ts'

const INTO_3 = {database: 3, tag: 3}
const END = 'f'.repeat(16)

function fenced(into: Restore['into'], kv = new TestEngine()) {
  let revision = 0
  const step = (isWriting = true): number => {
    const token = String(revision).padStart(16, '0')
    const restore = {token, revision: 0, source: 'a', name: 'a', into, startedAt: 0, isWriting}
    return (revision = kv.run('KVRESTORE', 'SET', revision, JSON.stringify(restore)) as number)
  }
  step()
  const fill = (...args: Argument[]): Plain => kv.run('KVFILL', '{3}', revision, ...args)
  const finish = (catalog?: object): Plain =>
    kv.run(
      'KVRESTORE',
      'FINISH',
      revision,
      END,
      ...(catalog ? [JSON.stringify({scripts: [], libraries: [], ...catalog})] : []),
    )
  return {kv, step, fill, finish}
}

function engineWith(...lines: string[]): TestEngine {
  const kv = new TestEngine()
  for (const line of lines) kv.run(...line.split(' '))
  return kv
}

function recordsOf(...lines: string[]): Buffer {
  const writer = new RecordWriter()
  new BucketSnapshot(engineWith(...lines).engine.effects, tagBucket(3), writer, false).step(Infinity)
  return writer.frame()
}

test('no client reads or writes a key until the whole restore has finished', () => {
  const kv = new TestEngine()
  const early = kv.connect()
  early.run('MULTI')
  early.run('SET', 'a', 1)
  const {fill, finish} = fenced(null, kv)
  expect(fill('LOAD', recordsOf('SET {3}a 1'))).toBe('OK')
  for (const line of ['GET a', 'SET a 1', 'KEYS *', 'SCAN 0', 'FLUSHALL', 'EVAL return 0'])
    for (const client of [kv.client, kv.connectTo(3)])
      expect(client.run(...line.split(' ')), line).toEqual(error(ERR_RESTORING))
  expect(early.run('EXEC')).toEqual({error: expect.stringContaining(ERR_RESTORING)})
  expect([finish(), kv.connectTo(3).run('GET', 'a')]).toEqual(['OK', '1'])
})

test('a restore of one database leaves the others, and the other keys of its bucket, as they are', () => {
  const {kv, fill, finish} = fenced(INTO_3, engineWith('SET stranger{3} 1', 'SET {0}a 1'))
  const other = kv.connectTo(0)
  expect([other.run('INCR', 'a'), kv.run('SET', 'plain', 1), fill('DIGEST')]).toEqual([2, 'OK', '0:0'])
  expect(kv.connectTo(3).run('SET', 'a', 1)).toEqual(error(ERR_RESTORING))
  for (const line of ['SWAPDB 0 3', 'FLUSHALL', 'MOVE a 3'])
    expect(other.run(...line.split(' '))).toHaveProperty('error')
  expect([fill('LOAD', recordsOf('SET {3}a 1')), fill('CLEAR'), finish()]).toEqual(['OK', 'OK', 'OK'])
  expect((kv.run('KEYS', '*') as string[]).sort()).toEqual(['plain', 'stranger{3}', '{0}a'])
})

test('a request of an earlier step is refused, and nothing is written before the target was found empty', () => {
  const {kv, step, fill} = fenced(null)
  const earlier = step()
  fill('LOAD', recordsOf('SET {3}a 1'))
  const now = step(false)
  expect(kv.run('KVFILL', '{3}', earlier, 'CLEAR')).toEqual(error(ERR_RESTORE_CHANGED))
  expect(kv.run('KVRESTORE', 'ABORT', earlier, END)).toEqual(error(ERR_RESTORE_CHANGED))
  expect(kv.run('KVFILL', '{3}', now + 1, 'CLEAR')).toEqual({error: expect.stringMatching(/^TRYAGAIN/)})
  expect([fill('CLEAR'), kv.run('DBSIZE')]).toEqual([{error: expect.stringContaining('not checked')}, 1])
})

test('a full node refuses records, and evicts nothing for them', () => {
  const {kv, fill} = fenced(INTO_3, engineWith('SET cached 1', 'CONFIG SET maxmemory-policy allkeys-lru'))
  kv.engine.eviction.maxBytes = 1
  expect(fill('LOAD', recordsOf('SET {3}a 1'))).toEqual({error: expect.stringMatching(/^OOM/)})
  expect(kv.engine.keyspace.keyCount).toBe(1)
})

test('the checksum tells every difference, and ignores the encoding', () => {
  const digest = (text: string): string => {
    const sum = new BucketDigest(engineWith(...text.split('; ')).engine.keyspace, tagBucket(3))
    while (!sum.isDone) sum.step(1)
    return sum.text
  }
  const later = START_MS + 1_000
  const differing = [
    ...['SET {3}a 1', 'SET {3}b 1', 'SET {3}a 2', `SET {3}a 1 PXAT ${later}`, `SET {3}a 1 PXAT ${later + 1}`],
    ...['HSET {3}a f 1 g 2', 'HSET {3}a f 2 g 1', `HSET {3}a f 1 g 2; HPEXPIREAT {3}a ${later} FIELDS 1 f`],
    ...['RPUSH {3}a 1 2', 'RPUSH {3}a 2 1', 'SADD {3}a 1', 'ZADD {3}a 1 m', 'ZADD {3}a 2 m'],
    ...['XADD {3}a 1-1 f 1', 'XADD {3}a 1-1 f 1; XGROUP CREATE {3}a g 0'],
  ]
  expect(new Set(differing.map(digest)).size).toBe(differing.length)
  expect(digest('CONFIG SET hash-max-listpack-entries 0; HSET {3}a g 2 f 1')).toBe(digest('HSET {3}a f 1 g 2'))
})

test('the cluster keeps its own users and password, and no setting makes it refuse writes', () => {
  const kv = engineWith('ACL SETUSER admin on >own +@all ~*', 'CONFIG SET requirepass secret')
  const rules = ['on', 'nopass', '~*', '+@all']
  const settings = {'min-replicas-to-write': '1', 'slowlog-max-len': '7', 'no-such-setting': '1'}
  const catalog = {
    ...{scripts: [], libraries: [], config: {settings, databaseEvents: 0, fsync: 'always'}},
    users: ['admin', 'default', 'shop'].map((name) => ({name, rules})),
  }
  expect(JSON.parse(kv.run('KVRESTORE', 'CHECK', JSON.stringify(catalog)) as string)).toMatchObject({
    ...{users: ['shop'], keptUsers: ['admin', 'default'], isOpen: false, wasOpen: true, settings: ['slowlog-max-len']},
    skippedSettings: [{name: 'min-replicas-to-write'}, {name: 'no-such-setting'}],
  })
  expect(fenced(null, kv).finish(catalog)).toBe('OK')
  expect(kv.engine.scripting.catalog.users.map(({name}) => name)).toEqual(['admin', 'shop'])
})

test('a function that the cluster defines differently, and a user who may not change users, are refused', () => {
  const kv = engineWith('ACL SETUSER loader on nopass ~* +kvrestore +kvfill')
  kv.run('FUNCTION', 'LOAD', "#!lua name=own\nredis.register_function('f', function() return 1 end)")
  const libraries = [{name: 'other', source: '', functions: [{name: 'f', description: null, flags: []}]}]
  const {finish} = fenced(null, kv)
  expect(finish({libraries})).toEqual(error('ERR Function f already exists'))
  kv.run('AUTH', 'loader', 'any')
  expect(finish({})).toEqual({error: expect.stringMatching(/^NOPERM .*acl\|setuser/)})
})

test('a hundred checksums of a long stream that take turns all end, with the same result', () => {
  const kv = new TestEngine()
  for (let i = 0; i < 2_000; i++) kv.run('XADD', '{3}s', '*', 'f', 'v'.repeat(500))
  const digests = Array.from({length: 101}, () => new BucketDigest(kv.engine.keyspace, tagBucket(3)))
  const alone = digests.pop()!
  alone.step(Infinity)
  for (let round = 0; round < 1_000; round++) for (const digest of digests) digest.step(1)
  expect(new Set(digests.map(({isDone, text}) => isDone && text))).toEqual(new Set([alone.text]))
})
