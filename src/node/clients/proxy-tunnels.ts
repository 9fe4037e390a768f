/**
 * The tunnels that `kv proxy` has opened to this node (protocol/proxy-talk.ts). A stream is either a client, which the
 * node treats like one with a socket of its own, or a lane (core/routing/master/proxy-lane.ts).
 *
 * A tunnel does not count as a client, so CLIENT KILL and `timeout` leave it alone. The node answers the proxy's
 * heartbeats but never times out on them, because a proxy that was frozen must find its clients still connected.
 */
import {isSurelyPermitted} from '../../core/execution/admission/guard.ts'
import {parseOpening} from '../../protocol/proxy-talk.ts'
import {requestOf} from '../../resp/request.ts'
import {TUNNEL_HEARTBEAT_MS} from '../../tunnel/limits.ts'
import {TUNNEL_WINDOW_BYTES, Tunnel, type Line} from '../../tunnel/tunnel.ts'
import {NODE_LOOP} from '../runtime/event-loop.ts'
import {SocketTransport, type Receiver, type Transport} from './transport.ts'
import type {Session} from '../../core/execution/session/session.ts'
import type {Dispatcher} from '../../core/routing/dispatcher.ts'
import type {Stream} from '../../tunnel/stream.ts'
import type {Connection, ConnectionPool} from './connection.ts'

/** A proxy that obeys the flow-control window never has this much unread data. Above it the tunnel is closed. */
const UNREAD_BYTES_MAX = 64 * TUNNEL_WINDOW_BYTES
const TUNNEL_REQUEST = requestOf('KVBATCH', 'TUNNEL')

export interface TunnelServer extends ConnectionPool {
  readonly forwarding: Dispatcher
  /**
   * Counts a new client. Returns the error reply that rejects it, or null to accept it. A null `host` is exempt from
   * protected mode.
   */
  refusalOf(host: string | null, address: string): string | null
  addClient(session: Session, transport: Transport): Connection
}

export class ProxyTunnels {
  /** False once the standalone port has closed. New lanes are still accepted then. */
  takesClients = true
  readonly #server: TunnelServer
  readonly #open = new Map<Tunnel, Transport>()
  /** How to close the tunnels once they are empty. Null while the node is not stopping. */
  #closing: 'end' | 'destroy' | null = null

  constructor(server: TunnelServer) {
    this.#server = server
  }

  /** The number of closing tunnels that only wait for their proxy to read the last bytes. */
  get endingCount(): number {
    return this.#closing === null ? 0 : [...this.#open.keys()].filter(({streamCount}) => streamCount === 0).length
  }

  /**
   * Turns the session's connection into a tunnel. Returns false if the session has no socket of its own, is already a
   * tunnel, or the node is stopping.
   */
  open(outer: Session): boolean {
    const connection = this.#server.find(outer)
    const transport = connection?.transport
    if (!connection || !(transport instanceof SocketTransport) || this.#closing !== null) return false
    const line: Line = {
      send: (packet) => {
        if (transport.socket.writable) transport.send(packet)
        if (transport.unreadBytes > UNREAD_BYTES_MAX) transport.destroy()
        if (this.#closing !== null) setImmediate(() => this.#closeEmpty())
      },
      destroy: () => transport.destroy(),
    }
    const host = transport.socket.remoteAddress ?? '127.0.0.1'
    const tunnel = new Tunnel(NODE_LOOP, line, (stream, opening) => this.#accept(stream, opening, outer, host))
    this.#open.set(tunnel, transport)
    this.#server.closed(connection)
    transport.receiver = this.#receiverOf(tunnel, connection)
    return true
  }

  /**
   * Closes each tunnel when its last stream has closed. With `isNow`, it does not wait for the proxy to read the rest.
   */
  close(isNow: boolean): void {
    this.#closing = isNow ? 'destroy' : 'end'
    setImmediate(() => this.#closeEmpty())
  }

  #closeEmpty(): void {
    for (const [{streamCount}, transport] of this.#open) if (streamCount === 0) transport[this.#closing!]()
  }

  #receiverOf(tunnel: Tunnel, connection: Connection): Receiver {
    let answeredAt = 0
    const onClose = (): void => {
      this.#open.delete(tunnel)
      tunnel.destroy()
      connection.onClose()
    }
    const receive = (bytes: Buffer, length: number): true => {
      const now = performance.now()
      tunnel.receiveBytes(bytes, length)
      if (now - answeredAt < TUNNEL_HEARTBEAT_MS / 2) return true
      answeredAt = now
      if (this.#isPermitted(connection.session)) tunnel.giveCredit()
      else connection.transport.destroy()
      return true
    }
    return {receive, endWhenAnswered: onClose, onClose}
  }

  /** False once the proxy's user could no longer open a tunnel. */
  #isPermitted(outer: Session): boolean {
    const {engine} = this.#server
    return isSurelyPermitted(engine, outer, engine.table.resolve(TUNNEL_REQUEST)!, TUNNEL_REQUEST)
  }

  #accept(stream: Stream, text: string, outer: Session, host: string): void {
    const server = this.#server
    const opening = this.#closing === null ? parseOpening(text) : null
    if (opening === null || !(opening.lane || this.takesClients)) return turnAway(stream, '')
    const address = opening.address.lastIndexOf(':') === 0 ? host + opening.address : opening.address
    if (opening.lane) return server.forwarding.acceptLane(stream, address, opening.lane)
    const refusal = server.refusalOf(host, address)
    if (refusal !== null) return turnAway(stream, refusal)
    const session = server.newSession(address, outer.localAddress, 0)
    session.isOfTlsPort = outer.isOfTlsPort
    session.isOfReplicaPort = outer.isOfReplicaPort
    const connection = server.addClient(session, stream)
    stream.reader = {
      data: (bytes, from, to) => connection.receiveForwarded(bytes, from, to) || stream.pause(),
      ended: () => connection.endWhenAnswered(),
      closed: () => connection.onClose(),
    }
  }
}

function turnAway(stream: Stream, words: string): void {
  stream.reader = {data: () => undefined, closed: () => undefined}
  stream.send(Buffer.from(words))
  stream.end()
}
