/**
 * Expiry of set members: SADDEX, SEXPIRE, STTL, SPERSIST and related commands, as in Redis 8.12. Most reply with one
 * number for each member, with the same meanings as for the fields of a hash.
 */
import {EVENT_SET} from '../../storage/changes/events.ts'
import {NO_EXPIRY} from '../../storage/keyspace/node.ts'
import {levelRefusal} from '../shared/level.ts'
import * as times from '../shared/part-times.ts'
import {areNamesTooLong, hasMember, notifyGone, openSet, openSetToRead, removeMember, setMember} from './set-access.ts'
import type {Context} from '../../execution/context.ts'

const ERR_ARGUMENTS = 'ERR wrong number of arguments'
const COUNT_MAX = 2n ** 31n - 1n
const UNITS = [
  {word: 'EX', unitMs: 1000, isAbsolute: false},
  {word: 'PX', unitMs: 1, isAbsolute: false},
  {word: 'EXAT', unitMs: 1000, isAbsolute: true},
  {word: 'PXAT', unitMs: 1, isAbsolute: true},
]

/** The indexes of the arguments that are members: from `first` up to but without `end`. */
interface Members {
  readonly first: number
  readonly end: number
}

/**
 * Reads `MEMBERS n member...`, and options before and after it. `option` returns the number of arguments that it has
 * read, 0 for an unknown one, or an error. Returns the members or an error; null if the error is written.
 */
function readMembers(
  c: Context,
  from: number,
  countError: string,
  option: (i: number) => number | string | null,
): Members | string | null {
  let members: Members | null = null
  for (let i = from; i < c.argc;) {
    if (!c.is(i, 'MEMBERS')) {
      const read = option(i)
      if (typeof read !== 'number') return read
      if (read === 0) return `ERR unknown argument: ${c.text(i)}`
      i += read
      continue
    }
    if (members !== null) return 'ERR MEMBERS keyword specified multiple times'
    const count = i + 1 < c.argc ? c.int64(i + 1) : 1n
    if (count === null || count < 1n || count > COUNT_MAX) return countError
    members = {first: i + 2, end: (i += 2 + Number(count))}
    if (members.end > c.argc) return ERR_ARGUMENTS
  }
  return members ?? 'ERR missing MEMBERS argument'
}

/** Writes the error, if it is one, and the cluster's refusal of the feature. */
function mayGoOn(c: Context, members: Members | string | null): members is Members {
  const error = typeof members === 'string' ? members : members && levelRefusal(c.engine, 'The expiry of set members')
  if (error !== null) c.fail(error)
  return members !== null && error === null
}

/** Gives the member in argument `i` this expiry, or deletes it if the time is past. It must exist in that case. */
function setExpiry(c: Context, i: number, at: number): number {
  const {buf, off, len} = c.request
  if (at > c.expiredAt) setMember(c, 1, i, at)
  else removeMember(c, buf, off[i]!, len[i]!)
  return at > c.expiredAt ? times.CHANGED : times.DELETED
}

/** Replies with each member's outcome. `change` gets the expiry of a member that exists. */
function changeEach(
  c: Context,
  {first, end}: Members,
  event: string,
  change: (i: number, was: number) => number,
): void {
  let changed = 0
  c.out.array(end - first)
  c.effects.beginGroup()
  for (let i = first; i < end; i++) {
    const outcome = hasMember(c, i) ? change(i, c.types.sets.expireAt) : times.NO_PART
    changed = Math.max(changed, outcome)
    c.out.integer(outcome)
  }
  c.effects.endGroup()
  if (changed > 0) c.notify(EVENT_SET, changed === times.DELETED ? 'srem' : event)
  if (changed === times.DELETED) notifyGone(c)
}

const expire = (unitMs: number, isAbsolute: boolean) => (c: Context) => {
  if (!openSet(c)) return
  const at = times.partExpireTime(c, 2, unitMs, isAbsolute ? 0 : c.now)
  if (Number.isNaN(at)) return
  const conditions = new Map<string, number>()
  const members = readMembers(c, 3, 'ERR Parameter `numMembers` should be greater than 0', (i) => {
    if (times.isCondition(c, i)) conditions.set(c.text(i).toUpperCase(), i)
    return Number(times.isCondition(c, i))
  })
  if (!mayGoOn(c, members)) return
  if (conditions.size > 1) return c.fail('ERR Multiple condition flags specified')
  const [condition] = conditions.values()
  changeEach(c, members, 'sexpire', (i, was) =>
    condition === undefined || times.isConditionMet(c, condition, was, at) ? setExpiry(c, i, at) : times.UNMET,
  )
}

