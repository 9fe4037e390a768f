/**
 * An operator who runs one restore, conversion or migration after another (procedures.ts), beside the faults and beside
 * a checked writer in every database (writer.ts). A writer may get a fence's error only if that fence covers its keys.
 */
import {tagBucket, tagPrefix} from '../../../base/database-tag.ts'
import {SPREAD_TAG} from '../../../base/spread.ts'
import {DATABASES_DEFAULT} from '../../../constants.ts'
import {NO_DATABASE} from '../../../core/execution/command/database-indexes.ts'
import {ERR_RESTORING} from '../../../protocol/restore.ts'
import {ERR_SPREADING} from '../../../protocol/spread-rules.ts'
import {SPREAD_DATABASE, bucketOf} from '../../workload/databases.ts'
import {conversion, migration, restore, type Procedure} from './procedures.ts'
import {anyOf, mastersOf, sendTo} from './requests.ts'
import {Writer} from './writer.ts'
import type {Prng} from '../../../base/prng.ts'
import type {Request} from '../../workload/types.ts'
import type {SimCluster} from '../sim-cluster.ts'

export const FENCES = ['conversion', 'restore-spread', 'restore-database', 'migration', 'restore-cluster'] as const
export type Fence = (typeof FENCES)[number]

const DATABASES = Array.from({length: DATABASES_DEFAULT}, (_, index) => index)
export const FENCE_BUCKETS: readonly number[] = DATABASES.map(tagBucket)
/** The workload does not use these databases. */
export const CONVERTED = 2
export const RESTORED = 3
/** Keys without a prefix share the restored database's bucket, so that each fence has unfenced keys next to it. */
const HASH_TAG = tagPrefix(RESTORED)
const REST_MS_MAX = 3_000
const RETRY_MS = 50
/** Between a writer's operations. The writer of the converted database has only one chance to meet its fence. */
const PAUSE_MS_MAX = 600
const CONVERTED_PAUSE_MS_MAX = 60

export class Fences {
  readonly counts: Record<string, number> = {}
  /** The procedure that is under way. */
  current: Fence | null = null
  readonly #sim: SimCluster
  readonly #random: Prng
  readonly #writers: readonly Writer[]
  #spreadDatabase: number | null
  #runs = 0
  #lastMigration: number | null = null
  /** The last request of a procedure that has failed, with its error. */
  #failure = ''
  #isStopped = false
  /** Virtual ms at which the last procedure ended, or `stop` was called. */
  #endedAt = 0

  constructor(sim: SimCluster, random: Prng) {
    this.#sim = sim
    this.#random = random
    this.#spreadDatabase = sim.options.isSpread ? SPREAD_DATABASE : null
    this.#writers = [...DATABASES, NO_DATABASE].map((database) => new Writer(sim, random, database, HASH_TAG))
  }

  /** Starts the writers, and procedures of these kinds. */
  start(kinds: readonly Fence[] = FENCES): void {
    for (const writer of this.#writers) this.#keepWriting(writer)
    this.#advance(this.#operate(kinds), '')
  }

  /** No further procedure begins. Each writer goes on until it has succeeded after the last one. */
  stop(): void {
    this.#isStopped = true
    this.#endedAt = this.#sim.schedule.now
  }

  /** After `stop`, describes the work that has not finished, or returns null. */
  unfinished(): string | null {
    if (this.current !== null) return `the ${this.current} has not ended: ${this.#failure}`
    const writer = this.#writers.find((one) => !this.#isDone(one))
    return writer ? `${writer.names[0]} takes no write` : null
  }

  #isDone({succeededAt}: Writer): boolean {
    return this.#isStopped && this.current === null && succeededAt > this.#endedAt
  }

  #keepWriting(writer: Writer): void {
    const sim = this.#sim
    const isHurried = writer.database === CONVERTED && this.#spreadDatabase === null
    sim.schedule.after(1 + this.#random.below(isHurried ? CONVERTED_PAUSE_MS_MAX : PAUSE_MS_MAX), () =>
      writer.write((error = '') => {
        if (!this.#mayGet(writer, error)) sim.violated(`${writer.names[0]} is behind no fence, and got ${error}`)
        if (!this.#isDone(writer)) this.#keepWriting(writer)
      }),
    )
  }

  /** A node that lags may still have any earlier fence. */
  #mayGet({database}: Writer, error: string): boolean {
    const isSpread = database === NO_DATABASE || database === (this.#spreadDatabase ?? CONVERTED)
    if (error.includes(ERR_SPREADING)) return isSpread
    if (!error.includes(ERR_RESTORING) || 'restore-cluster' in this.counts) return true
    return isSpread ? 'restore-spread' in this.counts : database === RESTORED
  }

  *#operate(kinds: readonly Fence[]): Procedure {
    for (;;) {
      yield this.#random.below(REST_MS_MAX)
      const impossible = this.#spreadDatabase === null ? 'restore-spread' : 'conversion'
      const kind = anyOf(
        this.#random,
        kinds.filter((one) => one !== impossible),
      )
      if (this.#isStopped || kind === undefined) return
      this.current = kind
      this.counts[kind] = (this.counts[kind] ?? 0) + 1
      this.#sim.trace(`${kind} begins`)
      yield* this.#run(kind, ++this.#runs)
      this.#sim.trace(`${kind} ends`)
      this.current = null
      this.#endedAt = this.#sim.schedule.now
    }
  }

  *#run(kind: Fence, run: number): Procedure {
    if (kind === 'conversion') {
      yield* conversion(CONVERTED, this.#writers[CONVERTED]!.names)
      this.#spreadDatabase = CONVERTED
    } else if (kind === 'migration') {
      yield* migration(this.#sim, run, this.#lastMigration, tagBucket(RESTORED))
      this.#lastMigration = run
    } else {
      const targets = {
        'restore-spread': {database: this.#spreadDatabase!, tag: SPREAD_TAG},
        'restore-database': {database: RESTORED, tag: RESTORED},
        'restore-cluster': null,
      }
      yield* restore(this.#sim, run, targets[kind], `restored${HASH_TAG}`)
    }
  }

  #advance(procedure: Procedure, reply: string): void {
    const {done, value: step} = procedure.next(reply)
    if (done) return
    if (typeof step === 'number') this.#sim.schedule.after(step, () => this.#advance(procedure, ''))
    else this.#insist(step.request, step.key, (next) => this.#advance(procedure, next))
  }

  #insist(request: Request, key: string | undefined, then: (reply: string) => void): void {
    const sim = this.#sim
    const again = (): void => sim.schedule.after(RETRY_MS, () => this.#insist(request, key, then))
    const nodes = key === undefined ? sim.running().filter(({isOpen}) => isOpen) : mastersOf(sim, bucketOf(key))
    const node = anyOf(this.#random, nodes)
    if (!node) return again()
    sendTo(sim, node, [request], (reply) => {
      if (reply !== null && !reply.startsWith('-')) return then(reply)
      this.#failure = `${request[0]} got ${reply?.trim() ?? 'no reply'}`
      again()
    })
  }
}
