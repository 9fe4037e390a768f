/** Lets a scenario send its own requests through a standalone port, and interfere with the tunnel that carries them. */
import {isDeepStrictEqual} from 'node:util'
import {DATABASES_DEFAULT} from '../../../../src/constants.ts'
import {tagBucket} from '../../../../src/base/database-tag.ts'
import {SimSocket} from '../../../../src/verify/sim/standalone/sim-socket.ts'
import {SERVED_MS} from './words.ts'
import type {Loss} from '../../../../src/verify/sim/faults/outages.ts'
import type {Script, Stage, Step} from '../../../../src/verify/sim/stage.ts'
import type {SimLink} from '../../../../src/verify/sim/standalone/sim-link.ts'
import type {StandaloneNode} from '../../../../src/verify/sim/standalone/standalone-node.ts'
import type {Reply, Request} from '../../../../src/verify/workload/types.ts'

export type Lines = readonly (string | Request)[]

/** Long enough for a request to be executed and replicated. */
export const SETTLE_MS = 100

export class Client {
  readonly #stage: Stage
  readonly #socket: SimSocket
  #sentCount = 0
  #readCount = 0

  constructor(stage: Stage, node: StandaloneNode, database: number) {
    const {sim} = stage
    this.#stage = stage
    const owner = {schedule: sim.schedule, waiting: new Set<SimSocket>(), violated: sim.violated.bind(sim)}
    this.#socket = new SimSocket(owner, node, database)
  }

  /** As one pipeline. */
  send(...lines: Lines): void {
    this.#sentCount += lines.length
    for (const line of lines) this.#socket.ask([typeof line === 'string' ? line.split(' ') : line], () => undefined)
  }

  get replyCount(): number {
    return this.#socket.replies.length - this.#readCount
  }

  /** The last reply that has arrived. */
  get last(): Reply {
    return this.#socket.replies.at(-1) as Reply
  }

  /** Waits for all replies, and demands that the last of them are these. An error is given as its message. */
  *expect(...wanted: Reply[]): Script {
    const {replies} = this.#socket
    yield this.#stage.must('the client has its replies', () => replies.length === this.#sentCount, SERVED_MS)
    const all = replies.slice(this.#readCount).map((reply) => (reply instanceof Error ? reply.message : reply))
    const last = all.slice(all.length - wanted.length)
    this.#readCount = replies.length
    if (!isDeepStrictEqual(last, wanted)) this.#stage.sim.violated(`got ${brief(last)} instead of ${brief(wanted)}`)
  }

  *call(line: string | Request, wanted: Reply): Script {
    this.send(line)
    yield* this.expect(wanted)
  }
}

function brief(replies: readonly Reply[]): string {
  return JSON.stringify(replies).slice(0, 200)
}

/** A database with its master and replica, and an entry node that has no copy of it. The leader is none of them. */
export class Route {
  readonly stage: Stage
  readonly bucket: number
  readonly database: number
  readonly master: number
  readonly replica: number
  readonly entry: number
  /** A client of the entry node. */
  readonly client: Client

  /** `database`: the clients' own, if it is not the one in the route's bucket. */
  constructor(stage: Stage, database?: number) {
    const {bucket, source, copies, others} = stage.cast()
    this.stage = stage
    this.bucket = bucket
    this.database = database ?? [...Array(DATABASES_DEFAULT).keys()].findIndex((tag) => tagBucket(tag) === bucket)
    this.master = source
    this.replica = copies[0]!
    this.entry = others[0]!
    this.client = this.connect(this.entry)
  }

  /** Also opens the tunnel. */
  static *open(stage: Stage, setup: Lines = []): Generator<Step, Route, void> {
    const route = new Route(stage)
    route.client.send(...setup, 'SET open 1')
    yield* route.client.expect('OK')
    return route
  }

  node(i: number): StandaloneNode {
    return this.stage.node(i) as StandaloneNode
  }

  connect(i: number, database = this.database): Client {
    return new Client(this.stage, this.node(i), database)
  }

  /** The entry node's end of its tunnel to the first master. */
  get requests(): SimLink {
    return [...this.node(this.entry).links].find(({expectedId}) => expectedId === this.node(this.master).id)!
  }

  /** The first master's end. */
  get replies(): SimLink {
    return this.requests.far
  }

  /** The master executes and replicates these requests, and the entry node never gets the replies. */
  *sendAndLoseReplies(...lines: Lines): Script {
    this.replies.isMute = true
    this.client.send(...lines)
    yield this.stage.wait(SETTLE_MS)
    yield this.stage.until('no job runs', () => !this.node(this.master).engine.parking.hasJobs)
    yield this.stage.wait(SETTLE_MS)
  }

  *failOver(loss: Loss = 'kill'): Script {
    const {stage, bucket, master} = this
    stage.lose(master, loss)
    yield stage.must('another node serves', () => stage.isServedWithout(bucket, [master]), SERVED_MS)
  }

  *moveTo(i: number): Script {
    this.stage.move(this.bucket, i)
    yield this.stage.until('the database has moved', () => this.stage.isServedBy(this.bucket, i))
  }
}
