/**
 * A backup and a restore, each with the loss of a master in the middle. The operator here sends what `kv backup` and
 * `kv restore` send. The restore replaces all data of the cluster, so the simulation's last reads check it against the
 * whole history.
 */
import {formatBuckets, parseBuckets} from '../../../../src/base/bucket-ranges.ts'
import {BucketDigest} from '../../../../src/core/storage/keyspace/bucket-digest.ts'
import {BucketSnapshot} from '../../../../src/core/storage/keyspace/bucket-snapshot.ts'
import {Session} from '../../../../src/core/execution/session/session.ts'
import {BucketStore} from '../../../../src/datalog/rebuild/bucket-store.ts'
import {RecordCursor, RecordWriter} from '../../../../src/record/codec.ts'
import {keyOfBucket} from '../../../../src/protocol/migration.ts'
import {isError, replyText, type Reply} from '../../../../src/client/protocol/reply.ts'
import {ReplyDecoder} from '../../../../src/client/protocol/decoder.ts'
import {encode, type Argument} from '../../../core/support.ts'
import {SERVED_MS, VERBS} from './words.ts'
import type {Keyspace} from '../../../../src/core/storage/keyspace/keyspace.ts'
import type {PageHead, Released} from '../../../../src/protocol/backup.ts'
import type {Loss} from '../../../../src/verify/sim/faults/outages.ts'
import type {Scenario} from '../../../../src/verify/sim/scenario.ts'
import type {SimNode} from '../../../../src/verify/sim/sim-node.ts'
import type {Script, Stage, Step} from '../../../../src/verify/sim/stage.ts'

type Steps<Result> = Generator<Step, Result, void>

const REPLY_MS = 1_000
const TRIES = 100
const RECORDS_PER_REQUEST = 8

function digestOf(keyspace: Keyspace, bucket: number): string {
  const digest = new BucketDigest(keyspace, bucket)
  digest.step(Infinity)
  return digest.text
}

export class Operator {
  readonly store = new BucketStore()
  readonly #stage: Stage
  readonly #sessions = new Map<SimNode, Session>()
  /** By bucket, the node from which the backup reads it. */
  readonly #sources = new Map<number, SimNode>()
  #revision = 0

  constructor(stage: Stage) {
    this.#stage = stage
  }

  /** Any node while the map still names one that was wiped. */
  masterOf(bucket: number): SimNode {
    return this.#stage.node(Math.max(0, this.#stage.nodeOf(this.#stage.map.master[bucket]!)))
  }

