/**
 * Faults of our own that the model of the protocol found (test/verify/model/handoff.pml), as scenarios. All are mended;
 * each scenario failed before.
 */
import {keyBucket} from '../../../../src/base/crc16.ts'
import {ROLE_FOREIGN, ROLE_WAITING} from '../../../../src/core/cluster/replication/roles.ts'
import {encodeCommand} from '../../../support/raw-connection.ts'
import {SERVED_MS} from './words.ts'
import {COPY_NONE, COPY_SYNCING} from '../../../../src/core/cluster/replication/copy-state.ts'
import {RAFT_COMPACT_ENTRIES} from '../../../../src/core/cluster/membership/raft-options.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

const MAP_FIELDS = 1_000
const NOBODY = 'f'.repeat(40)

/** The map names a copy as in sync, and that node has none that is whole. */
function demandWhole(stage: Stage, bucket: number, i: number): void {
  if (stage.map.isInSync(bucket, stage.slot(i)) && !stage.isWhole(i, bucket)) {
    stage.sim.violated('a copy that is not whole is in sync')
  }
}

/** Unassigned and assigned again, as the leader may do; `between` entries of no effect stand between the two. */
function* assignAnew(stage: Stage, bucket: number, target: number, between: number): Script {
  const order = {node: stage.sim.ids[target]!, buckets: String(bucket)}
  stage.propose({type: 'unassign', ...order})
  for (let i = 0; i < between; i++) stage.propose({type: 'removed', node: NOBODY})
  stage.propose({type: 'assign', ...order})
  stage.propose({type: 'target', ...order})
  const slot = stage.slot(target)
  yield stage.until('it is assigned again', () => {
    const {map} = stage.node(stage.leader).cluster
    return map.syncing[bucket] === slot && map.target[bucket] === slot
  })
}

/** The source's proposal about the first copy is held up until the second one is under way. */
function* lateProposal(stage: Stage): Script {
  const {bucket, source, leader, others} = stage.cast()
  const target = others[0]!
  const {network, ids} = stage.sim
  stage.move(bucket, target)
  yield stage.until('the first copy is there', () => stage.isWhole(target, bucket))
  network.holdsBack = true
  network.cut(ids[source]!, ids[leader]!)
  yield stage.wait(20)
  yield* assignAnew(stage, bucket, target, 0)
  yield stage.until('the second copy is under way', () => stage.copy(target, bucket) === COPY_SYNCING)
  network.heal()
  yield stage.wait(50)
  demandWhole(stage, bucket, target)
}

/** The source, cut off from the leader for a moment, learns of both orders at once: from a snapshot of the map. */
function* newsBySnapshot(stage: Stage): Script {
  const {bucket, source, leader, others} = stage.cast()
  const target = others[0]!
  const {network, ids} = stage.sim
  stage.move(bucket, target)
  yield stage.until('the first copy is there', () => stage.isWhole(target, bucket))
  network.cut(ids[source]!, ids[leader]!)
  network.cut(ids[leader]!, ids[source]!)
  yield* assignAnew(stage, bucket, target, 2 * RAFT_COMPACT_ENTRIES)
  yield stage.until('the first copy is dropped', () => stage.copy(target, bucket) === COPY_NONE)
  network.heal()
  const {cluster} = stage.node(source)
  const {appliedIndex} = stage.node(leader).cluster
  yield stage.until('the source knows', () => cluster.appliedIndex >= appliedIndex)
  yield stage.wait(300)
  demandWhole(stage, bucket, target)
}

/** Two copies are apart when their master dies; the next master finds that out, and dies before it is agreed on. */
function* dropTooEarly(stage: Stage): Script {
  const {bucket, source, copies, leader} = stage.cast()
  const [one, other] = copies as [number, number]
  const {network, ids} = stage.sim
  const seqOf = (i: number): number => stage.node(i).engine.effects.seq[bucket]!
  network.cut(ids[source]!, ids[other]!)
  yield stage.until('one copy has more than the other', () => seqOf(one) > seqOf(other))
  stage.lose(source, 'kill')
  network.heal()
  const isWaiting = (i: number): boolean => stage.isMaster(bucket, i) && stage.role(i, bucket) === ROLE_WAITING
  yield stage.until('the next master waits', () => copies.some(isWaiting))
  const next = copies.find(isWaiting)!
  const last = copies.find((i) => i !== next)!
  // What it hears it cannot tell the leader any more: the map keeps the last copy in sync.
  network.cut(ids[next]!, ids[leader]!)
  const hasAnswered = (): boolean => stage.node(last).cluster.replica.fence[bucket] === stage.map.epoch[bucket]
  yield stage.until('the last copy has been asked', hasAnswered)
  yield stage.wait(0.2)
  if (stage.map.isInSync(bucket, stage.slot(last))) {
    stage.lose(next, 'kill')
    yield stage.must('the last copy serves', () => stage.isServedBy(bucket, last), SERVED_MS)
  }
}

/** Text whose bucket this is. */
function tagOf(bucket: number): string {
  for (let i = 0; ; i++) {
    const tag = Buffer.from(`{${i}}`)
    if (keyBucket(tag, 0, tag.length) === bucket) return tag.toString()
  }
}

