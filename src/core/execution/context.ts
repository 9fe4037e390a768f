/**
 * What a running command works with: its arguments in place, the keyspace to read, `effects` to write, and `out` to
 * reply. One object serves all commands in turn, so nothing in it outlives the call.
 *
 * The error texts that many commands share are also defined here.
 */
import type {Following} from './database/following.ts'
import type {Database, Databases} from './database/databases.ts'
import type {ReplyWriter} from '../../resp/reply-writer.ts'
import {KEY_BYTES_MAX, VALUE_BYTES_MAX} from '../../constants.ts'
import {expireAt} from '../storage/keyspace/node.ts'
import {PREFETCH_MAX} from '../storage/keyspace/prefetch.ts'
import {EVENT_MISS} from '../storage/changes/events.ts'
import type {Effects} from '../storage/changes/effects.ts'
import type {Keyspace} from '../storage/keyspace/keyspace.ts'
import type {Types} from '../storage/types/registry.ts'
import type {Change} from '../../record/codec.ts'
import type {Attempt, Session} from './session/session.ts'
import type {CommandTable} from './command/command-table.ts'
import {IS_WRITE, type Command} from './command/command.ts'
import {parseInt64, parseSafeInteger} from '../../base/numbers.ts'
import {Request} from '../../resp/request.ts'
import {NO_DATABASE} from './command/database-indexes.ts'
import type {ClusterPort, DataPort, ServerPort} from './ports.ts'
import type {Scripting} from './script/scripting.ts'
import type {Restrictions} from './acl/restrictions.ts'
import type {DatabaseSizes} from './sizes/database-sizes.ts'
import type {Job} from './waiting/parking.ts'
import type {LateReply, Pace, Wait} from './waiting/waits.ts'

export const ERR_SYNTAX = 'ERR syntax error'
export const ERR_NOT_INTEGER = 'ERR value is not an integer or out of range'
export const ERR_NOT_FLOAT = 'ERR value is not a valid float'
export const ERR_WRONG_TYPE = 'WRONGTYPE Operation against a key holding the wrong kind of value'
export const ERR_NO_SUCH_KEY = 'ERR no such key'
export const ERR_TOO_LONG = 'ERR string exceeds maximum allowed size (proto-max-bulk-len)'
export const ERR_OUT_OF_MEMORY = "OOM command not allowed when used memory > 'maxmemory'."
export const ERR_INDEX = 'ERR index out of range'

/** No key, name or option is longer. */
const TEXT_BYTES_MAX = KEY_BYTES_MAX

/** What `execute` says of a request. */
export const DONE = 0
/** Not executed: its bucket or a key is parked; the driver keeps the request and gives it again when it is woken. */
export const PARKED = 1
/** Taken, and answered later through `Host.complete`; the session's next request must wait for that. */
export const WAITING = 2
/**
 * Not executed: its database is not served here, and the driver passes it on. Of EXEC the whole transaction, which is
 * still open.
 */
export const ELSEWHERE = 3

/** How a master runs a request of an older entry node once. routing/older/receipt-keys.ts implements it. */
export interface ReceiptKeys {
  /** False: the request was answered from its receipt, or must wait or go elsewhere. */
  admit(c: Context, attempt: Attempt): boolean
  /** Runs the request, and writes its receipt. */
  run(c: Context, attempt: Attempt, run: () => void): void
  /** Writes the receipt of a hold. A `reply` of null is too large to be sent. */
  write(c: Context, attempt: Attempt, reply: readonly Buffer[] | null): void
}

/** All that a command may ask of the engine; ports.ts has the narrower views. */
export interface CommandPort extends DataPort, ClusterPort, ServerPort {
  minReplicas: number
  readonly firstStepBudget: number
  readonly scripting: Scripting<Context>
  readonly databases: Databases
  readonly databaseSizes: DatabaseSizes
  readonly restrictions: Restrictions
  readonly following: Following
  readonly receiptKeys: ReceiptKeys
  /** The commands of the session's port. */
  tableOf(session: Session): CommandTable
  runInScript(context: Context, command: Command): void
  feedMonitors(context: Context): void
  startJob(context: Context, job: Job): void
  within<T>(context: Context, work: () => T): T
  runQueued(command: Command, request: Request): void
  bucketOfArgument(request: Request, i: number): number
}

