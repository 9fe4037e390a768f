/** After a reset a node dials its peer at once, and tells the cluster if the peer's port is closed. */
import {once} from 'node:events'
import {Socket, connect, createServer, type AddressInfo, type Server} from 'node:net'
import {expect, onTestFinished, test, vi} from 'vitest'
import {LEVEL_OLDEST} from '../../../src/base/feature-level.ts'
import {SILENT_LOG} from '../../../src/node/log.ts'
import {PEER_BACKOFF_MS_MAX} from '../../../src/node/peer/limits.ts'
import {PeerNet} from '../../../src/node/peer/peer-net.ts'
import {waitFor} from '../../support/wait.ts'

const HOST = '127.0.0.1'

function makeNet(letter: string, told: string[] = []): PeerNet {
  const self = {nodeId: letter.repeat(40), incarnation: `${letter.repeat(16)}0009`, host: HOST, port: 0}
  const net = new PeerNet(
    {...self, clusterId: () => 'c', level: () => LEVEL_OLDEST, secret: null, log: SILENT_LOG},
    {
      packet: () => undefined,
      connected: () => void told.push('connected'),
      disconnected: () => void told.push('disconnected'),
      portClosed: (id, incarnation) => void told.push(`closed ${id[0]} ${incarnation}`),
      refused: () => undefined,
    },
  )
  onTestFinished(() => net.close())
  return net
}

/** Node `a` has long been connected with `b` through a relay, which stands for the port of `b`. */
async function connectPair(): Promise<{told: string[]; b: PeerNet; relay: Server; reset(): void}> {
  const told: string[] = []
  const [a, b] = [makeNet('a', told), makeNet('b')]
  const target = await b.listen()
  const sockets: Socket[] = []
  const relay = createServer((near) => {
    const far = connect(target, HOST)
    near.pipe(far).pipe(near)
    for (const socket of [near, far]) sockets.push(socket.on('error', () => socket.destroy()))
  })
  const reset = (): void => sockets.splice(0).forEach((socket) => socket.destroy())
  await once(relay.listen(0, HOST), 'listening')
  onTestFinished(() => {
    relay.close()
    reset()
  })
  a.setPeers([{id: 'b'.repeat(40), host: HOST, port: (relay.address() as AddressInfo).port}])
  await waitFor('they are connected', () => told.length === 1 && b.isConnected('a'.repeat(40)))
  const now = performance.now.bind(performance)
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + 2 * PEER_BACKOFF_MS_MAX)
  onTestFinished(() => clock.mockRestore())
  return {told, b, relay, reset}
}

/** Closes the relay's port, and opens it again when a call to it has been refused. */
async function refuseOneCall(relay: Server, disconnect: () => unknown): Promise<void> {
  const {port} = relay.address() as AddressInfo
  relay.close()
  const calls = vi.spyOn(Socket.prototype, 'connect')
  onTestFinished(() => calls.mockRestore())
  await disconnect()
  await waitFor('a call is refused', () => calls.mock.contexts.some((socket) => (socket as Socket).destroyed))
  await once(relay.listen(port, HOST), 'listening')
}

test('a reset and a refused call are told once, with the incarnation that was lost', async () => {
  const pair = await connectPair()
  await refuseOneCall(pair.relay, pair.reset)
  await waitFor('they are connected again', () => pair.told.at(-1) === 'connected')
  expect(pair.told).toEqual(['connected', 'disconnected', `closed b ${'b'.repeat(16)}0009`, 'connected'])
})

test('so is a call that a proxy accepts and resets', async () => {
  const {told, relay, reset} = await connectPair()
  relay.removeAllListeners('connection').on('connection', (socket) => socket.resetAndDestroy())
  reset()
  await waitFor('the port counts as closed', () => told.length >= 3)
  expect(told[2]).toMatch(/^closed b/)
})

test('a reset alone is not', async () => {
  const {told, reset} = await connectPair()
  reset()
  await waitFor('they are connected again', () => told.length >= 3)
  expect(told).toEqual(['connected', 'disconnected', 'connected'])
})

test('nor is a refused call after a goodbye', async () => {
  const {told, b, relay} = await connectPair()
  await refuseOneCall(relay, () => b.close())
  expect(told).toEqual(['connected', 'disconnected'])
})
