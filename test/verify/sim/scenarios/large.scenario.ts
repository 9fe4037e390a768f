/**
 * Large values and groups travel in parts and are applied in steps, while nodes die and buckets move. The thresholds
 * are lowered, so that some KB are large.
 */
import {keyBucket} from '../../../../src/base/crc16.ts'
import {SimClient} from '../../../../src/verify/sim/sim-client.ts'
import {lowerThresholds} from '../../../../src/verify/sim/thresholds.ts'
import {encode} from '../../../core/support.ts'
import {SERVED_MS} from './words.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Cast, Script, Stage, Step} from '../../../../src/verify/sim/stage.ts'

const FIELDS = 6_000
const VALUE = Array.from({length: 30_000}, (_, i) => i).join(',')
const HEALED_MS = 15_000

/** One bucket of the workload, which gets a large hash or string. */
class Large {
  readonly cast: Cast
  readonly bucket: number
  readonly master: number
  readonly replica: number
  /** The last write: undefined while it is under way. */
  outcome: string | undefined
  readonly #stage: Stage
  readonly #tag: string

  constructor(stage: Stage) {
    this.#stage = stage
    this.cast = stage.cast()
    this.bucket = this.cast.bucket
    this.master = this.cast.source
    this.replica = this.cast.copies[0]!
    this.#tag = this.keyIn(this.bucket)
    for (const node of stage.sim.running())
      lowerThresholds(node, {largeBytes: 2_000, partBytes: 100, longValueBytes: 2_000})
  }

  keyIn(bucket: number): string {
    let i = 0
    while (keyBucket(Buffer.from(`t${i}`), 0, `t${i}`.length) !== bucket) i++
    return `t${i}`
  }

  key(name: string): string {
    return `{${this.#tag}}${name}`
  }

