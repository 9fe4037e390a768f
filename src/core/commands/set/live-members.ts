/**
 * SMEMBERS, SPOP and SRANDMEMBER for a set whose members can expire. Its count includes members that have expired and
 * are not deleted yet, so it does not say how many can be returned.
 */
import {Change} from '../../../record/codec.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {EVENT_GENERIC, EVENT_SET} from '../../storage/changes/events.ts'
import {takeParts} from '../shared/take-parts.ts'
import {costOfPart, walkParts} from '../shared/walk-parts.ts'
import type {Context} from '../../execution/context.ts'
import type {JobContext, Steps} from '../../execution/running/generator-job.ts'

/** Random draws go on until this many in a row are of no use. Then the whole set is read. */
const MISSES_MAX = 20
const DRAW_COST = 5

export interface Wish {
  /** Infinity: all. */
  readonly count: number
  /** `one` is a single member, or null. */
  readonly reply: 'one' | 'array' | 'set'
  readonly mayRepeat?: boolean
  readonly isTaken?: boolean
}

interface Source {
  readonly key: LockedKey
  readonly expiredAt: number
  readonly chance: () => number
}

/** If members of the open set can expire, answers the command and returns true. */
export function givesLiveMembers(c: Context, wish: Wish): boolean {
  if (c.node === 0 || c.types.sets.expiring(c.node) === 0) return false
  const {engine, expiredAt} = c
  const source = {key: new LockedKey(c, 1), expiredAt, chance: () => engine.chance()}
  startSteps(c, {isReadOnly: !wish.isTaken}, (job) => give(job, source, wish))
  return true
}

const nameOf = ({part, partOff, partLen}: Change): string => part.toString('latin1', partOff, partOff + partLen)

function* give(job: JobContext, source: Source, wish: Wish): Steps {
  const {out, long} = job
  const names = (yield* draw(job, source, wish)) ?? (yield* choose(job, source, wish))
  if (wish.reply !== 'one') out[wish.reply](names.length)
  else if (names.length === 0) out.null()
  for (const name of names) {
    out.bulkBuffer(Buffer.from(name, 'latin1'))
    long.flush()
    job.spend(1)
    if (job.left <= 0) yield 0
  }
  if (wish.isTaken && names.length > 0) yield* take(job, source.key, names)
}

/** Null if the set has too few live members for that. */
function* draw(job: JobContext, {key, expiredAt, chance}: Source, {count, mayRepeat}: Wish): Steps<string[] | null> {
  const {sets} = key.effects.keyspace.types
  if (!mayRepeat && 2 * count > sets.count(key.find())) return null
  const [names, seen, member] = [[] as string[], new Set<string>(), new Change()]
  let misses = 0
  yield* job.repeat(key, (node) => {
    sets.readRandom(node, chance, member)
    job.spend(DRAW_COST)
    const name = nameOf(member)
    const isOfUse = member.at > expiredAt && (mayRepeat || seen.size < seen.add(name).size)
    misses = isOfUse ? 0 : misses + 1
    if (isOfUse) names.push(name)
    return names.length < count && misses < MISSES_MAX
  })
  return names.length === count ? names : null
}

function* choose(job: JobContext, {key, expiredAt, chance}: Source, {count, mayRepeat}: Wish): Steps<string[]> {
  const live: string[] = []
  yield* walkParts(job, key.effects.keyspace.types.sets, key, new Change(), (member) => {
    job.spend(costOfPart(member))
    if (member.at > expiredAt) live.push(nameOf(member))
  })
  if (mayRepeat && live.length > 0) return Array.from({length: count}, () => live[Math.floor(chance() * live.length)]!)
  let [left, wanted] = [live.length, count]
  return count >= left ? live : live.filter(() => chance() * left-- < wanted && wanted-- > 0)
}

function* take(job: JobContext, key: LockedKey, names: readonly string[]): Steps {
  const {effects, change} = key
  const {sets} = effects.keyspace.types
  const isAll = names.length === sets.count(key.find())
  if (isAll) effects.delete(change.bucket, change.node)
  else {
    yield* takeParts(job, key, names.length, (node, taken, member) => {
      member.setPart(Buffer.from(names[taken]!, 'latin1'), 0, names[taken]!.length)
      sets.read(node, member)
    })
  }
  key.notify(EVENT_SET, 'spop')
  if (isAll) key.notify(EVENT_GENERIC, 'del')
}
