/**
 * The real sessions of `kv proxy`, in front of a simulated cluster. It has no probes and no tunnels: it reads the
 * nodes' state from the simulation, about as often as a probe would ask.
 */
import {statusOf} from '../../../src/core/commands/internal/proxy-commands.ts'
import {RecentIds, type GenerationStart, type Place} from '../../../src/protocol/message-ids.ts'
import {RetrySessions} from '../../../src/protocol/retry-sessions.ts'
import {Clock} from '../../../src/proxy/clock.ts'
import {newCounts, type Channel, type ChannelListener, type SessionHost, type Task} from '../../../src/proxy/host.ts'
import {NodeList, type Endpoint} from '../../../src/proxy/nodes/node-list.ts'
import {Session} from '../../../src/proxy/session/session.ts'
import {encode, parseReplies} from '../../../src/verify/sim/sim-client.ts'
import {SILENT_LOG} from '../../../src/node/log.ts'
import type {Stage} from '../../../src/verify/sim/stage.ts'
import type {StandaloneNode} from '../../../src/verify/sim/standalone/standalone-node.ts'
import type {Reply, Request} from '../../../src/verify/workload/types.ts'

const PROBE_MS = 100
const RETRY_MS = 2
const NETWORK_MS = 0.2

abstract class SimChannel implements Channel {
  readonly isLocal = true
  readonly backlogBytes = 0
  isClosed = false

  abstract give(bytes: Buffer): void

  write(bytes: Buffer, from: number, to: number): void {
    this.give(Buffer.from(bytes.subarray(from, to)))
  }

  flush(): void {}

  setPaused(): void {}

  /** The other end does not notice, as if it had answered just before. */
  halfClose(): void {}

  close(): void {
    this.destroy()
  }

  destroy(): void {
    this.isClosed = true
  }
}

/** An application's connection to the proxy. */
export class ProxyClient extends SimChannel {
  /** Replies and messages, in the order of their arrival. An error is given as its text. */
  readonly replies: Reply[] = []
  readonly session: Session

  constructor(proxy: SimProxy) {
    super()
    this.session = new Session(proxy, this)
  }

  give(bytes: Buffer): void {
    for (const reply of parseReplies(bytes.toString('latin1')))
      this.replies.push(reply instanceof Error ? reply.message : reply)
  }

  send(...requests: readonly (string | Request)[]): void {
    const bytes = Buffer.concat(requests.map((one) => encode(typeof one === 'string' ? one.split(' ') : one)))
    this.session.receive(bytes, bytes.length)
  }
}

/** The proxy's connection to a node. Bytes that are on their way when the node dies are lost. */
class NodeChannel extends SimChannel {
  readonly #toNode: (bytes: Buffer | null) => void

  constructor({sim}: Stage, node: StandaloneNode, listener: ChannelListener) {
    super()
    const later = (run: () => void): void => sim.schedule.after(NETWORK_MS, run)
    const end = (): void => {
      outlet.isDestroyed = true
      later(() => void (this.isClosed || listener.closed(this, null)))
    }
    const send = (bytes: Buffer): void =>
      later(() => void (this.isClosed || node.isDead || listener.receive(bytes, bytes.length, this)))
    const outlet = {isDestroyed: false, send, end, destroy: end}
    const connection = node.isOpen ? node.accept(0, outlet) : null
    if (connection === null) end()
    this.#toNode = (bytes) => {
      const run = (): void => (bytes ? connection?.receiveForwarded(bytes, 0, bytes.length) : connection?.onClose())
      later(() => node.turn(run))
    }
  }

  give(bytes: Buffer): void {
    this.#toNode(bytes)
  }

  override destroy(): void {
    if (!this.isClosed) this.#toNode(null)
    super.destroy()
  }
}

export class SimProxy implements SessionHost {
  readonly clock: Clock
  readonly counts = newCounts()
  readonly retrySessions = new RetrySessions('0123456789abcdef', 'outside')
  readonly nodes = new NodeList([])
  readonly policy = {onUnknownOutcome: null, onMessageGap: 'close', allowsOpen: false, hasCertificate: false} as const
  readonly log = SILENT_LOG
  readonly seenMessages = new RecentIds<Place[]>()
  readonly generationStarts = new RecentIds<GenerationStart[]>()
  readonly #stage: Stage
  readonly #sessions = new Set<Session>()
  #tokenCount = 0

  constructor(stage: Stage) {
    this.#stage = stage
    this.clock = new Clock(stage.now)
    this.#tick()
  }

  /** Connects a client, and sends these requests. Clients take turns among the nodes, as no database has a master. */
  client(...requests: readonly string[]): ProxyClient {
    const client = new ProxyClient(this)
    this.#sessions.add(client.session)
    client.send(...requests)
    return client
  }

  #tick(): void {
    const stage = this.#stage
    const stateOf = (i: number): 'up' | 'down' => (stage.member(i)?.isDown === false ? 'up' : 'down')
    if (stage.sim.running().length > 0)
      this.nodes.update(
        stage.sim.ids.map((_, i) => ({address: {host: 'kv', port: i}, state: stateOf(i), databases: []})),
      )
    for (const endpoint of this.nodes.endpoints.values()) {
      const node = stage.node(endpoint.address.port)
      endpoint.health = node.isOpen ? 'answers' : 'refuses'
      if (node.isOpen && !node.isPaused) endpoint.status = statusOf(node.engine)
    }
    this.clock.set(stage.now)
    for (const session of this.#sessions) session.tick()
    stage.sim.schedule.after(PROBE_MS, () => this.#tick())
  }

  connect({address}: Endpoint, listener: ChannelListener): Channel {
    return new NodeChannel(this.#stage, this.#stage.node(address.port) as StandaloneNode, listener)
  }

  tunnelTo(): null {
    return null
  }

  newToken(): string {
    return String(++this.#tokenCount).padStart(16, '0')
  }

  soon(task: Task, ms = 0): void {
    this.#stage.sim.schedule.after(ms, () => {
      this.clock.set(this.#stage.now)
      task.advance()
    })
  }

  afterReads(task: Task): void {
    this.soon(task)
  }

  later(task: Task): void {
    this.soon(task, RETRY_MS)
  }

  forget(task: Task): void {
    this.#sessions.delete(task as Session)
  }
}
