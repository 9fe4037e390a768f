/**
 * LangGraph, LangChain, Redis OM, RedisVL and node-redis, unchanged, through the proxy to three nodes. Database 0 is
 * spread.
 *
 * @module-tag ci
 */
import {SyntheticEmbeddings} from '@langchain/core/utils/testing'
import {Annotation, START, StateGraph} from '@langchain/langgraph'
import {RedisSaver} from '@langchain/langgraph-checkpoint-redis'
import {RedisStore} from '@langchain/langgraph-checkpoint-redis/store'
import {validate} from '@langchain/langgraph-checkpoint-validation'
import {RedisVectorStore} from '@langchain/redis'
import {createRequire} from 'node:module'
import {createClient} from 'redis'
import {Repository, Schema} from 'redis-om'
import {afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, test} from 'vitest'
import {connect} from '../../../src/client/index.ts'
import {ProxyProcess} from '../../proxy/proxy-process.ts'
import {run} from '../../support/child.ts'
import {DatabaseNodes} from '../../support/database-nodes.ts'
import {existsSync} from 'node:fs'
import {callOnce} from '../../support/raw-connection.ts'

const cluster = new DatabaseNodes()
const embeddings = new SyntheticEmbeddings({vectorSize: 4})
let proxy: ProxyProcess
const urlOf = (database: number): string => `redis://127.0.0.1:${proxy.port}/${database}`

/** These libraries take a client of node-redis 4, which they install for themselves. */
async function olderClient(database: number): Promise<never> {
  const older = createRequire(createRequire(import.meta.url).resolve('redis-om'))('redis') as {
    createClient: typeof createClient
  }
  const client = await older.createClient({url: urlOf(database)}).connect()
  onTestFinished(() => client.disconnect())
  return client as never
}

beforeAll(async () => {
  await cluster.start(3, {spread: 0})
  proxy = await ProxyProcess.start(cluster.nodes.map(({standalone}) => standalone!.port))
})

afterAll(async () => {
  await proxy?.stop()
  await cluster.stop()
})

