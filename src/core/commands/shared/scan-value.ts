/** The code that HSCAN, SSCAN and ZSCAN share. */
import {signedCursor} from '../database/cursor.ts'
import {isMatch, scanCursor, scanOptions} from '../generic/scan-options.ts'
import type {Change} from '../../../record/codec.ts'
import type {Context} from '../../execution/context.ts'

/**
 * `open` sets `c.node`, or writes an error and returns false. `valueOf` gives what follows a part's name in the reply.
 */
export function scanValue(c: Context, open: (c: Context) => boolean, valueOf?: (part: Change) => Buffer): void {
  const cursor = scanCursor(c, 2)
  if (Number.isNaN(cursor) || !open(c)) return
  const {out, now} = c
  if (c.node === 0) {
    out.array(2)
    out.bulkString('0')
    return out.array(0)
  }
  const options = scanOptions(c, 3)
  if (options === null) return
  const found: Buffer[] = []
  const next = c.types.scan(c.node, cursor, options.count, (change) => {
    const {part, partOff, partLen, at} = change
    if (at <= now || !isMatch(options.pattern, part, partOff, partLen)) return
    found.push(part.subarray(partOff, partOff + partLen))
    if (valueOf && options.hasValues) found.push(valueOf(change))
  })
  out.array(2)
  out.bulkInteger(signedCursor(c, next))
  out.array(found.length)
  for (const bytes of found) out.bulkBuffer(bytes)
}
