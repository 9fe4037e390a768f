/**
 * Nodes are nearly full. After every event the simulation checks that none is over its limit or has evicted a key,
 * unless a scenario expects it.
 */
import {NO_NODE} from '../../../../src/core/cluster/map/layout.ts'
import {usedBytes} from '../../../../src/verify/sim/world/full-memory.ts'
import {SERVED_MS} from './words.ts'
import type {MaxMemoryPolicy} from '../../../../src/core/cluster/reclaim/policy.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage, Step} from '../../../../src/verify/sim/stage.ts'

const THREE = {nodes: 3, buckets: 60, workBudget: 200, ballast: 0, fsync: 'everysec'} as const
const WAIT_MS = 4_000
const HEAVY_BYTES = 1_000_000

/** One that does not lead, so that the leader's knowledge is not what a scenario is about. */
const follower = (stage: Stage): number => (stage.leader + 1) % stage.sim.options.nodes
const fullness = (stage: Stage, i: number): number => usedBytes(stage.node(i)) / stage.node(i).engine.eviction.maxBytes
const fullest = (stage: Stage): number => Math.max(...[...stage.sim.nodes.keys()].map((i) => fullness(stage, i)))
const evicted = (stage: Stage): number =>
  stage.sim.running().reduce((sum, {engine}) => sum + engine.effects.evictedKeys, 0)
const lacking = (stage: Stage): number => stage.sim.bucketsInPlay.filter((one) => stage.map.copyCount(one) < 2).length
const abandoned = (stage: Stage, i: number): number => stage.node(i).cluster.memory.guard.abandonedCount

function isShort(stage: Stage): Step {
  const isKnown = (): boolean => stage.sim.running().every(({cluster}) => cluster.isGone || cluster.memory.shortage)
  return stage.must('every node knows that copies find no room', isKnown, SERVED_MS)
}

function holds(stage: Stage, name: string, isSo: boolean): Step {
  return stage.must(name, () => isSo, 1)
}

function* addHeavy(stage: Stage, bucket: number): Script {
  let isWritten = false
  for (const {cluster} of stage.sim.running()) cluster.master.weigher.heavyBytesMin = HEAVY_BYTES / 2
  stage.sim.memory.write(bucket, HEAVY_BYTES, () => (isWritten = true), 'heavy')
  yield stage.until('the bucket is heavy', () => isWritten && stage.map.weights.has(bucket))
}

function lostNode(policy: MaxMemoryPolicy): Scenario {
  return {
    name: `a kill under ${policy} fills the others to 90 %, and the node gets its copies back`,
    options: THREE,
    *script(stage) {
      stage.sim.memory.fill(0.82, policy)
      stage.lose(follower(stage), 'kill')
      yield isShort(stage)
      yield holds(stage, 'the others are just below 90 %', fullest(stage) > 0.87 && fullest(stage) < 0.91)
      const isTold = (): boolean => stage.map.history.findLast(({kind}) => kind === 'memory') !== undefined
      yield stage.must('the history says so', isTold, SERVED_MS)
    },
  }
}

