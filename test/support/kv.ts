/**
 * kv under test, in two shapes:
 *
 *   startKv()          in this process: quick, and a debugger sees both sides
 *   startKvChild()     the same node in a process of its own: crashes, memory and CPU are its own
 */
import type {NodeOptions} from '../../src/node/options.ts'
import {startNode} from '../../src/node/node.ts'
import type {TestServer} from './server.ts'
import {HOST, NODE_OPTIONS, launchNode, untilServing} from './cluster.ts'

export {REPO_ROOT} from './paths.ts'

export async function startKv(options: Partial<NodeOptions> = {}): Promise<TestServer> {
  const node = await startNode({...NODE_OPTIONS, ...options})
  let stopping: Promise<void> | undefined
  return {
    kind: 'kv',
    host: HOST,
    port: node.address.port,
    pid: process.pid,
    stop: () => (stopping ??= node.stop('end of test').then(() => undefined)),
  }
}

export async function startKvChild(options: Partial<NodeOptions> = {}): Promise<TestServer> {
  const child = launchNode(options)
  let stopping: Promise<void> | undefined
  const stop = (): Promise<void> => (stopping ??= child.stop().then(() => undefined))
  try {
    return {kind: 'kv', host: HOST, port: await untilServing(child), pid: child.pid, stop}
  } catch (error) {
    await stop()
    throw error
  }
}
