/**
 * The follower beside real servers.
 *
 * @module-tag release
 */
import {existsSync, readFileSync} from 'node:fs'
import {join} from 'node:path'
import {describe, expect, test} from 'vitest'
import {tagBucket} from '../../../src/base/database-tag.ts'
import {BucketSender} from '../../../src/tools/migrate/bucket-sender.ts'
import {connectTo, pipeline} from '../../node/live-node.ts'
import {contentOf, runAll} from '../../redis-files/content.ts'
import {FAR_MS, LIBRARY, randomData} from '../../redis-files/random-data.ts'
import {PEERS, nodeWithDatabases} from '../../redis-files/support.ts'
import {Authority} from '../../support/certificates.ts'
import {freePort} from '../../support/ports.ts'
import {waitFor} from '../../support/wait.ts'
import {Mover, oldServer, replicaOf, untilReplicated, urlOf, withoutOwnTimes} from './support.ts'
import {callOnce} from '../../support/raw-connection.ts'

const lines = (...texts: string[]): string[][] => texts.map((text) => text.split(' '))

async function pair(config: Record<string, string> = {}, program?: string) {
  const [old, kv] = await Promise.all([oldServer(config, program), nodeWithDatabases()])
  return {old: old.port, kv, mover: new Mover(kv.address.port)}
}

/** Behind the follower's back. */
function tamper(mover: Mover, command: string[], mark?: string): Promise<void> {
  return mover.during(async ({target, migration}) => {
    const [sender, bucket] = [new BucketSender({target, follower: migration.follower}), tagBucket(0)]
    const before = (await sender.readMarks([bucket])).get(bucket)!
    sender.marks.set(bucket, before)
    sender.of(bucket).select(0).add(command)
    await sender.send(() => 'between')
    sender.of(bucket)
    await sender.send(() => mark ?? before)
    await sender.drain()
  })
}

describe.each(PEERS)('from $name', (peer) => {
  test('a snapshot and a stream of every type arrive, verify agrees, and kv takes over', async () => {
    const {old, kv, mover} = await pair({'maxmemory-policy': 'volatile-ttl'}, peer.program)
    const data = {keys: 60, parts: 1500, hasFieldExpiry: peer.fieldExpiry !== 'drop'}
    await runAll(old, randomData({...data, seed: 1}))
    const replica = await replicaOf(old, peer.program)
    const {ended} = await mover.follow(urlOf(old))
    await runAll(old, randomData({...data, seed: 2, databases: [1, 5]}).slice(1))
    await runAll(old, [
      ...lines('SET moved 1 PXAT 4000000000000', 'MOVE moved 2', 'RPUSH l a b', 'COPY l l2 DB 2', 'COPY l l3'),
      ...lines('SWAPDB 2 3', 'SELECT 3', 'RPUSH l2 c', 'SELECT 7', 'SET flushed 1', 'FLUSHDB', 'FUNCTION DELETE lib'),
      ['FUNCTION', 'LOAD', LIBRARY.replace('7', '8')],
      ['EVAL', "redis.call('INCR', 'a') redis.call('SELECT', 8) redis.call('INCR', 'b')", 0],
      ['EVAL', "for i = 1, 5000 do redis.call('SADD', 's', 'm' .. i) end", 0],
      ...lines('SUNIONSTORE s2 s', 'COPY s s3 DB 9', 'SORT s ALPHA STORE sorted', 'RENAME s2 s4'),
    ])
    expect(await mover.verify()).toMatchObject({differences: 0, examples: []})
    await mover.cutover()
    expect((await ended).phase).toBe('done')
    await untilReplicated(old, replica.port)
    expect(withoutOwnTimes(await contentOf(kv.plain))).toEqual(withoutOwnTimes(await contentOf(replica.port)))
    expect(await callOnce(kv.plain, 'CONFIG', 'GET', 'maxmemory-policy')).toContain('volatile-ttl')
    expect(await callOnce(old, 'SET', 'late', 1)).toMatch(/^-NOREPLICAS/)
    expect(existsSync(mover.dir)).toBe(false)
  })
})

