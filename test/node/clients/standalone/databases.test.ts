/**
 * Across databases and across nodes, on the standalone port.
 *
 * @module-tag release
 */
import {join} from 'node:path'
import {afterAll, beforeAll, beforeEach, describe, expect, test} from 'vitest'
import {plain, type Plain} from '../../../core/server-support.ts'
import {DatabaseNodes} from '../../../support/database-nodes.ts'
import {encodeCommand, callOnce} from '../../../support/raw-connection.ts'
import {parseReply} from '../../../support/resp-split.ts'
import {tempDir} from '../../../support/temp.ts'
import {waitFor} from '../../../support/wait.ts'
import {connectTo, liveNode} from '../../live-node.ts'
import type {NodeOptions, RunningNode} from '../../../../src/node/options.ts'

/** Sends a command, whose words have no blanks, and gives the next reply or message. */
type Say = (line?: string) => Promise<Plain>

/** Without a database: on the cluster port. */
async function client(node: RunningNode, database?: number): Promise<Say> {
  const connection = await connectTo(database === undefined ? node : node.standalone!.port)
  await connection.call('SELECT', `${database ?? 0}`)
  return async (line) => {
    if (line !== undefined) connection.write(encodeCommand(line.split(' ')))
    return plain(parseReply((await connection.replies(1, 30_000))[0]!))
  }
}

async function until(say: Say, line: string, wanted: RegExp): Promise<void> {
  await waitFor(`${line} gives ${wanted}`, async () => wanted.test(JSON.stringify(await say(line))))
}