export class Context {
  readonly engine: CommandPort
  readonly keyspace: Keyspace
  readonly types: Types
  readonly effects: Effects
  session!: Session
  request: Request = new Request()
  out!: ReplyWriter
  command!: Command
  /** Bucket of the command's keys; -1 without keys. */
  bucket = -1
  /** Room for a short value that a command forms: a number. */
  readonly scratch: Buffer = Buffer.alloc(64)
  /** Hash of the key that `lookup` looked up last. */
  hash = 0
  /** Of a command that changes its key again and again: the key's node now, 0 = there is none (any more). */
  node = 0
  /** Unix ms. */
  now = 0
  /** What the engine answers to the driver. */
  verdict = DONE
  /** The command wrote an error: for statistics. */
  hasFailed = false
  /** What the command wrote are pushes, which CLIENT REPLY does not hold back. */
  isConfirmed = false
  /** Of a script's commands: counts steps against its budget, and throws when that is spent. */
  spend: ((steps: number) => void) | null = null
  /** It serves the commands of a script. */
  isOfScript = false
  /** A script's command was refused because it reaches beyond the script's bucket. */
  hasStrayed = false
  /** In a transaction or a long script: the job that the last command has left. It writes that command's reply. */
  pending: Job | null = null

  constructor(engine: CommandPort, effects: Effects) {
    this.engine = engine
    this.effects = effects
    this.keyspace = effects.keyspace
    this.types = effects.keyspace.types
  }

  /** The longest string that the command may build. */
  get stringBytesMax(): number {
    return this.session.isOfOtherServer ? VALUE_BYTES_MAX : this.engine.restrictions.bulkBytesMax
  }

  get argc(): number {
    return this.request.argc
  }

  /** Keys and fields that expire at this time or before are gone for the command. Unix ms. */
  get expiredAt(): number {
    return this.session.isOfOtherServer ? Number.NEGATIVE_INFINITY : this.now
  }

  /** The one that the session has selected; null on the cluster port. */
  get database(): Database | null {
    const index = this.session.database
    return index === NO_DATABASE ? null : this.engine.databases.of(index)
  }

  /** Bytes at the beginning of each key that the client does not know of. */
  get tagBytes(): number {
    return this.database?.prefix.length ?? 0
  }

  /** Answers with the key that is argument `i`, as the client named it. */
  replyKey(i: number): void {
    const {request, tagBytes} = this
    this.out.bulk(request.buf, request.off[i]! + tagBytes, request.len[i]! - tagBytes)
  }

  /** The live node of the key that is argument `i`, or 0; a key whose time has come is deleted first. */
  lookup(i: number, hash = this.#hashOf(i)): number {
    const node = this.peek(i, hash)
    if (node !== 0 && !this.session.isNoTouch) this.keyspace.usage.touch(node)
    return node
  }

