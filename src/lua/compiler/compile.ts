/**
 * Compiles Lua 5.1 to a JavaScript function, in one pass.
 *
 * Why no library: the rate limiter of `npm run bench -- scripts` with commands that do nothing, CPU for each call, in turns on one AMD EPYC, Node 24.
 * redis-server takes about 10 us for all of it, commands and socket included.
 *
 *   lua-redis-wasm 1.5   43 us   parses the script for each call
 *   fengari 0.1.5        13 us   compiled once; it is Lua 5.3, and has none of Redis' libraries
 *   this compiler         2 us
 *
 * Why a script cannot get out: the code is put together from fixed pieces, numbered variables, numbers and JSON literals (code.ts). It never reads a
 * property by a name that the script gave: fields live in `Table`. It is given the functions below and its table of globals, and nothing else.
 */
import {SCRIPT_BYTES_MAX} from '../../constants.ts'
import {spend} from '../runtime/budget.ts'
import {callable, resumable, resumableBody, spread, tailCallable} from '../runtime/calls.ts'
import * as operators from '../runtime/operators.ts'
import {at, enter, isStackOverflow, stack} from '../runtime/stack.ts'
import {Table} from '../runtime/table.ts'
import {NO_VALUES, all, first, isTrue} from '../runtime/value.ts'
import {CompileError, Lexer} from './lexer.ts'
import {Statements} from './statements.ts'
import type {LuaFunction} from '../runtime/value.ts'

export {CompileError}

const RUNTIME = {
  ...operators,
  ...{callable, resumable, resumableBody, spread, tailCallable},
  ...{NO_VALUES, Table, all, at, enter, first, isTrue, spend, stack},
}
const PARAMETERS = ['G', 'chunk', ...Object.keys(RUNTIME)].join()
const ARGUMENTS = Object.values(RUNTIME)

/** `chunk`: its name in errors. Throws a CompileError. */
export function compile(source: string, chunk: string, globals: Table): LuaFunction {
  if (source.length > SCRIPT_BYTES_MAX)
    throw new CompileError(`${chunk}: chunk has more than ${SCRIPT_BYTES_MAX} bytes`)
  spend(source.length)
  try {
    // Generators are several times slower, so only a script that may want them gets them.
    const code = new Statements(new Lexer(source, chunk), source.includes('coroutine')).chunk()
    // eslint-disable-next-line @typescript-eslint/no-implied-eval -- the code is this compiler's, see above
    const link = new Function(PARAMETERS, `"use strict";return ${code}`) as (...args: unknown[]) => LuaFunction
    return link(globals, chunk, ...ARGUMENTS)
  } catch (error) {
    throw isStackOverflow(error) ? new CompileError(`${chunk}: function or expression too complex`) : error
  }
}
