/**
 * The proxy's own connection to one port. It finds out what kind of port that is, and then polls with KVBATCH STATUS,
 * which needs no login. So a node that hangs is noticed without a timeout on clients' requests, which may legitimately
 * take long.
 */
import {ReplyDecoder} from '../../client/protocol/decoder.ts'
import {isError, replyText, type Reply} from '../../client/protocol/reply.ts'
import {parseHello, type Hello} from '../../protocol/kvbatch.ts'
import {parseStatus} from '../../protocol/proxy-talk.ts'
import {encodeRequest} from '../../resp/request-encoder.ts'
import type {Channel, ChannelListener, NodeHost} from '../host.ts'
import type {Endpoint} from './node-list.ts'

/**
 * A node counts as silent after this time without a reply. That is longer than the cluster's failure timeout, because
 * only the cluster can tell a busy node from a hung one.
 */
const SILENT_MS = 1_500
/**
 * A silent connection is replaced after this time, because its packets may be lost permanently, or a service name may
 * now lead to another node.
 */
const REPLACE_MS = 3_000
const REDIAL_MS = 200
const NOT_KV = 'it is no node of kv 0.9 or newer'

export interface ProbeOwner {
  /** The arguments of AUTH, or null if the proxy has no login. */
  readonly login: readonly string[] | null
  loginFailed(error: string): void
  heard(probe: Probe, hello: Hello): void
  healthChanged(endpoint: Endpoint, before: Endpoint['health']): void
}

export class Probe implements ChannelListener {
  readonly endpoint: Endpoint
  /** False once the node has denied KVBATCH NODES on this connection. */
  mayList = true
  readonly #host: NodeHost
  readonly #owner: ProbeOwner
  #channel: Channel | null = null
  #decoder: ReplyDecoder | null = null
  #awaited: ((reply: Reply) => void)[] = []
  /** When the probe last dialled, sent a request or received bytes. */
  #activeAtMs = -Infinity
  #isClusterPort = false

  constructor(host: NodeHost, owner: ProbeOwner, endpoint: Endpoint) {
    this.#host = host
    this.#owner = owner
    this.endpoint = endpoint
  }

  get isWaiting(): boolean {
    return this.#awaited.length > 0
  }

  tick(intervalMs: number): void {
    const quietMs = this.#host.clock.nowMs - this.#activeAtMs
    if (this.#channel === null) {
      if (quietMs >= Math.max(REDIAL_MS, intervalMs)) this.#dial()
    } else if (!this.isWaiting) {
      if (quietMs >= intervalMs) this.#greet()
    } else if (quietMs >= REPLACE_MS) this.#dial()
    else if (quietMs >= SILENT_MS) this.#become('silent', 'it does not answer')
  }

  ask(args: readonly string[], then: (reply: Reply) => void): void {
    if (!this.isWaiting) this.#activeAtMs = this.#host.clock.nowMs
    this.#awaited.push(then)
    const request = encodeRequest(args)
    this.#channel!.write(request, 0, request.length)
  }

  close(): void {
    this.#channel?.destroy()
    this.#channel = null
    this.#awaited = []
  }

  receive(bytes: Buffer, length: number): void {
    this.#activeAtMs = this.#host.clock.nowMs
    try {
      this.#decoder!.write(bytes.subarray(0, length))
    } catch {
      this.#fail('it does not speak the Redis protocol')
    }
  }

  ended(): void {
    this.#lost('it closed the connection')
  }

  closed(_channel: Channel, error: Error | null): void {
    this.#lost(error?.message ?? 'it closed the connection')
  }

  /**
   * Handles a closed connection. A node that was answering is redialled at once: it may only have closed an idle one.
   */
  #lost(why: string): void {
    const {health, problem} = this.endpoint
    // Keep an error that arrived just before the close, because it explains more than the close does.
    this.#fail(health === 'refuses' && !this.isWaiting ? problem : why)
    if (health === 'answers') this.#dial()
  }

  #fail(why: string): void {
    this.close()
    this.#become('refuses', why)
  }

  #dial(): void {
    this.close()
    this.#channel = this.#host.connect(this.endpoint, this)
    this.#decoder = new ReplyDecoder({onReply: (reply) => this.#take(reply), onPush: () => undefined})
    this.mayList = true
    this.#isClusterPort = false
    const {login} = this.#owner
    // After STATUS the node does not count this connection's requests as those of a client.
    if (login !== null || this.endpoint.nodeCount === 0) this.ask(['KVBATCH', 'STATUS'], () => undefined)
    if (login !== null) this.ask(['AUTH', ...login], (reply) => isError(reply) && this.#owner.loginFailed(reply.text))
    // Detect the kind of port: a standalone port answers every user with an error that it has no cluster support.
    if (this.endpoint.nodeCount === 0)
      this.ask(['CLUSTER', 'MYID'], (reply) => (this.#isClusterPort = !isError(reply) || /^NOPERM/.test(reply.text)))
    this.#greet()
  }

  #take(reply: Reply): void {
    if (isError(reply) && turnsAway(reply.text)) return this.#fail(reply.text)
    this.#awaited.shift()?.(reply)
  }

  #greet(): void {
    this.ask(['KVBATCH', 'STATUS'], (reply) => this.#greeted(reply))
  }

  #greeted(reply: Reply): void {
    if (isError(reply)) return this.#become('refuses', reply.text.startsWith('LOADING') ? reply.text : NOT_KV)
    const text = replyText(reply) ?? ''
    this.endpoint.status = parseStatus(text)
    this.#become(this.#isClusterPort ? 'clusterPort' : 'answers', '')
    this.#owner.heard(this, parseHello(text))
  }

  #become(health: Endpoint['health'], problem: string): void {
    const {endpoint} = this
    const before = endpoint.health
    endpoint.health = health
    endpoint.problem = problem
    if (health !== before) this.#owner.healthChanged(endpoint, before)
  }
}

/** True for an error with which a node refuses a whole connection. */
export function turnsAway(error: string): boolean {
  return /^(DENIED|ERR max number of clients|ERR this port)/.test(error)
}
