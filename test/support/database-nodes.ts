/** A cluster in this process whose nodes have standalone ports. */
import {tagBucket, tagPrefix} from '../../src/base/database-tag.ts'
import {startNode} from '../../src/node/node.ts'
import {HOST, isAtRest} from '../node/live-node.ts'
import {rawConnection, type Arg} from './raw-connection.ts'
import {waitFor} from './wait.ts'
import type {NodeOptions, RunningNode} from '../../src/node/options.ts'

export const NODE_OPTIONS: NodeOptions = {
  host: HOST,
  port: 0,
  standalonePort: 0,
  maxMemoryBytes: 0,
  maxMemoryPolicy: 'noeviction',
  maxClients: 10_000,
  clientIdleTimeoutS: 0,
}

/** On a connection of its own. */
export async function callOnce(port: number, ...args: Arg[]): Promise<string> {
  const connection = await rawConnection(port)
  return connection.call(...args).finally(() => connection.close())
}

export class DatabaseNodes {
  readonly nodes: RunningNode[] = []

  /** Resolves when no bucket moves any more. */
  async start(count: number, options: Partial<NodeOptions> = {}): Promise<void> {
    const {nodes} = this
    while (nodes.length < count)
      nodes.push(await startNode({...NODE_OPTIONS, ...options, ...(nodes[0] && {join: [nodes[0].address]})}))
    for (const {address} of count > 1 ? nodes : []) {
      await waitFor('the cluster is at rest', async () => isAtRest(await callOnce(address.port, 'CLUSTER', 'STATE')), {
        timeoutMs: 60_000,
      })
    }
  }

  masterOf(tag: number): Promise<RunningNode> {
    return waitFor(`a master of tag ${tag}`, async () => {
      const replies = await Promise.all(this.nodes.map(({address}) => callOnce(address.port, 'EXISTS', tagPrefix(tag))))
      return this.nodes.find((_, i) => replies[i]!.startsWith(':'))
    })
  }

  /**
   * The master is told to keep the database, as by an operator: else that would follow its clients to the other node.
   */
  async otherThanMasterOf(tag: number): Promise<RunningNode> {
    const master = await this.masterOf(tag)
    const order = JSON.stringify({type: 'target', node: master.nodeId, buckets: String(tagBucket(tag))})
    const reply = await callOnce(master.address.port, 'CLUSTER', 'CHANGE', order)
    if (reply !== '+OK\r\n') throw new Error(`the database is not held in its place: ${reply}`)
    return this.nodes.find((node) => node !== master)!
  }

  async stop(): Promise<void> {
    await Promise.allSettled(this.nodes.splice(0).flatMap((node) => [node.stop('end of test'), node.stop('at once')]))
  }
}
