/**
 * A master's half of a search. It sees its buckets as they were at one moment, and its reply is as safe as a GET's:
 *
 *   - The reply waits at the gate for every bucket in which an indexed key had an unacknowledged change. The returned
 *     keys alone would not do: a DEL that hides a key may be lost with its master.
 *   - If the node loses such a bucket, or any bucket before a lease has proven that moment, the search begins again.
 */
import {parseBuckets} from '../../../base/bucket-ranges.ts'
import {NO_TAG} from '../../../base/database-tag.ts'
import {SearchError, excerpt} from '../../../search/arguments.ts'
import {IndexView} from '../../../search/index/index-view.ts'
import {FrozenKeys, QuerySpoiled} from '../../storage/search/frozen-keys.ts'
import {milliseconds, type Part, type Task} from '../../../search/tasks/task.ts'
import type {Meter, Work} from '../../../json/meter.ts'
import type {CommandPort} from '../../execution/context.ts'
import type {JobContext, Steps} from '../../execution/running/generator-job.ts'
import type {Coverage} from '../../execution/search/shares.ts'
import type {Upkeep} from '../../storage/search/upkeep.ts'

/** A request does this much of a first scan itself, and then leaves the rest to the background. */
const BUILD_HELP_COST = 20_000
/** Just under the 5 s after which redis-py and others give up, so that the client learns why it has no result. */
const BUILD_WAIT_MS = 4_000
const STEP_COST_MAX = 10_000
const STEP_COST = 200

/** One attempt at a request that reads an index. */
export interface Reading {
  readonly engine: CommandPort
  readonly job: JobContext
  readonly meter: Meter
  readonly upkeep: Upkeep
  readonly task: Task
  /** False in a transaction or script. */
  readonly mayWait: boolean
}

/** A bucket in a hold is left for later, because its changes may be undone. */
export function coverageOf({search, parking, roles, databases}: CommandPort, {keys}: Upkeep, ranges: string): Coverage {
  const isMoving = databases.spread?.phase === 'moving' && databases.convertingTag === keys.owner
  const isFenced = (bucket: number): boolean =>
    isMoving || (keys.owner !== NO_TAG && roles.isDatabaseFenced(bucket, keys.owner))
  const suspects =
    roles.isFollowing || isMoving ? (parseBuckets(ranges) ?? []) : parking.holders.flatMap(({buckets}) => [...buckets])
  return search.shares.coverage(
    ranges,
    suspects.filter((bucket) => parking.isHeldByOther(bucket) || isFenced(bucket)),
  )
}

/**
 * Collects this node's part of the buckets. `write` gets it with the buckets that are left, and writes the reply. The
 * job must end right after. Throws a SearchError or QuerySpoiled.
 */
export function* readHere(
  reading: Reading,
  ranges: string,
  write: (part: Part, left: readonly number[]) => Work,
): Steps {
  const {engine, meter, upkeep, task} = reading
  if (!upkeep.isBuilt) yield* awaitBuild(reading)
  yield* catchUp(upkeep)
  const {mask, left} = coverageOf(engine, upkeep, ranges)
  const keys = new FrozenKeys(upkeep.keys, mask, engine.effects.time, meter)
  const view = new IndexView(upkeep.index, keys, meter)
  const guard = new Guard(reading, mask)
  upkeep.queries.add(keys)
  engine.search.lossListeners.add(guard.onLoss)
  try {
    yield* guard.run(write(yield* guard.run(withTimeout(reading, task.collect(view))), left))
  } finally {
    engine.search.lossListeners.delete(guard.onLoss)
    upkeep.queries.delete(keys)
    view.close()
  }
  deleteExpired(reading, keys.expiredKeys)
  guard.gateReply()
}

/** The timeout counts the request's own work, so a busy node does not make a cheap query fail. */
export function* withTimeout<Result>(
  {engine, task}: Pick<Reading, 'engine' | 'task'>,
  work: Work<Result>,
): Work<Result> {
  const ms = task.timeoutMs ?? engine.search.timeoutMs
  for (let left = ms || Infinity; left > 0;) {
    const step = work.next()
    if (step.done === true) return step.value
    left -= milliseconds(step.value)
    yield step.value
  }
  throw new SearchError(
    `Timeout limit was reached (${ms} ms): narrow the query, or raise TIMEOUT or the setting search-timeout`,
  )
}

/**
 * Waits for the build for as long as a client would, because LangGraph takes an error for an empty result. FT.INFO
 * waits too, unless the index is new: LangChain numbers its keys by the count of documents, and would overwrite some.
 */
