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
import {keysRefusal, spreadBucketOf, mayCross} from '../database/spread-buckets.ts'
import {writeRefusal} from '../admission/redirects.ts'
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
import {MANY_BUCKETS, NO_BUCKET, isPoller, type QueuedCommand, type Session} from '../session/session.ts'
import {UndoLog} from '../../storage/changes/undo-log.ts'
import {tagKeys} from '../command/tagging.ts'
import {ERR_NO_CLUSTER, type Database} from '../database/databases.ts'
import {NOT_ALL_HERE, isOnlyHere} from '../database/reach.ts'
import {reachOf, NO_DATABASE, indexAt} from '../command/database-indexes.ts'
import {ERR_RECEIPT_KEY} from '../../../base/receipt-key.ts'
import {scriptName} from '../database/strays.ts'
import type {Request} from '../../../resp/request.ts'
import type {CallServer} from '../script/lua-calls.ts'
import type {Command} from '../command/command.ts'
import type {CommandPort} from '../context.ts'
import type {CallMemo} from '../script/call-memo.ts'
import type {Program} from '../script/program.ts'

const ERR_OTHER_BUCKET = 'ERR Script attempted to access keys that do not hash to the same slot'
const ERR_OTHER_DATABASE = `ERR a script ${NOT_ALL_HERE}`
const ERR_OTHER_NODE = 'ERR Script attempted to access a non local key in a cluster node'

export const ERR_KEYS_IN_USE = 'TRYAGAIN The keys of the script are in use: declare them, and it waits for them'

/** Thrown when a script accesses a bucket that it did not declare, and that bucket is in use. */
export class BucketHeld extends Error {
  override readonly name = 'BucketHeld'
  readonly bucket: number

  constructor(bucket: number) {
    super()
    this.bucket = bucket
  }
}

/** Thrown when a script of the spread database needs another bucket, and may run again over several. */
export class Crossed extends Error {
  override readonly name = 'Crossed'
}

/** Leaves a script that has thrown Crossed, and is undone, to routing. */
export function noteStray({databases}: CommandPort, session: Session, script: QueuedCommand): void {
  session.strayed = script
  databases.strays.add(scriptName(script))
}

/** The first key among the arguments of EVAL and its like. */
export const FIRST_KEY = 3

/** Thrown when a script accesses a fenced key. The script is undone, and fails with this message. */
export class KeyFenced extends Error {
  override readonly name = 'KeyFenced'
}

/** How a script may use its bucket. */
export interface Rights {
  readonly mayWrite: boolean
  /** True if memory is full. The script's first write is then refused if it needs memory. */
  readonly isFull: boolean
}

export class Calls implements CallServer {
  /** NO_BUCKET until the script has declared or used a key. */
  bucket = NO_BUCKET
  readonly undo: UndoLog
  /**
   * The context in which the script's commands run. A command that needs several steps leaves its job in
   * `context.pending`.
   */
  readonly context: Context
  readonly #engine: CommandPort
  /**
   * True if the script runs in steps, in a hold that keeps its records. A short script runs at once, under Lua's
   * budget.
   */
  readonly #isLong: boolean
  /**
   * For `uncount`: the commands that a short script has run (the first `#count` entries), and the engine's counters
   * before them.
   */
  readonly #executed: Command[] = []
  #count = 0
  #hitsBefore = 0
  #missesBefore = 0
  /** Set for a script over several buckets, whose commands are not run here. */
  #memo: CallMemo | null = null
  #mayWrite = false
  #isFull = false
  #hasWritten = false
  #wasInTransaction = false
  #callerDatabase = NO_DATABASE
  /** The database that the script began in. Null on the cluster port. */
  #home: Database | null = null
  /** The database that the script has selected, saved while the script is suspended. */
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

