/**
 * Planned stops with disks: a restart moves no data, a stop of all nodes keeps every copy, and the last copy of a
 * bucket is never erased.
 */
import {keyBucket} from '../../../../src/base/crc16.ts'
import {formatBuckets} from '../../../../src/base/bucket-ranges.ts'
import {NO_NODE} from '../../../../src/core/cluster/map/layout.ts'
import {isAway} from '../../../../src/core/cluster/map/member.ts'
import {COPY_STALE, COPY_SYNCING} from '../../../../src/core/cluster/replication/copy-state.ts'
import {startWithEmptyDisk} from '../../../../src/verify/sim/faults/stops.ts'
import {encodeCommand} from '../../../support/raw-connection.ts'
import type {StopWish} from '../../../../src/core/cluster/membership/stop-duty.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

const THREE = {nodes: 3, fsync: 'everysec'} as const
export const FIVE = {nodes: 5, fsync: 'everysec'} as const
export const STOP_MS = 4_000
/** With an election and the wait for a missing node. */
const BACK_MS = 15_000
const LARGE = Buffer.from('large')
const LARGE_BUCKET = keyBucket(LARGE, 0, LARGE.length)

export function check(stage: Stage, isTrue: boolean, what: string): void {
  if (!isTrue) stage.sim.violated(what)
}

export function stop(stage: Stage, i: number, wish: Partial<StopWish> = {}): void {
  const whole = {mode: 'restart', isForced: false, waitMs: 60_000, minCopies: 1, ...wish} as const
  check(stage, stage.node(i).stopping.begin(whole), `node ${i} cannot stop`)
}

export function* stopped(stage: Stage, ...nodes: number[]): Script {
  yield stage.must('the stop ends', () => nodes.every((i) => stage.node(i).stopping.hasEnded), STOP_MS)
}

export function* settled(stage: Stage): Script {
  const isBack = (): boolean => stage.map.members.every((member) => !member?.absence) && stage.unsettled() === null
  yield stage.must('all is back', () => stage.sim.schedule.events % 50 === 0 && isBack(), BACK_MS)
}

function everyNode(stage: Stage): number[] {
  return stage.sim.ids.map((_, i) => i)
}

/** Master and replicas of each bucket. */
function placement({map, sim}: Stage): string {
  return sim.bucketsInPlay.map((bucket) => map.copies(bucket).join()).join(' ')
}

function snapshots(stage: Stage, ...nodes: number[]): number {
  return nodes.reduce((sum, i) => sum + stage.node(i).cluster.replica.snapshotCount, 0)
}

function hasOneCopy({map, sim}: Stage): boolean {
  return sim.bucketsInPlay.some((bucket) => map.copyCount(bucket) < 2)
}

export function* restarts(stage: Stage, i: number): Script {
  const others = everyNode(stage).filter((other) => other !== i)
  const [before, sent] = [placement(stage), snapshots(stage, ...others)]
  stop(stage, i)
  yield* stopped(stage, i)
  check(stage, isAway(stage.member(i)!), 'it is not listed as away')
  yield stage.wait(2_000)
  stage.begin(i)
  yield* settled(stage)
  check(stage, snapshots(stage, i, ...others) === sent, 'the restart needed snapshots')
  check(stage, placement(stage) === before, 'buckets have moved')
}

function* rolls(stage: Stage): Script {
  const {failed, unknown} = stage.sim.workload.counts
  for (const i of everyNode(stage)) yield* restarts(stage, i)
  const {counts} = stage.sim.workload
  check(stage, counts.failed + counts.unknown === failed + unknown, 'clients saw errors')
}

export function* stopsAll(stage: Stage, begin: () => Script): Script {
  const copies = (): string[] => stage.sim.bucketsInPlay.map((bucket) => stage.map.copies(bucket).sort().join())
  const before = copies().join(' ')
  yield* begin()
  yield* stopped(stage, ...everyNode(stage))
  const {map} = stage.node(0).cluster
  const after = stage.sim.bucketsInPlay.map((bucket) => map.copies(bucket).sort().join())
  check(stage, after.join(' ') === before, 'the in-sync sets have changed')
}

export function* signals(stage: Stage, mode: StopWish['mode']): Script {
  for (const i of everyNode(stage)) {
    stop(stage, i, {mode, isForced: true})
    yield stage.wait(i < 2 ? 500 : 0)
  }
}

function* command(stage: Stage): Script {
  stop(stage, 1, {mode: 'cluster'})
  yield stage.wait(0)
}

