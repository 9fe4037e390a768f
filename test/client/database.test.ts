/** The client library on one database: of a real node, and of scripted standalone ports that fail. */
import {afterEach, expect, test} from 'vitest'
import {connect} from '../../src/client/index.ts'
import {ERR_NO_MASTER, ERR_OUTCOME_UNKNOWN} from '../../src/protocol/kvbatch.ts'
import {startKv} from '../support/kv.ts'
import {client, closeAll, closeLater, dataOf, failure} from './library.ts'
import {startScriptedServer, type ScriptedServer} from './scripted-server.ts'

afterEach(closeAll)

async function standalone(answer: () => string): Promise<ScriptedServer> {
  const server = await startScriptedServer(([name]) => {
    if (name === 'HELLO') return undefined
    if (name === 'CLUSTER') return '-ERR This instance has cluster support disabled\r\n'
    return ['INCRBY', 'INCR', 'EXEC', 'BLPOP'].includes(name!) ? `${answer()}\r\n` : '+OK\r\n'
  })
  return closeLater(server)
}

test('any keys of a database go together, on every kind of connection', async () => {
  const node = closeLater(await startKv({standalonePort: 0}))
  const db = await client(node, {db: 3})
  await db.pipeline().send(['MSET', 'a', '1', 'b', '2']).runAll()
  await db.transaction(['a', 'b'], async (tx) => tx.set('c', `${await tx.get('a')}${await tx.get('b')}`))
  const popped = db.send(['BLPOP', 'x', 'y', 0])
  await db.send(['RPUSH', 'y', 'job'])
  expect(await popped).toEqual(['y', 'job'])
  const keys: string[] = []
  for await (const key of db.scan({count: 1, type: 'string'})) keys.push(key)
  expect(keys.sort()).toEqual(['a', 'b', 'c'])
  expect(await closeLater(await connect(`redis://127.0.0.1:${node.port}/3`)).get('c')).toBe('12')
  const cluster = closeLater(await connect(`redis://127.0.0.1:${node.port}/0`))
  expect(await cluster.get('{3}c')).toBe('12')
  expect(await failure(cluster.send(['MGET', 'a', 'b']))).toMatchObject({code: 'E_USAGE'})
  expect(await failure(cluster.transaction(['a', 'b'], () => 0))).toMatchObject({code: 'E_USAGE'})
  expect((await failure(client(node, {db: 16}))).message).toContain('Database 16 cannot be selected')
})

test('a transaction watches every key of the database that its body reads', async () => {
  const db = await client(closeLater(await startKv({standalonePort: 0})), {db: 3})
  let runs = 0
  await db.transaction(['order'], async (tx) => {
    const sold = Number(await tx.get('sold'))
    if (runs++ === 0) await db.increment('sold')
    tx.set('sold', sold + 1)
  })
  expect([runs, await db.get('sold')]).toEqual([2, '2'])
})

test('a cluster without a standalone port, and a number that is none', async () => {
  const node = closeLater(await startKv())
  expect((await failure(client(node, {db: 0}))).hint).toContain('--standalone-port')
  expect((await failure(client(node, {db: 1.5}))).message).toBe('db is 1.5.')
})

test('a write whose outcome is unknown is maybe, and repeated only if it is idempotent', async () => {
  let asked = 0
  const server = await standalone(() => (++asked <= 4 ? `-${ERR_OUTCOME_UNKNOWN}` : ':7'))
  const db = await client(server.address)
  const maybe = {code: 'E_REPLY', outcome: 'maybe'}
  expect(await failure(db.increment('a'))).toMatchObject(maybe)
  expect(await failure(db.transaction('a', (tx) => tx.set('b', 1)))).toMatchObject(maybe)
  expect(await failure(db.send(['BLPOP', 'a', 0]))).toMatchObject(maybe)
  expect(await db.increment('a', 1, {idempotent: true})).toBe(7)
  expect(asked).toBe(5)
})

test('ports that are cut off from their cluster are left for one that is not', async () => {
  const down = `-${ERR_NO_MASTER}`
  const servers = await Promise.all([down, down, ':1'].map((answer) => standalone(() => answer)))
  const db = await client(
    servers.map(({address}) => address),
    {db: 2},
  )
  expect(await db.increment('a')).toBe(1)
  expect(dataOf(servers[2]!)[0]).toEqual(['SELECT', '2'])
})
