/** Which batches the library sends, and what it sends after a setback, against scripted nodes. */
import {afterEach, describe, expect, test} from 'vitest'
import {formatAddress} from '../../../src/base/address.ts'
import {ERR_OUTCOME_UNKNOWN} from '../../../src/protocol/kvbatch.ts'
import {waitFor} from '../../support/wait.ts'
import {batchNodes, type Attempt, type BatchNodes} from '../batch-nodes.ts'
import {bucketOf, client, closeAll, failure, NO_BATCHES} from '../library.ts'
import type {ConnectOptions, KvClient} from '../../../src/client/index.ts'

afterEach(closeAll)

async function start(options?: ConnectOptions): Promise<{nodes: BatchNodes; kv: KvClient}> {
  const nodes = await batchNodes()
  return {nodes, kv: await client([nodes.a.address, nodes.b.address], {backoff: {baseMs: 1, maxMs: 5}, ...options})}
}

function answerAll(attempt: Attempt): void {
  attempt.reply(...attempt.requests.map(() => ':1'))
}

function moved(nodes: BatchNodes, key: string): string {
  nodes.master = 'b'
  return `-MOVED ${bucketOf(key)} ${formatAddress(nodes.b.address)}`
}

describe('the calls that form a batch', () => {
  test('the calls of a turn for a bucket that is written, with the reads before the write', async () => {
    const {nodes, kv} = await start()
    nodes.onAttempt = answerAll
    await Promise.all(
      [
        ['GET', 'a'],
        ['GET', 'r'],
        ['INCR', 'b'],
        ['INCR', 'a'],
        ['TTL', 'a'],
      ].map((args) => kv.send(args)),
    )
    const [read, a, b] = nodes.attempts
    expect(read).toMatchObject({header: undefined, requests: ['GET r']})
    expect(a).toMatchObject({header: {end: 3, writeEnd: 2, stamp: 5}, requests: ['GET a', 'INCR a', 'TTL a']})
    expect(b).toMatchObject({header: {session: a!.header!.session, batch: 1}, requests: ['INCR b']})
  })

  test('64 buckets share a session, and later turns use the same sessions', async () => {
    const {nodes, kv} = await start()
    nodes.onAttempt = answerAll
    for (let turn = 0; turn < 3; turn++) await Promise.all(Array.from({length: 100}, (_, i) => kv.increment(`k${i}`)))
    const batches = Map.groupBy(nodes.attempts, ({header}) => `${header!.batch} ${header!.session}`)
    expect([...batches.values()].map(({length}) => length)).toEqual([64, 36, 64, 36, 64, 36])
    expect(new Set(nodes.attempts.map(({header}) => header!.session)).size).toBe(2)
  })

  test('a long pipeline is cut by count and by size', async () => {
    const {nodes, kv} = await start()
    nodes.onAttempt = answerAll
    await Promise.all(Array.from({length: 1_030}, () => kv.increment('a')))
    await Promise.all(Array.from({length: 3}, () => kv.send(['APPEND', 'a', 'x'.repeat(200_000)])))
    expect(nodes.attempts.map(({requests}) => requests.length)).toEqual([1_024, 6, 2, 1])
  })

  test('a batch waits for earlier reads of its bucket, and later calls wait for the batch', async () => {
    const {nodes, kv} = await start()
    const calls = [kv.send(['GET', 'a'])]
    const read = await nodes.next()
    calls.push(kv.send(['INCR', 'a']), kv.send(['GET', 'other']))
    expect((await nodes.next()).requests).toEqual(['GET other'])
    read.reply(':0', ':0')
    const write = await nodes.next()
    calls.push(kv.send(['TTL', 'a']), kv.send(['GET', 'other']))
    expect((await nodes.next()).requests).toEqual(['GET other'])
    write.reply(':1', ':0')
    const last = await nodes.next()
    expect(last).toMatchObject({header: undefined, requests: ['TTL a']})
    last.reply(':2')
    expect(await Promise.all(calls)).toEqual([0, 1, 0, 2, 0])
  })

  test('commands that leave no receipt go without a header, in their order', async () => {
    const {nodes, kv} = await start()
    nodes.onAttempt = answerAll
    await Promise.all([
      kv.increment('a'),
      kv.send(['DBSIZE']),
      kv.publish('a', 'm', {sharded: true}),
      kv.increment('a'),
    ])
    expect(nodes.attempts.map(({header, requests}) => [header !== undefined, ...requests])).toEqual([
      [true, 'INCRBY a 1'],
      [false, 'DBSIZE'],
      [false, 'SPUBLISH a m'],
      [true, 'INCRBY a 1'],
    ])
  })

  test('a caller may reuse its buffer and its list at once', async () => {
    const {nodes, kv} = await start()
    nodes.onAttempt = answerAll
    const value = Buffer.from('1')
    const args = ['APPEND', 'a', value]
    const first = kv.send(args)
    value.write('2')
    args[0] = 'SETNX'
    await Promise.all([first, kv.send(args)])
    expect(nodes.attempts[0]!.requests).toEqual(['APPEND a 1', 'SETNX a 2'])
  })

  test('close still sends the calls that wait behind a batch', async () => {
    const {nodes, kv} = await start()
    const first = kv.increment('a')
    const attempt = await nodes.next()
    const rest = [kv.increment('a'), kv.send(['GET', 'a']), kv.send(['GET', 'b']), kv.close()]
    nodes.onAttempt = answerAll
    answerAll(attempt)
    expect(await Promise.all([first, ...rest])).toEqual([1, 1, 1, 1, undefined])
  })
})

