/** A session without sockets. The test plays the client and the nodes, and moves the time. */
import {BatchHeader} from '../../src/protocol/batch-header.ts'
import {handBackText, type HandBack} from '../../src/protocol/kvbatch.ts'
import {DEFAULT_CLIENT_LIMITS} from '../../src/protocol/client-limits.ts'
import {RecentIds, type GenerationStart, type Place} from '../../src/protocol/message-ids.ts'
import {RetrySessions} from '../../src/protocol/retry-sessions.ts'
import {Clock} from '../../src/proxy/clock.ts'
import {
  newCounts,
  type Channel,
  type ChannelListener,
  type Policy,
  type SessionHost,
  type Task,
} from '../../src/proxy/host.ts'
import {NodeList, type Endpoint} from '../../src/proxy/nodes/node-list.ts'
import {Session} from '../../src/proxy/session/session.ts'
import {COMPLETE, RequestDecoder} from '../../src/resp/request-decoder.ts'
import {encodeCommand} from '../support/raw-connection.ts'
import type {NodeStatus} from '../../src/protocol/proxy-talk.ts'

const STEP_MS = 10

class FakeChannel implements Channel {
  isLocal = true
  backlogBytes = 0
  isPaused = false
  state: 'open' | 'half-closed' | 'closed' = 'open'
  readonly #written: Buffer[] = []

  write(bytes: Buffer, from: number, to: number): void {
    if (this.state !== 'open') throw new Error(`a write to a channel that is ${this.state}`)
    this.#written.push(Buffer.from(bytes.subarray(from, to)))
  }

  give(bytes: Buffer): void {
    this.write(bytes, 0, bytes.length)
  }

  flush(): void {
    // Nothing waits.
  }

  setPaused(isPaused: boolean): void {
    this.isPaused = isPaused
  }

  halfClose(): void {
    this.state = 'half-closed'
  }

  close(): void {
    this.state = 'closed'
  }

  destroy(): void {
    this.state = 'closed'
  }

  take(): Buffer {
    return Buffer.concat(this.#written.splice(0))
  }
}

/** One connection to a node. */
export class FakeNode extends FakeChannel {
  readonly endpoint: Endpoint
  /** The last one that has come. */
  header = new BatchHeader()
  readonly #listener: ChannelListener
  readonly #rig: Rig

  constructor(rig: Rig, endpoint: Endpoint, listener: ChannelListener) {
    super()
    this.#rig = rig
    this.endpoint = endpoint
    this.#listener = listener
  }

  /** The requests since the last call, with `RUN` for a header. */
  got(): string[] {
    const bytes = this.take()
    const decoder = new RequestDecoder()
    const requests: string[] = []
    for (let at = 0; at < bytes.length && decoder.next(bytes, at, bytes.length) === COMPLETE; at = decoder.used) {
      const {argc, off, len} = decoder.request
      const text = off
        .slice(0, argc)
        .map((from, i) => bytes.toString('latin1', from, from + len[i]!))
        .join(' ')
      const isHeader = text.startsWith('KVBATCH RUN')
      if (isHeader) (this.header = new BatchHeader()).read(bytes, off[2]!, len[2]!)
      requests.push(isHeader ? 'RUN' : text)
    }
    return requests
  }

  /** Each is one or more lines of RESP, with `|` between them. */
  say(...replies: string[]): void {
    this.sayBytes(Buffer.from(replies.map((reply) => `${reply.replaceAll('|', '\r\n')}\r\n`).join(''), 'latin1'))
    this.#rig.turn()
  }

  /** The turn goes on. */
  sayBytes(bytes: Buffer): void {
    this.#listener.receive(bytes, bytes.length, this)
    bytes.fill(0)
  }

  /** Answers a handshake, and returns the requests that it had beside KVBATCH HELLO and ATTACH. */
  greet(hello = '+on 7 error', entry = '+open'): string[] {
    const requests = this.got()
    const ownReply = (request: string): string | null =>
      /^KVBATCH (HELLO|STATUS)/.test(request) ? hello : request.startsWith('KVBATCH ATTACH') ? entry : null
    this.say(...requests.map((request) => ownReply(request) ?? '+OK'))
    return requests.filter((request) => ownReply(request) === null)
  }

  handBack(count: number, handBack: Pick<HandBack, 'reason'> & Partial<HandBack>): void {
    const reply = `-${handBackText(this.header.session, {stamp: 7, tag: this.header.tag, ...handBack})}`
    this.say(...new Array<string>(count).fill(reply))
  }

