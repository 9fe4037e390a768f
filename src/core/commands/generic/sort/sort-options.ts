/** Reads the options of SORT and SORT_RO. */
import {readsAllKeys} from '../../../execution/admission/guard.ts'
import {refuse} from '../../shared/arguments.ts'
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../../execution/context.ts'
import {Pattern} from './pattern.ts'
import type {Context} from '../../../execution/context.ts'

export class SortOptions {
  /** False after BY with a pattern that has no `*`: the elements keep their order. */
  sorts = true
  isAlpha = false
  isDescending = false
  by: Pattern | null = null
  readonly gets: Pattern[] = []
  offset = 0
  limit = Infinity
  /** The index of STORE's key argument; 0 if the elements are returned instead. */
  destination = 0
}

function denied(option: string): string {
  return `ERR ${option} option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots.`
}

function refuseStray(c: Context, error: string): null {
  c.hasStrayed = c.isOfScript
  return refuse(c, error)
}

function notPermitted(option: string): string {
  return `ERR ${option} option of SORT denied due to insufficient ACL permissions.`
}

/** Null if an error was written. */
export function readSortOptions(c: Context, mayStore: boolean): SortOptions | null {
  const options = new SortOptions()
  for (let i = 2; i < c.argc; i++) {
    const left = c.argc - i - 1
    if (c.is(i, 'ASC')) options.isDescending = false
    else if (c.is(i, 'DESC')) options.isDescending = true
    else if (c.is(i, 'ALPHA')) options.isAlpha = true
    else if (c.is(i, 'STORE') && left >= 1 && mayStore) options.destination = ++i
    else if (c.is(i, 'LIMIT') && left >= 2) {
      const offset = c.int64(++i)
      const limit = c.int64(++i)
      if (offset === null || limit === null) return refuse(c, ERR_NOT_INTEGER)
      options.offset = Math.max(Number(offset), 0)
      options.limit = limit < 0n ? Infinity : Number(limit)
    } else if (c.is(i, 'BY') && left >= 1) {
      options.by = new Pattern(c, ++i)
      if (!options.by.readsKeys) options.sorts = false
      else if (!options.by.staysInBucket) return refuseStray(c, denied('BY'))
      else if (options.by.refusal !== null) return refuseStray(c, options.by.refusal)
      else if (!readsAllKeys(c)) return refuse(c, notPermitted('BY'))
    } else if (c.is(i, 'GET') && left >= 1) {
      const pattern = new Pattern(c, ++i)
      if (!pattern.isElement && !pattern.staysInBucket) return refuseStray(c, denied('GET'))
      if (pattern.refusal !== null) return refuseStray(c, pattern.refusal)
      if (!readsAllKeys(c)) return refuse(c, notPermitted('GET'))
      options.gets.push(pattern)
    } else return refuse(c, ERR_SYNTAX)
  }
  if (!options.sorts) options.by = null
  return options
}
