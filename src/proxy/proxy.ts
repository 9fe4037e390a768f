/**
 * `kv proxy` without its listeners: it takes connected clients, gives their sessions sockets and time, and drains them
 * at the end. cli/proxy/ adds the ports, TLS toward the clients, and the admin port.
 *
 * The proxy is a client of the cluster and not a member. It holds no data and no cluster secret.
 * Each client has its own connection or stream to a node, and its own lanes, all under its own login.
 */
import {randomBytes, randomUUID} from 'node:crypto'
import {connect, type Socket} from 'node:net'
import {connectSecurely} from '../client/connection/tls.ts'
import {TCP_KEEPALIVE_S} from '../constants.ts'
import {RecentIds, type GenerationStart, type Place} from '../protocol/message-ids.ts'
import {RetrySessions} from '../protocol/retry-sessions.ts'
import {turnAway} from '../sockets/linger.ts'
import {Clock} from './clock.ts'
import {
  newCounts,
  type Channel,
  type ChannelListener,
  type Policy,
  type ProxyLog,
  type SessionHost,
  type Task,
  type OpenTunnel,
} from './host.ts'
import {NodeList, type Endpoint} from './nodes/node-list.ts'
import {NodeWatch} from './nodes/node-watch.ts'
import {Session} from './session/session.ts'
import {Wire, WirePool} from './wire.ts'
import type {Address} from '../base/address.ts'
import type {Access} from '../client/connection/access.ts'

const TICK_MS = 25
/** The interval at which all sessions tick. They tick sooner if a node has died. */
const SWEEP_MS = 250
const RETRY_MS = 2
/** The pause between retries grows by 1 ms for every this many sessions. */
const SESSIONS_PER_MS = 500
const TOO_MANY = '-ERR max number of clients reached\r\n'

export interface ProxyOptions extends Omit<Policy, 'hasCertificate'> {
  readonly nodes: readonly Address[]
  /** The proxy's own login, and its TLS settings for connections to nodes. */
  readonly access: Access
  readonly maxClients: number
}

export class Proxy implements SessionHost {
  readonly clock = new Clock(performance.now())
  readonly counts = newCounts()
  readonly retrySessions = new RetrySessions(randomBytes(8).toString('hex'), 'outside')
  readonly seenMessages = new RecentIds<Place[]>()
  readonly generationStarts = new RecentIds<GenerationStart[]>()
  readonly nodes: NodeList
  readonly watch: NodeWatch
  readonly policy: Policy
  readonly log: ProxyLog
  isDraining = false
  readonly #options: ProxyOptions
  readonly #sessions = new Set<Session>()
  readonly #pool = new WirePool(() => this.#advanceAll())
  readonly #timer: NodeJS.Timeout
  readonly #soon: Task[] = []
  #afterReads: Task[] = []
  #later = new Set<Task>()
  #sweptAtMs = 0
  /** Conditions that are being awaited. Each is called at every tick until it returns true. */
  #waiting: (() => boolean)[] = []

  constructor(options: ProxyOptions, log: ProxyLog) {
    const {onUnknownOutcome, onMessageGap, allowsOpen, access} = options
    this.#options = options
    this.log = log
    this.policy = {onUnknownOutcome, onMessageGap, allowsOpen, hasCertificate: access.tls?.cert !== undefined}
    this.nodes = new NodeList(options.nodes)
    this.watch = new NodeWatch(this, access)
    this.watch.tick()
    this.#timer = setInterval(() => this.#tick(), TICK_MS)
  }

  get clientCount(): number {
    return this.#sessions.size
  }

  get maxClients(): number {
    return this.#options.maxClients
  }

  get unreadBytes(): number {
    return this.#pool.clientBacklogBytes
  }

  /** Resolves when every known port has answered or failed. */
  surveyed(): Promise<void> {
    return this.#until(() => this.watch.hasSurveyed)
  }

