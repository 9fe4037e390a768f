/** Nodes come back with what is on their disks: what that may count for, and what it may not. */
import {keyBucket} from '../../../../src/base/crc16.ts'
import {encodeCommand} from '../../../support/raw-connection.ts'
import {AWAY_MS} from './words.ts'
import {RETURN_ALWAYS_MS} from '../../../../src/core/cluster/recovery/recovery.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

/** With an election, the wait for those that may have more, and new copies. */
const BACK_MS = 15_000
const SLOW_DISK_MS = 60

function* served(stage: Stage): Script {
  const {buckets} = stage.sim.workload
  yield stage.must('all is served', () => buckets.every((bucket) => stage.isServedWithout(bucket, [])), BACK_MS)
}

function everybody(stage: Stage): number[] {
  return stage.sim.running().map(({id}) => stage.sim.ids.indexOf(id))
}

/** Its copy is behind what clients are told next, and the master that knows it dies. */
function* keepsNoSeat(stage: Stage): Script {
  const {source, copies} = stage.cast()
  stage.sim.disk.delay = SLOW_DISK_MS
  yield stage.wait(SLOW_DISK_MS)
  stage.cutPower(copies[0]!)()
  yield stage.until('the copy has asked to be let in', () => stage.hasAsked(copies[0]!))
  yield stage.wait(SLOW_DISK_MS)
  const restore = stage.cutPower(source)
  yield stage.wait(AWAY_MS)
  restore()
  stage.sim.disk.delay = 1
  yield* served(stage)
}

/** The map says that its other copy is up. */
function* deadHeir(stage: Stage): Script {
  const {bucket, copies} = stage.cast()
  const lost = copies[0]!
  const restores = everybody(stage).map((i) => (i === lost ? stage.lose(i, 'wipe') : stage.cutPower(i)))
  const back = restores.filter((_restore, i) => i !== lost)
  for (const restore of back) restore()
  yield stage.must('it is served by who has it', () => stage.isServedWithout(bucket, [lost]), BACK_MS)
}

/** Changes that a data log has, and the disk of their master has not, give their numbers to others. */
function* twoLives(stage: Stage): Script {
  for (let i = 0; i < 3; i++) {
    stage.sim.disk.delay = SLOW_DISK_MS
    yield stage.wait(200)
    const {source} = stage.cast()
    const restore = stage.cutPower(source)
    stage.sim.disk.delay = 1
    yield stage.wait(20)
    restore()
    yield* served(stage)
  }
}

/** A master's disk has changes that nobody acknowledged; its copy goes on without them. */
function* divergedTail(stage: Stage): Script {
  const {bucket, source, copies} = stage.cast()
  const [copy] = copies as [number]
  const {network, ids} = stage.sim
  network.cut(ids[source]!, ids[copy]!)
  yield stage.wait(150)
  const first = stage.cutPower(copy)
  const second = stage.cutPower(source)
  network.heal()
  first()
  yield stage.must('its copy serves', () => stage.isServedBy(bucket, copy), BACK_MS)
  yield stage.wait(200)
  second()
  yield stage.until('the first master has a copy again', () => stage.map.isInSync(bucket, stage.slot(source)))
  const third = stage.cutPower(copy)
  yield stage.wait(AWAY_MS)
  third()
  yield* served(stage)
}

/**
 * The new master has the bucket in its memory, and the old one drops it. Nobody writes: what is lost was there for
 * long.
 */
function* movedAway(stage: Stage): Script {
  const {bucket, others} = stage.cast()
  const target = others[0]!
  stage.sim.workload.stop()
  yield stage.wait(2_500)
  const keys = stage.keyCount(stage.cast().source, bucket)
  stage.move(bucket, target)
  yield stage.until('it has moved', () => stage.isServedBy(bucket, target))
  stage.cutPower(target)()
  yield stage.must('it is served again', () => stage.isServedBy(bucket, target), BACK_MS)
  if (stage.keyCount(target, bucket) < keys / 2) stage.sim.violated('the bucket came back without its keys')
}

/** Those that have it are late. */
function* outsiderFirst(stage: Stage): Script {
  const {bucket, source} = stage.cast()
  const outsider = stage.cutPower(source)
  const isReplaced = (): boolean => {
    const copies = stage.map.copies(bucket)
    return copies.length === 2 && !copies.includes(stage.slot(source))
  }
  yield stage.until('another has its place', isReplaced)
  yield stage.wait(500)
  const holders = stage.map.copies(bucket).map((slot) => stage.nodeOf(slot))
  const late: (() => void)[] = []
  const first = [outsider]
  for (const i of everybody(stage)) (holders.includes(i) ? late : first).push(stage.cutPower(i))
  for (const restore of first) restore()
  yield stage.wait(3 * RETURN_ALWAYS_MS + AWAY_MS)
  for (const restore of late) restore()
  yield* served(stage)
}

