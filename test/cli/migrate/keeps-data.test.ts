/**
 * Set-ups in which a migration could lose data, or let somebody do more than before.
 *
 * @module-tag ci
 */
import {expect, test} from 'vitest'
import {connectTo, pipeline} from '../../node/live-node.ts'
import {runAll} from '../../redis-files/content.ts'
import {nodeWithDatabases} from '../../redis-files/support.ts'
import {callOnce} from '../../support/database-nodes.ts'
import {backUp} from '../backup/support.ts'
import {Mover, oldServer, urlOf} from './support.ts'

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
  const {old, mover} = await pair({'rename-command': 'FLUSHALL ""', 'min-replicas-to-write': '1'})
  const {notes} = await mover.follow(urlOf(old))
  expect(notes.join('\n')).toMatch(/counts as a replica[^]*removed or renamed FLUSHALL, .* -flushall\./)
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
