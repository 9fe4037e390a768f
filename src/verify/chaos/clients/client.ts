/**
 * The tester's own client: one logical process, one operation in flight, nothing ever sent twice. Stock clients repeat
 * requests silently, and a repeated INCR would look like a bug of the cluster, or hide one.
 *
 *   route (learned per bucket from MOVED or a reply; else any node) -> connect -> send -> ok
 *      refused, connect timed out, or MOVED: nothing ran, so try another node, a few times  -> failed
 *      an error that servers give before they apply anything                                -> failed
 *      no reply in time, the connection ends, or an error that leaves the outcome open      -> unknown; disconnect
 *
 * It gives up after 2 s, which is longer than a failover. One client in four keeps asking a node that did not answer,
 * so that reads are in flight when a paused master resumes.
 *
 * On standalone ports it sticks to an arbitrary node for each database, sends SELECT when needed, and follows no MOVED.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {formatAddress, type Address} from '../../../base/address.ts'
import type {Connection} from '../../../client/connection/connection.ts'
import {ClientError, isOutcomeUnknown} from '../../../client/errors.ts'
import {bucketOf} from '../../../client/routing/key-bucket.ts'
import {isError, isList, replyText} from '../../../client/protocol/reply.ts'
import {parseMoved} from '../../../client/routing/slot-map.ts'
import {bucketOfUnit, databaseOf, unitOf, withoutTags, unitsOf} from '../../workload/databases.ts'
import {SPREAD_TAG} from '../../../base/spread.ts'
import {Dialler, errorsIn, type DiallerOptions, type Errand} from './dialler.ts'
import type {Prng} from '../../../base/prng.ts'
import type {Reply as WireReply} from '../../../client/protocol/reply.ts'
import type {Finish, Leave, Next, Outcome, Reply, Request, WorkClient} from '../../workload/types.ts'
import {EVERY_BUCKET} from '../outages/moments.ts'

/** The most times that an operation moves on to another node, after a redirect or a failure to send. */
const CHAOS_REDIRECTS_MAX = 6
/** One in this many operations ignores the known route and goes to a random node, as a restarted client would. */
const ASKS_ANYBODY = 50
const UNBLOCK_PAUSE_MS = 20

/** The codes of errors that a server returns before it applies anything. */
const REFUSALS: ReadonlySet<string> = new Set([
  'ASK',
  'BUSY',
  'CLUSTERDOWN',
  'CROSSSLOT',
  'EXECABORT',
  'LOADING',
  'MASTERDOWN',
  'MISCONF',
  'MOVED',
  'NOAUTH',
  'NOREPLICAS',
  'OOM',
  'READONLY',
  'TRYAGAIN',
  'WRONGTYPE',
])

export interface ChaosClientOptions extends DiallerOptions {
  /** Returns the addresses to which clients may connect now. */
  readonly addresses: () => readonly Address[]
  readonly random: Prng
  /** Called with an unexpected error reply, for the report. */
  readonly onOddReply?: (text: string) => void
  /** If set, every operation tries this node first, regardless of known routes. */
  readonly first?: Address
  /**
   * After a node fails to answer, the client keeps its routes to that node for other buckets. So some requests are in
   * flight when the node comes back.
   */
  readonly isStubborn?: boolean
}

interface Answer {
  readonly outcome: Outcome
  readonly replies: readonly Reply[]
  readonly connection?: Connection
}

type Left =
  | Answer
  | {readonly outcome: 'gone' | 'unblocked'; readonly replies: readonly Reply[]; readonly connection?: Connection}

/** The node did not run the request. `to` is the target of its redirect, if it sent one. */
interface Elsewhere {
  readonly to: Address | undefined
  /** True for ASK, which redirects only this request. MOVED names the bucket's new master. */
  readonly isAsk: boolean
}

const FAILED: Answer = {outcome: 'failed', replies: []}
const UNKNOWN: Answer = {outcome: 'unknown', replies: []}
const ELSEWHERE: Elsewhere = {to: undefined, isAsk: false}

export class ChaosClient implements WorkClient {
  readonly #options: ChaosClientOptions
  readonly #connections = new Map<string, Connection>()
  /** By bucket, or database. */
  readonly #routes = new Map<number, Address>()
  readonly #dialler: Dialler
  readonly #isStandalone: boolean
  readonly #selected = new WeakMap<Connection, number>()
  /** These two describe the operation in flight. */
  #unit = 0
  #errand: Errand = {bucket: null}

  constructor(options: ChaosClientOptions) {
    this.#options = options
    this.#dialler = new Dialler(options)
    this.#isStandalone = options.ports?.isStandalone === true
  }