describe('after a setback', () => {
  test('a batch in doubt keeps its number through MOVED and a stale stamp, and later calls stay behind it', async () => {
    const {nodes, kv} = await start()
    const calls = [1, 2, 3].map((by) => kv.increment('a', by))
    const first = await nodes.next()
    calls.push(kv.increment('a', 4))
    first.socket.end(':1\r\n')
    const second = await nodes.next()
    second.reply(moved(nodes, 'a'), second.again('back'))
    const third = await nodes.next()
    third.reply(third.again('stale', 9), third.again('stale', 9))
    const fourth = await nodes.next()
    const header = {session: first.header!.session, batch: 1, attempt: 4, first: 1, end: 3, stamp: 9}
    expect(fourth).toMatchObject({node: 'b', header, requests: ['INCRBY a 2', 'INCRBY a 3']})
    fourth.reply(':3', ':6')
    const fifth = await nodes.next()
    expect(fifth).toMatchObject({header: {batch: 2, attempt: 1, stamp: 9}, requests: ['INCRBY a 4']})
    fifth.reply(':10')
    expect(await Promise.all(calls)).toEqual([1, 3, 6, 10])
  })

  test('a call that is given up keeps its position in a batch in doubt', async () => {
    const {nodes, kv} = await start()
    const calls = [failure(kv.increment('a', 1, {timeoutMs: 20})), kv.increment('a', 2)] as const
    const first = await nodes.next()
    expect(await calls[0]).toMatchObject({code: 'E_TIMEOUT', outcome: 'maybe'})
    first.socket.destroy()
    const second = await nodes.next()
    expect(second).toMatchObject({header: {batch: 1, first: 0, end: 2}, requests: first.requests})
    second.reply(':1', ':3')
    expect(await calls[1]).toBe(3)
  })

  test('a write that was told `none` is never sent', async () => {
    const {nodes, kv} = await start()
    const controller = new AbortController()
    const first = kv.increment('a', 1)
    const attempt = await nodes.next()
    const late = failure(kv.increment('a', 2, {timeoutMs: 10}))
    const aborted = failure(kv.increment('a', 3, {signal: controller.signal}))
    const last = kv.increment('a', 4)
    expect(await late).toMatchObject({code: 'E_TIMEOUT', outcome: 'none'})
    controller.abort()
    expect(await aborted).toMatchObject({code: 'E_INTERRUPTED', outcome: 'none'})
    attempt.reply('-CLUSTERDOWN no')
    const next = await nodes.next()
    expect(next).toMatchObject({header: {batch: 2, attempt: 1}, requests: ['INCRBY a 1', 'INCRBY a 4']})
    next.reply(':1', ':5')
    expect([await first, await last]).toEqual([1, 5])
  })

  test('a batch in doubt whose writes are all given up holds up no later call', async () => {
    const {nodes, kv} = await start()
    nodes.onAttempt = (attempt) =>
      nodes.attempts.length === 1 ? attempt.socket.destroy() : attempt.reply('-CLUSTERDOWN no')
    const error = await failure(kv.increment('a', 1, {timeoutMs: 200}))
    expect(error).toMatchObject({code: 'E_TIMEOUT', outcome: 'maybe'})
    nodes.onAttempt = answerAll
    expect(await kv.increment('a', 2)).toBe(1)
    expect(nodes.attempts.at(-1)).toMatchObject({header: {batch: 2, attempt: 1}, requests: ['INCRBY a 2']})
  })

  test("a script's own TRYAGAIN does not take the reply of the next call", async () => {
    const {nodes, kv} = await start()
    const calls = [kv.send(['EVAL', 'x', 1, 'a']), kv.increment('a')]
    ;(await nodes.next()).reply('-TRYAGAIN own', ':7')
    ;(await nodes.next()).reply(':8')
    expect(await Promise.all(calls)).toEqual([8, 7])
  })

  test('an unknown outcome is maybe, and only an idempotent call is repeated', async () => {
    const {nodes, kv} = await start()
    const calls = [failure(kv.increment('a')), kv.increment('a', 2, {idempotent: true})]
    ;(await nodes.next()).reply(`-${ERR_OUTCOME_UNKNOWN}`, `-${ERR_OUTCOME_UNKNOWN}`)
    ;(await nodes.next()).reply(':2')
    expect(await Promise.all(calls)).toMatchObject([{code: 'E_REPLY', outcome: 'maybe'}, 2])
  })

  test('close tells a call in doubt that it may have run', async () => {
    const {nodes, kv} = await start()
    const call = failure(kv.increment('a'))
    const attempt = await nodes.next()
    const closed = kv.close()
    attempt.socket.destroy()
    expect(await call).toMatchObject({code: 'E_CLOSED_MAYBE', outcome: 'maybe'})
    await closed
  })

  test('a node that hangs is left when the map has another master', async () => {
    const {nodes, kv} = await start({replyTimeoutMs: 0})
    const call = kv.increment('a')
    const first = await nodes.next()
    nodes.master = 'b'
    nodes.onAttempt = answerAll
    // It answers nothing any more.
    first.socket.pause()
    expect(await call).toBe(1)
    expect(nodes.attempts[1]).toMatchObject({node: 'b', header: {batch: 1, attempt: 2}})
  })
})

