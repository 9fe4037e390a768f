/** Strings: getting and setting whole values. Editing parts of them is in string-edit.ts. */
import {NO_EXPIRY, expireAt, valueLength} from '../../storage/keyspace/node.ts'
import {ERR_SYNTAX, ERR_WRONG_TYPE} from '../../execution/context.ts'
import {expireTime, nextExpiryUnit} from '../generic/expire-time.ts'
import {lookupInBucket} from './many-buckets.ts'
import type {ExpiryUnit} from '../generic/expire-time.ts'
import {isKeyTooLong} from '../shared/arguments.ts'
import {isString, replyString, setFromArgs, stringEquals} from './string-access.ts'
import {delex, delifeq, msetex} from './conditional.ts'
import {digest, readCondition, setIfDigest} from './digest.ts'
import {getInSteps, setInSteps, takesSteps} from './jobs-value.ts'
import {increx} from './increx.ts'
import {withHandlers} from '../../execution/handlers.ts'
import {EVENT_GENERIC, EVENT_STRING} from '../../storage/changes/events.ts'
import {CONDITIONAL_SPECS} from './conditional-specs.ts'
import {STRING_SPECS} from './string-specs.ts'
import {append, decr, decrby, getrange, incr, incrby, incrbyfloat, lcs, setrange, strlen} from './string-edit.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'

const SET_NX = 1
const SET_XX = 2
const SET_IFEQ = 4
const SET_GET = 8
const SET_KEEPTTL = 16
const SET_IFNE = 32
const SET_IFDEQ = 64
const SET_IFDNE = 128
const SET_DIGESTS = SET_IFDEQ | SET_IFDNE
const SET_COMPARES = SET_IFEQ | SET_IFNE | SET_DIGESTS
const SET_CONDITIONS = SET_NX | SET_XX | SET_COMPARES

function get(c: Context): void {
  const node = c.lookupRead(1)
  if (node === 0) return c.out.null()
  if (!isString(c, node)) return c.fail(ERR_WRONG_TYPE)
  const bytes = valueLength(c.keyspace.memory, node)
  if (takesSteps(c, bytes)) getInSteps(c, bytes)
  else replyString(c, node)
}

function set(c: Context): void {
  if (isKeyTooLong(c, 1)) return
  if (c.argc === 3) {
    const node = c.lookupKey(1)
    if (takesSteps(c, c.request.len[2]!)) return setInSteps(c, {valueAt: 2, at: NO_EXPIRY})
    setFromArgs(c, 1, 2, node, NO_EXPIRY)
    c.notify(EVENT_STRING, 'set')
    return c.out.ok()
  }
  setWithOptions(c)
}

function setWithOptions(c: Context): void {
  let options = 0
  let compared = 0
  let timeAt = 0
  let unit: ExpiryUnit | null = null
  for (let i = 3; i < c.argc; i++) {
    const comparison = i + 1 < c.argc ? comparisonOf(c, i) : 0
    if (c.is(i, 'NX') && (options & (SET_XX | SET_COMPARES)) === 0) options |= SET_NX
    else if (c.is(i, 'XX') && (options & (SET_NX | SET_COMPARES)) === 0) options |= SET_XX
    // Redis lets a digest's option be repeated. Valkey refuses a second IFEQ.
    else if (comparison !== 0 && (options & SET_CONDITIONS & ~(comparison & SET_DIGESTS)) === 0) {
      options |= comparison
      compared = ++i
    } else if (c.is(i, 'GET')) options |= SET_GET
    else if (c.is(i, 'KEEPTTL') && unit === null) options |= SET_KEEPTTL
    else {
      unit = nextExpiryUnit(c, i, unit)
      if (unit === null || (options & SET_KEEPTTL) !== 0) return c.fail(ERR_SYNTAX)
      timeAt = ++i
    }
  }
  const at = unit === null ? NO_EXPIRY : expireTime(c, timeAt, unit.unitMs, unit.isAbsolute, true)
  if (!Number.isNaN(at)) finishSet(c, options, compared, at)
}

/** 0 if argument `i` is not the name of a comparison. */
function comparisonOf(c: Context, i: number): number {
  if (c.request.len[i] === 4) return c.is(i, 'IFEQ') ? SET_IFEQ : c.is(i, 'IFNE') ? SET_IFNE : 0
  return c.is(i, 'IFDEQ') ? SET_IFDEQ : c.is(i, 'IFDNE') ? SET_IFDNE : 0
}

function finishSet(c: Context, options: number, compared: number, at: number): void {
  const isOldWanted = (options & SET_GET) !== 0
  const node = isOldWanted ? c.lookupRead(1) : (options & SET_COMPARES) !== 0 ? c.lookup(1) : c.lookupKey(1)
  if (node !== 0 && !isString(c, node) && (options & (SET_GET | SET_COMPARES)) !== 0) return c.fail(ERR_WRONG_TYPE)
  const until = (options & SET_KEEPTTL) !== 0 && node !== 0 ? expireAt(c.keyspace.memory, node) : at
  if ((options & SET_DIGESTS) !== 0 && node !== 0) {
    const condition = readCondition(c, compared)
    if (condition) setIfDigest(c, condition, {valueAt: 2, at: until, isExpirySet: at !== NO_EXPIRY}, isOldWanted)
    return
  }
  const isBlocked =
    ((options & SET_NX) !== 0 && node !== 0) ||
    ((options & (SET_XX | SET_IFDEQ)) !== 0 && node === 0) ||
    ((options & SET_IFEQ) !== 0 && (node === 0 || !stringEquals(c, node, compared))) ||
    ((options & SET_IFNE) !== 0 && node !== 0 && stringEquals(c, node, compared))
  if (isOldWanted) {
    if (node === 0) c.out.null()
    else replyString(c, node)
  } else if (isBlocked) c.out.null()
  if (isBlocked) return
  if (!isOldWanted && takesSteps(c, c.request.len[2]!))
    return setInSteps(c, {valueAt: 2, at: until, isExpirySet: at !== NO_EXPIRY})
  setFromArgs(c, 1, 2, node, until)
  c.notify(EVENT_STRING, 'set')
  if (at !== NO_EXPIRY) c.notify(EVENT_GENERIC, 'expire')
  if (!isOldWanted) c.out.ok()
}

