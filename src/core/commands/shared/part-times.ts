/** Helpers of the commands for the expiry of hash fields and set members. */
import {ERR_NOT_INTEGER, type Context} from '../../execution/context.ts'
import {NO_EXPIRY} from '../../storage/keyspace/node.ts'

/** Redis keeps the expiry of a field or member in 46 bits. */
const EXPIRE_AT_MAX_MS = 2 ** 46 - 1

/** The reply for one part: it is missing, it does not expire, the condition was not met, done, or the time is past. */
export const NO_PART = -2
export const NO_TIME = -1
export const UNMET = 0
export const CHANGED = 1
export const DELETED = 2

/**
 * Parses argument `i` as an expiry in Unix ms. Writes the error and returns NaN if it is invalid. `base` is 0 for an
 * absolute time, and now for a relative one.
 */
export function partExpireTime(c: Context, i: number, unitMs: number, base: number): number {
  const value = c.int64(i)
  if (value === null) c.fail(ERR_NOT_INTEGER)
  else if (value < 0n) c.fail('ERR invalid expire time, must be >= 0')
  else {
    const at = Number(value) * unitMs + base
    if (at <= EXPIRE_AT_MAX_MS) return at
    c.fail(`ERR invalid expire time in '${c.command.fullName}' command`)
  }
  return Number.NaN
}

export function isCondition(c: Context, i: number): boolean {
  return c.is(i, 'NX') || c.is(i, 'XX') || c.is(i, 'GT') || c.is(i, 'LT')
}

/** The condition is argument `i`. A part that does not expire counts as one that expires last. */
export function isConditionMet(c: Context, i: number, was: number, at: number): boolean {
  if (c.is(i, 'NX')) return was === NO_EXPIRY
  if (c.is(i, 'XX')) return was !== NO_EXPIRY
  return c.is(i, 'GT') ? at > was : at < was
}
