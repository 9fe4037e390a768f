/**
 * A client's connection to the standalone port of a simulated node. The client calls `ask` and `retire`, and the node
 * the methods of `Outlet`.
 *
 * It also checks that `outcome unknown` has one of the reasons that the manual lists (docs/standalone.md).
 */
import {CLOCK_DRIFT, DATABASE_PATIENCE_MS} from '../../../constants.ts'
import {ERR_OUTCOME_UNKNOWN} from '../../../protocol/kvbatch.ts'
import {bucketOf, withoutTags} from '../../workload/databases.ts'
import {NETWORK_MS, TIMEOUT_MS, encode, parseReplies} from '../sim-client.ts'
import type {Finish, Reply, Request} from '../../workload/types.ts'
import type {Schedule} from '../world/schedule.ts'
import type {Outlet, SimConnection} from './sim-connection.ts'
import type {StandaloneNode} from './standalone-node.ts'

export interface SocketOwner {
  readonly schedule: Schedule
  /** The sockets that wait for replies, even after their operations have timed out. */
  readonly waiting: Set<SimSocket>
  /** The database that was spread when the cluster was created, if any. */
  readonly spreadDatabase?: number | undefined
  violated(text: string): void
}

interface Asked {
  readonly requests: readonly Request[]
  readonly finish: Finish
  /** Virtual ms. */
  readonly at: number
  /** True if the requests may get `outcome unknown` now. */
  readonly isExcused: () => boolean
}

export class SimSocket implements Outlet {
  readonly node: StandaloneNode
  isDestroyed = false
  readonly #schedule: Schedule
  readonly #owner: SocketOwner
  readonly #connection: SimConnection
  readonly #asked: Asked[] = []
  /** All replies so far, and how many of them have finished an operation. */
  readonly replies: Reply[] = []
  #usedCount = 0
  /** Requests that leave together. */
  readonly #unsent: Buffer[] = []
  #isRetired = false

  constructor(owner: SocketOwner, node: StandaloneNode, database: number) {
    this.node = node
    this.#schedule = owner.schedule
    this.#owner = owner
    this.#connection = node.accept(database, this)
  }

  get id(): number {
    return this.#connection.session.id
  }

  /** The number of operations that wait for a reply. */
  get unansweredCount(): number {
    return this.#asked.length
  }

  /** Names the request that has waited longest, for a report. */
  get oldestWait(): string {
    const [oldest] = this.#asked
    const requests = oldest?.requests.map((request) => request.join(' ')).join(', ')
    const {database} = this.#connection.session
    return `${requests}, sent to database ${database} of ${this.node.id.slice(0, 4)} at ${oldest?.at.toFixed(1)} ms`
  }

  /** True if the socket's database is spread. A node that has just started does not know that yet. */
  get isSpread(): boolean {
    const {database} = this.#connection.session
    const {cluster, engine} = this.node
    return cluster.isAdmitted ? engine.databases.of(database).isSpread : database === this.#owner.spreadDatabase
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
    const sent = requests.map((request) => withoutTags(request, this.isSpread))
    this.#asked.push({requests, finish, at: this.#schedule.now, isExcused: this.#excuse(sent)})
    this.#owner.waiting.add(this)
    if (this.#unsent.push(Buffer.concat(sent.map(encode))) > 1) return
    this.#schedule.after(NETWORK_MS, () => {
      const bytes = Buffer.concat(this.#unsent.splice(0))
      this.node.turn(() => this.#connection.receiveForwarded(bytes, 0, bytes.length))
    })
  }

  /**
   * Returns a function that tells whether `outcome unknown` is allowed: the cluster has no batches, no master was found
   * in time, or the requests have outlived two masters or a busy one.
   */
  #excuse(requests: readonly Request[]): () => boolean {
    const {cluster, engine, tunnels} = this.node
    const {bucket} = engine.databases.of(this.#connection.session.database)
    const {epoch} = cluster.map
    const firstEpochs = new Map(
      (this.isSpread ? requests.flat().map(bucketOf) : [bucket]).map((one) => [one, epoch[one]!]),
    )
    // Requests that join others in their wait for a master are given up with them.
    const since = this.#asked[0]?.at ?? this.#schedule.now
    const {tooBusyCount} = tunnels
    return () =>
      cluster.isGone ||
      this.#schedule.now - since >= DATABASE_PATIENCE_MS * (1 - CLOCK_DRIFT) ||
      [...firstEpochs].some(([one, first]) => cluster.map.epoch[one]! >= first + 2) ||
      tunnels.tooBusyCount > tooBusyCount
  }

  /** Closes the socket once all requests are answered. */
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
    this.replies.push(...received)
    while (this.replies.length > this.#usedCount) {
      if (this.#asked.length === 0) throw new Error('a standalone client got a reply to no request')
      const end = this.#usedCount + this.#asked[0]!.requests.length
      if (this.replies.length < end) return
      const replies = this.replies.slice(this.#usedCount, end)
      this.#usedCount = end
      this.#finish(this.#asked.shift()!, replies)
    }
    if (this.#asked.length === 0) this.#owner.waiting.delete(this)
    if (this.#isRetired) this.retire()
  }

  #finish({requests, finish, isExcused}: Asked, replies: Reply[]): void {
    const errors = replies.filter((reply) => reply instanceof Error)
    const isUnknown = errors.some(({message}) => message === ERR_OUTCOME_UNKNOWN)
    if (isUnknown && !isExcused()) this.#owner.violated(`outcome unknown without a reason: ${requests[0]![0]}`)
    if (errors.length === 0) finish('ok', replies)
    else finish(isUnknown ? 'unknown' : 'failed', [])
  }

  end(): void {
    this.destroy()
  }

  destroy(): void {
    if (this.isDestroyed) return
    this.isDestroyed = true
    this.#schedule.after(NETWORK_MS, () => {
      this.#owner.waiting.delete(this)
      for (const {finish} of this.#asked.splice(0)) finish('unknown', [])
      this.node.turn(() => this.#connection.onClose())
    })
  }
}
