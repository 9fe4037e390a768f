/**
 * The ports for clients: the cluster port, the TLS-only port, the standalone port, its Unix socket, and the two ports
 * for Sentinel clients.
 */
import {createServer, type Server, type Socket} from 'node:net'
import {ONLY_TLS} from '../../base/tls-words.ts'
import {
  CLIENT_PORT,
  listenOn,
  listenOnPath,
  REPLICA_PORT,
  SENTINEL_PORT,
  STANDALONE_PORT,
  STANDALONE_TLS_PORT,
  TLS_PORT,
} from '../listen.ts'
import {TlsAcceptor} from '../tls/tls-acceptor.ts'
import {NO_DATABASE} from '../../core/execution/command/database-indexes.ts'
import type {ClientTrouble} from './client-trouble.ts'
import type {Turn} from './turn.ts'
import type {Purpose} from '../listen.ts'
import type {NodeOptions} from '../options.ts'
import type {Certificates} from '../tls/certificates.ts'

export const BACKLOG = 511
const SOCKET_OPTIONS = {pauseOnConnect: true, noDelay: true}

export interface Entrance {
  /** The database that clients of this port start in. */
  readonly database: number
  readonly isOnlyTls?: boolean
  /** The role that the port reports to clients. Absent for a master. */
  readonly role?: 'sentinel' | 'replica'
  /** The path of a Unix socket. */
  readonly path?: string
}

export interface Reception {
  readonly maxClients: number
  readonly idleTimeoutS: number
  readonly keepAliveS: number
  readonly turn: Pick<Turn, 'accepted'>
  accept(socket: Socket, entrance: Entrance): void
}

type Wanted = Pick<
  NodeOptions,
  | 'host'
  | 'moreHosts'
  | 'port'
  | 'standalonePort'
  | 'standaloneTlsPort'
  | 'sentinelPort'
  | 'replicaPort'
  | 'tlsPort'
  | 'unixSocket'
  | 'unixSocketMode'
>

export class ClientPorts {
  /**
   * The ports that are bound, or were bound last. A port is 0 or undefined if it is not bound yet, or not configured.
   */
  port = 0
  standalonePort: number | undefined
  sentinelPort: number | undefined
  replicaPort: number | undefined
  tlsPort: number | undefined
  readonly #wanted: Wanted
  readonly #reception: Reception
  readonly #trouble: ClientTrouble
  readonly #acceptors: TlsAcceptor[] = []
  readonly #cluster: Server
  readonly #tls: Server
  readonly #standalone: Server
  readonly #standaloneTls: Server
  readonly #sentinel: Server
  readonly #replica: Server
  readonly #local: Server
  /** For each server, the listeners on the additional addresses, which pass their connections to that server. */
  readonly #twins = new Map<Server, Server[]>()
  /** Clients that connected before `open` was called. Null after `open`. */
  #early: Map<Socket, TlsAcceptor> | null = new Map()

  constructor(wanted: Wanted, certificates: Certificates | null, reception: Reception, trouble: ClientTrouble) {
    this.#wanted = wanted
    this.#reception = reception
    this.#trouble = trouble
    this.standalonePort = wanted.standalonePort
    this.sentinelPort = wanted.sentinelPort
    this.replicaPort = wanted.replicaPort
    const optional = (port: number | undefined, entrance: Entrance): Server =>
      this.#makeServer(port === undefined ? null : certificates, entrance)
    this.#cluster = this.#makeServer(certificates, {database: NO_DATABASE})
    this.#tls = optional(wanted.tlsPort, {database: NO_DATABASE, isOnlyTls: true})
    this.#standalone = optional(wanted.standalonePort, {database: 0})
    this.#standaloneTls = optional(wanted.standaloneTlsPort, {database: 0, isOnlyTls: true})
    this.#sentinel = optional(wanted.sentinelPort, {database: NO_DATABASE, role: 'sentinel'})
    this.#replica = optional(wanted.replicaPort, {database: 0, role: 'replica'})
    this.#local = this.#makeServer(null, {database: 0, path: wanted.unixSocket ?? ''})
  }

