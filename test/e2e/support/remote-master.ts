/** Three nodes with data dirs and standalone ports, for a client whose node is not the master of its database. */
import {moveDatabase} from './moves.ts'
import {ProcessCluster, type NodeProcess} from './processes.ts'

export interface RemoteMaster {
  readonly cluster: ProcessCluster
  /** The node that the client connects to. */
  readonly entry: NodeProcess
  /** The master of the databases. */
  readonly master: NodeProcess
}

export async function clusterWithRemoteMaster(databases: readonly number[]): Promise<RemoteMaster> {
  const cluster = await ProcessCluster.start(3, {standalonePort: 0})
  try {
    const [entry, master] = cluster.nodes as [NodeProcess, NodeProcess]
    await cluster.settled(2)
    for (const database of databases) await moveDatabase(cluster, database, master)
    await cluster.settled(2)
    return {cluster, entry, master}
  } catch (error) {
    await cluster.stop()
    throw error
  }
}