function* losesDisk(stage: Stage, lost: number, begin: () => Script): Script {
  yield* stopsAll(stage, begin)
  startWithEmptyDisk(stage.sim, lost)
  for (const i of everyNode(stage).filter((other) => other !== lost)) {
    yield stage.wait(700)
    stage.begin(i)
  }
  const isServed = (): boolean => stage.sim.bucketsInPlay.every((bucket) => stage.isServedWithout(bucket, []))
  yield stage.must('all is served', isServed, BACK_MS)
}

/** Node 0 is away, and the disk with the only current copy of some of its buckets is lost. Returns these. */
function* losesCurrentCopy(stage: Stage): Generator<ReturnType<Stage['wait']>, number[], void> {
  stage.sim.workload.stop()
  stop(stage, 0)
  yield* stopped(stage, 0)
  const [slot, id] = [stage.slot(1), stage.sim.ids[1]!]
  const lost = stage.sim.bucketsInPlay.filter((bucket) => stage.map.copies(bucket).join() === String(slot))
  stage.lose(1, 'wipe')
  stage.begin(0)
  yield stage.must('node 1 is down', () => stage.map.member(id)?.isDown === true && stage.leader >= 0, BACK_MS)
  stage.propose({type: 'removed', node: id})
  yield stage.must('they are lost', () => lost.every((bucket) => stage.map.master[bucket] === NO_NODE), STOP_MS)
  return lost
}

/** One Helm upgrade lowers the number of pods and changes the rest. Kubernetes signals all three at once. */
function* restartsWhileOthersLeave(stage: Stage, delayMs: number): Script {
  stop(stage, 2, {isForced: true})
  yield stage.wait(delayMs)
  for (const i of [3, 4]) stop(stage, i, {mode: 'leave', isForced: true})
  yield stage.must('the stop ends', () => stage.node(2).stopping.hasEnded, BACK_MS)
  check(stage, stage.node(2).cluster.stop.problem === '', stage.node(2).cluster.stop.problem)
  const isServed = (): boolean => stage.sim.bucketsInPlay.every((bucket) => stage.isServedWithout(bucket, [2]))
  yield stage.must('the two other nodes serve everything', isServed, STOP_MS)
  for (const i of [3, 4]) stage.leave(i)
  stage.begin(2)
}

