/**
 * Clusters of built nodes with standalone ports; database 0 is pinned to the first. Without replicas that one has all
 * buckets.
 */
import {moveDatabase} from '../../e2e/support/moves.ts'
import {NodeProcess, ProcessCluster} from '../../e2e/support/processes.ts'
import {startChild, type Child} from '../../support/child.ts'
import {REPO_ROOT} from '../../support/paths.ts'
import {freePort} from '../../support/ports.ts'
import type {NodeAddress} from '../../../src/node/options.ts'

/** The nodes behind the first `dataNodes` hold no data. */
export async function withNodes(
  count: number,
  replicas: number,
  work: (cluster: ProcessCluster) => Promise<void>,
  {kv = `${REPO_ROOT}bin/kv`, dataNodes = replicas === 0 ? 1 : count} = {},
): Promise<void> {
  const cluster = new ProcessCluster()
  class BuiltNode extends NodeProcess {
    protected override launch([member]: readonly NodeAddress[]): Child {
      const place = member
        ? [
            '--join',
            `${member.host}:${member.port}`,
            ...(cluster.nodes.indexOf(this) >= dataNodes ? ['--voter-only'] : []),
          ]
        : ['--replicas', `${replicas}`]
      const ports = ['--port', `${this.port}`, '--standalone-port', '0', '--max-clients', '11000']
      return startChild(kv, ['node', 'start', '--json', ...ports, ...place])
    }
  }
  try {
    while (cluster.nodes.length < count) await cluster.adopt(new BuiltNode(await freePort(), {}))
    await cluster.settled(replicas + 1)
    await moveDatabase(cluster, 0, cluster.nodes[0]!)
    await work(cluster)
  } finally {
    await cluster.stop()
  }
}
