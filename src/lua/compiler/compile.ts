/**
 * Compiles Lua 5.1 to a JavaScript function, in one pass.
 *
 * Why no library: lua-redis-wasm parses the script on each call, and fengari is Lua 5.3 and has none of Redis'
 * libraries. Both cost several times as much CPU per call as this compiler (`npm run bench -- wide` measures it).
 *
 * Why a script cannot escape: the code is built from fixed fragments, numbered variables, numbers and JSON literals
 * (code.ts). It never reads a property by a name from the script, because fields live in `Table`. It gets only the
 * functions below and its table of globals.
 */
import {SCRIPT_BYTES_MAX} from '../../constants.ts'
import {spend} from '../runtime/budget.ts'
import {callable, resumable, resumableBody, spread, tailCallable} from '../runtime/calls.ts'
import {began, willChange} from '../runtime/frozen.ts'
import * as operators from '../runtime/operators.ts'
import {at, enter, isStackOverflow, stack} from '../runtime/stack.ts'
import {Table} from '../runtime/table.ts'
import {NO_VALUES, all, first, isTrue} from '../runtime/value.ts'
import {CompileError, Lexer} from './lexer.ts'
import {Statements} from './statements.ts'
import type {Changes} from './changes.ts'
import type {LuaFunction} from '../runtime/value.ts'

export {CompileError}

const RUNTIME = {
  ...operators,
  ...{callable, resumable, resumableBody, spread, tailCallable},
  ...{NO_VALUES, Table, all, at, enter, first, isTrue, spend, stack},
  ...{began, willChange},
}
const PARAMETERS = ['G', 'chunk', ...Object.keys(RUNTIME)].join()
const ARGUMENTS = Object.values(RUNTIME)

/** `chunk`: the script's name in errors. `changes` is for a chunk that will be frozen. Throws a CompileError. */
export function compile(source: string, chunk: string, globals: Table, changes: Changes | null = null): LuaFunction {
  if (source.length > SCRIPT_BYTES_MAX)
    throw new CompileError(`${chunk}: chunk has more than ${SCRIPT_BYTES_MAX} bytes`)
  spend(source.length)
  try {
    // Generators are several times slower, so only a script that may want them gets them.
    const code = new Statements(new Lexer(source, chunk), source.includes('coroutine'), changes).chunk()
    // eslint-disable-next-line @typescript-eslint/no-implied-eval -- the code is this compiler's, see above
    const link = new Function(PARAMETERS, `"use strict";return ${code}`) as (...args: unknown[]) => LuaFunction
    return link(globals, chunk, ...ARGUMENTS)
  } catch (error) {
    throw isStackOverflow(error) ? new CompileError(`${chunk}: function or expression too complex`) : error
  }
}