test.each(PEERS.filter(({name}) => name === 'REDIS_SERVER'))(
  'commands that only Redis 8 sends are followed',
  async (peer) => {
    const {old, mover} = await pair({}, peer.program)
    await mover.follow(urlOf(old))
    await runAll(old, [
      ...lines('XADD s IDMP p i * a 1', 'XADD s KEEPREF IDMPAUTO p MAXLEN ~ 9 * a 2', `XADD s ${FAR_MS}-1 a 3`),
      ...lines('XCFGSET s IDMP-DURATION 10', 'XGROUP CREATE s g 0', 'XREADGROUP GROUP g c STREAMS s >'),
      ...lines(
        `XNACK s g FATAL IDS 1 ${FAR_MS}-1`,
        'XTRIM s MAXLEN 2 ACKED',
        'SET a 1 IFDNE 0123456789abcdef',
        'SET b 2',
      ),
      ...lines('BITOP DIFF c a b', 'BITOP ONE d a b', 'ZADD z 1 m', 'ZUNIONSTORE u 1 z AGGREGATE COUNT'),
    ])
    expect(await mover.verify()).toMatchObject({keys: 7, differences: 0, examples: []})
  },
)

test('a follower that was stopped goes on in the selected database, without a snapshot and with nothing twice', async () => {
  const {old, kv, mover} = await pair()
  const client = await connectTo(old)
  const first = await mover.follow(urlOf(old))
  await pipeline(client, lines('SELECT 4', 'INCR n', 'SET t 5 PX 100', 'INCR t', 'PERSIST t', 'MOVE t 5'))
  expect(await client.call('WAIT', 1, 5000)).toBe(':1\r\n')
  await mover.caughtUp()
  await first.stop()
  expect((await mover.status()).problems).toEqual([expect.stringContaining('The follower is not running')])
  await expect(mover.cutover()).rejects.toThrow('The follower is not running')
  await client.call('INCR', 'n')
  await mover.follow(urlOf(old))
  expect(await client.call('INFO', 'stats')).toContain('sync_full:1\r')
  expect(await client.call('INFO', 'replication')).toContain('port=0,')
  await mover.cutover()
  expect(await contentOf(kv.plain)).toEqual(await contentOf(old))
})

test('a source that cannot go on from the spool is copied again', async () => {
  const {old, mover} = await pair({'enable-debug-command': 'yes', 'repl-diskless-sync': 'no'})
  await runAll(old, lines('SET kept 1', 'SET lost 1'))
  const first = await mover.follow(urlOf(old))
  await first.stop()
  await runAll(old, lines('DEL lost', 'DEBUG CHANGE-REPL-ID'))
  const {notes} = await mover.follow(urlOf(old))
  await waitFor('it copies again', () => notes.some((line) => line.includes('again')))
  await mover.caughtUp()
  expect(await mover.verify()).toMatchObject({keys: 1, differences: 0})
})

test('a bucket that has lost changes gets them again before the cutover, though it gets no new ones', async () => {
  const {old, kv, mover} = await pair()
  await mover.follow(urlOf(old))
  const {attempt, offset} = JSON.parse(readFileSync(join(mover.dir, 'master-0/state.json'), 'utf8')) as Record<
    string,
    string
  >
  await callOnce(old, 'INCR', 'n')
  await mover.caughtUp()
  await tamper(mover, ['DEL', 'n'], `${attempt}:${offset}`)
  await mover.cutover()
  expect(await callOnce(kv.plain, 'GET', 'n')).toBe('$1\r\n1\r\n')
})

test('verify names the keys that differ', async () => {
  const {old, mover} = await pair()
  await runAll(old, lines('HSET h a 1 b 2', 'SET gone 1', `SET timed 1 PXAT ${FAR_MS}`, 'SET same 1'))
  await mover.follow(urlOf(old))
  for (const command of lines('HSET h a 2 b 1', 'DEL gone', 'PERSIST timed', 'SET extra 1'))
    await tamper(mover, command)
  expect((await mover.verify()).examples.sort()).toEqual([
    '"gone": kv lacks it',
    '"h": the hash has other content in kv',
    `"timed": it expires at ${FAR_MS} there, and never in kv`,
    'database 0: kv has 1 key more',
  ])
})

