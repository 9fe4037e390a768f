/**
 * An application that uses the standalone ports of arbitrary nodes. As in ioredis, its operations share a few connections, so that they form pipelines, and
 * one that blocks or watches has its own. Nothing is ever retried.
 */
import {ERR_OUTCOME_UNKNOWN} from '../../../core/execution/forwarding/forwarding.ts'
import {databaseOf, withoutTags} from '../../workload/databases.ts'
import {NETWORK_MS, TIMEOUT_MS, encode, parseReplies} from '../sim-client.ts'
import {StandaloneNode} from './standalone-node.ts'
import type {Prng} from '../../../base/prng.ts'
import type {Finish, Leave, Next, Reply, Request, WorkClient} from '../../workload/types.ts'
import type {SimNode} from '../sim-node.ts'
import type {Schedule} from '../world/schedule.ts'
import type {Outlet, SimConnection} from './sim-connection.ts'

/** Shared connections to each database. */
const SHARED = 2
/** One time in so many an operation replaces its shared connection, or is pipelined behind a read. */
const RECONNECTS = 50
const FOLLOWS_READ = 4
const UNBLOCK_PAUSE_MS = 20

export class StandaloneClient implements WorkClient {
  readonly #schedule: Schedule
  readonly #random: Prng
  readonly #nodes: () => readonly SimNode[]
  readonly #shared = new Map<number, Socket>()
  /** Those that wait for replies, also after their operations have timed out. */
  readonly waiting = new Set<Socket>()

  constructor(schedule: Schedule, random: Prng, nodes: () => readonly SimNode[]) {
    this.#schedule = schedule
    this.#random = random
    this.#nodes = nodes
  }

  send(key: string, requests: readonly Request[], then: Finish): void {
    const blocks = /^B[LRZ]/.test(requests[0]![0]!) || requests[0]!.includes('BLOCK')
    const socket = blocks ? this.#connect(key) : this.#share(key)
    if (!socket) return then('failed', [])
    if (this.#random.below(FOLLOWS_READ) === 0) socket.ask([['EXISTS', key]], () => undefined)
    socket.ask(requests, then)
    if (blocks) socket.retire()
  }

  sendTwice(key: string, first: readonly Request[], next: Next, then: Finish): void {
    const socket = this.#connect(key)
    if (!socket) return then('failed', [])
    socket.ask(first, (outcome, replies, node) => {
      const second = outcome === 'ok' ? next(replies) : null
      if (second) socket.ask(second, then)
      else then(outcome, replies, node)
      socket.retire()
    })
  }

  /** No reply says when a master has heard that a client has left. So the wait is ended in a way that is answered. */
  leave(key: string, request: Request, waitMs: number, then: Leave): void {
    const socket = this.#connect(key)
    if (!socket) return then('failed', [])
    socket.ask([request], (outcome, replies, node) => then(replies[0] === null ? 'unblocked' : outcome, replies, node))
    socket.retire()
    const unblock = (): void => {
      if (!this.waiting.has(socket)) return
      const other = new Socket(this.#schedule, socket.node, 0, this.waiting)
      other.ask([['CLIENT', 'UNBLOCK', String(socket.id)]], () => this.#schedule.after(UNBLOCK_PAUSE_MS, unblock))
      other.retire()
    }
    this.#schedule.after(waitMs, unblock)
  }

  #share(key: string): Socket | null {
    const place = databaseOf(key) * SHARED + this.#random.below(SHARED)
    const known = this.#shared.get(place)
    if (known && !known.isDestroyed && known.node.isOpen && this.#random.below(RECONNECTS) > 0) return known
    known?.retire()
    const socket = this.#connect(key)
    if (socket) this.#shared.set(place, socket)
    else this.#shared.delete(place)
    return socket
  }

  #connect(key: string): Socket | null {
    const nodes = this.#nodes().filter(({isOpen}) => isOpen)
    const node = nodes[this.#random.below(Math.max(1, nodes.length))]
    return node instanceof StandaloneNode ? new Socket(this.#schedule, node, databaseOf(key), this.waiting) : null
  }
}

/** A connection to a node: the client calls `ask` and `retire`, and the node the methods of `Outlet`. */
class Socket implements Outlet {
  readonly node: StandaloneNode
  isDestroyed = false
  readonly #schedule: Schedule
  readonly #waiting: Set<Socket>
  readonly #connection: SimConnection
  readonly #asked: {readonly count: number; readonly finish: Finish}[] = []
  readonly #replies: Reply[] = []
  /** Requests that leave together. */
  readonly #unsent: Buffer[] = []
  #isRetired = false

  constructor(schedule: Schedule, node: StandaloneNode, database: number, waiting: Set<Socket>) {
    this.node = node
    this.#schedule = schedule
    this.#waiting = waiting
    this.#connection = node.accept(database, this)
  }

  get id(): number {
    return this.#connection.session.id
  }

  ask(requests: readonly Request[], then: Finish): void {
    if (this.isDestroyed) return then('failed', [])
    let isOver = false
    const finish: Finish = (outcome, replies) => {
      if (isOver) return
      isOver = true
      then(outcome, replies, this.node.id.slice(0, 4))
    }
    this.#schedule.after(TIMEOUT_MS, () => finish('unknown', []))
    this.#asked.push({count: requests.length, finish})
    this.#waiting.add(this)
    if (this.#unsent.push(Buffer.concat(requests.map(withoutTags).map(encode))) > 1) return
    this.#schedule.after(NETWORK_MS, () => {
      const bytes = Buffer.concat(this.#unsent.splice(0))
      this.node.turn(() => this.#connection.receiveForwarded(bytes, 0, bytes.length))
    })
  }

  /** Closes it once all requests are answered. */
  retire(): void {
    this.#isRetired = true
    if (this.#asked.length === 0) this.destroy()
  }

  send(bytes: Buffer): void {
    if (this.isDestroyed || bytes.length === 0) return
    const replies = parseReplies(bytes.toString('latin1'))
    this.#schedule.after(NETWORK_MS, () => this.#receive(replies))
  }

  #receive(received: readonly Reply[]): void {
    this.#replies.push(...received)
    while (this.#replies.length > 0) {
      if (this.#asked.length === 0) throw new Error('a standalone client got a reply to no request')
      if (this.#replies.length < this.#asked[0]!.count) return
      const {count, finish} = this.#asked.shift()!
      const replies = this.#replies.splice(0, count)
      const errors = replies.filter((reply) => reply instanceof Error)
      if (errors.length === 0) finish('ok', replies)
      else finish(errors.some(({message}) => message === ERR_OUTCOME_UNKNOWN) ? 'unknown' : 'failed', [])
    }
    if (this.#asked.length === 0) this.#waiting.delete(this)
    if (this.#isRetired) this.retire()
  }

  end(): void {
    this.destroy()
  }

  destroy(): void {
    if (this.isDestroyed) return
    this.isDestroyed = true
    this.#schedule.after(NETWORK_MS, () => {
      this.#waiting.delete(this)
      for (const {finish} of this.#asked.splice(0)) finish('unknown', [])
      this.node.turn(() => this.#connection.onClose())
    })
  }
}
