/** A cluster in this process whose nodes have standalone ports. */
import {tagBucket, tagPrefix} from '../../src/base/database-tag.ts'
import {startNode} from '../../src/node/node.ts'
import {callOnce} from './raw-connection.ts'
import {waitFor} from './wait.ts'
import {NODE_OPTIONS, startCluster} from './cluster.ts'
import type {NodeOptions, RunningNode} from '../../src/node/options.ts'

export const DATABASE_OPTIONS: NodeOptions = {...NODE_OPTIONS, standalonePort: 0}

export class DatabaseNodes {
  readonly nodes: RunningNode[] = []

  /** Resolves when no bucket moves any more. */
  async start(count: number, options: Partial<NodeOptions> = {}): Promise<void> {
    await startCluster(count, async (joining) => {
      this.nodes.push(await startNode({...DATABASE_OPTIONS, ...options, ...joining}))
      return this.nodes.at(-1)!
    })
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
