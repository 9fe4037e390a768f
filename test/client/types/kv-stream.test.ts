/** Streams of the client library against a real node. */
import {expect, test} from 'vitest'
import {failure} from '../library.ts'
import {withNode} from '../with-node.ts'

const {kv} = await withNode()

function idsOf(entries: readonly {readonly id: string}[]): string[] {
  return entries.map(({id}) => id)
}

async function fill(key: string, count: number): Promise<void> {
  for (let n = 1; n <= count; n++) await kv.stream(key).add({n}, {id: `${n}-0`})
}

test('entries are added, read by their ids, deleted and trimmed', async () => {
  const stream = kv.stream('s')
  expect([await stream.size(), await stream.lastId(), await stream.read('0')]).toEqual([0, '0-0', []])
  await fill('s', 5)
  expect(await stream.range({from: '(1-0', to: '2'})).toEqual([{id: '2-0', fields: new Map([['n', '2']])}])
  expect(idsOf(await stream.range({to: '4', reverse: true, count: 2}))).toEqual(['4-0', '3-0'])
  expect(idsOf(await stream.read('2-0', {count: 2}))).toEqual(['3-0', '4-0'])
  expect([await stream.delete(['1-0', '9-0']), await stream.delete([]), await stream.trim({minId: '4'})]).toEqual([
    1, 0, 2,
  ])
  const id = await stream.add([['bytes', new Uint8Array([255])]], {maxSize: 1})
  expect(await stream.asBuffers().read('0')).toEqual([{id, fields: new Map([['bytes', Buffer.from([255])]])}])
  expect(await stream.lastId()).toBe(id)
})

test('a read at the end gets what is added right after the call, and a loop gets each entry once', async () => {
  const stream = kv.stream('s')
  await fill('s', 2)
  expect(await stream.read('$', {waitMs: 20})).toEqual([])
  const [read] = await Promise.all([stream.read('$', {waitMs: 0}), stream.add({n: 3}, {id: '3-0'})])
  expect(idsOf(read)).toEqual(['3-0'])
  const seen: string[] = []
  for await (const {id} of stream.follow('0', {count: 2, waitMs: 20})) {
    if (seen.push(id) === 3) await stream.add({n: 4}, {id: '4-0'})
  }
  expect(seen).toEqual(['1-0', '2-0', '3-0', '4-0'])
  expect(await failure(stream.follow('$', {signal: AbortSignal.timeout(30)}).next())).toMatchObject({
    code: 'E_TIMEOUT',
  })
})

test('a group delivers once, and keeps pending what is not acknowledged', async () => {
  const stream = kv.stream('s')
  const group = stream.group('g')
  expect([await group.create(), await group.create()]).toEqual([true, false])
  const waiting = group.read('ada', {waitMs: 0, count: 1})
  await fill('s', 4)
  expect([idsOf(await waiting), idsOf(await group.read('bob')), await group.read('bob')]).toEqual([
    ['1-0'],
    ['2-0', '3-0', '4-0'],
    [],
  ])
  expect([await group.ack('2-0'), await group.ack(['2-0']), await group.ack([])]).toEqual([1, 0, 0])
  expect(await group.pending({consumer: 'bob', after: '3-0'})).toMatchObject([
    {id: '4-0', consumer: 'bob', deliveries: 1},
  ])
  expect([await group.pending({minIdleMs: 1e9}), await group.claim('bob', 1e9, '1-0')]).toEqual([[], []])
  expect(idsOf(await group.claim('bob', 0, ['1-0', '2-0']))).toEqual(['1-0'])
  await stream.delete('4-0')
  expect(await group.readPending('bob', {after: '3-0'})).toEqual([{id: '4-0', fields: new Map()}])
  expect(await group.claimIdle('ada', 0, {count: 1})).toMatchObject({entries: [{id: '1-0'}], next: '3-0'})
  expect(await group.claimIdle('ada', 0, {from: '3-0'})).toMatchObject({
    entries: [{id: '3-0'}],
    deleted: ['4-0'],
    next: null,
  })
  expect(await stream.groups()).toEqual([{name: 'g', consumers: 2, pending: 2, lastId: '4-0', lag: 0}])
  expect([await group.deleteConsumer('ada'), await group.consumers()]).toMatchObject([2, [{name: 'bob', pending: 0}]])
  await group.seek('2-0')
  expect(idsOf(await group.read('bob'))).toEqual(['3-0'])
  expect([await group.destroy(), await group.destroy()]).toEqual([true, false])
})

test('pipelines and transactions; a group may be called as an option is', async () => {
  await fill('{a}in', 2)
  await kv.stream('{a}in').group('streams').create()
  const {replies} = await kv.transaction('{a}in', async (tx) => {
    const [entry] = await tx.streamRange('{a}in', {count: 1})
    tx.send(['XREADGROUP', 'GROUP', 'streams', 'block', 'STREAMS', '{a}in', '>'])
    tx.streamAdd('{a}out', entry!.fields, {id: '7-0'})
    tx.streamAck('{a}in', 'streams', entry!.id)
    tx.streamDelete('{a}in', entry!.id)
    tx.streamTrim('{a}in', {maxSize: 0})
  })
  expect(replies.slice(1)).toEqual(['7-0', 1, 1, 1])
  const batch = kv.pipeline().streamAck('{a}in', 'streams', '2-0').streamAdd('{a}out', {n: 8}, {id: '8-0'})
  batch.streamDelete('{a}out', '8-0').streamRange('{a}out').streamTrim('{a}out', {maxSize: 0})
  expect(await batch.runAll()).toEqual([1, '8-0', 1, [{id: '7-0', fields: new Map([['n', '1']])}], 1])
})

test('mistakes are refused, and nothing is done', async () => {
  const stream = kv.stream('s')
  await fill('s', 1)
  await kv.set('text', 'x')
  const calls = [
    stream.add({}),
    stream.trim({}),
    stream.trim({maxSize: 0, minId: '9'}),
    kv.send(['XREAD', 'STREAMS', 'a', 'b', 0, 0]),
  ]
  for (const error of await Promise.all(calls.map(failure))) expect(error.code).toBe('E_USAGE')
  expect(await failure(stream.add({n: 0}, {id: '1-0'}))).toMatchObject({word: 'ERR', outcome: 'none'})
  expect(await failure(stream.group('none').read('c', {waitMs: 0}))).toMatchObject({word: 'NOGROUP'})
  expect(await failure(kv.stream('text').read('$', {waitMs: 0}))).toMatchObject({word: 'WRONGTYPE'})
  expect(await failure(kv.send(['XREAD', 'BLOCK', -1, 'STREAMS', 's', '$']))).toMatchObject({word: 'ERR'})
  expect(await stream.size()).toBe(1)
})
