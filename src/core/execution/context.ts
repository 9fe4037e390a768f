/**
 * The context of a running command: its arguments in place, the keyspace to read, `effects` to write, and `out` to
 * reply. One object serves all commands in turn, so nothing in it outlives the call.
 *
 * The error texts that many commands share are also defined here.
 */
import type {Following} from './database/following.ts'
import type {Database, Databases} from './database/databases.ts'
import type {TagUsage} from './database/tag-usage.ts'
import type {ReplyWriter} from '../../resp/reply-writer.ts'
import {KEY_BYTES_MAX, VALUE_BYTES_MAX} from '../../constants.ts'
import {expireAt, isCompressed} from '../storage/keyspace/node.ts'
import {PREFETCH_MAX} from '../storage/keyspace/prefetch.ts'
import {EVENT_MISS} from '../storage/changes/events.ts'
import type {Effects} from '../storage/changes/effects.ts'
import type {Keyspace} from '../storage/keyspace/keyspace.ts'
import type {Types} from '../storage/types/registry.ts'
import {OP_DELETE} from '../../record/op.ts'
import type {Change} from '../../record/codec.ts'
import type {Session} from './session/session.ts'
import type {CommandTable} from './command/command-table.ts'
import {IS_WRITE, type Command} from './command/command.ts'
import {parseInt64, parseSafeInteger} from '../../base/numbers.ts'
import {Request} from '../../resp/request.ts'
import {NO_DATABASE} from './command/database-indexes.ts'
import {NO_TAG} from '../../base/database-tag.ts'
import type {ClusterPort, DataPort, ServerPort} from './ports.ts'
import type {Scripting} from './script/scripting.ts'
import type {Restrictions} from './acl/restrictions.ts'
import type {DatabaseSizes} from './sizes/database-sizes.ts'
import type {Job} from './waiting/parking.ts'
import type {LateReply, Pace, Wait} from './waiting/waits.ts'
import type {Program} from './script/program.ts'
import type {HeldQuery} from './search/held-query.ts'

export const ERR_SYNTAX = 'ERR syntax error'
export const ERR_NOT_INTEGER = 'ERR value is not an integer or out of range'
export const ERR_NOT_FLOAT = 'ERR value is not a valid float'
export const ERR_WRONG_TYPE = 'WRONGTYPE Operation against a key holding the wrong kind of value'
export const ERR_NO_SUCH_KEY = 'ERR no such key'
export const ERR_TOO_LONG = 'ERR string exceeds maximum allowed size (proto-max-bulk-len)'
export const ERR_OUT_OF_MEMORY = "OOM command not allowed when used memory > 'maxmemory'."
export const ERR_INDEX = 'ERR index out of range'

/** The most bytes of an argument that are converted to a string. No key, name or option is longer. */
const TEXT_BYTES_MAX = KEY_BYTES_MAX

/** The verdicts of `Engine.execute`. DONE means that the request is answered. */
export const DONE = 0
/**
 * Not executed, because its bucket or a key is parked. The driver keeps the request, and retries it when the session is
 * woken.
 */
export const PARKED = 1
/** Accepted, and answered later through `Host.complete`. The session's next request must wait until then. */
export const WAITING = 2
/**
 * Not executed, because this node does not serve its database. The driver forwards the request. For EXEC it forwards
 * the whole transaction, which is still open.
 */
export const ELSEWHERE = 3

/** The engine's full interface for commands. ports.ts has the narrower ones. */
export interface CommandPort extends DataPort, ClusterPort, ServerPort {
  readonly firstStepBudget: number
  readonly scripting: Scripting<Context>
  readonly databases: Databases
  readonly tagUsage: TagUsage
  readonly databaseSizes: DatabaseSizes
  readonly restrictions: Restrictions
  readonly following: Following
  /** The commands of the session's port. */
  tableOf(session: Session): CommandTable
  runInScript(context: Context, command: Command): void
  runInBranch(context: Context, command: Command): void
  feedMonitors(context: Context, from?: string): void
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
  /** Scratch space for a short value that a command formats, such as a number. */
  readonly scratch: Buffer = Buffer.alloc(64)
  /** Hash of the key that `lookup` looked up last. */
  hash = 0
  /** For a command that changes its key several times: the key's current node, or 0 if the key does not exist. */
  node = 0
  /** Unix ms. */
  now = 0
  /** The verdict that `Engine.execute` returns to the driver. */
  verdict = DONE
  /** True if the command replied with an error. Used for statistics. */
  hasFailed = false
  /** True if the command's output consists of pushes, which CLIENT REPLY does not suppress. */
  isConfirmed = false
  /**
   * If set, a job runs to its end at once. A short script sets it to charge the steps to its budget, and it throws when
   * that is used up.
   */
  spend: ((steps: number) => void) | null = null
  /** True if this context runs the commands of a script. */
  isOfScript = false
  /** True if this context runs the calls of a transaction's branch. The entry node counts its client's commands. */
  isOfBranch = false
  /** If set, a command that runs a script passes it to this function instead. */
  takesProgram: ((program: Program, keyCount: number) => void) | null = null
  /** If set, a command that reads an index passes its search to this function instead. */
  takesQuery: ((query: HeldQuery) => void) | null = null
  /** True if a script's command was refused for using a key outside the script's bucket. */
  hasStrayed = false
  /** In a transaction or long script: the unfinished job of the last command. The job writes that command's reply. */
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

