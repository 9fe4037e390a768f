/**
 * The end of the last nodes of a cluster: each of them ends, whoever is stopped with it or lives on.
 *
 * @module-tag release
 */
import {existsSync} from 'node:fs'
import {join} from 'node:path'
import {setTimeout as sleep} from 'node:timers/promises'
import {expect, onTestFinished, test} from 'vitest'
import {LEASE_MS_DEFAULT, BUCKET_COUNT} from '../../../src/constants.ts'
import {Network} from '../../../src/verify/chaos/drivers/proxy.ts'
import {freePort} from '../../support/ports.ts'
import {waitFor} from '../../support/wait.ts'
import {makeFolder} from '../folder.ts'
import {connectTo, liveNode, nodeChild, type NodeChild} from '../live-node.ts'
import {HOST, stateOf, untilAtRest} from '../../support/cluster.ts'
import {SILENT_LOG} from '../../../src/node/log.ts'
import type {NodeAddress, RunningNode} from '../../../src/node/options.ts'
import type {ClusterState} from '../../../src/tools/cluster/cluster-state.ts'

/** One way. What the last one agrees on alone is decided long before the other hears of it. */
const DELAY_MS = 40

/** Two nodes with a copy of everything each, and a slow network between them. */
async function slowPair(delayMs: number): Promise<{nodes: readonly RunningNode[]; mend: () => void}> {
  const network = new Network()
  onTestFinished(() => network.close())
  const ports = [await freePort(), await freePort()]
  const via = new Map<string, NodeAddress>()
  for (const [i, port] of ports.entries()) {
    const dialled = await network.open(`n${1 - i}`, `n${i}`, {host: HOST, port})
    via.set(`${HOST}:${port}`, {host: HOST, port: dialled})
  }
  const first = await liveNode({peerPort: ports[0]!, peerVia: via})
  const second = await liveNode({peerPort: ports[1]!, peerVia: via, join: [first.address]})
  const client = await connectTo(first)
  await untilAtRest(client)
  const mend = network.lay({kind: 'slow', delayMs}, [
    ['n0', 'n1'],
    ['n1', 'n0'],
  ])
  return {nodes: [first, second], mend}
}

test('two nodes that are stopped in the same moment both end', async () => {
  const {nodes} = await slowPair(DELAY_MS)
  const exits = await Promise.all(nodes.map((node) => node.stop('together')))
  expect(exits.map(({exitCode}) => exitCode)).toEqual([0, 0])
}, 120_000)

test('they also end if one is down for a moment, because it is too slow to renew its lease', async () => {
  const {nodes, mend} = await slowPair(LEASE_MS_DEFAULT)
  const client = await connectTo(nodes[0]!)
  const exits = Promise.all(nodes.map((node) => node.stop('together')))
  await waitFor('the second is down', async () => (await stateOf(client))!.members.some(({isDown}) => isDown))
  mend()
  expect((await exits).map(({exitCode}) => exitCode)).toEqual([0, 0])
}, 120_000)

test.each([
  ['comes back to its cluster with what it saved', false],
  ['does so also if it is told to join that voter', true],
])(
  'the last node with data ends though a voter lives on, and %s',
  async (_, isTold) => {
    const folder = makeFolder()
    const options = {dataDir: join(folder, 'data'), saveFile: join(folder, 'kv.save')}
    const node = await liveNode(options)
    const voter = await liveNode({join: [node.address], isVoterOnly: true})
    expect(await (await connectTo(node)).call('SET', 'k', 'v')).toBe('+OK\r\n')
    expect(await node.stop('test')).toMatchObject({exitCode: 0})
    const again = await liveNode({...options, ...(isTold && {join: [voter.address]})})
    const client = await connectTo(again)
    expect(await client.call('GET', 'k')).toBe('$1\r\nv\r\n')
    expect(String(await client.call('CLUSTER', 'NODES'))).toContain(voter.nodeId)
  },
  60_000,
)

