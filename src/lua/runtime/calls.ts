/**
 * Special kinds of call: of a value that is not a function, from library functions, in tail position, and in
 * coroutines.
 */
import {spend} from './budget.ts'
import {LuaError, NATIVE, SHALLOW_VALUES_MAX, at, enter, fail, operandName, stack} from './stack.ts'
import {Table} from './table.ts'
import {all, typeName} from './value.ts'
import type {LuaFunction, Results, Value} from './value.ts'

/** The JavaScript name of compiled functions. */
export const COMPILED_NAME = 'lua'
/** Up to this depth a tail call is a call like any other, which is faster. */
const PLAIN_TAIL_DEPTH_MAX = 32
const TRAMPOLINE = '|'
const VALUES_MAX = 16_000

/** The metatable of all strings. The string library fills it. */
export const STRING_METATABLE = new Table()

export function metatableOf(value: Value): Table | null {
  return value instanceof Table ? value.metatable : typeof value === 'string' ? STRING_METATABLE : null
}

export function metamethod(value: Value, event: string): Value {
  return metatableOf(value)?.field(event)
}

export function failOnType(action: string, value: Value, name: string): never {
  const what = `a ${typeName(value)} value`
  fail(`attempt to ${action} ${name === '' ? what : `${name} (${what})`}`)
}

/**
 * Returns the function to call for this value. If the value is not callable, that function raises the error, so the
 * arguments are evaluated first.
 */
export function callable(value: Value): LuaFunction {
  return typeof value === 'function' ? value : byMetamethod(value)
}

function byMetamethod(value: Value): LuaFunction {
  return (...args) => {
    const handler = metamethod(value, '__call')
    return typeof handler === 'function' ? handler(value, ...args) : failOnType('call', value, operandName(0))
  }
}

/** Calls a value from a library function. After an error, the stack stays as it was when the error was raised. */
export function callBack(value: Value, ...args: Value[]): Results {
  const {depth} = stack
  at(enter('', 2), NATIVE)
  const results = callable(value)(...args)
  stack.depth = depth
  return results
}

/** All results, to be passed on. */
export function spread(results: Results): Value[] {
  const values = all(results)
  if (values.length > SHALLOW_VALUES_MAX) {
    stack.hasLargeFrames = true
    if (values.length > VALUES_MAX) fail('stack overflow')
  }
  spend(values.length)
  return values
}

/** A function returns this to its trampoline: the function that it wants called, then the arguments. */
let bounce: Value[] | null = null

/** As `callable`, for `return f(...)`: beyond PLAIN_TAIL_DEPTH_MAX, a chain of tail calls takes no more stack. */
export function tailCallable(value: Value, depth: number): LuaFunction {
  return depth <= PLAIN_TAIL_DEPTH_MAX ? callable(value) : deepTailCallable(value, depth)
}

function deepTailCallable(value: Value, depth: number): LuaFunction {
  if (typeof value !== 'function' || value.name !== COMPILED_NAME) return callable(value)
  if (stack.sites[depth - 1] === TRAMPOLINE) return (...args) => (bounce = [value, ...args])
  return (...args) => {
    let results: Results = (bounce = [value, ...args])
    while (results === bounce) {
      const [next, ...rest]: Value[] = bounce
      at(depth, TRAMPOLINE)
      results = (next as LuaFunction)(...rest)
    }
    bounce = null
    return results
  }
}

export type Steps = Generator<Value[], Results, Value[]>
type Body = (...args: Value[]) => Steps

const bodies = new WeakMap<LuaFunction, Body>()

/** A function that can yield when a coroutine, or another such function, calls it. */
export function resumable(body: Body): LuaFunction {
  const plain: LuaFunction = (...args) => {
    const step = body(...args).next()
    if (step.done) return step.value
    throw new LuaError('attempt to yield across metamethod/C-call boundary')
  }
  bodies.set(plain, body)
  return plain
}

/** As `callable`, in a function that can yield. */
export function resumableBody(value: Value): Body {
  return (
    bodies.get(value as LuaFunction) ??
    function* (...args) {
      return callable(value)(...args)
    }
  )
}