  /**
   * Undefined: there was no reply in time, and the connection is given up. `meanwhile` runs while the request is on its
   * way.
   */
  *send(node: SimNode, args: Argument[], meanwhile = (): unknown => undefined): Steps<Reply | undefined> {
    const stage = this.#stage
    const session =
      this.#sessions.get(node) ?? new Session(1e9 + stage.sim.schedule.events, 'operator', 'here', 0, true)
    this.#sessions.set(node, session)
    const answers: (Buffer | null)[] = []
    const endMs = stage.now + REPLY_MS
    const cut = node.request([encode(args)], (bytes) => answers.push(bytes), session)
    meanwhile()
    yield stage.until(`${String(args[0])} is over`, () => answers.length > 0 || stage.now >= endMs)
    if (answers[0]) return parse(answers[0])
    cut(() => undefined)
    this.#sessions.delete(node)
    for (const [bucket, source] of this.#sources) if (source === node) this.#sources.delete(bucket)
    return undefined
  }

  /** Repeats the request until it succeeds. */
  *insist(node: () => SimNode, args: Argument[], meanwhile?: () => unknown): Steps<string> {
    for (let i = 0; i < TRIES; i++) {
      const reply = yield* this.send(node(), args, i === 0 ? meanwhile : undefined)
      if (reply !== undefined && !isError(reply)) return replyText(reply)!
      yield this.#stage.wait(100)
    }
    throw new Error(`${args.slice(0, 4).join(' ')} never succeeded`)
  }

  *follow(): Steps<void> {
    const open = this.#stage.sim.bucketsInPlay.filter((bucket) => !this.#sources.has(bucket))
    for (const [node, buckets] of Map.groupBy(open, (bucket) => this.masterOf(bucket))) {
      const reply = yield* this.send(node, ['KVBACKUP', 'FOLLOW', formatBuckets(buckets.sort((a, b) => a - b))])
      if (Buffer.isBuffer(reply))
        for (const bucket of parseBuckets(reply.toString()) ?? []) this.#sources.set(bucket, node)
    }
  }

  /** True if the store has all buckets as they are now. */
  *read(...step: string[]): Steps<boolean> {
    let isCurrent = true
    for (const node of new Set(this.#sources.values())) {
      const reply = yield* this.send(node, ['KVBACKUP', ...step])
      const [head, ...pieces] = Array.isArray(reply) ? (reply as Buffer[]) : []
      const page = JSON.parse(head?.toString() ?? '{"dropped":""}') as PageHead
      const cursor = new RecordCursor()
      for (const piece of pieces) for (cursor.open(piece, 0, piece.length); cursor.next();) this.store.apply(cursor)
      for (const bucket of parseBuckets(page.dropped) ?? []) this.#sources.delete(bucket)
      isCurrent &&= page.isCurrent
    }
    return isCurrent && this.#sources.size === this.#stage.sim.bucketsInPlay.length
  }

  /**
   * Goes on until the masters confirm a cut. The store must then equal what they had while all of them held their
   * writes.
   */
  *finishBackup(): Steps<void> {
    const {sim} = this.#stage
    for (let i = 0; i < TRIES; i++) {
      yield this.#stage.wait(100)
      yield* this.follow()
      if (!(yield* this.read('READ'))) continue
      yield* this.read('HOLD', '500')
      let isCut = yield* this.read('READ')
      for (let reads = 0; !isCut && reads < TRIES; reads++) {
        yield this.#stage.wait(1)
        isCut = yield* this.read('READ')
      }
      const wrong = [...this.#sources].filter(
        ([bucket, {engine}]) => digestOf(engine.keyspace, bucket) !== digestOf(this.store.effects.keyspace, bucket),
      )
      for (const node of new Set(this.#sources.values())) {
        const reply = yield* this.send(node, ['KVBACKUP', 'RELEASE'])
        isCut &&= Buffer.isBuffer(reply) && (JSON.parse(reply.toString()) as Released).isCut
      }
      if (isCut && wrong.length > 0) sim.violated(`the backup differs from the master in bucket ${wrong[0]![0]}`)
      if (isCut) return
    }
    sim.violated('the backup never ends')
  }

  /** A new step of the restore. */
  *fence(token: string): Steps<void> {
    const restore = {token, revision: 0, source: 'a', name: 'a', into: null, startedAt: 0, isWriting: true}
    this.#revision = Number(yield* this.#agree('SET', JSON.stringify(restore)))
  }

  *finishRestore(): Steps<void> {
    yield* this.#agree('FINISH', 'f'.repeat(16))
  }

  fill(bucket: number, step: Argument[], meanwhile?: () => unknown): Steps<string> {
    return this.insist(() => this.masterOf(bucket), ['KVFILL', keyOfBucket(bucket), this.#revision, ...step], meanwhile)
  }

  #agree(step: string, argument: string): Steps<string> {
    const stage = this.#stage
    return this.insist(() => stage.node(Math.max(0, stage.leader)), ['KVRESTORE', step, this.#revision, argument])
  }
}

function parse(bytes: Buffer): Reply {
  const replies: Reply[] = []
  new ReplyDecoder({onReply: (reply) => replies.push(reply), onPush: () => undefined}).write(bytes)
  return replies[0]!
}

function* backUpAndRestore(stage: Stage, loss: Loss): Script {
  const {sim} = stage
  const operator = new Operator(stage)
  const {bucket, source} = stage.cast()
  yield* operator.follow()
  yield* operator.read('READ')
  const comeBack = stage.lose(source, loss)
  yield stage.must('another node serves', () => stage.isServedWithout(bucket, [source]), SERVED_MS)
  yield* operator.finishBackup()
  comeBack()
  yield stage.until(
    'the cluster has healed',
    () => sim.schedule.events % 100 === 0 && stage.unsettled() === null,
    30_000,
  )

  let isIdle = false
  sim.workload.stop(() => (isIdle = true))
  yield stage.until('the clients have stopped', () => isIdle)
  yield* operator.finishBackup()
  yield* operator.fence('1'.repeat(16))
  for (const one of sim.bucketsInPlay) yield* operator.fill(one, ['CLEAR'])
  yield* operator.fence('2'.repeat(16))
  yield* loadAll(stage, operator, bucket, loss)

  const refusal = yield* operator.send(operator.masterOf(bucket), ['GET', keyOfBucket(bucket)])
  if (refusal === undefined || !isError(refusal) || !refusal.text.startsWith('TRYAGAIN A restore'))
    sim.violated('the new master has no fence')
  for (const one of sim.bucketsInPlay) {
    if ((yield* operator.fill(one, ['DIGEST'])) !== digestOf(operator.store.effects.keyspace, one))
      sim.violated(`bucket ${one} differs from the backup`)
  }
  yield* operator.finishRestore()
}

/** The master of `victim` is lost while the second request of that bucket is on its way. */
function* loadAll(stage: Stage, operator: Operator, victim: number, loss: Loss): Script {
  const lose = (): unknown => stage.lose(stage.nodeOf(stage.map.master[victim]!), loss)
  for (const bucket of stage.sim.bucketsInPlay) {
    const writer = new RecordWriter()
    const snapshot = new BucketSnapshot(operator.store.effects, bucket, writer, false)
    let requests = 0
    for (let isDone = false; !isDone;) {
      isDone = snapshot.step(RECORDS_PER_REQUEST) > 0
      if (writer.pendingBytes === 0) continue
      const isFatal = bucket === victim && ++requests === 2
      yield* operator.fill(bucket, ['LOAD', Buffer.from(writer.frame())], isFatal ? lose : undefined)
    }
    if (bucket === victim && requests < 3) stage.sim.violated('void: the bucket was loaded before its master was lost')
  }
}

export const backup: readonly Scenario[] = (['kill', 'wipe', 'pause', 'cut'] as const).map((loss) => ({
  name: `a master ${VERBS[loss]} during a backup, and one during its restore`,
  script: (stage) => backUpAndRestore(stage, loss),
}))
