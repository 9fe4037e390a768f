/** A cluster of kv nodes with data dirs, from any checkout. */
import {untilCalm} from '../cluster/our-cluster.ts'
import type {Program} from '../programs.ts'
import type {Server, ServerOptions} from '../server.ts'

/** Starts a node for each of `nodes`, and resolves when no bucket moves any more. Only the first gets its flags. */
export async function startKvCluster(
  start: typeof Server.start,
  program: Program,
  nodes: readonly ServerOptions[],
  replicas: number,
): Promise<Server[]> {
  const servers: Server[] = []
  for (const options of nodes) {
    const founding = ['--replicas', `${replicas}`, ...(options.flags ?? [])]
    const flags = servers[0] ? ['--join', `127.0.0.1:${servers[0].clusterPort}`] : founding
    servers.push(await start(program, {...options, hasLog: true, flags}))
  }
  await untilCalm({ports: servers.map(({clusterPort}) => clusterPort)})
  return servers
}