test('with TLS and a user: the users come along, and commands are passed on', async () => {
  const [tlsPort, {ca, cert, key}] = [await freePort(), new Authority().issue({name: 'old', hosts: ['127.0.0.1']})]
  const tls = {'tls-port': String(tlsPort), 'tls-ca-cert-file': ca, 'tls-cert-file': cert, 'tls-key-file': key}
  const {old, kv, mover} = await pair(tls)
  await runAll(old, lines('ACL SETUSER mover on >sesame ~* &* +@all', 'ACL SETUSER app on >pw ~app:* +@string +eval'))
  const flags = {'source-ca': ca, 'source-cert': cert, 'source-cert-key': key}
  await mover.follow(`rediss://mover:sesame@127.0.0.1:${tlsPort}`, {}, flags)
  const app = await connectTo(kv.plain)
  expect([await app.call('AUTH', 'app', 'pw'), await app.call('INCR', 'app:n')]).toEqual(['+OK\r\n', ':1\r\n'])
  expect(await app.call('INCR', 'other')).toMatch(/^-NOPERM/)
  expect(await app.call('EVAL', "return redis.call('GET', 'app:n')", 0)).toBe('$1\r\n1\r\n')
  expect(await app.call('EVAL', "return redis.call('INCR', 'other')", 0)).toMatch(/^-.*(permission|can't access)/)
  expect(await callOnce(old, 'GET', 'app:n')).toBe('$1\r\n1\r\n')
  const asAdmin = [
    ['AUTH', 'mover', 'sesame'],
    ['INCR', 'other'],
    ['AUTH', 'app', 'pw'],
  ]
  expect((await pipeline(app, asAdmin))[1]).toBe(':1\r\n')
  expect(JSON.stringify([await mover.status(), await callOnce(kv.address.port, 'CLUSTER', 'STATE')])).not.toContain(
    'sesame',
  )
  await mover.cutover()
  expect(await app.call('INCR', 'app:n')).toBe(':2\r\n')
})

test('if PSYNC is forbidden, the follower says that writes must stop, and copies by SCAN', async () => {
  const {old, kv, mover} = await pair()
  await runAll(old, [...randomData({seed: 3, keys: 30, parts: 50}), ...lines('ACL SETUSER default -psync')])
  const asked: string[] = []
  const {ended} = mover.start(urlOf(old), {confirm: async (text) => void asked.push(text)})
  expect((await ended).phase).toBe('done')
  expect(asked).toEqual([expect.stringContaining('writes must stop')])
  expect(await contentOf(kv.plain)).toEqual(await contentOf(old))
})

test('bad input is refused before anything changes', async () => {
  const {old, kv, mover} = await pair({'enable-debug-command': 'yes'})
  const failure = (url: string): Promise<void> => mover.start(url).ended.then(() => undefined)
  await runAll(old, lines('ACL SETUSER mover on >right ~* +@all'))
  await expect(failure(urlOf(old, 'mover:wrong@'))).rejects.toMatchObject({
    code: 'E_AUTH',
    message: `127.0.0.1:${old} does not accept this user and password.`,
  })
  await expect(failure(urlOf(kv.plain))).rejects.toThrow('is kv')
  await expect(failure(urlOf(await freePort()))).rejects.toMatchObject({code: 'E_CONNECT'})
  await callOnce(kv.plain, 'SET', 'own', 1)
  await expect(failure(urlOf(old))).rejects.toThrow('kv has 1 key of its own')
  await runAll(old, lines('DEBUG POPULATE 400 key 100000'))
  await callOnce(kv.plain, 'CONFIG', 'SET', 'maxmemory', '10mb')
  await expect(failure(urlOf(old))).rejects.toThrow('left of its maxmemory')
  expect([(await mover.status()).phase, await callOnce(kv.plain, 'GET', 'own')]).toEqual(['none', '$1\r\n1\r\n'])
  await runAll(old, lines('FLUSHALL'))
  await mover.follow(urlOf(old), {replaces: true})
  await expect(mover.start(urlOf(old), {dir: `${mover.dir}2`}).ended).rejects.toThrow('Another follower is running')
  await mover.cutover()
  expect(await callOnce(kv.plain, 'DBSIZE')).toBe(':0\r\n')
})