/** `MEMBERS n member...` must be all that follows the key. Null if the error is written. */
function onlyMembers(c: Context): Members | null {
  const count = c.int64(3)
  if (!c.is(2, 'MEMBERS')) c.fail('ERR Mandatory argument MEMBERS is missing or not at the right position')
  else if (count === null || count < 1n) c.fail('ERR Number of members must be a positive integer')
  else if (Number(count) !== c.argc - 4) c.fail('ERR The `nummembers` parameter must match the number of arguments')
  else return {first: 4, end: c.argc}
  return null
}

function spersist(c: Context): void {
  const members = openSet(c) ? onlyMembers(c) : null
  if (members === null) return
  changeEach(c, members, 'spersist', (i, was) => (was === NO_EXPIRY ? times.NO_TIME : setExpiry(c, i, NO_EXPIRY)))
}

const show = (unitMs: number, isAbsolute: boolean) => (c: Context) => {
  const members = openSetToRead(c) ? onlyMembers(c) : null
  if (members === null) return
  c.out.array(members.end - members.first)
  for (let i = members.first; i < members.end; i++) {
    const at = hasMember(c, i) ? c.types.sets.expireAt : null
    if (at === null || at === NO_EXPIRY) c.out.integer(at === null ? times.NO_PART : times.NO_TIME)
    else c.out.integer(Math.ceil((at - (isAbsolute ? 0 : c.now)) / unitMs))
  }
}

interface AddOptions {
  /** The new expiry. Null: KEEPTTL. Undefined: no option has said. */
  at?: number | null
  /** True for MXX, and false for MNX. */
  mustExist?: boolean
}

function readAddOption(c: Context, i: number, options: AddOptions): number | string | null {
  if (c.is(i, 'MXX') || c.is(i, 'MNX')) {
    if (options.mustExist !== undefined) return 'ERR Only one of MXX or MNX arguments can be specified'
    options.mustExist = c.is(i, 'MXX')
    return 1
  }
  const unit = UNITS.find(({word}) => c.is(i, word))
  if (unit === undefined && !c.is(i, 'KEEPTTL')) return 0
  if (options.at !== undefined) return 'ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified'
  if (unit !== undefined && i + 1 === c.argc) return 'ERR missing expire time'
  options.at = unit === undefined ? null : times.partExpireTime(c, i + 1, unit.unitMs, unit.isAbsolute ? 0 : c.now)
  return Number.isNaN(options.at) ? null : unit === undefined ? 1 : 2
}

function saddex(c: Context): void {
  const options: AddOptions = {}
  const members = readMembers(c, 2, 'ERR invalid number of members', (i) => readAddOption(c, i, options))
  if (!mayGoOn(c, members) || areNamesTooLong(c, 2) || !openSet(c)) return
  const {at = NO_EXPIRY, mustExist} = options
  for (let i = members.first; mustExist !== undefined && i < members.end; i++)
    if (hasMember(c, i) !== mustExist) return c.out.integer(0)
  const isPast = at !== null && at <= c.expiredAt
  let isChanged = false
  c.effects.beginGroup()
  for (let i = members.first; i < members.end; i++) {
    if (hasMember(c, i) ? at === null || at === c.types.sets.expireAt : isPast) continue
    setExpiry(c, i, at ?? NO_EXPIRY)
    isChanged = true
  }
  c.effects.endGroup()
  c.out.integer(Number(isChanged))
  if (!isChanged) return
  c.notify(EVENT_SET, isPast ? 'srem' : 'sadd')
  if (isPast) notifyGone(c)
  else if (at !== null && at !== NO_EXPIRY) c.notify(EVENT_SET, 'sexpire')
}

export const EXPIRY_HANDLERS = {
  saddex,
  sexpire: expire(1000, false),
  spexpire: expire(1, false),
  sexpireat: expire(1000, true),
  spexpireat: expire(1, true),
  spersist,
  sttl: show(1000, false),
  spttl: show(1, false),
  sexpiretime: show(1000, true),
  spexpiretime: show(1, true),
}