  send(key: string, requests: readonly Request[], then: Finish): void {
    void this.#exchange(key, requests).then(({outcome, replies, connection}) => {
      then(outcome, replies, connection && formatAddress(connection.address))
    })
  }

  sendTwice(key: string, first: readonly Request[], next: Next, then: Finish): void {
    const finish = ({outcome, replies, connection}: Answer): void =>
      then(outcome, replies, connection && formatAddress(connection.address))
    void this.#exchange(key, first).then(async (answer) => {
      if (answer.outcome !== 'ok' || !answer.connection) return finish(answer)
      const second = next(answer.replies)
      if (second === null) return finish(answer)
      const later = await this.#ask(answer.connection, second)
      finish('outcome' in later ? later : FAILED)
    })
  }

  /**
   * Sends a blocking request on its own connection, and closes that connection after `waitMs`. It then sends CLIENT
   * KILL on another connection. Either reply, killed or no such client, proves that the server has dropped the blocked
   * client.
   */
  leave(key: string, request: Request, waitMs: number, then: Leave): void {
    void this.#waitAndLeave(key, request, waitMs).then(({outcome, replies, connection}) => {
      then(outcome, replies, connection && formatAddress(connection.address))
    })
  }

  async #waitAndLeave(key: string, request: Request, waitMs: number): Promise<Left> {
    const bucket = this.#begin(key)
    const address = this.#routeOf(bucket)
    const waiting = address && (await this.#dialler.connect(address, this.#errand))
    if (!waiting) return FAILED
    try {
      const id = await this.#ask(waiting, [['CLIENT', 'ID']], this.#selecting(waiting, bucket))
      if (!('outcome' in id) || id.outcome !== 'ok') return FAILED
      const asked = this.#ask(waiting, [request])
      const answer = await Promise.race([asked, sleep(waitMs)])
      if (!answer && this.#isStandalone) return await this.#unblock(address, String(id.replies[0]), asked)
      if (answer) return 'outcome' in answer ? answer : FAILED
      this.#dialler.hangUp(waiting)
      const other = await this.#connectionTo(address)
      const kill = ['CLIENT', 'KILL', 'ID', String(id.replies[0])]
      const killed = other && (await this.#ask(other, [kill]))
      return killed && 'outcome' in killed && killed.outcome === 'ok' ? {outcome: 'gone', replies: []} : UNKNOWN
    } finally {
      waiting.close()
    }
  }

  /**
   * Ends the wait with CLIENT UNBLOCK, so that the request gets a reply. A disconnect would not do: the master learns
   * of it later than the standalone port does, and no reply shows when.
   */
  async #unblock(address: Address, id: string, asked: Promise<Answer | Elsewhere>): Promise<Left> {
    for (;;) {
      const other = await this.#connectionTo(address)
      if (other) await this.#ask(other, [['CLIENT', 'UNBLOCK', id]])
      const answer = await Promise.race([asked, sleep(UNBLOCK_PAUSE_MS)])
      if (!answer) continue
      if (!('outcome' in answer)) return FAILED
      return answer.replies[0] === null ? {outcome: 'unblocked', replies: []} : answer
    }
  }

  /** Cuts all connections; operations under way end. */
  close(): void {
    this.#dialler.close()
  }

  /** Sends the requests to the key's master, following redirects. */
  async #exchange(key: string, requests: readonly Request[]): Promise<Answer> {
    const bucket = this.#begin(key)
    if (requests[0]![0] === 'FT.SEARCH' && (!this.#isStandalone || this.#unit >= SPREAD_TAG))
      this.#errand = {bucket: EVERY_BUCKET}
    let address = this.#options.first ?? this.#routeOf(bucket)
    let isAsking = false
    const beganMs = performance.now()
    const asked: Address[] = []
    for (let tries = 0; tries <= CHAOS_REDIRECTS_MAX; tries++) {
      if (!address || this.#dialler.isClosed) return FAILED
      asked.push(address)
      const connection = await this.#connectionTo(address)
      const ahead: Request | undefined = isAsking ? ['ASKING'] : connection && this.#selecting(connection, bucket)
      const answer: Answer | Elsewhere = connection ? await this.#ask(connection, requests, ahead) : ELSEWHERE
      if ('outcome' in answer) {
        if (answer.outcome === 'ok') this.#learn(bucket, address, isAsking)
        else this.#forget(bucket, address, answer.outcome)
        return answer
      }
      if (answer.to && !answer.isAsk) this.#routes.set(bucket, answer.to)
      else if (!answer.to) this.#routes.delete(bucket)
      isAsking = answer.isAsk
      this.#errand = {...this.#errand, referrer: answer.to && address}
      address = answer.to ?? this.#anybody()
    }
    if (this.#errand.referrer) {
      const what = {kind: 'error', commands: requests.map(([name]) => name!), text: 'MOVED too many times'} as const
      this.#options.complain?.({...what, addresses: asked, bucket, waitedMs: performance.now() - beganMs})
    }
    return FAILED
  }

  /** Begins an operation on this key. Returns its bucket, or its database on standalone ports. */
  #begin(key: string): number {
    this.#unit = unitOf(key, this.#options.ports?.isSpread)
    const bucket = this.#isStandalone ? bucketOfUnit(this.#unit) : bucketOf(key)
    // A transaction over several buckets may wait for another one, whose nodes can be any.
    this.#errand = {bucket: unitsOf(key, this.#options.ports?.isSpread).length > 1 ? EVERY_BUCKET : bucket}
    return this.#isStandalone ? databaseOf(key) : bucket
  }

  /** Returns the SELECT that must be sent first, if the connection has another database. */
  #selecting(connection: Connection, database: number): Request | undefined {
    if (!this.#isStandalone || (this.#selected.get(connection) ?? 0) === database) return undefined
    this.#selected.set(connection, database)
    return ['SELECT', String(database)]
  }

  #forget(bucket: number, address: Address, outcome: Outcome): void {
    this.#routes.delete(bucket)
    if (outcome !== 'unknown' || this.#options.isStubborn) return
    for (const [other, {host, port}] of this.#routes) {
      if (port === address.port && host === address.host) this.#routes.delete(other)
    }
  }

  #learn(bucket: number, address: Address, isAsking: boolean): void {
    if (!isAsking) this.#routes.set(bucket, address)
  }

  #routeOf(bucket: number): Address | undefined {
    const known = this.#routes.get(bucket)
    return known === undefined || this.#options.random.below(ASKS_ANYBODY) === 0 ? this.#anybody() : known
  }

  #anybody(): Address | undefined {
    const addresses = this.#options.addresses()
    return addresses.length === 0 ? undefined : addresses[this.#options.random.below(addresses.length)]
  }

  /** Returns an open connection, or undefined if connecting fails. */
  async #connectionTo(address: Address): Promise<Connection | undefined> {
    const name = formatAddress(address)
    const known = this.#connections.get(name)
    if (known?.isOpen) return known
    const made = await this.#dialler.connect(address, this.#errand)
    if (made) this.#connections.set(name, made)
    else this.#connections.delete(name)
    return made
  }

  /** Sends the requests on this connection, after `ahead` if given, and classifies the replies. */
  async #ask(connection: Connection, requests: readonly Request[], ahead?: Request): Promise<Answer | Elsewhere> {
    const named = this.#isStandalone ? requests.map((one) => withoutTags(one, this.#unit >= SPREAD_TAG)) : requests
    const sent = ahead ? [ahead, ...named] : named
    let replies: readonly WireReply[]
    try {
      replies = await this.#dialler.ask(connection, this.#errand, sent)
    } catch (error) {
      return error instanceof ClientError && error.outcome === 'none' ? ELSEWHERE : {...UNKNOWN, connection}
    }
    const own = ahead ? replies.slice(1) : replies
    const errors = errorsIn(replies)
    if (errors.length > 0) return this.#judge(connection, own.at(-1)!, errors, sent.length > 1)
    return {outcome: 'ok', replies: own.map(plain), connection}
  }

  #judge(
    connection: Connection,
    last: WireReply,
    errors: readonly string[],
    isTransaction: boolean,
  ): Answer | Elsewhere {
    // The connection may still be watching a key, or be inside MULTI.
    if (isTransaction) connection.close()
    // Only the last request takes effect, so its reply decides whether anything was applied.
    if (!isRefusal(isError(last) ? last.text : '')) {
      if (!isOutcomeUnknown(errors[0]!)) this.#options.onOddReply?.(errors[0]!)
      return {...UNKNOWN, connection}
    }
    if (this.#isStandalone) return {...FAILED, connection}
    const isAsk = errors[0]!.startsWith('ASK ')
    const texts = errors.map((text) => text.replace(/^ASK /, 'MOVED '))
    const moved = texts.map((text) => parseMoved(text, connection.address)).find(Boolean)
    return moved && !(isAsk && isTransaction) ? {to: moved.to, isAsk} : {...FAILED, connection}
  }
}

/**
 * True if the error proves that nothing was applied. That includes commands that a server of another version does not
 * know, or may not use yet.
 */
function isRefusal(text: string): boolean {
  return REFUSALS.has(text.split(' ', 1)[0]!) || text.startsWith('ERR unknown command')
}

/** Converts a reply to the workload's form: text, numbers, null and lists of these. */
function plain(reply: WireReply): Reply {
  if (reply === null || typeof reply === 'number') return reply
  if (isList(reply)) return reply.map(plain)
  return replyText(reply) ?? null
}
