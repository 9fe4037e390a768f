/**
 * Coroutines, built on generators. If a script names this library, the compiler turns its functions into generators.
 */
import {spend} from '../runtime/budget.ts'
import {resumable, resumableBody} from '../runtime/calls.ts'
import {toText} from '../runtime/number.ts'
import {fail, raise, saveStack, stack} from '../runtime/stack.ts'
import {NO_VALUES, Opaque} from '../runtime/value.ts'
import {badArgument, library} from './arguments.ts'
import {protectedCall} from './base.ts'
import type {Steps} from '../runtime/calls.ts'
import type {Results, Value} from '../runtime/value.ts'

const RESUME_STEPS = 40

/** The coroutines that have been resumed and not yet yielded. The running one is last. */
const active: Coroutine[] = []

class Coroutine extends Opaque {
  readonly #body: Value
  #steps: Steps | null = null
  #isSuspended = true

  constructor(body: Value) {
    super('thread')
    if (typeof body !== 'function') badArgument(0, 'Lua function expected')
    spend(RESUME_STEPS)
    this.#body = body
  }

  get status(): string {
    if (this.#isSuspended) return 'suspended'
    return active.at(-1) === this ? 'running' : active.includes(this) ? 'normal' : 'dead'
  }

  /** Returns true and the values that the coroutine yields or returns, or false and the error. */
  resume(args: Value[]): Value[] {
    spend(RESUME_STEPS)
    if (!this.#isSuspended) return [false, `cannot resume ${this.status} coroutine`]
    const restoreStack = saveStack()
    // The coroutine's functions resume with the depth at which they began, so `depth` may understate the stack in use.
    stack.hasLargeFrames = true
    this.#isSuspended = false
    const count = active.push(this)
    try {
      const results = protectedCall(() => this.#step(args), NO_VALUES)
      restoreStack()
      return results
    } finally {
      active.length = count - 1
    }
  }

  #step(args: Value[]): Results {
    this.#steps ??= resumableBody(this.#body)(...args)
    const {done, value} = this.#steps.next(args)
    this.#isSuspended = !done
    return value
  }
}

function checked(value: Value): Coroutine {
  return value instanceof Coroutine ? value : badArgument(0, 'coroutine expected')
}

function wrap(body: Value): Value {
  const coroutine = new Coroutine(body)
  return (...args) => {
    const [isOk, ...values] = coroutine.resume(args)
    return isOk === true ? values : fail(toText(values[0]) ?? raise(values[0]))
  }
}

export const COROUTINE = library({
  create: (body) => new Coroutine(body),
  resume: (coroutine, ...args) => checked(coroutine).resume(args),
  running: () => active.at(-1),
  status: (coroutine) => checked(coroutine).status,
  wrap,
  yield: resumable(function* (...values) {
    const restoreStack = saveStack()
    const args = yield values
    restoreStack()
    return args
  }),
})