describe.each([0, 1])('in database %i', (database) => {
  test('a LangGraph agent continues from its checkpoints', async () => {
    const checkpointer = await RedisSaver.fromUrl(urlOf(database))
    onTestFinished(() => checkpointer.end())
    const state = Annotation.Root({count: Annotation<number>({reducer: (a, b) => a + b, default: () => 0})})
    const agent = new StateGraph(state)
      .addNode('add', () => ({count: 1}))
      .addEdge(START, 'add')
      .compile({checkpointer})
    const thread = {configurable: {thread_id: 'user-1'}}
    await agent.invoke({count: 10}, thread)
    expect(await agent.invoke({count: 10}, thread)).toEqual({count: 22})
    const steps = []
    for await (const {metadata} of agent.getStateHistory(thread)) steps.push(metadata?.step)
    expect(steps).toEqual([4, 3, 2, 1, 0, -1])
  })

  test("LangGraph's store", async () => {
    const store = await RedisStore.fromConnString(urlOf(database), {index: {dims: 4, embed: embeddings}})
    onTestFinished(() => store.close())
    for (const text of ['likes tea', 'owns a boat', 'lives in Oslo']) await store.put(['users', 'ada'], text, {text})
    await store.delete(['users', 'ada'], 'likes tea')
    expect(await store.get(['users', 'ada'], 'owns a boat')).toMatchObject({value: {text: 'owns a boat'}})
    expect(await store.search(['users'])).toHaveLength(2)
    expect(await store.search(['users'], {query: 'lives in Oslo', limit: 1})).toMatchObject([{key: 'lives in Oslo'}])
    expect(await store.listNamespaces()).toEqual([['users', 'ada']])
  })

  test("LangChain's vector store", async () => {
    const store = new RedisVectorStore(embeddings, {redisClient: await olderClient(database), indexName: 'notes'})
    for (const topic of ['cats', 'ships'])
      await store.addDocuments(
        ['one', 'two', 'three'].map((word) => ({pageContent: `${word} about ${topic}`, metadata: {topic}})),
      )
    expect(await store.similaritySearch('two about cats', 1)).toMatchObject([{pageContent: 'two about cats'}])
    expect(await store.similaritySearch('any text', 10)).toHaveLength(6)
    await store.delete({deleteAll: true})
    expect(await store.checkIndexExists()).toBe(false)
  })

  test.each(['JSON', 'HASH'] as const)('Redis OM with %s', async (dataStructure) => {
    const fields = {
      title: {type: 'text'},
      artist: {type: 'string'},
      year: {type: 'number', sortable: true},
      isLive: {type: 'boolean'},
      at: {type: 'point'},
    } as const
    const albums = new Repository(
      new Schema(`album${dataStructure}`, fields, {dataStructure}),
      await olderClient(database),
    )
    await albums.createIndex()
    await albums.save({
      title: 'Running Waters',
      artist: 'A. B-C',
      year: 1990,
      isLive: true,
      at: {longitude: 8, latitude: 47},
    })
    await albums.save({title: 'Still Water', artist: 'D', year: 2001, isLive: false})
    const searches = [
      albums.search().where('title').matches('water').and('artist').not.equals('D'),
      albums.search().where('artist').equals('A. B-C').or('year').lt(1900),
      albums.search().where('title').matches('runing', {fuzzyMatching: true}),
      albums.search().where('isLive').true(),
      albums
        .search()
        .where('at')
        .inRadius((circle) => circle.origin(8, 47.01).radius(5).km),
    ]
    for (const search of searches) expect(await search.return.all()).toMatchObject([{year: 1990}])
    expect(await albums.search().sortDescending('year').return.first()).toMatchObject({year: 2001})
  })

  test('RedisVL', {tags: ['release']}, async (context) => {
    const python = `${process.env.XDG_CACHE_HOME ?? `${process.env.HOME}/.cache`}/kv-redisvl/bin/python`
    context.skip(!existsSync(python), '`bash .ci/redisvl` installs RedisVL')
    const {exit, stderr} = await run(python, [`${import.meta.dirname}/redisvl_search.py`, urlOf(database)])
    expect(exit, stderr).toBe(0)
  })

  test('node-redis in RESP3, with a cursor that every node can read', async () => {
    const client = await createClient({url: urlOf(database), RESP: 3}).connect()
    onTestFinished(() => client.destroy())
    await client.ft.create('numbers', {n: {type: 'NUMERIC'}}, {PREFIX: 'n:'})
    for (let n = 0; n < 4; n++) await client.hSet(`n:${n}`, {n})
    expect(await client.ft.search('numbers', '@n>2')).toMatchObject({
      total: 1,
      documents: [{id: 'n:3', value: {n: '3'}}],
    })
    const {cursor} = await client.ft.aggregateWithCursor('numbers', '*', {
      STEPS: [{type: 'SORTBY', BY: '@n'}],
      COUNT: 1,
    })
    for (const [i, {standalone}] of cluster.nodes.entries()) {
      const other = await createClient({url: `redis://127.0.0.1:${standalone!.port}/${database}`}).connect()
      onTestFinished(() => other.destroy())
      expect(await other.ft.cursorRead('numbers', cursor)).toMatchObject({results: [{n: `${i + 1}`}]})
    }
  })
})

test("kv's library on the cluster port", async () => {
  const client = await connect(`127.0.0.1:${cluster.nodes[1]!.address.port}`)
  onTestFinished(() => client.close())
  await client.send(
    'FT.CREATE points ON JSON PREFIX 1 p: SCHEMA $.v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2'.split(
      ' ',
    ),
  )
  for (let i = 0; i < 9; i++) await client.json(`p:${i}`).set({v: [i]})
  const found = await client
    .index<{v: number[]}>('points')
    .search('*=>[KNN 2 @v $q AS d]', {params: {q: new Float32Array([10])}, count: 1})
  expect(found).toMatchObject({total: 2, documents: [{key: 'p:8', value: {v: [8]}, fields: {d: '4'}}]})
})

describe.each([0, 1])("LangGraph's validation suite in database %i", {tags: ['release']}, (database) => {
  Object.assign(globalThis, {afterAll, afterEach, beforeAll, beforeEach, describe, expect, it})
  validate({
    checkpointerName: '@langchain/langgraph-checkpoint-redis',
    async createCheckpointer() {
      await callOnce(proxy.port, 'FLUSHALL')
      return RedisSaver.fromUrl(urlOf(database))
    },
    destroyCheckpointer: (saver) => saver.end(),
  })
})
