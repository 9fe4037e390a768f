/**
 * A sender outside the cluster for scenarios. It does step by step what `kv proxy` does, so that a script can interfere
 * between its attempts.
 */
import {isDeepStrictEqual} from 'node:util'
import {SentBatch} from '../../../../src/client/routing/sent-batch.ts'
import type {AttemptFlags} from '../../../../src/protocol/batch-state.ts'
import {HELLO_REQUEST, parseHello, type HandBack} from '../../../../src/protocol/kvbatch.ts'
import {RetrySessions} from '../../../../src/protocol/retry-sessions.ts'
import {encode, parseReplies} from '../../../../src/verify/sim/sim-client.ts'
import {SERVED_MS} from './words.ts'
import type {Script} from '../../../../src/verify/sim/stage.ts'
import type {Outlet, SimConnection} from '../../../../src/verify/sim/standalone/sim-connection.ts'
import type {StandaloneNode} from '../../../../src/verify/sim/standalone/standalone-node.ts'
import type {Reply, Request} from '../../../../src/verify/workload/types.ts'
import type {Lines, Route} from './route.ts'

const RETRY_MS = 20

export class Line implements Outlet {
  isDestroyed = false
  readonly replies: Reply[] = []
  readonly #node: StandaloneNode
  readonly #connection: SimConnection

  constructor(node: StandaloneNode, database: number) {
    this.#node = node
    this.#connection = node.accept(database, this)
  }

  write(bytes: Buffer): void {
    this.#node.turn(() => this.#connection.receiveForwarded(bytes, 0, bytes.length))
  }

  send(bytes: Buffer): void {
    if (!this.isDestroyed && bytes.length > 0) this.replies.push(...parseReplies(bytes.toString('latin1')))
  }

  end(): void {
    this.destroy()
  }

  destroy(): void {
    if (this.isDestroyed) return
    this.isDestroyed = true
    this.#node.turn(() => this.#connection.onClose())
  }
}

export class Sender {
  line!: Line
  /** The reasons for which attempts were handed back. */
  readonly reasons: string[] = []
  flags: AttemptFlags = {}
  readonly #route: Route
  readonly #batch = new SentBatch(new RetrySessions('0123456789abcdef', 'outside'))
  #stamp = 0
  #tag: number
  /** The unanswered requests, and for a transaction those before its EXEC. */
  #requests: Buffer[] = []
  #queued: Buffer[] = []
  #isBlocking = false
  readonly #replies: Reply[] = []

  constructor(route: Route) {
    this.#route = route
    this.#tag = route.database
  }

  /** If an attempt is under way, it counts as lost. The node does not learn that. */
  *connect(i: number): Script {
    if (this.#batch.count > 0) {
      this.#batch.lost()
      if (this.flags.isWatchLost === false) this.flags = {...this.flags, isWatchLost: true}
    }
    const line = (this.line = new Line(this.#route.node(i), this.#route.database))
    line.write(HELLO_REQUEST)
    yield this.#route.stage.until('the node has said hello', () => line.replies.length === 1)
    this.#stamp = parseHello(line.replies.pop() as string).stamp
  }

  /** Takes the requests of the next batch. */
  take(lines: Lines): void {
    const requests = lines.map((line): Request => (typeof line === 'string' ? line.split(' ') : line))
    this.#isBlocking = /^(BL|XREAD)/.test(requests[0]![0]!)
    this.#requests = requests.map(encode)
    this.#queued = requests[0]![0] === 'MULTI' ? this.#requests.splice(0, lines.length - 1) : []
  }

  /** The bytes of the next attempt. */
  attempt(): Buffer {
    const batch = this.#batch
    const count = this.#requests.length
    const content = {count, writeCount: count, stamp: this.#stamp, tag: this.#tag, isBlocking: this.#isBlocking}
    const {now} = this.#route.stage
    if (batch.doubtCount === 0) batch.begin(content, now)
    return Buffer.concat([...this.#queued, batch.header(now, this.flags), ...this.#requests])
  }

  send(...lines: Lines): void {
    if (lines.length > 0) this.take(lines)
    this.line.write(this.attempt())
  }

  /**
   * Reads the replies to the attempt under way, and sends further ones until all requests are answered. The last
   * replies must be these.
   */
  *expect(...wanted: Reply[]): Script {
    const {stage} = this.#route
    const deadline = stage.sim.schedule.now + SERVED_MS
    for (;;) {
      yield* this.readAttempt()
      if (this.#requests.length === 0 || stage.sim.schedule.now > deadline) break
      yield stage.wait(RETRY_MS)
      this.send()
    }
    const last = this.#replies.splice(0).slice(-wanted.length)
    if (!isDeepStrictEqual(last, wanted)) stage.sim.violated(`got ${JSON.stringify(last).slice(0, 200)}`)
  }

  get isAnswered(): boolean {
    return this.line.replies.length === this.#queued.length + this.#requests.length
  }

  *readAttempt(): Script {
    yield this.#route.stage.must('the attempt has its replies', () => this.isAnswered, SERVED_MS)
    this.#read(this.line.replies.splice(0).slice(this.#queued.length))
  }

  #read(replies: readonly Reply[]): void {
    const handBacks = replies.map((reply) => (reply instanceof Error ? this.#batch.handBackIn(reply.message) : null))
    const count = handBacks.filter((handBack) => handBack === null).length
    if (handBacks.slice(0, count).some(Boolean)) this.#route.stage.sim.violated('a reply follows a hand-back')
    this.#replies.push(...replies.slice(0, count).map((reply) => (reply instanceof Error ? reply.message : reply)))
    this.#requests.splice(0, count)
    this.#batch.answered(count)
    if (count < replies.length) this.#handedBack(handBacks[count]!)
  }

  #handedBack(handBack: HandBack): void {
    this.reasons.push(handBack.reason)
    this.#batch.handedBack(handBack)
    this.#stamp = handBack.stamp
    this.#tag = handBack.tag
    if (handBack.rephrased) this.#requests[0] = handBack.rephrased
    if (this.flags.isWatchLost === false) this.flags = {...this.flags, isWatchLost: true}
  }
}