function setnx(c: Context): void {
  if (isKeyTooLong(c, 1)) return
  const node = c.lookupKey(1)
  if (node === 0) {
    if (takesSteps(c, c.request.len[2]!)) return setInSteps(c, {valueAt: 2, at: NO_EXPIRY, repliesOne: true})
    setFromArgs(c, 1, 2, 0, NO_EXPIRY)
    c.notify(EVENT_STRING, 'set')
  }
  c.out.integer(node === 0 ? 1 : 0)
}

function setWithTime(c: Context, unitMs: number): void {
  if (isKeyTooLong(c, 1)) return
  const at = expireTime(c, 2, unitMs, false, true)
  if (Number.isNaN(at)) return
  const node = c.lookupKey(1)
  if (takesSteps(c, c.request.len[3]!)) return setInSteps(c, {valueAt: 3, at, isExpirySet: true})
  setFromArgs(c, 1, 3, node, at)
  c.notify(EVENT_STRING, 'set')
  c.notify(EVENT_GENERIC, 'expire')
  c.out.ok()
}

function getset(c: Context): void {
  if (isKeyTooLong(c, 1)) return
  const node = c.lookupRead(1)
  if (node !== 0 && !isString(c, node)) return c.fail(ERR_WRONG_TYPE)
  if (node === 0) c.out.null()
  else replyString(c, node)
  setFromArgs(c, 1, 2, node, NO_EXPIRY)
  c.notify(EVENT_STRING, 'set')
}

function getdel(c: Context): void {
  const node = c.lookupRead(1)
  if (node === 0) c.missedDeletion(1)
  if (node === 0) return c.out.null()
  if (!isString(c, node)) return c.fail(ERR_WRONG_TYPE)
  replyString(c, node)
  c.effects.delete(c.bucket, node)
  c.notify(EVENT_GENERIC, 'del')
}

function getex(c: Context): void {
  let unit: ExpiryUnit | null = null
  let isPersist = false
  for (let i = 2; i < c.argc; i++) {
    if (c.is(i, 'PERSIST') && unit === null) isPersist = true
    else {
      unit = nextExpiryUnit(c, i, unit)
      if (unit === null || isPersist) return c.fail(ERR_SYNTAX)
      i++
    }
  }
  const node = c.lookupRead(1)
  if (node === 0 && unit?.isAbsolute && c.integer(c.argc - 1) * unit.unitMs <= c.expiredAt) c.missedDeletion(1)
  if (node === 0) return c.out.null()
  if (!isString(c, node)) return c.fail(ERR_WRONG_TYPE)
  let at = NO_EXPIRY
  if (unit !== null) {
    at = expireTime(c, c.argc - 1, unit.unitMs, unit.isAbsolute, true)
    if (Number.isNaN(at)) return
  }
  replyString(c, node)
  if (unit !== null && at <= c.expiredAt) {
    c.effects.delete(c.bucket, node)
    c.notify(EVENT_GENERIC, 'del')
  } else if (unit !== null || (isPersist && expireAt(c.keyspace.memory, node) !== NO_EXPIRY)) {
    c.effects.setExpiry(c.bucket, node, at)
    c.notify(EVENT_GENERIC, unit === null ? 'persist' : 'expire')
  }
}

function mget(c: Context): void {
  const hasManyBuckets = c.bucket < 0
  c.out.array(c.argc - 1)
  for (let i = 1; i < c.argc; i++) {
    const node = hasManyBuckets ? lookupInBucket(c, i) : c.lookupRead(i, c.hashAhead(i, 1))
    if (node === 0 || !isString(c, node)) c.out.null()
    else replyString(c, node)
  }
}

function mset(c: Context): void {
  if (c.argc % 2 === 0) return c.wrongArity()
  for (let i = 1; i < c.argc; i += 2) if (isKeyTooLong(c, i)) return
  setPairs(c)
  c.out.ok()
}

function msetnx(c: Context): void {
  if (c.argc % 2 === 0) return c.wrongArity()
  for (let i = 1; i < c.argc; i += 2) {
    if (isKeyTooLong(c, i)) return
    if (c.lookupKey(i) !== 0) return c.out.integer(0)
  }
  setPairs(c)
  c.out.integer(1)
}

function setPairs(c: Context): void {
  c.effects.beginGroup()
  for (let i = 1; i < c.argc; i += 2) {
    setFromArgs(c, i, i + 1, c.lookupKey(i, c.hashAhead(i, 2)), NO_EXPIRY)
    c.notify(EVENT_STRING, 'set', i)
  }
  c.effects.endGroup()
}

export const STRING_COMMANDS: readonly CommandSpec[] = withHandlers([...STRING_SPECS, ...CONDITIONAL_SPECS], {
  get,
  set,
  setnx,
  setex: (c) => setWithTime(c, 1000),
  psetex: (c) => setWithTime(c, 1),
  getset,
  getdel,
  getex,
  mget,
  mset,
  msetnx,
  append,
  strlen,
  getrange,
  substr: getrange,
  setrange,
  incr,
  decr,
  incrby,
  decrby,
  incrbyfloat,
  increx,
  delifeq,
  delex,
  digest,
  msetex,
  lcs,
})
