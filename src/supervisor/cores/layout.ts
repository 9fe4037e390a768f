/** The list of cores, with each one's ports, folder and start options. */
import {createServer, type Server} from 'node:net'
import {formatAddress, type Address} from '../../base/address.ts'
import {KvError} from '../../errors.ts'
import {
  announced,
  clearSocketPath,
  CLIENT_PORT,
  listenOn,
  REPLICA_PORT,
  SENTINEL_PORT,
  STANDALONE_PORT,
  TLS_PORT,
  type Purpose,
} from '../../node/listen.ts'
import {coresIn, folderOf} from '../folder-names.ts'
import {clearAway, readPast} from '../folders.ts'
import type {NodeLog} from '../../node/log.ts'
import type {NodeOptions} from '../../node/options.ts'
import type {Launch, Seat} from '../supervisor.ts'

const PORT_MAX = 65_535

export interface Core extends Seat {
  readonly index: number
  readonly folder: string
  readonly port: number
  readonly tlsPort?: number
  /** True for a core that remains from a start with more cores. It runs until it has handed its buckets over. */
  readonly isSurplus: boolean
}

export interface Layout {
  /** The options of the node as a whole. A standalone, sentinel or replica port of 0 is resolved to a real port. */
  readonly options: NodeOptions
  readonly count: number
  readonly seats: readonly Core[]
}

/** Errors: E_USAGE. */
export function requireFitFlags(options: NodeOptions, count: number): void {
  const {saveFile, isVoterOnly, port, peerPort, tlsPort, standalonePort, sentinelPort, replicaPort, adminPort} = options
  if (saveFile !== undefined) {
    const hint = `Leave it out, because the cores keep their data in the data dir. To begin with what the file has, add --load ${saveFile} once.`
    throw new KvError('E_USAGE', '--save-file does not go with --cores: each core holds only a part of the keys.', hint)
  }
  if (isVoterOnly) throw new KvError('E_USAGE', 'A node that only votes needs one core.', 'Leave --cores out.')
  const ranges = Object.entries({'--port': port, '--peer-port': peerPort, '--tls-port': tlsPort})
  for (const [flag, first] of ranges) {
    if (!first) continue
    const last = first + count - 1
    const single = [standalonePort, options.standaloneTlsPort, sentinelPort, replicaPort, adminPort]
    const others = [...single, ...ranges.flatMap(([other, its]) => (other === flag ? [] : [its]))]
    const taken = others.find((other = 0) => other >= first && other <= last)
    if (last <= PORT_MAX && taken === undefined) continue
    const why = taken === undefined ? `ports end at ${PORT_MAX}` : `another flag names ${taken}`
    throw new KvError('E_USAGE', `The cores need ports ${first} to ${last}, but ${why}.`, `Choose another ${flag}.`)
  }
}

/** Errors: those of listening on a port, and of opening a data dir. */
export async function layOut(options: NodeOptions, count: number, dataDir: string, log: NodeLog): Promise<Layout> {
  const tried: Server[] = []
  const take = (port: number, purpose: Purpose): Promise<number> => {
    tried.push(createServer((socket) => socket.destroy()))
    return listenOn(tried.at(-1)!, {host: options.host, port}, purpose)
  }
  try {
    const seats: Core[] = []
    for (const index of new Set([...Array(count).keys(), ...(await coresIn(dataDir))])) {
      const folder = folderOf(dataDir, index)
      const past = await readPast(folder, log)
      const isSurplus = index >= count
      if (isSurplus && past.standing !== 'member') {
        await clearAway(folder, log)
        continue
      }
      const purpose = index === 0 ? CLIENT_PORT : {...CLIENT_PORT, name: `core ${index}'s port`}
      const port = await take(options.port && options.port + index, purpose)
      const {tlsPort} = options
      const tls = tlsPort !== undefined && {tlsPort: await take(tlsPort && tlsPort + index, TLS_PORT)}
      seats.push({name: `core ${index}`, label: {core: index}, index, folder, past, isSurplus, port, ...tls})
    }
    const {standalonePort, sentinelPort, replicaPort, unixSocket} = options
    if (unixSocket !== undefined) await clearSocketPath(unixSocket)
    const shared = {
      ...(standalonePort !== undefined && {standalonePort: await take(standalonePort, STANDALONE_PORT)}),
      ...(sentinelPort !== undefined && {sentinelPort: await take(sentinelPort, SENTINEL_PORT)}),
      ...(replicaPort !== undefined && {replicaPort: await take(replicaPort, REPLICA_PORT)}),
    }
    return {options: {...options, ...shared}, count, seats}
  } finally {
    await Promise.all(tried.map((server) => new Promise((resolve) => server.close(resolve))))
  }
}

/** The address at which other nodes reach the core. */
function addressOf({announce, host}: NodeOptions, {port, index}: Core): Address {
  const first = announced(announce ?? host, port - index)
  return {host: first.host, port: first.port + index}
}

export function optionsOf({options, seats}: Layout, seat: Core, launch: Launch<Core>): NodeOptions {
  const {via, turn, maxMemoryBytes, password} = launch
  const {load, standalonePort, sentinelPort, replicaPort, unixSocket, peerPort, join = [], ...rest} = options
  const {bootstrapExpect, standaloneTlsPort, password: _, ...common} = rest
  const {index, past} = seat
  const siblings = via.filter((other) => other !== seat).map((other) => addressOf(options, other))
  const known = [...siblings, ...join, ...(siblings.length > 0 && past.standing === 'member' ? past.others : [])]
  const loads = load !== undefined && index === 0 && turn !== 'again'
  return {
    ...common,
    port: seat.port,
    dataDir: seat.folder,
    maxMemoryBytes,
    ...(password !== undefined && {password}),
    join: [...new Map(known.map((address) => [formatAddress(address), address])).values()],
    // With --load, accepting loss only permits the load. A core that does not load would take the flag as permission to
    // give up lost buckets.
    acceptsLoss: options.acceptsLoss === true && (load === undefined || loads),
    ...(loads && {load}),
    // The first core stands for the machine, and the others join it.
    ...(bootstrapExpect !== undefined && turn === 'first' && {bootstrapExpect}),
    ...(options.announce !== undefined && {announce: formatAddress(addressOf(options, seat))}),
    ...(peerPort === undefined ? options.port === 0 && {peerPort: 0} : {peerPort: peerPort + index}),
    ...(standalonePort !== undefined && !seat.isSurplus && {standalonePort}),
    ...(standaloneTlsPort !== undefined && !seat.isSurplus && {standaloneTlsPort}),
    ...(sentinelPort !== undefined && !seat.isSurplus && {sentinelPort}),
    ...(replicaPort !== undefined && !seat.isSurplus && {replicaPort}),
    ...(unixSocket !== undefined && !seat.isSurplus && {unixSocket}),
    ...(seat.tlsPort !== undefined && {tlsPort: seat.tlsPort}),
    core: {
      place: {of: formatAddress(addressOf(options, seats[0]!)), index},
      keepsData: options.dataDir !== undefined,
      isLate: turn !== 'first',
    },
  }
}
