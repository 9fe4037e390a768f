/**
 * The clients' workload on a simulated or real cluster. Each client has one operation in flight and never repeats one.
 * One generator draws the next client, key and operation, so with virtual time one seed decides everything. The history
 * streams to a sink (checker/history.ts), and none of it is kept here.
 */
import {bucketOf} from './databases.ts'
import {ALL_KINDS, HANDED_ON, LATER_KINDS} from './kinds.ts'
import {Operations} from './operations.ts'
import {Recorder} from './recorder.ts'
import {Values} from './values.ts'
import type {Prng} from '../../base/prng.ts'
import type {HistorySink} from '../checker/history.ts'
import type {Kind, WorkKey} from './kinds.ts'
import type {LongWork} from './operations.ts'
import type {Actor, Ended} from './sender.ts'
import type {Clock, WorkClient} from './types.ts'

/** With a skewed choice, half of each kind's operations go to this many keys, so that clients contend for them. */
const HOT_KEYS = 8
/** Cells have more hot keys, because checking them takes a search, which many concurrent operations make too slow. */
const HOT_CELLS = 64
/** With `isSteady`, the most delay that a client makes up for. */
const BEHIND_MS_MAX = 1_000
/** Operations that load keys at the same time. */
const LOADERS = 32

export interface WorkloadShape {
  /** Keys of each kind; a kind that is not named has none. */
  readonly keys: Readonly<Partial<Record<Kind, number>>>
  /** The prefix of every key. */
  readonly prefix?: string
  /** Returns the buckets that hold the keys, if their names do not determine that. */
  readonly buckets?: ((keys: readonly string[]) => readonly number[]) | undefined
  /** Ms between a client's operations. */
  readonly pace: number
  /** Clients keep to the pace however long replies take, as far as one operation at a time allows. */
  readonly isSteady?: boolean
  /** The number of extra keys in the bucket of each key. */
  readonly ballast?: number
  readonly long?: LongWork | undefined
  /** The size of values. With 0, they are as short as possible. */
  readonly valueBytes?: number
  /**
   * The most that a node's clock and the tester's may disagree on when a key expires. Called for each write with a TTL.
   */
  readonly ttlSlackMs: () => number
  /**
   * With `even`, all keys are equally likely. With `skewed`, all kinds are, and half of a kind's operations go to a few
   * keys.
   */
  readonly choice: 'even' | 'skewed'
  /** No operation begins while this returns true, for example because the checker is behind. */
  readonly mustWait?: () => boolean
}

export interface WorkloadCounts {
  ok: number
  failed: number
  unknown: number
  reads: number
}

export type {WorkKey} from './kinds.ts'

/** One client's work on one key. */
type Work = (actor: Actor, key: WorkKey, then: () => void) => void

export class Workload {
  readonly counts: WorkloadCounts = {ok: 0, failed: 0, unknown: 0, reads: 0}
  readonly keys: readonly WorkKey[]
  /** The buckets of all keys. */
  readonly buckets: readonly number[]
  /** Ms between a client's operations. */
  readonly pace: number
  readonly #clock: Clock
  readonly #random: Prng
  readonly #shape: WorkloadShape
  readonly #makeClient: () => WorkClient
  readonly #recorder: Recorder
  readonly #operations: Operations
  readonly #onEnd: (ended: Ended) => void
  readonly #byKind: readonly (readonly WorkKey[])[]
  /** The kinds that have had an acknowledged write. */
  readonly #written = new Set<Kind>()
  #clients = 0
  #isStopped = false
  /** The number of operations in flight. `#onIdle` waits for the last of them. */
  #underWay = 0
  #onIdle: (() => void) | null = null

