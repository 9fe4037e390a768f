/**
 * A node's connections to its peers: one per pair of nodes, with TLS if both have a certificate. They carry opaque
 * packets.
 *
 * Within a connection, packets arrive in order and once. When it breaks, packets in flight may be lost, and the layer
 * above repairs that. A peer is identified by its node id and incarnation, so a restarted process replaces its old
 * connection at once.
 *
 * If two processes have two connections, the node with the smaller id decides which one stays:
 * - If both dialled at once, the one that came up first stays.
 * - If a new one arrives beside an older one, the new one replaces it. A node dials only a peer that it has no
 *   connection to or that has a new address, so the dialler has lost the older one or no longer wants it.
 *
 * The accepting node presents a certificate for its address. The connecting node authenticates with the cluster secret,
 * or with a node's certificate if there is no secret.
 *
 * `send` refuses packets to bound the queues. Memory for input grows only with the bytes that have arrived. The hello's
 * timeout and PEER_SOCKETS_MAX bound unauthenticated connections.
 */
import {createServer, type Server, type Socket} from 'node:net'
import {assert} from '../../base/assert.ts'
import {formatAddress, type Address} from '../../base/address.ts'
import {ONLY_TLS} from '../../base/tls-words.ts'
import {tlsProblem} from '../../client/connection/tls.ts'
import {NO_PAST, type Past} from '../../core/cluster/map/lineage.ts'
import {BUSY_NOTICE} from '../../core/cluster/peer/stalls.ts'
import {listenOn} from '../listen.ts'
import type {NodeLog} from '../log.ts'
import {isOfNode} from '../tls/certificate-checks.ts'
import type {Certificates} from '../tls/certificates.ts'
import {certificateOf, TlsAcceptor, isEncrypted} from '../tls/tls-acceptor.ts'
import {encodeFrame, FRAME} from './peer-frame.ts'
import {Dialer, type PeerAddress} from './peer-dialer.ts'
import {isNodeId, type Hello} from './peer-hello.ts'
import {Link, type LinkHost, type LinkPurpose, type PeerStats} from './peer-link.ts'
import {connectBy, type PeerRoute} from './peer-route.ts'
import type {Briefing} from '../watchdog/briefing.ts'

/** The limit for incoming connections on the peer port, authenticated or not. */
const PEER_SOCKETS_MAX = 1024
/**
 * If a second connection to a peer comes up within this time of the first, it is a duplicate and the first stays. A
 * later one replaces the first, because its dialler must have lost that one.
 */
const PEER_DUPLICATE_MS = 1_000

export type {PeerAddress} from './peer-dialer.ts'
export type {PeerStats} from './peer-link.ts'

export interface PeerNetOptions {
  /** 40 hex digits. */
  readonly nodeId: string
  /** Identifies this process of the node. It changes at every start. */
  readonly incarnation: string
  readonly host: string
  /** The default port for `listen`. 0 or absent picks any free one. */
  readonly port?: number
  /** Returns the cluster's id, or '' while the node is still joining. Called for each hello. */
  clusterId(): string
  /** Returns the feature level that a peer must support. Called for each hello. */
  level(): number
  /** Returns the record of members that were given up in recoveries of the cluster. If absent, there were none. */
  past?(): Past
  /** The cluster secret, which all nodes share. It is never sent. */
  readonly secret: string | null
  /** True while no node has a reason to call. Incoming connections are then closed at once. */
  isShut?(): boolean
  readonly certificates?: Certificates | null
  /** Maps a peer's address (host:port) to the address to dial instead. */
  readonly via?: ReadonlyMap<string, Address>
  readonly log: NodeLog
}

/** Each of these callbacks may call back into the `PeerNet`. */
export interface PeerNetEvents {
  /**
   * Delivers a packet. The callback owns the bytes, which are never overwritten. To keep a few of them for long, copy
   * them (they may pin a larger buffer). A notice of the peer's watchdog is delivered as BUSY_NOTICE.
   */
  packet(from: string, incarnation: string, bytes: Buffer): void
  /** Called when a connection opens. If it replaces another, `disconnected` is called first. */
  connected(id: string, incarnation: string): void
  /** Called when a connection ends, also during `setPeers` and `close`. Packets in flight may be lost. */
  disconnected(id: string): void
  /**
   * Called once, after `disconnected`, if the connection to this incarnation was reset and its port refused the next
   * one.
   */
  portClosed(id: string, incarnation: string): void
  /**
   * Called when either side has refused the other: for a different cluster, secret or version, a duplicate id, an
   * unexpected node, or damaged frames. `address` is null if the other side is not a known peer. `isAboutUs` is true
   * only if this node dialled and reached the expected node. An incoming call may have been meant for another node.
   */
  refused(address: PeerAddress | null, reason: string, isAboutUs: boolean): void
}