  die(): void {
    this.#listener.closed(this, null)
    this.#rig.turn()
  }
}

export class Rig implements SessionHost {
  readonly clock = new Clock(0)
  readonly counts = newCounts()
  readonly retrySessions = new RetrySessions('0123456789abcdef', 'outside')
  readonly nodes = new NodeList([])
  readonly policy: Policy
  readonly warnings: string[] = []
  readonly log = {
    debug: () => undefined,
    info: () => undefined,
    warn: (_fields: object, message: string) => void this.warnings.push(message),
    error: () => undefined,
  }
  readonly client = new FakeChannel()
  readonly session: Session
  readonly links: FakeNode[] = []
  readonly seenMessages = new RecentIds<Place[]>()
  readonly generationStarts = new RecentIds<GenerationStart[]>()
  #tokens = 0
  #soon: Task[] = []
  readonly #later = new Set<Task>()

  /** There are three nodes, on ports 1 to 3. The first is master of database 0, and the second of database 1. */
  constructor({isLocal = true, ...policy}: Partial<Policy> & {isLocal?: boolean} = {}) {
    this.policy = {
      onUnknownOutcome: null,
      onMessageGap: 'resubscribe',
      allowsOpen: false,
      hasCertificate: false,
      ...policy,
    }
    this.nodes.update([1, 2, 3].map((port) => ({address: {host: 'kv', port}, state: 'up', databases: [port - 1]})))
    this.setHealth('answers')
    this.client.isLocal = isLocal
    this.session = new Session(this, this.client)
  }

  /**
   * A rig whose client has sent PING and got its reply. Its nodes have not been probed yet, so it expects no notices.
   */
  static connected(policy: Partial<Policy> = {}, hello?: string): Rig {
    return new Rig(policy).#ping(hello)
  }

  /** The same with nodes that know KVBATCH ATTACH. */
  static attached(policy: Partial<Policy> = {}): Rig {
    const rig = new Rig(policy)
    rig.setStatus({})
    return rig.#ping()
  }

  #ping(hello?: string): this {
    this.send('PING')
    this.node.greet(hello)
    this.node.got()
    this.node.say('+PONG')
    this.read()
    return this
  }

  setStatus(status: Partial<NodeStatus>): void {
    for (const endpoint of this.nodes.endpoints.values())
      endpoint.status = {
        patienceMs: 5_000,
        hasNotices: true,
        missesMaster: false,
        limits: DEFAULT_CLIENT_LIMITS,
        ...status,
      }
  }

  /** The newest connection. */
  get node(): FakeNode {
    return this.links.at(-1)!
  }

  get isClosed(): boolean {
    return this.client.state === 'closed'
  }

  setHealth(health: Endpoint['health']): void {
    for (const endpoint of this.nodes.endpoints.values()) endpoint.health = health
  }

  send(...requests: string[]): void {
    this.sendBytes(Buffer.concat(requests.map((request) => encodeCommand(request.split(' ')))))
  }

  sendBytes(bytes: Buffer): void {
    this.session.receive(bytes, bytes.length)
    bytes.fill(0)
    this.turn()
  }

  /** What the client has got since the last call, with `|` between the lines. */
  read(): string {
    return this.client.take().toString('latin1').replaceAll('\r\n', '|').replace(/\|$/, '')
  }

  /** The client sends the request, the node answers, and both forget it. */
  exchange(request: string, reply = '+OK'): void {
    this.send(request)
    this.node.got()
    this.node.say(reply)
    this.read()
  }

  turn(): void {
    while (this.#soon.length > 0) for (const task of this.#soon.splice(0)) task.advance()
  }

  pass(ms: number): void {
    for (let left = ms; left > 0; left -= STEP_MS) this.jump(STEP_MS)
  }

  /** One tick after so long. */
  jump(ms: number): void {
    this.clock.set(this.clock.realMs + ms)
    this.#soon.push(...this.#later)
    this.#later.clear()
    this.session.tick()
    this.turn()
  }

  connect(endpoint: Endpoint, listener: ChannelListener): Channel {
    this.links.push(new FakeNode(this, endpoint, listener))
    return this.node
  }

  tunnelTo(): null {
    return null
  }

  newToken(): string {
    return `t${++this.#tokens}`
  }

  soon(task: Task): void {
    this.#soon.push(task)
  }

  afterReads(task: Task): void {
    this.#soon.push(task)
  }

  later(task: Task): void {
    this.#later.add(task)
  }

  forget(): void {
    this.#soon = []
  }
}
