/**
 * What the client library leaves behind: connections that hang, that are not open yet, or that somebody still has when
 * the client is closed.
 */
import {afterEach, describe, expect, test} from 'vitest'
import {formatAddress} from '../../../src/base/address.ts'
import {connect} from '../../../src/client/index.ts'
import {startKvChild} from '../../support/kv.ts'
import {sleep, within} from '../../support/wait.ts'
import {BAR, bucketOf, client, closeAll, closeLater, failure, FOO, pair} from '../library.ts'
import {startScriptedServer, type ScriptedServer} from '../scripted-server.ts'

afterEach(closeAll)

/** A lonely server whose connections say nothing any more once `hang` is called; later ones do. */
async function hanging(): Promise<{server: ScriptedServer; hang: () => void}> {
  let dead: ReadonlySet<unknown> = new Set()
  const server = closeLater(
    await startScriptedServer(([name], socket) => {
      if (dead.has(socket) || name === 'HELLO') return undefined
      if (name === 'EXEC') return '*0\r\n'
      return name === 'CLUSTER' ? '-ERR This instance has cluster support disabled\r\n' : '+OK\r\n'
    }),
  )
  return {server, hang: () => (dead = new Set(server.sockets))}
}

describe('a connection that hangs is replaced', () => {
  test('though only one call at a time is made', async () => {
    const {server, hang} = await hanging()
    const kv = await client(server.address, {replyTimeoutMs: 200})
    await kv.set(BAR, 1)
    hang()
    expect(await failure(kv.set(BAR, 2))).toMatchObject({code: 'E_TIMEOUT', outcome: 'maybe'})
    expect(await kv.set(BAR, 3)).toBe(true)
  })

  test('though each call is given up before the reply timeout', async () => {
    const {server, hang} = await hanging()
    const kv = await client(server.address, {replyTimeoutMs: 300})
    await kv.set(BAR, 1)
    hang()
    const tryOnce = (): Promise<boolean> => kv.set(BAR, 2, {signal: AbortSignal.timeout(100)}).catch(() => false)
    await expect.poll(tryOnce, {timeout: 30_000}).toBe(true)
  })
})

test('a connection is not given up because this process itself was held up', {tags: ['release']}, async () => {
  const node = closeLater(await startKvChild())
  const kv = await client({host: '127.0.0.1', port: node.port}, {replyTimeoutMs: 200})
  const id = await kv.send(['CLIENT', 'ID'])
  const call = kv.get(BAR, {signal: AbortSignal.timeout(50)}).catch(() => null)
  // The answer lies in the socket when this is over, but the signal comes first.
  setImmediate(() => {
    const end = performance.now() + 500
    while (performance.now() < end);
  })
  expect(await call).toBeNull()
  await sleep(20)
  expect(await kv.send(['CLIENT', 'ID'])).toBe(id)
})

test('of connections that transactions gave back, one that hangs speaks for all', async () => {
  const {server, hang} = await hanging()
  const kv = await client(server.address, {replyTimeoutMs: 200})
  await Promise.all(Array.from({length: 5}, () => kv.transaction(BAR, () => undefined)))
  hang()
  const watches = (): number => server.requests.filter(([name]) => name === 'WATCH').length
  const before = watches()
  await kv.transaction(BAR, () => undefined)
  expect(watches() - before).toBe(2)
})

describe('after close nothing is left', () => {
  test('it does not wait for a node that is being connected to', async () => {
    const {a, script} = await pair()
    const silent = closeLater(await startScriptedServer(() => ''))
    script.b = () => `-MOVED ${bucketOf(FOO)} ${formatAddress(silent.address)}\r\n`
    const forEver = {connectTimeoutMs: 600_000, replyTimeoutMs: 0, timeoutMs: 0}
    const kv = await client(a.address, forEver)
    const call = failure(kv.set(FOO, 1))
    await expect.poll(() => silent.sockets.size, {timeout: 30_000}).toBe(1)
    await within(kv.close(), 30_000, 'the client is closed')
    expect(await call).toMatchObject({code: 'E_CLOSED_UNSENT', outcome: 'none'})
    await expect.poll(() => silent.sockets.size, {timeout: 30_000}).toBe(0)
  })

  test('no connection of a transaction whose body never ends', async () => {
    const {a} = await pair()
    const kv = await connect(a.address)
    void kv.transaction([BAR], () => new Promise(() => undefined)).catch(() => undefined)
    await expect.poll(() => a.requests.some(([name]) => name === 'WATCH'), {timeout: 30_000}).toBe(true)
    await kv.close()
    await expect.poll(() => a.sockets.size, {timeout: 30_000}).toBe(0)
  })

  test('no connection that was given up, while somebody still waits for a late answer', async () => {
    const {server, hang} = await hanging()
    const kv = await connect(server.address, {replyTimeoutMs: 600_000, timeoutMs: 0})
    await kv.set(BAR, 1)
    hang()
    const call = failure(kv.set(BAR, 2))
    await sleep(50)
    await kv.close()
    expect(await call).toMatchObject({code: 'E_CLOSED_MAYBE', outcome: 'maybe'})
    await expect.poll(() => server.sockets.size, {timeout: 30_000}).toBe(0)
  })
})
