/** Calls that wait for a key, on servers that do what a test says, and on a real node. */
import {afterEach, beforeEach, describe, expect, test} from 'vitest'
import {formatAddress} from '../../../src/base/address.ts'
import {connect, type KvClient} from '../../../src/client/index.ts'
import {startKvChild} from '../../support/kv.ts'
import {sleep, within} from '../../support/wait.ts'
import {BAR, bucketOf, client, closeAll, closeLater, dataOf, failure, pair, type Pair} from '../library.ts'
import type {Script, ScriptedServer} from '../scripted-server.ts'

afterEach(closeAll)

/** In the same bucket. */
const FOO_BESIDE_BAR = `{${BAR}}foo`
const NOTHING = '$-1\r\n'
const GIVEN = `*2\r\n$3\r\n${BAR}\r\n$1\r\nx\r\n`

/** Two nodes whose lists are empty; `answer` says what BLPOP comes to. */
async function waitingPair(answer: Script): Promise<Pair> {
  const both = await pair()
  const script: Script = (request, socket) => {
    if (request[0] === 'LPOP') return NOTHING
    return request[0] === 'BLPOP' ? answer(request, socket) : '+OK\r\n'
  }
  both.script.a = both.script.b = script
  return both
}

function waitsAt({requests}: ScriptedServer): string[] {
  return requests.filter(([name]) => name === 'BLPOP').map((request) => request.at(-1)!)
}

function untilItWaits(server: ScriptedServer, count = 1): Promise<void> {
  return expect.poll(() => waitsAt(server).length, {timeout: 30_000}).toBe(count)
}

describe('replies of the node to a waiting call', () => {
  test('MOVED: nothing was taken; it waits there, for what is left of its time', async () => {
    const both = await waitingPair((_, socket) => {
      setTimeout(() => socket.write(`-MOVED ${bucketOf(BAR)} ${formatAddress(both.b.address)}\r\n`), 300)
      return undefined
    })
    const kv = await client(both.a.address)
    const call = kv.list(BAR).shift({waitMs: 20_000})
    await untilItWaits(both.a)
    both.told = 0
    both.script.b = () => GIVEN
    expect(await call).toBe('x')
    const [[first], [second]] = [waitsAt(both.a), waitsAt(both.b)]
    expect(Number(first)).toBeGreaterThan(19)
    expect(Number(second)).toBeLessThan(Number(first) - 0.2)
  })

  test.each(['-UNBLOCKED client unblocked', '-CLUSTERDOWN not served', '-LOADING it', '*-1'])(
    '%s: nothing was taken; it waits on',
    async (text) => {
      let tries = 0
      const {a} = await waitingPair(() => (++tries < 3 ? `${text}\r\n` : GIVEN))
      const kv = await client(a.address)
      expect(await kv.list(BAR).shift({waitMs: 20_000})).toBe('x')
      expect(waitsAt(a)).toHaveLength(3)
    },
  )

  test('MOVED, and long afterwards once more: the time of waiting between them is no time of trouble', async () => {
    let tries = 0
    const both: Pair = await waitingPair((_, socket) => {
      const moved = `-MOVED ${bucketOf(BAR)} ${formatAddress(both.a.address)}\r\n`
      if (++tries !== 2) return tries === 1 ? moved : GIVEN
      setTimeout(() => socket.write(moved), 600)
      return undefined
    })
    const kv = await client(both.a.address)
    expect(await kv.send(['BLPOP', BAR, 0], {timeoutMs: 400})).toEqual([BAR, 'x'])
  })

  test.each([
    ['read', (kv: KvClient) => kv.stream(BAR).read('$', {waitMs: 0})],
    ['send', (kv: KvClient) => kv.send(['XREAD', 'BLOCK', 0, 'STREAMS', BAR, '$'])],
  ])('%s: `$` of a stream is the same id after a lost connection and a move', async (_, call) => {
    const entries = (id: string): string => `*1\r\n*2\r\n$3\r\n${id}\r\n*0\r\n`
    const both = await pair()
    let tries = 0
    both.script.a = ([name], socket) => {
      if (name === 'XREVRANGE') return entries('7-0')
      if (++tries === 1) return void socket.destroy()
      both.told = 0
      return `-MOVED ${bucketOf(BAR)} ${formatAddress(both.b.address)}\r\n`
    }
    both.script.b = () => `*1\r\n*2\r\n$3\r\n${BAR}\r\n${entries('8-0')}`
    expect(JSON.stringify(await call(await client(both.a.address)))).toContain('8-0')
    expect(dataOf(both.b).map((request) => request.at(-1))).toEqual(['7-0'])
  })

  test('any other error is the answer', async () => {
    const {a} = await waitingPair(() => '-WRONGTYPE no\r\n')
    const kv = await client(a.address)
    expect(await failure(kv.list(BAR).shift({waitMs: 0}))).toMatchObject({outcome: 'none', word: 'WRONGTYPE'})
  })

  test('nothing at all: it may have taken something, so the call fails with maybe and is not repeated', async () => {
    const {a} = await waitingPair((_, socket) => void socket.destroy())
    const kv = await client(a.address)
    const error = await failure(kv.list(BAR).shift({waitMs: 0}))
    expect(error).toMatchObject({code: 'E_CLOSED_MAYBE', outcome: 'maybe'})
    expect(error.hint).toContain('idempotent')
    await sleep(100)
    expect(waitsAt(a)).toHaveLength(1)
  })

  test('nothing at all, and the caller says that this does no harm: it waits on', async () => {
    let tries = 0
    const {a} = await waitingPair((_, socket) => (++tries < 3 ? void socket.destroy() : GIVEN))
    const kv = await client(a.address)
    expect(await kv.list(BAR).shift({waitMs: 0, idempotent: true})).toBe('x')
    expect(waitsAt(a)).toEqual(['0', '0', '0'])
  })
})

