/** Nodes with real sockets for tests, in this process or in one of its own; all are gone when the test ends. */
import {onTestFinished} from 'vitest'
import type {KvError} from '../../src/errors.ts'
import {startNode} from '../../src/node/node.ts'
import type {Child} from '../support/child.ts'
import {encodeCommand, rawConnection, type Arg, type RawConnection} from '../support/raw-connection.ts'
import {waitFor} from '../support/wait.ts'
import {
  NODE_OPTIONS,
  isAtRest,
  launchNode,
  portOfNode,
  stateOf,
  untilServing,
  type AnyNode,
  type Launch,
} from '../support/cluster.ts'
import type {NodeLog} from '../../src/node/log.ts'
import type {NodeExit, NodeOptions, RunningNode} from '../../src/node/options.ts'

/**
 * Starts a node in this process; it is stopped at the end of the test. Such nodes all stall together, so they need no
 * watchdog.
 */
export async function liveNode(options: Partial<NodeOptions> = {}, log?: NodeLog): Promise<RunningNode> {
  const node = await startNode({...NODE_OPTIONS, hasWatchdog: false, ...options}, log)
  // The second request skips the handover of its buckets, which would take a second or two.
  onTestFinished(async () => void (await Promise.allSettled([node.stop('end of test'), node.stop('at once')])))
  return node
}

/** Why a node does not start. */
export async function refusalOf(options: Partial<NodeOptions>): Promise<KvError> {
  const node = await startNode({...NODE_OPTIONS, ...options}).catch((error: unknown) => error as KvError)
  if (!('stop' in node)) return node
  await node.stop('it should not have started')
  throw new Error('it started')
}

/** A connection that is closed at the end of the test. */
export async function connectTo(node: AnyNode): Promise<RawConnection> {
  const connection = await rawConnection(portOfNode(node))
  onTestFinished(() => connection.close())
  return connection
}

/**
 * Counts the keys of a cluster, with a connection to each of its nodes. It first waits until they all have the same
 * cluster map: a node that lags does not yet count the buckets that it was just given.
 */
export async function countKeys(nodes: readonly RawConnection[]): Promise<number> {
  await waitFor('all nodes have the same cluster map', async () => {
    const states = await Promise.all(nodes.map(stateOf))
    return states.every((state) => state && isAtRest(state) && state.revision === states[0]!.revision)
  })
  const sizes = await Promise.all(nodes.map((node) => node.call('DBSIZE')))
  return sizes.reduce((sum, size) => sum + Number(size.slice(1)), 0)
}

/** Sends requests at once and returns their replies, as Latin-1. */
export async function pipeline(connection: RawConnection, requests: readonly (readonly Arg[])[]): Promise<string[]> {
  connection.write(Buffer.concat(requests.map(encodeCommand)))
  return (await connection.replies(requests.length, 20_000)).map((reply) => reply.toString('latin1'))
}

/** Sets keys `prefix0`..., some thousand a time. */
export async function fill(connection: RawConnection, count: number, prefix = 'key:', valueBytes = 100): Promise<void> {
  const value = 'v'.repeat(valueBytes)
  for (let i = 0; i < count; i += 5000) {
    const size = Math.min(5000, count - i)
    await pipeline(
      connection,
      Array.from({length: size}, (_, j) => ['SET', `${prefix}${i + j}`, value]),
    )
  }
}

export interface NodeChild extends Child {
  readonly port: number
  readonly keys: number
  /** What it said when it stopped. */
  exit(): NodeExit | null
}

/** Starts a node in a process of its own, which is killed at the end of the test. Throws if it does not start. */
export async function nodeChild(options: Partial<NodeOptions> = {}, launch?: Launch): Promise<NodeChild> {
  const child = launchNode(options, launch)
  onTestFinished(() => void child.process.kill('SIGKILL'))
  const port = await untilServing(child)
  const exit = (): NodeExit | null => {
    const line = child
      .stdout()
      .split('\n')
      .find((text) => text.includes('"exitCode"'))
    return line === undefined ? null : (JSON.parse(line) as NodeExit)
  }
  return {...child, port, keys: Number(/"keys":(\d+)/.exec(child.stdout())![1]), exit}
}
