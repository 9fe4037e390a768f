/** A node that is not admitted dials each peer where that peer says it is, whatever other nodes' maps say. */
import {createServer, type AddressInfo} from 'node:net'
import {expect, onTestFinished, test, vi} from 'vitest'
import {FEATURE_LEVEL} from '../../../src/base/feature-level.ts'
import {ClusterSearch, type Seeker} from '../../../src/node/cluster/cluster-search.ts'
import {NO_FACTS} from '../../../src/node/cluster/cluster-facts.ts'
import {OfflineUpgrade} from '../../../src/node/cluster/offline-upgrade.ts'
import {SILENT_LOG} from '../../../src/node/log.ts'
import type {Address} from '../../../src/base/address.ts'
import type {PeerAddress} from '../../../src/node/peer/peer-net.ts'

const HOST = '127.0.0.1'
const CLUSTER_ID = 'c'.repeat(40)

const member = (id: string, peerPort: number): object => ({id, host: HOST, port: 1, peerHost: HOST, peerPort})

/** Starts a server that answers CLUSTER PEERS with these fields, and anything else with OK. */
async function startAnswering(fields: object): Promise<Address> {
  const text = JSON.stringify({clusterId: CLUSTER_ID, level: FEATURE_LEVEL, ...fields})
  const server = createServer((socket) => {
    socket.on('error', () => undefined)
    socket.on('data', (bytes) => socket.write(bytes.includes('PEERS') ? `$${text.length}\r\n${text}\r\n` : '+OK\r\n'))
  })
  await new Promise<void>((resolve) => server.listen(0, HOST, resolve))
  onTestFinished(() => void server.close())
  return {host: HOST, port: (server.address() as AddressInfo).port}
}

test('an admitted peer is dialled at its new port, although the first node to answer has an outdated map', async () => {
  const before = [member('asker', 100), member('waiting', 101), member('admitted', 102)]
  const after = [member('asker', 100), member('waiting', 101), member('admitted', 202)]
  const rejoin = [
    await startAnswering({self: 'waiting', isAdmitted: false, members: before, waitsAt: member('waiting', 201)}),
    await startAnswering({self: 'admitted', isAdmitted: true, members: after}),
  ]
  const access = {users: {nodePassword: '', nodeProof: null, storedDefault: undefined}, certificates: null}
  const seeker = {
    cluster: {isAdmitted: false},
    clusterId: CLUSTER_ID,
    stored: {state: null, facts: NO_FACTS},
    asker: {id: 'asker', host: HOST, port: 1, listensOn: HOST, access},
    join: [],
    rejoin,
    peers: [],
  } as unknown as Seeker
  let dialled: readonly PeerAddress[] = []
  const search = new ClusterSearch({
    log: SILENT_LOG,
    upgrade: new OfflineUpgrade({cluster: () => null, stored: () => seeker.stored, access: () => seeker.asker.access}),
    seeker: () => seeker,
    dial: (peers) => void (dialled = peers),
    startOver: () => Promise.reject(new Error('the node must stay in its cluster')),
    castOut: (error) => expect.unreachable(error.message),
  })
  await search.ask()
  // The next search is due a second later.
  vi.useFakeTimers({toFake: ['performance']})
  onTestFinished(() => void vi.useRealTimers())
  vi.advanceTimersByTime(3_600_000)
  await search.tick()
  expect(dialled.map(({id, port}) => `${id} ${port}`)).toEqual(['waiting 201', 'admitted 202'])
})
