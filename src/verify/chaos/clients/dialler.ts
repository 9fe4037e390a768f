/**
 * Opens a client's connections and sends its requests. It complains of every error, long wait and closed connection.
 */
import {Connection, type ConnectionOptions} from '../../../client/connection/connection.ts'
import {isError, isList, type Reply} from '../../../client/protocol/reply.ts'
import {KvError} from '../../../errors.ts'
import {WAIT_MS_MAX} from '../../workload/queues.ts'
import {CHAOS_CONNECT_TIMEOUT_MS, CHAOS_PROXY_TIMEOUT_MS, CHAOS_REPLY_TIMEOUT_MS, CHAOS_WAIT_MS} from '../limits.ts'
import type {Address} from '../../../base/address.ts'
import type {Access} from '../../../client/connection/access.ts'
import type {Ports} from '../../workload/databases.ts'
import type {Request} from '../../workload/types.ts'
import type {Complaint} from '../outages/trouble.ts'

const BLOCKING = /^B([LR]POP|LMOVE|ZPOPMIN)$/

export interface DiallerOptions {
  readonly access?: Access | undefined
  /** Default: cluster ports. A client of a proxy outwaits every fault. */
  readonly ports?: Ports & {readonly hasProxies?: boolean | undefined}
  readonly connectTimeoutMs?: number
  readonly replyTimeoutMs?: number
  readonly complain?: (complaint: Complaint) => void
}

/** The bucket that a request is for, and the node that redirected it. */
export interface Errand {
  readonly bucket: number | null
  /**
   * The node whose MOVED the client has followed. Complaints name that node. Otherwise a cluster could redirect to a
   * dead master for ever, and the master's death would excuse each attempt.
   */
  readonly referrer?: Address | undefined
  readonly isSubscriber?: boolean | undefined
}

export class Dialler {
  readonly #o: DiallerOptions
  /** Each promise resolves when its connection ends. */
  readonly #open = new Map<Connection, PromiseWithResolvers<void>>()
  /** The connections that wait for a reply. */
  readonly #asking = new WeakSet<Connection>()
  #isClosed = false

  constructor(options: DiallerOptions) {
    this.#o = options
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Resolves to undefined if the connection cannot be opened. */
  async connect(
    address: Address,
    errand: Errand,
    own: Pick<ConnectionOptions, 'resp' | 'onPush'> = {},
  ): Promise<Connection | undefined> {
    const patienceMs = this.#o.ports?.hasProxies ? CHAOS_PROXY_TIMEOUT_MS : undefined
    const {access, connectTimeoutMs = patienceMs ?? CHAOS_CONNECT_TIMEOUT_MS} = this.#o
    const {replyTimeoutMs = patienceMs ?? CHAOS_REPLY_TIMEOUT_MS} = this.#o
    const complain = this.#begin(address, errand, [])
    const beganMs = performance.now()
    let made: Connection | undefined
    const onClose = (error: Error | undefined): void => {
      if (!made) return
      this.#open.get(made)?.resolve()
      this.#open.delete(made)
      if (error && !this.#asking.has(made))
        this.#begin(address, {bucket: null, isSubscriber: errand.isSubscriber}, [])('closed', error.message)
    }
    try {
      made = await Connection.connect(address, {connectTimeoutMs, replyTimeoutMs, resp: 2, ...access, ...own, onClose})
      this.#open.set(made, Promise.withResolvers())
      if (this.#isClosed) made.close()
    } catch (error) {
      complain(performance.now() - beganMs >= connectTimeoutMs ? 'wait' : 'closed', (error as Error).message)
    }
    return made
  }

  /** Sends the requests in one go. Errors: those of `Connection.send`; the connection is then closed. */
  async ask(connection: Connection, errand: Errand, requests: readonly Request[]): Promise<Reply[]> {
    const complain = this.#begin(connection.address, errand, requests)
    const wasOpen = connection.isOpen
    this.#asking.add(connection)
    try {
      const replies = await Promise.all(requests.map((request) => send(connection, request)))
      const [error] = errorsIn(replies)
      const isRedirect = !this.#o.ports?.isStandalone && error?.startsWith('MOVED ')
      if (error !== undefined && !isRedirect) complain('error', error)
      // Only another client ends a pop without a timeout, so its duration says nothing about the cluster.
      else if (!requests.some(isEndless)) complain('wait', 'the reply came late')
      return replies
    } catch (error) {
      const isLate = error instanceof KvError && error.code === 'E_TIMEOUT'
      if (wasOpen && this.#asking.has(connection)) complain(isLate ? 'wait' : 'closed', (error as Error).message)
      // A late reply would be mistaken for the reply to the next request.
      connection.close()
      throw error
    } finally {
      this.#asking.delete(connection)
    }
  }

  /** Resolves when the connection has ended. */
  async closed(connection: Connection): Promise<void> {
    await this.#open.get(connection)?.promise
  }

  /** Closes a connection without a complaint about its request in flight. */
  hangUp(connection: Connection): void {
    this.#asking.delete(connection)
    connection.close()
  }

  close(): void {
    this.#isClosed = true
    for (const connection of this.#open.keys()) connection.close()
  }

  /** Starts the clock for these requests, and returns the function that complains about them. */
  #begin(
    address: Address,
    {bucket, referrer, isSubscriber}: Errand,
    requests: readonly Request[],
  ): (kind: Complaint['kind'], text: string) => void {
    const beganMs = performance.now()
    return (kind, text) => {
      const blockedMs = kind === 'wait' && requests.some(isBlocking) ? WAIT_MS_MAX : 0
      const waitedMs = performance.now() - beganMs - blockedMs
      if (this.#isClosed || (kind === 'wait' && waitedMs <= CHAOS_WAIT_MS)) return
      const commands = requests.map(([name]) => name!)
      this.#o.complain?.({
        kind,
        text,
        commands,
        addresses: [referrer ?? address],
        bucket,
        waitedMs,
        agoMs: blockedMs,
        ...(isSubscriber && {isSubscriber}),
      })
    }
  }
}

/** The texts of the error replies, also of those inside the reply to EXEC. */
export function errorsIn(replies: readonly Reply[]): string[] {
  return replies
    .flatMap((reply) => (isList(reply) ? reply : [reply]))
    .filter(isError)
    .map(({text}) => text)
}

function send(connection: Connection, request: Request): Promise<Reply> {
  const pushes = request[0]!.endsWith('SUBSCRIBE') ? request.length - 1 : 0
  return new Promise((onReply, onLoss) => connection.request(request, {onReply, onLoss}, false, pushes))
}

function isBlocking(request: Request): boolean {
  return BLOCKING.test(request[0]!) || request.includes('BLOCK')
}

function isEndless(request: Request): boolean {
  return BLOCKING.test(request[0]!) && request.at(-1) === '0'
}
