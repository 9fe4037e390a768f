/**
 * The JSON and Bloom calls of node-redis and redis-py, through the proxy to three nodes with a spread database.
 *
 * @module-tag ci
 */
import {fileURLToPath} from 'node:url'
import {createClient} from 'redis'
import {afterAll, expect, onTestFinished, test} from 'vitest'
import {ProxyProcess, pipeline} from '../../proxy/proxy-process.ts'
import {run} from '../../support/child.ts'
import {DatabaseNodes} from '../../support/database-nodes.ts'
import {beforeAllWith} from '../../support/programs.ts'

const cluster = new DatabaseNodes()
let proxy: ProxyProcess

beforeAllWith(['python3-redis'], async () => {
  await cluster.start(3, {spread: 0})
  proxy = await ProxyProcess.start(cluster.nodes.map(({standalone}) => standalone!.port))
})
afterAll(async () => {
  await proxy?.stop()
  await cluster.stop()
})

test.each([
  [3, 0],
  [2, 1],
] as const)('node-redis with RESP%i in database %i', async (RESP, database) => {
  const client = await createClient({RESP, database, socket: {host: '127.0.0.1', port: proxy.port}}).connect()
  onTestFinished(() => client.destroy())
  const {json, bf} = client
  const keys = Array.from({length: 30}, (_, i) => `js:${i}`)
  await json.mSet(keys.map((key, id) => ({key, path: '$', value: {id, tags: ['ü']}})))
  expect(await json.mGet([...keys, 'none'], '$.id')).toEqual([...keys.map((_, id) => [id]), null])
  expect(await json.set('js:1', '$.id', 5, {NX: true})).toBeNull()
  expect(await json.numIncrBy('js:1', '$.id', 1.5)).toEqual([2.5])
  expect(await json.arrAppend('js:1', '$.tags', {a: 1})).toEqual([2])
  expect(await json.arrPop('js:1', {path: '$.tags'})).toEqual([{a: 1}])
  expect(await json.type('js:1', {path: '$.*'})).toEqual(['number', 'array'])
  expect(await client.multi().json.merge('js:1', '$', {id: null}).json.get('js:1').exec()).toEqual([
    'OK',
    {tags: ['ü']},
  ])
  await bf.reserve('js:f', 0.001, 100)
  expect([await bf.add('js:f', 'a'), await bf.mExists('js:f', ['a', 'b']), await bf.card('js:f')]).toEqual([
    true,
    [true, false],
    1,
  ])
  expect(await bf.info('js:f')).toMatchObject({Capacity: 100, 'Number of filters': 1})
  const filters: string[] = []
  for await (const some of client.scanIterator({TYPE: 'MBbloom--', MATCH: 'js:*', COUNT: 10_000})) filters.push(...some)
  expect(filters).toEqual(['js:f'])
})

test('redis-py', async () => {
  const script = fileURLToPath(new URL('./redis_py_documents.py', import.meta.url))
  expect(await run('/usr/bin/python3', [script, String(proxy.port)])).toMatchObject({exit: 0, stderr: ''})
})

test('a user with @json gets only those commands, and each key of JSON.MGET is checked', async () => {
  await proxy.client('ACL SETUSER docs on >pw ~doc:* +@json')
  const client = await proxy.client('AUTH docs pw', 'JSON.MSET doc:1 $ 1 doc:2 $ 2')
  expect(await pipeline(client, 'JSON.MGET doc:1 doc:2 .')).toEqual([['1', '2']])
  for (const request of ['JSON.MGET doc:1 other .', 'JSON.DEBUG MEMORY other', 'BF.ADD doc:3 a'])
    await expect(pipeline(client, request)).rejects.toThrow(/^NOPERM/)
})

test('changes are notified, and invalidate what a client has cached', async () => {
  const writer = await proxy.client('CONFIG SET notify-keyspace-events Kd', 'JSON.SET seen $ [1]')
  const [subscriber, cacher] = [await proxy.client('SUBSCRIBE __keyspace@0__:seen'), await proxy.client()]
  for (const request of ['HELLO 3', 'CLIENT TRACKING ON', 'JSON.GET seen']) await cacher.call(...request.split(' '))
  await pipeline(writer, 'JSON.ARRPOP seen', 'JSON.FORGET seen', 'BF.ADD seen a')
  expect((await subscriber.replies(3)).map((message) => message.toString().split('\r\n').at(-2))).toEqual([
    'json.arrpop',
    'json.del',
    'bf.add',
  ])
  expect(String(await cacher.replies(1))).toMatch(/invalidate.*seen/s)
})

test.each(['$ {', '$[ 1'])('JSON.MSET over several buckets sets nothing if one key gets %s', async (bad) => {
  const client = await proxy.client()
  await expect(pipeline(client, `JSON.MSET good $ 1 bad ${bad}`)).rejects.toThrow(/^(EOF|Error occurred)/)
  expect(await pipeline(client, 'EXISTS good')).toEqual(['0'])
})
