import {expect, onTestFinished, test} from 'vitest'
import {stopCluster} from '../../../src/cli/cluster/stop.ts'
import {startScriptedServer, type ScriptedServer} from '../../client/scripted-server.ts'
import type {Address} from '../../../src/base/address.ts'
import type {ClusterState} from '../../../src/tools/cluster/cluster-state.ts'

const NO_LEADER = '-REFUSED no leader answers\r\n'

/**
 * It gives these answers to SHUTDOWN in turn, and ends after one that is no error. Undefined: it ends without an
 * answer.
 */
async function node(...answers: (string | undefined)[]): Promise<ScriptedServer> {
  const server = await startScriptedServer(([name]) => {
    if (name !== 'SHUTDOWN') return undefined
    const answer = answers.shift()
    if (!answer?.startsWith('-')) setTimeout(() => void server.stop(), 20)
    return answer
  })
  onTestFinished(() => server.stop().catch(() => undefined))
  return server
}

function stateOf(up: readonly Address[], down: readonly Address[] = []): ClusterState {
  const members = [...up, ...down].map((address) => ({...address, isDown: down.includes(address)}))
  return {members} as unknown as ClusterState
}

function shutdowns({requests}: ScriptedServer): string[] {
  return requests.filter(([name]) => name === 'SHUTDOWN').map((request) => request.join(' '))
}

test('a node that refuses is asked again with FORCE when the cluster has stopped', async () => {
  const [first, late] = [await node('+cluster\r\n'), await node(NO_LEADER, '+in-place no leader answers\r\n')]
  const result = await stopCluster(stateOf([first.address, late.address]), {}, 30_000)
  expect(result).toMatchObject({stopped: {length: 2}, unconfirmed: []})
  expect(shutdowns(late)).toEqual(['SHUTDOWN CLUSTER REPORT', 'SHUTDOWN CLUSTER FORCE REPORT'])
})

test('a node that refuses twice is reported with its last reason', async () => {
  const [first, late] = [await node('+cluster\r\n'), await node(NO_LEADER, '-REFUSED the node has no data dir\r\n')]
  const {unconfirmed} = await stopCluster(stateOf([first.address, late.address]), {}, 30_000)
  expect(unconfirmed).toMatchObject([{member: late.address, why: expect.stringContaining('no data dir') as string}])
})

test('no node is forced because another one has died meanwhile', async () => {
  const [dying, other] = [await node(undefined), await node(NO_LEADER)]
  const {unconfirmed} = await stopCluster(stateOf([dying.address, other.address]), {}, 30_000)
  expect(unconfirmed).toMatchObject([{member: other.address}])
  expect(shutdowns(other)).toEqual(['SHUTDOWN CLUSTER REPORT'])
})

test('a frozen node that counts as down may still run, and does not use up the time of the others', async () => {
  const silent = await startScriptedServer(() => '')
  onTestFinished(() => silent.stop())
  const frozen = silent.address
  const {address} = await node('+cluster\r\n')
  const result = await stopCluster(stateOf([address], [frozen]), {}, 4_000)
  const why = expect.stringContaining('it accepts connections but does not answer') as string
  expect(result).toMatchObject({stopped: [address], down: [], unconfirmed: [{member: frozen, why}]})
})

test('a node that counts as down and refuses the password may still run', async () => {
  const stale = await startScriptedServer(() => '-WRONGPASS invalid username-password pair\r\n')
  onTestFinished(() => stale.stop())
  const {address} = await node('+cluster\r\n')
  const result = await stopCluster(stateOf([address], [stale.address]), {password: 'new'}, 30_000)
  expect(result).toMatchObject({stopped: [address], down: [], unconfirmed: [{member: stale.address}]})
})

test('a node that counts as down and whose port is closed was already down', async () => {
  const [first, dead] = [await node('+cluster\r\n'), await node()]
  await dead.stop()
  const result = await stopCluster(stateOf([first.address], [dead.address]), {}, 30_000)
  expect(result).toMatchObject({stopped: [first.address], down: [dead.address], unconfirmed: []})
})
