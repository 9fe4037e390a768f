/**
 * Set-ups in which a migration could lose data, or let somebody do more than before.
 *
 * @module-tag ci
 */
import {expect, test} from 'vitest'
import {connectTo, pipeline} from '../../node/live-node.ts'
import {runAll} from '../../redis-files/content.ts'
import {nodeWithDatabases} from '../../redis-files/support.ts'
import {waitFor} from '../../support/wait.ts'
import {backUp} from '../backup/support.ts'
import {Mover, oldServer, urlOf} from './support.ts'
import {callOnce} from '../../support/raw-connection.ts'

const lines = (...texts: string[]): string[][] => texts.map((text) => text.split(' '))

async function pair(config: Record<string, string> = {}) {
  const [old, kv] = await Promise.all([oldServer(config), nodeWithDatabases()])
  return {old: old.port, kv, mover: new Mover(kv.address.port)}
}

test('a trim with LIMIT, and a COPY that names its own database before a SWAPDB, are applied', async () => {
  const {old, mover} = await pair()
  await mover.follow(urlOf(old))
  await runAll(old, lines(...Array.from({length: 300}, () => 'XADD s MAXLEN ~ 100 LIMIT 1000 * n 1')))
  await runAll(old, lines('XTRIM s MINID ~ 99999999999999 LIMIT 100'))
  await runAll(old, lines('SELECT 1', 'MULTI', 'MSET a 1 b 2', 'COPY a b DB 1 REPLACE', 'SWAPDB 0 1', 'EXEC'))
  expect(await mover.verify()).toMatchObject({keys: 3, differences: 0})
})

test('a transaction takes no CONFIG or ACL to the old server', async () => {
  const {old, kv, mover} = await pair()
  await mover.follow(urlOf(old))
  const client = await connectTo(kv.plain)
  for (const line of ['CONFIG SET maxmemory 1gb', 'ACL SETUSER new', 'ACL WHOAMI']) {
    const replies = await pipeline(client, lines('MULTI', 'INCR k', line, 'EXEC'))
    expect(replies.at(-1)).toMatch(/^-EXECABORT .*by themselves/)
  }
  const there = await pipeline(await connectTo(old), lines('EXISTS k', 'ACL GETUSER new'))
  expect(there).toEqual([':0\r\n', '$-1\r\n'])
})

test.each([0, 10])('a source that returns with %i of 1,000 keys erases the copy only with --replace', async (left) => {
  const {old, kv, mover} = await pair({'enable-debug-command': 'yes'})
  await runAll(old, lines('DEBUG POPULATE 1000'))
  await (await mover.follow(urlOf(old))).stop()
  await runAll(old, lines('FLUSHALL', `DEBUG POPULATE ${left}`, 'DEBUG CHANGE-REPL-ID'))
  await expect(mover.start(urlOf(old)).ended).rejects.toThrow(`has ${left} keys, and kv's copy has 1,000`)
  expect(await backUp(kv.address.port)).toMatchObject({keys: 1_000})
  await mover.follow(urlOf(old), {replaces: true})
  expect(await mover.verify()).toMatchObject({keys: left, differences: 0})
})

test('--replace does not cover a loss that happens after the follower has resumed', async () => {
  const {old, mover} = await pair({'enable-debug-command': 'yes'})
  await runAll(old, lines('DEBUG POPULATE 1000'))
  await (await mover.follow(urlOf(old))).stop()
  const {ended} = await mover.follow(urlOf(old), {replaces: true})
  await runAll(old, lines('MULTI', 'CLIENT KILL TYPE replica', 'FLUSHALL', 'DEBUG CHANGE-REPL-ID', 'EXEC'))
  await expect(ended).rejects.toThrow("kv's copy has 1,000")
})

test('a backup of half a copy is refused', async () => {
  const {old, kv, mover} = await pair()
  await (await mover.follow(urlOf(old))).stop()
  await mover.with((target) => target.change(() => ({phase: 'copying'})))
  await expect(backUp(kv.address.port)).rejects.toThrow("only a part of the old server's data")
})

test('the operator hears of removed commands, and that the follower counts as a replica', async () => {
  const {old, kv, mover} = await pair({'rename-command': 'FLUSHALL ""', 'min-replicas-to-write': '1'})
  const {notes} = await mover.follow(urlOf(old))
  expect(notes.join('\n')).toMatch(/counts as a replica[^]*removed or renamed FLUSHALL\. kv disables/)
  expect(await callOnce(kv.address.port, 'FLUSHALL')).toMatch(/^-ERR unknown command/)
})

test('the password of a limited user default gains nothing on kv', async () => {
  const {old, kv, mover} = await pair()
  await callOnce(kv.address.port, 'ACL', 'SETUSER', 'default', '>own')
  await callOnce(old, 'ACL', 'SETUSER', 'mover', 'on', '>sesame', '~*', '&*', '+@all')
  await callOnce(old, 'ACL', 'SETUSER', 'default', 'reset', 'on', '>shop', '~shop:*', '+@read')
  mover.password = 'own'
  const {notes} = await mover.follow(urlOf(old, 'mover:sesame@'))
  expect(await callOnce(kv.plain, 'AUTH', 'shop')).toMatch(/^-WRONGPASS/)
  expect(notes.join('\n')).toContain('may do less')
})

