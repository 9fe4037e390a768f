/** Sets and sorted sets of the client library against a real node. */
import {describe, expect, test} from 'vitest'
import {failure} from '../library.ts'
import {withNode} from '../with-node.ts'

const {kv} = await withNode()

const BYTES = Buffer.from([0xff, 0x00, 0x0a])

describe('sets', () => {
  test('from the first member to the last', async () => {
    const tags = kv.set('tags')
    expect([await tags.add('a'), await tags.add(['a', 'b', 3]), await tags.size()]).toEqual([1, 2, 3])
    expect([await tags.has('b'), await tags.has('x'), await tags.hasMany(['x', 3])]).toEqual([
      true,
      false,
      [false, true],
    ])
    expect(await tags.getAll()).toEqual(new Set(['a', 'b', '3']))
    expect(await tags.getAll()).toContain(await tags.random())
    expect([(await tags.randomMany(9)).sort(), (await tags.randomMany(-9)).length]).toEqual([['3', 'a', 'b'], 9])
    expect([await tags.delete('a'), await tags.delete(['a', 'b']), await tags.delete([])]).toEqual([1, 1, 0])
    expect([await tags.pop(), await tags.pop(), await tags.popMany(2), await tags.random()]).toEqual([
      '3',
      null,
      [],
      null,
    ])
    expect([await tags.size(), await tags.ttl(), await tags.clear()]).toEqual([0, null, false])
  })

  test('bytes stay as they are', async () => {
    const set = kv.set(BYTES)
    await set.add([BYTES])
    expect([await set.getAllBuffers(), await set.randomBuffer(), await set.has(BYTES)]).toEqual([[BYTES], BYTES, true])
    const seen: Buffer[] = []
    for await (const member of set.iterateBuffers()) seen.push(member)
    expect([seen, await set.popBuffer()]).toEqual([[BYTES], BYTES])
  })

  test('several sets: moved between, united, cut, stored', async () => {
    const [a, b, c] = [kv.set('{s}a'), kv.set('{s}b'), kv.set('{s}c')]
    await a.add([1, 2, 3])
    await b.add([2, 3, 4])
    expect(await a.union('{s}b')).toEqual(new Set(['1', '2', '3', '4']))
    expect(await a.intersection(['{s}b'])).toEqual(new Set(['2', '3']))
    expect(await a.difference('{s}b')).toEqual(new Set(['1']))
    expect([await a.intersectionSize('{s}b'), await a.intersectionSize('{s}b', {limit: 1})]).toEqual([2, 1])
    expect([await c.storeUnion(['{s}a', '{s}b']), await c.storeIntersection(['{s}a', '{s}b'])]).toEqual([4, 2])
    expect([await c.storeDifference(['{s}b', '{s}a']), await c.getAll()]).toEqual([1, new Set(['4'])])
    expect([await a.moveTo('{s}c', 1), await a.moveTo('{s}c', 1), await c.size()]).toEqual([true, false, 2])
    expect(await failure(a.union('elsewhere'))).toMatchObject({code: 'E_USAGE', outcome: 'none'})
    expect(await failure(c.storeUnion([]))).toMatchObject({code: 'E_USAGE', outcome: 'none'})
  })

  test('every member once, some at a time', async () => {
    const set = kv.set('large')
    await set.add(Array.from({length: 3_000}, (_, i) => `m${i}`))
    const seen: string[] = []
    for await (const member of set) seen.push(member)
    expect([seen.length, new Set(seen).size]).toEqual([3_000, 3_000])
  })

  test('set(key) is the set, set(key, value) stores; a value that is missing by mistake is told', async () => {
    expect(await failure(kv.set('x', undefined as never))).toMatchObject({code: 'E_USAGE'})
    await kv.set('x', 'text')
    expect(await failure(kv.set('x').add('a'))).toMatchObject({outcome: 'none', word: 'WRONGTYPE'})
    expect(await failure(kv.set('y').add([]))).toMatchObject({code: 'E_USAGE'})
  })
})

