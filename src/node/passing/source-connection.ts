/**
 * One session's connection to the old server. It takes the place of a forwarded session
 * (routing/master/forwarded-session.ts): it reads the requests of a tunnel's stream, and gives the replies and notes
 * that a master would give.
 *
 * It never closes its stream, because the batch sender would then treat writes that were never sent as lost. When it
 * ends, it waits for the outstanding replies, and hands back all later requests.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {formatAddress, type Address} from '../../base/address.ts'
import {sha1} from '../../base/native/sha1.ts'
import {DEFAULT_USER} from '../../base/user-names.ts'
import {loginOf} from '../../client/connection/handshake.ts'
import {openSocket} from '../../client/connection/socket.ts'
import {IS_BLOCKING, IS_READ_ONLY, RUNS_SCRIPT} from '../../core/execution/command/command.ts'
import {UNKNOWN_REPLY} from '../../core/execution/database/unknown-outcome.ts'
import {Refusal} from '../../core/execution/script/shebang.ts'
import {COMPLETE, RequestDecoder} from '../../resp/request-decoder.ts'
import * as talk from '../../core/routing/stream-protocol.ts'
import {ReplySplitter, type ReplySink} from '../../tunnel/reply-splitter.ts'
import {OWN_CLIENT_NAME, type SourceLogin} from '../../protocol/migration.ts'
import {encodeRequest, type Argument} from '../../resp/request-encoder.ts'
import type {Socket} from 'node:net'
import type {Command} from '../../core/execution/command/command.ts'
import type {Engine} from '../../core/engine.ts'
import type {Stream, StreamReader} from '../../tunnel/stream.ts'

export const CONNECT_MS = 1_000
/** The pause between repeats of CLIENT UNBLOCK, which fails if the client's command has not blocked yet. */
const UNBLOCK_MS = 10
/** A server that is no longer the master gets this long to send its outstanding replies. */
const FORMER_MASTER_MS = 1_000
/** A SHA-1 that no script has. It is sent in EVALSHA to make the old server reply NOSCRIPT. */
const NO_SCRIPT = Buffer.from('0'.repeat(40))
const UNBLOCKED = Buffer.from('-UNBLOCKED')

export interface PassingTarget {
  readonly address: Address
  readonly login: SourceLogin
}

interface Owner {
  readonly engine: Engine
  readonly target: PassingTarget | null
  readonly connections: Set<SourceConnection>
  warn(problem: string): void
  /** Sends CLIENT UNBLOCK to the old server. Resolves to false if the client was not blocked. */
  unblock(target: PassingTarget, clientId: string): Promise<boolean>
}

/**
 * An outstanding reply from the old server. It answers a client's request, or an internal one (`own`), whose reply goes
 * to `take`.
 */
interface Due {
  readonly kind: 'read' | 'write' | 'blocking' | 'transaction' | 'own'
  readonly take?: (reply: Buffer) => void
}

const OWN: Due = {kind: 'own'}
const DUE = {read: {kind: 'read'}, write: {kind: 'write'}, blocking: {kind: 'blocking'}} as const

export class SourceConnection implements StreamReader, ReplySink {
  readonly #owner: Owner
  readonly #stream: Stream
  readonly #decoder = new RequestDecoder()
  readonly #splitter = new ReplySplitter(this)
  /** `#queue` has the requests that were not sent yet, and `#due` the outstanding replies to those that were. */
  #queue: Buffer[][] = []
  #due: Due[] = []
  #target: PassingTarget | null = null
  #socket: Socket | null = null
  /** In the step `asking`, an internal request must be answered before more of the queue is sent. */
  #step: 'new' | 'asking' | 'open' | 'ending' | 'ended' = 'new'
  /**
   * `#wanted` is the session's state according to the batch sender. `#told` is the state last set on the old server.
   */
  #wanted: talk.SessionState | null = null
  #told = {database: 0, proto: 2, name: null as string | null}
  /** The user that is logged in on the old server. Null if it is the migration follower's user. */
  #user: string | null = null
  #clientId = ''
  #inTransaction = false
  #isUnblocking = false
  /** The SHA-1s of the scripts that this connection has loaded on the old server. */
  readonly #scripts = new Set<string>()

  constructor(owner: Owner, stream: Stream) {
    this.#owner = owner
    this.#stream = stream
  }

  get isWaiting(): boolean {
    return this.#due.some(({kind}) => kind !== 'own')
  }