  #makeServer(certificates: Certificates | null, entrance: Entrance): Server {
    const acceptor = new TlsAcceptor(certificates, {
      ...entrance,
      // Always request a client certificate, because other nodes present theirs on this port.
      asksForCertificate: true,
      refusal: `-ERR ${ONLY_TLS}: connect with rediss:// or --tls\r\n`,
      patience: this.#reception,
      waitingMax: () => Math.max(BACKLOG, this.#reception.maxClients),
      enter: (socket) => this.#reception.accept(socket, entrance),
      refused: (address, why) => this.#trouble.refused(address, why),
    })
    this.#acceptors.push(acceptor)
    const server = createServer(SOCKET_OPTIONS, (socket) => {
      this.#reception.turn.accepted()
      if (this.#early === null) return acceptor.take(socket)
      socket.on('error', () => socket.destroy())
      this.#early.set(socket, acceptor)
    })
    // A failed accept (the client gave up, or no descriptor is left) loses that connection, and must not end the node.
    return server.on('error', (error) => {
      if (server.listening) this.#trouble.notAccepted(error)
    })
  }

  /**
   * Binds the ports for cluster clients. A repeated call binds the same port numbers. Clients may connect, but are not
   * served before `open`. Errors: E_PORT_IN_USE, E_ADDRESS.
   */
  async listen(): Promise<void> {
    const {port, tlsPort} = this.#wanted
    this.port = await this.#take(this.#cluster, this.port || port, CLIENT_PORT)
    if (tlsPort !== undefined) this.tlsPort = await this.#take(this.#tls, this.tlsPort ?? tlsPort, TLS_PORT)
  }

  /** Listens on the same port of every address, and resolves with that port. */
  async #take(server: Server, wanted: number, purpose: Purpose): Promise<number> {
    const {host, moreHosts = []} = this.#wanted
    const port = await listenOn(server, {host, port: wanted, backlog: BACKLOG}, purpose)
    const twins: Server[] = []
    this.#twins.set(server, twins)
    for (const other of moreHosts) {
      const twin = createServer(SOCKET_OPTIONS, (socket) => server.emit('connection', socket))
      twins.push(twin.on('error', (error) => twin.listening && this.#trouble.notAccepted(error)))
      await listenOn(twin, {host: other, port, backlog: BACKLOG, ipv6Only: other === '::'}, purpose)
    }
    return port
  }

  #close(...servers: Server[]): void {
    for (const server of servers) for (const one of [server, ...(this.#twins.get(server) ?? [])]) one.close()
  }

  /** Like `listen`, for the standalone, Sentinel and replica ports and the Unix socket. */
  async listenStandalone(isShared: boolean): Promise<void> {
    const {standaloneTlsPort, unixSocket, unixSocketMode} = this.#wanted
    const take = async (server: Server, port: number | undefined, purpose: Purpose): Promise<number | undefined> =>
      port === undefined ? undefined : this.#take(server, port, purpose)
    this.standalonePort = await take(this.#standalone, this.standalonePort, STANDALONE_PORT)
    await take(this.#standaloneTls, standaloneTlsPort, STANDALONE_TLS_PORT)
    this.sentinelPort = await take(this.#sentinel, this.sentinelPort, SENTINEL_PORT)
    this.replicaPort = await take(this.#replica, this.replicaPort, REPLICA_PORT)
    if (unixSocket !== undefined) await listenOnPath(this.#local, unixSocket, isShared, unixSocketMode)
  }

  get isOpen(): boolean {
    return this.#early === null
  }

  open(): void {
    const early = this.#early ?? []
    this.#early = null
    for (const [socket, acceptor] of early) acceptor.take(socket)
  }

  closeStandalone(): void {
    this.#close(this.#standalone, this.#standaloneTls, this.#sentinel, this.#replica, this.#local)
  }

  /** New connections are refused from now on. */
  close(): void {
    this.#close(this.#cluster, this.#tls)
    this.closeStandalone()
    for (const acceptor of this.#acceptors) acceptor.close()
    for (const socket of this.#early?.keys() ?? []) socket.destroy()
  }
}
