/** The servers that `npm run bench -- wide` compares. All keep a log on disk, and may use both cores. */
import {spawnSync} from 'node:child_process'
import {readFileSync, writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {createSecureContext} from 'node:tls'
import {Authority, tlsFlags} from '../../support/certificates.ts'
import {startChild, type Child} from '../../support/child.ts'
import {HOST} from '../../support/cluster.ts'
import {freePort} from '../../support/ports.ts'
import {tempDir} from '../../support/temp.ts'
import {waitFor} from '../../support/wait.ts'
import {BOTH_CORES} from '../processes.ts'
import {requirePeer, type Program} from '../programs.ts'
import {ask, type Server} from '../server.ts'
import {startProxy} from '../standalone/proxy.ts'
import {startKvCluster} from '../table/kv-cluster.ts'
import {Side, type SideOptions} from './side.ts'

const FILES = new Authority().node()
const TLS = {secureContext: createSecureContext({ca: readFileSync(FILES.ca)})}
const SERVER = {hasLog: true, cores: BOTH_CORES}

export interface Starter {
  readonly start: typeof Server.start
  /** The caller stops these. */
  readonly children: Child[]
}

export interface Product {
  readonly plain: Side
  readonly tls: Side
}

function sideOf({name, port, clusterPort, pid, program}: Server, more: Partial<SideOptions> = {}): Side {
  return new Side({name, place: {port}, pids: [pid], clusterPort: program.isKv ? clusterPort : null, ...more})
}

/** With a certificate kv looks at the first byte of each connection, so TLS gets a process of its own. */
export async function oneNode({start}: Starter, program: Program): Promise<Product> {
  const secure = await start(program, {...SERVER, flags: tlsFlags(FILES)})
  return {plain: sideOf(await start(program, SERVER)), tls: sideOf(secure, {place: {port: secure.port, ...TLS}})}
}

/** `kv proxy` and three nodes. Database 0 is spread. */
export async function route({start, children}: Starter, program: Program): Promise<Product> {
  const nodes = await startKvCluster(start, program, Array(3).fill({...SERVER, flags: ['--spread', '0']}), 1)
  const behind = async (flags: readonly string[], place: object, twin?: Side): Promise<Side> => {
    const {port, pids} = await startProxy(program, nodes[0]!.port, children, {flags})
    const all = [...pids, ...nodes.map(({pid}) => pid)]
    return sideOf(nodes[0]!, {place: {port, ...place}, pids: all, ...(twin && {twin})})
  }
  const plain = await behind([], {})
  return {plain, tls: await behind(tlsFlags(FILES), TLS, plain)}
}

export async function valkey({start}: Starter, hasReplica: boolean): Promise<Product> {
  const [program, port] = [requirePeer('Valkey'), await freePort()]
  const secure = ['--tls-port', `${port}`, '--tls-cert-file', FILES.cert, '--tls-key-file', FILES.key]
  const flags = [...secure, '--tls-auth-clients', 'no', '--repl-diskless-sync-delay', '0']
  const master = await start(program, {...SERVER, flags})
  const pids = [master.pid]
  if (hasReplica) {
    const replica = await start(program, {...SERVER, flags: ['--replicaof', HOST, `${master.port}`]})
    await waitFor('the replica', async () => /link_status:up/.test(await ask(replica.port, 'INFO', 'replication')))
    pids.push(replica.pid)
  }
  const plain = sideOf(master, {pids})
  return {plain, tls: sideOf(master, {pids, place: {port, ...TLS}, twin: plain})}
}

/** The same Valkey behind HAProxy, whose clients wait for the replica. Null if HAProxy is not installed. */
export async function behindHaproxy({children}: Starter, twin: Side): Promise<Side | null> {
  if (spawnSync('haproxy', ['-v']).error) return null
  const [port, file] = [await freePort(), join(tempDir('haproxy').path, 'haproxy.cfg')]
  const {place, pids} = twin.options
  const lines = ['mode tcp', `bind ${HOST}:${port}`, `server master ${HOST}:${place.port}`]
  const timeouts = ['connect', 'client', 'server'].map((name) => `timeout ${name} 1m`)
  writeFileSync(file, `global\n  nbthread 1\nlisten valkey\n  ${[...lines, ...timeouts].join('\n  ')}\n`)
  const child = startChild('haproxy', ['-db', '-f', file])
  children.push(child)
  await waitFor('HAProxy', () => ask(port, 'PING').catch(() => false))
  return new Side({...twin.options, place: {port}, pids: [child.pid, ...pids], twin, waits: true})
}
