/** Which key a name means for `kv exec` and the console, on a node that has both kinds of ports. */
import {once} from 'node:events'
import {connect, createServer, type AddressInfo} from 'node:net'
import {expect, onTestFinished, test} from 'vitest'
import {startScriptedServer} from '../../../client/scripted-server.ts'
import {connectTo, liveNode, pipeline} from '../../../node/live-node.ts'
import {scanned, sorted, typistAt} from './support.ts'
import {callOnce} from '../../../support/raw-connection.ts'
import type {NodeOptions} from '../../../../src/node/options.ts'

/** `application` writes through the standalone port, and `clusterClient` through the cluster port. */
async function nodeWith(application: string[], clusterClient: string[] = [], options: Partial<NodeOptions> = {}) {
  const node = await liveNode({standalonePort: 0, ...options})
  const ports = {cluster: node.address.port, standalone: node.standalone!.port}
  const words = (lines: string[]): string[][] => lines.map((line) => line.split(' '))
  await pipeline(await connectTo(ports.standalone), words(application))
  await pipeline(await connectTo(ports.cluster), words(clusterClient))
  const stored = async (): Promise<string[]> => sorted((await typistAt(ports.cluster, {isClusterKeys: true}))('KEYS *'))
  return {...ports, stored}
}

test.each([
  ['ordinary', {}, '{0}'],
  ['spread', {spread: 0}, ''],
])('with an %s database 0, the cluster port gives what the application sees', async (_, options, tag) => {
  const node = await nodeWith(['SET foo app', 'SELECT 3', 'SET foo three'], [], options)
  const type = await typistAt(node.cluster)
  expect(await type('MSET a 1 b 2', 'MGET foo a {3}foo b none')).toEqual(['app', '1', 'three', '2', null])
  expect([await sorted(type('KEYS *')), await scanned(type)]).toEqual(Array(2).fill(['a', 'b', 'foo']))
  expect([await type('DBSIZE'), await type('KEYS {3}*'), await type('CLUSTER KEYSLOT foo')]).toEqual([
    3,
    ['{3}foo'],
    12_182,
  ])
  expect(await type('SET {4}new 1', 'MULTI', 'INCR a', 'INCR a', 'EXEC')).toEqual([2, 3])
  expect(await node.stored()).toEqual([`${tag}a`, `${tag}b`, `${tag}foo`, '{3}foo', '{4}new'])
  await type('FLUSHDB')
  expect(await node.stored()).toEqual(['{3}foo', '{4}new'])
  expect([await type('SELECT 3', 'GET foo'), await type('GET {3}foo')]).toEqual(['three', null])
  expect(type.notes).toEqual([])
})

test('a key is found whichever kind of client wrote it, and stays where it is', async () => {
  const application = ['MSET app 1 twin app {1}odd 1', 'SELECT 3', 'SET other 3']
  const node = await nodeWith(application, ['SET cluster 2', 'SET twin cluster'])
  const type = await typistAt(node.cluster)
  expect([await type('INCR app'), await type('INCR cluster'), await type('GET {1}odd')]).toEqual([2, 3, '1'])
  expect(await type('MGET cluster app none {0}app')).toEqual(['3', '2', null, '2'])
  expect([await type('GET twin'), type.notes]).toEqual(['cluster', [expect.stringContaining('--db 0')]])
  expect(await type('SET new 1', 'RENAME app renamed')).toBe('OK')
  expect(await node.stored()).toEqual(['cluster', 'new', 'twin', '{0}renamed', '{0}twin', '{0}{1}odd', '{3}other'])
  const names = ['cluster', 'new', 'renamed', 'twin', '{1}odd']
  expect([await sorted(type('KEYS *')), [...new Set(await scanned(type))]]).toEqual([names, names])
  expect(names).toContain(await type('RANDOMKEY'))
  expect(await type('SELECT 0', 'MGET twin cluster')).toEqual(['app', null])
  expect(await type('SELECT cluster', 'GET app')).toBe(null)
})

test('a command, a transaction or FLUSHDB that could mean both kinds of keys changes nothing', async () => {
  const node = await nodeWith(['SET app 1'], ['SET cluster 2'])
  const type = await typistAt(node.cluster)
  expect(await type('DBSIZE')).toBe(2)
  await expect(type('RENAME app cluster')).rejects.toThrow('would mix keys')
  await expect(type('MULTI', 'DEL app', 'DEL cluster')).rejects.toThrow('would mix keys')
  for (const line of ['DEL app', 'EXEC']) expect(await type(line)).toEqual({error: expect.stringMatching(/^EXECABORT/)})
  await expect(type('FLUSHDB')).rejects.toMatchObject({code: 'E_REFUSED'})
  await expect(type('MULTI', 'FLUSHDB')).rejects.toMatchObject({code: 'E_REFUSED'})
  expect(await node.stored()).toEqual(['cluster', '{0}app'])
  await (
    await typistAt(node.cluster, {namesZero: true})
  )('FLUSHDB')
  expect(await node.stored()).toEqual(['cluster'])
})

