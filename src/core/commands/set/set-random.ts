/**
 * Commands that return or remove members without naming them: SMEMBERS, SPOP, SRANDMEMBER.
 *
 * Distinct random members are chosen as in hash-random.ts. For a small set or a large count it uses selection sampling
 * (Knuth, algorithm S). Otherwise it draws random members until it has enough distinct ones. Long requests run as jobs
 * (jobs-set.ts).
 */
import {REQUEST_ARGS_MAX} from '../../../constants.ts'
import {INT64_MAX} from '../../../base/numbers.ts'
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../execution/context.ts'
import {Change} from '../../../record/codec.ts'
import {EVENT_SET} from '../../storage/changes/events.ts'
import {isLarge} from '../../storage/keyspace/node.ts'
import {startMembers, startPicks, startPops} from './jobs-set.ts'
import {notifyGone, openSet, openSetToRead, removeMember} from './set-access.ts'
import {givesLiveMembers} from './live-members.ts'
import type {Context} from '../../execution/context.ts'

const ERR_RANGE = 'ERR value is out of range'
/** Larger sets are returned by a job. */
const DIRECT_MAX = 1000
/** The largest negative count that is accepted. Redis has no limit, and goes on until it runs out of memory. */
const REPEATED_MAX = REQUEST_ARGS_MAX
/** If more than 1 / WALK_SHARE of the members are wanted, the whole set is walked. */
const WALK_SHARE = 3
/** The most members that are picked at random in one step. For more it is better to walk the set. */
const PICKED_MAX = 500
/** More members are popped by a job. */
const TAKEN_MAX = 1000

/** Replies with all members of the open set, as a set or as an array. With `isTaken`, also deletes the key. */
export function giveAll(c: Context, isSet: boolean, isTaken: boolean): void {
  const {out, node} = c
  const count = c.types.sets.count(node)
  if (count > DIRECT_MAX) return startMembers(c, {wanted: Infinity, isSet, isTaken})
  if (isSet) out.set(count)
  else out.array(count)
  c.types.sets.each(node, new Change(), ({part, partOff, partLen}) => out.bulk(part, partOff, partLen))
  if (!isTaken) return
  c.effects.delete(c.bucket, node)
  c.node = 0
  c.notify(EVENT_SET, 'spop')
  notifyGone(c)
}

export function spop(c: Context): void {
  if (c.argc > 3) return c.fail(ERR_SYNTAX)
  const wanted = c.argc === 2 ? 1 : c.index(2)
  if (Number.isNaN(wanted) || wanted < 0) return c.fail(`${ERR_RANGE}, must be positive`)
  if (!openSet(c)) return
  if (wanted > 0 && givesLiveMembers(c, {count: wanted, reply: c.argc === 2 ? 'one' : 'set', isTaken: true})) return
  const {out} = c
  if (c.argc === 2) {
    if (c.node === 0) return out.null()
    takeRandom(c, c.effects.change)
    c.notify(EVENT_SET, 'spop')
    return notifyGone(c)
  }
  if (c.node === 0 || wanted === 0) return out.set(0)
  const count = c.types.sets.count(c.node)
  if (wanted >= count) return giveAll(c, true, true)
  takeSome(c, wanted)
}

/** Gives a random member of the open set and takes it away. */
function takeRandom(c: Context, member: Change): void {
  c.types.sets.readRandom(c.node, () => c.engine.chance(), member)
  const {part, partOff, partLen} = member
  c.out.bulk(part, partOff, partLen)
  removeMember(c, part, partOff, partLen)
}

/** `wanted` must be below the set's size. */
function takeSome(c: Context, wanted: number): void {
  if (wanted > TAKEN_MAX) return startPops(c, wanted)
  c.out.set(wanted)
  const member = new Change()
  c.effects.beginGroup()
  for (let i = 0; i < wanted; i++) takeRandom(c, member)
  c.effects.endGroup()
  c.notify(EVENT_SET, 'spop')
}

export function srandmember(c: Context): void {
  if (c.argc === 2) return giveOne(c)
  if (c.argc > 3) return c.fail(ERR_SYNTAX)
  const wanted = c.int64(2)
  if (wanted === null) return c.fail(ERR_NOT_INTEGER)
  if (wanted < -INT64_MAX) return c.fail(`${ERR_RANGE}, value must between -${INT64_MAX} and ${INT64_MAX}`)
  if (!openSetToRead(c)) return
  if (c.node === 0 || wanted === 0n) return c.out.array(0)
  if (wanted < -REPEATED_MAX) return c.fail(ERR_RANGE)
  if (givesLiveMembers(c, {count: Math.abs(Number(wanted)), reply: 'array', mayRepeat: wanted < 0n})) return
  if (wanted < 0n) return giveRepeated(c, -Number(wanted))
  if (wanted >= c.types.sets.count(c.node)) giveAll(c, false, false)
  else giveDifferent(c, Number(wanted))
}

function giveOne(c: Context): void {
  if (!openSetToRead(c) || givesLiveMembers(c, {count: 1, reply: 'one'})) return
  if (c.node === 0) return c.out.null()
  const member = c.effects.change
  c.types.sets.readRandom(c.node, () => c.engine.chance(), member)
  c.out.bulk(member.part, member.partOff, member.partLen)
}

function giveRepeated(c: Context, wanted: number): void {
  if (wanted > DIRECT_MAX) return startPicks(c, wanted)
  const member = new Change()
  const chance = (): number => c.engine.chance()
  c.out.array(wanted)
  for (let i = 0; i < wanted; i++) {
    c.types.sets.readRandom(c.node, chance, member)
    c.out.bulk(member.part, member.partOff, member.partLen)
  }
}

/** `wanted` must be below the set's size. */
function giveDifferent(c: Context, wanted: number): void {
  const {out, node} = c
  const {sets} = c.types
  const count = sets.count(node)
  if (!isLarge(c.keyspace.memory, node)) return giveOfPacked(c, wanted)
  if (wanted > PICKED_MAX || wanted * WALK_SHARE > count) {
    return startMembers(c, {wanted, isSet: false, isTaken: false})
  }
  out.array(wanted)
  const seen = new Set<string>()
  const member = new Change()
  const chance = (): number => c.engine.chance()
  while (seen.size < wanted) {
    sets.readRandom(node, chance, member)
    const {part, partOff, partLen} = member
    const name = part.toString('latin1', partOff, partOff + partLen)
    if (seen.has(name)) continue
    seen.add(name)
    out.bulk(part, partOff, partLen)
  }
}

function giveOfPacked(c: Context, count: number): void {
  let left = c.types.sets.count(c.node)
  let wanted = count
  c.out.array(wanted)
  c.types.sets.each(c.node, new Change(), ({part, partOff, partLen}) => {
    if (c.engine.chance() * left-- >= wanted) return
    wanted--
    c.out.bulk(part, partOff, partLen)
  })
}
