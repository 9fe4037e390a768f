/** The runs of a cluster that break the obvious design of search. spread.scenario.ts names the keys. */
import {deepStrictEqual} from 'node:assert'
import {Route, SETTLE_MS, type Client} from './route.ts'
import {OPTIONS} from './batches.scenario.ts'
import {SPREAD, open} from './spread.scenario.ts'
import {Prng} from '../../../../src/base/prng.ts'
import {keyOfBucket} from '../../../../src/protocol/migration.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

const CREATE = 'FT.CREATE idx SCHEMA t TAG n NUMERIC v VECTOR HNSW 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2'
const COUNT = 'FT.SEARCH idx @t:{x} LIMIT 0 0'

/** The keys a to d become documents with the numbers and vectors 1 to 4. */
function* openSpread(stage: Stage): ReturnType<typeof open> {
  const cast = yield* open(stage)
  const writes = ['a', 'b', 'c', 'd'].map((key, i) => `HSET ${key} t x n ${i + 1} v ${i + 1}`)
  cast.client.send(CREATE, ...cast.named(['DEL a b c d', ...writes]), COUNT)
  yield* cast.client.expect([4])
  return cast
}

function* unacknowledgedDelete(stage: Stage): Script {
  const {route, bucketOf, named} = yield* openSpread(stage)
  const replica = stage.nodeOf(stage.map.copies(bucketOf('a'))[1]!)
  const client = route.connect([route.entry, stage.leader].find((i) => i !== replica)!)
  yield* client.call(COUNT, [4])
  stage.sim.network.cut(stage.node(route.master).id, stage.node(replica).id)
  route.connect(route.master).send(...named(['DEL a']))
  yield stage.wait(5)
  client.send(COUNT)
  yield stage.wait(50)
  stage.lose(route.master, 'kill')
  yield* client.expect([4])
  yield* client.call(named(['EXISTS a'])[0]!, 1)
}

/** The route's master answers last. Meanwhile it gives a bucket to a node that has answered, or gets one from it. */
function* bucketMoves(stage: Stage, key: 'a' | 'd'): Script {
  const {route, client, bucketOf} = yield* openSpread(stage)
  const to = key === 'a' ? route.entry : route.master
  route.requests.isStalled = true
  client.send(COUNT)
  yield stage.wait(SETTLE_MS)
  stage.move(bucketOf(key), to)
  yield stage.until('the bucket has moved', () => stage.isServedBy(bucketOf(key), to))
  route.requests.isStalled = false
  yield* client.expect([4])
}

/** The search in the script makes the index take the change in, before the time limit undoes it. */
function* scriptIsUndone(stage: Stage): Script {
  const route = yield* Route.open(stage, [CREATE, 'HSET k t x'])
  const script = "redis.call('HSET', 'k', 't', 'y') redis.call('FT.SEARCH', 'idx', '*') while true do end"
  route.client.send('CONFIG SET script-time-limit 50', ['EVAL', script, '0'], 'HGET k t', COUNT)
  yield* route.client.expect('x', [1])
}

function* contentsMatch(stage: Stage): Script {
  const {route, client, named} = yield* openSpread(stage)
  route.requests.isStalled = true
  client.send(['FT.SEARCH', 'idx', '@n:[4 4]', 'RETURN', '1', 'n'])
  yield stage.wait(SETTLE_MS)
  yield* route.connect(route.entry).call(named(['HSET d n 9'])[0]!, 0)
  route.requests.isStalled = false
  yield* client.expect([1, named(['d'])[0]!, ['n', '4']])
}

/** Each copy's first scan numbers the documents in the order of its own hash table. */
function* pagesAcrossFailover(stage: Stage): Script {
  const keys = Array.from({length: 20}, (_, i) => `k${10 + i}`)
  const route = yield* Route.open(stage, [...keys.map((key) => `HSET ${key} t x n 1`), CREATE])
  yield* route.client.call('FT.SEARCH idx * SORTBY n NOCONTENT', [20, ...keys.slice(0, 10)])
  yield* route.failOver()
  yield* route.client.call('FT.SEARCH idx * SORTBY n NOCONTENT LIMIT 10 10', [20, ...keys.slice(10)])
}

function* partsAreJoined(stage: Stage): Script {
  const {route, client, named} = yield* openSpread(stage)
  const [, b, c, d] = named(['a b c d'])[0]!.split(' ') as [string, string, string, string]
  const knn = ['idx', '*=>[KNN 3 @v $q]', 'PARAMS', '2', 'q', '9', 'DIALECT', '2']
  const sums = 'GROUPBY 0 REDUCE SUM 1 @n AS sum REDUCE STDDEV 1 @n AS spread'
  for (const one of [client, route.connect(route.master)]) {
    yield* one.call(['FT.SEARCH', ...knn, 'NOCONTENT'], [3, d, c, b])
    yield* one.call(['FT.SEARCH', ...knn, 'NOCONTENT', 'SORTBY', 'n', 'LIMIT', '0', '1'], [3, b])
    yield* one.call(['FT.AGGREGATE', ...knn, ...sums.split(' ')], [1, ['sum', '9', 'spread', '1']])
    yield* one.call(`FT.AGGREGATE idx * ${sums}`, [1, ['sum', '10', 'spread', '1.29099444874']])
    yield* one.call('FT.AGGREGATE idx * GROUPBY 0 REDUCE QUANTILE 2 @n 0.5 AS q', [1, ['q', '2']])
    yield* one.call('FT.AGGREGATE idx * SORTBY 2 @n DESC LIMIT 1 2', [4, ['n', '3'], ['n', '2']])
    yield* one.call('FT.TAGVALS idx t', ['x'])
    one.send('FT.HYBRID idx SEARCH @n:[2 2] VSIM @v $q KNN 2 K 2 LOAD 1 @n PARAMS 2 q 9'.split(/ (?!2])/))
    yield* one.expect()
    deepStrictEqual((one.last as unknown[]).slice(1, 4), [3, 'results', ['2', '4', '3'].map((n) => ['n', n])])
  }
  client.send('FT.DROPINDEX idx DD', ...named(['EXISTS a b c d']), 'FT._LIST')
  yield* client.expect('OK', 0, [])
}

