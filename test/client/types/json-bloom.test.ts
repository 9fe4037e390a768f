/** Documents and filters of the client library against a real node. */
import {expect, test} from 'vitest'
import {withNode} from '../with-node.ts'

const {kv} = await withNode()

test('a document is set, changed by paths and read', async () => {
  const order = kv.json<{id: bigint; total: number; items: string[]; note?: string}>('order')
  expect([await order.get(), await order.getAt('$.total')]).toEqual([null, []])
  const first = {id: 2n ** 63n + 1n, total: 1, items: ['ä'], note: 'x'}
  expect([
    await order.set(first, {xx: true}),
    await order.set(first),
    await order.setAt('$.total', 5, {nx: true}),
  ]).toEqual([false, true, false])
  await order.merge({note: null, total: 2})
  expect([await order.increment('$.total'), await order.increment('$["total","items"]', 0.5)]).toEqual([
    [3],
    [3.5, null],
  ])
  expect([
    await order.push('$.items', ['b', 'c']),
    await order.pop('$.items'),
    await order.delete('$.items[1]'),
  ]).toEqual([[3], ['c'], 1])
  expect(await order.get({bigints: true})).toEqual({id: first.id, total: 3.5, items: ['ä']})
  await expect(order.setAt('$.total', undefined)).rejects.toMatchObject({code: 'E_USAGE'})
  await expect(order.merge({total: NaN})).rejects.toMatchObject({code: 'E_USAGE'})
  await expect(order.length('items' as '$')).rejects.toMatchObject({code: 'E_USAGE'})
})

test('a filter takes items until it is full', async () => {
  const [seen, options] = [kv.bloom('seen'), {capacity: 3, errorRate: 1e-7, expansion: 0}]
  expect([await seen.reserve(options), await seen.reserve(options), await seen.add('a')]).toEqual([true, false, true])
  expect([await seen.addMany(['a', 'b']), await seen.hasMany(['b', 'c']), await seen.has('a')]).toEqual([
    [false, true],
    [true, false],
    true,
  ])
  await expect(seen.addMany(['c', 'd'])).rejects.toMatchObject({
    outcome: 'done',
    message: expect.stringContaining('is full'),
  })
  expect(await seen.size()).toBe(3)
})
