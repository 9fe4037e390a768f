/**
 * Runs a script or function for a client. Most end within their first run, during which the node does nothing else. One
 * that takes longer is undone and runs again in a thread, while the node serves its other buckets (long-script.ts).
 *
 *   returns                           its writes stay, as one group of records
 *   raises an error                   the same: applications count on that, as Redis leaves them
 *   is killed, or leaves its bucket   nothing stays: the script did not choose where it ended
 */
import {LimitError} from '../../../lua/runtime/budget.ts'
import {ensureMeterHeadroom} from '../../../lua/runtime/stack.ts'
import {ReplyTooLargeError} from '../../../resp/reply-writer.ts'
import {parkOrRefuse} from '../admission/admission.ts'
import {writeRefusal} from '../admission/redirects.ts'
import {IS_READ_ONLY} from '../command/command.ts'
import {ERR_OUT_OF_MEMORY} from '../context.ts'
import {beginHold} from '../running/hold.ts'
import {BucketHeld, Calls, ERR_KEYS_IN_USE, KeyFenced} from './calls.ts'
import {Interpreter} from '../script/interpreter.ts'
import {LongScript, OUT_OF_MEMORY, killedError} from './long-script.ts'
import {RunningScripts, overTimeLimit} from '../script/running-scripts.ts'
import {Turns} from './turns.ts'
import type {Table} from '../../../lua/runtime/table.ts'
import type {LuaFunction} from '../../../lua/runtime/value.ts'
import type {Context, CommandPort} from '../context.ts'
import type {Rights} from './calls.ts'
import type {ScriptFlags} from '../script/shebang.ts'
import type {Program, ScriptRunner} from '../script/program.ts'

/** Processor time of a first run. With the time to undo it, clients of other buckets wait less than 50 ms. */
const FIRST_RUN_MS = 15
/**
 * Processor time that a library may take to register its functions; `script-time-limit` raises it, up to the second.
 */
const LOAD_MS = 50
const LOAD_MS_MAX = 250
/** Steps that count as one ms, however fast the machine is. They bound the memory of a first run too. */
const STEPS_PER_MS = 500_000
/**
 * A script that names `coroutine` is compiled to generators. V8 takes long for large ones, at their first call, which
 * no meter can stop.
 */
const GENERATOR_SOURCE_BYTES_MAX = 64 * 1024
const FIRST_KEY = 3

export class Runner implements ScriptRunner<Context> {
  /** Tests and the simulator shorten it, so that small scripts take the way of long ones. */
  firstRunMs = FIRST_RUN_MS
  readonly turns: Turns
  readonly running: RunningScripts
  readonly #engine: CommandPort
  readonly #calls: Calls
  readonly #interpreter: Interpreter
  readonly #rights = {mayWrite: false, isFull: false}
  #limitMs = 0
  /** CPU time at the end of the last slice of steps; -1: most scripts end within their first, and never ask. */
  #lookedMs = -1
  #takenMs = 0
  #longestSliceMs = 0
  #steps = 0

  constructor(engine: CommandPort, seed: number) {
    this.#engine = engine
    this.turns = new Turns(engine.host)
    this.running = new RunningScripts(engine)
    this.#calls = new Calls(engine, false)
    this.#interpreter = new Interpreter(this.#calls, engine.host, seed)
  }

  get globals(): Table {
    return this.#interpreter.globals
  }