describe('on three nodes', () => {
  const cluster = new DatabaseNodes()
  /** The master of database 0; a database with another master, and that one; the third node. */
  let home: RunningNode
  let far = 1
  let away: RunningNode
  let third: RunningNode

  beforeAll(async () => {
    await cluster.start(3)
    home = await cluster.masterOf(0)
    while ((away = await cluster.masterOf(far)) === home) far++
    third = cluster.nodes.find((node) => node !== home && node !== away)!
  }, 120_000)
  afterAll(() => cluster.stop())
  beforeEach(async () => void (await callOnce(home.standalone!.port, 'FLUSHALL')))

  test('INFO and FLUSHALL take in all databases, and no other key', async () => {
    const [zero, other, stranger] = [await client(third, 0), await client(third, far), await client(home)]
    await stranger('SET mine{0} v')
    await zero('MSET a 1 b 2')
    await other('SET c 3 EX 1000')
    await until(
      zero,
      'INFO',
      new RegExp(
        `redis_mode:standalone.*tcp_port:${third.standalone!.port}.*role:master.*db0:keys=2,expires=0.*db${far}:keys=1,expires=1`,
      ),
    )
    expect(await zero('WAIT 1 0')).toBeGreaterThan(0)
    expect([await zero('FLUSHALL'), await other('DBSIZE'), await stranger('GET mine{0}')]).toEqual(['OK', 0, 'v'])
    await until(zero, 'INFO keyspace', /^[^:]*$/)
  })

  test('the slow log shows keys as they were sent', async () => {
    const say = await client(home, 0)
    await say('CONFIG SET slowlog-log-slower-than 0')
    await say('MGET a b')
    expect(JSON.stringify(await say('SLOWLOG GET'))).toContain('["MGET","a","b"]')
  })

  test('opposite MOVEs end, and neither lose nor double a key', async () => {
    const [zero, other] = [await client(home, 0), await client(away, far)]
    await zero('MSET one v both zero')
    await other('SET both far')
    let moved = 0
    for (let round = 0; round < 30; round++) {
      expect(await Promise.all([zero(`MOVE both ${far}`), other('MOVE both 0')])).toEqual([0, 0])
      const [there, back] = await Promise.all([zero(`MOVE one ${far}`), other('MOVE one 0')])
      moved += Number(there) - Number(back)
      expect([await zero('EXISTS one'), await other('EXISTS one')]).toEqual([1 - moved, moved])
    }
    expect(await Promise.all([zero(`COPY both both DB ${far} REPLACE`), other('COPY both both DB 0 REPLACE')])).toEqual(
      [1, 1],
    )
  })

  test('a key stays if the destination refuses it', async () => {
    const [zero, other] = [await client(third, 0), await client(away, far)]
    await zero('SET k v')
    await other('CONFIG SET min-replicas-to-write 3')
    const reply = await zero(`MOVE k ${far}`)
    await other('CONFIG SET min-replicas-to-write 0')
    expect([reply, await zero('GET k')]).toEqual([expect.stringMatching(/^-NOREPLICAS/), 'v'])
  })

  test('a transaction or script over several databases is refused whole', async () => {
    const say = await client(home, 0)
    for (const line of ['SELECT 1', 'MOVE k 1', 'COPY k k DB 1', 'SWAPDB 0 1', 'FLUSHALL']) {
      for (const queued of ['MULTI', 'SET k v', line, 'SET k w']) await say(queued)
      expect(await say('EXEC')).toMatch(/^-EXECABORT .*one database/)
      const calls = ['SET k v', line, 'SET k w'].map((call) => `redis.call('${call.replaceAll(' ', "','")}')`)
      expect(await say(`EVAL ${calls.join(';')} 0`)).toMatch(/^-ERR .*one database/)
      expect(await say('DBSIZE')).toBe(0)
    }
  })

  test('SWAPDB holds on all nodes, and for clients that wait or track', async () => {
    const [other, tracker] = [await client(away, far), await client(third, 0)]
    await other('RPUSH jobs j j j')
    for (const line of ['HELLO 3', 'CLIENT TRACKING ON', 'GET k']) await tracker(line)
    const waiting = (await Promise.all(cluster.nodes.map((node) => client(node, 0)))).map((say) => say('BLPOP jobs 0'))
    await until(await client(home), 'INFO clients', /blocked_clients:3/)
    expect(await other(`SWAPDB 0 ${far}`)).toBe('OK')
    expect(await Promise.all(waiting)).toEqual(waiting.map(() => ['jobs', 'j']))
    expect(await tracker()).toEqual(['invalidate', null])
    expect(await callOnce(third.address.port, 'CLUSTER', 'STATE')).toContain(`"databaseTags":[${far},`)
    await other(`SWAPDB 0 ${far}`)
  })

  test('subscribers of all nodes are reached and counted', async () => {
    const [one, two, speaker] = [await client(home, 0), await client(away, 3), await client(third, 0)]
    for (const say of [one, two])
      for (const line of ['SUBSCRIBE news', 'PSUBSCRIBE n*', 'SSUBSCRIBE s']) await say(line)
    await until(speaker, 'PUBSUB SHARDNUMSUB s', /2/)
    expect([await speaker('SPUBLISH s m'), await one(), await two()]).toEqual([
      2,
      ['smessage', 's', 'm'],
      ['smessage', 's', 'm'],
    ])
    expect([await speaker('PUBSUB CHANNELS'), await speaker('PUBSUB NUMPAT'), await speaker('PUBLISH news m')]).toEqual(
      [['news'], 1, 4],
    )
    expect(await callOnce(third.address.port, 'PUBLISH', 'news', 'm')).toBe(':0\r\n')
    await one('QUIT')
    await until(speaker, 'PUBSUB NUMSUB news', /1/)
  })

  test('notifications name the database, reach other nodes, and outlast a master', async () => {
    const [say, listener, stranger] = [await client(third, 0), await client(third, 0), await client(home)]
    await say('CONFIG SET notify-keyspace-events Kg')
    await stranger('CONFIG SET notify-keyspace-events K$')
    for (const subscriber of [listener, stranger]) await subscriber('PSUBSCRIBE *')
    const heard = async (from: Say): Promise<string> => ((await from()) as string[]).slice(2).join(' ')
    for (const line of ['SET k v', `MOVE k ${far}`, 'SET other v']) await say(line)
    expect([await heard(listener), await heard(listener)].sort()).toEqual([
      '__keyspace@0__:k move_from',
      `__keyspace@${far}__:k move_to`,
    ])
    expect([await heard(stranger), await heard(stranger)]).toEqual([
      '__keyspace@0__:{0}k set',
      '__keyspace@0__:{0}other set',
    ])
    await home.stop('it leaves')
    for (const line of ['SWAPDB 0 15', 'SELECT 15', 'DEL other']) await say(line)
    expect(await heard(listener)).toBe('__keyspace@15__:other del')
  })
})

test('a swap is saved, logged and loaded, and so is a transaction over two databases', async () => {
  const inOneLife = async (options: Partial<NodeOptions>, ...lines: string[]): Promise<Plain> => {
    const node = await liveNode({...options, standalonePort: 0})
    const say = await client(node, 0)
    for (const line of lines) await say(line)
    await say('SELECT 2')
    return say('GET k').finally(() => node.stop('end of its life'))
  }
  const dataDir = tempDir('databases').path
  const saveFile = join(tempDir('databases').path, 'kv.save')
  for (const options of [{dataDir}, {saveFile}])
    await inOneLife(options, 'MULTI', 'SET k v', 'MOVE k 1', 'EXEC', 'SWAPDB 1 2')
  for (const options of [{dataDir}, {saveFile}, {load: [join(dataDir, 'log')]}])
    expect(await inOneLife(options)).toBe('v')
})
