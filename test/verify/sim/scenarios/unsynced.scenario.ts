/** What copies and logs have in their memory, and no disk has, when the bucket gets another master. */
import {keyBucket} from '../../../../src/base/crc16.ts'
import {DISK_GRACE_MS} from '../../../../src/core/cluster/recovery/own-disk.ts'
import {keyOfBucket} from '../../../../src/protocol/migration.ts'
import {encodeCommand} from '../../../support/raw-connection.ts'
import {Players, scenario} from './players.ts'
import {AWAY_MS} from './words.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Script, Stage} from '../../../../src/verify/sim/stage.ts'

/** Longer than a failover. */
const STUCK_MS = 6_000
/** Less than another copy takes. */
const SEEN_MS = 20
const BACK_MS = 15_000
/** With `everysec` all that came before is on the disk. */
const SYNCED_MS = 1_500
/** More than a change of masters takes, and less than a log may be late. */
const LOG_LATE_MS = 200

/** What node `i` answers, as soon as it does. */
function ask(stage: Stage, i: number, words: readonly string[]): {reply: string | null} {
  const asked: {reply: string | null} = {reply: null}
  stage.node(i).request([encodeCommand(words)], (reply) => (asked.reply = reply?.toString() ?? null))
  return asked
}

/**
 * The disks of both copies hang in a sync; the master dies, a client reads at the other one, and then all lose their
 * power.
 */
function* seenAndGone(stage: Stage): Script {
  const {bucket, source, copies} = stage.cast()
  const successor = copies[0]!
  const {key: tag} = stage.sim.workload.keys.find(({key}) => keyBucket(Buffer.from(key), 0, key.length) === bucket)!
  const own = `{${tag}}own`
  const disks = [source, successor].map((i) => stage.node(i).ownDisk!)
  for (const disk of disks) disk.lateMs = STUCK_MS
  yield stage.wait(SEEN_MS)
  ask(stage, source, ['SET', own, 'new'])
  yield stage.wait(SEEN_MS)
  const first = stage.cutPower(source)
  yield stage.until('its copy serves', () => stage.isServedBy(bucket, successor))
  const seen = ask(stage, successor, ['GET', own])
  yield stage.wait(SEEN_MS)
  const others = stage.sim.running().map(({id}) => stage.cutPower(stage.sim.ids.indexOf(id)))
  for (const disk of disks) disk.lateMs = 0
  for (const restore of [first, ...others]) restore()
  yield stage.wait(AWAY_MS)
  yield stage.must('it is served again', () => stage.isServedWithout(bucket, []), BACK_MS)
  const left = ask(stage, stage.nodeOf(stage.map.master[bucket]!), ['GET', own])
  yield stage.until('it answers', () => left.reply !== null)
  if (seen.reply !== null && seen.reply !== left.reply)
    stage.sim.violated(`a client read ${JSON.stringify(seen.reply)}, and later ${JSON.stringify(left.reply)}`)
}

/** A data log that is waited for has heard of a change, and not synced it, when the bucket's master is given up. */
function* heardNotKept(stage: Stage): Script {
  const {bucket, source, copies} = stage.cast()
  const successor = copies[0]!
  const {sim} = stage
  const {key: tag} = sim.workload.keys.find(({key}) => keyBucket(Buffer.from(key), 0, key.length) === bucket)!
  const {id, cluster} = stage.node(sim.options.nodes)
  yield stage.until('the log is waited for', () => stage.map.member(id)?.isLogOn === true)
  sim.disk.delay = LOG_LATE_MS
  ask(stage, source, ['SET', `{${tag}}own`, 'new'])
  const seqs = stage.node(source).engine.effects.seq
  const has = (seq: Float64Array): boolean => seq[bucket]! >= seqs[bucket]!
  yield stage.until('log and copy have it', () => {
    return has(cluster.recorder!.positions.seq) && has(stage.node(successor).engine.effects.seq)
  })
  sim.disk.delay = 1
  stage.depose(source)
  yield stage.until('its copy serves', () => stage.isServedBy(bucket, successor))
  yield stage.wait(SEEN_MS)
}

/** Masters begin to wait for a log that lacks a change, while a transaction has a draft in that bucket. */
function* awaitedInDraft(stage: Stage): Script {
  const p = yield* Players.open(stage)
  const {client, bucketOf} = p.cast
  const {id: node, incarnation} = stage.node(stage.sim.options.nodes)
  const home = stage.node(p.home)
  const isAwaited = (): boolean => home.cluster.map.member(node)!.isLogOn
  yield stage.until('the log is waited for', isAwaited)
  stage.propose({type: 'log-sync', node, incarnation, isOn: false})
  yield stage.until('it is no longer', () => !isAwaited())
  stage.sim.disk.delay = LOG_LATE_MS
  yield* client.call(p.named(['INCR a'])[0]!, 2)
  const link = p.linkTo(p.other)
  link.isStalled = true
  client.send(...p.named([['EVAL', "redis.call('INCR', KEYS[1]) return redis.call('INCR', ARGV[1])", '1', 'a', 'c']]))
  yield stage.until('the draft is open', () => home.engine.effects.isBusy(bucketOf('a')))
  stage.propose({type: 'log-sync', node, incarnation, isOn: true})
  yield stage.until('the log is waited for again', isAwaited)
  yield stage.must('the change counts as unacknowledged', () => !home.cluster.gate.isAcknowledged(bucketOf('a')), 0)
  stage.sim.disk.delay = 1
  link.isStalled = false
  yield* client.expect(2)
}

