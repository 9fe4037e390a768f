/**
 * Expiry of hash fields: HEXPIRE, HTTL, HPERSIST and related commands, as in Redis 7.4 and 8.
 */
import {NO_EXPIRY} from '../../storage/keyspace/node.ts'
import {
  CHANGED,
  DELETED,
  NO_PART,
  NO_TIME,
  UNMET,
  isCondition,
  isConditionMet,
  partExpireTime,
} from '../shared/part-times.ts'
import {EVENT_HASH} from '../../storage/changes/events.ts'
import {deleteField, findField, notifyDeleted, openHash, openHashToRead} from './hash-access.ts'
import {OP_FIELD_EXPIRE_AT, OP_FIELD_PERSIST} from '../../../record/op.ts'
import type {Context} from '../../execution/context.ts'

export const ERR_FIELDS = 'ERR Mandatory argument FIELDS is missing or not at the right position'
export const ERR_FIELD_COUNT = 'ERR Number of fields must be a positive integer'
export const ERR_FIELD_MATCH = 'ERR The `numfields` parameter must match the number of arguments'

/**
 * Reads `FIELDS n field...` at argument `i`, to the end; returns the first field's argument, or -1 if an error was
 * written.
 */
export function countedFields(c: Context, i: number, countError: string): number {
  let error: string | null = null
  if (i >= c.argc || !c.is(i, 'FIELDS')) error = ERR_FIELDS
  else {
    const count = i + 1 < c.argc ? c.int64(i + 1) : null
    if (count === null || count < 1n) error = countError
    else if (count !== BigInt(c.argc - i - 2)) error = ERR_FIELD_MATCH
  }
  if (error === null) return i + 2
  c.fail(error)
  return -1
}

function expireFields(c: Context, unitMs: number, isAbsolute: boolean): void {
  if (!openHash(c)) return
  const at = partExpireTime(c, 2, unitMs, isAbsolute ? 0 : c.now)
  if (Number.isNaN(at)) return
  const hasCondition = isCondition(c, 3)
  const first = countedFields(c, hasCondition ? 4 : 3, 'ERR Parameter `numFields` should be greater than 0')
  if (first < 0) return
  c.out.array(c.argc - first)
  c.effects.beginGroup()
  let changed = 0
  for (let i = first; i < c.argc; i++) {
    const outcome = expireField(c, i, at, hasCondition)
    if (outcome > UNMET) changed = outcome
    c.out.integer(outcome)
  }
  c.effects.endGroup()
  notifyExpiry(c, changed, 'hexpire')
}

function expireField(c: Context, i: number, at: number, hasCondition: boolean): number {
  if (!findField(c, i)) return NO_PART
  if (hasCondition && !isConditionMet(c, 3, c.types.hashes.expireAt, at)) return UNMET
  return setFieldExpiry(c, i, at)
}

/** Sets the expiry of the existing field in argument `i` (NO_EXPIRY: never). A time in the past deletes the field. */
export function setFieldExpiry(c: Context, i: number, at: number): number {
  if (at <= c.expiredAt) {
    deleteField(c, i)
    return DELETED
  }
  const {buf, off, len} = c.request
  const change = c.changeOf(1, c.node, at === NO_EXPIRY ? OP_FIELD_PERSIST : OP_FIELD_EXPIRE_AT)
  change.setPart(buf, off[i]!, len[i]!)
  change.at = at
  c.node = c.effects.apply(change)
  return CHANGED
}

/** `changed` is CHANGED or DELETED, which is the same for all affected fields, or 0 if none was affected. */
export function notifyExpiry(c: Context, changed: number, event: 'hexpire' | 'hpersist'): void {
  if (changed === DELETED) notifyDeleted(c)
  else if (changed === CHANGED) c.notify(EVENT_HASH, event)
}

/** Replies with each field's expiry, converted by `show`. */
function showExpiries(c: Context, show: (at: number) => number): void {
  if (!openHashToRead(c)) return
  const first = countedFields(c, 2, ERR_FIELD_COUNT)
  if (first < 0) return
  c.out.array(c.argc - first)
  for (let i = first; i < c.argc; i++) {
    if (!findField(c, i)) c.out.integer(NO_PART)
    else c.out.integer(c.types.hashes.expireAt === NO_EXPIRY ? NO_TIME : show(c.types.hashes.expireAt))
  }
}

export function hpersist(c: Context): void {
  if (!openHash(c)) return
  const first = countedFields(c, 2, ERR_FIELD_COUNT)
  if (first < 0) return
  c.out.array(c.argc - first)
  c.effects.beginGroup()
  let changed = 0
  for (let i = first; i < c.argc; i++) {
    const outcome = persistField(c, i)
    if (outcome > UNMET) changed = outcome
    c.out.integer(outcome)
  }
  c.effects.endGroup()
  notifyExpiry(c, changed, 'hpersist')
}

function persistField(c: Context, i: number): number {
  if (!findField(c, i)) return NO_PART
  return c.types.hashes.expireAt === NO_EXPIRY ? NO_TIME : setFieldExpiry(c, i, NO_EXPIRY)
}

export function hexpire(c: Context): void {
  expireFields(c, 1000, false)
}

export function hpexpire(c: Context): void {
  expireFields(c, 1, false)
}

export function hexpireat(c: Context): void {
  expireFields(c, 1000, true)
}

export function hpexpireat(c: Context): void {
  expireFields(c, 1, true)
}

export function httl(c: Context): void {
  showExpiries(c, (at) => Math.ceil((at - c.now) / 1000))
}

export function hpttl(c: Context): void {
  showExpiries(c, (at) => at - c.now)
}

export function hexpiretime(c: Context): void {
  showExpiries(c, (at) => Math.ceil(at / 1000))
}

export function hpexpiretime(c: Context): void {
  showExpiries(c, (at) => at)
}