  accept(socket: Socket): void {
    if (socket.destroyed) return
    if (this.isDraining) return void socket.destroy()
    if (this.#sessions.size >= this.#options.maxClients) {
      this.counts.disconnects.refused++
      return turnAway(socket, TOO_MANY)
    }
    const wire = new Wire(this.#pool, socket.setNoDelay(true).setKeepAlive(true, TCP_KEEPALIVE_S * 1000), 'client')
    const session = new Session(this, wire)
    this.counts.connections++
    this.#sessions.add(session)
    wire.start(session)
  }

  /**
   * Lets the sessions finish for at most `timeMs`, then closes them. In the second half they accept no new requests.
   */
  async drain(timeMs: number): Promise<void> {
    const startMs = this.clock.nowMs
    this.isDraining = true
    for (const share of [0.5, 1]) {
      for (const session of this.#sessions) session.drain(share === 1)
      await this.#until(() => this.#sessions.size === 0 || this.clock.nowMs - startMs >= share * timeMs)
    }
    if (this.#sessions.size > 0) this.log.warn({clients: this.#sessions.size}, 'the time to drain is over')
    this.close()
  }

  /** Destroys all connections at once. */
  close(): void {
    for (const session of this.#sessions) session.destroy()
    this.watch.close()
    clearInterval(this.#timer)
    for (const isDone of this.#waiting.splice(0)) isDone()
  }

  connect({address: {host, port}}: Endpoint, listener: ChannelListener): Channel {
    const {tls} = this.#options.access
    const socket = tls ? connectSecurely({host, port}, host, tls) : connect({host, port})
    const wire = new Wire(this.#pool, socket.setNoDelay(true).setKeepAlive(true, TCP_KEEPALIVE_S * 1000), 'node')
    wire.start(listener)
    return wire
  }

  tunnelTo(endpoint: Endpoint): OpenTunnel | null {
    return this.watch.tunnelTo(endpoint)
  }

  newToken(): string {
    return randomUUID()
  }

  soon(task: Task): void {
    this.#soon.push(task)
    this.#pool.planFlush()
  }

  afterReads(task: Task): void {
    if (this.#afterReads.push(task) === 1) setImmediate(this.#endTurn)
  }

  later(task: Task): void {
    if (this.#later.size === 0) setTimeout(this.#retry, RETRY_MS + this.#sessions.size / SESSIONS_PER_MS).unref()
    this.#later.add(task)
  }

  forget(task: Task): void {
    this.#sessions.delete(task as Session)
  }

  #advanceAll(): void {
    for (let task = this.#soon.pop(); task !== undefined; task = this.#soon.pop()) task.advance()
  }

  readonly #endTurn = (): void => {
    const tasks = this.#afterReads
    this.#afterReads = []
    this.#pool.runEvent(() => tasks.forEach((task) => task.advance()))
  }

  readonly #retry = (): void => {
    const tasks = this.#later
    this.#later = new Set()
    this.clock.set(performance.now())
    for (const task of tasks) this.soon(task)
  }

  #tick(): void {
    const {clock, nodes} = this
    clock.set(performance.now())
    this.watch.tick()
    const hasStranded = [...nodes.endpoints.values()].some((one) => one.hasStranded) && nodes.hasGood
    const isDue = clock.nowMs - this.#sweptAtMs >= SWEEP_MS
    if (hasStranded || isDue) {
      this.#sweptAtMs = clock.nowMs
      for (const session of this.#sessions) session.tick()
    }
    const {totalBytes} = nodes.limits
    if (totalBytes > 0 && (isDue || this.unreadBytes > totalBytes)) this.#evictClients(totalBytes)
    if (this.#waiting.length > 0) this.#waiting = this.#waiting.filter((isDone) => !isDone())
  }

  /** `maxmemory-clients`: disconnects the largest clients until the rest fit. */
  #evictClients(limitBytes: number): void {
    const sized = Array.from(this.#sessions, (session) => ({session, bytes: session.bufferedBytes}))
    let excess = sized.reduce((sum, {bytes}) => sum + bytes, -limitBytes)
    if (excess <= 0) return
    for (const {session, bytes} of sized.sort((a, b) => b.bytes - a.bytes)) {
      if (excess <= 0 || bytes === 0) return
      if (session.evict()) excess -= bytes
    }
  }

  #until(condition: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      const isDone = (): boolean => condition() && (resolve(), true)
      if (!isDone()) this.#waiting.push(isDone)
    })
  }
}
