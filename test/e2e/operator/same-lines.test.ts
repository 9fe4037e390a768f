/** The same three lines bring the same cluster back, after every kind of stop and in every order. */
import {cpSync, rmSync} from 'node:fs'
import {expect, test} from 'vitest'
import {withCluster} from '../../../src/cli/connection/connect.ts'
import {kv} from '../../cli/kv-command.ts'
import {callOnce} from '../../support/database-nodes.ts'
import {waitFor} from '../../support/wait.ts'
import {PATIENCE, killAll, threeLines, type Line} from './support.ts'
import type {ClusterState} from '../../../src/tools/cluster/cluster-state.ts'

const ORDERS = ['012', '021', '102', '120', '201', '210']
const LONG = {tags: ['release'], timeout: 600_000}
const WAYS: Readonly<Record<string, (line: Line) => Promise<unknown>>> = {
  'Ctrl-C': async (line) => expect(await line.end('SIGINT')).toBe(0),
  'kill -9': (line) => line.end('SIGKILL'),
  'a stop for a restart': (line) =>
    callOnce(line.port, 'CONFIG', 'SET', 'on-stop', 'restart').then(() => line.end('SIGTERM')),
  'kv cluster stop': async ({child, address}) => {
    if (child.process.exitCode === null) await kv(['cluster', 'stop', '--node', address])
    await child.exited
  },
}

/** `kv cluster stop` ends all nodes at once, so only the node that is asked makes a difference. */
const STOPS = Object.keys(WAYS).flatMap((way) =>
  (way === 'kv cluster stop' ? ['012', '102', '201'] : ORDERS).map((order) => [way, order] as const),
)

const inOrder = (lines: readonly Line[], order: string): Line[] => Array.from(order, (i) => lines[Number(i)]!)
const stateOf = ({address}: Line): Promise<ClusterState> => withCluster({node: address}, (link) => link.state())
const identityOf = ({clusterId, members}: ClusterState): string[] => [clusterId, ...members.map(({id}) => id).sort()]

async function greet(lines: readonly Line[]): Promise<string[]> {
  expect(await callOnce(lines[0]!.standalonePort, 'SET', 'greeting', 'hello')).toBe('+OK\r\n')
  for (const {port} of lines) await callOnce(port, 'WAITAOF', 1, 0, 0)
  return identityOf(await stateOf(lines[0]!))
}

async function untilJoined(lines: readonly Line[]): Promise<ClusterState> {
  const hasJoined = async (line: Line): Promise<boolean> => {
    expect(line.child.process.exitCode, line.child.stdout()).toBeNull()
    const {isAdmitted, members} = await stateOf(line)
    return isAdmitted && members.filter(({isDown}) => !isDown).length === 3
  }
  for (const line of lines) await waitFor('the node is one of three members', () => hasJoined(line), PATIENCE)
  return stateOf(lines[0]!)
}

async function expectBack(lines: readonly Line[], identity: readonly string[]): Promise<void> {
  expect(identityOf(await untilJoined(lines))).toEqual(identity)
  for (const line of lines) expect(await callOnce(line.standalonePort, 'GET', 'greeting')).toBe('$5\r\nhello\r\n')
}

test('after Ctrl-C, the first two nodes say that they wait for the third', {...LONG, tags: ['ci']}, async () => {
  const {lines} = await threeLines()
  const [first, second, third] = lines as [Line, Line, Line]
  const identity = await greet(lines)
  for (const line of lines) expect(await line.end('SIGINT')).toBe(0)
  await first.start()
  await second.start()
  const reason = `this node handed its data to ${third.address} when it stopped. Start ${third.address} as before`
  await waitFor('the second names the third', () => second.child.stderr().includes(reason), PATIENCE)
  const alone = `Start ${third.address} as before`
  await waitFor('the first names only the third', () => first.child.stderr().includes(alone), PATIENCE)
  const check = await kv(['cluster', 'check', '--node', first.address])
  expect([check.exit, check.stdout]).toEqual([3, expect.stringContaining(`start ${third.address} as before`)])
  expect(check.stdout).toContain(`kv node start --port ${third.port} --standalone-port ${third.standalonePort} `)
  expect(check.stdout).not.toContain('cluster recover')
  await third.start()
  await expectBack(lines, identity)
})

test('a node that loses its majority names the nodes to start', LONG, async () => {
  const [first, ...others] = (await threeLines()).lines as [Line, Line, Line]
  const hasLogged = (text: string): Promise<boolean> =>
    waitFor(text, () => first.child.stderr().includes(text), PATIENCE)
  await killAll(others)
  await hasLogged('this node serves nothing until it reaches more than half of the voters')
  for (const {address} of others) expect(first.child.stderr().split('half of the voters').at(-1)).toContain(address)
  await others[0].start()
  await hasLogged('the wait is over')
})

test.each(STOPS)('%s in the order %s, and a start in every order', LONG, async (way, stops) => {
  const {lines, folder} = await threeLines()
  const identity = await greet(lines)
  for (const line of inOrder(lines, stops)) await WAYS[way]!(line)
  cpSync(`${folder}/data`, `${folder}/stopped`, {recursive: true})
  for (const starts of ORDERS) {
    for (const line of inOrder(lines, starts)) await line.start()
    await expectBack(lines, identity)
    await killAll(lines)
    rmSync(`${folder}/data`, {recursive: true})
    cpSync(`${folder}/stopped`, `${folder}/data`, {recursive: true})
  }
})

test('a cluster without journals comes back empty, with the flags of its first line', LONG, async () => {
  const {lines} = await threeLines('--fsync', 'no')
  for (const line of lines) await line.end('SIGINT')
  for (const line of lines) await line.start()
  expect(await untilJoined(lines)).toMatchObject({fsync: 'no', spread: {tag: 0, phase: 'done'}})
})
