/** Clusters of built nodes with standalone ports; database 0 is pinned to the first. Without replicas that one has all buckets. */
import {moveDatabase} from '../../e2e/support/moves.ts'
import {NodeProcess, ProcessCluster} from '../../e2e/support/processes.ts'
import {startChild, type Child} from '../../support/child.ts'
import {REPO_ROOT} from '../../support/paths.ts'
import {freePort} from '../../support/ports.ts'
import type {NodeAddress} from '../../../src/node/options.ts'

export async function withNodes(
  count: number,
  replicas: number,
  work: (cluster: ProcessCluster) => Promise<void>,
): Promise<void> {
  class BuiltNode extends NodeProcess {
    protected override launch([member]: readonly NodeAddress[]): Child {
      const place = member
        ? ['--join', `${member.host}:${member.port}`, ...(replicas === 0 ? ['--voter-only'] : [])]
        : ['--replicas', `${replicas}`]
      const ports = ['--port', `${this.port}`, '--standalone-port', '0', '--max-clients', '11000']
      return startChild(`${REPO_ROOT}bin/kv`, ['node', 'start', '--json', ...ports, ...place])
    }
  }
  const cluster = new ProcessCluster()
  try {
    while (cluster.nodes.length < count) await cluster.adopt(new BuiltNode(await freePort(), {}))
    await cluster.settled(replicas + 1)
    await moveDatabase(cluster, 0, cluster.nodes[0]!)
    await work(cluster)
  } finally {
    await cluster.stop()
  }
}
