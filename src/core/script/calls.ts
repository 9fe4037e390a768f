/**
 * `redis.call`: the commands of the script that runs. They are executed as those of a transaction are, in the caller's session, and all in one bucket.
 * From the first write on, the bucket's changes can be taken back (core/changes/undo-log.ts). Hot path: `npm run bench:scripts`.
 */
import {writeLatin1} from '../../base/latin1.ts'
import {endSlice, spend, spendBytes} from '../../lua/runtime/budget.ts'
import {ensureHeadroom} from '../../lua/runtime/stack.ts'
import {ReplyWriter} from '../../resp/reply-writer.ts'
import {denial, lackOf, userOf} from '../acl/guard.ts'
import {bucketOfKeys, namesReceipt} from '../admission.ts'
import {levelRefusal, writeRefusal} from '../cluster/route.ts'
import {
  IS_DENY_OOM,
  IS_NO_SCRIPT,
  IS_WRITE,
  MAY_REPLICATE,
  USES_DATABASE,
  CROSSES_DATABASES,
} from '../command/command.ts'
import {Context, ERR_OUT_OF_MEMORY} from '../command/context.ts'
import {MANY_BUCKETS, NO_BUCKET} from '../session.ts'
import {scoreText} from '../types/sorted-set/score.ts'
import {UndoLog} from '../changes/undo-log.ts'
import {ReplyParser, countedError, wrapped} from './from-reply.ts'
import {tagPrefix} from '../../base/database-tag.ts'
import {DATABASES_MAX} from '../../constants.ts'
import {tagKeys} from '../database/tagging.ts'
import {ERR_NO_CLUSTER} from '../database/databases.ts'
import {NOT_ALL_HERE, isOnlyHere} from '../database/reach.ts'
import {Request} from '../../resp/request.ts'
import {reachOf, NO_DATABASE} from '../database/indexes.ts'
import {ERR_RECEIPT_KEY} from '../../base/receipt-key.ts'
import type {Value} from '../../lua/runtime/value.ts'
import type {Command} from '../command/command.ts'
import type {CommandPort} from '../command/context.ts'

const REQUEST_BYTES = 64 * 1024
const CALL_STEPS = 150
/** Before each argument, for the prefix of a database. */
const TAG_ROOM = tagPrefix(DATABASES_MAX - 1).length
const MINUS = 45

const ERR_OTHER_BUCKET = 'ERR Script attempted to access keys that do not hash to the same slot'
const ERR_OTHER_NODE = 'ERR Script attempted to access a non local key in a cluster node'

/** A script has come to a bucket that it did not declare, and must wait there. It leaves nothing, and runs again. */
export class BucketHeld extends Error {
  override readonly name = 'BucketHeld'
}

export class Calls {
  /** Of the replies that the script gets. */
  proto: 2 | 3 = 2
  /** NO_BUCKET until the script has declared or used a key. */
  bucket = NO_BUCKET
  /** The last call gave an error. */
  hasFailed = false
  /** ... because its keys lie elsewhere. */
  hasStrayed = false
  /** Of all scripts so far. */
  count = 0
  readonly #engine: CommandPort
  readonly #context: Context
  readonly #request = new Request()
  readonly #bytes = Buffer.allocUnsafeSlow(REQUEST_BYTES)
  readonly #out = new ReplyWriter()
  readonly #parser = new ReplyParser()
  readonly #undo: UndoLog
  #mayWrite = false
  #isFull = false
  #hasWritten = false
  #callerProto: 2 | 3 = 2
  #wasInTransaction = false
  #callerDatabase = NO_DATABASE

  constructor(engine: CommandPort) {
    this.#engine = engine
    this.#context = new Context(engine, engine.effects)
    this.#context.request = this.#request
    this.#context.out = this.#out
    this.#context.spend = spend
    this.#request.buf = this.#bytes
    this.#undo = new UndoLog(engine.keyspace, spendBytes)
  }

