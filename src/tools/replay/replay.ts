/**
 * Replays the content of a log or savefile into a running cluster or server, key by key.
 *
 *   load an earlier run's state (resume-state.ts) -> rebuild -> check the target -> write, one partition at a time ->
 *   read everything back
 *
 * Progress is saved after each partition. So an interruption by Ctrl-C, kill -9 or a lost target costs at most writing
 * one partition again. At the end every key is read back and compared byte by byte, with its expiry times. If the
 * target was empty, the keys of each bucket are also counted, to detect extra keys.
 */
import {KvError} from '../../errors.ts'
import {ReplyError} from '../../client/errors.ts'
import {bucketsOf} from '../../datalog/rebuild/partition-files.ts'
import {partitionsWith} from '../../datalog/rebuild/rebuild.ts'
import {keysOf} from './database.ts'
import {countKey, differenceOf, weightOf, writeKey} from './key.ts'
import type {Written} from '../../core/storage/types/foreign.ts'
import {claimDatabases, refuseMisplacing} from './placement.ts'
import {readProgress, removeProgress, statePath, writeProgress} from './resume-state.ts'
import {sendAll} from '../cluster/bulk-writer.ts'
import type {BucketStore, RebuiltKey} from '../../datalog/rebuild/bucket-store.ts'
import type {Named, ReplayReport} from './result.ts'
import type {ReplayIdentity, ReplayProgress} from './resume-state.ts'
import type {ReplayTarget, TargetFacts} from './target.ts'
import type {Rebuilt, RebuildSummary} from '../../datalog/rebuild/rebuild.ts'
import type {LogPlace} from '../../datalog/types.ts'

/** A replay gives up after the target has refused this many keys. */
const REPLAY_REFUSED_MAX = 100
/** The most names in each list of a report: keys that differ, were refused, or have no equivalent. */
const REPLAY_NAMES_MAX = 20

/**
 * `into-empty`: the target must have no keys. `overwrite`: keys of the log replace those of the target, which keeps its
 * others.
 */
export type ReplayMode = 'into-empty' | 'overwrite'

export interface ReplayOptions {
  readonly identity: ReplayIdentity
  /** Rebuilds up to `end`, the last entry of an earlier run. With null it rebuilds the whole log, or a savefile. */
  readonly rebuild: (end: LogPlace | null) => Promise<Rebuilt>
  readonly connect: () => Promise<ReplayTarget>
  readonly mode: ReplayMode
  /** Which keys; default all. */
  readonly matches?: ((key: Buffer) => boolean) | undefined
  /** Keys of databases are written under their stored names, wherever clients then find them. */
  readonly keepsNames?: boolean
  /** Keys/s; 0 = as fast as it goes. */
  readonly rate: number
  /** Only counts; nothing is written. */
  readonly isDryRun: boolean
  readonly signal: AbortSignal
  readonly onProgress: (progress: ReplaySteps) => void
}

export interface ReplaySteps {
  readonly phase: 'count' | 'write' | 'verify'
  /** The log records whose keys are finished, the total of records, and the keys so far. */
  readonly done: number
  readonly total: number
  readonly keys: number
}

/**
 * Runs the replay. Errors: E_TARGET (refused before anything is written), E_REPLAY_STATE, E_INTERRUPTED, those of the
 * rebuild and of the target. A report with `refused`, `leftOut` or differences is not an error here: the caller reports
 * it.
 */
export async function replay(options: ReplayOptions): Promise<ReplayReport> {
  const path = statePath(options.identity)
  await using held = new AsyncDisposableStack()
  const target = held.adopt(await options.connect(), (one) => one.close())
  const earlier = await earlierProgress(path, target.facts)
  if (earlier === null && !options.isDryRun) refuseUnfit(target.facts, options.mode)
  const rebuilt = held.adopt(await options.rebuild(earlier?.end ?? null), (one) => one.close())
  refuseChanged(path, earlier, rebuilt.summary)
  if (options.identity.db === undefined && !options.keepsNames)
    await refuseMisplacing(rebuilt, target.facts, options.matches)
  return await new Run(options, path, target, rebuilt, earlier).run()
}

/**
 * The progress of an earlier run into this target. An empty target has lost its data or was replaced, so no bucket
 * counts as done. A non-empty target with none of the earlier nodes is a different one, so the result is null, as if no
 * run had begun.
 */
async function earlierProgress(path: string, {keys, ids}: TargetFacts): Promise<ReplayProgress | null> {
  const progress = await readProgress(path)
  if (progress === null) return null
  if (keys === 0) return {...progress, target: ids, done: new Set()}
  return progress.target.some((id) => ids.includes(id)) ? progress : null
}

function refuseUnfit({keys}: TargetFacts, mode: ReplayMode): void {
  if (mode === 'overwrite' || keys === 0) return
  throw new KvError(
    'E_TARGET',
    `The target is not empty, it has ${counted(keys)}; nothing was written.`,
    'With --mode overwrite the keys of the log replace those in the target, and its other keys stay.',
  )
}