/**
 * All processes die, and a copy loses its last changes with its power; who had them goes on, and dies again at once.
 */
function* lessIsNoHeir(stage: Stage): Script {
  const {bucket, source, copies} = stage.cast()
  const [copy] = copies as [number]
  const {ids, workload} = stage.sim
  const {key: tag} = workload.keys.find(({key}) => keyBucket(Buffer.from(key), 0, key.length) === bucket)!
  const own = `{${tag}}own`
  const {ownDisk, cluster} = stage.node(copy)
  yield stage.until('its images are on its disk', () => cluster.journal!.isComplete && !cluster.journal!.isBusy)
  yield stage.wait(SYNCED_MS)
  ownDisk!.lateMs = STUCK_MS
  const set = ask(stage, source, ['SET', own, 'new'])
  yield stage.until('it is acknowledged', () => set.reply !== null)
  const epoch = stage.map.epoch[bucket]!
  const restores = stage.sim.running().map(({id}) => {
    const i = ids.indexOf(id)
    return i === copy ? stage.cutPower(i) : stage.lose(i, 'kill')
  })
  ownDisk!.lateMs = 0
  for (const restore of restores) restore()
  yield stage.until(
    'it is decided who goes on',
    () => stage.map.epoch[bucket]! > epoch && stage.isMaster(bucket, source),
  )
  const restore = stage.lose(source, 'kill')
  yield stage.wait(AWAY_MS)
  restore()
  yield stage.must('it is served again', () => stage.isServedWithout(bucket, []), BACK_MS)
  const left = ask(stage, stage.nodeOf(stage.map.master[bucket]!), ['GET', own])
  yield stage.until('it answers', () => left.reply !== null)
  if (left.reply !== '$3\r\nnew\r\n') stage.sim.violated(`what was acknowledged is ${JSON.stringify(left.reply)} now`)
}

interface Retry {
  readonly state: string
  readonly hasRoom: boolean
  /** A retry reads the journal's last segment, which takes seconds on an overloaded machine. */
  readonly retryMs?: number
  /** If false, the disks of all other nodes fail too, so that none of them can take a copy. */
  readonly hasHelp?: boolean
  readonly reply: RegExp
  readonly waitMs?: number
}

const HANG_MS = 60_000
const RETRIES: readonly Retry[] = [
  {state: 'has room again', hasRoom: true, reply: /^\+OK/},
  {state: 'is still full', hasRoom: false, reply: /^-MISCONF/},
  {state: 'works slowly', hasRoom: true, retryMs: 4_000, hasHelp: false, reply: /^\+OK/, waitMs: 4_000},
  {state: 'hangs', hasRoom: false, retryMs: HANG_MS, hasHelp: false, reply: /^-MISCONF/, waitMs: 5_000},
  {state: 'hangs while other nodes copy', hasRoom: false, retryMs: HANG_MS, reply: /^(\+OK|-MOVED)/, waitMs: 3_000},
]

/** The master's disk has failed for over a second when its only replica is declared down. */
function* lastOtherDiskGoes(stage: Stage, {hasRoom, retryMs = 0, hasHelp = true, reply, waitMs = 0}: Retry): Script {
  const {bucket, source, copies, others, leader} = stage.cast()
  const {ownDisk, cluster} = stage.node(source)
  const failing = (hasHelp ? [source] : [source, leader, ...others]).map((i) => stage.node(i).ownDisk!)
  for (const disk of failing) disk.fail(1)
  ownDisk!.worksAtRetry = hasRoom
  ownDisk!.retryMs = retryMs
  yield stage.wait(DISK_GRACE_MS)
  stage.lose(copies[0]!, 'kill')
  stage.depose(copies[0]!)
  yield stage.until('the master has the only copy', () => cluster.map.copyCount(bucket) === 1)
  const set = ask(stage, source, ['SET', keyOfBucket(bucket), 'new'])
  yield stage.must('the write is answered', () => set.reply !== null, waitMs + LOG_LATE_MS)
  if (!reply.test(set.reply!)) stage.sim.violated(`the write got ${set.reply}`)
  for (const disk of failing) disk.repair()
}

export const unsynced: readonly Scenario[] = [
  scenario('masters begin to wait for a log while a transaction has a draft', awaitedInDraft, {log: 'sync'}),
  ...RETRIES.map((retry): Scenario => ({
    name: `a master that loses its replica tries its disk, which ${retry.state}`,
    options: {fsync: 'everysec', clocks: 'exact', nodes: 5},
    script: (stage) => lastOtherDiskGoes(stage, retry),
  })),
  {
    name: 'a copy that came back with less is no successor',
    options: {fsync: 'everysec', clocks: 'exact', nodes: 5},
    script: lessIsNoHeir,
  },
  {
    name: 'a new master waits for what a data log has heard of, and not synced',
    options: {log: 'sync', nodes: 5},
    script: heardNotKept,
  },
  {
    name: 'a new master shows nothing that is on no disk',
    options: {fsync: 'always', clocks: 'exact', nodes: 5},
    script: seenAndGone,
  },
]
