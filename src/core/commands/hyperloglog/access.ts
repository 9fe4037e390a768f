/** Helpers that the HyperLogLog commands share. */
import {ERR_WRONG_TYPE} from '../../execution/context.ts'
import {isString} from '../string/string-access.ts'
import {SPARSE_BYTES_MAX, hasHeader} from './format.ts'
import {stringBytes} from '../../storage/types/string/string-store.ts'
import type {Context} from '../../execution/context.ts'

export const ERR_CORRUPT = 'INVALIDOBJ Corrupted HLL object detected'

/** A view of the HyperLogLog of `node`; null (and the error is written) if it holds something else. */
export function hyperLogLogOf(c: Context, node: number): Buffer | null {
  const value = isString(c, node) ? stringBytes(c.keyspace.memory, node) : null
  if (value === null) c.fail(ERR_WRONG_TYPE)
  else if (!hasHeader(value)) c.fail('WRONGTYPE Key is not a valid HyperLogLog string value.')
  else if (value.length > SPARSE_BYTES_MAX) c.fail(ERR_CORRUPT)
  else return value
  return null
}
