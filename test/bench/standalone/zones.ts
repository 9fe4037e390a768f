/** Latency through `kv proxy` to three nodes in three zones. The proxy is in the first node's zone. */
import {Network, type LinkName} from '../../../src/verify/chaos/drivers/proxy.ts'
import {REPO_ROOT} from '../../support/paths.ts'
import {freePort} from '../../support/ports.ts'
import {withConnection} from '../../support/raw-connection.ts'
import {untilCalm} from '../cluster/our-cluster.ts'
import {sum} from '../processes.ts'
import {printTable, type Cell} from '../report.ts'
import {withServers, type Server} from '../server.ts'
import {startProxy} from './proxy.ts'
import {programsOf} from './spread.ts'
import type {Child} from '../../support/child.ts'
import type {PartOptions} from '../options.ts'
import type {Program} from '../programs.ts'

const HOST = '127.0.0.1'
const ONE_WAY_MS = 20
const LINKS: readonly LinkName[] = [
  ['here', 'there'],
  ['there', 'here'],
]
/** A multiple of three, so that each node has as many. */
const CLIENTS = 6
const REQUESTS = 60

function distantPort(network: Network, port: number): Promise<number> {
  return network.open('here', 'there', {host: HOST, port})
}

async function startNodes(start: typeof Server.start, program: Program, network: Network): Promise<Server[]> {
  const peerPorts = [await freePort(), await freePort(), await freePort()]
  const via = await Promise.all(
    peerPorts.map(async (one) => `${HOST}:${one}=${HOST}:${await distantPort(network, one)}`),
  )
  const nodes: Server[] = []
  for (const port of peerPorts) {
    const flags = [
      '--peer-port',
      `${port}`,
      ...(nodes[0] ? ['--join', `${HOST}:${nodes[0].clusterPort}`] : ['--spread', '0']),
    ]
    nodes.push(await start(program, {hasLog: true, flags, env: {KV_PEER_VIA: via.join()}}))
  }
  await untilCalm({ports: nodes.map(({clusterPort}) => clusterPort)})
  return nodes
}

/** The mean and the 90th percentile in ms. Each client's first requests warm up. */
async function latencyOf(port: number, command: string): Promise<number[]> {
  const times: number[] = []
  const run = (client: number): Promise<void> =>
    withConnection(port, async (connection) => {
      for (let i = -10; i < REQUESTS; i++) {
        const began = performance.now()
        const reply = await connection.call(command, `key:${client}:${i}`)
        if (reply.startsWith('-')) throw new Error(reply)
        if (i >= 0) times.push(performance.now() - began)
      }
    })
  await Promise.all(Array.from({length: CLIENTS}, (_, i) => run(i)))
  return [sum(times) / times.length, times.sort((a, b) => a - b)[Math.floor(0.9 * times.length)]!]
}

async function rowOf(start: typeof Server.start, program: Program): Promise<Cell[]> {
  const network = new Network()
  const children: Child[] = []
  try {
    const [near, ...far] = await startNodes(start, program, network)
    const via: Record<number, number> = {}
    for (const {port} of far) via[port] = await distantPort(network, port)
    const preload = `--import ${REPO_ROOT}dist/src/verify/chaos/drivers/kv/proxy-preload.js`
    const env = {NODE_OPTIONS: preload, KV_CHAOS_VIA: JSON.stringify(via)}
    const {port} = await startProxy(program, near!.port, children, {env})
    network.lay({kind: 'slow', delayMs: ONE_WAY_MS}, LINKS)
    return [program.name, ...(await latencyOf(port, 'GET')), ...(await latencyOf(port, 'INCR'))]
  } finally {
    await Promise.all(children.map((child) => child.stop()))
    network.close()
  }
}

export async function runZones({before}: PartOptions): Promise<void> {
  const rows: Cell[][] = []
  for (const program of programsOf(before)) rows.push(await withServers((start) => rowOf(start, program)))
  const head = ['', 'GET: mean', 'p90', 'INCR: mean', 'p90']
  printTable(`Through kv proxy, with ${ONE_WAY_MS} ms each way between zones, ms`, head, rows)
}
