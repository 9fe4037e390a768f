/** Lists of the client library against a real node. */
import {expect, test} from 'vitest'
import {failure} from '../library.ts'
import {withNode} from '../with-node.ts'

const {kv} = await withNode()

test('values come and go at both ends, in the order of an array', async () => {
  const list = kv.list('l')
  expect([await list.push('c'), await list.push(['d', 5]), await list.unshift(['a', 'b'])]).toEqual([1, 3, 5])
  expect(await list.getAll()).toEqual(['a', 'b', 'c', 'd', '5'])
  expect([await list.shift(), await list.pop(), await list.size()]).toEqual(['a', '5', 3])
  expect([await list.shiftMany(2), await list.popMany(2), await list.popMany(2)]).toEqual([['b', 'c'], ['d'], []])
  expect([await list.shift(), await list.pop(), await list.size(), await list.getAll()]).toEqual([null, null, 0, []])
  expect([await list.push('x', {xx: true}), await list.unshift('x', {xx: true})]).toEqual([0, 0])
})

test('places: read, changed, found, deleted', async () => {
  const list = kv.list('l')
  await list.push(['a', 'b', 'a', 'c', 'a'])
  expect([await list.get(0), await list.get(-2), await list.get(9)]).toEqual(['a', 'c', null])
  expect([await list.range(1, 2), await list.range(-2, -1), await list.range(7, 9)]).toEqual([
    ['b', 'a'],
    ['c', 'a'],
    [],
  ])
  expect([await list.indexOf('a'), await list.indexOf('a', {rank: -1}), await list.indexOf('x')]).toEqual([0, 4, null])
  expect([await list.indexesOf('a'), await list.indexesOf('a', {count: 2, rank: -1})]).toEqual([
    [0, 2, 4],
    [4, 2],
  ])
  await list.set(1, 'B')
  expect([await list.insertBefore('B', 1), await list.insertAfter('B', 2), await list.insertAfter('x', 3)]).toEqual([
    6,
    7,
    null,
  ])
  expect(await list.getAll()).toEqual(['a', '1', 'B', '2', 'a', 'c', 'a'])
  expect([await list.delete('a', {count: -1}), await list.delete('a'), await list.delete('a')]).toEqual([1, 2, 0])
  await list.trim(1, 2)
  expect(await list.getAll()).toEqual(['B', '2'])
  expect([await list.expire(100_000), await list.persist(), await list.ttl()]).toEqual([true, true, Infinity])
  expect([await list.clear(), await list.clear(), await list.ttl()]).toEqual([true, false, null])
})

test('bytes stay as they are', async () => {
  const bytes = Buffer.from([0xff, 0x00, 0x0a])
  const list = kv.list(bytes)
  await list.push([bytes, bytes, bytes, bytes])
  expect([await list.getBuffer(0), await list.shiftBuffer(), await list.popBuffer()]).toEqual([bytes, bytes, bytes])
  expect([await list.getAllBuffers(), await list.indexOf(bytes)]).toEqual([[bytes, bytes], 0])
  expect(await list.moveToBuffer(bytes)).toEqual(bytes)
  await list.clear()
  const waits = list.shiftBuffer({waitMs: 20_000})
  await list.push(bytes)
  expect(await waits).toEqual(bytes)
})

test('a value moves to another list, first to last unless told otherwise', async () => {
  const [jobs, done] = [kv.list('{q}jobs'), kv.list('{q}done')]
  await jobs.push(['a', 'b', 'c'])
  expect([await jobs.moveTo('{q}done'), await jobs.moveTo('{q}done', {from: 'last', to: 'first'})]).toEqual(['a', 'c'])
  expect([await jobs.getAll(), await done.getAll()]).toEqual([['b'], ['c', 'a']])
  expect(await kv.list('{q}none').moveTo('{q}done')).toBeNull()
  expect(await failure(jobs.moveTo('elsewhere'))).toMatchObject({code: 'E_USAGE', outcome: 'none'})
})

test('invalid arguments and a key of another type are refused', async () => {
  const list = kv.list('text')
  expect(await failure(list.push([]))).toMatchObject({code: 'E_USAGE', outcome: 'none'})
  expect(await failure(list.push(null as never))).toMatchObject({code: 'E_USAGE', outcome: 'none'})
  expect(await failure(list.moveTo('text', {from: 'left' as never}))).toMatchObject({code: 'E_USAGE'})
  expect(await failure(list.shift({waitMs: -1}))).toMatchObject({code: 'E_USAGE'})
  expect(await failure(list.set(0, 'x'))).toMatchObject({code: 'E_REPLY', outcome: 'none'})
  await kv.set('text', 'x')
  const calls = [
    list.push('a'),
    list.shift(),
    list.shift({waitMs: 20_000}),
    list.getAll(),
    list.popMany(1, {waitMs: 9}),
  ]
  for (const call of calls) expect(await failure(call)).toMatchObject({outcome: 'none', word: 'WRONGTYPE'})
})
