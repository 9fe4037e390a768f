/**
 * The content of a log at a point: its end, or a time. The log is read twice in bounded memory:
 *
 *   1. outline.ts        finds the range of entries that holds each bucket's content
 *   2. partition-files   splits the records of those ranges into files by bucket
 *      bucket-store      loads one partition at a time, as often as the caller asks
 *
 * `until` cuts between groups. A bucket's content ends before its first group with a later time. No later group is
 * taken, whatever its time, because the clocks of two masters may differ. So the result is always a state that the
 * bucket really had. A snapshot counts from the moment when it was complete in the log, together with the records that
 * came with it.
 */
import {BUCKET_COUNT, REBUILD_PARTITIONS} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {BucketStore} from './bucket-store.ts'
import {ContentPicker, type Picking} from './content-picker.ts'
import {findCuts, type CutChoice} from './cuts.ts'
import {removedMeanwhile} from '../log-errors.ts'
import {LogPasses, type Watching} from './log-passes.ts'
import {BUCKET_UNFINISHED, BUCKET_UNKNOWN, isAfter, NEVER, outlineLog} from './outline.ts'
import {bucketsOf, partitionOf, PartitionFiles} from './partition-files.ts'
import {UndoPicker, type Aftermath, type UndoPicking} from './undo-picker.ts'
import type {RecordedCatalog} from '../../record/catalog.ts'
import type {LogOutline} from './outline.ts'
import type {LogDamage, LogPlace, LogReader, ReadOptions} from '../types.ts'
import type {RecordCursor} from '../../record/codec.ts'

/** The most times that a log is read from its beginning, if its writer keeps removing segments meanwhile. */
const REBUILD_ATTEMPTS = 5

export interface RebuildOptions extends Picking, Watching {
  /** Only the buckets of these records are rebuilt, each up to the group that has its record. */
  readonly before?: CutChoice | undefined
  /** With `before`: only the keys that an undo brings back. */
  readonly undo?: UndoPicking | undefined
  /** The last entry that counts, as an earlier rebuild named it; default: the last one there is. */
  readonly end?: LogPlace | undefined
  /** If set, damage and gaps are skipped, and each damage is reported here. */
  readonly onDamage?: ((damage: LogDamage) => void) | undefined
  /** Buckets that count as unknown, whatever the log has of them. */
  readonly without?: readonly number[]
  /** The log is the only source. If it has all buckets, its content ends before a transaction that it has in part. */
  readonly isOnlySource?: boolean
  /** Folder for temporary files; default that of the system. */
  readonly tempFolder?: string | undefined
}

/** The result of reading the log, before any key is loaded. */
export interface RebuildSummary {
  /** Buckets whose content is known, of those asked for. */
  readonly known: readonly number[]
  /** Buckets of which the log has no whole snapshot at that point. */
  readonly unknown: readonly number[]
  /** Buckets that are known, but may be older than that point, because the log has a gap there. */
  readonly unfinished: readonly number[]
  /** Buckets in which records are missing (with `onDamage` only). */
  readonly gaps: readonly number[]
  /** The number of damaged places that were skipped (with `onDamage` only). */
  readonly damages: number
  /** Only for an undo. */
  readonly aftermath?: Aftermath
  /** The number of records that were read, and how many of them make up the content. */
  readonly records: number
  readonly applied: number
  /** The last entry that counted; null: a savefile or a backup. */
  readonly end: LogPlace | null
  /** Unix ms of the last entry, or at which the savefile was begun. */
  readonly lastTime: number
}

/** The position of each known bucket, and the cluster-wide catalog. */
export interface Origin {
  readonly epoch: Uint32Array
  readonly seq: Float64Array
  /** Undefined: there are no functions, scripts or users, and nothing is known of a password. */
  readonly catalog: RecordedCatalog | undefined
  /** From the mark of a savefile (record/save-mark.ts). */
  readonly saveId?: string | undefined
}

/** Rebuilt content: `load` brings one partition after the other into memory. `close` it in the end. */
export class Rebuilt {
  readonly summary: RebuildSummary
  /** The outline of the log; null: a savefile or a backup. */
  readonly outline: LogOutline | null
  readonly origin: Origin
  readonly #files: PartitionFiles
  #store: BucketStore | null = null
  /** Injected bug `compact-drops-tombstone`: an op that `load` passes over. */
  ignoredOp = -1
  /** The sources whose decisions finish this one's prepared buckets. Without any, the content keeps its intents. */
  deciders: readonly Rebuilt[] = [this]

  constructor(summary: RebuildSummary, outline: LogOutline | null, files: PartitionFiles, origin: Origin) {
    this.origin = origin
    this.summary = summary
    this.outline = outline
    this.#files = files
  }

  get catalog(): RecordedCatalog | undefined {
    return this.origin.catalog
  }

  /** Records that make up the partition. */
  records(partition: number): number {
    return this.#files.records(partition)
  }

  /** Loads the partition's buckets into memory, replacing the previous partition. Errors: E_TEMP_FILE. */
  async load(partition: number): Promise<BucketStore> {
    this.#store ??= new BucketStore()
    const store = this.#store
    store.clear()
    const {ignoredOp} = this
    const keepsIntents = this.deciders.length === 0
    await this.each(partition, (record) => {
      if (record.op !== ignoredOp) store.apply(record, keepsIntents)
    })
    return store
  }