export const memory: readonly Scenario[] = [
  {
    name: 'a stop without room promotes replicas and leaves fewer copies',
    options: THREE,
    *script(stage) {
      stage.sim.memory.fill(0.8, 'volatile-lru')
      const i = follower(stage)
      stage.leave(i)
      yield stage.must('it has left', () => stage.node(i).cluster.isGone, SERVED_MS)
      yield holds(stage, 'some buckets have one copy', lacking(stage) > 0 && fullest(stage) < 0.91)
      stage.node(i).kill()
      stage.begin(i)
    },
  },
  lostNode('volatile-lru'),
  lostNode('allkeys-lru'),
  {
    name: 'replicas go past 90 % if all of them then fit',
    options: THREE,
    *script(stage) {
      stage.sim.memory.fill(0.71, 'noeviction')
      const i = follower(stage)
      stage.lose(i, 'kill')
      yield stage.until('it is down', () => stage.member(i)!.isDown)
      yield stage.must('all buckets have two copies', () => lacking(stage) === 0, SERVED_MS)
      yield stage.until('that took more than 90 %', () => fullest(stage) > 0.9, 1)
    },
  },
  {
    name: 'a higher limit brings the missing replicas',
    options: THREE,
    *script(stage) {
      stage.sim.memory.fill(0.85, 'noeviction')
      stage.lose(follower(stage), 'kill')
      yield isShort(stage)
      stage.sim.memory.limit(0.5, 'noeviction')
      yield stage.must('all buckets have two copies', () => lacking(stage) === 0, SERVED_MS)
    },
  },
  {
    name: 'a full cache evicts for missing replicas, but only after the wait',
    options: {...THREE, kinds: ['counter']},
    *script(stage) {
      stage.sim.memory.fill(0.97, 'allkeys-lru')
      for (const {engine} of stage.sim.running()) engine.tuning.maxAwayMs = WAIT_MS
      stage.lose(follower(stage), 'kill')
      yield isShort(stage)
      yield stage.wait(WAIT_MS - 1_500)
      yield holds(stage, 'replicas are still missing', lacking(stage) > 0)
      stage.sim.memory.isChecked = false
      yield stage.must('all buckets have two copies', () => lacking(stage) === 0, WAIT_MS + SERVED_MS)
      yield stage.must('keys were evicted for them', () => evicted(stage) > 0, SERVED_MS)
    },
  },
  {
    name: 'a volatile policy evicts nothing after the wait',
    options: THREE,
    *script(stage) {
      stage.sim.memory.fill(0.85, 'volatile-lru')
      for (const {engine} of stage.sim.running()) engine.tuning.maxAwayMs = 500
      stage.lose(follower(stage), 'kill')
      yield isShort(stage)
      yield stage.wait(2_000)
      yield isShort(stage)
    },
  },
  {
    name: 'a full node that returns with its disk needs no room for its own buckets',
    options: THREE,
    *script(stage) {
      stage.sim.memory.fill(0.96, 'volatile-lru')
      const i = follower(stage)
      yield stage.wait(1_500)
      stage.lose(i, 'kill')
      yield isShort(stage)
      stage.begin(i)
      yield stage.must('all buckets have two copies', () => lacking(stage) === 0, SERVED_MS)
      const {resumeCount, snapshotCount} = stage.node(i).cluster.replica
      yield holds(stage, 'it has caught up', resumeCount > snapshotCount && abandoned(stage, i) === 0)
    },
  },
  {
    name: 'a node that loads more than its limit gives up stale copies, and no key is evicted',
    options: THREE,
    *script(stage) {
      stage.sim.memory.fill(0.85, 'volatile-lru')
      const i = follower(stage)
      yield stage.wait(1_500)
      stage.lose(i, 'kill')
      yield isShort(stage)
      stage.sim.memory.isChecked = false
      stage.begin(i)
      stage.node(i).engine.eviction.maxBytes = Math.ceil(0.7 * stage.sim.memory.limitBytes)
      yield stage.until('it has loaded too much', () => fullness(stage, i) > 1)
      yield stage.must('it is below its limit', () => fullness(stage, i) < 1, SERVED_MS)
      yield stage.wait(3_000)
      yield holds(stage, 'no key was evicted', evicted(stage) === 0)
      stage.sim.memory.limit(0.5, 'volatile-lru')
    },
  },
  {
    name: 'a restart of a full cache evicts nothing and copies nothing',
    options: THREE,
    *script(stage) {
      stage.sim.memory.fill(0.97, 'allkeys-lru')
      const i = follower(stage)
      stage.node(i).stopping.begin({mode: 'restart', isForced: false, waitMs: 60_000, minCopies: 1})
      yield stage.must('the stop ends', () => stage.node(i).stopping.hasEnded, SERVED_MS)
      yield stage.wait(1_000)
      stage.begin(i)
      yield stage.must('it has everything back', () => stage.member(i)!.absence === undefined, SERVED_MS)
      yield holds(stage, 'it has caught up', lacking(stage) === 0 && stage.node(i).cluster.replica.snapshotCount === 0)
    },
  },
  {
    name: 'a node that joins with a small limit gets only what fits',
    options: THREE,
    *script(stage) {
      stage.sim.memory.fill(0.8, 'volatile-lru')
      stage.begin(3)
      stage.node(3).engine.eviction.maxBytes /= 2
      yield stage.until('it is a member', () => stage.member(3) !== null)
      yield stage.must('the balancing ends', () => !stage.map.isBalancing, SERVED_MS)
      yield holds(stage, 'it is nearly 90 % full', fullness(stage, 3) > 0.8 && fullness(stage, 3) < 0.91)
    },
  },
  {
    name: 'a node abandons a snapshot that does not fit, and takes the order back',
    options: {...THREE, nodes: 4},
    *script(stage) {
      const {bucket, others} = stage.cast()
      const target = others[0]!
      stage.sim.memory.fill(0.3, 'volatile-lru')
      yield* addHeavy(stage, bucket)
      stage.node(target).engine.eviction.maxBytes = usedBytes(stage.node(target)) + HEAVY_BYTES / 2
      stage.move(bucket, target)
      yield stage.must('it abandons the snapshot', () => abandoned(stage, target) > 0, SERVED_MS)
      yield stage.must('the order is gone', () => stage.map.syncing[bucket] === NO_NODE, SERVED_MS)
      yield stage.wait(1_000)
      const isOnce = abandoned(stage, target) === 1 && stage.keyCount(target, bucket) === 0
      yield holds(stage, 'it has nothing of it', isOnce && !stage.map.isInSync(bucket, stage.slot(target)))
    },
  },
  {
    name: 'a missing replica of a heavy bucket goes to the node that has room',
    options: {...THREE, nodes: 4},
    *script(stage) {
      const {bucket, copies, others, leader} = stage.cast()
      stage.sim.memory.fill(0.3, 'volatile-lru')
      yield* addHeavy(stage, bucket)
      stage.node(others[0]!).engine.eviction.maxBytes = usedBytes(stage.node(others[0]!)) + HEAVY_BYTES / 2
      yield stage.wait(300)
      stage.leave(copies[0]!)
      yield stage.must('it has left', () => stage.node(copies[0]!).cluster.isGone, SERVED_MS)
      const isThere = stage.map.isInSync(bucket, stage.slot(leader))
      yield holds(stage, 'it went there at once', isThere && abandoned(stage, others[0]!) === 0)
      stage.sim.memory.limit(0.3, 'volatile-lru')
    },
  },
  {
    name: 'a node whose last copies fit nowhere keeps them, and serves them again after its restart',
    options: {...THREE, replicas: 0},
    *script(stage) {
      stage.sim.memory.fill(0.85, 'volatile-lru')
      const i = follower(stage)
      stage.node(i).stopping.begin({mode: 'leave', isForced: true, waitMs: 0, minCopies: 1})
      yield stage.must('it stops in place', () => stage.node(i).stopping.hasEnded, 2 * SERVED_MS)
      yield stage.until('it is down', () => stage.member(i)!.isDown)
      stage.begin(i)
    },
    demand: ({map, sim}) => (sim.bucketsInPlay.some((one) => map.master[one] === NO_NODE) ? 'a bucket is lost' : null),
  },
  {
    name: 'a node without a log hands over last copies that do not fit, because they would be lost',
    options: {...THREE, replicas: 0, fsync: 'no'},
    *script(stage) {
      stage.sim.memory.fill(0.85, 'noeviction')
      stage.sim.memory.isChecked = false
      const i = follower(stage)
      stage.leave(i)
      yield stage.must('it has left', () => stage.node(i).cluster.isGone, SERVED_MS)
      yield stage.until('another node is over its limit', () => fullest(stage) > 1, 1)
      stage.sim.memory.limit(0.5, 'noeviction')
    },
  },
]
