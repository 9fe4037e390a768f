/**
 * Executes the commands of a script like those of a transaction: in the caller's session, and all in one bucket. From
 * the first write on, the bucket's changes can be undone (core/storage/changes/undo-log.ts). Hot path: `npm run bench
 * -- scripts`.
 */
import {endSlice, spend, spendBytes} from '../../../lua/runtime/budget.ts'
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import {denial, lackOf, userOf} from '../admission/guard.ts'
import {disabledError} from '../acl/restrictions.ts'
import {ERR_SCRIPT_CROSSES, WHOLE_DATABASE_COMMANDS, needsAllBuckets} from '../../../protocol/spread-rules.ts'
import {bucketOfKeys, namesReceipt} from '../database/key-buckets.ts'
import {fenceError, hasFence} from '../admission/fences.ts'
import {keysRefusal, spreadBucketOf} from '../database/spread-buckets.ts'
import {levelRefusal, writeRefusal} from '../admission/redirects.ts'
import {
  IS_DENY_OOM,
  IS_NO_SCRIPT,
  IS_READ_ONLY,
  IS_WRITE,
  MAY_REPLICATE,
  USES_DATABASE,
  CROSSES_DATABASES,
} from '../command/command.ts'
import {Context, ERR_OUT_OF_MEMORY} from '../context.ts'
import {MANY_BUCKETS, NO_BUCKET} from '../session/session.ts'
import {UndoLog} from '../../storage/changes/undo-log.ts'
import {tagKeys} from '../command/tagging.ts'
import {ERR_NO_CLUSTER, type Database} from '../database/databases.ts'
import {NOT_ALL_HERE, isOnlyHere} from '../database/reach.ts'
import {reachOf, NO_DATABASE} from '../command/database-indexes.ts'
import {ERR_RECEIPT_KEY} from '../../../base/receipt-key.ts'
import {countForwarded} from '../stats/forwarded.ts'
import type {Request} from '../../../resp/request.ts'
import type {CallServer} from '../script/lua-calls.ts'
import type {Command} from '../command/command.ts'
import type {CommandPort} from '../context.ts'

const ERR_OTHER_BUCKET = 'ERR Script attempted to access keys that do not hash to the same slot'
const ERR_OTHER_DATABASE = `ERR a script ${NOT_ALL_HERE}`
const ERR_OTHER_NODE = 'ERR Script attempted to access a non local key in a cluster node'

export const ERR_KEYS_IN_USE = 'TRYAGAIN The keys of the script are in use: declare them, and it waits for them'

/** A script has come to a bucket that it did not declare, and that is in use. */
export class BucketHeld extends Error {
  override readonly name = 'BucketHeld'
  readonly bucket: number

  constructor(bucket: number) {
    super()
    this.bucket = bucket
  }
}

/** A script has come to a fenced key. It is undone, and the message is its error. */
export class KeyFenced extends Error {
  override readonly name = 'KeyFenced'
}

/** How a script may use its bucket. */
export interface Rights {
  readonly mayWrite: boolean
  /** There is no room for a first write that needs memory. */
  readonly isFull: boolean
}

export class Calls implements CallServer {
  /** NO_BUCKET until the script has declared or used a key. */
  bucket = NO_BUCKET
  readonly undo: UndoLog
  /** Of its commands. A long script finds their jobs in `pending`. */
  readonly context: Context
  readonly #engine: CommandPort
  /** It runs in steps, whose hold keeps the records; else it runs in one go, under Lua's budget. */
  readonly #isLong: boolean
  /**
   * The commands of a short script so far, of which the first `#count` count, and the engine's counters before them.
   */
  readonly #executed: Command[] = []
  #count = 0
  #hitsBefore = 0
  #missesBefore = 0
  #mayWrite = false
  #isFull = false
  #hasWritten = false
  #wasInTransaction = false
  #callerDatabase = NO_DATABASE
  /** The database that it began in; null on the cluster port. */
  #home: Database | null = null
  /** The one that the script has selected, while it is suspended. */
  #database = NO_DATABASE

  constructor(engine: CommandPort, isLong: boolean) {
    this.#engine = engine
    this.#isLong = isLong
    this.context = new Context(engine, engine.effects)
    this.context.out = new ReplyWriter()
    this.context.isOfScript = true
    this.context.spend = isLong ? null : spend
    this.undo = new UndoLog(engine.keyspace, isLong ? () => undefined : spendBytes)
  }

