/**
 * A master dies, and at each step of what follows another node is lost as well: the next master, the other copy, or the
 * leader.
 */
import {NO_NODE} from '../../../../src/core/cluster/map/cluster-map.ts'
import {ROLE_WAITING} from '../../../../src/core/cluster/replication/roles.ts'
import {LOSSES} from '../../../../src/verify/sim/faults/outages.ts'
import {AWAY_MS, SERVED_MS, VERBS} from './words.ts'
import type {Loss} from '../../../../src/verify/sim/faults/outages.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Cast, Script, Stage} from '../../../../src/verify/sim/stage.ts'

/** How far the failover of a bucket is, in its order. */
const STEPS = {
  'it has just died': () => true,
  'it is declared down': (s: Stage) => s.map.members.some((member) => member?.isDown),
  'the next master waits for agreement': (s: Stage, {bucket}: Cast) => {
    const next = s.nodeOf(s.map.master[bucket]!)
    return next >= 0 && s.role(next, bucket) === ROLE_WAITING && s.node(next).cluster.master.masterEpoch[bucket]! > 1
  },
  'the next master serves': (s: Stage, {bucket, source}: Cast) => s.isServedWithout(bucket, [source]),
} as const
type FailoverStep = keyof typeof STEPS
const VICTIMS = ['next master', 'other copy', 'leader'] as const

/** Two other copies, so that one is left when two nodes of three are lost. */
const OPTIONS = {nodes: 5, replicas: 2, keys: 8}

/** Who is to be lost: before it is known who the next master is, the first of the other copies stands for it. */
function victimOf(stage: Stage, cast: Cast, victim: (typeof VICTIMS)[number]): number {
  if (victim === 'leader') return cast.leader
  const master = stage.nodeOf(stage.map.master[cast.bucket] ?? NO_NODE)
  const next = cast.copies.includes(master) ? master : cast.copies[0]!
  return victim === 'next master' ? next : cast.copies.find((i) => i !== next)!
}

function* loseDuringFailover(stage: Stage, name: FailoverStep, victim: (typeof VICTIMS)[number], loss: Loss): Script {
  const cast = stage.cast()
  const {bucket, source} = cast
  stage.lose(source, 'kill')
  yield stage.until(name, () => STEPS[name](stage, cast))
  const lost = victimOf(stage, cast, victim)
  stage.lose(lost, loss)
  yield stage.must('a third node serves', () => stage.isServedWithout(bucket, [source, lost]), SERVED_MS)
  yield stage.wait(AWAY_MS)
  yield stage.must('a third node still serves', () => stage.isServedWithout(bucket, [source, lost]), SERVED_MS)
}

/** The master is not dead, only not to be heard of: it comes back and must not serve. */
function* masterComesBack(stage: Stage, name: FailoverStep, loss: Loss): Script {
  const cast = stage.cast()
  const {bucket, source} = cast
  const restore = stage.lose(source, loss)
  yield stage.until(name, () => STEPS[name](stage, cast))
  restore()
  yield stage.must('it is served', () => stage.isServedWithout(bucket, []), SERVED_MS)
}

/**
 * One of three dies for good, and all of its masters go to one node, which has the copies. After that the two that are
 * left share them evenly.
 */
function* deathForGood(stage: Stage, isLeader: boolean): Script {
  const victim = isLeader ? stage.leader : [0, 1, 2].find((i) => i !== stage.leader)!
  const [successor, other] = [0, 1, 2].filter((i) => i !== victim) as [number, number]
  const buckets = stage.sim.bucketsInPlay
  const holds = (i: number, bucket: number): boolean => stage.map.isInSync(bucket, stage.slot(i))
  // What the victim shares with the successor is the victim's, the rest of the successor's copies are the successor's.
  const wanted = buckets.map((bucket) =>
    !holds(successor, bucket) ? other : holds(victim, bucket) ? victim : successor,
  )
  for (const [i, bucket] of buckets.entries()) if (!stage.isMaster(bucket, wanted[i]!)) stage.move(bucket, wanted[i]!)
  yield stage.until('one is the only successor', () => buckets.every((bucket, i) => stage.isMaster(bucket, wanted[i]!)))
  stage.lose(victim, 'kill')
  yield stage.until('it is down', () => stage.member(victim)?.isDown === true)
  const mastersOf = (i: number): number => buckets.filter((bucket) => stage.isMaster(bucket, i)).length
  yield stage.must(
    'the others share its masters',
    () => Math.abs(mastersOf(successor) - mastersOf(other)) <= 1,
    SERVED_MS,
  )
}

export const failover: readonly Scenario[] = [
  ...[true, false].map((isLeader) => ({
    name: `${isLeader ? 'the leader' : 'a follower'} of three dies for good`,
    options: {nodes: 3, buckets: 24},
    script: (stage: Stage) => deathForGood(stage, isLeader),
  })),
  ...(Object.keys(STEPS) as FailoverStep[]).flatMap((step) => [
    ...VICTIMS.flatMap((victim) =>
      LOSSES.map((loss) => ({
        name: `a master dies, and the ${victim} ${VERBS[loss]} when ${step}`,
        options: OPTIONS,
        script: (stage: Stage) => loseDuringFailover(stage, step, victim, loss),
      })),
    ),
    ...LOSSES.map((loss) => ({
      name: `a master ${VERBS[loss]} and is back when ${step}`,
      options: OPTIONS,
      script: (stage: Stage) => masterComesBack(stage, step, loss),
    })),
  ]),
]
