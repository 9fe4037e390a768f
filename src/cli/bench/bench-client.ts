/**
 * One connection of the load generator. Hot path (`kv bench` itself is its benchmark): requests are copied from
 * templates into one buffer, replies are counted but not built, and the socket always reads into the same buffer.
 *
 * A ring holds the due time and the operation of each request in flight. Replies arrive in order, so n replies end the
 * n oldest. It uses "due" rather than "sent", because at a fixed rate a request that waits for its turn is already late
 * (no coordinated omission).
 *
 * A request that gets `MOVED` is sent to the new master, and its latency covers both trips.
 */
import type {Socket} from 'node:net'
import type {Address} from '../../base/address.ts'
import type {Reply} from '../../client/protocol/reply.ts'
import {ReplyCounter} from '../../client/protocol/reply-counter.ts'
import {loginOf} from '../../client/connection/handshake.ts'
import {openSocket} from '../../client/connection/socket.ts'
import {KvError} from '../../errors.ts'
import {encodeRequest} from '../../resp/request-encoder.ts'
import type {RequestSource} from './requests.ts'
import type {Stats} from './stats.ts'
import type {Access} from '../../client/connection/access.ts'

const READ_BUFFER_BYTES = 64 * 1024
/** Replaces an operation in the ring when its reply will come from another node. */
const FOLLOWED = 0xff

/** Sends one request to its current master. Errors: any that mean that there was no reply. */
export type Follow = (operation: number, element: number) => Promise<Reply>

export interface BenchClientOptions {
  readonly address: Address
  readonly access: Access
  readonly db?: number | undefined
  readonly source: RequestSource
  readonly stats: Stats
  /** Most requests in flight; rounded up to a power of two. */
  readonly inFlightMax: number
  readonly follow: Follow
}

export class BenchClient {
  readonly address: Address
  readonly source: RequestSource
  /** Set by the driver before the first send. */
  onReplies: () => void = () => undefined
  onLost: (error: KvError) => void = () => undefined
  readonly #stats: Stats
  readonly #socket: Socket
  readonly #counter = new ReplyCounter((text, place) => this.#takeError(text, place))
  readonly #follow: Follow
  readonly #dueMs: Float64Array
  readonly #operations: Uint8Array
  readonly #elements: Uint32Array
  readonly #mask: number
  /** Counts of requests sent, replies received, and redirected requests that are still in flight. */
  #sent = 0
  #answered = 0
  #followed = 0
  #out: Buffer
  /** Set if the connection ended while redirected requests were in flight. The client ends after them. */
  #endedBy: KvError | undefined
  #isOver = false

  /** Connects, authenticates and selects. Errors: E_CONNECT, E_AUTH, E_USAGE. */
  static async open(options: BenchClientOptions): Promise<BenchClient> {
    let onBytes: (length: number, bytes: Uint8Array) => void = () => undefined
    const onread = {
      buffer: Buffer.allocUnsafe(READ_BUFFER_BYTES),
      callback: (length: number, bytes: Uint8Array) => {
        onBytes(length, bytes)
        return true
      },
    }
    const socket = await openSocket(options.address, {onread, tls: options.access.tls})
    const ask = (request: readonly string[], code: 'E_AUTH' | 'E_USAGE'): Promise<void> => {
      const counter = new ReplyCounter()
      const answered = new Promise<void>((resolve, reject) => {
        onBytes = (length, bytes) => {
          if (counter.count(bytes as Buffer, length) === 0) return
          if (counter.firstError === undefined) resolve()
          else reject(new KvError(code, counter.firstError))
        }
        socket.once('close', () => reject(new KvError('E_CONNECT', 'The node closed the connection at once.')))
      })
      socket.write(encodeRequest(request))
      return answered
    }
    try {
      const login = loginOf(options.access)
      if (login) await ask(['AUTH', ...login], 'E_AUTH')
      if (options.db) await ask(['SELECT', String(options.db)], 'E_USAGE')
    } catch (error) {
      socket.destroy()
      throw error
    }
    const client = new BenchClient(socket, options)
    onBytes = (length, bytes) => client.#takeBytes(bytes as Buffer, length)
    return client
  }