test("a script that deletes the cluster clients' last key goes on among their keys", async () => {
  const node = await nodeWith([], ['SET old 1'])
  const type = await typistAt(node.cluster)
  await type('FLUSHALL')
  await type.session.look()
  await type('SET new 1')
  expect(await node.stored()).toEqual(['new'])
})

test('plain names still find the keys of a spread database that is not database 0', async () => {
  const node = await nodeWith(['SET zero 0', 'SELECT 2', 'SET two 2'], [], {spread: 2})
  const type = await typistAt(node.cluster)
  expect(await type('MGET zero two')).toEqual(['0', '2'])
  await expect(type('FLUSHDB')).rejects.toMatchObject({code: 'E_REFUSED'})
})

test('an index is found on either port', async () => {
  const index = (name: string): string[] => [`FT.CREATE ${name} SCHEMA t TEXT`, `HSET ${name}:1 t lamp`]
  const node = await nodeWith(index('app'), index('cluster'))
  const type = await typistAt(node.cluster)
  for (const name of ['app', 'cluster'])
    expect(await type(`FT.SEARCH ${name} lamp NOCONTENT`)).toMatchObject({results: [{id: `${name}:1`}]})
  expect(await sorted(type('FT._LIST'))).toEqual(['app', 'cluster'])
})

test('on a standalone port every name is taken as it is, and CLUSTER reaches the cluster port', async () => {
  const node = await nodeWith([], ['SET foo cluster'])
  const type = await typistAt(node.standalone)
  expect([await type('SET {3}foo 1', 'GET foo'), await type('CLUSTER KEYSLOT foo')]).toEqual([null, 12_182])
  expect(await node.stored()).toEqual(['foo', '{0}{3}foo'])
})

test('a user who may only GET finds the key, and causes no denial', async () => {
  const node = await nodeWith(['SET foo app', 'ACL SETUSER ada on >a ~* +get', 'ACL SETUSER bob on >b ~* +get db=0'])
  const as = (user: string) => typistAt(node.cluster, {access: {user, password: user[0]}})
  expect(await (await as('ada'))('GET foo')).toBe('app')
  await callOnce(node.cluster, 'SET', 'foo', 'cluster')
  expect(await (await as('bob'))('GET foo')).toBe('app')
  expect(await callOnce(node.cluster, 'ACL', 'LOG')).toBe('*0\r\n')
})

test('KVLAYOUT needs a login, and counts only for a user who may count', async () => {
  const node = await nodeWith(['MSET a 1 b 2', 'ACL SETUSER ada on >a +get', 'CONFIG SET requirepass pw'])
  expect(await callOnce(node.cluster, 'KVLAYOUT')).toMatch(/^-NOAUTH/)
  const layoutFor = async (access: object) => (await typistAt(node.cluster, {access}))('KVLAYOUT')
  expect(await layoutFor({password: 'pw'})).toContain('"zeroKeys":2')
  expect(await layoutFor({user: 'ada', password: 'a'})).toContain('"zeroKeys":1')
})

test('AUTH and a new password hold for the connections that are opened later', async () => {
  const node = await nodeWith(['ACL SETUSER ada on >a ~* +@all'])
  const type = await typistAt(node.cluster)
  expect(await type('CONFIG SET requirepass new', 'SELECT 1', 'ACL WHOAMI')).toBe('default')
  expect(await type('AUTH ada a', 'SELECT 2', 'MULTI', 'ACL WHOAMI', 'EXEC')).toEqual(['ada'])
})

test('behind a tunnel, another server on the announced standalone port gets no data command', async () => {
  const [remote, local] = [await nodeWith(['SET foo remote']), await nodeWith(['SET foo local'])]
  const ask = (port: number, request: readonly string[]): Promise<string> => callOnce(port, ...request)
  const tunnel = await startScriptedServer((request) =>
    ask(remote.cluster, request).then((reply) => {
      if (request[0] !== 'KVLAYOUT') return reply
      const text = reply.split('\r\n')[1]!.replace(`:${remote.standalone},`, `:${local.standalone},`)
      return `$${text.length}\r\n${text}\r\n`
    }),
  )
  onTestFinished(() => tunnel.stop())
  const type = await typistAt(tunnel.address.port)
  expect(await type('SET new 1', 'GET {0}foo')).toBe('remote')
  expect(type.notes).toEqual([expect.stringContaining('No standalone port can be reached')])
  expect(await local.stored()).toEqual(['{0}foo'])
  await expect(type('FLUSHDB')).rejects.toMatchObject({code: 'E_REFUSED'})
})

test("on-stop is refused through an address that is not a node's own", async () => {
  const node = await nodeWith([])
  const relay = createServer((socket) =>
    socket
      .on('error', () => {})
      .pipe(connect(node.standalone, '127.0.0.1'))
      .on('error', () => {})
      .pipe(socket),
  )
  await once(relay.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void relay.close())
  const type = await typistAt((relay.address() as AddressInfo).port)
  await expect(type('CONFIG SET on-stop restart')).rejects.toThrow('is for one node')
})