  /** `isFull`: there is no room for a first write that needs memory. */
  begin({session, bucket, now}: Context, mayWrite: boolean, isFull: boolean): void {
    this.#context.session = session
    this.#context.now = now
    this.proto = 2
    this.bucket = bucket === NO_BUCKET ? session.transactionBucket : bucket
    this.hasStrayed = this.#hasWritten = false
    this.#mayWrite = mayWrite
    this.#isFull = isFull
    this.#callerProto = session.proto
    this.#callerDatabase = session.database
    this.#wasInTransaction = session.inTransaction
    // So no command waits for a key, or leaves a job behind.
    session.inTransaction = true
    this.#engine.pubsub.hold()
  }

  /** `isKept` false: nothing of the script has happened. */
  end(isKept: boolean): void {
    const {session} = this.#context
    session.proto = this.#callerProto
    session.database = this.#callerDatabase
    session.inTransaction = this.#wasInTransaction
    if (this.#hasWritten) this.#engine.effects.endTentative(isKept)
    this.#engine.pubsub.release(isKept)
    this.#out.clear()
    this.#request.buf = this.#bytes
  }

  /** The reply; an error is a table with `err`. */
  call(args: readonly Value[]): Value {
    spend(CALL_STEPS)
    this.count++
    ensureHeadroom()
    this.hasStrayed = false
    const malformed = this.makeRequest(args)
    this.hasFailed = true
    if (malformed !== null) return wrapped('err', malformed)
    const {command} = this
    if (command === null) return this.#refuse('ERR Unknown Redis command called from script')
    const refusal = this.#refusal(command)
    if (refusal !== null) {
      command.rejectedCalls++
      return this.#refuse(refusal)
    }
    const out = this.#out
    out.pos = 0
    out.proto = this.#context.session.proto = this.proto
    this.#engine.runInScript(this.#context, command)
    // INFO and its kin take far longer than their steps say.
    if (command.firstKey === 0 && !command.spec.flags.includes('fast')) endSlice()
    this.hasFailed = out.buf[0] === MINUS
    return this.#parser.parse(out.buf)
  }

  #refuse(error: string): Value {
    this.#engine.stats.countError(error)
    return countedError(error)
  }

  /** Returns why the arguments make none, or null. */
  makeRequest(args: readonly Value[]): string | null {
    const request = this.#request
    if (args.length === 0) return 'ERR Please specify at least one argument for this redis lib call'
    let at = 0
    for (let i = 0; i < args.length; i++) {
      const value = args[i]
      const text = typeof value === 'number' ? argumentText(value) : value
      if (typeof text !== 'string') return 'ERR Lua redis lib command arguments must be strings or integers'
      spendBytes(text.length)
      at += TAG_ROOM
      if (at + text.length > request.buf.length) request.buf = grown(request.buf, at + text.length)
      writeLatin1(request.buf, at, text)
      request.off[i] = at
      at += request.len[i] = text.length
    }
    request.argc = args.length
    request.isTagged = false
    return null
  }

  /** That of the last request. */
  get command(): Command | null {
    return this.#engine.table.resolve(this.#request)
  }

