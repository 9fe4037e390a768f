/**
 * Runs one script or function for a client, to its end or to its limit. The node does nothing else meanwhile, so the limit is far below the lease.
 *
 *   returns                      its writes stay, as one group of records
 *   raises an error              the same: applications count on that, as Redis leaves them
 *   is cut, or leaves its bucket   nothing stays: the script did not choose where it ended
 */
import {latin1} from '../../base/latin1.ts'
import {LUA_STRING_BYTES_MAX, SCRIPT_TIME_LIMIT_MS} from '../../constants.ts'
import {Environment} from '../../lua/environment.ts'
import {library} from '../../lua/lib/arguments.ts'
import {LimitError, allocate, endBudget} from '../../lua/runtime/budget.ts'
import {caught, ensureMeterHeadroom, position} from '../../lua/runtime/stack.ts'
import {Table} from '../../lua/runtime/table.ts'
import {first} from '../../lua/runtime/value.ts'
import {ReplyTooLargeError} from '../../resp/reply-writer.ts'
import {park} from '../admission.ts'
import {writeRefusal} from '../cluster/route.ts'
import {IS_READ_ONLY} from '../command/command.ts'
import {ERR_OUT_OF_MEMORY} from '../command/context.ts'
import {BucketHeld, Calls} from './calls.ts'
import {STRICT, pcall, redisLibrary, errorText} from './redis-library.ts'
import {failWith, replyValue} from './to-reply.ts'
import {CompileError, compile} from '../../lua/compiler/compile.ts'
import {Refusal} from './shebang.ts'
import {Turns} from './turns.ts'
import type {LuaFunction, Value} from '../../lua/runtime/value.ts'
import type {Context, CommandPort} from '../command/context.ts'
import type {ScriptFlags} from './shebang.ts'
import type {Program, ScriptRunner} from './program.ts'

/** Steps that a script gets for each ms of its time limit, however fast the machine is. */
const SCRIPT_STEPS_PER_MS = 500_000
const FIRST_KEY = 3
/** Until V8 has compiled their way, calls take ten times as long: what fits the limit should not fail for a restart or a failover. */
const COLD_CALLS = 50_000
const COLD_GRACE_MS = 40

export class Runner implements ScriptRunner<Context> {
  timeLimitMs = SCRIPT_TIME_LIMIT_MS
  /** Scripts that went past a limit. */
  cutCount = 0
  readonly turns: Turns
  readonly #engine: CommandPort
  readonly #lua: Environment
  readonly #calls: Calls
  /** Where KEYS stands among the globals; ARGV follows. */
  readonly #keysSlot: number
  /** CPU time at the end of the last slice of steps; -1: most scripts end within their first, and never ask. */
  #lookedMs = -1
  #takenMs = 0
  #longestSliceMs = 0
  #steps = 0
  #callsBefore = 0

