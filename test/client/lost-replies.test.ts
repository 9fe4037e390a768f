/** A real node behind a relay that loses replies: each kind of call runs once, and gets its true reply. */
import {once} from 'node:events'
import {connect, createServer, type AddressInfo, type Socket} from 'node:net'
import {afterEach, expect, test} from 'vitest'
import {liveNode} from '../node/live-node.ts'
import {waitFor} from '../support/wait.ts'
import {client, closeAll, closeLater, failure} from './library.ts'
import {HOST} from '../support/cluster.ts'
import type {KvClient} from '../../src/client/index.ts'

afterEach(closeAll)

interface Loss {
  /** The next bytes of the client that contain this text are the ones. */
  readonly text: string
  readonly what: 'request' | 'reply'
  /** Runs when they are lost, before the client notices. */
  readonly meanwhile?: () => Promise<unknown>
}

/** `kv` goes through the relay, and `other` does not. Each loss happens once, in order. */
async function start(): Promise<{kv: KvClient; other: KvClient; losses: Loss[]}> {
  const {standalone} = await liveNode({standalonePort: 0})
  const losses: Loss[] = []
  const sockets: Socket[] = []
  const relay = createServer({noDelay: true}, (near) => {
    const far = connect({port: standalone!.port, host: HOST, noDelay: true})
    let loss: Loss | undefined
    const cut = async (): Promise<void> => {
      await loss!.meanwhile?.()
      near.destroy()
    }
    near.on('data', (bytes) => {
      if (!loss && losses[0] && bytes.includes(losses[0].text)) loss = losses.shift()
      if (loss?.what === 'request') void cut()
      else far.write(bytes)
    })
    far.on('data', (bytes) => (loss ? void (far.pause(), cut()) : near.write(bytes)))
    near.on('error', () => undefined).on('close', () => far.destroy())
    far.on('error', () => undefined).on('close', () => near.destroy())
    sockets.push(near)
  }).listen(0, HOST)
  await once(relay, 'listening')
  closeLater({
    stop: () => {
      for (const socket of sockets) socket.destroy()
      return once(relay.close(), 'close')
    },
  })
  const options = {db: 1, backoff: {baseMs: 1, maxMs: 5}}
  const kv = await client({host: HOST, port: (relay.address() as AddressInfo).port}, options)
  return {kv, other: await client(standalone!, options), losses}
}

function untilBlocked(other: KvClient, count: number): Promise<boolean> {
  const isSo = async (): Promise<boolean> =>
    ((await other.send(['INFO', 'clients'])) as string).includes(`blocked_clients:${count}\r`)
  return waitFor(`${count} clients are blocked`, isSo, {intervalMs: 2})
}

test.each(['request', 'reply'] as const)('a pipeline whose %s is lost twice', async (what) => {
  const {kv, losses} = await start()
  losses.push({text: 'INCRBY', what}, {text: 'INCRBY', what})
  expect(await kv.pipeline().get('n').increment('n').increment('n').get('n').runAll()).toEqual([null, 1, 2, '2'])
  expect(losses).toEqual([])
})

test('a read that is sent again does not see what others wrote after the write behind it', async () => {
  const {kv, other, losses} = await start()
  await other.send(['MSET', 'data', 'mine', 'lock', 1])
  losses.push({text: 'DEL', what: 'reply', meanwhile: () => other.set('data', 'theirs')})
  expect(await Promise.all([kv.get('data'), kv.delete('lock')])).toEqual(['mine', 1])
})

test('a script, both when the node does not know it and when it does', async () => {
  const {kv, losses} = await start()
  const script = kv.script("return redis.call('INCR', 'n')")
  losses.push({text: 'EVALSHA', what: 'reply'}, {text: 'redis.call', what: 'reply'}, {text: 'EVALSHA', what: 'reply'})
  expect([await script.run(), await script.run(), await kv.get('n'), losses]).toEqual([1, 2, '2', []])
})

test.each([
  ['reply', 1],
  ['request', 2],
] as const)('a transaction whose %s is lost runs its body %i times, without a conflict', async (what, runCount) => {
  const {kv, losses} = await start()
  let runs = 0
  losses.push({text: 'EXEC', what})
  const result = await kv.transaction('n', (tx) => (tx.send(['INCR', 'n']), ++runs), {tries: 1})
  expect([result, await kv.get('n'), losses]).toEqual([{value: runCount, replies: [1]}, '1', []])
})

test('a pop that does not have to wait, and one that does', async () => {
  const {kv, other, losses} = await start()
  await other.list('l').push('a')
  losses.push({text: 'LPOP', what: 'reply'})
  expect(await kv.list('l').shift({waitMs: 0})).toBe('a')
  losses.push({text: 'BLPOP', what: 'reply'})
  const call = kv.list('l').shift({waitMs: 0})
  await untilBlocked(other, 1)
  await other.list('l').push(['b', 'c'])
  expect([await call, await other.list('l').getAll(), losses]).toEqual(['b', ['c'], []])
})

test('a blocked read of a group', async () => {
  const {kv, other, losses} = await start()
  await other.stream('s').group('g').create()
  losses.push({text: 'BLOCK', what: 'reply'})
  const call = kv.stream('s').group('g').read('c', {waitMs: 0})
  await untilBlocked(other, 1)
  const id = await other.stream('s').add({a: 1})
  expect([await call, losses]).toMatchObject([[{id}], []])
})

test('a pop that is aborted while its value is lost on the way succeeds with that value', async () => {
  const {kv, other, losses} = await start()
  const controller = new AbortController()
  losses.push({text: 'BLPOP', what: 'reply', meanwhile: async () => controller.abort()})
  const call = kv.list('l').shift({waitMs: 0, signal: controller.signal})
  await untilBlocked(other, 1)
  await other.list('l').push('a')
  expect(await call).toBe('a')
})

test('a pop that is aborted has taken nothing, and takes nothing later', async () => {
  const {kv, other} = await start()
  const controller = new AbortController()
  const call = failure(kv.list('l').shift({waitMs: 0, signal: controller.signal}))
  await untilBlocked(other, 1)
  controller.abort()
  expect(await call).toMatchObject({code: 'E_INTERRUPTED', outcome: 'none'})
  await other.list('l').push('a')
  expect(await other.list('l').size()).toBe(1)
})

test('SWAPDB between two attempts does not lead a write away from its receipt', async () => {
  const {kv, other, losses} = await start()
  losses.push({text: 'INCRBY', what: 'reply', meanwhile: () => other.send(['SWAPDB', 1, 2])})
  expect([await kv.increment('n', 5), await kv.get('n'), await kv.increment('n')]).toEqual([5, null, 1])
})

test('PUBLISH has no receipt, so a lost one is maybe', async () => {
  const {kv, losses} = await start()
  losses.push({text: 'PUBLISH', what: 'reply'})
  const calls = [kv.increment('n'), failure(kv.publish('c', 'm')), kv.increment('n')]
  expect(await Promise.all(calls)).toMatchObject([1, {code: 'E_CLOSED_MAYBE', outcome: 'maybe'}, 2])
})

test('large replies between writes split a batch, and its calls stay in order', async () => {
  const {kv} = await start()
  await kv.set('large', 'x'.repeat(100_000))
  const calls = Array.from({length: 5}, () => [kv.get('large').then((text) => text!.length), kv.increment('n')])
  expect(await Promise.all(calls.flat())).toEqual([1, 2, 3, 4, 5].flatMap((count) => [100_000, count]))
})
