/**
 * One connection to one node: any number of requests in flight, replies matched to them in order.
 *
 *   connect --TCP--> --HELLO 3 (or AUTH)--> open --goodbye/close/peer closes/protocol error--> closed
 *
 * Nothing is sent twice or queued for later. When the connection ends, each unanswered request fails with a code that
 * says whether it may have run (errors.ts). A request counts as sent once its bytes are handed to the socket, because
 * its outcome is unknown from then on. Requests of one turn of the event loop leave in one write. So do those of
 * callers that resume after a reply, because `nextTick` runs after all of them.
 *
 * The caller bounds what is in flight: a request waits in memory until the socket takes it. A late reply fails its
 * request but not the connection, because the order still identifies it when it arrives. The timeout counts from the
 * write. Before a request times out, the socket is read once more, and time in which this process was stalled does not
 * count against the server.
 *
 * In RESP3, SUBSCRIBE and related commands are answered by pushes, one for each channel. `subscribe` waits for these.
 */
import type {Socket} from 'node:net'
import {formatAddress, type Address} from '../../base/address.ts'
import {GOODBYE} from '../../resp/goodbye.ts'
import {CLIENT_REPLY_TIMEOUT_MS} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {ReplyDecoder} from '../protocol/decoder.ts'
import {ClientError, ReplyError} from '../errors.ts'
import {BatchSupport} from './batch-support.ts'
import {closedText, lossError, sentence} from './loss.ts'
import {handshakeError, shakeHands, type HandshakeOptions} from './handshake.ts'
import {isError, replyText, type Push, type Reply} from '../protocol/reply.ts'
import {RequestWriter} from '../protocol/request-writer.ts'
import {openSocket} from './socket.ts'
import {CLIENT_GOODBYE_TIMEOUT_MS, CLIENT_READ_BYTES} from '../limits.ts'
import type {Argument} from '../../resp/request-encoder.ts'

export interface ConnectionOptions extends HandshakeOptions {
  /** The time limit for establishing the TCP connection, in milliseconds. */
  readonly connectTimeoutMs?: number
  /** The time limit for a reply in milliseconds, counted from when the request is written; 0: no limit. */
  readonly replyTimeoutMs?: number
  /** Aborting this signal closes the connection and fails its pending requests. */
  readonly signal?: AbortSignal | undefined
  /** The handshake also asks whether the node takes batches. */
  readonly asksForBatches?: boolean
  readonly onPush?: (push: Push) => void
  /** Called once, when the connection is over for whatever reason; undefined if we closed it. */
  readonly onClose?: (error: KvError | undefined) => void
}

/** Receives the result of a request: one call of either `onReply` or `onLoss`. */
export interface ReplySink {
  /** Called for every reply, including an error reply. */
  onReply(reply: Reply, connection: Connection): void
  onLoss(error: ClientError, connection: Connection): void
  /** The request's own time limit in ms, used if it is below the connection's. Called when the request is written. */
  patienceMs?(nowMs: number): number
  /** True for a blocking request: the connection's reply timeout does not apply. */
  readonly isWaiting?: boolean
}

/** A request that was not answered yet. */
export interface Pending {
  readonly sink: ReplySink
  readonly isText: boolean
  /** The number of pushes that answer SUBSCRIBE or a related command; 0 for any other request. */
  pushes: number
  /** Monotonic ms; both are 0 until the request is handed to the socket. */
  sentMs: number
  deadlineMs: number
  /** The caller no longer waits. The request stays in the queue until its reply comes. */
  isAbandoned: boolean
  next: Pending | undefined
}

/** All connections read into this buffer, so bytes that must be kept are copied before the next read. */
const READ_BUFFER = Buffer.allocUnsafeSlow(CLIENT_READ_BYTES)
/** Pushes that answer requests. */
const CONFIRMATIONS: ReadonlySet<string> = new Set(
  ['', 'p', 's'].flatMap((kind) => [`${kind}subscribe`, `${kind}unsubscribe`]),
)

