/**
 * Tracks where the running script is, for its error messages. Lua calls are JavaScript calls. Each compiled function
 * knows its depth, and records a site before it calls or fails. A site is a literal in the compiled code, parsed only
 * for an error: `line|name of an operand|name of another`.
 */
import {LUA_CALL_DEPTH_MAX} from '../../constants.ts'
import {spend} from './budget.ts'
import type {Value} from './value.ts'

/** The site of a library function that calls a function. */
export const NATIVE = ''
/** Takes the place of the second name in the site of a tail call. */
export const TAIL = 'tail'
/** Up to this many nested calls, each with up to SHALLOW_VALUES_MAX values, take little of JavaScript's stack. */
const SHALLOW_DEPTH_MAX = 24
export const SHALLOW_VALUES_MAX = 250
/** Passed as arguments to test for free stack space. Each element takes 8 bytes of the stack. */
const HEADROOM = new Array<undefined>(20_000).fill(undefined)
const METER_HEADROOM = HEADROOM.slice(0, 6_000)
const ERROR_STEPS = 500

export const stack = {
  depth: 0,
  sites: new Array<string>(LUA_CALL_DEPTH_MAX + 2).fill(NATIVE),
  chunks: new Array<string>(LUA_CALL_DEPTH_MAX + 2).fill(''),
  /** True if `depth` may understate how much of JavaScript's stack is in use. */
  hasLargeFrames: false,
}

/** The exception that Lua's `error` raises and `pcall` catches. */
export class LuaError extends Error {
  override readonly name = 'LuaError'
  readonly value: Value

  constructor(value: Value) {
    super()
    this.value = value
  }
}

export function resetStack(): void {
  stack.depth = 0
  stack.hasLargeFrames = false
}

/** Called at the start of each function of `chunk`. Returns the function's depth. */
export function enter(chunk: string, steps: number): number {
  const depth = stack.depth + 1
  if (depth > LUA_CALL_DEPTH_MAX) fail('stack overflow')
  if (stack.chunks[depth] !== chunk) stack.chunks[depth] = chunk
  spend(steps)
  return depth
}

/** Records the site. `value` is passed through, so that compiled code can do this after the last argument of a call. */
export function at<T>(depth: number, site: string, value?: T): T | undefined {
  stack.depth = depth
  stack.sites[depth] = site
  return value
}

/** Returns a function that restores the stack to its current state. Coroutines share the one stack. */
export function saveStack(): () => void {
  const {depth} = stack
  const [sites, chunks] = [stack.sites.slice(0, depth + 1), stack.chunks.slice(0, depth + 1)]
  spend(2 * depth)
  return () => {
    stack.depth = depth
    stack.sites.splice(0, depth + 1, ...sites)
    stack.chunks.splice(0, depth + 1, ...chunks)
  }
}

/** Throws now if JavaScript's stack is nearly full: the embedder calls this before work that must not end halfway. */
export function ensureHeadroom(): void {
  if (stack.depth > SHALLOW_DEPTH_MAX || stack.hasLargeFrames) Reflect.apply(Boolean, undefined, HEADROOM)
}

/**
 * Like `ensureHeadroom`, for a meter. A meter may be called in the middle of such work, and at any recursion depth of a
 * library function.
 */
export function ensureMeterHeadroom(): void {
  Reflect.apply(Boolean, undefined, METER_HEADROOM)
}

/** `chunk:line` of the function at `level`, where 1 is the running function. '' if that is not a Lua function. */
export function position(level: number): string {
  const depth = stack.depth + 1 - level
  const [line, , kind] = (stack.sites[depth] ?? NATIVE).split('|')
  // A Lua function that is called in tail position takes its caller's place.
  const isGone = level > 1 && kind === TAIL && stack.sites[depth + 1] !== NATIVE
  return line === '' || isGone ? '' : `${stack.chunks[depth]}:${line}`
}

export function withPosition(level: number, message: string): string {
  const where = position(level)
  return where === '' ? message : `${where}: ${message}`
}

/** The operand's name in the current site, such as `local 'x'`. '' if it has no name. */
export function operandName(operand: 0 | 1): string {
  return stack.sites[stack.depth]!.split('|')[operand + 1] ?? ''
}

export function raise(value: Value): never {
  spend(ERROR_STEPS)
  throw new LuaError(value)
}

export function fail(message: string): never {
  raise(withPosition(1, message))
}

/** The value of an error that a script may catch; throws any other. */
export function caught(error: unknown): Value {
  if (error instanceof LuaError) return error.value
  if (isStackOverflow(error)) return withPosition(1, 'stack overflow')
  throw error
}

export function isStackOverflow(error: unknown): boolean {
  return error instanceof RangeError && error.message.includes('call stack')
}
