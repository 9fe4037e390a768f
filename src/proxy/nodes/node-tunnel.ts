/** The proxy's tunnel to one node: one connection for the streams of all clients (protocol/proxy-talk.ts). */
import {ReplyDecoder} from '../../client/protocol/decoder.ts'
import {isError, type Reply} from '../../client/protocol/reply.ts'
import {TUNNEL_HEARTBEAT_MS} from '../../tunnel/limits.ts'
import {Tunnel} from '../../tunnel/tunnel.ts'
import {CONNECT_MS} from '../limits.ts'
import {StreamChannel} from './stream-channel.ts'
import {encodeRequest} from '../../resp/request-encoder.ts'
import type {Opening} from '../../protocol/proxy-talk.ts'
import type {Stream} from '../../tunnel/stream.ts'
import type {Channel, ChannelListener, NodeHost} from '../host.ts'
import type {Endpoint} from './node-list.ts'

export class NodeTunnel implements ChannelListener {
  isOver = false
  readonly #host: NodeHost
  readonly #endpoint: Endpoint
  readonly #channel: Channel
  readonly #decoder = new ReplyDecoder({onReply: (reply) => this.#take(reply), onPush: () => undefined})
  readonly #refused: (error: string) => void
  /** The tunnel, or null during the handshake. */
  #tunnel: Tunnel | null = null
  #awaitedCount: number
  /** When the tunnel was dialled or last sent a heartbeat, by the clock's `nowMs`. */
  #beatAtMs: number

  /** `login` has the arguments of AUTH, or is null if the proxy has no login. */
  constructor(host: NodeHost, endpoint: Endpoint, login: readonly string[] | null, refused: (error: string) => void) {
    const requests = [...(login === null ? [] : [['AUTH', ...login]]), ['KVBATCH', 'TUNNEL']]
    this.#host = host
    this.#endpoint = endpoint
    this.#refused = refused
    this.#beatAtMs = host.clock.nowMs
    this.#awaitedCount = requests.length
    this.#channel = host.connect(endpoint, this)
    this.#channel.give(Buffer.concat(requests.map((words) => encodeRequest(words))))
  }

  /** True if new streams and batches should take this tunnel. */
  get isUsable(): boolean {
    return this.#tunnel !== null && !this.isOver && !this.#tunnel.isSilent
  }

  openStream(opening: Opening): Stream {
    return this.#tunnel!.open(JSON.stringify(opening))
  }

  /** Opens a client's connection to the node. */
  connect(address: string, listener: ChannelListener): Channel {
    return new StreamChannel(this.openStream({address}), listener, this.#channel.isLocal)
  }

  /**
   * Sends heartbeats. The tunnel can time out only while the probe gets answers from the node. Otherwise the sessions
   * decide how long to wait for that node.
   */
  tick(): void {
    const {nowMs} = this.#host.clock
    const tunnel = this.#tunnel
    if (nowMs - this.#beatAtMs < (tunnel === null ? CONNECT_MS : TUNNEL_HEARTBEAT_MS)) return
    this.#beatAtMs = nowMs
    if (tunnel !== null && this.#endpoint.health === 'answers') tunnel.beat()
    else if (tunnel === null || tunnel.streamCount === 0) this.closed()
  }

  receive(bytes: Buffer, length: number): void {
    if (this.#tunnel !== null) return this.#tunnel.receiveBytes(bytes, length)
    try {
      this.#decoder.write(bytes.subarray(0, length))
    } catch {
      this.closed()
    }
  }

  ended(): void {
    this.closed()
  }

  closed(): void {
    if (this.isOver) return
    this.isOver = true
    this.#channel.destroy()
    this.#tunnel?.lineEnded()
  }

  #take(reply: Reply): void {
    if (--this.#awaitedCount > 0) return
    if (isError(reply)) {
      this.#refused(reply.text)
      return this.closed()
    }
    // The tunnel sends when all sockets of the turn are read, so that the clients share one write.
    const afterReads = (advance: () => void): void => this.#host.afterReads({advance})
    const send = (packet: Buffer): void => {
      this.#channel.write(packet, 0, packet.length)
    }
    this.#tunnel = new Tunnel({afterInput: afterReads, afterReads}, {send, destroy: () => this.closed()})
  }
}
