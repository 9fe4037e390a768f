/**
 * A session's forwarded or queued requests that have no reply yet. They are kept as encoded bytes, so that they can be
 * sent again to another master. A transaction counts as one request. Hot path: `npm run bench -- standalone`.
 *
 * A large argument is not copied. It stays in the buffer that it was read into, and an empty argument takes its place
 * among the bytes.
 */
import {assert} from '../../../base/assert.ts'
import {DATABASES_MAX} from '../../../constants.ts'
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import {COMPLETE, RequestDecoder} from '../../../resp/request-decoder.ts'
import {OWN_REQUEST_BYTES, copyRequest, type Request} from '../../../resp/request.ts'
import {reachOf} from '../../execution/command/database-indexes.ts'
import {TUNNEL_SESSION_BYTES, TUNNEL_SESSION_REQUESTS} from '../../../tunnel/limits.ts'
import type {Command} from '../../execution/command/command.ts'
import type {Stream} from '../../../tunnel/stream.ts'

/** The buffer starts small, because there may be 10,000 sessions. */
const INITIAL_BYTES = 256
const KEEP_BYTES_MAX = 16 * 1024
const MULTI = Buffer.from('*1\r\n$5\r\nMULTI\r\n')
const EXEC = Buffer.from('*1\r\n$4\r\nEXEC\r\n')
const EMPTY_ARGUMENT = Buffer.from('$0\r\n\r\n')
const CRLF = Buffer.from('\r\n')

interface LargeArgument {
  /** The offset of the argument's empty placeholder in the buffer. */
  at: number
  readonly bytes: Buffer
}

export class Unanswered {
  count = 0
  /** The number of requests, from the front, that are in flight. */
  sentCount = 0
  /** The number of requests up to and including the last one that may write. */
  writeCount = 0
  #out = new ReplyWriter(INITIAL_BYTES)
  /** Request i is in the buffer between `#bounds[#first + i]` and the next bound. */
  readonly #bounds = [0]
  #first = 0
  #large: LargeArgument[] = []

  get isFull(): boolean {
    if (this.#large.length > 0) return true
    return this.count >= TUNNEL_SESSION_REQUESTS || this.#out.pos - this.#bounds[this.#first]! >= TUNNEL_SESSION_BYTES
  }

  add(request: Request): void {
    this.#write(request)
    this.#close()
  }

  #write({argc, buf, off, len}: Request): void {
    const out = this.#out
    out.array(argc)
    for (let i = 0; i < argc; i++) {
      if (len[i]! <= OWN_REQUEST_BYTES) out.bulk(buf, off[i]!, len[i]!)
      else {
        this.#large.push({at: out.pos, bytes: buf.subarray(off[i], off[i]! + len[i]!)})
        out.raw(EMPTY_ARGUMENT)
      }
    }
  }

  addTransaction(requests: readonly Request[]): void {
    this.#out.raw(MULTI)
    for (const request of requests) this.#write(request)
    this.addBytes(EXEC)
  }

  addArguments(args: readonly (string | Buffer)[]): void {
    this.#out.array(args.length)
    for (const arg of args) this.#out.bulkBuffer(typeof arg === 'string' ? Buffer.from(arg) : arg)
    this.#close()
  }

  addBytes(bytes: Buffer): void {
    this.#out.raw(bytes)
    this.#close()
  }

  /** These bytes go before the next request, and count as part of it. */
  prefix(bytes: Buffer): void {
    this.#out.raw(bytes)
  }

  /** Marks the request that was added last as one that may write. */
  markWrite(): void {
    this.writeCount = this.count
  }

  #close(): void {
    this.#bounds[this.#first + ++this.count] = this.#out.pos
  }

  /** Sends the first `count` requests, except for those that are already in flight. */
  sendRest(stream: Pick<Stream, 'send' | 'give'>, count = this.count): void {
    assert(count >= this.sentCount && count <= this.count, 'a request is in flight only once')
    const {buf} = this.#out
    const end = this.#bounds[this.#first + count]!
    let from = this.#bounds[this.#first + this.sentCount]!
    for (const {at, bytes} of this.#large) {
      if (at < from || at >= end) continue
      stream.send(buf, from, at)
      stream.give([Buffer.from(`$${bytes.length}\r\n`), bytes, CRLF])
      from = at + EMPTY_ARGUMENT.length
    }
    stream.send(buf, from, end)
    this.sentCount = count
  }

  /** Removes the first `count` requests, which have their replies. */
  drop(count: number): void {
    assert(count <= this.count, 'each reply has a request')
    const out = this.#out
    const bounds = this.#bounds
    this.#first += count
    this.count -= count
    this.sentCount = Math.max(0, this.sentCount - count)
    this.writeCount = Math.max(0, this.writeCount - count)
    const start = bounds[this.#first]!
    if (this.#large.length > 0) this.#large = this.#large.filter(({at}) => at >= start)
    if (start < out.pos - start) return
    for (const argument of this.#large) argument.at -= start
    if (this.count > 0) out.buf.copyWithin(0, start, out.pos)
    else if (out.buf.length > KEEP_BYTES_MAX) this.#out = new ReplyWriter(INITIAL_BYTES)
    out.pos -= start
    for (let i = 0; i <= this.count; i++) bounds[i] = bounds[this.#first + i]! - start
    this.#first = 0
  }

  /** Decodes all requests. A transaction yields each command from MULTI to EXEC. No request may be in flight. */
  requests(): Request[] {
    assert(this.sentCount === 0, 'a request in flight takes no other route')
    const pieces: Buffer[] = []
    const send = (bytes: Buffer, from?: number, to?: number): false => {
      pieces.push(bytes.subarray(from, to))
      return false
    }
    this.sendRest({send, give: (some) => void pieces.push(...some)})
    this.sentCount = 0
    const [bytes, decoder] = [Buffer.concat(pieces), new RequestDecoder()]
    const requests: Request[] = []
    for (let at = 0; at < bytes.length; at = decoder.used)
      if (decoder.next(bytes, at, bytes.length) === COMPLETE) requests.push(copyRequest(decoder.request))
    return requests
  }
}

/**
 * True for MOVE, COPY with DB and MIGRATE, which must not be sent again. They change something outside their bucket
 * before the bucket has a record of it, so a missing receipt does not prove that they have not run.
 */
export function isUnrepeatable(command: Command, request: Request): boolean {
  return command.fullName === 'migrate' || reachOf(command, request, DATABASES_MAX).length > 0
}
