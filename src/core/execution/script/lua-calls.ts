/**
 * `redis.call` for Lua: converts the arguments to a request, and the reply to a Lua value. Hot path: `npm run bench --
 * scripts`.
 */
import {writeLatin1} from '../../../base/latin1.ts'
import {spend, spendBytes} from '../../../lua/runtime/budget.ts'
import {ensureHeadroom} from '../../../lua/runtime/stack.ts'
import {Request} from '../../../resp/request.ts'
import {ReplyParser, wrapped} from './from-reply.ts'
import {ARGUMENT_GAP} from './thread-talk.ts'
import {scoreText} from '../../../resp/double-text.ts'
import type {Value} from '../../../lua/runtime/value.ts'

const REQUEST_BYTES = 64 * 1024
const CALL_STEPS = 150
const MINUS = 45

/** Executes a script's commands. Implemented by the engine (calls.ts), and by a thread's proxy for the engine. */
export interface CallServer {
  /** True if the last request had keys outside the script's bucket. */
  readonly hasStrayed: boolean
  /**
   * True if a request with keys outside the bucket ends the script, even inside `pcall`. A script of the standalone
   * port was written for one server, where the request works, so continuing without it would leave the script's work
   * half done.
   */
  readonly endsAtStray: boolean
  /** Returns a buffer that begins with the reply. It is valid until the next call. */
  execute(request: Request, proto: 2 | 3): Buffer
  /** Whether the script's user may make the request. Null if there is no such command. */
  isPermitted(request: Request): boolean | null
}

/**
 * Thrown for a request with keys outside the script's bucket, if the server has `endsAtStray` set. No `pcall` catches
 * it, so it ends the script.
 */
export class Strayed extends Error {
  override readonly name = 'Strayed'
  /** The error of the request. */
  readonly value: Value

  constructor(value: Value) {
    super()
    this.value = value
  }
}

export class LuaCalls {
  /** The RESP version of the replies that the script gets. */
  proto: 2 | 3 = 2
  /** True if the last call returned an error. */
  hasFailed = false
  /** True if the last call failed because its keys are outside the script's bucket. */
  hasStrayed = false
  readonly #server: CallServer
  readonly #request = new Request()
  readonly #bytes = Buffer.allocUnsafeSlow(REQUEST_BYTES)
  readonly #parser = new ReplyParser()

  constructor(server: CallServer) {
    this.#server = server
    this.reset()
  }

  /** Called between scripts. */
  reset(): void {
    this.proto = 2
    this.hasStrayed = false
    this.#request.buf = this.#bytes
  }

  /** Runs a command and returns its reply. An error reply is a table with `err`. May throw Strayed. */
  call(args: readonly Value[]): Value {
    spend(CALL_STEPS)
    ensureHeadroom()
    this.hasStrayed = false
    const malformed = this.makeRequest(args)
    this.hasFailed = true
    if (malformed !== null) return wrapped('err', malformed)
    const reply = this.#server.execute(this.#request, this.proto)
    this.hasFailed = reply[0] === MINUS
    this.hasStrayed = this.#server.hasStrayed
    const value = this.#parser.parse(reply)
    if (this.hasStrayed && this.#server.endsAtStray) throw new Strayed(value)
    return value
  }

  /** Whether the user may make the request that `makeRequest` built last. Null if there is no such command. */
  isPermitted(): boolean | null {
    ensureHeadroom()
    return this.#server.isPermitted(this.#request)
  }

  /** Builds the request from Lua values. Returns an error text if they are invalid, or else null. */
  makeRequest(args: readonly Value[]): string | null {
    const request = this.#request
    if (args.length === 0) return 'ERR Please specify at least one argument for this redis lib call'
    let at = 0
    for (let i = 0; i < args.length; i++) {
      const value = args[i]
      const text = typeof value === 'number' ? argumentText(value) : value
      if (typeof text !== 'string') return 'ERR Lua redis lib command arguments must be strings or integers'
      spendBytes(text.length)
      at += ARGUMENT_GAP
      if (at + text.length > request.buf.length) request.buf = grown(request.buf, at + text.length)
      writeLatin1(request.buf, at, text)
      request.off[i] = at
      at += request.len[i] = text.length
    }
    request.argc = args.length
    request.isTagged = false
    return null
  }
}

function argumentText(value: number): string {
  if (Number.isSafeInteger(value)) return `${value}`
  if (Number.isInteger(value) && Math.abs(value) <= 2 ** 62) return String(BigInt(value))
  return Number.isNaN(value) ? 'nan' : scoreText(value)
}

function grown(bytes: Buffer, length: number): Buffer {
  const larger = Buffer.allocUnsafeSlow(length * 2)
  bytes.copy(larger)
  return larger
}
