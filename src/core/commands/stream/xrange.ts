/** Entries between two ids: XLEN XRANGE XREVRANGE. */
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../execution/context.ts'
import {endArgument, openStreamToRead} from './access.ts'
import {replyRange} from './entries.ts'
import {startEntries} from './jobs-entries.ts'
import type {Context} from '../../execution/context.ts'

/** The budget of a reply that is written without a job, in a job's cost units. */
export const DIRECT_BUDGET = 300

export function xlen(c: Context): void {
  if (openStreamToRead(c)) c.out.integer(c.node === 0 ? 0 : c.types.streams.parts.head.entries(c.node))
}

export function xrange(c: Context): void {
  giveRange(c, false)
}

export function xrevrange(c: Context): void {
  giveRange(c, true)
}

function giveRange(c: Context, isReverse: boolean): void {
  const first = endArgument(c, isReverse ? 3 : 2, true)
  const last = first === null ? null : endArgument(c, isReverse ? 2 : 3, false)
  if (first === null || last === null) return
  let count = Infinity
  for (let i = 4; i < c.argc; i += 2) {
    if (i + 1 >= c.argc || !c.is(i, 'COUNT')) return c.fail(ERR_SYNTAX)
    const wanted = c.int64(i + 1)
    if (wanted === null) return c.fail(ERR_NOT_INTEGER)
    count = wanted < 0n ? 0 : Number(wanted)
  }
  if (!openStreamToRead(c)) return
  if (c.node === 0) return c.out.array(0)
  if (count === 0) return c.out.nullArray()
  const range = {first, last, count, isReverse}
  const isGiven = replyRange(c.out, c.types.streams, c.node, range, DIRECT_BUDGET, (entries) => c.out.array(entries))
  if (!isGiven) startEntries(c, range)
}