  /** The database that the session has selected. Null on the cluster port. */
  get database(): Database | null {
    const index = this.session.database
    return index === NO_DATABASE ? null : this.engine.databases.of(index)
  }

  /** The tag of the selected database, or NO_TAG on the cluster port. */
  get tag(): number {
    return this.database?.tag ?? NO_TAG
  }

  /** The length of the database's prefix, which begins each key and is hidden from the client. */
  get tagBytes(): number {
    return this.database?.prefix.length ?? 0
  }

  /** Answers with the key that is argument `i`, as the client named it. */
  replyKey(i: number): void {
    const {request, tagBytes} = this
    this.out.bulk(request.buf, request.off[i]! + tagBytes, request.len[i]! - tagBytes)
  }

  /** Returns the node of the key in argument `i`, or 0 if the key does not exist. An expired key is deleted first. */
  lookup(i: number, hash = this.#hashOf(i)): number {
    const node = this.peek(i, hash)
    if (node !== 0 && !this.session.isNoTouch) this.keyspace.usage.touch(node)
    return node
  }

  /**
   * As `lookup`, for a command that replaces or deletes the value, or changes its expiry. It must not read the value.
   */
  lookupKey(i: number, hash = this.#hashOf(i)): number {
    const node = this.peekKey(i, hash)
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
    const node = this.peekKey(i, hash)
    const {keyspace} = this
    return node !== 0 && isCompressed(keyspace.memory, node)
      ? keyspace.compressed.restore(this.bucket, hash, node)
      : node
  }

  /** As `peek`, for a command that does not read the value. */
  peekKey(i: number, hash = this.#hashOf(i)): number {
    const request = this.request
    const from = request.off[i]!
    const length = request.len[i]!
    this.hash = hash
    const node = this.keyspace.locate(this.bucket, hash, request.buf, from, length)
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
    const node = this.peekKey(i)
    if (node === 0) this.#missed(i)
    else this.engine.stats.keyspaceHits++
    return node
  }

  #missed(i: number): void {
    this.engine.stats.keyspaceMisses++
    if (this.engine.roles.isServing(this.bucket)) this.notify(EVENT_MISS, 'keymiss', i)
  }

  /**
   * Emits a keyspace notification (changes/events.ts) for the key in argument `i`, if this kind of event is enabled.
   */
  notify(kind: number, event: string, i = 1): void {
    const {events} = this.effects
    if ((events.mask & kind) === 0) return
    const {buf, off, len} = this.request
    events.emit(kind, event, buf, off[i]!, len[i]!)
  }

  /**
   * Begins a change of the key in argument `i`, which must be the key looked up last. `node` is its current node, or 0.
   * The command fills in the rest and applies the change, with no other lookup in between.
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

  /** Call this if the command would have deleted the key in argument `i`, which the last lookup did not find. */
  missedDeletion(i: number): void {
    if (this.engine.undos.recordsMisses(this.bucket) && this.request.len[i]! <= KEY_BYTES_MAX)
      this.effects.recordOfKey(this.changeOf(i, 0, OP_DELETE))
  }

  /**
   * Argument `i` as UTF-8 text, truncated if it is huge. Keys and values should stay bytes unless they are displayed.
   */
  text(i: number): string {
    return this.#string('utf8', i)
  }

  /**
   * Argument `i` as Latin-1, one character for each byte, truncated if it is huge. Suits the key of a JavaScript Map.
   */
  latin1(i: number): string {
    return this.#string('latin1', i)
  }

  /** Truncates the argument, because it may be longer than the longest JavaScript string. */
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

  /** Argument `i` as an integer. NaN if it is not an integer, or its magnitude exceeds 2^53. */
  integer(i: number): number {
    const request = this.request
    return parseSafeInteger(request.buf, request.off[i]!, request.len[i]!)
  }

  /** Argument `i` as a signed 64-bit integer, or null if it is not one. */
  int64(i: number): bigint | null {
    const request = this.request
    return parseInt64(request.buf, request.off[i]!, request.len[i]!)
  }

  /** Argument `i` as a 64-bit index or count, which is rounded beyond 2^53. NaN if it is not an integer. */
  index(i: number): number {
    const value = this.integer(i)
    return Number.isNaN(value) ? Number(this.int64(i) ?? Number.NaN) : value
  }

  /** Defers the command's reply. Call the returned function later, once, to send it (waiting/waits.ts). */
  defer(): LateReply {
    this.verdict = WAITING
    return this.engine.waits.defer(this.session)
  }

  /** Like `defer`, for work that may fail to start. `begin` then returns an error, which is sent at once. */
  deferOrFail(begin: (reply: LateReply) => string | null): void {
    const error = begin(this.defer())
    if (error === null) return
    this.verdict = DONE
    this.fail(error)
  }

  /** Defers the command's reply until `wait` returns an answer. */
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