describe('sorted sets', () => {
  test('scores: set, with conditions, added to, read', async () => {
    const scores = kv.sortedSet('scores')
    expect([await scores.set('ada', 10), await scores.set({ada: 12, bob: 7.5}), await scores.size()]).toEqual([1, 1, 2])
    expect([await scores.set('ada', 1, {nx: true}), await scores.set('eve', 1, {xx: true})]).toEqual([0, 0])
    expect([await scores.set('ada', 1, {gt: true}), await scores.set('ada', 13, {gt: true, changed: true})]).toEqual([
      0, 1,
    ])
    expect(await scores.set(new Map([['bob', 9]]), {lt: true, changed: true})).toBe(0)
    expect([await scores.increment('bob', 0.5), await scores.decrement('ada'), await scores.increment('new')]).toEqual([
      8, 12, 1,
    ])
    expect([await scores.get('ada'), await scores.get('x'), await scores.getMany(['x', 'bob'])]).toEqual([
      12,
      null,
      [null, 8],
    ])
    expect([await scores.has('ada'), await scores.has('x')]).toEqual([true, false])
    await scores.set([
      ['last', Infinity],
      [BYTES, -Infinity],
    ])
    expect([await scores.get('last'), await scores.get(BYTES)]).toEqual([Infinity, -Infinity])
    expect(await scores.delete(['last', BYTES, 'x'])).toBe(2)
  })

  test('ranges: by rank, score and name, in both directions', async () => {
    const scores = kv.sortedSet('scores')
    await scores.set({a: 1, b: 2, c: 3, d: 4, e: 5})
    const names = async (range: Promise<Map<string, number>>): Promise<string> => [...(await range).keys()].join('')
    expect([...(await scores.range(0, 1, {reverse: true}))]).toEqual([
      ['e', 5],
      ['d', 4],
    ])
    expect([await names(scores.getAll()), await names(scores.range(-2, -1))]).toEqual(['abcde', 'de'])
    expect([await scores.rank('b'), await scores.rank('b', {reverse: true}), await scores.rank('x')]).toEqual([
      1,
      3,
      null,
    ])
    expect(await names(scores.rangeByScore(2, 4))).toBe('bcd')
    expect(await names(scores.rangeByScore(2, 4, {reverse: true, exclusive: 'max'}))).toBe('cb')
    expect(await names(scores.rangeByScore(-Infinity, Infinity, {offset: 1, limit: 2}))).toBe('bc')
    expect(await names(scores.rangeByScore(2, Infinity, {exclusive: 'both', offset: 1}))).toBe('de')
    expect([await scores.count(2, 4), await scores.count(2, 4, {exclusive: 'min'})]).toEqual([3, 2])
    expect([await scores.deleteRange(0, 0), await scores.deleteByScore(4, Infinity), await scores.size()]).toEqual([
      1, 2, 2,
    ])
    const same = kv.sortedSet('names')
    await same.set({ada: 0, bob: 0, eve: 0, zoe: 0})
    expect(await same.rangeByLex('b', null)).toEqual(['bob', 'eve', 'zoe'])
    expect(await same.rangeByLex(null, 'eve', {exclusive: 'max', reverse: true})).toEqual(['bob', 'ada'])
    expect(await same.rangeByLexBuffers(Buffer.from('zo'), null, {limit: 1})).toEqual([Buffer.from('zoe')])
    expect([await same.countByLex('bob', 'eve'), await same.deleteByLex('bob', 'zoe', {exclusive: 'both'})]).toEqual([
      2, 1,
    ])
  })

  test('the lowest and the highest are taken', async () => {
    const scores = kv.sortedSet('scores')
    await scores.set({a: 1, b: 2, c: 3, d: 4, e: 5, f: 6})
    expect([await scores.popMin(), await scores.popMax(), await scores.popMinBuffer()]).toEqual([
      ['a', 1],
      ['f', 6],
      [Buffer.from('b'), 2],
    ])
    expect([...(await scores.popMaxMany(2))]).toEqual([
      ['e', 5],
      ['d', 4],
    ])
    expect([await scores.popMinMany(5), await scores.popMinMany(5), await scores.popMin()]).toEqual([
      new Map([['c', 3]]),
      new Map(),
      null,
    ])
    expect([await scores.popMaxBuffer(), await scores.random()]).toEqual([null, null])
  })

  test('bytes stay as they are', async () => {
    const scores = kv.sortedSet(BYTES)
    await scores.set(BYTES, 1.5)
    const all = [[BYTES, 1.5]]
    const seen: [Buffer, number][] = []
    for await (const pair of scores.iterateBuffers()) seen.push(pair)
    expect([seen, await scores.rangeBuffers(0, -1), await scores.rangeByScoreBuffers(0, 2)]).toEqual([all, all, all])
  })

  test('several: united, cut, stored, weighted', async () => {
    const [a, b, c] = [kv.sortedSet('{z}a'), kv.sortedSet('{z}b'), kv.sortedSet('{z}c')]
    await a.set({x: 1, y: 2})
    await b.set({y: 3, z: 4})
    expect([...(await a.union('{z}b'))]).toEqual([
      ['x', 1],
      ['z', 4],
      ['y', 5],
    ])
    expect([...(await a.intersection('{z}b', {weights: [10, 1], aggregate: 'max'}))]).toEqual([['y', 20]])
    expect([await a.difference('{z}b'), await a.intersectionSize('{z}b')]).toEqual([new Map([['x', 1]]), 1])
    expect([await c.storeUnion(['{z}a', '{z}b']), await c.storeIntersection(['{z}a', '{z}b'])]).toEqual([3, 1])
    expect([await c.storeDifference(['{z}b', '{z}a']), await c.getAll()]).toEqual([1, new Map([['z', 4]])])
  })

  test('every member once, some at a time', async () => {
    const scores = kv.sortedSet('large')
    await scores.set(Array.from({length: 3_000}, (_, i) => [`m${i}`, i / 2] as const))
    const seen = new Map<string, number>()
    for await (const [member, score] of scores) seen.set(member, score)
    expect([seen.size, seen.get('m7')]).toEqual([3_000, 3.5])
  })

  test('invalid arguments and a key of another type are refused', async () => {
    const scores = kv.sortedSet('text')
    const wrong = [
      scores.set({}),
      scores.set('a', Number.NaN),
      scores.set('a', '5' as never),
      scores.set(5 as never),
      scores.set('a', 1, {nx: true, gt: true}),
      scores.set('a', 1, {lt: true, gt: true}),
      scores.rangeByScore(0, 1, {exclusive: 'all' as never}),
    ]
    for (const call of wrong) expect(await failure(call)).toMatchObject({code: 'E_USAGE', outcome: 'none'})
    await kv.set('text', 'x')
    for (const call of [scores.set('a', 1), scores.getAll(), scores.popMin()])
      expect(await failure(call)).toMatchObject({outcome: 'none', word: 'WRONGTYPE'})
  })
})