function refuseChanged(path: string, earlier: ReplayProgress | null, {end}: RebuildSummary): void {
  if (!earlier?.end) return
  if (end?.segment === earlier.end.segment && end.offset === earlier.end.offset) return
  throw new KvError(
    'E_REPLAY_STATE',
    `The log was compacted or cut since the start of the replay recorded in ${path}.`,
    'Remove that file to start again (with --mode overwrite).',
  )
}

class Run {
  readonly #options: ReplayOptions
  readonly #path: string
  readonly #target: ReplayTarget
  readonly #rebuilt: Rebuilt
  readonly #report: ReplayReport
  readonly #done: Set<number>
  readonly #startedAt: number
  readonly #isFresh: boolean
  readonly #partitions: readonly number[]
  readonly #totalRecords: number
  readonly #differing = new Set<number>()
  /** Keys that a target which was empty may have, by bucket. */
  readonly #expected = new Map<number, number>()

  constructor(
    options: ReplayOptions,
    path: string,
    target: ReplayTarget,
    rebuilt: Rebuilt,
    earlier: ReplayProgress | null,
  ) {
    this.#options = options
    this.#path = path
    this.#target = target
    this.#rebuilt = rebuilt
    this.#done = new Set(earlier?.done)
    this.#startedAt = earlier?.startedAt ?? Date.now()
    this.#isFresh = earlier === null && options.mode === 'into-empty'
    this.#partitions = partitionsWith(rebuilt.summary.known).filter((partition) => rebuilt.records(partition) > 0)
    this.#totalRecords = this.#partitions.reduce((sum, partition) => sum + rebuilt.records(partition), 0)
    const none = (): Named => ({count: 0, names: []})
    this.#report = {
      summary: rebuilt.summary,
      target: target.facts,
      isResumed: earlier !== null,
      isDryRun: options.isDryRun,
      written: {
        keys: 0,
        strings: 0,
        maps: 0,
        lists: 0,
        sortedSets: 0,
        sets: 0,
        streams: 0,
        documents: 0,
        filters: 0,
        dictionaries: 0,
        fields: 0,
        bytes: 0,
        expiring: 0,
      },
      libraries: [],
      swapped: [],
      expired: {keys: 0, fields: 0},
      evicted: 0,
      leftOut: none(),
      refused: none(),
      verified: {keys: 0, buckets: 0, differing: none(), differingBuckets: []},
    }
  }

  async run(): Promise<ReplayReport> {
    await this.#loadLibraries()
    const tags = this.#options.identity.db === undefined ? this.#rebuilt.catalog?.databaseTags : undefined
    for (const [db, tag] of tags?.entries() ?? [])
      if (tag !== (this.#target.facts.databaseTags?.[db] ?? db)) this.#report.swapped.push({db, tag})
    if (this.#options.isDryRun) {
      await this.#walk('count', async (entry) => this.#countKey(entry))
      return this.#report
    }
    await this.#save()
    if (this.#options.identity.db === undefined) await claimDatabases(this.#rebuilt, this.#target)
    const evicted = await this.#target.watchEvictions()
    try {
      await this.#walk(
        'write',
        (entry) => this.#writeKey(entry),
        this.#done,
        async (partition) => {
          const {from, to} = bucketsOf(partition)
          for (let bucket = from; bucket < to; bucket++) this.#done.add(bucket)
          await this.#save()
        },
      )
      await this.#walk('verify', (entry) => this.#verifyKey(entry))
      await this.#countTarget()
    } catch (error) {
      throw this.#goOnWith(error)
    }
    this.#report.evicted = await evicted()
    this.#report.verified.differingBuckets.push(...[...this.#differing].sort((a, b) => a - b))
    await removeProgress(this.#path)
    return this.#report
  }

  /** Libraries belong to no bucket or key, so a replay of selected buckets, keys or one database leaves them out. */
  async #loadLibraries(): Promise<void> {
    const {identity, isDryRun} = this.#options
    if (identity.buckets !== '' || identity.key !== '' || identity.db !== undefined) return
    for (const library of this.#rebuilt.catalog?.libraries ?? []) {
      try {
        if (!isDryRun) await this.#target.loadLibrary(Buffer.from(library.source, 'latin1'))
        this.#report.libraries.push(library.name)
      } catch (error) {
        if (!(error instanceof ReplyError)) throw error
        name(this.#report.refused, `the library ${library.name}: ${error.message}`)
      }
    }
  }

  #save(): Promise<void> {
    const {end} = this.#rebuilt.summary
    const {ids: target} = this.#target.facts
    return writeProgress(this.#path, {end, startedAt: this.#startedAt, target, done: this.#done})
  }

  /** Adds the progress so far, and how to resume, to an error. */
  #goOnWith(error: unknown): unknown {
    if (!(error instanceof KvError) || error.code === 'E_REPLAY_STATE') return error
    const {keys} = this.#report.written
    const text = `${error.message} The replay stopped after ${counted(keys)} of this run; its progress is in ${this.#path}.`
    const hint = [error.hint, 'Run the same command again to resume.'].filter(Boolean).join(' ')
    return new KvError(error.code, text, hint)
  }

  /** Does something with every key, partition by partition; those in `skipped` are done already. */
  async #walk(
    phase: ReplaySteps['phase'],
    work: (entry: RebuiltKey) => Promise<void>,
    skipped: ReadonlySet<number> = new Set(),
    onDone: (partition: number) => Promise<void> = async () => undefined,
  ): Promise<void> {
    const [rate, startMs] = [phase === 'write' ? this.#options.rate : 0, performance.now()]
    let [done, keys] = [0, 0]
    const send = (entry: RebuiltKey): Promise<void> => {
      keys++
      this.#tell(phase, done)
      return work(entry)
    }
    const delayMs = (): number => (rate === 0 ? 0 : startMs + (keys * 1_000) / rate - performance.now())
    for (const partition of this.#partitions) {
      const {from} = bucketsOf(partition)
      if (!skipped.has(from)) {
        const store = await this.#rebuilt.load(partition)
        await sendAll(this.#keysIn(store, partition), send, {bytesOf: weightOf, delayMs})
        await onDone(partition)
      }
      done += this.#rebuilt.records(partition)
      this.#tell(phase, done)
    }
  }

  *#keysIn(store: BucketStore, partition: number): Generator<RebuiltKey> {
    const {signal, matches, identity} = this.#options
    const {from, to} = bucketsOf(partition)
    for (let bucket = from; bucket < to; bucket++) {
      for (const entry of keysOf(store, bucket, this.#rebuilt, identity.db)) {
        if (matches && !matches(entry.key)) continue
        if (signal.aborted) throw new KvError('E_INTERRUPTED', 'Interrupted.')
        yield entry
      }
    }
  }

  #tell(phase: ReplaySteps['phase'], done: number): void {
    const keys = phase === 'verify' ? this.#report.verified.keys : this.#report.written.keys
    this.#options.onProgress({phase, done, total: this.#totalRecords, keys})
  }

  #countKey(entry: RebuiltKey): void {
    if (entry.expireAt <= Date.now()) {
      this.#report.expired.keys++
      return
    }
    this.#note(entry, countKey(this.#target, entry))
  }

  async #writeKey(entry: RebuiltKey): Promise<void> {
    if (entry.expireAt <= Date.now()) {
      this.#report.expired.keys++
      return
    }
    try {
      this.#note(entry, await writeKey(this.#target, entry, this.#isFresh))
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error
      name(this.#report.refused, `${entry.key.toString()}: ${error.message}`)
      if (this.#report.refused.count >= REPLAY_REFUSED_MAX) {
        throw new KvError(
          'E_REPLY',
          `The target refused ${REPLAY_REFUSED_MAX} keys, the last one with: ${error.message}.`,
        )
      }
    }
  }

  #note({key, type, expireAt}: RebuiltKey, {isWritten, bytes, fields, expiredFields, leftOut}: Written): void {
    const {written, expired} = this.#report
    expired.fields += expiredFields
    for (const field of leftOut) name(this.#report.leftOut, `${key.toString()} ${field}`)
    if (!isWritten) {
      if (leftOut.length === 0) expired.keys++
      return
    }
    written.keys++
    written.bytes += bytes
    if (type.foreign.countedAs === 'maps') written.fields += fields
    written[type.foreign.countedAs]++
    if (expireAt !== Infinity) written.expiring++
  }

  async #verifyKey(entry: RebuiltKey): Promise<void> {
    const {bucket, key, expireAt} = entry
    if (expireAt <= this.#startedAt) return
    this.#expected.set(bucket, (this.#expected.get(bucket) ?? 0) + 1)
    if (expireAt <= Date.now()) return
    const difference = await differenceOf(this.#target, entry, this.#startedAt)
    this.#report.verified.keys++
    if (difference === undefined) return
    this.#differing.add(bucket)
    name(this.#report.verified.differing, `${key.toString()} (bucket ${bucket}): ${difference}`)
  }

  /** Checks that a target which began empty has no keys besides those that were written. */
  async #countTarget(): Promise<void> {
    const {known, unknown} = this.#rebuilt.summary
    this.#report.verified.buckets = known.length
    if (this.#options.mode !== 'into-empty') return
    const {isCluster} = this.#target.facts
    const all = [...this.#expected.values()].reduce((sum, count) => sum + count, 0)
    const checked = isCluster
      ? [...known, ...unknown].map((bucket) => [bucket, this.#expected.get(bucket) ?? 0] as const)
      : [[0, all] as const]
    await Promise.all(
      checked.map(async ([bucket, expected]) => {
        const found = await this.#target.countKeys(bucket)
        if (found <= expected) return
        if (isCluster) this.#differing.add(bucket)
        const where = isCluster ? `bucket ${bucket}` : 'the target'
        name(
          this.#report.verified.differing,
          `${where} has ${counted(found)}, not ${expected}: some are not from the log`,
        )
      }),
    )
  }
}

function name(list: Named, text: string): void {
  list.count++
  if (list.names.length < REPLAY_NAMES_MAX) list.names.push(text)
}

function counted(keys: number): string {
  return keys === 1 ? '1 key' : `${keys} keys`
}