  /**
   * Steps do not all take as long, least of all those of commands: so the processor's time counts, too. The longest
   * slice does not: one garbage collection, or a virtual machine that stood still, must not stop a short script.
   */
  readonly #meter = (steps: number): void => {
    ensureMeterHeadroom()
    const now = this.#engine.host.cpuMs()
    const sliceMs = this.#lookedMs < 0 ? 0 : now - this.#lookedMs
    this.#noteTurn(Math.max(sliceMs, Math.min((steps - this.#steps) / STEPS_PER_MS, this.#limitMs)))
    this.#lookedMs = now
    this.#steps = steps
    this.#takenMs += sliceMs
    this.#longestSliceMs = Math.max(this.#longestSliceMs, sliceMs)
    if (Math.max(this.#takenMs - this.#longestSliceMs, steps / STEPS_PER_MS) > this.#limitMs)
      throw new LimitError('time')
  }

  /**
   * A hold lets others run between its steps. If its scripts counted, those of other clients would never get a turn.
   */
  #noteTurn(ms: number): void {
    if (this.#engine.parking.stepping === null) this.turns.note(ms)
  }

  /** Throws a Refusal that begins with these words. */
  compile(code: string, chunk: string, globals: Table, words: string): LuaFunction {
    const {host} = this.#engine
    const beganMs = host.cpuMs()
    try {
      return this.#interpreter.compile(code, chunk, globals, words)
    } finally {
      this.#noteTurn(host.cpuMs() - beganMs)
    }
  }

  /** Lua runs for at most so long from now until `endBudget`. */
  beginBudget(limitMs = Math.max(LOAD_MS, Math.min(this.running.timeLimitMs, LOAD_MS_MAX))): void {
    this.#limitMs = limitMs
    this.#lookedMs = -1
    this.#takenMs = this.#longestSliceMs = this.#steps = 0
    this.#interpreter.beginBudget(this.#meter)
  }

  /**
   * Answers the request, whose first so many arguments behind the count are keys. Returns the steps that it took, or
   * null if it goes on in a thread.
   */
  run(c: Context, program: Program, keyCount: number): number | null {
    const rights = this.#rightsOf(c, program.flags)
    if (rights === null) return 0
    const calls = this.#calls
    const {pubsub} = c.engine
    calls.prepare(c, rights)
    const {source, isFunction} = program
    if (source.length > GENERATOR_SOURCE_BYTES_MAX && !isFunction && source.includes('coroutine'))
      return this.#runLong(c, program, keyCount)
    calls.resume()
    pubsub.hold()
    this.beginBudget(Math.min(this.firstRunMs, this.running.timeLimitMs || Infinity))
    try {
      const isKept = this.#interpreter.run(c, program, FIRST_KEY, keyCount)
      calls.end(isKept)
      pubsub.release(isKept)
    } catch (error) {
      calls.end(false)
      pubsub.release(false)
      if (!this.#failed(c, program, error)) return this.#runLong(c, program, keyCount)
    }
    return this.#interpreter.steps
  }

  /** Null if the script is refused. */
  #rightsOf(c: Context, {areDeclared, mayWrite, allowsOom, refusesCluster}: ScriptFlags): Rights | null {
    const {eviction} = c.engine
    const isReadOnly = (c.command.bits & IS_READ_ONLY) !== 0
    const needsRoom = eviction.isOver && mayWrite && !isReadOnly && !allowsOom
    const isFull = needsRoom && (c.session.inTransaction ? c.session.isOutOfMemory : !eviction.makeRoom())
    let refusal =
      refusesCluster && c.database === null ? "ERR Can not run script on cluster, 'no-cluster' flag is set." : null
    if (areDeclared && mayWrite) {
      refusal ??= isReadOnly
        ? 'ERR Can not execute a script with write flag using *_ro command.'
        : writeRefusal(c.engine, c.bucket)
      if (isFull) refusal ??= ERR_OUT_OF_MEMORY
    }
    if (refusal !== null) c.fail(refusal)
    this.#rights.mayWrite = mayWrite && !isReadOnly
    this.#rights.isFull = isFull
    return refusal === null ? this.#rights : null
  }

  /** The first run was undone. False: it only needs more time, and may have it. */
  #failed(c: Context, {name}: Program, error: unknown): boolean {
    const {running} = this
    if (error instanceof KeyFenced) {
      c.fail(error.message)
      return true
    }
    if (error instanceof BucketHeld) {
      if (c.session.inTransaction) c.fail(ERR_KEYS_IN_USE)
      else parkOrRefuse(c, error.bucket)
      return true
    }
    if (!(error instanceof LimitError || error instanceof ReplyTooLargeError)) throw error
    const isTime = error instanceof LimitError && error.limit === 'time'
    if (isTime && (running.timeLimitMs === 0 || running.timeLimitMs > this.#limitMs)) return false
    running.countKilled()
    c.fail(killedError(isTime ? overTimeLimit(running.timeLimitMs) : OUT_OF_MEMORY, name))
    return true
  }

  #runLong(c: Context, program: Program, keyCount: number): null {
    const script = new LongScript(c, program, FIRST_KEY, keyCount, this.#rights)
    this.#calls.uncount()
    this.running.add(script)
    c.pending = script
    // A transaction begins the hold by itself.
    if (!c.session.inTransaction) beginHold(c, [this.#calls.bucket], c.out.pos, null)
    return null
  }
}
