/**
 * How tests start nodes and clusters. The fixtures differ only in where a node runs and in who stops it:
 *
 *   liveNode, nodeChild (node/live-node.ts)      in this process or in its own, until the test ends
 *   startKv, startKvChild (kv.ts)                the same, until the caller stops it
 *   DatabaseNodes (database-nodes.ts)            a cluster in this process, with standalone ports
 *   ProcessCluster (e2e/support/processes.ts)    processes that a test kills and starts again
 */
import {fileURLToPath} from 'node:url'
import {startChild, type Child} from './child.ts'
import {callOnce, type RawConnection} from './raw-connection.ts'
import {waitFor} from './wait.ts'
import type {NodeAddress, NodeOptions} from '../../src/node/options.ts'
import type {ClusterState} from '../../src/tools/cluster/cluster-state.ts'

export const HOST = '127.0.0.1'
export const KV_CHILD = fileURLToPath(new URL('./kv-child.ts', import.meta.url))
export const NODE_OPTIONS: NodeOptions = {
  host: HOST,
  port: 0,
  maxMemoryBytes: 0,
  maxMemoryPolicy: 'noeviction',
  maxClients: 10_000,
  clientIdleTimeoutS: 0,
}
/** Matches the log of a node whose start is over. */
export const STARTED = /"(serving|listening, but waiting for other nodes)"/
const REST_MS = 60_000
/** The time between two looks at a cluster's state. Each costs a node some milliseconds. */
export const LOOK_MS = 200

/** A node, or its port. */
export type AnyNode = number | {readonly port: number} | {readonly address: {readonly port: number}}

export function portOfNode(node: AnyNode): number {
  return typeof node === 'number' ? node : 'port' in node ? node.port : node.address.port
}

/** What stands before the script of a node's process, and its environment. */
export interface Launch {
  readonly args?: readonly string[]
  readonly env?: Readonly<Record<string, string>>
}

/** Starts the process of a node, and does not wait until it serves. */
export function launchNode(options: Partial<NodeOptions>, {args = [], env = {}}: Launch = {}): Child {
  return startChild(process.execPath, [...args, KV_CHILD, JSON.stringify({...NODE_OPTIONS, ...options})], {env})
}

/** Resolves to the port that the process prints when it serves. Rejects with its output if it exits before that. */
export function untilServing(child: Child, timeoutMs = 30_000): Promise<number> {
  const look = (): number | undefined => {
    const {exitCode} = child.process
    if (exitCode !== null) throw new Error(`the node exited with ${exitCode}: ${child.stdout()}${child.stderr()}`)
    const port = /"port":(\d+)/.exec(child.stdout())?.[1]
    return port === undefined ? undefined : Number(port)
  }
  return waitFor('the node serves', look, {timeoutMs})
}

/** Starts nodes one after the other, and waits until their cluster is at rest. The first one founds it. */
export async function startCluster<Node extends AnyNode>(
  count: number,
  start: (joining: {readonly join?: readonly NodeAddress[]}) => Promise<Node>,
): Promise<Node[]> {
  const nodes = [await start({})]
  while (nodes.length < count) nodes.push(await start({join: [{host: HOST, port: portOfNode(nodes[0]!)}]}))
  if (count > 1) await untilAtRest(nodes)
  return nodes
}

/** A node, or a connection to it that has logged in. */
type Asked = AnyNode | Pick<RawConnection, 'call'>

/** Waits until each of these nodes says that the cluster is at rest, and has a state for which `isWanted` holds. */
export async function untilAtRest(
  asked: Asked | readonly Asked[],
  isWanted: (state: ClusterState) => boolean = () => true,
  timeoutMs = REST_MS,
): Promise<void> {
  const isThere = async (node: Asked): Promise<boolean> => {
    const state = await stateOf(node)
    return state !== null && isAtRest(state) && isWanted(state)
  }
  const look = async (): Promise<boolean> => (await Promise.all([asked].flat().map(isThere))).every(Boolean)
  await waitFor('the cluster is at rest', look, {timeoutMs, intervalMs: LOOK_MS})
}

/** All buckets have their copies, and nothing moves. */
export function isAtRest({underReplicated, moves, isBalancing}: ClusterState): boolean {
  return underReplicated === '' && moves.length === 0 && !isBalancing
}

/** For `untilAtRest`: so many members are up, and no bucket is lost. */
export function isWholeWith(count: number): (state: ClusterState) => boolean {
  return ({lost, members}) => lost === '' && members.filter(({isDown}) => !isDown).length === count
}

/** For `untilAtRest`. */
export function hasVoters(count: number): (state: ClusterState) => boolean {
  return ({members}) => members.filter(({isVoter}) => isVoter).length === count
}

/** Null if the node answers with an error, as it does while it loads. */
export async function stateOf(node: Asked): Promise<ClusterState | null> {
  const request = ['CLUSTER', 'STATE']
  const isOpen = typeof node === 'object' && 'call' in node
  const reply = await (isOpen ? node.call(...request) : callOnce(portOfNode(node), ...request))
  return reply.startsWith('-') ? null : (JSON.parse(reply.slice(reply.indexOf('{'))) as ClusterState)
}
