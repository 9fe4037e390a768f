/**
 * A link breaks under the copy of a heavy bucket, while clients write to it: the bytes on the wire show whether the
 * copy goes on or begins again.
 */
import {keyBucket} from '../../../../src/base/crc16.ts'
import {MESSAGE_SERVING} from '../../../../src/core/cluster/peer/message.ts'
import {SimClient} from '../../../../src/verify/sim/sim-client.ts'
import {HANDOFF_STEPS} from './handoff.scenario.ts'
import {SERVED_MS, VERBS} from './words.ts'
import {COPY_WAIT_MS_MIN} from '../../../../src/core/cluster/planner/awaited-copies.ts'
import type {Loss} from '../../../../src/verify/sim/faults/outages.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {Cast, Script, Stage, Step} from '../../../../src/verify/sim/stage.ts'

const KEYS = 400
const VALUE_BYTES = 4_000
const BYTES = KEYS * VALUE_BYTES
/** Too short for a node to be declared down, and long enough. */
const SHORT_MS = 400
const LONG_MS = 2_500

/** One bucket of the workload, made heavy. */
class Heavy {
  readonly cast: Cast
  readonly #stage: Stage
  readonly #tag: string

  constructor(stage: Stage) {
    this.#stage = stage
    this.cast = stage.cast()
    const isIn = (key: string): boolean => keyBucket(Buffer.from(key), 0, key.length) === this.cast.bucket
    this.#tag = stage.sim.workload.keys.find(({key}) => isIn(key))!.key
  }

  *fill(): Script {
    const stage = this.#stage
    for (const {cluster} of stage.sim.running()) cluster.master.weigher.heavyBytesMin = BYTES / 2
    yield this.#write(Array.from({length: KEYS}, (_, i) => ['SET', this.#key(i), 'v'.repeat(VALUE_BYTES)]))
    yield stage.must('the bucket is heavy', () => stage.map.weights.has(this.cast.bucket), SERVED_MS)
  }

  /** Of keys that were copied and of keys that were not. */
  change(): Step {
    return this.#write(
      Array.from({length: 20}, (_, i) => (i % 2 ? ['DEL', this.#key(i)] : ['SET', this.#key(i), 'changed'])),
    )
  }

  /** Waits until node `i` is in sync; it may be sent so much of the bucket until then. */
  *arrive(i: number, share: number): Script {
    const stage = this.#stage
    const {links} = stage.node(i).cluster
    const before = links.receivedBytes
    yield stage.must('it is in sync', () => stage.map.isInSync(this.cast.bucket, stage.slot(i)), SERVED_MS)
    const bytes = links.receivedBytes - before
    if (bytes > share * BYTES) stage.sim.violated(`${bytes} bytes were sent after the break, of a bucket of ${BYTES}`)
  }

  #key(i: number): string {
    return `{${this.#tag}}heavy:${i}`
  }

  #write(requests: readonly string[][]): Step {
    const {sim} = this.#stage
    let isAnswered = false
    new SimClient(sim.schedule, sim.random.fork(), () => [this.#stage.node(this.cast.source)]).send(
      this.#tag,
      requests,
      (outcome) => {
        isAnswered = outcome === 'ok'
      },
    )
    return this.#stage.must('writes are acknowledged', () => isAnswered, SERVED_MS)
  }
}

function cutPair({sim}: Stage, a: number, b: number): () => void {
  sim.network.cut(sim.ids[a]!, sim.ids[b]!)
  sim.network.cut(sim.ids[b]!, sim.ids[a]!)
  return () => sim.network.heal()
}

function* breakMove(stage: Stage, isPair: boolean, ms: number): Script {
  const heavy = new Heavy(stage)
  const {bucket, source, others} = heavy.cast
  const target = others[0]!
  yield* heavy.fill()
  stage.move(bucket, target)
  yield stage.until('most is copied', () => stage.keyCount(target, bucket) > 0.6 * stage.keyCount(source, bucket))
  const restore = isPair ? cutPair(stage, source, target) : stage.lose(target, 'cut')
  yield stage.wait(ms)
  yield heavy.change()
  restore()
  yield stage.until('it is up', () => stage.member(target)?.isDown === false)
  yield* heavy.arrive(target, 0.6)
  yield stage.must('the move ends', () => stage.isServedBy(bucket, target), SERVED_MS)
}

function* breakReplica(stage: Stage, isPair: boolean): Script {
  const heavy = new Heavy(stage)
  const {bucket, source, copies} = heavy.cast
  const replica = copies[0]!
  yield* heavy.fill()
  const restore = isPair ? cutPair(stage, source, replica) : stage.lose(replica, 'cut')
  yield stage.until('it is out of sync', () => !stage.map.isInSync(bucket, stage.slot(replica)))
  yield heavy.change()
  restore()
  yield* heavy.arrive(replica, 0.2)
  stage.lose(source, 'kill')
  yield stage.must('it takes over', () => stage.isServedBy(bucket, replica), SERVED_MS)
}

function* loseReplica(stage: Stage, loss: Loss): Script {
  const heavy = new Heavy(stage)
  const {bucket, copies} = heavy.cast
  yield* heavy.fill()
  stage.lose(copies[0]!, loss)
  yield stage.until('it is out of sync', () => stage.map.copyCount(bucket) === 1)
  yield heavy.change()
  yield stage.must('another node has a copy', () => stage.map.copyCount(bucket) === 2, COPY_WAIT_MS_MIN + SERVED_MS)
}

/** The target holds up replies from the moment at which its snapshot is acknowledged, before the map has it in sync. */
function* breakAtEnd(stage: Stage, isPair: boolean): Script {
  const heavy = new Heavy(stage)
  const {bucket, source, others} = heavy.cast
  const target = others[0]!
  yield* heavy.fill()
  stage.move(bucket, target)
  const name = 'its image is there, not in sync'
  yield stage.until(name, () => HANDOFF_STEPS[name](stage, {bucket, source, target}))
  // The acknowledgement still arrives; a message that is sent before it does not reach the target.
  stage.sim.network.cut(stage.sim.ids[source]!, stage.sim.ids[target]!)
  stage.node(source).cluster.links.ofMember(stage.slot(target))!.append(MESSAGE_SERVING, Buffer.alloc(0))
  yield stage.wait(10)
  if (!isPair) stage.lose(target, 'cut')
  yield stage.wait(LONG_MS)
  yield heavy.change()
}

const whom = (isPair: boolean): string => (isPair ? 'its master' : 'all')

export const heavy: readonly Scenario[] = [
  ...[true, false].flatMap((isPair): Scenario[] => [
    ...[SHORT_MS, LONG_MS].map((ms) => ({
      name: `the target of a heavy bucket is cut off from ${whom(isPair)} for ${ms} ms, and its copy goes on`,
      script: (stage: Stage) => breakMove(stage, isPair, ms),
    })),
    {
      name: `the replica of a heavy bucket is cut off from ${whom(isPair)}, and gets only what it missed`,
      options: {fsync: isPair ? 'no' : 'always'},
      script: (stage) => breakReplica(stage, isPair),
    },
    {
      name: `the target of a heavy bucket is cut off from ${whom(isPair)} when it begins to count, and writes go on`,
      script: (stage) => breakAtEnd(stage, isPair),
    },
  ]),
  ...(['kill', 'pause'] as const).map((loss) => ({
    name: `the replica of a heavy bucket ${VERBS[loss]}, and is not waited for long`,
    script: (stage: Stage) => loseReplica(stage, loss),
  })),
]