test('a node that was replaced and hangs is given up', {tags: ['release']}, async () => {
  const both = await waitingPair(() => undefined)
  const kv = await client(both.a.address, {replyTimeoutMs: 300})
  const calls = [failure(kv.list(BAR).shift({waitMs: 0})), kv.list(BAR).shift({waitMs: 0, idempotent: true})] as const
  await untilItWaits(both.a, 2)
  // Longer than a reply may take: that alone is no reason.
  await sleep(500)
  expect(waitsAt(both.b)).toEqual([])
  both.told = 0
  both.script.a = () => `-MOVED ${bucketOf(BAR)} ${formatAddress(both.b.address)}\r\n`
  both.script.b = () => GIVEN
  await kv.get(FOO_BESIDE_BAR).catch(() => undefined)
  expect(await calls[0]).toMatchObject({outcome: 'maybe'})
  expect(await calls[1]).toBe('x')
})

test('if no node can be asked it is the time of the call that ends it, not that of the wait', async () => {
  const {a} = await waitingPair(() => '-CLUSTERDOWN no\r\n')
  const kv = await client(a.address)
  const error = await failure(kv.list(BAR).shift({waitMs: 0, timeoutMs: 300}))
  expect(error).toMatchObject({code: 'E_TIMEOUT', outcome: 'none'})
  expect(error.message).toContain('CLUSTERDOWN')
})

test('a caller that gives up is told that an earlier attempt may have popped an element', async () => {
  let tries = 0
  const {a} = await waitingPair((_, socket) => (++tries === 1 ? void socket.destroy() : '-CLUSTERDOWN no\r\n'))
  const kv = await client(a.address)
  const call = failure(kv.list(BAR).shift({waitMs: 0, idempotent: true, signal: AbortSignal.timeout(400)}))
  expect(await call).toMatchObject({code: 'E_TIMEOUT', outcome: 'maybe'})
  expect(tries).toBeGreaterThan(1)
})

test('a caller that gives up is told if the node never reports the outcome', {tags: ['release']}, async () => {
  const {a} = await waitingPair(() => undefined)
  const kv = await client(a.address)
  const call = failure(kv.list(BAR).shift({waitMs: 0, signal: AbortSignal.timeout(100)}))
  expect(await within(call, 30_000, 'the call ends')).toMatchObject({code: 'E_TIMEOUT', outcome: 'maybe'})
  expect(dataOf(a).map(([name]) => name)).toEqual(['LPOP', 'BLPOP'])
})

