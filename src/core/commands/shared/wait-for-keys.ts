/** The timeout of a blocking command. */
import {WAITING} from '../../execution/context.ts'
import {copyRequest} from '../../../resp/request.ts'
import type {Context} from '../../execution/context.ts'

const DECIMAL = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i
const HEX = /^0x[\da-f]+$/i
const INFINITE = /^\+?inf(inity)?$/i
const MS_MAX = 2 ** 63

/**
 * Parses argument `i`, in seconds, and returns the Unix ms at which the wait ends: Infinity for 0. NaN if an error was
 * written.
 */
export function waitUntil(c: Context, i: number): number {
  const text = c.text(i)
  const ms = INFINITE.test(text)
    ? Infinity
    : DECIMAL.test(text) || HEX.test(text)
      ? Math.ceil(Number(text) * 1000)
      : Number.NaN
  const error = Number.isNaN(ms)
    ? 'ERR timeout is not a float or out of range'
    : ms >= MS_MAX
      ? 'ERR timeout is out of range'
      : ms < 0
        ? 'ERR timeout is negative'
        : null
  if (error === null) return ms === 0 ? Infinity : c.now + ms
  c.fail(error)
  return Number.NaN
}

/**
 * Blocks the client until one of the command's keys has a value of this type (TYPE_*). Must not be called in a
 * transaction. `group`: see BlockedRequest.
 */
export function waitForKeys(c: Context, type: number, until: number, group?: string): void {
  const {session, command, bucket} = c
  c.verdict = WAITING
  if (c.engine.blocking.isRetrying) return c.engine.blocking.waitOn()
  const request = copyRequest(c.request)
  const {buf, off, len} = request
  const keys: Buffer[] = []
  const last = command.lastKeyOf(request)
  for (let at = command.firstKeyOf(request); at <= last; at += command.keyStep) {
    keys.push(buf.subarray(off[at], off[at]! + len[at]!))
  }
  const waitedMs = session.batch?.waitedMs ?? 0
  c.engine.blocking.wait({session, command, request, bucket, type, until: until - waitedMs, group}, keys, c.now)
}
