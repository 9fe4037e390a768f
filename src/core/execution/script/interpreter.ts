/**
 * Lua with Redis' additions: compiles a script, runs it and writes its reply. The engine has one for short scripts, and
 * the thread of a long one makes its own.
 */
import {latin1} from '../../../base/latin1.ts'
import {CompileError, compile} from '../../../lua/compiler/compile.ts'
import {Environment} from '../../../lua/environment.ts'
import {library} from '../../../lua/lib/arguments.ts'
import {allocate, endBudget} from '../../../lua/runtime/budget.ts'
import {caught, position} from '../../../lua/runtime/stack.ts'
import {Table} from '../../../lua/runtime/table.ts'
import {first} from '../../../lua/runtime/value.ts'
import {LuaCalls, Strayed} from './lua-calls.ts'
import {STRICT, errorText, pcall, redisLibrary} from './redis-library.ts'
import {Refusal} from './shebang.ts'
import {failWith, replyValue} from './to-reply.ts'
import type {Changes} from '../../../lua/compiler/changes.ts'
import type {Meter} from '../../../lua/runtime/budget.ts'
import type {LuaFunction, Value} from '../../../lua/runtime/value.ts'
import type {Request} from '../../../resp/request.ts'
import type {Host} from '../host.ts'
import type {CallServer} from './lua-calls.ts'
import type {Program} from './program.ts'
import type {ReplySink} from './to-reply.ts'

/** The request that runs a script, and the sink for its reply. */
export interface Caller extends ReplySink {
  readonly request: Request
  /** The length of the database's prefix, which begins each key and is hidden from the script. */
  readonly tagBytes: number
}

export class Interpreter {
  readonly #lua: Environment
  readonly #calls: LuaCalls
  /** The index of KEYS among the globals. ARGV is the next one. */
  readonly #keysSlot: number

  constructor(server: CallServer, host: Pick<Host, 'log' | 'cpuMs'>, seed: number) {
    this.#calls = new LuaCalls(server)
    this.#lua = new Environment(seed)
    const redis = redisLibrary(this.#calls, host)
    const os = library({clock: () => host.cpuMs() / 1000})
    this.#lua.define({pcall, os, redis, server: redis, KEYS: false, ARGV: false})
    this.#keysSlot = this.globals.keys.indexOf('KEYS')
    this.#setArguments(undefined, undefined)
    this.globals.metatable = STRICT
    this.globals.isReadonly = true
  }

  get globals(): Table {
    return this.#lua.globals
  }

  /** Compiles Lua code. On a syntax error it throws a Refusal whose message begins with `words`. */
  compile(code: string, chunk: string, globals: Table, words: string, changes?: Changes): LuaFunction {
    try {
      return compile(code, chunk, globals, changes)
    } catch (error) {
      throw error instanceof CompileError ? new Refusal(`${words}: ${error.message}`) : error
    }
  }

  /** Lua runs under this meter from now until `endBudget`. */
  beginBudget(meter: Meter): void {
    this.#lua.begin(meter)
  }

  /**
   * Runs the program and writes its reply. The request has `keyCount` keys from `firstKey` on, and then the other
   * arguments. Call `beginBudget` first. Returns false if the script failed on a key outside its bucket, so that its
   * writes must be undone. Errors that Lua cannot catch are rethrown, and no reply is written.
   */
  run(caller: Caller, program: Program, firstKey: number, keyCount: number): boolean {
    const {request, out} = caller
    const start = out.pos
    try {
      const keys = listOf(request, firstKey, firstKey + keyCount, caller.tagBytes)
      const args = listOf(request, firstKey + keyCount, request.argc, 0)
      if (!program.isFunction) this.#setArguments(keys, args)
      replyValue(caller, first(program.isFunction ? program.main(keys, args) : program.main()), this.#calls.proto)
      endBudget()
      return true
    } catch (error) {
      endBudget()
      out.rewind(start)
      const value = error instanceof Strayed ? error.value : caught(error)
      const where = position(1) || position(2)
      failWith(caller, `${errorText(value)} script: ${program.name}${where && `, on @${where}`}.`, value)
      return !this.#calls.hasStrayed
    } finally {
      this.#setArguments(undefined, undefined)
      this.#calls.reset()
    }
  }

  #setArguments(keys: Value, args: Value): void {
    const {values} = this.globals
    values[this.#keysSlot] = keys
    values[this.#keysSlot + 1] = args
  }
}

/** A Lua list of the arguments `[from, to)`, each without its first `skipped` bytes. */
function listOf({buf, off, len}: Request, from: number, to: number, skipped: number): Table {
  const items = new Array<Value>(to - from)
  for (let i = from; i < to; i++) {
    allocate(len[i]!)
    items[i - from] = latin1(buf, off[i]! + skipped, len[i]! - skipped)
  }
  return new Table(items)
}
