/**
 * The life cycle of one connection between two nodes. Which side dialled matters only for the proof. The node with the
 * smaller id decides whether the connection opens, so that both keep the same one if two come up at once:
 *
 *   connecting -> greeting -> proving -> deciding -> open -> ending -> closed
 *                 hello       proof      the smaller  packets,  what comes in is
 *                 both ways   both ways  id: open or  goodbye   dropped until the
 *                                        duplicate              socket is shut
 *
 * A dialler that sends `tunnel` before its proof wants an additional connection for sessions (core/routing/), which the
 * acceptor opens. `watchdog` does the same for the notices of a busy node (node/watchdog/).
 *
 * A damaged frame, or one that is invalid in the current state, ends the connection with a refusal that says why. Every
 * state can go to `ending` and to `closed`.
 */
import type {Socket} from 'node:net'
import {readInto} from '../../sockets/raw-socket.ts'
import {isEncrypted} from '../tls/tls-acceptor.ts'
import {encodeFrame, FRAME, FrameReader, type FrameType} from './peer-frame.ts'
import {decodeHello, encodeHello, judgeHello, judgeProof, makeProof, type Hello, type Role} from './peer-hello.ts'
import {Outbox} from './peer-outbox.ts'
import {PEER_QUEUE_BYTES_MAX, PEER_REASON_BYTES_MAX} from './limits.ts'
import type {Past} from '../../core/cluster/map/lineage.ts'

/** The time limit from dialling or accepting a connection until its handshake is complete. */
const PEER_HELLO_TIMEOUT_MS = 3_000
/** How long a gracefully closed connection may take to send its queued bytes. */
const PEER_GOODBYE_TIMEOUT_MS = 3_000
/** TCP keepalive starts after this idle time, so that a vanished peer is noticed even if nothing is sent. */
const PEER_KEEPALIVE_MS = 10_000

const REFUSAL_CODES = ['ECONNREFUSED', 'ECONNRESET', 'EPIPE']

/** The read buffer that all open links without TLS share. It is large enough for the packets of one snapshot slice. */
const READ_BUFFER = Buffer.allocUnsafeSlow(256 * 1024)

/** The prefix that marks a refusal's reason as coming from the peer. */
export const TURNED_AWAY = 'it turned us away: '

export type LinkState = 'connecting' | 'greeting' | 'proving' | 'deciding' | 'open' | 'ending' | 'closed'

/** A connection carries the cluster's packets, clients' sessions, or notices that a node is busy. */
export type LinkPurpose = 'cluster' | 'tunnel' | 'watchdog'

/** The frame types that may be received in each state. */
const EXPECTED: Record<LinkState, readonly FrameType[]> = {
  connecting: [],
  greeting: [FRAME.hello, FRAME.refuse],
  proving: [FRAME.tunnel, FRAME.watchdog, FRAME.proof, FRAME.refuse],
  deciding: [FRAME.open, FRAME.duplicate, FRAME.refuse],
  open: [FRAME.packet, FRAME.goodbye, FRAME.refuse],
  ending: [],
  closed: [],
}

/** Counters of the traffic with peers since the process started. */
export interface PeerStats {
  bytesIn: number
  bytesOut: number
  packetsIn: number
  packetsOut: number
  /** The number of peer connections that were opened. */
  connects: number
}

/** The owner of all of a node's links. */
export interface LinkHost {
  readonly secret: string | null
  readonly stats: PeerStats
  hello(): Hello
  /** The feature level that a peer must support. */
  level(): number
  past(): Past
  /** Called on the deciding node once the peer is authenticated. Returns false to close the link as a duplicate. */
  mayOpen(link: Link): boolean
  opened(link: Link): void
  packet(link: Link, bytes: Buffer): void
  /** Called when a link that was open is no longer open. */
  left(link: Link): void
  /** Called when either side has refused the other. */
  refused(link: Link, reason: string): void
  /** Called when an outgoing connection or its TLS handshake has failed. */
  failed(link: Link, error: Error): void
  /** Called when the link's socket has closed. */
  gone(link: Link): void
}