/** Sets a key of this bucket at node `i`. */
function setKey(stage: Stage, i: number, bucket: number, name: string, value = 'new'): void {
  let tag = Buffer.from('0')
  for (let n = 1; keyBucket(tag, 0, tag.length) !== bucket; n++) tag = Buffer.from(String(n))
  stage.node(i).request([encodeCommand(['SET', `{${tag.toString()}}${name}`, value])], () => undefined)
}

/** Changes in each step of the snapshot; its bucket first, so that the log before it is not needed any more. */
function* changedMeanwhile(stage: Stage): Script {
  const {bucket, source} = stage.cast()
  const {cluster} = stage.node(source)
  for (let i = 0; i < 100; i++) setKey(stage, source, bucket, String(i), 'old')
  yield stage.wait(100)
  cluster.journal!.renew([bucket, ...stage.sim.bucketsInPlay])
  for (let i = 0; i < 100 && cluster.journal!.isBusy; i++) {
    setKey(stage, source, bucket, String(i), 'new')
    yield stage.wait(0.2)
  }
  yield stage.until('all images are there', () => !cluster.journal!.isBusy)
}

/** The log has an old snapshot, changes, and the beginning of a new one. */
function* diesDuringRenewal(stage: Stage): Script {
  const {bucket, source} = stage.cast()
  const {journal} = stage.node(source).cluster
  for (let i = 0; i < 200; i++) {
    setKey(stage, source, bucket, String(i))
    yield stage.wait(2)
  }
  journal!.renew([bucket])
  journal!.work(4)
  stage.lose(source, 'kill')()
  yield stage.wait(100)
  yield* served(stage)
}

/** It was away while others changed its buckets, and made copies of them. */
function* getsWhatChanged(stage: Stage): Script {
  const node = everybody(stage).find((i) => i !== stage.leader)!
  const slot = stage.slot(node)
  const restore = stage.lose(node, 'kill')
  yield stage.until('others have its place', () => stage.member(node)!.isDown && !stage.map.isBalancing)
  yield stage.wait(500)
  restore()
  yield stage.until('it has its share again', () => stage.map.inSync.includes(slot) && !stage.map.isBalancing)
  const {snapshotCount, resumeCount} = stage.node(node).cluster.replica
  // A change may have been on its way from it when it died.
  if (snapshotCount > 2 || resumeCount < 10)
    stage.sim.violated(
      `of the copies that it had ${resumeCount} went on from there, and ${snapshotCount} were made again`,
    )
}

/** A master's disk has changes that nobody acknowledged, and since then others got their numbers. */
function* anotherPast(stage: Stage): Script {
  const {bucket, source, copies} = stage.cast()
  const [copy] = copies as [number]
  const {network, ids} = stage.sim
  network.cut(ids[source]!, ids[copy]!)
  for (let i = 0; i < 5; i++) setKey(stage, source, bucket, `lost${i}`)
  yield stage.wait(50)
  const restore = stage.lose(source, 'kill')
  network.heal()
  yield stage.until('its copy serves', () => stage.isServedBy(bucket, copy))
  for (let i = 0; i < 20; i++) setKey(stage, copy, bucket, `kept${i}`)
  yield stage.wait(100)
  restore()
  const isBack = (): boolean => stage.map.isInSync(bucket, stage.slot(source))
  yield stage.until('it has the bucket again', isBack)
}

const SCENARIOS: readonly Scenario[] = [
  {
    name: 'a copy that lost its last changes with the power does not count while its master lives',
    options: {fsync: 'always'},
    script: keepsNoSeat,
  },
  {
    name: 'all nodes lose their power, and one of two copies its disk',
    options: {fsync: 'always'},
    script: deadHeir,
  },
  {
    name: 'a lone master loses changes that a data log has',
    options: {fsync: 'always', replicas: 0, log: 'async'},
    script: twoLives,
  },
  {
    name: 'a master comes back with changes that nobody acknowledged, after its copy went on',
    options: {fsync: 'always'},
    script: divergedTail,
  },
  {
    name: 'a bucket has just moved when its new master loses its power',
    options: {fsync: 'everysec', replicas: 0, kinds: ['ledger'], ballast: 60},
    script: movedAway,
  },
  {
    name: 'who was out of the in-sync set is back long before those in it',
    options: {fsync: 'always', nodes: 6},
    script: outsiderFirst,
  },
  {
    name: 'a node comes back from its disk and gets what has changed, nothing else',
    options: {fsync: 'everysec', nodes: 3},
    script: getsWhatChanged,
  },
  {
    name: 'a node comes back with changes that nobody acknowledged, and others have their numbers',
    options: {fsync: 'everysec', nodes: 3},
    script: anotherPast,
  },
  {
    name: 'a bucket changes while its new image is made',
    options: {fsync: 'everysec', ballast: 100, workBudget: 4},
    script: changedMeanwhile,
  },
  {
    name: 'a lone master dies while a new image is made',
    options: {fsync: 'always', replicas: 0},
    script: diesDuringRenewal,
  },
]

/**
 * Clocks are right: what ends while nobody runs would not have ended for whoever comes back with its clock set back.
 */
export const disks = SCENARIOS.map((scenario) => ({
  ...scenario,
  options: {...scenario.options, clocks: 'exact' as const},
}))