export const stops: readonly Scenario[] = [
  ...[0, 600, 1_200].map((delayMs) => ({
    name: `a node restarts ${delayMs} ms before two of five leave, and the cluster keeps its majority`,
    options: FIVE,
    script: (stage: Stage) => restartsWhileOthersLeave(stage, delayMs),
  })),
  {name: 'a rolling restart sends no snapshot and moves no bucket', options: THREE, script: rolls},
  {name: 'a rolling restart of two nodes moves the vote first', options: {...THREE, nodes: 2}, script: rolls},
  {
    name: 'a rolling restart with two replicas and fsync always',
    options: {...FIVE, replicas: 2, fsync: 'always'},
    script: rolls,
  },
  {
    name: 'a returning node catches up on far more than one window of changes',
    options: THREE,
    *script(stage) {
      const master = 0
      stage.propose({type: 'accept-loss', node: stage.sim.ids[master]!, buckets: String(LARGE_BUCKET)})
      yield stage.until('the bucket has its copies', () => stage.map.copyCount(LARGE_BUCKET) === 2)
      const away = stage.nodeOf(stage.map.copies(LARGE_BUCKET)[1]!)
      const write = (i: number): void =>
        void stage
          .node(master)
          .request([encodeCommand(['SET', `{large}${i % 700}`, `${i}`.padEnd(10_000)])], () => null)
      stop(stage, away)
      yield* stopped(stage, away)
      for (let i = 0; i < 1_200; i++) write(i)
      stage.begin(away)
      yield stage.until('the catch-up begins', () => stage.copy(away, LARGE_BUCKET) === COPY_SYNCING)
      for (let i = 1_200; !stage.map.isInSync(LARGE_BUCKET, stage.slot(away)) && i < 5_000; i++) {
        write(i)
        yield stage.wait(1)
      }
      yield* settled(stage)
      check(stage, snapshots(stage, away) === 0, 'the restart needed snapshots')
      const seqs = [master, away].map((i) => stage.node(i).engine.effects.seq[LARGE_BUCKET])
      check(stage, seqs[0] === seqs[1] && stage.keyCount(away, LARGE_BUCKET) === 700, 'the copies differ')
    },
  },
  {
    name: 'of two restarts at the same moment, one is refused',
    options: THREE,
    *script(stage) {
      const nodes = everyNode(stage).filter((i) => i !== stage.leader)
      for (const i of nodes) stop(stage, i)
      const isRefused = (i: number): boolean => stage.node(i).cluster.stop.phase === 'refused'
      yield stage.must('one is refused', () => nodes.some(isRefused), STOP_MS)
      yield* stopped(stage, ...nodes.filter((i) => !isRefused(i)))
      const {problem} = stage.node(nodes.find(isRefused)!).cluster.stop
      check(stage, problem.includes('majority'), `the refusal says: ${problem}`)
    },
  },
  {
    name: 'a restart that would take the last copy is refused, and a signal then keeps it on disk',
    options: FIVE,
    *script(stage) {
      const {bucket, source, copies} = stage.cast()
      stop(stage, copies[0]!)
      yield* stopped(stage, copies[0]!)
      stop(stage, source)
      const {stop: duty} = stage.node(source).cluster
      yield stage.must('it is refused', () => duty.phase === 'refused' && /last copy/.test(duty.problem), STOP_MS)
      yield stage.wait(50)
      stop(stage, source, {isForced: true})
      yield* stopped(stage, source)
      stage.begin(copies[0]!)
      yield stage.wait(3_000)
      check(stage, stage.isMaster(bucket, source), 'the stale copy was promoted')
    },
  },
  {
    name: 'a signal that costs the majority stops the node in place',
    options: THREE,
    *script(stage) {
      stop(stage, 0)
      yield* stopped(stage, 0)
      stop(stage, 1, {isForced: true})
      yield* stopped(stage, 1)
      check(stage, !stage.member(1)!.isDown, 'it has left the in-sync sets')
      yield stage.wait(1_000)
    },
  },
  {
    name: 'the copies of a node that never returns are rebuilt after the wait, and not before',
    options: THREE,
    *script(stage) {
      const sent = snapshots(stage, 1, 2)
      stop(stage, 0, {waitMs: 5_000})
      yield* stopped(stage, 0)
      yield stage.wait(4_000)
      check(stage, snapshots(stage, 1, 2) === sent && hasOneCopy(stage), 'copies were made during the wait')
      yield stage.must('the copies are rebuilt', () => !hasOneCopy(stage), STOP_MS)
    },
  },
  {
    name: 'the failure of another node ends the wait',
    options: {...FIVE, replicas: 2},
    *script(stage) {
      stop(stage, 0)
      yield* stopped(stage, 0)
      stage.lose(1, 'kill')
      const isRebuilt = (): boolean => stage.sim.bucketsInPlay.every((bucket) => stage.map.copyCount(bucket) === 3)
      yield stage.must('the copies are rebuilt', () => stage.member(1)!.isDown && isRebuilt(), 2 * STOP_MS)
    },
  },
  {
    name: 'a restart copies first if writes need every copy',
    options: THREE,
    *script(stage) {
      stop(stage, 0, {minCopies: 2})
      yield stage.must('the stop ends', () => stage.node(0).stopping.hasEnded || hasOneCopy(stage), STOP_MS)
      check(stage, !hasOneCopy(stage), 'a bucket was left with one copy')
    },
  },
  {
    name: 'a master is killed during its restart, with changes that no replica has',
    options: FIVE,
    *script(stage) {
      const {source, copies} = stage.cast()
      const {network, ids} = stage.sim
      network.cut(ids[source]!, ids[copies[0]!]!)
      stop(stage, source)
      yield stage.wait(300)
      const restore = stage.lose(source, 'kill')
      network.heal()
      yield stage.must('it counts as away', () => isAway(stage.member(source)!), STOP_MS)
      yield stage.wait(500)
      restore()
      yield* settled(stage)
    },
  },
  {
    name: 'a node without a leader stops in place',
    options: THREE,
    *script(stage) {
      stage.lose(0, 'cut')
      stop(stage, 0, {mode: 'leave'})
      yield stage.must('the stop ends', () => stage.node(0).stopping.hasEnded, 2 * STOP_MS)
    },
  },
  {
    name: 'after a cluster stop the nodes start in any order, and no bucket moves',
    options: {...THREE, log: 'sync'},
    *script(stage) {
      const before = placement(stage)
      yield* stopsAll(stage, () => command(stage))
      for (const i of [2, 3, 0, 1]) {
        stage.begin(i)
        yield stage.wait(1_500)
      }
      yield* settled(stage)
      check(stage, placement(stage) === before && snapshots(stage, 0, 1, 2) === 0, 'buckets have moved')
    },
  },
  {
    name: 'a node that starts again while the others still stop keeps its copies',
    options: THREE,
    *script(stage) {
      const [early, slow] = everyNode(stage).filter((i) => i !== stage.leader) as [number, number]
      stage.node(slow).ownDisk!.fail(1)
      stop(stage, early, {mode: 'cluster'})
      yield stage.until('it stops with the cluster', () => stage.member(early)!.stop === 'drained')
      stage.lose(early, 'kill')()
      yield stage.wait(3_000)
      check(stage, !hasOneCopy(stage), 'it has lost its places')
      stage.node(slow).ownDisk!.repair()
      yield* stopped(stage, slow)
      yield stage.wait(3_000)
    },
  },
  {
    name: 'a cluster stop does not wait for a process that was killed and has a successor',
    options: THREE,
    *script(stage) {
      const [killed, other] = everyNode(stage).filter((i) => i !== stage.leader) as [number, number]
      const {leader} = stage
      stop(stage, leader, {mode: 'cluster'})
      yield stage.until('the cluster stops', () => stage.member(killed)!.stop === 'cluster')
      stage.lose(killed, 'kill')()
      yield* stopped(stage, leader, other)
    },
  },
  {
    name: 'a cluster stop does not wait long for a node that has died just before',
    options: THREE,
    *script(stage) {
      const {leader} = stage
      const [killed, other] = [(leader + 1) % 3, (leader + 2) % 3]
      stage.lose(killed, 'kill')
      stop(stage, leader, {mode: 'cluster'})
      yield* stopped(stage, leader, other)
    },
  },
  {
    name: 'a node that has missed the cluster stop refuses it, and stops in place if it is forced',
    options: THREE,
    *script(stage) {
      const reconnect = stage.lose(0, 'cut')
      yield stage.must('it is down', () => stage.leader > 0 && stage.member(0)!.isDown, BACK_MS)
      stop(stage, 1, {mode: 'cluster'})
      yield* stopped(stage, 1, 2)
      reconnect()
      stop(stage, 0, {mode: 'cluster'})
      yield stage.must('it refuses', () => stage.node(0).cluster.stop.phase === 'refused', 2 * STOP_MS)
      yield stage.wait(50)
      stop(stage, 0, {mode: 'cluster', isForced: true})
      yield stage.must('it stops', () => stage.node(0).stopping.hasEnded, 2 * STOP_MS)
    },
  },
  {
    name: 'a forced cluster stop is still refused by a node that cannot write to its disk',
    options: THREE,
    *script(stage) {
      const {ownDisk, cluster} = stage.node(0)
      stage.lose(0, 'cut')
      ownDisk!.fail(1)
      cluster.journal!.renew(stage.sim.bucketsInPlay)
      stop(stage, 0, {mode: 'cluster', isForced: true})
      yield stage.must('it refuses', () => cluster.stop.phase === 'refused', 2 * STOP_MS)
      check(stage, cluster.stop.problem.includes('disk'), `the refusal says: ${cluster.stop.problem}`)
      ownDisk!.repair()
    },
  },
  ...[0, 1, 2].map((lost): Scenario => ({
    name: `a cluster stop survives the loss of disk ${lost}`,
    options: THREE,
    script: (stage) => losesDisk(stage, lost, () => command(stage)),
  })),
  ...(['restart', 'leave'] as const).map((mode): Scenario => ({
    name: `signals to all nodes within a second (${mode}) survive the loss of a disk`,
    options: THREE,
    script: (stage) => losesDisk(stage, 2, () => signals(stage, mode)),
  })),
  {
    name: 'a stale copy outlasts the loss of the current one and a restart, and is served only on order',
    options: THREE,
    *script(stage) {
      const lost = yield* losesCurrentCopy(stage)
      const keys = (): number => lost.reduce((sum, bucket) => sum + stage.keyCount(0, bucket), 0)
      const before = keys()
      stage.node(0).cluster.journal!.renew(stage.sim.bucketsInPlay)
      yield stage.wait(2_000)
      stage.cutPower(0)()
      yield stage.must('it is back', () => stage.member(0)?.incarnation === stage.node(0).incarnation, BACK_MS)
      yield stage.wait(3_000)
      const isKept = lost.every(
        (bucket) => stage.copy(0, bucket) === COPY_STALE && stage.map.master[bucket] === NO_NODE,
      )
      check(stage, isKept && before > 0 && keys() === before, 'the stale copies are gone, or were promoted')
      const {id: node, incarnation} = stage.node(0)
      stage.propose({type: 'restore', node, incarnation, buckets: formatBuckets(lost)})
      yield stage.must('they are served', () => lost.every((bucket) => stage.isServedBy(bucket, 0)), BACK_MS)
    },
  },
]
