/** A node that is not admitted yet: it keeps trying while its seed is slow, and redirects the clients that reach it. */
import {once} from 'node:events'
import {connect, createServer, type AddressInfo, type Socket} from 'node:net'
import {expect, onTestFinished, test} from 'vitest'
import {startScriptedServer} from '../../client/scripted-server.ts'
import {freePort} from '../../support/ports.ts'
import {waitFor} from '../../support/wait.ts'
import {connectTo, liveNode, refusalOf} from '../live-node.ts'
import {HOST} from '../../support/cluster.ts'
import type {NodeAddress} from '../../../src/node/options.ts'

/** A port that `serve` answers on. */
async function listen(serve: (socket: Socket) => void): Promise<NodeAddress> {
  const server = createServer((socket) => serve(socket.on('error', () => socket.destroy())))
  onTestFinished(() => void server.close())
  await once(server.listen(0, HOST), 'listening')
  return {host: HOST, port: (server.address() as AddressInfo).port}
}

function passOn(socket: Socket, {port}: NodeAddress): void {
  socket.pipe(connect(port, HOST).on('error', () => socket.destroy())).pipe(socket)
}

async function loadingSeed(): Promise<NodeAddress> {
  const seed = await startScriptedServer(([name]) => (name === 'CLUSTER' ? '-LOADING Redis is loading\r\n' : undefined))
  onTestFinished(() => seed.stop())
  return seed.address
}

/** A log that calls `then` when the node says that it keeps trying. */
function whenTrying(then: () => void): Parameters<typeof liveNode>[1] {
  const note = (): void => undefined
  return {debug: note, info: note, error: note, warn: (_, text) => void (text.includes('still trying') && then())}
}

test.each(['silent', 'loading'])('a node joins through a seed that is %s at first', {tags: ['ci']}, async (kind) => {
  const [first, loading] = [await liveNode(), await loadingSeed()]
  let isSlow = true
  const seed = await listen((socket) => {
    if (!isSlow) passOn(socket, first.address)
    else if (kind === 'loading') passOn(socket, loading)
    else socket.resume()
  })
  const log = whenTrying(() => (isSlow = false))
  const joiner = await liveNode({join: [seed]}, log)
  expect(await (await connectTo(first)).call('CLUSTER', 'NODES')).toContain(joiner.nodeId)
})

test('a joining node gives up where nothing listens', async () => {
  expect(await refusalOf({join: [{host: HOST, port: await freePort()}]})).toMatchObject({
    code: 'E_JOIN',
    message: expect.stringContaining('nothing listens there') as string,
  })
})

test('until it is admitted, it redirects by the map of a node that is', {tags: ['ci']}, async () => {
  const [first, loading] = [await liveNode(), await loadingSeed()]
  const state = await (await connectTo(first)).call('CLUSTER', 'STATE')
  const phase = {tellsState: false, letsJoin: false}
  const stateOnly = await startScriptedServer(([name, word]) => {
    if (name !== 'CLUSTER') return undefined
    return word === 'STATE' ? state : '-LOADING Redis is loading\r\n'
  })
  onTestFinished(() => stateOnly.stop())
  const seed = await listen((socket) =>
    passOn(socket, phase.letsJoin ? first.address : phase.tellsState ? stateOnly.address : loading),
  )
  const port = await freePort()
  const starting = liveNode({port, join: [seed]})
  const client = await waitFor('the port is open', () => connectTo(port).catch(() => undefined))
  expect(await client.call('GET', 'foo')).toBe('-CLUSTERDOWN The cluster is down\r\n')

  phase.tellsState = true
  await waitFor('it has asked again', async () => !(await client.call('GET', 'foo')).startsWith('-CLUSTERDOWN'))
  expect(await client.call('SET', 'foo', 1)).toBe(`-MOVED 12182 ${HOST}:${first.address.port}\r\n`)

  phase.letsJoin = true
  await starting
})