describe('on a real node', {tags: ['ci']}, () => {
  let kv: KvClient
  let other: KvClient
  beforeEach(async () => {
    const node = closeLater(await startKvChild())
    kv = await client(node)
    other = await client(node)
  })

  /** So many clients wait at the node. */
  const blocked = (count: number): Promise<void> =>
    expect
      .poll(async () => /blocked_clients:(\d+)/.exec((await other.send(['INFO', 'clients'])) as string)![1], {
        timeout: 60_000,
      })
      .toBe(String(count))

  test('1,000 calls of one client wait, each gets one value, and nobody is held up', async () => {
    const jobs = kv.list('jobs')
    const calls = Promise.all(Array.from({length: 1_000}, () => jobs.shift({waitMs: 0})))
    await blocked(1_000)
    // The calls have no time limit, so a request behind one of them would never be answered.
    await kv.set('a', 1)
    await Promise.all(Array.from({length: 1_000}, (_, i) => other.list('jobs').push(i)))
    expect(new Set(await calls).size).toBe(1_000)
    // Few of their connections are kept.
    await expect
      .poll(async () => /connected_clients:(\d+)/.exec((await other.send(['INFO', 'clients'])) as string)![1], {
        timeout: 30_000,
      })
      .toMatch(/^1?\d$/)
  })

  test('the time is over: null, not before', async () => {
    const beganMs = performance.now()
    expect(await kv.list('none').shift({waitMs: 200})).toBeNull()
    expect(await kv.list('none').shiftMany(5, {waitMs: 200})).toEqual([])
    expect(await kv.list('{n}one').moveTo('{n}two', {waitMs: 200})).toBeNull()
    expect(performance.now() - beganMs).toBeGreaterThanOrEqual(600)
  })

  test('members of sorted sets are waited for, too', async () => {
    const scores = kv.sortedSet('{z}a')
    const calls = [
      scores.popMin({waitMs: 0}),
      scores.popMaxBuffer({waitMs: 0}),
      scores.popMinMany(1, {waitMs: 0}),
      kv.popFromSortedSets(['{z}b', '{z}a'], {waitMs: 0}),
    ]
    await blocked(4)
    await other.sortedSet('{z}a').set({a: 1, b: 2.5, c: 3, d: 4})
    const members = (await Promise.all(calls)).map((value) => JSON.stringify(value instanceof Map ? [...value] : value))
    expect(members.filter((text) => text === 'null')).toEqual([])
    expect(await scores.size()).toBe(0)
    expect(await scores.popMin({waitMs: 50})).toBeNull()
  })

  test('CLIENT UNBLOCK does not end it', async () => {
    const call = kv.list('l').popMany(2, {waitMs: 0})
    await blocked(1)
    const clients = (await other.send(['CLIENT', 'LIST'])) as string
    const id = /id=(\d+) .*cmd=blmpop/.exec(clients)![1]!
    expect(await other.send(['CLIENT', 'UNBLOCK', id, 'ERROR'])).toBe(1)
    await blocked(1)
    await other.list('l').push(['a', 'b', 'c'])
    expect(await call).toEqual(['c', 'b'])
  })

  test('an aborted call took nothing; close says the same', async () => {
    const controller = new AbortController()
    const calls = Array.from({length: 20}, () => failure(kv.list('l').shift({waitMs: 0, signal: controller.signal})))
    await blocked(20)
    controller.abort()
    for (const call of calls) expect(await call).toMatchObject({code: 'E_INTERRUPTED', outcome: 'none'})
    await blocked(0)
    const last = failure(kv.list('l').shift({waitMs: 0}))
    await blocked(1)
    await within(kv.close(), 900, 'the client is closed')
    expect(await last).toMatchObject({code: 'E_CLOSED_UNSENT', outcome: 'none'})
    await other.list('l').push('x')
    expect(await other.list('l').getAll()).toEqual(['x'])
  })

  test('values that come while calls are given up are with a caller or in the list, never lost', async () => {
    const list = other.list('race')
    let taken = 0
    for (let round = 0; round < 200; round++) {
      const controller = new AbortController()
      const call = kv.list('race').shift({waitMs: 0, signal: controller.signal})
      if (round % 3 > 0) await sleep(round % 4)
      const push = list.push(round)
      controller.abort()
      taken += await call.then(
        () => 1,
        (error: {outcome: string}) => (expect(error.outcome).toBe('none'), 0),
      )
      await push
    }
    expect(taken + (await list.size())).toBe(200)
    expect(taken).toBeGreaterThan(0)
  })

  test('send and pipelines wait on a connection of their own, too', async () => {
    const [call, piped] = [kv.send(['BLPOP', '{s}a', '{s}b', 0]), kv.pipeline().send(['BRPOP', '{s}c', 0]).runAll()]
    await blocked(2)
    await kv.list('{s}b').push('x')
    await kv.list('{s}c').push('y')
    expect([await call, await piped]).toEqual([['{s}b', 'x'], [['{s}c', 'y']]])
    expect(await failure(kv.send(['BLPOP', 'a', 'soon']))).toMatchObject({code: 'E_REPLY', outcome: 'none'})
  })
})

test('a client that is closed lets nobody wait', async () => {
  const {a} = await waitingPair(() => undefined)
  const kv = await connect(a.address)
  await kv.close()
  expect(await failure(kv.list(BAR).shift({waitMs: 0}))).toMatchObject({code: 'E_CLOSED_UNSENT', outcome: 'none'})
})