const WORDS = ['lamp', 'lamps', 'desk', 'red', 'reading', 'green', 'light', 'old']
const RANKED = ['lamp', 'red | desk green', 'l* ~old', '%lump% -red', 'w* | desk', '@g:{a | b} light']

function randomQuery(random: Prng): string {
  const pick = (list: readonly string[]): string => list[random.below(list.length)]!
  const clause = (): string => pick(['#', '#', '#*', '%#%', '~#', '-#', '(# | #)']).replaceAll('#', () => pick(WORDS))
  return [pick(WORDS), clause(), clause()].join(pick([' ', ' | ']))
}

/** Database 1 is ordinary, and gets the same documents. */
function* ranksAlike(stage: Stage): Script {
  const {route, client, bucketOf} = yield* open(stage)
  const random = new Prng(1)
  const ordinary = route.connect(route.entry)
  const {bucketsInPlay} = stage.sim
  const writes = Array.from({length: 40}, (_, i) => {
    const own = Array.from({length: 1 + random.below(6)}, () => WORDS[random.below(WORDS.length)]!)
    const rare = Array.from({length: 8}, (_, j) => `w${(7 * i + j) % 250}`)
    const key = `k${keyOfBucket(bucketsInPlay[i % bucketsInPlay.length]!)}:${i}`
    return ['HSET', key, 't', [...own, ...rare].join(' '), 'g', 'abc'[i % 3]!]
  })
  ordinary.send('SELECT 1')
  for (const one of [client, ordinary]) {
    one.send('FT.CREATE idx SCHEMA t TEXT g TAG', ...writes, 'FT.SEARCH idx * LIMIT 0 0')
    yield* one.expect([writes.length])
  }
  const compare = function* (): Script {
    for (const query of [...RANKED, randomQuery(random), randomQuery(random), randomQuery(random)])
      for (const scorer of ['TFIDF', 'BM25STD', 'BM25STD.NORM']) {
        const request = ['FT.SEARCH', 'idx', query, 'NOCONTENT', 'WITHSCORES', 'SCORER', scorer, 'DIALECT', '2']
        ordinary.send(request)
        yield* ordinary.expect()
        const wanted = ordinary.last
        yield* client.call(request, wanted)
        client.send('MULTI', request, 'EXEC')
        yield* client.expect([wanted])
      }
  }
  yield* compare()
  stage.move(bucketOf('a'), route.entry)
  yield* compare()
  stage.lose(route.master, 'kill')
  yield* compare()
}

function* flushThenCreate(client: Client): Script {
  client.send('FLUSHDB', 'FT._LIST', CREATE, 'HSET k t x', COUNT)
  yield* client.expect('OK', [], 'OK', 1, [1])
}

function* handoverWaits(stage: Stage): Script {
  const route = yield* Route.open(stage, ['HSET k t x'])
  const {indexes} = route.node(route.replica).engine.search
  // The replica gets no time for its first scan.
  Object.defineProperties(indexes, {
    work: {value: (left: number) => left, configurable: true},
    hasWork: {value: false, configurable: true},
  })
  yield* route.client.call(CREATE, 'OK')
  stage.move(route.bucket, route.replica)
  yield stage.wait(2_000)
  yield stage.must('the master still serves', () => stage.isServedBy(route.bucket, route.master), 0)
  for (const name of ['work', 'hasWork']) Reflect.deleteProperty(indexes, name)
  yield stage.must('the database moves', () => stage.isServedBy(route.bucket, route.replica), 2_000)
  yield* flushThenCreate(route.client)
}

export const search: readonly Scenario[] = [
  {name: 'a search does not see a DEL that is lost with its master', options: SPREAD, script: unacknowledgedDelete},
  {name: 'a search misses no bucket that moves', options: SPREAD, script: (stage) => bucketMoves(stage, 'a')},
  {name: 'a search does not find what a script has undone', options: OPTIONS, script: scriptIsUndone},
  {name: 'a search doubles no bucket that moves', options: SPREAD, script: (stage) => bucketMoves(stage, 'd')},
  {name: 'a search returns the contents that matched', options: SPREAD, script: contentsMatch},
  {name: 'the pages of a search continue on a promoted replica', options: OPTIONS, script: pagesAcrossFailover},
  {
    name: 'a search joins the nearest, the groups and the pages of all masters',
    options: SPREAD,
    script: partsAreJoined,
  },
  {name: 'a search scores the spread database like an ordinary one', options: SPREAD, script: ranksAlike},
  {name: 'a handover waits for the search index of its target', options: OPTIONS, script: handoverWaits},
]
