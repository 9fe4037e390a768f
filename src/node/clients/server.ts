/**
 * Accepts client connections from the node's ports, reads them all into one buffer, and tracks the connected clients.
 */
import {randomInt} from 'node:crypto'
import {ERR_PROTECTED} from '../../core/execution/acl/restrictions.ts'
import {clientId} from '../../core/execution/session/client-id.ts'
import {NO_NODE} from '../../core/cluster/map/layout.ts'
import {REDIRECT_MS, SHARED_READ_BYTES, TCP_KEEPALIVE_S} from '../../constants.ts'
import {ProxyTunnels} from './proxy-tunnels.ts'
import type {Socket} from 'node:net'
import type {TLSSocket} from 'node:tls'
import {LOOK_AHEAD_REQUESTS} from '../../core/execution/look-ahead.ts'
import {Session} from '../../core/execution/session/session.ts'
import {IdleTime} from './idle-time.ts'
import {Rate} from '../runtime/rate.ts'
import {SocketTransport, transportOf, type Transport} from './transport.ts'
import {addressOf, certificateOf, isEncrypted} from '../tls/tls-acceptor.ts'
import {certificateRefusal, identify} from '../security/client-certificate.ts'
import {isKeptOut} from '../security/protection.ts'
import {ClientMemory} from './client-memory.ts'
import {ClientPorts, type Entrance} from './client-ports.ts'
import {turnAway} from '../../sockets/linger.ts'
import {Dispatcher} from '../../core/routing/dispatcher.ts'
import {ClientTrouble} from './client-trouble.ts'
import {clientsThatFit} from './descriptors.ts'
import {Connection} from './connection.ts'
import {forwardingHostOf, type TunnelDialer} from './forwarding-host.ts'
import {OutputLimits} from './output-limits.ts'
import {Request} from '../../resp/request.ts'
import {NO_DATABASE} from '../../core/execution/command/database-indexes.ts'
import type {Engine} from '../../core/engine.ts'
import type {NodeClock} from '../cluster/node-clock.ts'
import type {NodeLog} from '../log.ts'
import type {NodeOptions} from '../options.ts'
import type {Certificates} from '../tls/certificates.ts'
import type {ConnectionPool} from './connection.ts'
import type {Turn} from './turn.ts'

const IDLE_CHECK_MS = 1000

export interface ServerParts {
  readonly engine: Engine
  readonly clock: NodeClock
  readonly turn: Turn
  readonly peers: TunnelDialer
  readonly certificates: Certificates | null
}

export class ClientServer implements ConnectionPool {
  readonly engine: Engine
  readonly clock: NodeClock
  readonly turn: Turn
  readonly requests = Array.from({length: LOOK_AHEAD_REQUESTS}, () => new Request())
  readonly ends = new Array<number>(LOOK_AHEAD_REQUESTS).fill(0)
  readonly connections = new Map<number, Connection>()
  readonly forwarded = new Map<number, Connection>()
  readonly forwarding: Dispatcher
  readonly proxyTunnels: ProxyTunnels = new ProxyTunnels(this)
  bytesIn = 0
  bytesOut = 0
  droppedBytes = 0
  received = 0
  rejected = 0
  maxClients: number
  /** The highest number of clients that the file descriptor limit allows. */
  clientsThatFit = Infinity
  tooSlow = 0
  readonly ports: ClientPorts
  readonly certificates: Certificates | null
  readonly outputLimits = new OutputLimits()
  readonly clientMemory = new ClientMemory({
    clients: () =>
      [...this.connections.values()].filter(({transport, isCutOff}) => !transport.isDestroyed && !isCutOff),
    dataLimitBytes: () => this.engine.eviction.maxBytes,
    evicted: (session, bytes) => this.#trouble.evicted(session, bytes),
  })
  readonly rateIn = new Rate()
  readonly rateOut = new Rate()
  /** Clients that are idle for this many seconds are disconnected. 0 turns that off. */
  idleTimeoutS: number

  /**
   * TCP keepalive: an idle connection is probed after this many seconds, and closed if it is dead. 0 turns that off.
   */
  #keepAliveS: number

  /** See `NodeOptions.redirectMs`. */
  readonly redirectMs: number