  constructor(engine: CommandPort, seed: number) {
    this.#engine = engine
    this.turns = new Turns(engine.host)
    this.#calls = new Calls(engine)
    this.#lua = new Environment(seed)
    const redis = redisLibrary(this.#calls, engine.host)
    const os = library({clock: () => engine.host.cpuMs() / 1000})
    this.#lua.define({pcall, os, redis, server: redis, KEYS: false, ARGV: false})
    this.#keysSlot = this.globals.keys.indexOf('KEYS')
    this.#setArguments(undefined, undefined)
    this.globals.metatable = STRICT
    this.globals.isReadonly = true
  }

  get globals(): Table {
    return this.#lua.globals
  }

  /**
   * Steps do not all take as long, least of all those of commands: so the processor's time counts, too. The longest slice does not: one garbage collection,
   * or a virtual machine that stood still, must not fail a short script.
   */
  readonly #meter = (steps: number): void => {
    ensureMeterHeadroom()
    const now = this.#engine.host.cpuMs()
    const sliceMs = this.#lookedMs < 0 ? 0 : now - this.#lookedMs
    this.turns.note(Math.max(sliceMs, Math.min((steps - this.#steps) / SCRIPT_STEPS_PER_MS, this.timeLimitMs)))
    this.#lookedMs = now
    this.#steps = steps
    this.#takenMs += sliceMs
    this.#longestSliceMs = Math.max(this.#longestSliceMs, sliceMs)
    const isCold = this.#callsBefore < Math.min(this.#calls.count, COLD_CALLS)
    const countedMs = this.#takenMs - this.#longestSliceMs - (isCold ? COLD_GRACE_MS : 0)
    if (Math.max(countedMs, steps / SCRIPT_STEPS_PER_MS) > this.timeLimitMs) throw new LimitError('time')
  }

  /** Throws a Refusal that begins with these words. */
  compile(code: string, chunk: string, globals: Table, words: string): LuaFunction {
    const {host} = this.#engine
    const beganMs = host.cpuMs()
    try {
      return compile(code, chunk, globals)
    } catch (error) {
      throw error instanceof CompileError ? new Refusal(`${words}: ${error.message}`) : error
    } finally {
      this.turns.note(host.cpuMs() - beganMs)
    }
  }

  /** Lua runs under the limits from now until `endBudget`. */
  beginBudget(): void {
    this.#lookedMs = -1
    this.#callsBefore = this.#calls.count
    this.#takenMs = this.#longestSliceMs = this.#steps = 0
    this.#lua.begin(this.#meter)
  }

  /** Answers the request, whose first so many arguments behind the count are keys. Returns the steps that it took. */
  run(c: Context, program: Program, keyCount: number): number {
    if (!this.#begin(c, program.flags)) return 0
    const calls = this.#calls
    const start = c.out.pos
    this.beginBudget()
    try {
      const keys = listOf(c, FIRST_KEY, FIRST_KEY + keyCount, c.tagBytes)
      const args = listOf(c, FIRST_KEY + keyCount, c.argc, 0)
      if (!program.isFunction) this.#setArguments(keys, args)
      replyValue(c, first(program.isFunction ? program.main(keys, args) : program.main()), calls.proto)
      calls.end(true)
    } catch (error) {
      const steps = endBudget()
      c.out.rewind(start)
      this.#failed(c, program, error)
      return steps
    } finally {
      this.#setArguments(undefined, undefined)
    }
    return endBudget()
  }

  #setArguments(keys: Value, args: Value): void {
    const {values} = this.globals
    values[this.#keysSlot] = keys
    values[this.#keysSlot + 1] = args
  }

  /** False if the script is refused. */
  #begin(c: Context, {areDeclared, mayWrite, allowsOom, refusesCluster}: ScriptFlags): boolean {
    const {eviction} = c.engine
    const isReadOnly = (c.command.bits & IS_READ_ONLY) !== 0
    const isFull =
      eviction.isOver && mayWrite && !isReadOnly && !allowsOom && (c.session.inTransaction || !eviction.makeRoom())
    let refusal =
      refusesCluster && c.database === null ? "ERR Can not run script on cluster, 'no-cluster' flag is set." : null
    if (areDeclared && mayWrite) {
      refusal ??= isReadOnly
        ? 'ERR Can not execute a script with write flag using *_ro command.'
        : writeRefusal(c.engine, c.bucket)
      if (isFull) refusal ??= ERR_OUT_OF_MEMORY
    }
    if (refusal === null) this.#calls.begin(c, mayWrite && !isReadOnly, isFull)
    else c.fail(refusal)
    return refusal === null
  }

  #failed(c: Context, {name}: Program, error: unknown): void {
    const calls = this.#calls
    if (error instanceof BucketHeld) {
      calls.end(false)
      if (c.session.inTransaction)
        c.fail('TRYAGAIN The keys of the script are in use: declare them, and EXEC waits for them')
      else park(c, calls.bucket)
    } else if (error instanceof LimitError || error instanceof ReplyTooLargeError) {
      calls.end(false)
      this.cutCount++
      c.fail(`${this.#limitText(error)}, and nothing of it was applied. script: ${name}`)
    } else {
      const value = caught(error)
      calls.end(!calls.hasStrayed)
      const where = position(1) || position(2)
      failWith(c, `${errorText(value)} script: ${name}${where && `, on @${where}`}.`, value)
    }
  }

  #limitText(error: Error): string {
    return error instanceof LimitError && error.limit === 'time'
      ? `BUSY Redis is busy running a script: it was killed at script-time-limit (${this.timeLimitMs} ms)`
      : `ERR not enough memory: a string of a script may have ${LUA_STRING_BYTES_MAX} bytes. It was killed`
  }
}

/** Of these arguments, each without its first `skipped` bytes. */
function listOf({request: {buf, off, len}}: Context, from: number, to: number, skipped: number): Table {
  const items = new Array<Value>(to - from)
  for (let i = from; i < to; i++) {
    allocate(len[i]!)
    items[i - from] = latin1(buf, off[i]! + skipped, len[i]! - skipped)
  }
  return new Table(items)
}
