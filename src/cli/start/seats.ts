/** The processes of a cluster on one machine, with each one's folder, ports and options. */
import {join} from 'node:path'
import {LOG_SEGMENT_BYTES_MIN} from '../../constants.ts'
import {LOG_NODE_DIR} from '../../node/lifecycle/data-dir.ts'
import {announced, tryPort} from '../../node/listen.ts'
import {isExposed} from '../../node/security/exposure.ts'
import {isRedisPath} from '../../redis-files/locate.ts'
import {DEFAULTS} from '../../settings/table.ts'
import {isPortFree} from '../../sockets/free-port.ts'
import {mainBeside, NODE_MAIN, type Command} from '../../supervisor/child.ts'
import {NO_PAST, readPast, type Past} from '../../supervisor/folders.ts'
import {logFolder, nodeFolder} from './local-folder.ts'
import type {Address} from '../../base/address.ts'
import type {NodeLog} from '../../node/log.ts'
import type {NodeOptions} from '../../node/options.ts'
import type {Launch, Seat} from '../../supervisor/supervisor.ts'
import type {ProxyStart} from '../proxy/start-proxy.ts'

const LOOPBACK = '127.0.0.1'
const PROXY_MAIN = mainBeside(import.meta.url, 'proxy-main')
/** How long the proxy's clients may take to finish at a stop. */
const DRAIN_MS = 2_000
const SEGMENT_BYTES = 64 * 1024 * 1024
/** A data log deletes whole segments, so a small limit needs small ones. */
const SEGMENTS_MIN = 8

/** A port of 0 is any free one. */
export interface Ports {
  port: number
  standalonePort?: number
  sentinelPort?: number
  peerPort?: number
}

export interface LocalSeat extends Seat {
  readonly kind: 'node' | 'log' | 'proxy'
  readonly folder: string
  /** The ports of the seat's latest process. The next one takes the same. */
  ports: Ports
}

export interface Blueprint {
  /**
   * The options that all nodes share. Applications connect to its `host`, `standalonePort` and `unixSocket`, and its
   * `dataDir` has the folders of all nodes.
   */
  readonly server: NodeOptions & {readonly dataDir: string; readonly standalonePort: number}
  readonly count: number
  /** With a proxy, database 0 is spread, and the nodes listen only on the loopback address. */
  readonly hasProxy: boolean
  readonly replicas: number
  /** The size of the data log, or null for none. */
  readonly logBytes: number | null
  /** Options for only the start that loads `server.load`. */
  readonly loading?: Pick<NodeOptions, 'acceptsLoss'>
  /** The ports that node `index` should get if they are free. The data log comes after the nodes. */
  portsOf(index: number): Ports
}

export interface Seats {
  readonly nodes: readonly LocalSeat[]
  readonly log: LocalSeat | null
  readonly proxy: LocalSeat | null
}

/** Errors: those of opening a data dir. */
export async function seatsOf(blueprint: Blueprint, log: NodeLog): Promise<Seats> {
  const {server, count, hasProxy, logBytes} = blueprint
  const seatOf = (kind: LocalSeat['kind'], name: string, folder: string, past: Past): LocalSeat => ({
    ...{kind, name, label: {from: name}, folder, past},
    ports: {port: kind === 'proxy' ? server.standalonePort : 0},
  })
  const nodes: LocalSeat[] = []
  for (let number = 1; number <= count; number++) {
    const folder = nodeFolder(server.dataDir, number)
    nodes.push(seatOf('node', `node ${number}`, folder, await readPast(folder, log)))
  }
  const logDir = logFolder(server.dataDir)
  const dataLog =
    logBytes === null ? null : seatOf('log', 'data log', logDir, await readPast(join(logDir, LOG_NODE_DIR), log))
  await choosePorts(blueprint, dataLog ? [...nodes, dataLog] : nodes)
  return {nodes, log: dataLog, proxy: hasProxy ? seatOf('proxy', 'proxy', '', NO_PAST) : null}
}

/** Members find each other soonest on the ports that they had. */
async function choosePorts(blueprint: Blueprint, seats: readonly LocalSeat[]): Promise<void> {
  const {server, hasProxy} = blueprint
  const host = hasProxy ? LOOPBACK : server.host
  const peers = seats.flatMap(({past}) => past.peers ?? [])
  for (const [index, seat] of seats.entries()) {
    const {at, nodeId, standing} = seat.past
    const {port, ...forClients} = blueprint.portsOf(index)
    const wanted = {
      port: port || (at?.port ?? 0),
      ...(seat.kind === 'node' && {standalonePort: 0, ...forClients}),
      ...(hasProxy && {peerPort: peers.find(({id}) => id === nodeId)?.port ?? 0}),
    }
    const ports = await freeOf(host, wanted)
    if (!hasProxy) ports.standalonePort = server.standalonePort
    // Members start together, so they must know each other's addresses beforehand.
    const isTaken = (): boolean =>
      ports.port === server.standalonePort || seats.some((one) => one.ports.port === ports.port)
    while (standing === 'member' && (ports.port === 0 || isTaken())) ports.port = await tryPort(host, 0)
    seat.ports = ports
  }
}