  /** `onEnd` is called for every operation that ends. */
  constructor(
    clock: Clock,
    random: Prng,
    makeClient: () => WorkClient,
    sink: HistorySink,
    shape: WorkloadShape,
    onEnd: (ended: Ended) => void = () => undefined,
  ) {
    const {keys, prefix = '', ballast = 0, valueBytes = 0, ttlSlackMs, long} = shape
    this.#clock = clock
    this.#random = random
    this.#shape = shape
    this.#makeClient = makeClient
    this.#onEnd = onEnd
    this.pace = shape.pace
    this.#byKind = ALL_KINDS.map((kind) =>
      Array.from({length: keys[kind] ?? 0}, (_, i) => ({kind, key: `${prefix}${kind}:${i}`})),
    ).filter(({length}) => length > 0)
    this.keys = this.#byKind.flat()
    // A pair's two keys have the workload's key as their hash tag, so they are in its bucket.
    this.buckets = shape.buckets?.(this.keys.map(({key}) => key)) ?? [
      ...new Set(this.keys.map(({key}) => bucketOf(key))),
    ]
    this.#recorder = new Recorder(clock, sink)
    const values = new Values(valueBytes, long?.large)
    this.#operations = new Operations(clock, random, this.#recorder, values, {ballast, ttlSlackMs, long}, (ended) =>
      this.#ended(ended),
    )
  }

  /** The buckets of the hot keys. */
  get hotBuckets(): readonly number[] {
    const hot = this.#byKind.flatMap((keys) => keys.slice(0, hotCount(keys)))
    return [...new Set(hot.map(({key}) => bucketOf(key)))]
  }

  /**
   * The keys that may exist on the servers. A queue's actual keys change during the run. A kind that older servers lack
   * is left out until a write of it has succeeded.
   */
  get stored(): readonly WorkKey[] {
    const all = this.#operations.stored(this.keys)
    return all.filter(({kind}) => !LATER_KINDS.has(kind) || this.#written.has(kind))
  }

  /** The history is complete this many ms after the last operation. */
  get expiryNotedMs(): number {
    return this.#operations.expiryNotedMs
  }

  /** Writes the ballast, and starts the clients. */
  start(clients: number): void {
    const {ballast = 0} = this.#shape
    const loader = this.#makeClient()
    for (const {key} of ballast > 0 ? this.keys : []) {
      const requests = Array.from({length: ballast}, (_, i) => ['SET', `{${key}}${i}`, 'ballast'])
      loader.send(key, requests, () => undefined)
    }
    for (let i = 0; i < clients; i++) this.#next(this.#newActor())
  }

  /** No operation begins any more. `onIdle` is called when the last one has ended. */
  stop(onIdle: () => void = () => undefined): void {
    this.#isStopped = true
    this.#onIdle = onIdle
    this.#lookIdle()
  }

  /** Writes each of these keys once; calls `done` when all were tried. */
  load(keys: readonly WorkKey[], done: () => void): void {
    const write: Work = (actor, {kind, key}, then) => this.#operations.write(actor, kind, key, then)
    each(this.#newActors(Math.min(LOADERS, keys.length)), keys, write, done)
  }

  /** Reads every key once, one after the other; calls `done` with those that could not be read. */
  readAll(done: (unread: readonly string[]) => void): void {
    const unread: string[] = []
    const keys = this.stored
    let left = keys.length
    if (left === 0) done(unread)
    const actor = this.#newActor()
    for (const {kind, key} of keys) {
      this.#operations.read(actor, kind, key, (isOk) => {
        if (!isOk) unread.push(key)
        if (--left === 0) done(unread)
      })
    }
  }

  /**
   * Reads each key once, several at a time, and calls `done` with those that could not be read. If `client` is given,
   * it does all the reads, one after another.
   */
  readKeys(keys: readonly WorkKey[], done: (unread: readonly WorkKey[]) => void, client?: WorkClient): void {
    const unread: WorkKey[] = []
    const read: Work = (actor, one, then) =>
      this.#operations.read(actor, one.kind, one.key, (isOk) => {
        if (!isOk) unread.push(one)
        then()
      })
    const actors = client ? [{id: this.#clients++, client}] : this.#newActors(Math.min(LOADERS, keys.length))
    each(actors, keys, read, () => done(unread))
  }

  /** Ends the history. Close all clients first, so that no operation is in flight. */
  close(): void {
    this.#isStopped = true
    this.#operations.close()
    this.#recorder.close()
  }

  /** Passes the floor to the sink, so that it can judge the operations that have ended. */
  advance(): void {
    this.#recorder.advance()
  }

  #newActors(count: number): Actor[] {
    return Array.from({length: count}, () => this.#newActor())
  }

  #newActor(): Actor {
    // Each client has its own routes, so some still ask the old master while others already ask the new one.
    return {id: this.#clients++, client: this.#makeClient()}
  }

  /** Schedules a client's next operation. `dueMs` is when its previous one was due to begin. */
  #next(actor: Actor, dueMs = this.#clock.now()): void {
    if (this.#isStopped) return
    const pauseMs = this.pace * (0.2 + 1.6 * this.#unit())
    const now = this.#clock.now()
    // A client that has fallen far behind makes up for only part of it.
    const nextMs = this.#shape.isSteady ? Math.max(dueMs + pauseMs, now - BEHIND_MS_MAX) : now + pauseMs
    this.#clock.after(this.#shape.isSteady ? Math.max(0, nextMs - now) : pauseMs, () => {
      if (this.#isStopped) return
      if (this.#shape.mustWait?.()) return this.#next(actor, nextMs)
      const {kind, key} = this.#choose()
      this.#underWay++
      const then = (): void => {
        this.#underWay--
        this.#lookIdle()
        this.#next(actor, nextMs)
      }
      if (this.#random.below(HANDED_ON.has(kind) ? 8 : 2) === 0) this.#operations.read(actor, kind, key, then)
      else this.#operations.write(actor, kind, key, then)
    })
  }

  #choose(): WorkKey {
    if (this.#shape.choice === 'even') return this.keys[this.#random.below(this.keys.length)]!
    const keys = this.#byKind[this.#random.below(this.#byKind.length)]!
    const isHot = this.#random.below(2) === 0
    return keys[this.#random.below(isHot ? Math.min(hotCount(keys), keys.length) : keys.length)]!
  }

  #lookIdle(): void {
    if (!this.#isStopped || this.#underWay > 0 || !this.#onIdle) return
    const onIdle = this.#onIdle
    this.#onIdle = null
    onIdle()
  }

  #ended(ended: Ended): void {
    this.counts[ended.outcome]++
    // Only a write proves that the cluster supports a kind. During an upgrade, new nodes answer reads of kinds that old
    // ones lack, but no node accepts a write. A blocking request may count as ok without a reply.
    if (ended.outcome === 'ok' && !ended.isRead && !ended.isWait) this.#written.add(ended.kind)
    if (ended.outcome === 'ok' && ended.isRead) this.counts.reads++
    this.#onEnd(ended)
  }

  #unit(): number {
    return this.#random.next32() / 2 ** 32
  }
}

function hotCount([first]: readonly WorkKey[]): number {
  return first?.kind === 'cell' ? HOT_CELLS : HOT_KEYS
}

/** Deals the keys out to these clients, one at a time to each. */
function each(actors: readonly Actor[], keys: readonly WorkKey[], work: Work, done: () => void): void {
  let at = 0
  let busy = actors.length
  const next = (actor: Actor): void => {
    const key = keys[at++]
    if (key) return work(actor, key, () => next(actor))
    if (--busy === 0) done()
  }
  if (busy === 0) done()
  for (const actor of actors) next(actor)
}