describe('a node without batches', () => {
  test.each([NO_BATCHES.trim(), '+older 0 error'])('%s: a batch in doubt never goes there', async (hello) => {
    const {nodes, kv} = await start()
    const call = failure(kv.increment('a', 1, {timeoutMs: 300}))
    const first = await nodes.next()
    nodes.hello.a = hello
    first.socket.destroy()
    expect(await call).toMatchObject({code: 'E_TIMEOUT', outcome: 'maybe'})
    expect(nodes.attempts).toHaveLength(1)
  })

  test('after `off` writes go without a header, until HELLO says `on` again', async () => {
    const {nodes, kv} = await start()
    nodes.onAttempt = (attempt) => attempt.reply(nodes.attempts.length === 1 ? attempt.again('off') : ':1')
    expect(await kv.increment('a')).toBe(1)
    expect(nodes.attempts[1]!.header).toBeUndefined()
    await waitFor('a batch', async () => (await kv.increment('a')) === 1 && nodes.attempts.at(-1)!.header)
  })

  test.each([
    ['+on 5 error', true],
    [NO_BATCHES.trim(), false],
  ])('a write waits until a loading node says %s', async (hello, isBatch) => {
    const nodes = await batchNodes()
    nodes.hello.a = '-LOADING it'
    nodes.onAttempt = answerAll
    const call = (await client(nodes.a.address)).increment('a')
    await waitFor('it asks again', () => nodes.a.requests.filter(([name]) => name === 'KVBATCH').length > 2)
    nodes.hello.a = hello
    expect(await call).toBe(1)
    expect(nodes.attempts[0]!.header !== undefined).toBe(isBatch)
  })

  test('with exactlyOnce off no node is asked, and a lost write is maybe', async () => {
    const {nodes, kv} = await start({exactlyOnce: false})
    nodes.onAttempt = ({socket}) => socket.destroy()
    expect(await failure(kv.increment('a'))).toMatchObject({code: 'E_CLOSED_MAYBE', outcome: 'maybe'})
    expect(nodes.a.requests.filter(([name]) => name === 'KVBATCH')).toEqual([])
  })
})