  /** The caller's user may make the last request. */
  isPermitted(command: Command): boolean {
    const engine = this.#engine
    const {session} = this.#context
    return lackOf(userOf(engine, session), command, this.#request, session.database, engine.databases.count) === null
  }

  #refusal(command: Command): string | null {
    const {bits} = command
    if (!command.acceptsArity(this.#request.argc) || command.run === null)
      return 'ERR Wrong number of args calling Redis command from script'
    if ((bits & IS_NO_SCRIPT) !== 0 && !this.#isAllowedAllTheSame(command))
      return 'ERR This Redis command is not allowed from script'
    const denied = denial(this.#context, command, this.#request, 'lua')
    if (denied !== null) return `ERR ACL failure in script: ${denied}`
    if (!this.#mayWrite && (bits & (IS_WRITE | MAY_REPLICATE)) !== 0)
      return 'ERR Write commands are not allowed from read-only scripts.'
    if (this.#callerDatabase !== NO_DATABASE) return this.#enterDatabase(command)
    const bucket = (this.#context.bucket = bucketOfKeys(command, this.#request))
    if (bucket === NO_BUCKET) return null
    if (bucket >= 0 && namesReceipt(command, this.#request, bucket)) return ERR_RECEIPT_KEY
    const elsewhere = bucket === this.bucket ? null : this.#enter(bucket)
    this.hasStrayed = elsewhere !== null
    return elsewhere ?? ((bits & IS_WRITE) === 0 ? null : this.#beforeWrite(command))
  }

  /** Gives the keys their tag; returns why the command cannot run, or null. */
  #enterDatabase(command: Command): string | null {
    const c = this.#context
    const {bits} = command
    const {bucket, prefix} = c.database!
    c.bucket = NO_BUCKET
    if ((bits & (USES_DATABASE | CROSSES_DATABASES)) === 0)
      return command.spec.group === 'cluster' ? ERR_NO_CLUSTER : null
    if ((bits & USES_DATABASE) !== 0) c.bucket = bucket
    tagKeys(command, this.#request, prefix)
    if (bucket !== this.bucket || (bits & CROSSES_DATABASES) !== 0) return this.#enterOthers(command, bucket)
    return (bits & IS_WRITE) === 0 ? null : this.#beforeWrite(command)
  }

  /** For a command that may use other databases than the one that the script began in. */
  #enterOthers(command: Command, selectedBucket: number): string | null {
    const engine = this.#engine
    const {databases, parking, effects} = engine
    const named = reachOf(command, this.#request, databases.count).map((index) => databases.of(index).bucket)
    const others = [selectedBucket, ...named].filter((bucket) => bucket !== this.bucket)
    this.hasStrayed = others.some((bucket) => !isOnlyHere(engine, bucket) || !isOnlyHere(engine, this.bucket))
    if (this.hasStrayed) return `ERR a script ${NOT_ALL_HERE}`
    const held = others.find((bucket) => !parking.isFree(bucket))
    if (held !== undefined) {
      this.bucket = held
      throw new BucketHeld()
    }
    if ((command.bits & IS_WRITE) === 0) return null
    const refusal = this.#beforeWrite(command)
    if (refusal === null) for (const bucket of others) effects.holdAlso(bucket)
    return refusal
  }

  #isAllowedAllTheSame({fullName}: Command): boolean {
    if (fullName.startsWith('debug|')) return this.#engine.scripting.allowsDebug
    return this.#callerDatabase !== NO_DATABASE && ['flushdb', 'flushall', 'swapdb'].includes(fullName)
  }

  /** The bucket becomes the script's, if that has none yet; else returns why not. */
  #enter(bucket: number): string | null {
    const {roles, parking} = this.#engine
    if (bucket === MANY_BUCKETS || this.bucket !== NO_BUCKET) return ERR_OTHER_BUCKET
    if (!roles.isServing(bucket) && !parking.isParked(bucket)) return ERR_OTHER_NODE
    this.bucket = bucket
    if (!parking.isFree(bucket)) throw new BucketHeld()
    // All of a transaction is one group of records, of one bucket.
    if (this.#wasInTransaction) this.#context.session.transactionBucket = bucket
    return null
  }

  /** As in Redis, a script that has begun to write is not stopped for want of memory. */
  #beforeWrite({bits, level}: Command): string | null {
    const engine = this.#engine
    const refusal = levelRefusal(engine, level)
    if (refusal !== null || this.#hasWritten) return refusal
    const problem = this.#isFull && (bits & IS_DENY_OOM) !== 0 ? ERR_OUT_OF_MEMORY : writeRefusal(engine, this.bucket)
    if (problem !== null) return problem
    engine.effects.beginTentative(this.bucket, this.#undo)
    this.#hasWritten = true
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