export class Link {
  state: LinkState
  /** The identity that the peer claims. Null until its hello has been accepted. */
  peer: Hello | null = null
  /** True if this node dialled, and a node other than the expected one answered (possibly this node itself). */
  isMisled = false
  /** True if the link was open, and the peer ended it without a goodbye. */
  wasReset = false
  /**
   * True if the connection was refused, or reset before a hello arrived. A TCP proxy reports a closed port by a reset.
   */
  wasRefused = false
  /** The dialling side sets the purpose before the connection is established. */
  purpose: LinkPurpose = 'cluster'
  /** When the link was opened, in monotonic ms. */
  openedAt = 0
  /** The id of the node that was dialled, or null for an incoming connection. */
  readonly expectedId: string | null
  readonly isEncrypted: boolean
  readonly #host: LinkHost
  readonly #socket: Socket
  readonly #outbox: Outbox
  readonly #reader = new FrameReader((type, payload) => this.#take(type, payload))
  #own: Hello | null = null
  #ownHello: Buffer = Buffer.alloc(0)
  #wantedProof: Buffer = Buffer.alloc(0)
  #timer: NodeJS.Timeout | null

  /** With an `expectedId` the socket is an outgoing one that is still connecting. Otherwise it is already connected. */
  constructor(host: LinkHost, socket: Socket, expectedId: string | null) {
    this.#host = host
    this.#socket = socket
    this.expectedId = expectedId
    this.isEncrypted = isEncrypted(socket)
    this.state = 'connecting'
    this.#outbox = new Outbox(socket, (bytes) => {
      host.stats.bytesOut += bytes
    })
    this.#timer = setTimeout(() => this.destroy(), PEER_HELLO_TIMEOUT_MS)
    socket.setNoDelay(true)
    socket.setKeepAlive(true, PEER_KEEPALIVE_MS)
    socket.on('data', (bytes: Buffer) => this.#receive(bytes, bytes.length))
    socket.on('error', (error: NodeJS.ErrnoException) => {
      this.wasRefused ||= this.peer === null && !this.isOver && REFUSAL_CODES.includes(error.code ?? '')
      if (this.state === 'connecting') host.failed(this, error)
      socket.destroy()
    })
    socket.on('end', () => this.#onEnd())
    socket.on('close', () => this.#onClose())
    if (expectedId === null) this.#greet()
    else socket.on(this.isEncrypted ? 'secureConnect' : 'connect', () => this.#greet())
  }

  get isOver(): boolean {
    return this.state === 'ending' || this.state === 'closed'
  }

  /** Bytes that wait to be sent. */
  get queuedBytes(): number {
    return this.#outbox.bytes
  }

  /**
   * Queues a packet. Returns false if the link is not open or its queue is full. With `isCorked`, the caller must call
   * `flush`.
   */
  send(bytes: Buffer, isCorked = false): boolean {
    if (this.state !== 'open' || this.#outbox.bytes + bytes.length > PEER_QUEUE_BYTES_MAX) return false
    this.#outbox.push(FRAME.packet, bytes, isCorked)
    this.#host.stats.packetsOut++
    return true
  }

  /** Sends the queued packets now, instead of at the end of the turn. */
  flush(): void {
    this.#outbox.flush()
  }

  /** Closes the link gracefully: sends the queued packets, then a goodbye. A link that is not open is destroyed. */
  sayGoodbye(): void {
    if (this.state !== 'open') return this.destroy()
    this.#outbox.push(FRAME.goodbye, Buffer.alloc(0))
    this.#outbox.flush()
    this.#leave()
  }

  /** Destroys the link, unless it is already closing gracefully. */
  destroyUnlessEnding(): void {
    if (this.state !== 'ending') this.destroy()
  }

  destroy(): void {
    this.#socket.destroy()
    // Change the state now: the socket emits 'close' only later, and the link must not be used until then.
    this.#become('closed')
  }

  #greet(): void {
    if (this.state !== 'connecting') return
    this.state = 'greeting'
    this.#own = this.#host.hello()
    this.#ownHello = encodeHello(this.#own)
    this.#say(FRAME.hello, this.#ownHello)
  }

  #receive(bytes: Buffer, length: number): true {
    this.#host.stats.bytesIn += length
    if (this.isOver) return true
    const fault = this.#reader.receive(bytes, length)
    if (fault !== null) this.turnAway(`it sent ${fault}`)
    return true
  }

  /** Handles one frame. Returns true to continue reading. */
  #take(type: FrameType, payload: Buffer): boolean {
    if (type === FRAME.packet && this.state === 'open') {
      this.#host.stats.packetsIn++
      this.#host.packet(this, payload)
    } else if (EXPECTED[this.state].includes(type)) this.#takeControl(type, payload)
    else this.turnAway(`it sent a frame of type ${type} out of turn`)
    return !this.isOver
  }

  #takeControl(type: FrameType, payload: Buffer): void {
    if (type === FRAME.hello) this.#onHello(payload)
    else if (type === FRAME.tunnel) this.#onPurpose('tunnel')
    else if (type === FRAME.watchdog) this.#onPurpose('watchdog')
    else if (type === FRAME.proof) this.#onProof(payload)
    else if (type === FRAME.open) this.#onOpen()
    else if (type === FRAME.refuse) this.#onRefuse(payload)
    // The frame is `duplicate` or `goodbye`.
    else this.#leave()
  }

  #onPurpose(purpose: LinkPurpose): void {
    if (this.expectedId === null) this.purpose = purpose
  }

  #onHello(bytes: Buffer): void {
    const hello = decodeHello(bytes)
    if (typeof hello === 'string') return this.turnAway(hello)
    this.isMisled = this.expectedId !== null && this.expectedId !== hello.nodeId
    const reason = judgeHello(this.#own!, hello, this.#host.level(), this.#host.past()) ?? this.#judgeAddress(hello)
    if (reason !== null) return this.turnAway(reason)
    this.peer = hello
    this.state = 'proving'
    const {secret} = this.#host
    const [mine, yours]: [Role, Role] = this.expectedId === null ? ['acceptor', 'dialler'] : ['dialler', 'acceptor']
    this.#wantedProof = makeProof(secret, yours, bytes, this.#ownHello)
    if (this.purpose !== 'cluster') this.#say(FRAME[this.purpose])
    this.#say(FRAME.proof, makeProof(secret, mine, this.#ownHello, bytes))
  }

  #judgeAddress(hello: Hello): string | null {
    if (!this.isMisled) return null
    return `node ${hello.nodeId} answers at the address of node ${this.expectedId}`
  }

  #onProof(proof: Buffer): void {
    const reason = judgeProof(proof, this.#wantedProof)
    if (reason !== null) return this.turnAway(reason)
    this.state = 'deciding'
    if (!this.#decides) return
    if (this.#host.mayOpen(this)) {
      this.#say(FRAME.open)
      this.#becomeOpen()
    } else {
      this.#say(FRAME.duplicate)
      this.#leave()
    }
  }

  /** True if this side decides whether the link opens: the smaller id for a cluster link, otherwise the acceptor. */
  get #decides(): boolean {
    return this.purpose === 'cluster' ? this.#own!.nodeId < this.peer!.nodeId : this.expectedId === null
  }

  #onOpen(): void {
    if (this.#decides) this.turnAway('it opened a connection that was not its to open')
    else this.#becomeOpen()
  }

  #becomeOpen(): void {
    this.#stopTimer()
    this.state = 'open'
    this.openedAt = performance.now()
    this.#reader.takesPackets = true
    if (!this.isEncrypted) readInto(this.#socket, READ_BUFFER, (length, bytes) => this.#receive(bytes, length))
    this.#host.opened(this)
  }

  #onRefuse(payload: Buffer): void {
    // The reason is logged and shown to operators, so strip control characters and invalid UTF-8.
    const reason = payload.toString('utf8', 0, PEER_REASON_BYTES_MAX).replace(/[\p{Cc}\ufffd]/gu, '')
    this.#leave()
    this.#host.refused(this, `${TURNED_AWAY}${reason}`)
  }

  /** Refuses the peer: drops the queued packets, sends the reason, and reports it to the host. */
  turnAway(reason: string): void {
    this.#outbox.discard()
    this.#say(FRAME.refuse, Buffer.from(reason).subarray(0, PEER_REASON_BYTES_MAX))
    this.#leave()
    this.#host.refused(this, reason)
  }

  #say(type: FrameType, payload?: Buffer): void {
    const frame = encodeFrame(type, payload)
    this.#socket.write(frame)
    this.#host.stats.bytesOut += frame.length
  }

  /**
   * Flushes and closes the socket, or destroys it after a timeout. Input is still read and discarded meanwhile, because
   * unread input would make the kernel reset the connection and drop the last bytes sent.
   */
  #leave(): void {
    if (this.state === 'ending' || this.state === 'closed') return
    this.#stopTimer()
    this.#timer = setTimeout(() => this.destroy(), PEER_GOODBYE_TIMEOUT_MS)
    this.#socket.end()
    this.#become('ending')
  }

  #onEnd(): void {
    this.wasReset ||= this.state === 'open'
    this.#leave()
  }

  #onClose(): void {
    this.wasReset ||= this.state === 'open'
    this.#become('closed')
    this.#host.gone(this)
  }

  #become(state: 'ending' | 'closed'): void {
    const wasOpen = this.state === 'open'
    this.state = state
    if (state === 'closed') this.#stopTimer()
    this.#outbox.discard()
    if (wasOpen) this.#host.left(this)
  }

  #stopTimer(): void {
    if (this.#timer) clearTimeout(this.#timer)
    this.#timer = null
  }
}