/** The callbacks for links that are tunnels. */
export type TunnelEvents = Pick<LinkHost, 'opened' | 'packet' | 'left'>

export class PeerNet {
  /** Null until the cluster core starts. No tunnel is accepted before that. */
  tunnels: TunnelEvents | null = null
  readonly stats: PeerStats = {bytesIn: 0, bytesOut: 0, packetsIn: 0, packetsOut: 0, connects: 0}
  readonly #options: PeerNetOptions
  readonly #events: PeerNetEvents
  readonly #server: Server
  readonly #acceptor: TlsAcceptor
  readonly #host: LinkHost
  /** Peers that answered a TLS handshake in plain text. The next call to each is made without TLS. */
  readonly #withoutTls = new Set<string>()
  readonly #dialers = new Map<string, Dialer>()
  readonly #open = new Map<string, Link>()
  /** Every link that has a socket. */
  readonly #links = new Set<Link>()
  #isCorked = false
  /** The links that have packets waiting for `uncork`. */
  readonly #corked: Link[] = []
  #closing: Promise<void> | null = null
  #onEmpty: (() => void) | null = null
  #lastStranger = ''

  constructor(options: PeerNetOptions, events: PeerNetEvents) {
    assert(isNodeId(options.nodeId), 'a node id is 40 hex digits')
    this.#options = options
    this.#events = events
    this.#host = this.#makeHost()
    this.#acceptor = new TlsAcceptor(options.certificates ?? null, {
      asksForCertificate: true,
      refusal: encodeFrame(FRAME.refuse, Buffer.from(ONLY_TLS)),
      waitingMax: () => PEER_SOCKETS_MAX,
      enter: (socket) => this.#accept(socket),
      refused: (address, reason) => this.#say(null, address, reason),
    })
    this.#server = createServer((socket) => this.#acceptor.take(socket))
    this.#server.maxConnections = PEER_SOCKETS_MAX
    // A failed accept (the peer gave up, or no descriptor is left) is harmless, because the peer dials again.
    this.#server.on('error', (error) => options.log.debug({error: error.message}, 'a peer was not accepted'))
  }

  /** Binds the port (0 picks any free one), and resolves with its number. Errors: E_PORT_IN_USE, E_ADDRESS. */
  listen(port = this.#options.port ?? 0): Promise<number> {
    return listenOn(this.#server, {host: this.#options.host, port}, {name: 'peer port', flag: '--peer-port'})
  }

  /**
   * Sets the nodes to stay connected to, ignoring this node's own id. A peer that is no longer listed is disconnected
   * after its queued packets are sent. A peer with a new address is dialled there, unless it is connected by its own
   * call. An unlisted node that connects may stay, because it may be listed soon. Does nothing after `close`.
   */
  setPeers(peers: readonly PeerAddress[]): void {
    if (this.#closing) return
    const named = new Map(peers.filter(({id}) => id !== this.#options.nodeId).map((peer) => [peer.id, peer]))
    for (const [id, dialer] of [...this.#dialers]) {
      const peer = named.get(id)
      if (!peer) this.#drop(id, dialer)
      else if (!isSameAddress(peer, dialer.address)) this.#move(peer, dialer)
    }
    for (const peer of named.values()) if (!this.#dialers.has(peer.id)) this.#addPeer(peer)
  }

  /**
   * Queues a packet of up to PEER_PACKET_BYTES_MAX, to be sent with the others of this turn. The bytes must not change
   * until the peer has received them, and one buffer may go to several peers. Returns false, and queues nothing, if the
   * peer is not connected or its queue is full (PEER_QUEUE_BYTES_MAX).
   */
  send(id: string, bytes: Buffer): boolean {
    const link = this.#open.get(id)
    if (!link) return false
    if (this.#isCorked && !this.#corked.includes(link)) this.#corked.push(link)
    return link.send(bytes, this.#isCorked)
  }

  /**
   * Holds packets until `uncork`, which must be called in the same turn of the loop. That sends them before the end of
   * the turn, and saves a callback.
   */
  cork(): void {
    this.#isCorked = true
  }

  uncork(): void {
    this.#isCorked = false
    for (let link = this.#corked.pop(); link; link = this.#corked.pop()) link.flush()
  }

  /** Dials a tunnel connection once, without retries. Returns null after `close`. */
  dialTunnel(address: PeerAddress): Link | null {
    if (this.#closing) return null
    const link = this.#dial(address)
    link.purpose = 'tunnel'
    return link
  }

  /** Returns the data that the watchdog needs to dial the same peers. */
  briefing(): Briefing {
    const {marks, givenUp} = this.#host.past()
    return {
      hello: this.#host.hello(),
      level: this.#host.level(),
      past: {marks, givenUp},
      secret: this.#options.secret,
      credentials: this.#options.certificates?.current ?? null,
      routes: [...this.#dialers.values()].map(({address}) => this.#routeTo(address)),
    }
  }

  isConnected(id: string): boolean {
    return this.#open.has(id)
  }

  /** The bytes queued for this peer that the kernel has not accepted yet. */
  queuedBytes(id: string): number {
    return this.#open.get(id)?.queuedBytes ?? 0
  }

  /**
   * Says goodbye to all peers and resolves when no socket and no timer is left, after PEER_GOODBYE_TIMEOUT_MS at the
   * latest.
   */
  close(): Promise<void> {
    this.#closing ??= this.#closeAll()
    return this.#closing
  }

  async #closeAll(): Promise<void> {
    // Yield so that `#closing` is set before any `disconnected` callback runs.
    await Promise.resolve()
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()))
    this.#acceptor.close()
    for (const dialer of this.#dialers.values()) dialer.stop()
    this.#dialers.clear()
    for (const link of [...this.#links]) {
      if (link.state === 'open') link.sayGoodbye()
      else link.destroyUnlessEnding()
    }
    if (this.#links.size > 0) await new Promise<void>((resolve) => (this.#onEmpty = resolve))
    await closed
  }

  #makeHost(): LinkHost {
    const {nodeId, incarnation, secret} = this.#options
    const cluster: TunnelEvents = {
      opened: (link) => this.#opened(link),
      packet: ({peer}, bytes) => this.#events.packet(peer!.nodeId, peer!.incarnation, bytes),
      left: (link) => this.#left(link),
    }
    const ignore = (): void => undefined
    const watchdog: TunnelEvents = {opened: ignore, packet: (link) => cluster.packet(link, BUSY_NOTICE), left: ignore}
    const eventsOf = (purpose: LinkPurpose): TunnelEvents | null =>
      purpose === 'cluster' ? cluster : purpose === 'tunnel' ? this.tunnels : watchdog
    return {
      secret,
      stats: this.stats,
      hello: (): Hello => ({nodeId, incarnation, clusterId: this.#options.clusterId()}),
      level: () => this.#options.level(),
      past: () => this.#options.past?.() ?? NO_PAST,
      mayOpen: (link) => (link.purpose === 'cluster' ? this.#mayOpen(link) : eventsOf(link.purpose) !== null),
      opened: (link) => eventsOf(link.purpose)?.opened(link),
      packet: (link, bytes) => eventsOf(link.purpose)?.packet(link, bytes),
      left: (link) => eventsOf(link.purpose)?.left(link),
      refused: (link, reason) => this.#refused(link, reason),
      failed: (link, error) => this.#failed(link, error),
      gone: (link) => this.#gone(link),
    }
  }

  /** True while this node has no cluster. No peer knows of it then, so it dials at once, whichever id is smaller. */
  get #isStranger(): boolean {
    return this.#options.clusterId() === ''
  }

  #addPeer(peer: PeerAddress): void {
    const dialer = new Dialer(peer, this.#options.nodeId < peer.id || this.#isStranger, (address) =>
      this.#dial(address),
    )
    this.#dialers.set(peer.id, dialer)
    const link = this.#open.get(peer.id)
    // A link has an expected id if this node dialled it. If the peer dialled the open link, that link is enough.
    if (!link || link.expectedId !== null) dialer.begin()
  }

  #drop(id: string, dialer: Dialer): void {
    this.#dialers.delete(id)
    dialer.stop()
    this.#open.get(id)?.sayGoodbye()
  }

  /**
   * Dials the peer's new address, and keeps the open connection until a new one replaces it. The address may be
   * outdated: the cluster map has a restarted peer's old address until that peer is admitted again.
   */
  #move(peer: PeerAddress, dialer: Dialer): void {
    dialer.stop()
    this.#addPeer(peer)
  }

  #accept(socket: Socket): void {
    if (this.#closing || this.#options.isShut?.()) return void socket.destroy()
    const link = new Link(this.#host, socket, null)
    this.#links.add(link)
    if (!isEncrypted(socket) || this.#options.secret !== null) return
    const shown = certificateOf(socket) ?? 'is missing'
    const problem = typeof shown === 'string' ? shown : isOfNode(shown) ? null : "is a client's, not a node's"
    if (problem !== null) link.turnAway(`the certificate of the node that called ${problem}`)
  }

  #dial(address: PeerAddress): Link {
    const socket = connectBy(this.#routeTo(address), this.#options.certificates?.current ?? null)
    this.#withoutTls.delete(address.id)
    const link = new Link(this.#host, socket, address.id)
    this.#links.add(link)
    return link
  }

  #routeTo(address: PeerAddress): PeerRoute {
    const {id} = address
    const {host, port} = this.#options.via?.get(formatAddress(address)) ?? address
    const isPlain = this.#withoutTls.has(id) || this.#open.get(id)?.isEncrypted === false
    return {id, name: address.host, via: {host, port}, isPlain}
  }

  #failed(link: Link, error: Error): void {
    const problem = tlsProblem(error)
    if (problem?.isPlain && !this.#options.certificates!.settings.isOnly) this.#withoutTls.add(link.expectedId!)
    else if (problem) this.#refused(link, problem.why)
  }

  #mayOpen(link: Link): boolean {
    const current = this.#open.get(link.peer!.nodeId)
    if (!current || current.peer!.incarnation !== link.peer!.incarnation) return true
    return performance.now() - current.openedAt >= PEER_DUPLICATE_MS
  }

  #opened(link: Link): void {
    const {nodeId, incarnation} = link.peer!
    this.#dialers.get(nodeId)?.finished(link)
    this.#open.get(nodeId)?.sayGoodbye()
    // The `disconnected` callback for the old link may have dropped the peer or closed the net.
    if (link.state !== 'open') return
    if (link.expectedId !== null && !this.#dialers.has(nodeId)) return link.sayGoodbye()
    this.#open.set(nodeId, link)
    this.#dialers.get(nodeId)?.rest()
    this.stats.connects++
    this.#options.log.info(
      {peer: nodeId, incarnation, dialled: link.expectedId !== null, tls: link.isEncrypted},
      'peer connected',
    )
    this.#events.connected(nodeId, incarnation)
  }

  #left(link: Link): void {
    const {nodeId, incarnation} = link.peer!
    if (this.#open.get(nodeId) !== link) return
    this.#open.delete(nodeId)
    this.#options.log.info({peer: nodeId}, 'peer disconnected')
    const [dialer, openMs] = [this.#dialers.get(nodeId), performance.now() - link.openedAt]
    if (link.wasReset) dialer?.probe(incarnation, openMs)
    else dialer?.retry(openMs)
    this.#events.disconnected(nodeId)
  }

  #refused(link: Link, reason: string): void {
    if (link.purpose !== 'cluster') return this.#options.log.debug({reason}, `${link.purpose} refused`)
    const dialer = this.#dialers.get(link.expectedId ?? link.peer?.nodeId ?? '')
    dialer?.slowDown()
    this.#say(dialer ?? null, dialer ? formatAddress(dialer.address) : 'unknown', reason)
    const isAboutUs = link.expectedId !== null && !link.isMisled
    this.#events.refused(dialer?.address ?? null, reason, isAboutUs)
  }

  /**
   * Logs a refusal. A repeat of the previous reason is logged only at debug level, because dialling retries every
   * second.
   */
  #say(dialer: Dialer | null, peer: string, reason: string): void {
    const isNews = reason !== (dialer ? dialer.lastReason : this.#lastStranger)
    if (dialer) dialer.lastReason = reason
    else this.#lastStranger = reason
    this.#options.log[isNews ? 'warn' : 'debug']({peer, reason}, 'peer refused')
  }

  #gone(link: Link): void {
    this.#links.delete(link)
    const dialer = link.purpose === 'cluster' ? this.#dialers.get(link.expectedId ?? '') : undefined
    dialer?.finished(link)
    const ended = link.wasRefused ? dialer?.endProbe() : null
    if (dialer && !this.#open.has(dialer.address.id)) dialer.retry(0)
    if (ended) this.#events.portClosed(link.expectedId!, ended)
    if (this.#links.size === 0) this.#onEmpty?.()
  }
}

function isSameAddress(a: PeerAddress, b: PeerAddress): boolean {
  return a.host === b.host && a.port === b.port
}
