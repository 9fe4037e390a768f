/** Helpers that the commands for scripts and for functions share. */
import {SCRIPT_BYTES_MAX} from '../../../constants.ts'
import {ERR_NOT_INTEGER} from '../../execution/context.ts'
import {Refusal} from '../../execution/script/shebang.ts'
import type {Context} from '../../execution/context.ts'
import type {Handler} from '../../execution/handlers.ts'

/**
 * Wraps the handler of a command that may compile or run Lua. The command waits for its turn, and a Refusal becomes its
 * error reply.
 */
export function inTurn(handler: Handler): Handler {
  return (c) => {
    if (!c.session.inTransaction && c.engine.scripting.runner.turns.mustWait(c)) return
    try {
      handler(c)
    } catch (error) {
      if (!(error instanceof Refusal)) throw error
      c.fail(error.message)
    }
  }
}

/** Argument `i`, in place. Throws a Refusal. */
export function sourceArgument({request: {buf, off, len}}: Context, i: number): Buffer {
  if (len[i]! <= SCRIPT_BYTES_MAX) return buf.subarray(off[i], off[i]! + len[i]!)
  throw new Refusal(
    `ERR a script may have ${SCRIPT_BYTES_MAX} bytes, and this one has ${len[i]}: pass data as arguments`,
  )
}

/** Throws a Refusal. */
export function keyCountOf(c: Context, errorIfNone = ERR_NOT_INTEGER): number {
  const count = c.index(2)
  if (Number.isNaN(count)) throw new Refusal(errorIfNone)
  if (count > c.argc - 3) throw new Refusal("ERR Number of keys can't be greater than number of args")
  if (count < 0) throw new Refusal("ERR Number of keys can't be negative")
  return count
}

export function isFlushMode(c: Context): boolean {
  return c.argc === 2 || (c.argc === 3 && (c.is(2, 'SYNC') || c.is(2, 'ASYNC')))
}