export class Connection {
  readonly address: Address
  readonly batches = new BatchSupport((args) => this.send(args))
  readonly #socket: Socket
  readonly #options: ConnectionOptions
  readonly #replyTimeoutMs: number
  readonly #decoder: ReplyDecoder
  readonly #writer = new RequestWriter()
  #head: Pending | undefined
  #tail: Pending | undefined
  /** The first request that is not written yet. Such requests are flushed at the end of this turn. */
  #firstUnsent: Pending | undefined
  #timer: NodeJS.Timeout | undefined
  /** When the timer is due, monotonic ms. */
  #dueMs = Infinity
  #chunks = 0
  #lastChunkMs = 0
  #isRetired = false
  #farewell: Promise<void> | undefined
  #end: {readonly error: KvError | undefined} | undefined
  /** Protocol version that was agreed on. */
  #resp: 2 | 3 = 2

  /**
   * Connects and performs the handshake. Errors: E_CONNECT (nothing listens, or nothing answers), E_AUTH, E_TLS,
   * E_PROTOCOL, E_REPLY (the node refused with an error reply), E_INTERRUPTED.
   */
  static async connect(address: Address, options: ConnectionOptions = {}): Promise<Connection> {
    let take = (_length: number): void => undefined
    const callback = (length: number): boolean => {
      take(length)
      return true
    }
    const socket = await openSocket(address, {...options, onread: {buffer: READ_BUFFER, callback}})
    const connection = new Connection(address, socket, options)
    take = (length) => connection.#takeBytes(READ_BUFFER.subarray(0, length))
    try {
      const resp = shakeHands((args) => connection.send(args), options)
      connection.#resp = (await Promise.all([resp, options.asksForBatches && connection.batches.ask()]))[0]
      return connection
    } catch (error) {
      connection.close()
      throw handshakeError(error, address)
    }
  }

