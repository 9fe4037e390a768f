/**
 * A session's forwarded or queued requests that have no reply yet. They are kept as encoded bytes, so that they can be sent again to another master. A
 * transaction counts as one request. Hot path: `npm run bench -- standalone`.
 *
 * A large argument is not copied. It stays in the buffer that it was read into, and an empty argument takes its place among the bytes.
 */
import {IS_READ_ONLY, IS_WRITE, MAY_REPLICATE, RUNS_SCRIPT, type Command} from '../command/command.ts'
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import {COMPLETE, RequestDecoder} from '../../../resp/request-decoder.ts'
import {OWN_REQUEST_BYTES, type Request} from '../../../resp/request.ts'
import {CONTROL_UNKNOWN, controlRequest} from './protocol.ts'
import {TUNNEL_SESSION_BYTES} from './limits.ts'
import {declaresNoWrites} from '../script/no-writes.ts'
import type {CommandPort} from '../context.ts'
import type {Stream} from './stream.ts'

/** Unanswered requests that one forwarded session may have. */
const TUNNEL_SESSION_REQUESTS = 1024
/** There may be 10,000 sessions. */
const INITIAL_BYTES = 256
const KEEP_BYTES_MAX = 16 * 1024
const MULTI = Buffer.from('*1\r\n$5\r\nMULTI\r\n')
const EXEC = Buffer.from('*1\r\n$4\r\nEXEC\r\n')
export const UNKNOWN = controlRequest(CONTROL_UNKNOWN)
const EMPTY_ARGUMENT = Buffer.from('$0\r\n\r\n')
const CRLF = Buffer.from('\r\n')

type Commands = Pick<CommandPort, 'table' | 'scripting'>

interface LargeArgument {
  /** Where its empty stand-in begins. */
  at: number
  readonly bytes: Buffer
}

export class Unanswered {
  count = 0
  /** The first so many are under way. */
  sentCount = 0
  #out = new ReplyWriter(INITIAL_BYTES)
  /** Request i lies between `#bounds[#first + i]` and the next. */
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

  #close(): void {
    this.#bounds[this.#first + ++this.count] = this.#out.pos
  }

  sendRest(stream: Stream): void {
    const {buf, pos} = this.#out
    let from = this.#bounds[this.#first + this.sentCount]!
    for (const {at, bytes} of this.#large) {
      if (at < from) continue
      stream.send(buf, from, at)
      stream.give([Buffer.from(`$${bytes.length}\r\n`), bytes, CRLF])
      from = at + EMPTY_ARGUMENT.length
    }
    stream.send(buf, from, pos)
    this.sentCount = this.count
  }

  /** The first so many have their replies. */
  drop(count: number): void {
    const out = this.#out
    const bounds = this.#bounds
    this.#first += count
    this.count -= count
    this.sentCount = Math.max(0, this.sentCount - count)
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

  /** Copies of all, with their large arguments empty; none is left. */
  take(): Buffer[] {
    const bounds = this.#bounds.slice(this.#first, this.#first + this.count + 1)
    const all = bounds.slice(1).map((end, i) => Buffer.from(this.#out.buf.subarray(bounds[i], end)))
    this.drop(this.count)
    return all
  }

  /**
   * Nobody knows what became of those under way. Writes among them are replaced by UNKNOWN, and so is a read that would now see what a write behind it
   * has done. True if any was replaced. `kept`: so many at the front stay as they are. `spent`: so many at the front must not run
   * again, and are replaced whatever they do.
   */
  giveUpWrites(engine: Commands, kept: number, spent = 0): boolean {
    const {sentCount} = this
    const large = this.#largeByRequest()
    const all = this.take()
    const written = new Set<string | null>()
    for (let i = sentCount - 1; i >= kept; i--) {
      const {isWrite, keys} = accessOf(all[i]!, engine)
      const isOvertaken = written.size > 0 && keys.some((key) => key === null || written.has(key) || written.has(null))
      if (isWrite) for (const key of keys) written.add(key)
      if (isWrite || isOvertaken || i < spent) all[i] = UNKNOWN
    }
    for (const [i, bytes] of all.entries()) {
      if (bytes !== UNKNOWN) for (const one of large[i]!) this.#large.push({...one, at: this.#out.pos + one.at})
      this.addBytes(bytes)
    }
    return written.size > 0 || spent > kept
  }

  /** The large arguments of each request, with `at` counted from its beginning. */
  #largeByRequest(): LargeArgument[][] {
    return Array.from({length: this.count}, (_, i) => {
      const [from, to] = [this.#bounds[this.#first + i]!, this.#bounds[this.#first + i + 1]!]
      return this.#large.filter(({at}) => at >= from && at < to).map(({at, bytes}) => ({at: at - from, bytes}))
    })
  }
}

export function mayWrite({bits}: Command): boolean {
  return (bits & (IS_WRITE | RUNS_SCRIPT)) !== 0 && (bits & IS_READ_ONLY) === 0
}

/** Of the requests in these bytes. A key that is null stands for any. */
function accessOf(bytes: Buffer, engine: Commands): {isWrite: boolean; keys: (string | null)[]} {
  const decoder = new RequestDecoder()
  const keys: (string | null)[] = []
  let isWrite = false
  while (decoder.used < bytes.length && decoder.next(bytes, decoder.used, bytes.length) === COMPLETE) {
    const {request} = decoder
    const text = (i: number): string => bytes.toString('latin1', request.off[i], request.off[i]! + request.len[i]!)
    const found = engine.table.find(request)
    const command = (request.argc > 1 && found?.subcommands?.get(text(1).toLowerCase())) || found
    if (!command) continue
    const {bits, spec} = command
    isWrite ||= (mayWrite(command) && !declaresNoWrites(engine, {command, request})) || (bits & MAY_REPLICATE) !== 0
    const first = command.firstKeyOf(request)
    const last = Math.min(command.lastKeyOf(request), request.argc - 1)
    if (first === 0 || spec.formsKeys) keys.push(null)
    else for (let i = first; i <= last; i = command.nextKey(i, last)) keys.push(text(i))
  }
  return {isWrite, keys}
}
