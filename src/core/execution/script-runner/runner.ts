/**
 * Runs a script or function for a client. Most end within their first run, during which the node does nothing else. One
 * that takes longer is undone and runs again in a thread, while the node serves its other buckets (long-script.ts).
 *
 *   returns                           its writes stay, as one group of records
 *   raises an error                   its writes stay too, as in Redis. Applications rely on that
 *   is killed, or leaves its bucket   its writes are undone, because the script did not choose where it ended. In the
 *                                     spread database it then runs again over several buckets (crossing-script.ts)
 */
import {LimitError} from '../../../lua/runtime/budget.ts'
import {FrozenChange} from '../../../lua/runtime/frozen.ts'
import {ensureMeterHeadroom} from '../../../lua/runtime/stack.ts'
import {ReplyTooLargeError} from '../../../resp/reply-writer.ts'
import {parkOrRefuse} from '../admission/admission.ts'
import {writeRefusal} from '../admission/redirects.ts'
import {IS_READ_ONLY} from '../command/command.ts'
import {ERR_OUT_OF_MEMORY, ELSEWHERE} from '../context.ts'
import {beginHold} from '../running/hold.ts'
import {BucketHeld, Calls, ERR_KEYS_IN_USE, KeyFenced, Crossed, FIRST_KEY, noteStray} from './calls.ts'
import {Interpreter} from '../script/interpreter.ts'
import {LongScript, OUT_OF_MEMORY, killedError} from './long-script.ts'
import {RunningScripts, overTimeLimit} from '../script/running-scripts.ts'
import {Turns} from './turns.ts'
import {copyRequest} from '../../../resp/request.ts'
import {STOPPED, type CallMemo} from '../script/call-memo.ts'
import type {Changes} from '../../../lua/compiler/changes.ts'
import type {Table} from '../../../lua/runtime/table.ts'
import type {LuaFunction} from '../../../lua/runtime/value.ts'
import type {Context, CommandPort} from '../context.ts'
import type {Rights} from './calls.ts'
import type {ScriptFlags} from '../script/shebang.ts'
import type {Program, ScriptRunner} from '../script/program.ts'

/**
 * The CPU time limit of a first run. Including the time to undo the run, clients of other buckets wait less than 50 ms.
 */
const FIRST_RUN_MS = 15
/**
 * The CPU time that a library may take to register its functions. `script-time-limit` can raise it, up to LOAD_MS_MAX.
 */
const LOAD_MS = 50
const LOAD_MS_MAX = 250
/** This many Lua steps count as one ms, however fast the machine is. That also bounds the memory of a first run. */
const STEPS_PER_MS = 500_000
/**
 * A larger script that mentions `coroutine` goes straight to a thread. Such a script is compiled to generators, and V8
 * takes long to compile large ones at their first call, which the meter cannot interrupt.
 */
const GENERATOR_SOURCE_BYTES_MAX = 64 * 1024
const ERR_NOT_READ_ONLY = 'ERR Can not execute a script with write flag using *_ro command.'

export class Runner implements ScriptRunner<Context> {
  /** Tests and the simulator lower this limit, so that small scripts also run as long ones. */
  firstRunMs = FIRST_RUN_MS
  readonly turns: Turns
  readonly running: RunningScripts
  readonly #engine: CommandPort
  readonly #calls: Calls
  readonly #interpreter: Interpreter
  readonly #rights = {mayWrite: false, isFull: false}
  #limitMs = 0
  /**
   * The CPU time at the end of the last slice of steps, or -1 during the first slice. Most scripts end within that, and
   * never read the clock.
   */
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
   * Stops a script that exceeds its limit in steps or in CPU time. Time counts too because steps vary in cost, above
   * all in commands. The longest slice is ignored, so that one garbage collection or a stalled virtual machine does not
   * stop a short script.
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
   * Charges script time to this turn, except inside a hold. A hold already lets others run between its steps, and if
   * its scripts counted, other clients' scripts would never get a turn.
   */
  #noteTurn(ms: number): void {
    if (this.#engine.parking.stepping === null) this.turns.note(ms)
  }

  /** Compiles Lua code. On a syntax error it throws a Refusal whose message begins with `words`. */
  compile(code: string, chunk: string, globals: Table, words: string, changes?: Changes): LuaFunction {
    const {host} = this.#engine
    const beganMs = host.cpuMs()
    try {
      return this.#interpreter.compile(code, chunk, globals, words, changes)
    } finally {
      this.#noteTurn(host.cpuMs() - beganMs)
    }
  }