test('the first of several that has something', async () => {
  await kv.list('{p}low').push(['a', 'b', 'c'])
  await kv.sortedSet('{p}z').set({x: 1, y: 2})
  expect(await kv.popFromLists(['{p}high', '{p}low'])).toEqual({key: '{p}low', values: ['a']})
  expect(await kv.popFromLists(['{p}high', '{p}low'], {from: 'last', count: 5})).toEqual({
    key: '{p}low',
    values: ['c', 'b'],
  })
  expect(await kv.popFromLists(['{p}high', '{p}low'], {waitMs: 20})).toBeNull()
  expect(await kv.popFromSortedSets(['{p}none', '{p}z'], {from: 'max'})).toEqual({
    key: '{p}z',
    scores: new Map([['y', 2]]),
  })
  expect(await kv.popFromSortedSets(['{p}none'])).toBeNull()
})

test('a scan finds keys of one type', {tags: ['release']}, async () => {
  await kv.list('l').push('x')
  await kv.set('s').add('x')
  await kv.sortedSet('z').set('x', 1)
  const found: string[] = []
  for (const type of ['list', 'set', 'sortedSet'] as const) for await (const key of kv.scan({type})) found.push(key)
  expect(found).toEqual(['l', 's', 'z'])
})

test('pipelines and transactions know all types', async () => {
  const results = await kv
    .pipeline()
    .listPush('l', ['b', 'c'])
    .listUnshift('l', 'a')
    .listRange('l', 0, -1)
    .listPop('l')
    .listShift('l')
    .setAdd('s', ['x', 'y'])
    .setDelete('s', 'y')
    .setHas('s', 'x')
    .setGetAll('s')
    .sortedSetSet('z', {a: 1, b: 2})
    .sortedSetIncrement('z', 'a', 5)
    .sortedSetGet('z', 'a')
    .sortedSetDelete('z', 'a')
    .sortedSetRange('z', 0, -1)
    .runAll()
  expect(results).toEqual([
    ...[2, 3, ['a', 'b', 'c'], 'c', 'a'],
    ...[2, 1, true, new Set(['x'])],
    ...[2, 6, 6, 1, new Map([['b', 2]])],
  ])
  await kv.set('{t}s').add(['x', 'y'])
  await kv.sortedSet('{t}z').set({a: 1, b: 2})
  const {value, replies} = await kv.transaction('{t}l', async (tx) => {
    tx.listPush('{t}l', ['b', 'c'])
    tx.listUnshift('{t}l', 'a')
    tx.listPop('{t}l')
    tx.listShift('{t}l')
    tx.setAdd('{t}s', 'z')
    tx.setDelete('{t}s', 'x')
    tx.sortedSetSet('{t}z', {c: 3})
    tx.sortedSetIncrement('{t}z', 'c')
    tx.sortedSetDelete('{t}z', 'a')
    return [
      await tx.listRange('{t}l', 0, -1),
      await tx.setHas('{t}s', 'x'),
      await tx.setGetAll('{t}s'),
      await tx.sortedSetGet('{t}z', 'b'),
      await tx.sortedSetRange('{t}z', 0, 0, {reverse: true}),
    ]
  })
  expect(value).toEqual([[], true, new Set(['x', 'y']), 2, new Map([['b', 2]])])
  expect(replies).toEqual([2, 3, 'c', 'a', 1, 1, 1, 4, 1])
})
