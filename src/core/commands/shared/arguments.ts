/** Argument helpers that several command families share. */
import {KEY_BYTES_MAX} from '../../../constants.ts'
import {ERR_TOO_LONG} from '../../execution/context.ts'
import type {Context} from '../../execution/context.ts'

/** True (and the error is written) if the key that is argument `i` is longer than a key may be. */
export function isKeyTooLong(c: Context, i: number): boolean {
  if (c.request.len[i]! <= KEY_BYTES_MAX) return false
  c.fail(ERR_TOO_LONG)
  return true
}

/** Writes the error and returns null, for parsers that signal failure with null. */
export function refuse(c: Context, error: string): null {
  c.fail(error)
  return null
}
