/**
 * Measures what ordinary clients of a spread database cost a simulated cluster: the messages between nodes for each
 * request, and the streams that each node serves.
 */
import {SimSocket} from '../standalone/sim-socket.ts'
import type {Request} from '../../workload/types.ts'
import type {Simulation} from '../simulation.ts'
import type {StandaloneNode} from '../standalone/standalone-node.ts'

export interface Traffic {
  /**
   * The packets between nodes for one request of a client that waits for each reply, minus those of an idle cluster.
   */
  readonly get: number
  readonly set: number
  readonly mget: number
  /**
   * The most on one node, when each node has one client that has used all masters. A tunnel is a TCP connection, and a
   * stream lives in a tunnel.
   */
  readonly tunnels: number
  readonly streams: number
}

export const NO_TRAFFIC: Traffic = {get: 0, set: 0, mget: 0, tunnels: 0, streams: 0}
export const MGET_KEYS = 100

/** The length of one measurement, in virtual ms. Each has about the same number of heartbeats. */
const WINDOW_MS = 2_000
const REQUESTS = 500
/** With this many keys for each node, a request reaches every master. */
const KEYS_FOR_EACH_NODE = 20

export function measureTraffic(sim: Simulation): Traffic {
  const nodes = sim.running() as StandaloneNode[]
  const owner = {schedule: sim.schedule, waiting: new Set<SimSocket>(), violated: sim.violated.bind(sim)}
  const sockets = nodes.map((node) => new SimSocket(owner, node, 0))
  let lastKey = 0
  const keys = (count: number): string[] => Array.from({length: count}, () => `key:${++lastKey}`)
  const ask = (socket: SimSocket, request: Request): void =>
    socket.ask([request], (outcome) => void (outcome === 'ok' || sim.violated(`${request[0]}: ${outcome}`)))
  const packets = (): number => sim.network.packets + sim.network.tunnelPackets
  const packetsOf = (request: (() => Request) | null): number => {
    const before = packets()
    for (let i = 0; i < REQUESTS; i++) {
      if (request) ask(sockets[0]!, request())
      sim.advance(WINDOW_MS / REQUESTS)
    }
    return (packets() - before) / REQUESTS
  }

  for (const socket of sockets) ask(socket, ['MGET', ...keys(KEYS_FOR_EACH_NODE * nodes.length)])
  sim.advance(WINDOW_MS)
  const tunnels = Math.max(...nodes.map(({links}) => links.size))
  const streams = Math.max(...nodes.map(({streamCount}) => streamCount))
  const idle = packetsOf(null)
  const get = packetsOf(() => ['GET', ...keys(1)]) - idle
  const mget = packetsOf(() => ['MGET', ...keys(MGET_KEYS)]) - idle
  const set = packetsOf(() => ['SET', ...keys(1), 'v']) - idle
  for (const socket of sockets) socket.retire()
  return {get, set, mget, tunnels, streams}
}