  private constructor(socket: Socket, options: BenchClientOptions) {
    const size = 2 ** Math.ceil(Math.log2(options.inFlightMax))
    this.#socket = socket
    this.#stats = options.stats
    this.#follow = options.follow
    this.address = options.address
    this.source = options.source
    this.#dueMs = new Float64Array(size)
    this.#operations = new Uint8Array(size)
    this.#elements = new Uint32Array(size)
    this.#mask = size - 1
    this.#out = Buffer.allocUnsafe(options.source.bytesMax)
    socket.on('error', () => undefined)
    socket.on('close', () => this.#lose(new KvError('E_CLOSED_MAYBE', 'The node closed the connection.')))
  }

  get inFlight(): number {
    return this.#sent - this.#answered + this.#followed
  }

  /** How many more requests may be in flight. */
  get room(): number {
    return this.#endedBy ? 0 : this.#mask + 1 - this.inFlight
  }

  /** Sends requests in one write. `dueMs` returns the time at which each was due, on the clock of performance.now(). */
  send(count: number, dueMs: (index: number) => number): void {
    const size = count * this.source.bytesMax
    // With nothing in flight, the last write has certainly left the process, so its buffer can be reused.
    if (this.inFlight > 0 || this.#out.length < size) this.#out = Buffer.allocUnsafe(size)
    const out = this.#out
    let at = 0
    for (let index = 0; index < count; index++) {
      at = this.source.write(out, at)
      const place = this.#sent++ & this.#mask
      this.#dueMs[place] = dueMs(index)
      this.#operations[place] = this.source.operation
      this.#elements[place] = this.source.element
    }
    this.#socket.write(at === out.length ? out : out.subarray(0, at))
  }

  /** Closes the connection. Requests in flight count as lost. */
  close(): void {
    this.#lose(undefined)
  }

  #takeBytes(bytes: Buffer, length: number): void {
    let replies: number
    try {
      replies = this.#counter.count(bytes, length)
    } catch (error) {
      this.#lose(error as KvError)
      return
    }
    if (replies > this.#sent - this.#answered) {
      this.#lose(new KvError('E_PROTOCOL', 'The node sent more replies than it was asked for.'))
      return
    }
    const nowMs = performance.now()
    for (; replies > 0; replies--) {
      const place = this.#answered++ & this.#mask
      const operation = this.#operations[place]!
      if (operation !== FOLLOWED) this.#stats.record(operation, nowMs - this.#dueMs[place]!)
    }
    this.onReplies()
  }

  /** Follows a request whose bucket is at another node; `index` counts from the oldest in flight. */
  #takeError(text: string, index: number): boolean {
    if (!text.startsWith('MOVED ') || index >= this.#sent - this.#answered) return false
    const place = (this.#answered + index) & this.#mask
    const operation = this.#operations[place]!
    const dueMs = this.#dueMs[place]!
    this.#operations[place] = FOLLOWED
    this.#followed++
    this.#follow(operation, this.#elements[place]!).then(
      (reply) => this.#endFollowed(() => this.#stats.recordFollowed(operation, performance.now() - dueMs, reply)),
      () => this.#endFollowed(() => this.#stats.lost++),
    )
    return true
  }

  #endFollowed(record: () => void): void {
    if (this.#isOver) return
    record()
    this.#followed--
    if (this.#followed === 0 && this.#endedBy) this.#lose(this.#endedBy)
    else this.onReplies()
  }

  #lose(error: KvError | undefined): void {
    if (this.#isOver) return
    if (error && this.#followed > 0) {
      this.#endedBy ??= error
      return
    }
    this.#isOver = true
    this.#stats.addReplies(this.#counter)
    this.#stats.lost += this.inFlight
    this.#answered = this.#sent
    this.#followed = 0
    this.#socket.destroy()
    if (error) this.onLost(error)
  }
}