/** A long command is under way when another becomes master of its bucket; it ends when that one serves. */
function* lateJob(stage: Stage): Script {
  const {bucket, source} = stage.cast()
  const {engine} = stage.node(source)
  const tag = tagOf(bucket)
  const answers: (string | null)[] = []
  const send = (i: number, ...words: readonly string[]): void => {
    stage.node(i).request([encodeCommand(words)], (reply) => answers.push(reply?.toString() ?? null))
  }
  const fields = Array.from({length: MAP_FIELDS}, (_, i) => [`f${i}`, 'v']).flat()
  send(source, 'HSET', `${tag}map`, ...fields)
  yield stage.until('there is a large map', () => answers.length === 1)
  const work = engine.parking.work.bind(engine.parking)
  engine.parking.work = (budget) => budget
  engine.firstStepBudget = 1
  send(source, 'COPY', `${tag}map`, `${tag}copy`)
  yield stage.until('it is being copied', () => engine.parking.hasJob(bucket))
  stage.depose(source)
  yield stage.until('another is master', () => stage.isServedWithout(bucket, [source]))
  yield stage.until('the old one knows', () => stage.role(source, bucket) === ROLE_FOREIGN)
  engine.parking.work = work
  yield stage.until('it is answered', () => answers.length === 2)
  send(stage.nodeOf(stage.map.master[bucket]!), 'EXISTS', `${tag}copy`)
  yield stage.until('its result is asked for', () => answers.length === 3)
  if (answers[1] === ':1\r\n' && answers[2] !== ':1\r\n')
    stage.sim.violated('a change that was acknowledged is not there')
}

/** A client waits at a master that is cut off, while the new one has what it waits for. */
function* lateNothing(stage: Stage): Script {
  const {bucket, source} = stage.cast()
  const key = `${tagOf(bucket)}jobs`
  const answers: (string | null)[] = []
  const send = (i: number, ...words: readonly string[]): void => {
    stage.node(i).request([encodeCommand(words)], (reply) => answers.push(reply?.toString() ?? null))
  }
  const reconnect = stage.lose(source, 'cut')
  yield stage.until('another is master', () => stage.isServedWithout(bucket, [source]))
  send(stage.nodeOf(stage.map.master[bucket]!), 'RPUSH', key, 'job')
  yield stage.until('there is a job', () => answers.length === 1)
  send(source, 'BLPOP', key, '0.05')
  yield stage.wait(500)
  reconnect()
  yield stage.must('the client that waits is answered', () => answers.length === 2, SERVED_MS)
  if (answers[1]?.startsWith('*')) stage.sim.violated('a client was told that nothing had come, though there was a job')
}

/** The old master's answer to the new one is lost with its stream, which breaks when too much is on its way. */
function* lostAnswer(stage: Stage): Script {
  const {bucket, copies} = stage.cast()
  const successor = copies[0]!
  const {master} = stage.node(successor).cluster
  const agreed = master.agreed.bind(master)
  let lost = 0
  master.agreed = () => void lost++
  stage.move(bucket, successor)
  yield stage.until('an answer is lost', () => lost > 0)
  master.agreed = agreed
  yield stage.must('the new master serves', () => stage.isServedBy(bucket, successor), SERVED_MS)
}

/**
 * A copy is late and taken out; its master acknowledges without it. The third voter agreed to that, and loses its disk;
 * then the master is cut off. Under its old id the third one would elect the late copy, whose map still has it in sync.
 */
function* forgetfulVoter(stage: Stage): Script {
  const {bucket, source, copies, leader} = stage.cast()
  const late = copies[0]!
  const slot = stage.slot(late)
  const comeLate = stage.lose(late, 'cut')
  yield stage.until('the late copy is out', () => !stage.map.isInSync(bucket, slot))
  yield stage.wait(200)
  const comeBack = stage.lose(leader, 'wipe')
  comeLate()
  const reconnect = stage.lose(source, 'cut')
  comeBack()
  yield stage.wait(3_000)
  if (stage.isServedBy(bucket, late)) stage.sim.violated('a copy that was taken out serves')
  reconnect()
  yield stage.must('all is served', () => stage.isServedWithout(bucket, []), SERVED_MS)
}

export const ownFaults: readonly Scenario[] = [
  {
    name: 'EMPTYVOTE',
    bug: 'a voter whose disk was emptied voted under its old id, for a node that had missed changes',
    options: {nodes: 3},
    script: forgetfulVoter,
  },
  {
    name: 'LATEADD',
    bug: 'a late proposal counted for a newer copy of the same node',
    options: {ballast: 200, workBudget: 4},
    script: lateProposal,
  },
  {
    name: 'SNAPSHOT',
    bug: 'a master that learned of a new assignment through a snapshot went on with the old copy',
    options: {clients: 0},
    script: newsBySnapshot,
  },
  {
    name: 'FORGET',
    bug: 'a copy that differed was dropped while the map had it in sync, and then nothing was left',
    // Many clients: those who wait for the copy that is cut off do not hold up the rest.
    options: {nodes: 5, replicas: 2, keys: 20, clients: 30},
    script: dropTooEarly,
  },
  {
    name: 'LATEJOB',
    bug: 'a command that ran in steps went on in a bucket that its node had lost, and its client was told that it was done',
    script: lateJob,
  },
  {
    name: 'LATENOTHING',
    bug: 'a master that had been replaced told a client that waited for a list that nothing had come',
    script: lateNothing,
  },
  {
    name: 'LOSTANSWER',
    bug: 'a new master waited for ever for the answer of a copy whose stream had broken',
    script: lostAnswer,
  },
]
