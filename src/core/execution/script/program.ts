/** A compiled script or function, and the interface of runner.ts, which compiles and runs it. */
import {parseScript} from './shebang.ts'
import type {Changes} from '../../../lua/compiler/changes.ts'
import type {LuaFunction} from '../../../lua/runtime/value.ts'
import type {RunningScripts} from './running-scripts.ts'
import type {ScriptFlags} from './shebang.ts'
import type {Table} from '../../../lua/runtime/table.ts'
import type {Session} from '../session/session.ts'
import type {CallMemo} from './call-memo.ts'

/** One FUNCTION LOAD. A later one has a higher id. */
export interface LoadedLibrary {
  readonly name: string
  readonly id: number
}

export interface Program {
  /** A script's SHA-1, or a function's name. */
  readonly name: string
  /** The source of the script, or of the function's library. */
  readonly source: string
  readonly flags: ScriptFlags
  readonly main: LuaFunction
  /** A function gets its keys and arguments as parameters, and a script as globals. */
  readonly isFunction: boolean
  /** For a function, on the node's main thread. */
  readonly library?: LoadedLibrary
}

export interface Compiler {
  readonly globals: Table
  compile(code: string, chunk: string, globals: Table, words: string, changes?: Changes): LuaFunction
  beginBudget(): void
}

/** Compiles the source of a script. Throws a Refusal. */
export function scriptProgram(compiler: Compiler, name: string, source: string): Program {
  const {flags, code} = parseScript(source)
  const main = compiler.compile(code, 'user_script', compiler.globals, 'ERR Error compiling script (new function)')
  return {name, source, flags, main, isFunction: false}
}

/** `Caller` is the context of a command. It is a parameter because execution/context.ts imports this file. */
export interface ScriptRunner<Caller> extends Compiler {
  firstRunMs: number
  readonly running: RunningScripts
  readonly turns: {
    mustWait(caller: Caller): boolean
    note(ms: number): void
    forget(session: Session): void
    work(): boolean
  }
  run(caller: Caller, program: Program, keyCount: number): void
  needsThread(program: Program): boolean
  /** One run of a script over several buckets (script-runner/crossing-script.ts). */
  replay(caller: Caller, program: Program, keyCount: number, memo: CallMemo): 'ended' | 'strayed' | 'stopped' | 'long'
}