test('an open kv takes no protected data, unless the operator allows that', async () => {
  const {old, mover} = await pair({requirepass: 'sesame'})
  const url = urlOf(old, ':sesame@')
  await expect(mover.start(url).ended).rejects.toThrow('needs no password')
  expect((await mover.status()).phase).toBe('none')
  await mover.follow(url, {allowsOpen: true})
  await expect(mover.cutover({confirm: (text) => Promise.reject(new Error(text))})).rejects.toThrow('needs no password')
})

test('a copy by SCAN and a takeover ask about wider permissions, as the cutover does', async () => {
  const {old, mover} = await pair({'rename-command': 'SHUTDOWN ""'})
  const confirm = (text: string): Promise<void> => Promise.reject(new Error(text))
  await expect(mover.start(urlOf(old), {scans: true, confirm}).ended).rejects.toThrow('renamed SHUTDOWN')
  await callOnce(old, 'MSET', 'a', 1, 'b', 2)
  await (await mover.follow(urlOf(old))).stop()
  await waitFor('the follower is missed', async () => !(await mover.status()).isFollowerRunning)
  await expect(mover.takeOver({confirm})).rejects.toThrow(/copy of 2 keys.*renamed SHUTDOWN/)
})

test('a subscriber loses its connection when a new copy leaves messages out, and gets sharded ones', async () => {
  const {old, kv, mover} = await pair({'enable-debug-command': 'yes'})
  const first = await mover.follow(urlOf(old))
  const subscriber = await connectTo(kv.plain)
  await subscriber.call('SSUBSCRIBE', 'news')
  for (const port of [old, kv.plain]) {
    await callOnce(port, 'SPUBLISH', 'news', `by ${port}`)
    expect(String(await subscriber.reply())).toContain(`by ${port}`)
  }
  await first.stop()
  await runAll(old, lines('SPUBLISH news lost', 'DEBUG CHANGE-REPL-ID'))
  await mover.follow(urlOf(old))
  await waitFor('it is disconnected', () => subscriber.closed)
})

test('a script that only the old server knows fails from the first call, and a loaded one survives', async () => {
  const {old, kv, mover} = await pair()
  const sha = (await callOnce(old, 'SCRIPT', 'LOAD', 'return 1')).split('\r\n')[1]!
  await mover.follow(urlOf(old))
  const client = await connectTo(kv.plain)
  expect(await client.call('EVALSHA', sha, 0)).toMatch(/^-NOSCRIPT/)
  await client.call('SCRIPT', 'LOAD', 'return 1')
  expect(await client.call('EVALSHA', sha, 0)).toBe(':1\r\n')
  await mover.cutover()
  expect(await client.call('EVALSHA', sha, 0)).toBe(':1\r\n')
})

test('a long command runs in steps, and the node answers meanwhile', async () => {
  const {old, kv, mover} = await pair()
  await callOnce(old, 'EVAL', "for i = 1, 100000 do redis.call('ZADD', 'day', i, i) end", 0)
  await mover.follow(urlOf(old))
  const hasHold = async (): Promise<boolean> =>
    /^blocked_clients:[1-9]/m.test(await callOnce(kv.address.port, 'INFO', 'clients'))
  await callOnce(old, 'ZUNIONSTORE', 'week', 3, 'day', 'day', 'day')
  await waitFor('the node says that it is at work', hasHold, {intervalMs: 1})
  expect(await mover.verify()).toMatchObject({keys: 2, differences: 0})
})

test('kv takes over from a dead source, and not from a living one or with half a copy', async () => {
  const [server, kv] = await Promise.all([oldServer(), nodeWithDatabases()])
  const mover = new Mover(kv.address.port)
  const {ended} = await mover.follow(urlOf(server.port))
  await callOnce(kv.plain, 'SET', 'a', 1)
  await mover.caughtUp()
  await expect(mover.takeOver()).rejects.toThrow('no write has to be lost')
  await server.stop()
  await expect(mover.cutover()).rejects.toMatchObject({hint: expect.stringContaining('--use-copy')})
  await mover.takeOver()
  expect((await ended).phase).toBe('done')
  expect(await pipeline(await connectTo(kv.plain), lines('INCR a', 'DBSIZE'))).toEqual([':2\r\n', ':1\r\n'])
  await mover.with((target) => target.change(() => ({phase: 'copying'})))
  await expect(mover.takeOver()).rejects.toThrow('only a part')
})

test('kv takes over from a source that has returned empty, and fences it', async () => {
  const {old, kv, mover} = await pair({'enable-debug-command': 'yes'})
  const {ended} = await mover.follow(urlOf(old))
  await runAll(old, lines(...Array.from({length: 200}, (_, i) => `SET k${i} v`)))
  await mover.caughtUp()
  await runAll(old, lines('MULTI', 'CLIENT KILL TYPE replica', 'FLUSHALL', 'DEBUG CHANGE-REPL-ID', 'EXEC'))
  await expect(ended).rejects.toMatchObject({hint: expect.stringContaining('--use-copy')})
  await mover.takeOver()
  expect([await callOnce(kv.plain, 'DBSIZE'), await callOnce(old, 'SET', 'a', 1)]).toEqual([
    ':200\r\n',
    expect.stringMatching(/^-NOREPLICAS/),
  ])
})