  get hasStrayed(): boolean {
    return this.context.hasStrayed
  }

  get endsAtStray(): boolean {
    return this.#callerDatabase !== NO_DATABASE
  }

  /** `resume` follows. */
  prepare({session, bucket, now}: Context, {mayWrite, isFull}: Rights): void {
    const {stats} = this.#engine
    this.context.session = session
    this.context.now = now
    this.bucket = bucket === NO_BUCKET ? session.transactionBucket : bucket
    this.#hasWritten = false
    this.#mayWrite = mayWrite
    this.#isFull = isFull
    this.#database = this.#callerDatabase = session.database
    this.#home = this.context.database
    this.#wasInTransaction = session.inTransaction
    this.#count = 0
    this.#hitsBefore = stats.keyspaceHits
    this.#missesBefore = stats.keyspaceMisses
  }

  /** The session is the script's until `suspend`. */
  resume(): void {
    const {session} = this.context
    session.database = this.#database
    // So no command waits for a key.
    session.inTransaction = true
  }

  suspend(): void {
    const {session, out} = this.context
    this.#database = session.database
    session.database = this.#callerDatabase
    session.inTransaction = this.#wasInTransaction
    if (!this.#isLong) out.clear()
  }

  /** Ends a short script. `isKept` false: nothing of it has happened. */
  end(isKept: boolean): void {
    this.suspend()
    if (this.#hasWritten) this.#engine.effects.endTentative(isKept)
  }

  /** A short script was undone and will run again, so its commands do not count. */
  uncount(): void {
    const {stats} = this.#engine
    for (const command of this.#executed.slice(0, this.#count)) {
      command.calls--
      countForwarded(command, this.context.session, 'calls', -1)
    }
    stats.commandsEver -= this.#count
    stats.keyspaceHits = this.#hitsBefore
    stats.keyspaceMisses = this.#missesBefore
  }

  /** Throws BucketHeld or KeyFenced, before anything was done. */
  execute(request: Request, proto: 2 | 3): Buffer {
    const {context} = this
    const {out} = context
    context.hasStrayed = false
    context.request = request
    out.pos = 0
    const command = this.#engine.table.resolve(request)
    const refusal = command === null ? 'ERR Unknown Redis command called from script' : this.#refusal(command)
    if (refusal !== null) {
      if (command !== null) command.rejectedCalls++
      context.fail(refusal)
      return out.buf
    }
    // The session keeps its client's protocol, in which the client gets invalidations and messages.
    out.proto = proto
    this.#engine.runInScript(context, command!)
    if (this.#isLong) return out.buf
    this.#executed[this.#count++] = command!
    // INFO and similar commands take far longer than their steps say.
    if (command!.firstKey === 0 && !command!.spec.flags.includes('fast')) endSlice()
    return out.buf
  }

  isPermitted(request: Request): boolean | null {
    const engine = this.#engine
    const {session} = this.context
    const command = engine.table.resolve(request)
    return (
      command && lackOf(userOf(engine, session), command, request, session.database, engine.databases.count) === null
    )
  }

  #refusal(command: Command): string | null {
    const {bits} = command
    if (command.isDisabled) return disabledError(command)
    if (!command.acceptsArity(this.context.request.argc) || command.run === null)
      return 'ERR Wrong number of args calling Redis command from script'
    if ((bits & IS_NO_SCRIPT) !== 0 && !this.#isAllowedAllTheSame(command))
      return 'ERR This Redis command is not allowed from script'
    const denied = denial(this.context, command, this.context.request, 'lua')
    if (denied !== null) return `ERR ACL failure in script: ${denied}`
    if (!this.#mayWrite && (bits & (IS_WRITE | MAY_REPLICATE)) !== 0)
      return 'ERR Write commands are not allowed from read-only scripts.'
    if (this.#callerDatabase !== NO_DATABASE) return this.#enterDatabase(command)
    const fenced = hasFence(this.#engine)
      ? fenceError(this.#engine, NO_DATABASE, {command, request: this.context.request})
      : null
    if (fenced !== null) throw new KeyFenced(fenced)
    const bucket = (this.context.bucket = bucketOfKeys(command, this.context.request))
    if (bucket === NO_BUCKET) return (bits & IS_READ_ONLY) === 0 ? null : this.#enterAll()
    if (bucket >= 0 && namesReceipt(command, this.context.request, bucket)) return ERR_RECEIPT_KEY
    const elsewhere = bucket === this.bucket ? null : this.#enter(bucket)
    if (elsewhere !== null) return this.#stray(elsewhere)
    return (bits & IS_WRITE) === 0 ? null : this.#beforeWrite(command)
  }

  #stray(error: string): string {
    this.context.hasStrayed = true
    return error
  }

  /** Gives the keys their tag; returns why the command cannot run, or null. */
  #enterDatabase(command: Command): string | null {
    const c = this.context
    const {bits} = command
    const database = c.database!
    const {bucket, prefix} = database
    c.bucket = NO_BUCKET
    if ((bits & (USES_DATABASE | CROSSES_DATABASES)) === 0)
      return command.spec.group === 'cluster' ? ERR_NO_CLUSTER : null
    if (database.isSpread) return this.#enterSpread(command)
    if ((bits & USES_DATABASE) !== 0) c.bucket = bucket
    tagKeys(command, this.context.request, prefix)
    const staysHome = database === this.#home && (bits & CROSSES_DATABASES) === 0
    if (bucket !== this.bucket || !staysHome) return this.#enterOthers(command, database)
    return (bits & IS_WRITE) === 0 ? null : this.#beforeWrite(command)
  }

  #enterSpread(command: Command): string | null {
    const c = this.context
    const {fullName, bits} = command
    const {databases} = this.#engine
    if (WHOLE_DATABASE_COMMANDS.has(fullName)) return this.#stray(needsAllBuckets(fullName))
    if (c.database !== this.#home || reachOf(command, c.request, databases.count).length > 0)
      return this.#stray(ERR_OTHER_DATABASE)
    const refusal = keysRefusal(databases.spread, command, c.request)
    if (refusal !== null) return this.#stray(refusal)
    const bucket = spreadBucketOf(command, c.request)
    if (bucket !== NO_BUCKET && bucket !== this.bucket) return this.#stray(ERR_SCRIPT_CROSSES)
    c.bucket = this.bucket
    return (bits & IS_WRITE) === 0 ? null : this.#beforeWrite(command)
  }

  /** For a command that may use other databases than the one that the script began in. */
  #enterOthers(command: Command, selected: Database): string | null {
    const engine = this.#engine
    const {databases, parking, effects} = engine
    const home = this.#home!
    const named = reachOf(command, this.context.request, databases.count).map((index) => databases.of(index))
    const strange = [selected, ...named].filter((database) => database !== home)
    const others = strange.map(({bucket}) => bucket).filter((bucket) => bucket !== this.bucket)
    if (strange.length > 0 && ![home, ...strange].every((database) => isOnlyHere(engine, database)))
      return this.#stray(ERR_OTHER_DATABASE)
    const held = others.find((bucket) => !parking.isFree(bucket))
    if (held !== undefined) throw new BucketHeld(held)
    for (const bucket of others) parking.stepping?.take(bucket)
    if ((command.bits & IS_WRITE) === 0) return null
    const refusal = this.#beforeWrite(command)
    if (refusal === null && !this.#isLong) for (const bucket of others) effects.holdAlso(bucket)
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
    if (!parking.isFree(bucket)) throw new BucketHeld(bucket)
    this.bucket = bucket
    parking.stepping?.take(bucket)
    // All of a transaction is one group of records, of one bucket.
    if (this.#wasInTransaction) this.context.session.transactionBucket = bucket
    return null
  }

  /** For a read of all buckets, which must not see half of another hold. */
  #enterAll(): null {
    const held = this.#engine.parking.bucketOfOtherHold
    if (held >= 0) throw new BucketHeld(held)
    return null
  }

  /** As in Redis, a script that has begun to write is not stopped for want of memory. */
  #beforeWrite({bits, level}: Command): string | null {
    const engine = this.#engine
    const refusal = levelRefusal(engine, level)
    if (refusal !== null || this.#hasWritten) return refusal
    const problem = this.#isFull && (bits & IS_DENY_OOM) !== 0 ? ERR_OUT_OF_MEMORY : writeRefusal(engine, this.bucket)
    if (problem !== null) return problem
    if (!this.#isLong) engine.effects.beginTentative(this.bucket, this.undo)
    this.#hasWritten = true
    return null
  }
}
