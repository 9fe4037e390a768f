/**
 * String commands that delete on a condition, as when releasing a lock, or set several keys with one expiry: DELIFEQ
 * DELEX MSETEX.
 */
import {isKeyTooLong} from '../shared/arguments.ts'
import {ERR_SYNTAX, ERR_WRONG_TYPE} from '../../execution/context.ts'
import {expireTime, nextExpiryUnit, type ExpiryUnit} from '../generic/expire-time.ts'
import {EVENT_GENERIC, EVENT_STRING} from '../../storage/changes/events.ts'
import {NO_EXPIRY, expireAt} from '../../storage/keyspace/node.ts'
import {deleteIfDigest, readCondition} from './digest.ts'
import {isString, setFromArgs, stringEquals} from './string-access.ts'
import type {Context} from '../../execution/context.ts'

export function delifeq(c: Context): void {
  const node = c.lookup(1)
  if (node === 0) c.missedDeletion(1)
  else if (!isString(c, node)) return c.fail(ERR_WRONG_TYPE)
  deleteKey(c, node !== 0 && stringEquals(c, node, 2) ? node : 0)
}

/** DELEX key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest] */
export function delex(c: Context): void {
  if (c.argc !== 2 && c.argc !== 4) return c.wrongArity()
  const node = c.lookup(1)
  if (node === 0) c.missedDeletion(1)
  if (c.argc === 2 || node === 0) return deleteKey(c, node)
  if (!isString(c, node)) return c.fail('ERR Key should be of string type if conditions are specified')
  const isEqual = c.is(2, 'IFEQ')
  if (isEqual || c.is(2, 'IFNE')) return deleteKey(c, stringEquals(c, node, 3) === isEqual ? node : 0)
  if (!c.is(2, 'IFDEQ') && !c.is(2, 'IFDNE')) return c.fail('ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE')
  const condition = readCondition(c, 3)
  if (condition) deleteIfDigest(c, condition)
}

function deleteKey(c: Context, node: number): void {
  if (node !== 0) {
    c.effects.delete(c.bucket, node)
    c.notify(EVENT_GENERIC, 'del')
  }
  c.out.integer(node === 0 ? 0 : 1)
}

interface MsetexOptions {
  /** True for XX, false for NX, null if there is no condition. */
  mustExist: boolean | null
  /** Unix ms, NO_EXPIRY, or null: each keeps its own. */
  at: number | null
}

/** MSETEX numkeys key value ... [NX | XX] [EX seconds | ... | KEEPTTL]: all of them or none. */
export function msetex(c: Context): void {
  const count = c.integer(1)
  if (!(count > 0)) return c.fail('ERR invalid numkeys value or out of range')
  const end = 2 + 2 * count
  if (end > c.argc) return c.fail(ERR_SYNTAX)
  const options = readOptions(c, end)
  if (options === null) return
  const {mustExist, at} = options
  for (let i = 2; i < end; i += 2) {
    if (isKeyTooLong(c, i)) return
    if (mustExist !== null && (c.lookup(i) !== 0) !== mustExist) return c.out.integer(0)
  }
  c.effects.beginGroup()
  for (let i = 2; i < end; i += 2) {
    const node = c.lookup(i)
    setFromArgs(c, i, i + 1, node, at ?? (node === 0 ? NO_EXPIRY : expireAt(c.keyspace.memory, node)))
    c.notify(EVENT_STRING, 'set', i)
    if (at !== null && at !== NO_EXPIRY) c.notify(EVENT_GENERIC, 'expire', i)
  }
  c.effects.endGroup()
  c.out.integer(1)
}

/** Arguments from `first` on; null if the error is written. */
function readOptions(c: Context, first: number): MsetexOptions | null {
  let mustExist: boolean | null = null
  let unit: ExpiryUnit | null = null
  let keepsTime = false
  let timeAt = 0
  for (let i = first; i < c.argc; i++) {
    const isExisting = c.is(i, 'XX')
    if ((isExisting || c.is(i, 'NX')) && mustExist !== !isExisting) mustExist = isExisting
    else if (c.is(i, 'KEEPTTL') && unit === null) keepsTime = true
    else {
      unit = nextExpiryUnit(c, i, unit)
      if (unit === null || keepsTime) {
        c.fail(ERR_SYNTAX)
        return null
      }
      timeAt = ++i
    }
  }
  if (unit === null) return {mustExist, at: keepsTime ? null : NO_EXPIRY}
  const at = expireTime(c, timeAt, unit.unitMs, unit.isAbsolute, true)
  return Number.isNaN(at) ? null : {mustExist, at}
}