  /** Sets up for a new script. Call `resume` next. */
  prepare({session, bucket, now}: Context, {mayWrite, isFull}: Rights): void {
    const {stats} = this.#engine
    this.context.session = session
    this.context.now = now
    this.bucket = bucket === NO_BUCKET ? session.transactionBucket : bucket
    this.#memo = null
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

  /** Like `prepare`. The memo answers each command that passes the checks, or stops the script. */
  prepareAcross(c: Context, {flags}: Program, memo: CallMemo): void {
    this.prepare(c, {mayWrite: flags.mayWrite && (c.command.bits & IS_READ_ONLY) === 0, isFull: false})
    this.#memo = memo
  }

  /** Lets a long script that has been undone begin again. Call it while the script is suspended. */
  restart(): void {
    this.#hasWritten = false
    this.#database = this.#callerDatabase
  }

  /** Switches the session to the script's state, until `suspend`. */
  resume(): void {
    const {session} = this.context
    session.database = this.#database
    // Blocking commands do not block in a transaction, and must not in a script.
    session.inTransaction = true
  }

  suspend(): void {
    const {session, out} = this.context
    this.#database = session.database
    session.database = this.#callerDatabase
    session.inTransaction = this.#wasInTransaction
    if (!this.#isLong) out.clear()
  }

  /** Ends a short script. Unless `isKept`, all its writes are undone. */
  end(isKept: boolean): void {
    this.suspend()
    if (this.#hasWritten) this.#engine.effects.endTentative(isKept)
  }

  /** Removes a short script's commands from the statistics, because the script was undone and will run again. */
  uncount(): void {
    const {stats} = this.#engine
    const count = isPoller(this.context.session) ? 0 : this.#count
    for (const command of this.#executed.slice(0, count)) command.calls--
    stats.commandsEver -= count
    stats.keyspaceHits = this.#hitsBefore
    stats.keyspaceMisses = this.#missesBefore
  }

  /**
   * Runs one command of the script, and returns its reply. May throw BucketHeld or KeyFenced, before the command has
   * any effect.
   */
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
    if (this.#memo !== null) return this.#memo.answer(command!, request, proto)
    // The session keeps its client's protocol, in which the client gets invalidations and messages.
    out.proto = proto
    this.#engine.runInScript(context, command!)
    if (this.#isLong) return out.buf
    this.#executed[this.#count++] = command!
    // Make the meter check the time now: INFO and similar commands take far longer than their step count suggests.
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
    if (this.#memo !== null) return this.#enterAcross(command)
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

  /** Tags the command's keys. Returns why the command cannot run, or null. */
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
    if (WHOLE_DATABASE_COMMANDS.has(fullName)) return this.#cross(needsAllBuckets(fullName))
    if (c.database !== this.#home || reachOf(command, c.request, databases.count).length > 0)
      return this.#stray(ERR_OTHER_DATABASE)
    const refusal = keysRefusal(databases.spread, command, c.request)
    if (refusal !== null) return this.#stray(refusal)
    const bucket = spreadBucketOf(command, c.request)
    if (bucket !== NO_BUCKET && bucket !== this.bucket) return this.#cross(ERR_SCRIPT_CROSSES)
    c.bucket = this.bucket
    return (bits & IS_WRITE) === 0 ? null : this.#beforeWrite(command)
  }

  /** Has the script run again over several buckets. If that is not possible, it fails with this error. */
  #cross(error: string): string {
    const isAlone = !this.#wasInTransaction && this.#home!.isSpread
    if (isAlone && this.#engine.databases.allowsCrossing) throw new Crossed()
    return this.#stray(error)
  }

  #enterAcross(command: Command): string | null {
    const {request} = this.context
    const {databases} = this.#engine
    const {fullName, bits, spec} = command
    if (spec.group === 'cluster') return ERR_NO_CLUSTER
    const index = fullName === 'select' ? indexAt(request, 1, databases.count) : -1
    if (index >= 0 && !databases.of(index).isSpread) return this.#stray(ERR_OTHER_DATABASE)
    if (!mayCross(databases, {command, request}))
      return this.#stray(WHOLE_DATABASE_COMMANDS.has(fullName) ? needsAllBuckets(fullName) : ERR_OTHER_DATABASE)
    const refusal = (bits & USES_DATABASE) === 0 ? null : keysRefusal(databases.spread, command, request)
    return refusal === null ? null : this.#stray(refusal)
  }

  /** Admits a command that may use databases other than the one that the script began in. Returns an error, or null. */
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

  /**
   * Makes this bucket the script's bucket, if the script has none yet. Returns an error if that is not possible, or
   * else null.
   */
  #enter(bucket: number): string | null {
    const {roles, parking} = this.#engine
    if (bucket === MANY_BUCKETS || this.bucket !== NO_BUCKET) return ERR_OTHER_BUCKET
    if (!roles.isServing(bucket) && !parking.isParked(bucket)) return ERR_OTHER_NODE
    if (!parking.isFree(bucket)) throw new BucketHeld(bucket)
    this.bucket = bucket
    parking.stepping?.take(bucket)
    // Bind the enclosing transaction to this bucket, because a transaction is one group of records in one bucket.
    if (this.#wasInTransaction) this.context.session.transactionBucket = bucket
    return null
  }

  /** Throws BucketHeld if another hold is running, because a read of all buckets must not see half of its changes. */
  #enterAll(): null {
    const held = this.#engine.parking.bucketOfOtherHold
    if (held >= 0) throw new BucketHeld(held)
    return null
  }

  /**
   * Checks whether the script may write. As in Redis, a script that has already written is not stopped for lack of
   * memory.
   */
  #beforeWrite({bits}: Command): string | null {
    const engine = this.#engine
    if (this.#hasWritten) return null
    const problem = this.#isFull && (bits & IS_DENY_OOM) !== 0 ? ERR_OUT_OF_MEMORY : writeRefusal(engine, this.bucket)
    if (problem !== null) return problem
    if (!this.#isLong) engine.effects.beginTentative(this.bucket, this.undo)
    this.#hasWritten = true
    return null
  }
}