  data(bytes: Buffer, from: number, to: number): void {
    const decoder = this.#decoder
    for (let at = from; at < to && decoder.next(bytes, at, to) === COMPLETE; at = decoder.used) {
      const {argc, buf, off, len} = decoder.request
      const args = Array.from({length: argc}, (_, i) => buf.subarray(off[i], off[i]! + len[i]!))
      this.#queue.push(buf === bytes ? args : args.map((arg) => Buffer.from(arg)))
    }
    this.#goOn()
  }

  #goOn(): void {
    if (this.#step === 'new' && this.#hasRequests) return void this.#connect()
    if (this.#step === 'open' && this.#owner.target === null && this.#hasRequests) this.#step = 'ending'
    if (this.#step === 'open') this.#sendQueue()
    if (this.#step === 'ending' && !this.isWaiting) this.#end()
    if (this.#step === 'ended' && this.#hasRequests) this.#handBack(talk.NOTE_HANDED_BACK)
  }

  get #hasRequests(): boolean {
    return this.#queue.some(([name]) => name!.length > 0)
  }

  async #connect(): Promise<void> {
    const target = (this.#target = this.#owner.target)
    this.#step = 'asking'
    if (target === null) return this.#lose()
    this.#owner.connections.add(this)
    const socket = await openSocket(target.address, {tls: target.login.tls, connectTimeoutMs: CONNECT_MS}).catch(
      (error: unknown) => this.#lose((error as Error).message),
    )
    if (!socket) return
    socket.on('error', () => undefined)
    if (this.#step !== 'asking') return void socket.destroy()
    this.#socket = socket
    socket.on('data', (bytes: Buffer) => this.#receive(bytes)).on('close', () => this.#lose())
    const login = loginOf(target.login)
    if (login !== null) this.#require(['AUTH', ...login])
    this.#ask(['CLIENT', 'ID'], (reply) => (this.#clientId = /^:(\d+)/.exec(reply.toString())?.[1] ?? ''))
    this.#ask(['ROLE'], (reply) => {
      if (/^\*\d+\r\n\$5\r\nslave\r\n/.test(reply.toString())) return this.#lose('it is a replica')
      this.#resume()
    })
  }

  #ask(args: readonly Argument[], take?: (reply: Buffer) => void): void {
    this.#send(args, take ? {kind: 'own', take} : OWN)
  }

  /**
   * Sends an internal request that the client's requests wait for. If it fails, the connection ends and they never run.
   */
  #require(args: readonly Argument[], then?: () => void): void {
    this.#ask(args, (reply) => {
      if (reply.toString('latin1', 0, 1) === '-') this.#lose(`${String(args[0])}: ${reply.toString().slice(1, -2)}`)
      else then?.()
    })
  }

  #send(args: readonly Argument[], due: Due): void {
    this.#due.push(due)
    this.#socket!.write(encodeRequest(args))
  }

  #sendQueue(): void {
    const socket = this.#socket!
    let sent = 0
    socket.cork()
    while (sent < this.#queue.length && this.#step === 'open' && this.#pass(this.#queue[sent]!)) sent++
    socket.uncork()
    this.#queue.splice(0, sent)
  }

  /**
   * Sends one request to the old server. Returns false if the request must first wait for a reply or for more input.
   */
  #pass(args: Buffer[]): boolean {
    const name = lowerCase(args[0]!)
    if (name === '') return this.#control(args[1]!.toString(), args[2]!)
    if (!this.#inTransaction && !(this.#logIn([]) && this.#describeSession())) return false
    if (name === 'multi' && !this.#prepareTransaction(args)) return false
    const command = this.#owner.engine.table.byName.get(name)
    if (!this.#inTransaction && !this.#logIn([args])) return false
    if (!this.#inTransaction && name === 'xread' && !this.#resolveLastIds(args)) return false
    if (!this.#inTransaction) this.#shareScript(args)
    // SELECT or HELLO in a transaction may change the session, so set its state again before the next request.
    if (name === 'select' || name === 'hello') this.#told = {...this.#told, database: -1, proto: 0}
    this.#inTransaction = name === 'multi' || (this.#inTransaction && name !== 'exec')
    this.#send(args, this.#inTransaction ? OWN : name === 'exec' ? {kind: 'transaction'} : dueOf(command))
    return true
  }

  #control(kind: string, text: Buffer): boolean {
    if (kind === talk.CONTROL_STATE) this.#wanted = JSON.parse(text.toString()) as talk.SessionState
    else if (kind === talk.CONTROL_UNWATCH) this.#ask(['UNWATCH'])
    return true
  }

  /** True if the old server has the session's database, protocol and name. Otherwise sends them, and returns false. */
  #describeSession(): boolean {
    const [{database, proto, name}, told] = [this.#wanted!, this.#told]
    if (database === told.database && proto === told.proto && name === told.name) return true
    this.#told = {database, proto, name}
    this.#step = 'asking'
    if (name !== told.name)
      this.#ask(['CLIENT', 'SETNAME', name === '' ? OWN_CLIENT_NAME : `${OWN_CLIENT_NAME}:${name}`])
    // Redis 5 has no HELLO, and a client that has never asked for RESP3 needs none.
    if (proto === 3) this.#require(['HELLO', 3])
    else if (told.proto !== 2) this.#ask(['HELLO', 2])
    this.#require(['SELECT', database], () => this.#resume())
    return false
  }

  #resume(): void {
    if (this.#step === 'asking') this.#step = 'open'
  }

  /** True if the whole transaction has arrived and can be sent. Its scripts are loaded first, outside of the MULTI. */
  #prepareTransaction(multi: Buffer[]): boolean {
    const rest = this.#queue.slice(this.#queue.indexOf(multi))
    const end = rest.findIndex(([name]) => lowerCase(name!) === 'exec')
    if (end < 0 || !this.#logIn(rest.slice(0, end))) return false
    for (const args of rest.slice(0, end)) this.#shareScript(args)
    return true
  }

  /**
   * True if the connection has the right user for these requests. The node has checked their permissions, so the
   * follower's user will do, but only the old server sees which keys a script or SORT uses. For those a user with
   * limited permissions logs in there, and stays logged in.
   */
  #logIn(requests: readonly Buffer[][]): boolean {
    const {users, table, following} = this.#owner.engine
    const name = this.#wanted!.user ?? DEFAULT_USER
    if (name === this.#user) return true
    const isLimited = !users.named(name)?.mayDoAll
    const needsOwn = isLimited && requests.some(([word]) => hidesKeys(table.byName.get(lowerCase(word!))))
    if (!needsOwn && this.#user === null) return true
    this.#user = needsOwn ? name : null
    this.#step = 'asking'
    const own = [Buffer.from(name, 'latin1'), following.passwords.get(name) ?? '']
    this.#require(['AUTH', ...(needsOwn ? own : (loginOf(this.#target!.login) ?? [DEFAULT_USER, '']))], () =>
      this.#resume(),
    )
    return false
  }

  /**
   * Makes a script known to both kv and the old server, because a client may send its EVALSHA before or after the
   * cutover. The old server's scripts cannot be read. So a script that only the old server has gets NOSCRIPT now, while
   * the client can still load it, and not later in the middle of a connection.
   */
  #shareScript(args: Buffer[]): void {
    const [name, script] = args
    const kind = script && /^eval(sha)?(_ro)?$/i.exec(name!.toString('latin1'))
    if (!kind) return
    const {scripting} = this.#owner.engine
    const sha = kind[1] ? lowerCase(script) : sha1(script)
    const source = kind[1] ? scripting.sourceOf(sha) : undefined
    if (source !== undefined && !this.#scripts.has(sha)) {
      this.#scripts.add(sha)
      this.#ask(['SCRIPT', 'LOAD', Buffer.from(source, 'latin1')])
    }
    if (kind[1] && source === undefined) args[1] = NO_SCRIPT
    if (kind[1]) return
    try {
      scripting.compiled(sha, script.toString('latin1'))
      scripting.share(sha)
    } catch (error) {
      if (!(error instanceof Refusal)) throw error
    }
  }

  /**
   * True if the XREAD has no `$`. Otherwise replaces one `$` with the stream's last id, so that repeating the request
   * after the cutover misses no entry.
   */
  #resolveLastIds(args: Buffer[]): boolean {
    const streams = args.findIndex((arg) => arg.toString('latin1').toUpperCase() === 'STREAMS')
    const count = (args.length - streams - 1) / 2
    const at = args.findIndex((arg, i) => i > streams + count && arg.toString('latin1') === '$')
    if (streams < 0 || !Number.isInteger(count) || at < 0) return true
    this.#step = 'asking'
    this.#ask(['XREVRANGE', args[at - count]!, '+', '-', 'COUNT', 1], (reply) => {
      args[at] = Buffer.from(/^\*1\r\n\*2\r\n\$\d+\r\n(\d+-\d+)/.exec(reply.toString('latin1', 0, 80))?.[1] ?? '0-0')
      this.#note(talk.NOTE_REPHRASED, [encodeRequest(args)])
      this.#resume()
    })
    return false
  }

  #receive(bytes: Buffer): void {
    const wasWaiting = this.isWaiting
    this.#splitter.receive(bytes, 0, bytes.length)
    // The old server tracks no keys for this client, so invalidate the client's whole cache after each reply.
    if (wasWaiting && this.#wanted?.tracking) this.#note(talk.NOTE_INVALIDATE, [])
    this.#goOn()
  }

  replies(bytes: Buffer, from: number, to: number, count: number): void {
    if (count === 1) return this.longReply([bytes.subarray(from, to)])
    if (
      this.#due.length >= count &&
      this.#due.every(({kind}, i) => i >= count || kind === 'read' || kind === 'write')
    ) {
      this.#due.splice(0, count)
      return void this.#stream.send(bytes, from, to)
    }
    ReplySplitter.eachReply(bytes, from, to, this)
  }

  longReply(pieces: readonly Buffer[]): void {
    const due = this.#due.shift()
    if (due === undefined) return
    if (due.kind === 'own') return due.take?.(Buffer.concat(pieces))
    if (due.kind === 'transaction') return this.#note(talk.NOTE_TRANSACTION, pieces)
    const isRecalled = this.#isUnblocking && Buffer.concat(pieces, UNBLOCKED.length).equals(UNBLOCKED)
    this.#isUnblocking = false
    if (isRecalled) this.#handBack(talk.NOTE_UNSERVED)
    else for (const piece of pieces) this.#stream.send(piece)
  }

  /** Called if a reply looks like one of kv's internal notes. No Redis reply does, so the connection is dropped. */
  note(): void {
    this.#lose('it does not speak RESP')
  }

  #note(kind: number, body: readonly Buffer[]): void {
    for (const piece of talk.noteOf(kind, body)) this.#stream.send(piece)
  }

  /** Cancels a blocked request. The connection then ends, so that a late CLIENT UNBLOCK cannot hit the next request. */
  recalled(): void {
    if (this.#isUnblocking || !this.#due.some(({kind}) => kind === 'blocking')) return
    this.#isUnblocking = true
    this.#step = 'ending'
    void this.#unblock()
  }

  async #unblock(): Promise<void> {
    try {
      while (this.#isUnblocking && !(await this.#owner.unblock(this.#target!, this.#clientId))) await sleep(UNBLOCK_MS)
    } catch {
      // If CLIENT UNBLOCK fails, half-close the socket. The old server then sends anything it has popped, and closes
      // too.
      this.#socket?.end()
    }
  }

  /**
   * Ends this connection unless it leads to `master`, the only server that may get requests now (null if none may).
   * `isOver` is true if the migration has ended.
   */
  keepOnlyTo(master: Address | null, isOver: boolean): void {
    if (master !== null && formatAddress(master) === formatAddress(this.#target!.address)) return
    if (master !== null || isOver) setTimeout(() => this.#lose(), FORMER_MASTER_MS).unref()
    this.#step = 'ending'
    this.recalled()
    this.#goOn()
  }

  /**
   * Handles a lost or unusable connection. If a write was in flight, all unanswered requests get an error. Otherwise
   * they are handed back, to be sent again.
   */
  #lose(problem?: string): void {
    if (this.#step === 'ended') return
    if (problem !== undefined) this.#owner.warn(problem)
    const owed = this.#due.filter(({kind}) => kind !== 'own')
    this.#end()
    if (owed.some(({kind}) => kind === 'write' || kind === 'transaction'))
      this.#stream.send(Buffer.concat(owed.map(() => UNKNOWN_REPLY)))
    else if (owed.length > 0) return this.#handBack(talk.NOTE_UNSERVED)
    this.#goOn()
  }

  #handBack(kind: number): void {
    this.#end()
    this.#queue = []
    this.#note(kind, [])
  }

  #end(): void {
    this.#step = 'ended'
    this.#due = []
    this.#isUnblocking = false
    this.#socket?.destroy()
    this.#owner.connections.delete(this)
  }

  closed(): void {
    this.#queue = []
    this.#end()
  }
}

function lowerCase(word: Buffer): string {
  return word.toString('latin1').toLowerCase()
}

function hidesKeys(command: Command | undefined): boolean {
  return command !== undefined && ((command.bits & RUNS_SCRIPT) !== 0 || command.fullName.startsWith('sort'))
}

function dueOf(command: Command | undefined): Due {
  if (command === undefined) return DUE.write
  if ((command.bits & IS_BLOCKING) !== 0) return DUE.blocking
  return (command.bits & IS_READ_ONLY) !== 0 || command.fullName === 'watch' ? DUE.read : DUE.write
}