/** Replaces each port that is in use by 0. */
export async function freeOf(host: string, ports: Ports): Promise<Ports> {
  const entries = Object.entries(ports).map(async ([name, port]: [string, number]) => [
    name,
    (await isPortFree(port, host)) ? port : 0,
  ])
  return Object.fromEntries(await Promise.all(entries)) as Ports
}

/** The address at which programs on this machine reach a port of the seat. */
export function addressOf({server, hasProxy}: Blueprint, {kind, ports}: LocalSeat, port = ports.port): Address {
  return announced(hasProxy && kind !== 'proxy' ? LOOPBACK : server.host, port)
}

export function commandOf(blueprint: Blueprint, seat: LocalSeat, launch: Launch<LocalSeat>): Command {
  if (seat.kind === 'proxy') return {main: PROXY_MAIN, options: proxyOptions(blueprint, seat, launch)}
  const {via, password} = launch
  const {secret} = blueprint.server
  const others = via.filter((other) => other !== seat && other.ports.port !== 0)
  const options: NodeOptions = {
    ...(seat.kind === 'log' ? logOptions(blueprint, seat) : nodeOptions(blueprint, seat, launch)),
    // Nodes tell each other their peer ports, and no firewall is between those of one machine.
    ...(blueprint.hasProxy && {peerPort: 0, sharesOutput: true}),
    ...seat.ports,
    ...(others.length > 0 && {join: others.map((other) => addressOf(blueprint, other))}),
    ...(password !== undefined && {password}),
    ...(secret !== undefined && {secret}),
  }
  return {main: NODE_MAIN, options}
}

function nodeOptions(blueprint: Blueprint, seat: LocalSeat, {turn, maxMemoryBytes}: Launch<LocalSeat>): NodeOptions {
  const {server, hasProxy, replicas, loading} = blueprint
  const {load, password: _, moreHosts, unixSocket, ...shared} = server
  const loads = load !== undefined && seat.folder === server.dataDir && turn === 'first'
  const own = {...shared, dataDir: seat.folder, maxMemoryBytes, replicas, ...(loads && {load, ...loading})}
  if (!hasProxy) return {...own, ...(moreHosts && {moreHosts}), ...(unixSocket !== undefined && {unixSocket})}
  const {configuration} = server
  const protection = {...configuration?.protection, isProxiedOutside: isExposed(server)}
  return {
    ...own,
    host: LOOPBACK,
    // kv's own files say whether database 0 is spread. If it is not, grow.ts spreads it.
    ...((!loads || load.every(isRedisPath)) && {spread: 0}),
    ...(configuration && {configuration: {...configuration, protection}}),
  }
}

function logOptions({logBytes}: Blueprint, {folder, ports}: LocalSeat): NodeOptions {
  const share = Math.floor(logBytes! / SEGMENTS_MIN)
  const segmentBytes = Math.max(LOG_SEGMENT_BYTES_MIN, Math.min(SEGMENT_BYTES, share))
  const limits = {segmentBytes, keepBytes: logBytes!, isDaily: false, isCompressed: true}
  return {
    ...DEFAULTS,
    host: LOOPBACK,
    port: ports.port,
    isVoterOnly: true,
    dataLog: {dir: folder, ack: 'async', ...limits},
  }
}

function proxyOptions(blueprint: Blueprint, seat: LocalSeat, {via, password}: Launch<LocalSeat>): ProxyStart {
  const {host, moreHosts = [], unixSocket, unixSocketMode, maxClients, configuration} = blueprint.server
  return {
    nodes: via.flatMap((node) =>
      node.ports.standalonePort ? addressOf(blueprint, node, node.ports.standalonePort) : [],
    ),
    access: {password},
    hosts: [host, ...moreHosts],
    port: seat.ports.port,
    socket: unixSocket === undefined ? null : {path: unixSocket, mode: unixSocketMode},
    allowsOpen: configuration?.protection?.protectedMode === undefined,
    ...{admin: null, tls: null, onUnknownOutcome: null, onMessageGap: 'close', maxClients, drainMs: DRAIN_MS},
  }
}
