/**
 * The client ports: accepts connections, reads them all into one buffer, and knows who is connected.
 *
 * Node gives each accepted socket a fresh 64 KB buffer per read. `onread` avoids that, but only for sockets that one makes;
 * so the accepted handle is put into a socket of our own. Should a later Node hide the handle, plain `data` events serve.
 */
import {createServer, Socket} from 'node:net'
import {SHARED_READ_BYTES, TCP_KEEPALIVE_S} from '../constants.ts'
import type {Server} from 'node:net'
import {LOOK_AHEAD_REQUESTS} from '../core/look-ahead.ts'
import {Request} from '../resp/request-decoder.ts'
import {NO_DATABASE, Session} from '../core/session.ts'
import {IdleTime} from './idle-time.ts'
import {Rate} from './rate.ts'
import {SocketTransport} from './transport.ts'
import {Tunnels} from './tunnel/tunnels.ts'
import {Turn} from './turn.ts'
import {ClientTrouble} from './client-trouble.ts'
import {clientsThatFit} from './descriptors.ts'
import {CLIENT_PORT, STANDALONE_PORT, listenOn} from './listen.ts'
import {Connection} from './connection.ts'
import {OutputLimits} from './output-limits.ts'
import type {ConnectionPool} from './connection-pool.ts'
import type {Engine} from '../core/engine.ts'
import type {NodeClock} from './node-clock.ts'
import type {NodeLog} from './log.ts'
import type {NodeOptions} from './options.ts'

export const BACKLOG = 511
const IDLE_CHECK_MS = 1000
/** How long a client that was turned away may take to read why, ms. */
const REJECT_MS = 1000

type ClientOptions = Pick<NodeOptions, 'maxClients' | 'clientIdleTimeoutS' | 'tcpKeepAliveS'>

export class ClientServer implements ConnectionPool {
  readonly engine: Engine
  readonly clock: NodeClock
  readonly turn = new Turn()
  readonly requests = Array.from({length: LOOK_AHEAD_REQUESTS}, () => new Request())
  readonly ends = new Array<number>(LOOK_AHEAD_REQUESTS).fill(0)
  readonly connections = new Map<number, Connection>()
  readonly guests = new Map<number, Connection>()
  readonly tunnels: Tunnels
  /** Set once there is a cluster. */
  flushSoon: () => void = () => undefined
  bytesIn = 0
  bytesOut = 0
  droppedBytes = 0
  received = 0
  rejected = 0
  maxClients: number
  /** There are descriptors for no more. */
  clientsThatFit = Infinity
  tooSlow = 0
  /** Where it listens, or did last; 0: not yet. */
  port = 0
  standalonePort: number | undefined
  readonly outputLimits = new OutputLimits()
  readonly rateIn = new Rate()
  readonly rateOut = new Rate()
  /** Clients that were silent for so long are closed; 0 = never. */
  idleTimeoutS: number

  /** A silent connection is probed after so long, seconds, and closed if nobody is there any more; 0 = never. */
  #keepAliveS: number

  readonly #server = this.#makeServer(NO_DATABASE)
  readonly #standalone = this.#makeServer(0)
  readonly #trouble: ClientTrouble
  readonly #log: NodeLog
  readonly readBuffer = Buffer.allocUnsafeSlow(SHARED_READ_BYTES)
  #nextId = 1
  #idleTimer: NodeJS.Timeout | null = null
  readonly #idleTime = new IdleTime(IDLE_CHECK_MS)
  /** Clients that connected before `open`, with their databases; null = it is open. */
  #early: Map<Socket, number> | null = new Map()

  constructor(engine: Engine, clock: NodeClock, options: ClientOptions, log: NodeLog) {
    this.engine = engine
    this.clock = clock
    this.maxClients = options.maxClients
    this.idleTimeoutS = options.clientIdleTimeoutS
    this.#keepAliveS = options.tcpKeepAliveS ?? TCP_KEEPALIVE_S
    this.#log = log
    this.tunnels = new Tunnels(this, log)
    this.#trouble = new ClientTrouble(log)
  }

  /** `database`: the one that its clients begin in. */
  #makeServer(database: number): Server {
    const server = createServer({pauseOnConnect: true, noDelay: true}, (socket) => {
      if (this.#early === null) return this.#accept(socket, database)
      socket.on('error', () => socket.destroy())
      this.#early.set(socket, database)
    })
    // A client that gave up before it was accepted, no descriptor left: that one is lost, not the node.
    return server.on('error', (error) => {
      if (this.port !== 0) this.#trouble.notAccepted(error)
    })
  }

  /** Takes the port; clients may connect but are not served before `open`. Resolves with the port. Errors: E_PORT_IN_USE, E_ADDRESS. */
  async listen(host: string, port: number, standalonePort?: number): Promise<number> {
    this.port = await listenOn(this.#server, {host, port, backlog: BACKLOG}, CLIENT_PORT)
    await this.listenStandalone(host, standalonePort)
    this.#fit()
    return this.port
  }

  /** Undefined: it has none. Errors: as `listen`. */
  async listenStandalone(host: string, port: number | undefined): Promise<void> {
    if (port === undefined) return
    this.standalonePort = await listenOn(this.#standalone, {host, port, backlog: BACKLOG}, STANDALONE_PORT)
  }

  /** Clients for whom there is no descriptor would be cut off without a word: the limit goes down, so that they are told. */
  #fit(): void {
    this.clientsThatFit = clientsThatFit()
    if (this.clientsThatFit >= this.maxClients) return
    const wanted = this.maxClients
    this.maxClients = this.clientsThatFit
    const cure = `raise it before the node starts: ulimit -n ${wanted + 1024}, or LimitNOFILE in its systemd unit`
    const why = 'this process may not open enough files for as many clients as were wanted'
    this.#log.warn({wanted, maxClients: this.maxClients}, `${why}: ${cure}`)
  }

  /** Serves clients from now on. Again: it does so already. */
  open(): void {
    if (this.#early === null) return
    const early = this.#early
    this.#early = null
    for (const [socket, database] of early) this.#accept(socket, database)
    this.#idleTimer = setInterval(() => {
      for (const connection of this.connections.values()) connection.lookAtArrears()
      this.#closeIdle()
      const now = performance.now()
      this.rateIn.look(this.bytesIn, now)
      this.rateOut.look(this.bytesOut, now)
    }, IDLE_CHECK_MS)
  }