  /** Limits Lua to `limitMs` from now until `endBudget`. */
  beginBudget(limitMs = Math.max(LOAD_MS, Math.min(this.running.timeLimitMs, LOAD_MS_MAX))): void {
    this.#limitMs = limitMs
    this.#lookedMs = -1
    this.#takenMs = this.#longestSliceMs = this.#steps = 0
    this.#interpreter.beginBudget(this.#meter)
  }

  /** Runs the script, or starts it in a thread. The first `keyCount` arguments after the key count are keys. */
  run(c: Context, program: Program, keyCount: number): void {
    const {areDeclared, mayWrite} = program.flags
    if (areDeclared && mayWrite && (c.command.bits & IS_READ_ONLY) !== 0 && c.database !== null)
      return c.fail(ERR_NOT_READ_ONLY)
    if (c.takesProgram !== null) return c.takesProgram(program, keyCount)
    const rights = this.#rightsOf(c, program.flags)
    if (rights === null) return
    const calls = this.#calls
    const {pubsub} = c.engine
    calls.prepare(c, rights)
    if (this.needsThread(program)) return this.#runLong(c, program, keyCount)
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
      if (!this.#failed(c, program, error)) this.#runLong(c, program, keyCount)
    }
  }

  needsThread(program: Program): boolean {
    const {source, isFunction} = program
    if (isFunction) return this.#engine.scripting.libraries.isKept(program)
    return source.length > GENERATOR_SOURCE_BYTES_MAX && source.includes('coroutine')
  }

  replay(c: Context, program: Program, keyCount: number, memo: CallMemo): 'ended' | 'strayed' | 'stopped' | 'long' {
    const calls = this.#calls
    calls.prepareAcross(c, program, memo)
    calls.resume()
    this.beginBudget(Math.min(this.firstRunMs, this.running.timeLimitMs || Infinity))
    try {
      return this.#interpreter.run(c, program, FIRST_KEY, keyCount) ? 'ended' : 'strayed'
    } catch (error) {
      if (error === STOPPED) return 'stopped'
      if (error instanceof LimitError || error instanceof FrozenChange || error instanceof ReplyTooLargeError)
        return 'long'
      throw error
    } finally {
      calls.suspend()
    }
  }

  /**
   * Decides whether the script may write and add data. If the script may not run at all, replies with an error and
   * returns null.
   */
  #rightsOf(c: Context, {areDeclared, mayWrite, allowsOom, refusesCluster}: ScriptFlags): Rights | null {
    const {eviction} = c.engine
    const isReadOnly = (c.command.bits & IS_READ_ONLY) !== 0
    const needsRoom = mayWrite && !isReadOnly && !allowsOom && eviction.lacksRoom(c.tag)
    const isFull = needsRoom && (c.session.inTransaction ? c.session.isOutOfMemory : !eviction.makeRoom(c.tag))
    let refusal =
      refusesCluster && c.database === null ? "ERR Can not run script on cluster, 'no-cluster' flag is set." : null
    if (areDeclared && mayWrite) {
      refusal ??= isReadOnly ? ERR_NOT_READ_ONLY : writeRefusal(c.engine, c.bucket)
      if (isFull) refusal ??= ERR_OUT_OF_MEMORY
    }
    if (refusal !== null) c.fail(refusal)
    this.#rights.mayWrite = mayWrite && !isReadOnly
    this.#rights.isFull = isFull
    return refusal === null ? this.#rights : null
  }

  /**
   * Handles the exception that ended a first run, which is already undone. Returns false if the script only needs more
   * time, or its library's live variables, and may run again in a thread.
   */
  #failed(c: Context, program: Program, error: unknown): boolean {
    const {running} = this
    const {name} = program
    if (error instanceof FrozenChange) {
      const refusal = c.engine.scripting.libraries.keep(program)
      if (refusal !== null) c.fail(refusal)
      return refusal !== null
    }
    if (error instanceof Crossed) {
      this.#calls.uncount()
      noteStray(c.engine, c.session, {command: c.command, request: copyRequest(c.request)})
      c.verdict = ELSEWHERE
      return true
    }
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

  #runLong(c: Context, program: Program, keyCount: number): void {
    const script = new LongScript(c, program, keyCount, this.#rights)
    this.#calls.uncount()
    this.running.add(script)
    c.pending = script
    // A transaction begins the hold by itself.
    if (!c.session.inTransaction) beginHold(c, [this.#calls.bucket], c.out.pos, null)
  }
}
