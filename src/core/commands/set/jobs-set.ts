/** Jobs that return many members of a large set: all of them, distinct random ones, or random ones with repeats. */
import {Change} from '../../../record/codec.ts'
import {EVENT_GENERIC, EVENT_SET} from '../../storage/changes/events.ts'
import {tableOf} from '../../storage/keyspace/node.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {takeParts} from '../shared/take-parts.ts'
import {costOfPart, walkTable} from '../shared/walk-parts.ts'
import type {Context} from '../../execution/context.ts'
import type {DataPort} from '../../execution/ports.ts'
import type {JobContext, Steps} from '../../execution/running/generator-job.ts'

const PICK_COST = 5

interface MembersOptions {
  /** The number of distinct members to choose at random, which must be below the set's size; Infinity for all. */
  readonly wanted: number
  /** The reply is a set, not an array. */
  readonly isSet: boolean
  /** All members are returned, and the key is deleted. */
  readonly isTaken: boolean
}

/** This job, like the others in this file, works on the set in argument 1. */
export function startMembers(c: Context, options: MembersOptions): void {
  const [key, engine] = [new LockedKey(c, 1), c.engine]
  startSteps(c, {isReadOnly: !options.isTaken}, (job) => giveMembers(job, engine, key, options))
}

/** Gives random members, which may repeat. */
export function startPicks(c: Context, count: number): void {
  const [key, engine] = [new LockedKey(c, 1), c.engine]
  startSteps(c, {isReadOnly: true}, (job) => pickMembers(job, engine, key, count))
}

/** Returns random members and removes them. `count` must be below the set's size. */
export function startPops(c: Context, count: number): void {
  const [key, engine] = [new LockedKey(c, 1), c.engine]
  startSteps(c, {isReadOnly: false}, (job) => popMembers(job, engine, key, count))
}

function* giveMembers(job: JobContext, engine: DataPort, key: LockedKey, options: MembersOptions): Steps {
  const {keyspace, effects} = engine
  const {sets} = keyspace.types
  const {long, out} = job
  let left = sets.count(key.find())
  let wanted = Math.min(options.wanted, left)
  if (options.isSet) out.set(wanted)
  else out.array(wanted)
  yield* walkTable(job, keyspace, sets, tableOf(keyspace.memory, key.find()), (member) => {
    job.spend(costOfPart(member))
    if (options.wanted !== Infinity && engine.chance() * left-- >= wanted) return
    wanted--
    out.bulk(member.part, member.partOff, member.partLen)
    long.flush()
  })
  if (!options.isTaken) return
  effects.delete(key.change.bucket, key.find())
  key.notify(EVENT_SET, 'spop')
  key.notify(EVENT_GENERIC, 'del')
}

function pickMembers(job: JobContext, engine: DataPort, key: LockedKey, count: number): Steps {
  const {long, out} = job
  const member = new Change()
  const chance = (): number => engine.chance()
  let given = 0
  out.array(count)
  return job.repeat(key, (node) => {
    engine.keyspace.types.sets.readRandom(node, chance, member)
    out.bulk(member.part, member.partOff, member.partLen)
    long.flush()
    job.spend(PICK_COST)
    return ++given < count
  })
}

function* popMembers(job: JobContext, engine: DataPort, key: LockedKey, count: number): Steps {
  const {out} = job
  const chance = (): number => engine.chance()
  out.set(count)
  yield* takeParts(job, key, count, (node, _taken, member) => {
    engine.keyspace.types.sets.readRandom(node, chance, member)
    out.bulk(member.part, member.partOff, member.partLen)
  })
  key.notify(EVENT_SET, 'spop')
}
