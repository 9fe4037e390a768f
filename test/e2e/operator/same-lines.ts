/** Stops three nodes, and starts them again with the same lines. */
import {cpSync, rmSync} from 'node:fs'
import {expect} from 'vitest'
import {withCluster} from '../../../src/cli/connection/connect.ts'
import {kv} from '../../cli/kv-command.ts'
import {waitFor} from '../../support/wait.ts'
import {PATIENCE, killAll, threeLines, type Line} from './support.ts'
import {callOnce} from '../../support/raw-connection.ts'
import type {ClusterState} from '../../../src/tools/cluster/cluster-state.ts'

const WAYS = {
  'Ctrl-C': async (line) => expect(await line.end('SIGINT')).toBe(0),
  'kill -9': (line) => line.end('SIGKILL'),
  'a stop for a restart': (line) =>
    callOnce(line.port, 'CONFIG', 'SET', 'on-stop', 'restart').then(() => line.end('SIGTERM')),
  'kv cluster stop': async ({child, address}) => {
    if (child.process.exitCode === null) await kv(['cluster', 'stop', '--node', address])
    await child.exited
  },
} satisfies Record<string, (line: Line) => Promise<unknown>>

export type Way = keyof typeof WAYS

const inOrder = (lines: readonly Line[], order: string): Line[] => Array.from(order, (i) => lines[Number(i)]!)
const stateOf = ({address}: Line): Promise<ClusterState> => withCluster({node: address}, (link) => link.state())
const identityOf = ({clusterId, members}: ClusterState): string[] => [clusterId, ...members.map(({id}) => id).sort()]

export async function greet(lines: readonly Line[]): Promise<string[]> {
  expect(await callOnce(lines[0]!.standalonePort, 'SET', 'greeting', 'hello')).toBe('+OK\r\n')
  for (const {port} of lines) await callOnce(port, 'WAITAOF', 1, 0, 0)
  return identityOf(await stateOf(lines[0]!))
}

export async function untilJoined(lines: readonly Line[]): Promise<ClusterState> {
  const hasJoined = async (line: Line): Promise<boolean> => {
    expect(line.child.process.exitCode, line.child.stdout()).toBeNull()
    const {isAdmitted, members} = await stateOf(line)
    return isAdmitted && members.filter(({isDown}) => !isDown).length === 3
  }
  for (const line of lines) {
    await waitFor(`${line.address} is one of three members`, () => hasJoined(line), PATIENCE).catch((error: Error) => {
      throw new Error([error.message, ...lines.map(({address, child}) => `${address}:\n${child.stderr()}`)].join('\n'))
    })
  }
  return stateOf(lines[0]!)
}

export async function expectBack(lines: readonly Line[], identity: readonly string[]): Promise<void> {
  expect(identityOf(await untilJoined(lines))).toEqual(identity)
  for (const line of lines) expect(await callOnce(line.standalonePort, 'GET', 'greeting')).toBe('$5\r\nhello\r\n')
}

/** An order such as '120' names the lines by their index. Each start begins with the data dirs that the stop left. */
export async function stopAndStart(way: Way, stops: string, starts: readonly string[]): Promise<void> {
  const {lines, folder} = await threeLines()
  const identity = await greet(lines)
  for (const line of inOrder(lines, stops)) await WAYS[way](line)
  cpSync(`${folder}/data`, `${folder}/stopped`, {recursive: true})
  for (const order of starts) {
    for (const line of inOrder(lines, order)) await line.start()
    await expectBack(lines, identity)
    await killAll(lines)
    rmSync(`${folder}/data`, {recursive: true})
    cpSync(`${folder}/stopped`, `${folder}/data`, {recursive: true})
  }
}