  private constructor(address: Address, socket: Socket, options: ConnectionOptions) {
    this.address = address
    this.#socket = socket
    this.#options = options
    this.#replyTimeoutMs = options.replyTimeoutMs ?? CLIENT_REPLY_TIMEOUT_MS
    this.#decoder = new ReplyDecoder({
      onReply: (reply) => this.#takeReply(reply),
      onPush: (push) => this.#takePush(push),
    })
    socket.on('error', (error) => this.#finish(`the connection to ${formatAddress(address)} broke (${error.message})`))
    socket.on('close', () => this.#finish(closedText(address, this.#decoder.isIdle)))
    options.signal?.addEventListener('abort', this.#abort, {once: true})
    if (options.signal?.aborted) this.#abort()
  }

  get isOpen(): boolean {
    return this.#end === undefined
  }

  get resp(): 2 | 3 {
    return this.#resp
  }

  /** IP addresses of both ends; '' once it is closed. */
  get ends(): {readonly local: string; readonly remote: string} {
    return {local: this.#socket.localAddress ?? '', remote: this.#socket.remoteAddress ?? ''}
  }

  /**
   * How long the node has owed a reply without sending any byte, in ms; 0 if it owes none. Abandoned requests count.
   */
  silentMs(nowMs: number): number {
    const oldest = this.#head
    return !oldest?.sentMs ? 0 : nowMs - Math.max(oldest.sentMs, this.#lastChunkMs)
  }

  /**
   * Sends one request and resolves to its reply; an error reply is a value here, see `call`. Call it many times without
   * awaiting to pipeline. Errors: ClientError E_CLOSED_UNSENT, E_CLOSED_MAYBE, E_TIMEOUT, E_PROTOCOL, E_INTERRUPTED.
   */
  send(args: readonly Argument[]): Promise<Reply> {
    return new Promise((resolve, reject) => this.request(args, {onReply: resolve, onLoss: reject}))
  }

  /**
   * Like `send`, but calls `sink` directly, which saves a promise per request. Returns a handle for `abandon`. If the
   * connection is closed, calls `sink.onLoss` and returns undefined. Throws E_USAGE for an argument that cannot be
   * sent.
   */
  request(args: readonly Argument[], sink: ReplySink, isText = false, pushes = 0): Pending | undefined {
    if (this.#end) {
      sink.onLoss(lossError(this.address, this.#end.error, false), this)
      return undefined
    }
    if (this.#writer.isEmpty) process.nextTick(() => this.#flush())
    this.#writer.write(args)
    const pending = {sink, isText, pushes, sentMs: 0, deadlineMs: 0, isAbandoned: false, next: undefined}
    if (this.#tail) this.#tail.next = pending
    else {
      this.#head = pending
      this.#decoder.isText = isText
    }
    this.#tail = pending
    this.#firstUnsent ??= pending
    return pending
  }

  /** Sends an encoded request that gets no reply: the header of a batch. */
  announce(request: Buffer): void {
    if (this.#writer.isEmpty) process.nextTick(() => this.#flush())
    this.#writer.writeEncoded(request)
  }

  /**
   * Sends SUBSCRIBE or a related command, and resolves when the node has confirmed every channel. Needs RESP3.
   * Errors: as `call`.
   */
  async subscribe(args: readonly Argument[]): Promise<void> {
    const reply = await new Promise<Reply>((resolve, reject) =>
      this.request(args, {onReply: resolve, onLoss: reject}, false, args.length - 1),
    )
    if (isError(reply)) throw new ReplyError(reply.text)
  }

  /** Discards the reply to this request. Its sink is not called. */
  abandon(pending: Pending): void {
    pending.isAbandoned = true
    this.#closeIfRetired()
  }

  /** As `send`, but an error reply throws ReplyError. */
  async call(args: readonly Argument[]): Promise<Reply> {
    const reply = await this.send(args)
    if (isError(reply)) throw new ReplyError(reply.text)
    return reply
  }

  /**
   * Closes gracefully: waits for the replies in flight, and sends GOODBYE (QUIT if the server does not know it). Never
   * throws. A connection that is lost, or takes longer than CLIENT_GOODBYE_TIMEOUT_MS, is destroyed.
   */
  goodbye(): Promise<void> {
    return (this.#farewell ??= this.#sayGoodbye())
  }

  async #sayGoodbye(): Promise<void> {
    const timer = setTimeout(() => this.close(), CLIENT_GOODBYE_TIMEOUT_MS)
    try {
      const reply = await this.send(['GOODBYE'])
      if (isError(reply)) await this.send(['QUIT'])
    } catch {
      // The connection closes either way, and each pending request fails through its own promise.
    }
    clearTimeout(timer)
    this.close()
  }

  /** Closes the connection once no caller waits for a reply. The caller must send no more requests. */
  retire(): void {
    this.#isRetired = true
    this.#closeIfRetired()
  }

  /** Cuts the connection; requests without a reply fail. */
  close(): void {
    this.#finish(undefined)
  }

  readonly #abort = (): void => {
    const reason: unknown = this.#options.signal?.reason
    const isTimeout = reason instanceof Error && reason.name === 'TimeoutError'
    const text = isTimeout ? `${formatAddress(this.address)} did not answer in time` : 'interrupted'
    this.#finish(text, isTimeout ? 'E_TIMEOUT' : 'E_INTERRUPTED')
  }

  #flush(): void {
    const parts = this.#writer.take()
    if (this.#end || parts.length === 0) return
    const nowMs = performance.now()
    const timeoutMs = this.#replyTimeoutMs > 0 ? this.#replyTimeoutMs : Infinity
    let firstDeadlineMs = Infinity
    for (let entry = this.#firstUnsent; entry; entry = entry.next) {
      const {sink} = entry
      const ownMs = sink.isWaiting ? Infinity : timeoutMs
      entry.sentMs = nowMs
      entry.deadlineMs = nowMs + (sink.patienceMs === undefined ? ownMs : Math.min(ownMs, sink.patienceMs(nowMs)))
      if (entry.deadlineMs < firstDeadlineMs) firstDeadlineMs = entry.deadlineMs
    }
    this.#firstUnsent = undefined
    this.#armTimer(firstDeadlineMs)
    if (parts.length === 1) this.#socket.write(parts[0]!)
    else {
      this.#socket.cork()
      for (const part of parts) this.#socket.write(part)
      this.#socket.uncork()
    }
  }

  #takeBytes(chunk: Buffer): void {
    if (this.#end) return
    this.#chunks++
    this.#lastChunkMs = performance.now()
    try {
      this.#decoder.write(chunk)
    } catch (error) {
      if (!(error instanceof KvError)) throw error
      this.#finish(error.message, 'E_PROTOCOL', error.hint)
    }
  }

  #takeReply(reply: Reply): void {
    const pending = this.#head
    if (this.#end) return
    // A request that has not been written yet cannot have a reply.
    if (!pending || pending.sentMs === 0) {
      const said = isError(reply) ? `: ${reply.text}` : ''
      this.#finish(`${formatAddress(this.address)} sent an unexpected reply${said}`, 'E_PROTOCOL')
      return
    }
    const {next} = pending
    this.#head = next
    if (next) this.#decoder.isText = next.isText
    else this.#tail = undefined
    if (!pending.isAbandoned) pending.sink.onReply(reply, this)
    if (this.#isRetired) this.#closeIfRetired()
  }

  #takePush(push: Push): void {
    const pending = this.#head
    if (push.length === 1 && replyText(push[0]) === GOODBYE) {
      for (let entry = pending; entry; entry = entry.next) entry.sentMs = 0
      return this.#finish(`${formatAddress(this.address)} is stopping`)
    }
    if (pending && pending.pushes > 0 && CONFIRMATIONS.has(replyText(push[0]) ?? '')) {
      if (--pending.pushes === 0) this.#takeReply(null)
    }
    this.#options.onPush?.(push)
  }

  #oldestAwaited(): Pending | undefined {
    let oldest = this.#head
    while (oldest?.isAbandoned) oldest = oldest.next
    return oldest
  }

  #closeIfRetired(): void {
    if (this.#isRetired && !this.#oldestAwaited()) this.close()
  }

  /** One timer for all, set to the first deadline. */
  #armTimer(deadlineMs: number): void {
    if (deadlineMs >= this.#dueMs) return
    clearTimeout(this.#timer)
    this.#dueMs = deadlineMs
    this.#timer = setTimeout(() => this.#onTimer(), Math.max(1, Math.ceil(deadlineMs - performance.now())))
    // The socket keeps the process alive while a reply is due; the timer alone should not.
    this.#timer.unref()
  }

  #onTimer(): void {
    const nowMs = performance.now()
    // A late timer means that this process was stalled. Read the data that has piled up in the socket first, for at
    // most as long as the stall lasted.
    this.#judgeSoon(nowMs, 2 * nowMs - this.#dueMs)
  }

  /**
   * Fails the requests that were overdue at `lateMs`, after the event loop has polled the sockets. While more data
   * keeps arriving, that is postponed, until `untilMs` at the latest.
   */
  #judgeSoon(lateMs: number, untilMs: number): void {
    const chunks = this.#chunks
    setImmediate(() => {
      if (this.#end) return
      if (chunks !== this.#chunks && performance.now() < untilMs) this.#judgeSoon(lateMs, untilMs)
      else this.#expire(lateMs)
    })
  }

  #expire(lateMs: number): void {
    this.#dueMs = Infinity
    let nextMs = Infinity
    const late: Pending[] = []
    for (let entry = this.#head; entry; entry = entry.next) {
      if (entry.isAbandoned || entry.sentMs === 0) continue
      if (entry.deadlineMs <= lateMs) late.push(entry)
      else if (entry.deadlineMs < nextMs) nextMs = entry.deadlineMs
    }
    this.#armTimer(nextMs)
    for (const entry of late) {
      entry.isAbandoned = true
      const limitMs = Math.round(entry.deadlineMs - entry.sentMs)
      const text = `${formatAddress(this.address)} did not answer within ${limitMs} ms.`
      entry.sink.onLoss(new ClientError('E_TIMEOUT', 'maybe', text, 'It may still be executed later.'), this)
    }
    this.#closeIfRetired()
  }

  /** The one way out of `open`; `cause` is a clause without a full stop, undefined if we closed it ourselves. */
  #finish(cause: string | undefined, code?: 'E_PROTOCOL' | 'E_INTERRUPTED' | 'E_TIMEOUT', hint?: string): void {
    if (this.#end) return
    const error = cause === undefined ? undefined : new KvError(code ?? 'E_CLOSED_MAYBE', sentence(cause), hint)
    this.#end = {error}
    clearTimeout(this.#timer)
    this.#options.signal?.removeEventListener('abort', this.#abort)
    this.#socket.destroy()
    const first = this.#head
    this.#head = this.#tail = this.#firstUnsent = undefined
    this.#options.onClose?.(error)
    for (let entry = first; entry; entry = entry.next) {
      if (!entry.isAbandoned) entry.sink.onLoss(lossError(this.address, error, entry.sentMs > 0), this)
    }
  }
}