  /** Calls `visit` with each record of the partition, in order. Errors: E_TEMP_FILE. */
  async each(partition: number, visit: (record: RecordCursor) => void): Promise<void> {
    const deciders = this.deciders.map((one) => one.#files.intents)
    await this.#files.read(partition, visit)
    this.#files.intents.eachOwed(deciders, (bucket) => partitionOf(bucket) === partition, visit)
  }

  /** Removes the temporary files. Never throws. */
  close(): Promise<void> {
    this.#store = null
    return this.#files.close()
  }
}

/**
 * Rebuilds the content of a log. A running writer may remove old segments before the second pass; the rebuild then
 * starts again. Errors: E_LOG_DAMAGED, E_LOG_MISSING, E_TEMP_FILE, E_INTERRUPTED, those of the reader.
 */
export async function rebuildLog(log: LogReader, options: RebuildOptions = {}): Promise<Rebuilt> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await rebuildOnce(log, options)
    } catch (error) {
      if (!(error instanceof KvError && error.code === 'E_LOG_MISSING') || attempt === REBUILD_ATTEMPTS) throw error
    }
  }
}

async function rebuildOnce(log: LogReader, options: RebuildOptions): Promise<Rebuilt> {
  const {until, before, onDamage} = options
  const passes = new LogPasses(log, before ? 3 : 2, options)
  const cuts = before && (await findCuts(passes.next(), before))
  const end = cuts ? [...cuts.values()].at(-1)!.place : options.end
  const buckets = cuts ? new Set(cuts.keys()) : options.buckets
  const isSalvage = onDamage !== undefined
  let damages = 0
  const tell = (damage: LogDamage): void => {
    damages++
    onDamage?.(damage)
  }
  const reading: ReadOptions = isSalvage ? {onDamage: tell} : {}
  const outline = await outlineLog(passes.next(reading), {until, end, cuts, isSalvage})
  for (const bucket of options.without ?? []) outline.forget(bucket)
  const files = await PartitionFiles.create(options.tempFolder)
  try {
    const undo = cuts && options.undo && new UndoPicker(outline, files, cuts, before, options.undo)
    const picker =
      undo ?? new ContentPicker(outline, files, {until: cuts ? until : lastTimeOf(outline, options), buckets}, cuts)
    await spreadRecords(passes, outline, files, picker, options)
    if (cuts) files.intents.forgetPrepared()
    const summary = {...summaryOf(outline, picker.applied, buckets), damages, ...(undo && {aftermath: undo})}
    return new Rebuilt(summary, outline, files, outline)
  } catch (error) {
    await files.close()
    throw error
  }
}

function lastTimeOf(outline: LogOutline, {until = NEVER, isOnlySource}: RebuildOptions): number {
  const isOfCluster = isOnlySource === true && !outline.begin.includes(NEVER)
  return isOfCluster ? Math.min(until, outline.tornEnd.wholeUntil(outline.lastTime)) : until
}

/** Reads the log again, from where its content begins. */
async function spreadRecords(
  passes: LogPasses,
  outline: LogOutline,
  files: PartitionFiles,
  picker: ContentPicker | UndoPicker,
  options: RebuildOptions,
): Promise<void> {
  const from = outline.contentFrom
  if (from !== null) {
    const place = {segment: from.segment, offset: 0}
    // The first pass has already reported any damage.
    const again: ReadOptions = options.onDamage ? {from: place, onDamage: () => undefined} : {from: place}
    let hasBegun = false
    for await (const entry of passes.next(again)) {
      if (!hasBegun && entry.segment !== from.segment) throw removedMeanwhile('old segments were')
      hasBegun = true
      if (isAfter(entry, outline.end!) && !options.undo) break
      picker.take(entry)
      if (files.isFull) await files.flush()
    }
  }
  await files.seal()
}

export function summaryOf(
  outline: LogOutline,
  applied: number,
  buckets?: ReadonlySet<number>,
): Omit<RebuildSummary, 'damages'> {
  const known: number[] = []
  const unknown: number[] = []
  const unfinished: number[] = []
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    if (buckets?.has(bucket) === false) continue
    const state = outline.stateOf(bucket)
    if (state === BUCKET_UNKNOWN) unknown.push(bucket)
    else known.push(bucket)
    if (state === BUCKET_UNFINISHED) unfinished.push(bucket)
  }
  const gaps = [...outline.gaps].filter((bucket) => buckets?.has(bucket) !== false).sort((a, b) => a - b)
  const {records, end, lastTime} = outline
  return {known, unknown, unfinished, gaps, records, applied, end, lastTime}
}

/** Errors: E_USAGE if nothing at all is known at that point. `path`: of the log. */
export function requireContent({summary, outline}: Rebuilt, path: string, until?: number): void {
  if (summary.known.length > 0) return
  const first = outline?.firstWholeTime ?? NEVER
  if (until !== undefined && first !== NEVER && until < first) {
    const [wanted, begin] = [new Date(until).toISOString(), new Date(first).toISOString()]
    throw new KvError(
      'E_USAGE',
      `The log ${path} has no data at ${wanted}: its first snapshot was complete at ${begin}.`,
    )
  }
  const whose = outline === null || first === NEVER ? '' : ' of these buckets'
  throw new KvError('E_USAGE', `The log ${path} has no complete snapshot${whose}, so it holds no data.`)
}

/** The numbers of partitions that have any of these buckets. */
export function partitionsWith(buckets: readonly number[]): number[] {
  const wanted = new Set(buckets)
  const partitions: number[] = []
  for (let partition = 0; partition < REBUILD_PARTITIONS; partition++) {
    const {from, to} = bucketsOf(partition)
    for (let bucket = from; bucket < to; bucket++) {
      if (!wanted.has(bucket)) continue
      partitions.push(partition)
      break
    }
  }
  return partitions
}
