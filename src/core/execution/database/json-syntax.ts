/**
 * Checks a JSON.MSET before it is split. Otherwise one bucket would refuse a bad text after the others have changed.
 */
import {checkBytes} from '../../../json/limits.ts'
import {finish, Meter} from '../../../json/meter.ts'
import {parsePath} from '../../../json/path/parse-path.ts'
import {compact} from '../../../json/text/compact.ts'
import {JsonError} from '../../../json/tokens.ts'
import type {Request} from '../../../resp/request.ts'

/** The check does not yield, so it covers at most this many bytes of a request. Only the masters parse the rest. */
const CHECKED_BYTES_MAX = 4 * 1024 * 1024
/** The fixed cost of checking one key-path-value triple, counted as bytes. */
const TRIPLE_BYTES = 200

/** The error for the first bad path or value, or null. */
export function triplesProblem({argc, buf, off, len}: Request): string | null {
  const argument = (i: number): Buffer => buf.subarray(off[i], off[i]! + len[i]!)
  const meter = new Meter()
  let left = CHECKED_BYTES_MAX
  try {
    for (let i = 1; i < argc; i += 3) {
      const bytes = TRIPLE_BYTES + len[i + 1]! + len[i + 2]!
      checkBytes(len[i + 2]!)
      if (bytes > left) continue
      left -= bytes
      parsePath(argument(i + 1))
      finish(compact(argument(i + 2), meter))
    }
    return null
  } catch (error) {
    if (error instanceof JsonError) return error.message
    throw error
  }
}