function* awaitBuild({engine, job, upkeep, task, mayWait}: Reading): Steps {
  const until = engine.now + BUILD_WAIT_MS
  const isBuilding = (): boolean => !upkeep.isBuilt && !upkeep.isDropped && !upkeep.lacksRoom
  for (let helped = 0, cost; helped < BUILD_HELP_COST && isBuilding(); helped += cost) yield (cost = upkeep.step())
  if (task.takesUnbuilt && upkeep.isNew) return
  if (mayWait) yield* job.waitWhile(() => isBuilding() && engine.now < until)
  if (upkeep.isBuilt || upkeep.isDropped || (task.takesUnbuilt && upkeep.lacksRoom)) return
  const name = excerpt(upkeep.stored.name)
  if (upkeep.lacksRoom)
    throw new SearchError(
      `OOM The index ${name} does not fit: raise maxmemory, or remove it with FT.DROPINDEX, without DD`,
    )
  throw new SearchError(`TRYAGAIN The index ${name} is being built, and is ${Math.floor(100 * upkeep.progress)} % done`)
}

/**
 * Indexes the queued keys. A step also does those that writers have added since the last one, or it might never end.
 */
function* catchUp(upkeep: Upkeep): Steps {
  for (let queued = upkeep.queuedCount, cost = 0; ;) {
    if (upkeep.isDropped) throw new QuerySpoiled()
    if (upkeep.isCurrent) upkeep.noteExpiredFields()
    if (upkeep.isCurrent) return
    cost += upkeep.step()
    if (upkeep.isCurrent || cost < (upkeep.queuedCount < queued ? STEP_COST : STEP_COST_MAX)) continue
    queued = upkeep.queuedCount
    yield cost
    cost = 0
  }
}

/**
 * Deletes the expired keys that the search has found, as GET does, so that a later master with a slower clock does not
 * bring them back.
 */
function deleteExpired(
  {engine: {effects, keyspace, roles, now}, upkeep: {keys}}: Reading,
  names: ReadonlySet<string>,
): void {
  for (const name of names) {
    const node = keys.find(name)
    if (node !== 0 && keyspace.isExpired(node, now) && roles.mayChange(keys.bucket, node))
      effects.expire(keys.bucket, node)
  }
}

/** Watches over the buckets that a search has read, until its reply is at the gate. */
class Guard {
  readonly #reading: Reading
  readonly #mask: Uint8Array
  readonly #unacknowledged: ReadonlySet<number>
  /** Monotonic ms. */
  readonly #began: number
  #isProven = false
  #isSpoiled = false

  constructor(reading: Reading, mask: Uint8Array) {
    this.#reading = reading
    this.#mask = mask
    this.#unacknowledged = new Set(this.#changedBuckets())
    this.#began = reading.engine.cluster?.now ?? 0
  }

  readonly onLoss = (bucket: number): void => {
    if (this.#mask[bucket] === 0) return
    this.#isSpoiled ||= !this.#isProven || this.#unacknowledged.has(bucket) || this.#reading.task.isWrite === true
  };

  *run<Result>(work: Work<Result>): Work<Result> {
    const {cluster, gate} = this.#reading.engine
    for (;;) {
      if (this.#isSpoiled || this.#reading.upkeep.isDropped) throw new QuerySpoiled()
      this.#isProven ||= cluster !== null && cluster.now > this.#began && cluster.now < gate!.leaseUntil
      const step = work.next()
      if (step.done === true) return step.value
      yield step.value
    }
  }

  /** A hold gates its own buckets when it ends. */
  gateReply(): void {
    const {gate, effects, search} = this.#reading.engine
    if (gate === null || effects.uncommitted !== null || search.isUngated) return
    gate.touchLease()
    for (const bucket of this.#changedBuckets()) gate.touch(bucket, false)
  }

  /** Returns the changed buckets in the query's mask, and forgets buckets whose changes are all acknowledged. */
  #changedBuckets(): number[] {
    const {gate, effects, parking, roles, search} = this.#reading.engine
    const {changedBuckets} = search.indexes
    const buckets: number[] = []
    for (const bucket of changedBuckets) {
      const isOpen = effects.isTentative || effects.isBusy(bucket) || parking.holderOf(bucket) !== undefined
      if (!isOpen && (gate?.isAcknowledged(bucket) ?? true)) changedBuckets.delete(bucket)
      else if (this.#mask[bucket] === 1 && roles.isServing(bucket)) buckets.push(bucket)
    }
    return buckets
  }
}