  /** New connections are refused from now on. */
  stopListening(): void {
    this.#server.close()
    this.#standalone.close()
    for (const socket of this.#early?.keys() ?? []) socket.destroy()
  }

  /** A node that has left its cluster hears of no new master: its standalone clients go elsewhere, once they are answered. */
  dismissStandalone(): void {
    this.#standalone.close()
    for (const connection of this.connections.values())
      if (connection.router !== null && !connection.awaitsStop) connection.end()
  }

  /** The node does not start after all. */
  abandon(): void {
    this.stopListening()
    this.stopIdleTimer()
    this.closeAll(true)
  }

  get #all(): Connection[] {
    return [...this.connections.values(), ...this.guests.values()]
  }

  /** Connections that owe their client a reply. Requests that wait for the end of a pause are not counted: they were not begun. */
  busyCount(): number {
    let busy = 0
    for (const connection of this.#all) if (connection.isBusy) busy++
    return busy
  }

  /** Ends every connection once its replies are sent; `isNow`: at once. */
  closeAll(isNow: boolean): void {
    for (const connection of this.#all) {
      if (isNow) connection.destroy()
      else connection.end()
    }
  }

  get keepAliveS(): number {
    return this.#keepAliveS
  }

  /** Of those who are connected, too. */
  set keepAliveS(seconds: number) {
    this.#keepAliveS = seconds
    for (const {transport} of this.connections.values()) {
      if (transport instanceof SocketTransport) transport.socket.setKeepAlive(seconds > 0, seconds * 1000)
    }
  }

  stopIdleTimer(): void {
    if (this.#idleTimer) clearInterval(this.#idleTimer)
  }

  /** Those that wait for us, watch others (MONITOR) or listen are not idle. */
  #closeIdle(): void {
    if (this.idleTimeoutS === 0) return
    const now = performance.now()
    for (const connection of this.connections.values()) {
      const {session} = connection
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
    const session = new Session(this.#nextId++, address, localAddress, Date.now(), this.engine.password === '')
    session.database = database
    return session
  }

  find(session: Session): Connection | undefined {
    return this.connections.get(session.id) ?? this.guests.get(session.id)
  }

  closed(connection: Connection): void {
    this.connections.delete(connection.session.id)
    this.guests.delete(connection.session.id)
  }

  #accept(accepted: Socket, database: number): void {
    if (accepted.destroyed) return
    this.received++
    if (this.connections.size >= this.maxClients) {
      this.rejected++
      this.#trouble.tooMany(this.maxClients)
      return this.#turnAway(accepted)
    }
    const address = `${accepted.remoteAddress ?? '?'}:${accepted.remotePort ?? 0}`
    const local = `${accepted.localAddress ?? '?'}:${accepted.localPort ?? 0}`
    const session = this.newSession(address, local, database)
    const holder: {connection: Connection | null} = {connection: null}
    const socket = this.#adopt(accepted, holder)
    const connection = new Connection(
      this,
      session,
      new SocketTransport(socket, (bytes) => (this.droppedBytes += bytes)),
    )
    if (database !== NO_DATABASE) connection.router = this.tunnels.forwarderOf(connection)
    holder.connection = connection
    if (this.#keepAliveS > 0) socket.setKeepAlive(true, this.#keepAliveS * 1000)
    this.connections.set(session.id, connection)
    socket.on('error', () => socket.destroy())
    socket.on('close', () => connection.onClose())
    socket.on('end', () => connection.endWhenAnswered())
    socket.resume()
  }

  /** Says why and closes. What the client sent is read and dropped: unread, it would make the kernel drop our words instead. */
  #turnAway(socket: Socket): void {
    socket.on('error', () => socket.destroy())
    socket.end('-ERR max number of clients reached\r\n')
    socket.resume()
    const timer = setTimeout(() => socket.destroy(), REJECT_MS)
    socket.on('close', () => clearTimeout(timer))
  }

  /** The socket to use for an accepted connection, with our read buffer if that can be had. */
  #adopt(accepted: Socket, holder: {readonly connection: Connection | null}): Socket {
    const handle = (accepted as unknown as {_handle: {reading: boolean} | null})._handle
    if (!handle) return this.#readPlainly(accepted, holder)
    ;(accepted as unknown as {_handle: null})._handle = null
    handle.reading = false
    const onread = {
      buffer: this.readBuffer,
      callback: (length: number, buffer: Uint8Array): boolean => holder.connection!.receive(buffer as Buffer, length),
    }
    const options = {handle, onread, allowHalfOpen: true}
    const socket = new Socket(options as unknown as ConstructorParameters<typeof Socket>[0])
    socket.setNoDelay(true)
    return socket
  }

  #readPlainly(socket: Socket, holder: {readonly connection: Connection | null}): Socket {
    socket.on('data', (bytes: Buffer) => {
      if (!holder.connection!.receive(bytes, bytes.length)) socket.pause()
    })
    return socket
  }
}