  write(...requests: string[][]): void {
    const {sim} = this.#stage
    this.outcome = undefined
    const client = new SimClient(sim.schedule, sim.random.fork(), () => [this.#stage.node(this.master)])
    client.send(this.#tag, requests, (outcome) => (this.outcome = outcome))
  }

  /** One ordinary group of many records. */
  writeHash(): void {
    this.write(['HSET', this.key('hash'), ...Array.from({length: FIELDS}, (_, i) => [`field${i}`, `${i}`]).flat()])
  }

  acknowledged(): Step {
    return this.#stage.must('the write is acknowledged', () => this.outcome === 'ok', SERVED_MS)
  }

  isStaged(i = this.replica): boolean {
    return this.#stage.node(i).cluster.replica.staging.count > 0
  }

  isApplying(i = this.replica): boolean {
    return this.#stage.node(i).cluster.replica.isApplying(this.bucket)
  }

  /** Until the returned function is called, the node applies nothing in the background. */
  stall(i = this.replica): () => void {
    const {applier} = this.#stage.node(i).cluster.replica
    const work = applier.work.bind(applier)
    applier.work = () => undefined
    return () => (applier.work = work)
  }

  /** Demands that node `i` answers these requests so. */
  *expect(i: number, requests: string[][], expected: string | RegExp): Script {
    const stage = this.#stage
    let reply: string | undefined
    stage.node(i).request(requests.map(encode), (bytes) => (reply = String(bytes)))
    yield stage.must(`node ${i} answers`, () => reply !== undefined, SERVED_MS)
    const isRight = typeof expected === 'string' ? reply === expected : expected.test(reply!)
    this.demand(isRight, `${requests.at(-1)![0]} gave ${reply!.slice(0, 60)}`)
  }

  *expectHash(i: number, fields = FIELDS): Script {
    yield* this.expect(i, [['HLEN', this.key('hash')]], `:${fields}\r\n`)
  }

  *expectString(i: number): Script {
    yield* this.expect(i, [['GET', this.key('string')]], `$${VALUE.length}\r\n${VALUE}\r\n`)
  }

  demand(isSo: boolean, otherwise: string): void {
    if (!isSo) this.#stage.sim.violated(otherwise)
  }

  *failOver(): Script {
    const stage = this.#stage
    stage.lose(this.master, 'kill')
    yield stage.must('the replica takes over', () => stage.isServedBy(this.bucket, this.replica), SERVED_MS)
  }
}

function* overtaken(stage: Stage): Script {
  const large = new Large(stage)
  const {map} = stage
  const {revision} = map
  const copies = map.copies(large.bucket).join()
  const other = stage.sim.bucketsInPlay.find((one) => one !== large.bucket && map.copies(one).join() === copies)!
  large.write(['SET', large.key('string'), VALUE], ['APPEND', large.key('after'), 'x'])
  yield stage.until('parts arrive', () => large.isStaged())
  yield* large.expect(large.master, [['SET', `{${large.keyIn(other)}}small`, 'v']], '+OK\r\n')
  large.demand(large.isStaged() && large.outcome === undefined, 'another bucket waited for the large value')
  yield large.acknowledged()
  large.demand(stage.map.revision === revision, 'the cluster map has changed')
  yield* large.failOver()
  yield* large.expectString(large.replica)
  yield* large.expect(large.replica, [['GET', large.key('after')]], '$1\r\nx\r\n')
}

function* masterDiesSending(stage: Stage): Script {
  const large = new Large(stage)
  large.writeHash()
  yield stage.until('parts arrive', () => large.isStaged())
  yield* large.failOver()
  large.demand(large.outcome === 'unknown', `the write ended as ${large.outcome}`)
  large.demand(!large.isStaged(), 'the parts of the old epoch are kept')
  yield* large.expectHash(large.replica, 0)
}

/** The replica has acknowledged the hash and has applied a part of it. Returns what lets it go on. */
function* halfApply(stage: Stage, large: Large): Generator<Step, () => void, void> {
  large.writeHash()
  yield stage.until('the replica applies the group', () => large.isApplying())
  yield stage.wait(1)
  const goOn = large.stall()
  yield large.acknowledged()
  large.demand(large.isApplying(), 'the group was applied before it was acknowledged')
  return goOn
}

function* masterDiesApplying(stage: Stage): Script {
  const large = new Large(stage)
  const goOn = yield* halfApply(stage, large)
  stage.lose(large.master, 'kill')
  const isPromoted = (): boolean => stage.node(large.replica).cluster.master.masterEpoch[large.bucket] !== 0
  yield stage.must('the replica is promoted', isPromoted, SERVED_MS)
  large.demand(!large.isApplying() || !stage.isServedBy(large.bucket, large.replica), 'half a group is served')
  goOn()
  yield* large.expectHash(large.replica)
}

function* readWhileApplying(stage: Stage): Script {
  const large = new Large(stage)
  const goOn = yield* halfApply(stage, large)
  const read = [['READONLY'], ['HLEN', large.key('hash')]]
  large.write(['HDEL', large.key('hash'), `field${FIELDS - 1}`])
  yield large.acknowledged()
  yield* large.expect(large.replica, read, /^\+OK\r\n-MOVED /)
  goOn()
  yield stage.must('the group is applied', () => !large.isApplying(), SERVED_MS)
  yield* large.expect(large.replica, read, `+OK\r\n:${FIELDS - 1}\r\n`)
}

/** The replica's log gets a new snapshot in the middle of the group, and is all that survives. */
function* snapshotWhileApplying(stage: Stage): Script {
  const large = new Large(stage)
  yield* halfApply(stage, large)
  const {journal} = stage.node(large.replica).cluster
  journal!.rewrite(large.bucket, Infinity)
  yield stage.must('the snapshot is on the disk', () => journal!.isSaved(large.bucket), SERVED_MS)
  large.demand(!large.isApplying(), 'a snapshot has half a group')
  stage.lose(large.master, 'wipe')
  stage.cutPower(large.replica)()
  yield stage.must('the replica serves', () => stage.isServedBy(large.bucket, large.replica), HEALED_MS)
  yield* large.expectHash(large.replica)
}

function* powerCutWhileApplying(stage: Stage): Script {
  const large = new Large(stage)
  yield* halfApply(stage, large)
  stage.lose(large.master, 'wipe')
  stage.cutPower(large.replica)()
  yield stage.must('the replica serves', () => stage.isServedBy(large.bucket, large.replica), HEALED_MS)
  yield* large.expectHash(large.replica)
}

function* move(stage: Stage): Script {
  const large = new Large(stage)
  const target = large.cast.others[0]!
  large.write(['SET', large.key('string'), VALUE])
  yield large.acknowledged()
  stage.move(large.bucket, target)
  yield stage.until('the value arrives in parts', () => large.isStaged(target))
  large.writeHash()
  yield large.acknowledged()
  yield stage.must('the move ends', () => stage.isServedBy(large.bucket, target), SERVED_MS)
  yield* large.expectString(target)
  yield* large.expectHash(target)
}

/** COPY is a job: its records reach the listener through `endLong`. */
function* job(stage: Stage): Script {
  const large = new Large(stage)
  large.writeHash()
  yield large.acknowledged()
  large.write(['COPY', large.key('hash'), large.key('copy')])
  yield stage.until('parts arrive', () => large.isStaged())
  yield large.acknowledged()
  yield* large.failOver()
  yield* large.expect(large.replica, [['HLEN', large.key('copy')]], `:${FIELDS}\r\n`)
}

function* dataLog(stage: Stage): Script {
  const large = new Large(stage)
  const log = stage.sim.options.nodes
  const recorder = stage.node(log).cluster.recorder!
  const {gaps} = recorder
  large.writeHash()
  yield stage.until('parts arrive at the data log', () => large.isStaged(log))
  const seq = stage.node(large.master).engine.effects.seq[large.bucket]!
  yield large.acknowledged()
  large.demand(recorder.positions.seq[large.bucket]! >= seq, 'the data log lacks an acknowledged group')
  large.demand(recorder.gaps === gaps, 'the data log needed a new snapshot')
}

export const promotion: Scenario = {
  name: 'the master dies while its replica applies a group',
  script: masterDiesApplying,
}

export const large: readonly Scenario[] = [
  {name: 'other buckets overtake a large value', options: {buckets: 60}, script: overtaken},
  {name: 'the master dies while it sends a group', script: masterDiesSending},
  promotion,
  {name: 'a replica that applies a group queues later records and redirects reads', script: readWhileApplying},
  {name: 'a snapshot waits for the end of a group', options: {fsync: 'everysec'}, script: snapshotWhileApplying},
  {name: 'a replica loses power while it applies a group', options: {fsync: 'always'}, script: powerCutWhileApplying},
  {name: 'a bucket with a large value moves while it gets a large group', options: {fsync: 'everysec'}, script: move},
  {name: 'the group of a job survives a failover', script: job},
  {name: 'a synchronous data log gets a group in parts', options: {log: 'sync'}, script: dataLog},
]
