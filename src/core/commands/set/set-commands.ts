/**
 * Sets: single members, and all of them. Random members are in set-random.ts, several sets in set-combine.ts.
 *
 * Hot path: SADD, SREM and SISMEMBER, measured by `npm run bench`.
 */
import {EVENT_SET} from '../../storage/changes/events.ts'
import {scanValue} from '../shared/scan-value.ts'
import {withHandlers} from '../../execution/handlers.ts'
import {
  addMember,
  areNamesTooLong,
  hasMember,
  isSetOrNone,
  notifyGone,
  openSet,
  openSetToRead,
  removeMember,
  setMember,
} from './set-access.ts'
import {givesLiveMembers} from './live-members.ts'
import {EXPIRY_HANDLERS} from './set-expire.ts'
import {
  sdiff,
  sdiffcard,
  sdiffstore,
  sinter,
  sintercard,
  sinterstore,
  sunion,
  sunioncard,
  sunionstore,
} from './set-combine.ts'
import {giveAll, spop, srandmember} from './set-random.ts'
import {SET_SPECS} from './set-specs.ts'
import {NO_EXPIRY} from '../../storage/keyspace/node.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'

function sadd(c: Context): void {
  if (areNamesTooLong(c, 2) || !openSet(c)) return
  const {argc} = c
  let added = 0
  if (argc > 3) c.effects.beginParts(c.bucket)
  for (let i = 2; i < argc; i++) {
    if (hasMember(c, i)) continue
    addMember(c, 1, i)
    added++
  }
  if (argc > 3) c.effects.endParts()
  if (added > 0) c.notify(EVENT_SET, 'sadd')
  c.out.integer(added)
}

function srem(c: Context): void {
  if (!openSet(c)) return
  const {buf, off, len, argc} = c.request
  let removed = 0
  if (argc > 3) c.effects.beginGroup()
  for (let i = 2; i < argc; i++) {
    if (!hasMember(c, i)) continue
    removeMember(c, buf, off[i]!, len[i]!)
    removed++
  }
  if (argc > 3) c.effects.endGroup()
  if (removed > 0) {
    c.notify(EVENT_SET, 'srem')
    notifyGone(c)
  }
  c.out.integer(removed)
}

function sismember(c: Context): void {
  if (openSetToRead(c)) c.out.integer(hasMember(c, 2) ? 1 : 0)
}

function smismember(c: Context): void {
  if (!openSetToRead(c)) return
  c.out.array(c.argc - 2)
  for (let i = 2; i < c.argc; i++) c.out.integer(hasMember(c, i) ? 1 : 0)
}

function scard(c: Context): void {
  if (openSetToRead(c)) c.out.integer(c.node === 0 ? 0 : c.types.sets.count(c.node))
}

function smembers(c: Context): void {
  if (!openSetToRead(c)) return
  if (c.node === 0) c.out.set(0)
  else if (!givesLiveMembers(c, {count: Infinity, reply: 'set'})) giveAll(c, true, false)
}

function smove(c: Context): void {
  if (areNamesTooLong(c, 2)) return
  const source = c.lookup(1)
  const target = c.lookup(2)
  c.node = source
  if (source === 0) return c.out.integer(0)
  if (!isSetOrNone(c, source) || !isSetOrNone(c, target)) return
  const isThere = hasMember(c, 3)
  if (!isThere || source === target) return c.out.integer(isThere ? 1 : 0)
  const {buf, off, len} = c.request
  const at = c.types.sets.expireAt
  c.effects.beginGroup()
  removeMember(c, buf, off[3]!, len[3]!)
  c.notify(EVENT_SET, 'srem')
  notifyGone(c)
  c.node = c.lookup(2)
  const was = hasMember(c, 3) ? c.types.sets.expireAt : null
  if (was !== at) setMember(c, 2, 3, at)
  if (was === null) c.notify(EVENT_SET, 'sadd', 2)
  if (at !== NO_EXPIRY || (was ?? at) !== at) c.notify(EVENT_SET, at === NO_EXPIRY ? 'spersist' : 'sexpire', 2)
  c.effects.endGroup()
  c.out.integer(1)
}

function sscan(c: Context): void {
  scanValue(c, openSetToRead)
}

export const SET_COMMANDS: readonly CommandSpec[] = withHandlers(SET_SPECS, {
  sadd,
  srem,
  sismember,
  smismember,
  scard,
  smembers,
  spop,
  srandmember,
  smove,
  sscan,
  sunion,
  sinter,
  sdiff,
  sunionstore,
  sinterstore,
  sdiffstore,
  sintercard,
  sunioncard,
  sdiffcard,
  ...EXPIRY_HANDLERS,
})