  #hashOf(i: number): number {
    const {request} = this
    return i === 1 && request.bucket >= 0
      ? request.hash
      : this.keyspace.hash(request.buf, request.off[i]!, request.len[i]!)
  }

  /**
   * The hash of argument `i`, for a command that looks up argument 1 and each `step`-th after it, in order. It warms
   * the cache for the next ones.
   */
  hashAhead(i: number, step: number): number {
    const {prefetch} = this.keyspace
    const place = ((i - 1) / step) % PREFETCH_MAX
    if (place === 0) prefetch.runOnArguments(this.bucket, this.request, i, step)
    return prefetch.hashes[place]!
  }

  /** As `lookup`, but the key does not count as used. */
  peek(i: number, hash = this.#hashOf(i)): number {
    const request = this.request
    const from = request.off[i]!
    const length = request.len[i]!
    this.hash = hash
    const node = this.keyspace.find(this.bucket, hash, request.buf, from, length)
    if (node === 0) return 0
    const memory = this.keyspace.memory
    if (expireAt(memory, node) <= this.now && !this.session.isOfOtherServer) {
      // A write may add the key again, so hiding the old one would leave two of that name.
      if ((this.command.bits & IS_WRITE) !== 0) this.effects.deleteExpired(this.bucket, node)
      else this.effects.expire(this.bucket, node)
      return 0
    }
    return node
  }

  /** As `lookup`, counted as a hit or a miss. */
  lookupRead(i: number, hash = this.#hashOf(i)): number {
    const node = this.lookup(i, hash)
    if (node === 0) this.#missed(i)
    else this.engine.stats.keyspaceHits++
    return node
  }

  /** As `lookupRead`, but the key does not count as used: for questions about a key that are not about its value. */
  peekRead(i: number): number {
    const node = this.peek(i)
    if (node === 0) this.#missed(i)
    else this.engine.stats.keyspaceHits++
    return node
  }

  #missed(i: number): void {
    this.engine.stats.keyspaceMisses++
    if (this.engine.roles.isServing(this.bucket)) this.notify(EVENT_MISS, 'keymiss', i)
  }

  /** Tells who wants to know (changes/events.ts) that this happened to the key that is argument `i`. */
  notify(kind: number, event: string, i = 1): void {
    const {events} = this.effects
    if ((events.mask & kind) === 0) return
    const {buf, off, len} = this.request
    events.emit(kind, event, buf, off[i]!, len[i]!)
  }

  /**
   * A change of the key that is argument `i`, which was looked up last; `node`: what it has now, or 0. The command adds
   * the rest and applies it, and looks nothing up meanwhile.
   */
  changeOf(i: number, node: number, op: number): Change {
    const {request} = this
    const {change} = this.effects
    change.op = op
    change.bucket = this.bucket
    change.hash = this.hash
    change.node = node
    change.setKey(request.buf, request.off[i]!, request.len[i]!)
    return change
  }

  /** Argument `i` as text, the beginning of it if it is huge; keys and values that are shown to nobody stay bytes. */
  text(i: number): string {
    return this.#string('utf8', i)
  }

  /** Argument `i`, byte for byte as Latin-1, the beginning of it if it is huge: for use as a JavaScript map's key. */
  latin1(i: number): string {
    return this.#string('latin1', i)
  }

  /** JavaScript has no strings as long as an argument may be. */
  #string(encoding: BufferEncoding, i: number): string {
    const request = this.request
    const from = request.off[i]!
    return request.buf.toString(encoding, from, from + Math.min(request.len[i]!, TEXT_BYTES_MAX))
  }

  /** A copy of argument `i`. */
  copy(i: number): Buffer {
    const request = this.request
    return Buffer.from(request.buf.subarray(request.off[i], request.off[i]! + request.len[i]!))
  }

  /** True if argument `i` is this upper-case word, in any case. */
  is(i: number, word: string): boolean {
    const request = this.request
    if (request.len[i] !== word.length) return false
    const buf = request.buf
    const from = request.off[i]!
    for (let j = 0; j < word.length; j++) {
      const byte = buf[from + j]!
      if ((byte >= 97 && byte <= 122 ? byte - 32 : byte) !== word.charCodeAt(j)) return false
    }
    return true
  }

  /** Argument `i` as an integer of at most 2^53 in size; NaN if it is none or larger. */
  integer(i: number): number {
    const request = this.request
    return parseSafeInteger(request.buf, request.off[i]!, request.len[i]!)
  }

  /** Argument `i` as a signed 64-bit integer; null if it is none. */
  int64(i: number): bigint | null {
    const request = this.request
    return parseInt64(request.buf, request.off[i]!, request.len[i]!)
  }

  /** As `int64`, for an index or a count: not exact beyond 2^53, NaN if it is none. */
  index(i: number): number {
    const value = this.integer(i)
    return Number.isNaN(value) ? Number(this.int64(i) ?? Number.NaN) : value
  }

  /** The command writes no reply now. The function that it gets answers later, once (waiting/waits.ts). */
  defer(): LateReply {
    this.verdict = WAITING
    return this.engine.waits.defer(this.session)
  }

  /** As `defer`, for work that may refuse to begin: `begin` then returns the error. */
  deferOrFail(begin: (reply: LateReply) => string | null): void {
    const error = begin(this.defer())
    if (error === null) return
    this.verdict = DONE
    this.fail(error)
  }

  /** The command writes no reply now. It is answered when the wait is over. */
  answerWhen(wait: Wait, pace?: Pace): void {
    this.verdict = WAITING
    this.engine.waits.add(this.session, wait, pace)
  }

  fail(error: string): void {
    this.hasFailed = true
    this.engine.stats.countError(error)
    this.out.error(error)
  }

  wrongArity(): void {
    this.fail(`ERR wrong number of arguments for '${this.command.fullName}' command`)
  }
}