test('the last node with data may come back before the voters: when they are there its savefile is what it serves', async () => {
  const folder = makeFolder()
  const [port, ...others] = [await freePort(), await freePort(), await freePort()] as const
  const options = {port, dataDir: join(folder, 'data'), saveFile: join(folder, 'kv.save'), fsync: 'no'} as const
  const voting = {join: [{host: HOST, port}], isVoterOnly: true}
  const startVoters = (): Promise<NodeChild[]> =>
    Promise.all(others.map((own) => nodeChild({...voting, port: own, dataDir: join(folder, `${own}`)})))
  const node = await liveNode(options)
  const voters = await startVoters()
  const client = await connectTo(node)
  const votes = async (): Promise<boolean> =>
    (await client.call('CLUSTER', 'STATE')).split('"isVoter":true').length === voters.length + 2
  await waitFor('all three vote', votes, {timeoutMs: 30_000})
  expect(await client.call('SET', 'k', 'v')).toBe('+OK\r\n')
  expect(await node.stop('test')).toMatchObject({exitCode: 0})
  for (const {process} of voters) process.kill('SIGKILL')
  await Promise.all(voters.map(({exited}) => exited))

  // Stopped again meanwhile it leaves the savefile as it is.
  expect(await (await liveNode(options)).stop('test')).toMatchObject({exitCode: 0})
  const again = await liveNode(options)
  const reader = await connectTo(again)
  expect(await reader.call('GET', 'k')).toMatch(/^-CLUSTERDOWN/)
  expect(await reader.call('SAVE')).toMatch(/^-ERR /)
  expect(existsSync(options.saveFile)).toBe(true)
  await startVoters()
  await waitFor('it serves', async () => (await reader.call('GET', 'k')) === '$1\r\nv\r\n', {timeoutMs: 30_000})
  await waitFor('the savefile is used', () => !existsSync(options.saveFile))
}, 120_000)

test('a lost bucket does not come back from an old savefile', async () => {
  const folder = makeFolder()
  // The founder: it is never told to join anybody.
  const place = {dataDir: join(folder, 'data'), saveFile: join(folder, 'kv.save')}
  const options = {port: await freePort(), ...place, fsync: 'no'} as const
  const second = {port: await freePort(), dataDir: join(folder, 'second'), join: [{host: HOST, port: options.port}]}
  const nodes = [await nodeChild(options), await nodeChild(second)]
  const client = await connectTo(options.port)
  await untilAtRest(client)
  expect(await client.call('SAVE')).toBe('+OK\r\n')
  for (const {process} of nodes) process.kill('SIGKILL')
  await Promise.all(nodes.map(({exited}) => exited))
  await Promise.all([nodeChild(options), nodeChild(second)])
  const after = await connectTo(options.port)
  await waitFor('all is lost', async () => (await after.call('CLUSTER', 'STATE')).includes('"lost":"0-16383"'))
  // Who has something to bring back does so within some ms.
  await sleep(1_000)
  expect(await after.call('GET', 'k')).toMatch(/^-CLUSTERDOWN/)
}, 120_000)

test('a node that finds nobody, and is stopped, begins no cluster of its own when it is started again', async () => {
  const folder = makeFolder()
  const founder = await nodeChild({dataDir: join(folder, 'founder')})
  const options = {
    ...{port: await freePort(), dataDir: join(folder, 'data'), saveFile: join(folder, 'kv.save')},
    join: [{host: HOST, port: founder.port}],
  }
  const others = [founder, await nodeChild({join: options.join}), await nodeChild(options)]
  const client = await connectTo(founder.port)
  await untilAtRest(client)
  for (const {process} of others) process.kill('SIGKILL')
  await Promise.all(others.map(({exited}) => exited))
  for (let life = 0; life < 2; life++) {
    const node = await liveNode(options)
    expect(await (await connectTo(node)).call('GET', 'k')).toMatch(/^-CLUSTERDOWN/)
    expect(await node.stop('test')).toMatchObject({exitCode: 0})
    expect(existsSync(options.saveFile)).toBe(false)
  }
}, 120_000)

test('a node that stops without a leader stays a member if the others have no majority without its vote', async () => {
  const folder = makeFolder()
  const founder = await nodeChild({dataDir: join(folder, 'founder'), fsync: 'no'})
  const seeds = [{host: HOST, port: founder.port}]
  const second = await nodeChild({dataDir: join(folder, 'second'), join: seeds})
  const options = {port: await freePort(), dataDir: join(folder, 'voter'), join: seeds, isVoterOnly: true}
  const said: string[] = []
  const note = (_: object, message: string): void => void said.push(message)
  const voter = await liveNode(options, {...SILENT_LOG, info: note, warn: note})
  const client = await connectTo(founder.port)
  await untilAtRest(client)
  const members = async (): Promise<ClusterState['members']> => (await stateOf(client))!.members
  await waitFor('all three vote', async () => (await members()).filter(({isVoter}) => isVoter).length === 3)
  second.process.kill('SIGKILL')
  await waitFor('the founder serves all', async () => (await members()).some(({masters}) => masters === BUCKET_COUNT))
  expect(await client.call('SET', 'k', 'v')).toBe('+OK\r\n')
  founder.process.kill('SIGSTOP')

  await voter.stop('test')
  expect(said).not.toContain('left the cluster and stopped')
  expect(said.join('\n')).toMatch(/needs this node's data dir .*no majority without its vote/)
  founder.process.kill('SIGCONT')
  await liveNode(options)
  await waitFor('it serves', async () => (await client.call('GET', 'k')) === '$1\r\nv\r\n', {timeoutMs: 30_000})
}, 120_000)