  readonly #isCore: boolean
  readonly #trouble: ClientTrouble
  readonly #log: NodeLog
  readonly readBuffer = Buffer.allocUnsafeSlow(SHARED_READ_BYTES)
  #nextId = 1
  readonly #idOffset = randomInt(2 ** 40)
  #idleTimer: NodeJS.Timeout | null = null
  readonly #idleTime = new IdleTime(IDLE_CHECK_MS)

  constructor({engine, clock, turn, peers, certificates}: ServerParts, options: NodeOptions, log: NodeLog) {
    this.engine = engine
    this.clock = clock
    this.turn = turn
    this.maxClients = options.maxClients
    this.idleTimeoutS = options.clientIdleTimeoutS
    this.#keepAliveS = options.tcpKeepAliveS ?? TCP_KEEPALIVE_S
    this.redirectMs = options.redirectMs ?? REDIRECT_MS
    this.#log = log
    this.forwarding = new Dispatcher(engine, forwardingHostOf(this, peers, log))
    this.#trouble = new ClientTrouble(log)
    this.#isCore = options.core !== undefined
    this.certificates = certificates
    this.ports = new ClientPorts(options, certificates, this, this.#trouble)
  }

  /**
   * Binds the ports. Clients may connect, but are not served before `open`. With `isLate`, the standalone ports are
   * left for a later `listenStandalone`. Errors: E_PORT_IN_USE, E_ADDRESS.
   */
  async listen(isLate = false): Promise<void> {
    await this.ports.listen()
    if (!isLate) await this.listenStandalone()
    this.#fit()
  }

  /** Errors: as `listen`. */
  listenStandalone(): Promise<void> {
    return this.ports.listenStandalone(this.#isCore)
  }

  /**
   * Lowers `maxclients` to what the file descriptor limit allows. Excess clients then get an error reply instead of a
   * silent disconnect.
   */
  #fit(): void {
    this.clientsThatFit = clientsThatFit()
    if (this.clientsThatFit >= this.maxClients) return
    const wanted = this.maxClients
    this.maxClients = this.clientsThatFit
    this.engine.settings.startValues.set('maxclients', String(this.maxClients))
    const cure = `raise it before the node starts: ulimit -n ${wanted + 1024}, or LimitNOFILE in its systemd unit`
    const why = 'this process may not open enough files for as many clients as were wanted'
    this.#log.warn({wanted, maxClients: this.maxClients}, `${why}: ${cure}`)
  }

  /** Starts serving clients. A repeated call does nothing. */
  open(): void {
    if (this.ports.isOpen) return
    this.ports.open()
    this.#idleTimer = setInterval(() => {
      for (const connection of this.connections.values()) connection.tick()
      this.clientMemory.enforce()
      this.#closeIdle()
      const now = performance.now()
      this.rateIn.look(this.bytesIn, now)
      this.rateOut.look(this.bytesOut, now)
    }, IDLE_CHECK_MS)
  }

  /** Closes all ports and connections after a failed start. */
  abandon(): void {
    this.ports.close()
    this.stopIdleTimer()
    this.closeAll(true)
  }

  get #all(): Connection[] {
    return [...this.connections.values(), ...this.forwarded.values()]
  }

  /**
   * Counts the connections that owe their client a reply. Requests that wait for the end of a pause do not count,
   * because they have not started.
   */
  busyCount(): number {
    let busy = 0
    for (const connection of this.#all) if (connection.isBusy) busy++
    return busy
  }

  /**
   * The clients that a stopping node disconnects. A client that sent SHUTDOWN stays connected to the end, so that it
   * knows when the data dir is free.
   */
  get dismissible(): Connection[] {
    return [...this.connections.values()].filter(({awaitsStop}) => !awaitsStop)
  }

  /** Closes the dismissible and the forwarded connections after their replies are sent, or at once with `isNow`. */
  closeAll(isNow: boolean): void {
    for (const connection of this.#all) {
      if (connection.awaitsStop) continue
      if (isNow) connection.destroy()
      else connection.end()
    }
    this.proxyTunnels.close(isNow)
  }

  get keepAliveS(): number {
    return this.#keepAliveS
  }

  /** Also applies the new interval to the existing connections. */
  set keepAliveS(seconds: number) {
    this.#keepAliveS = seconds
    for (const {transport} of this.connections.values()) {
      if (transport instanceof SocketTransport) transport.socket.setKeepAlive(seconds > 0, seconds * 1000)
    }
  }

  stopIdleTimer(): void {
    if (this.#idleTimer) clearInterval(this.#idleTimer)
  }

  /**
   * Closes idle clients. Clients that await a reply, run MONITOR or are subscribed are never idle. A proxy applies the
   * timeout to its clients itself.
   */
  #closeIdle(): void {
    if (this.idleTimeoutS === 0) return
    const now = performance.now()
    for (const connection of this.connections.values()) {
      const {session} = connection
      if (session.proxyToken !== null) continue
      const isListening = session.isMonitor || session.subscriptions !== null
      const isIdle = this.#idleTime.of(session, now) > this.idleTimeoutS * 1000
      if (isIdle && !connection.isWaiting && !connection.router?.isWaiting && !isListening) connection.end()
    }
  }

  cutOff({session}: Connection, unreadBytes: number): void {
    this.tooSlow++
    this.#trouble.tooSlow(session, unreadBytes)
  }

  takeDroppedBytes(): number {
    const bytes = this.droppedBytes
    this.droppedBytes = 0
    return bytes
  }

  newSession(address: string, localAddress: string, database: number): Session {
    const session = new Session(this.#newId(), address, localAddress, Date.now(), this.engine.users.isOpen)
    session.database = database
    return session
  }

  /**
   * Client ids include the node's index. Until the node has one, a random offset keeps its ids apart from other nodes'.
   */
  #newId(): number {
    const index = this.engine.cluster?.selfIndex ?? NO_NODE
    return clientId(this.#nextId++ + (index === NO_NODE ? this.#idOffset : 0), index)
  }

  find(session: Session): Connection | undefined {
    return this.connections.get(session.id) ?? this.forwarded.get(session.id)
  }

  closed(connection: Connection): void {
    this.connections.delete(connection.session.id)
    this.forwarded.delete(connection.session.id)
  }

  accept(socket: Socket, {database, isOnlyTls = false, role, path}: Entrance): void {
    if (socket.destroyed) return
    const host = path === undefined && role !== 'sentinel' ? (socket.remoteAddress ?? '') : null
    const refusal = this.refusalOf(host, addressOf(socket))
    if (refusal !== null) return turnAway(socket, refusal)
    const local = path === undefined ? `${socket.localAddress ?? '?'}:${socket.localPort ?? 0}` : `${path}:0`
    const session = this.newSession(path === undefined ? addressOf(socket) : local, local, database)
    session.isOfTlsPort = isOnlyTls
    session.isOfSentinelPort = role === 'sentinel'
    session.isOfReplicaPort = role === 'replica'
    if (role === 'sentinel') session.isAuthenticated = this.engine.sentinel.settings.passwordHash === null
    session.isLocal = path !== undefined
    if (isEncrypted(socket) && !this.#admitsCertificate(socket, session)) return
    const transport = transportOf(socket, this)
    if (this.#keepAliveS > 0) transport.socket.setKeepAlive(true, this.#keepAliveS * 1000)
    transport.start(this.addClient(session, transport))
  }

  refusalOf(host: string | null, address: string): string | null {
    this.received++
    const isFull = this.connections.size >= this.maxClients
    if (isFull) this.#trouble.tooMany(this.maxClients)
    else if (host === null || !isKeptOut(this.engine, host)) return null
    else this.#trouble.refused(address, 'protected mode is on, and the user default has no password')
    this.rejected++
    return isFull ? '-ERR max number of clients reached\r\n' : `-${ERR_PROTECTED}\r\n`
  }

  addClient(session: Session, transport: Transport): Connection {
    const connection = new Connection(this, session, transport)
    if (session.database !== NO_DATABASE) connection.router = this.forwarding.forwarderOf(connection)
    this.connections.set(session.id, connection)
    return connection
  }

  /** Checks the client's certificate. Returns false if the client was rejected. */
  #admitsCertificate(socket: TLSSocket, session: Session): boolean {
    const {settings} = this.certificates!
    const shown = certificateOf(socket)
    const refusal = certificateRefusal(shown, settings)
    if (refusal === null) identify(session, shown, settings, this.engine.users)
    else {
      this.#trouble.refused(session.address, refusal)
      turnAway(socket, `-ERR ${refusal}\r\n`)
    }
    return refusal === null
  }

  spokeTls({address}: Session): void {
    this.#trouble.refused(address, 'it speaks TLS, and this node has no certificate (--tls-cert)')
  }
}
