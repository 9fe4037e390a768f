/**
 * An application that uses the standalone ports of arbitrary nodes. As in ioredis, its operations share a few
 * connections, so that they form pipelines, and one that blocks or watches has its own. Nothing is ever retried.
 */
import {DATABASES_DEFAULT} from '../../../constants.ts'
import {SPREAD_DATABASE, databaseOf} from '../../workload/databases.ts'
import {SimSocket, type SocketOwner} from './sim-socket.ts'
import {StandaloneNode} from './standalone-node.ts'
import type {Prng} from '../../../base/prng.ts'
import type {Finish, Leave, Next, Request, WorkClient} from '../../workload/types.ts'
import type {SimNode} from '../sim-node.ts'
import type {Schedule} from '../world/schedule.ts'

/** Shared connections to each database. */
const SHARED = 2
/** One in this many operations replaces its shared connection, or is pipelined behind a read or a probe. */
const RECONNECTS = 50
const FOLLOWS_READ = 4
const FOLLOWS_PROBE = 8
const UNBLOCK_PAUSE_MS = 20

/** The catalog of a new cluster with a spread database. */
export const SPREAD = {
  scripts: [],
  libraries: [],
  spread: {tag: SPREAD_DATABASE, databases: DATABASES_DEFAULT, phase: 'done'},
} as const

export class StandaloneClient implements WorkClient, SocketOwner {
  readonly schedule: Schedule
  readonly #random: Prng
  readonly #nodes: () => readonly SimNode[]
  readonly #shared = new Map<number, SimSocket>()
  readonly violated: (text: string) => void
  readonly waiting = new Set<SimSocket>()
  readonly spreadDatabase: number | undefined
  #probeCount = 0

  constructor(
    schedule: Schedule,
    random: Prng,
    nodes: () => readonly SimNode[],
    violated: (text: string) => void,
    isSpread = false,
  ) {
    this.spreadDatabase = isSpread ? SPREAD_DATABASE : undefined
    this.violated = violated
    this.schedule = schedule
    this.#random = random
    this.#nodes = nodes
  }

  send(key: string, requests: readonly Request[], then: Finish): void {
    const blocks = /^B[LRZ]/.test(requests[0]![0]!) || requests[0]!.includes('BLOCK')
    const socket = blocks ? this.#connect(key) : this.#share(key)
    if (!socket) return then('failed', [])
    if (this.#random.below(FOLLOWS_READ) === 0) socket.ask([['EXISTS', key]], () => undefined)
    if (this.#random.below(FOLLOWS_PROBE) === 0) this.#probe(socket, key)
    socket.ask(requests, then)
    if (blocks) socket.retire()
  }

  /**
   * `heal` waits for a limited time. Each reply gets that time, because the transactions of a pipeline wait for a lost
   * database one after the other.
   */
  awaitReplies(heal: (problem: () => string | null) => void): void {
    const owed = (): number => [...this.waiting].reduce((sum, socket) => sum + socket.unansweredCount, 0)
    for (let before = Infinity; owed() > 0 && owed() < before;) {
      const now = (before = owed())
      heal(() => (owed() < now ? null : this.#describeWaits()))
    }
  }

  #describeWaits(): string {
    const [first] = this.waiting
    return `${this.waiting.size} standalone clients get no reply. The first waits for ${first?.oldestWait}`
  }

  /** The history checker takes pipelined operations for concurrent ones, so their order is checked here. */
  #probe(socket: SimSocket, key: string): void {
    const probe = socket.isSpread ? `{${/\{(.+?)\}/.exec(key)?.[1] ?? key}}probe` : 'probe'
    const value = String(++this.#probeCount)
    socket.ask(
      [
        ['GET', probe],
        ['SET', probe, value],
      ],
      (_outcome, [read]) => {
        if (read === value) this.violated('a read has seen the write behind it in its pipeline')
      },
    )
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

  /**
   * Ends the wait with CLIENT UNBLOCK, so that the request gets a reply. After a disconnect, no reply would show when
   * the master has learned of it.
   */
  leave(key: string, request: Request, waitMs: number, then: Leave): void {
    const socket = this.#connect(key)
    if (!socket) return then('failed', [])
    socket.ask([request], (outcome, replies, node) => then(replies[0] === null ? 'unblocked' : outcome, replies, node))
    socket.retire()
    const unblock = (): void => {
      if (!this.waiting.has(socket)) return
      const other = new SimSocket(this, socket.node, 0)
      other.ask([['CLIENT', 'UNBLOCK', String(socket.id)]], () => this.schedule.after(UNBLOCK_PAUSE_MS, unblock))
      other.retire()
    }
    this.schedule.after(waitMs, unblock)
  }

  #share(key: string): SimSocket | null {
    const place = databaseOf(key) * SHARED + this.#random.below(SHARED)
    const known = this.#shared.get(place)
    if (known && !known.isDestroyed && known.node.isOpen && this.#random.below(RECONNECTS) > 0) return known
    known?.retire()
    const socket = this.#connect(key)
    if (socket) this.#shared.set(place, socket)
    else this.#shared.delete(place)
    return socket
  }

  #connect(key: string): SimSocket | null {
    const nodes = this.#nodes().filter(({isOpen}) => isOpen)
    const node = nodes[this.#random.below(Math.max(1, nodes.length))]
    return node instanceof StandaloneNode ? new SimSocket(this, node, databaseOf(key)) : null
  }
}
