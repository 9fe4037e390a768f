/**
 * `kv restore`: writes backups, logs or savefiles into a running cluster, or one database of them into a database that
 * is empty or replaced.
 *
 *   read and measure -> is the target empty, and large enough? -> fence -> still empty? -> write -> compare -> sync the
 *   logs -> finish
 *
 * Behind the fence no client sees the keys, and none expires or is evicted. The fence is in the cluster map and names
 * the source, so this process keeps no state. Another run with the same source takes the restore over, compares the
 * checksum of each bucket, and writes those that differ.
 */
import {formatBuckets} from '../../base/bucket-ranges.ts'
import {SPREAD_TAG, bucketsOfTag, tagOfDatabase} from '../../base/spread.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {sendAll} from '../cluster/bulk-writer.ts'
import {EMPTY_DIGEST, RestoreContent, type Measures} from '../../datalog/restore/restore-content.ts'
import {KvError} from '../../errors.ts'
import {STDIN} from '../../redis-files/file-bytes.ts'
import {restoreInWords, type Restore, type RestoreOutlook} from '../../protocol/restore.ts'
import {shortRanges} from '../text/ranges.ts'
import {counted} from '../text/units.ts'
import {requireSettled} from '../../datalog/rebuild/unfinished-spread.ts'
import {requireDatabases, syncLogs, compressesValues} from '../cluster/target-room.ts'
import {tagUsersOf} from '../../base/keys/key-owner.ts'
import {ownersIn} from '../../record/catalog.ts'
import {catalogOf, checkCatalog, databaseRemarks} from './restore-catalog.ts'
import {evictsAtLimit, lackOfRoom, placeLargeBuckets, tooSmall, untilAtRest} from './restore-room.ts'
import {withRestoreSource, type RestoreSource, type SourceChoice} from './restore-source.ts'
import {RestoreTarget, type TargetOptions} from './restore-target.ts'
import type {FsyncMode} from '../../base/fsync-mode.ts'

export interface RestoreOptions extends SourceChoice, TargetOptions {
  /** The database that gets the keys of `database`. Default: the one with the same number. */
  readonly into?: number | undefined
  /** Absent: that database must be empty. */
  readonly replacing?: Replacing | undefined
  /** Data that needed a password may go into a cluster without one. */
  readonly allowsOpen: boolean
  readonly isDryRun: boolean
  /** Changes the cluster's fsync mode, and resolves when every node follows it. */
  readonly setFsync: (options: TargetOptions & {readonly mode: FsyncMode}) => Promise<unknown>
  readonly onProgress: (phase: RestorePhase, done: number, total: number) => void
}

export interface Replacing {
  /** The memory that one copy of the database takes now. */
  measure(database: number): Promise<number>
  /** Asked before its keys are deleted. Errors: E_REFUSED. */
  confirm(database: number, oldKeys: number, newKeys: number): Promise<void>
}

export type RestorePhase = 'scan' | 'read' | 'place' | 'write' | 'verify'

export interface RestoreResult {
  readonly source: Pick<RestoreSource, 'kind' | 'asOf' | 'catalog'>
  readonly keys: number
  readonly expired: number
  /** The memory that one copy of the keys takes. */
  readonly memoryBytes: number
  readonly isResumed: boolean
  /** Null: only a database was restored. */
  readonly outlook: RestoreOutlook | null
  readonly remarks: readonly string[]
}

/**
 * Errors: E_USAGE, E_TARGET, E_RESTORE, E_INTERRUPTED, and those of the files and the connection. Each says
 * what is left in the cluster.
 */
export function restore(options: RestoreOptions): Promise<RestoreResult> {
  return RestoreTarget.with(options, async (target) => {
    requireSettled(target.state)
    const into = await intoOf(target, options)
    // Check this before reading the files, which may take long.
    if (!target.restore && !options.replacing) await requireEmpty(target, into)
    return withRestoreSource(options, (source) => new Run(options, target, source, into).run())
  })
}

/**
 * Deletes what an unfinished restore has written, and lifts its fence. Returns that restore. Errors: E_NOT_FOUND, those
 * of the connection.
 */
export function abortRestore(options: TargetOptions): Promise<Restore> {
  return RestoreTarget.with(options, async (target) => {
    const {restore: found} = target
    if (!found) throw new KvError('E_NOT_FOUND', 'No restore is under way.')
    if (found.isWriting) {
      await target.set(found)
      await target.clear(bucketsOfTag(found.into?.tag))
      await syncLogs(options.link, options.timeoutMs)
    }
    await target.end('ABORT')
    return found
  })
}

async function intoOf({state}: RestoreTarget, options: RestoreOptions): Promise<Restore['into']> {
  const {link, into: database = options.database} = options
  if (database === undefined) return null
  await requireDatabases(state, link, database + 1)
  return {database, tag: tagOfDatabase(state, database)}
}

async function requireEmpty(target: RestoreTarget, into: Restore['into']): Promise<void> {
  const keys = await target.keyCount(into?.tag ?? null)
  if (keys > 0) throw notEmpty(into, keys)
}

function notEmpty(into: Restore['into'], keys: number): KvError {
  return new KvError(
    'E_TARGET',
    `${into ? `Database ${into.database}` : 'The cluster'} is not empty: it has ${counted(keys, 'key')}. Nothing was written.`,
    into
      ? `To delete them first, add --replace; the database stays ${into.tag === SPREAD_TAG ? 'spread' : 'an ordinary one'}. To keep them, name an empty database with --into.`
      : 'Restore into a new cluster, or one database with --db N --into M. To overwrite keys, use kv log replay.',
  )
}

class Run {
  readonly #options: RestoreOptions
  readonly #target: RestoreTarget
  readonly #source: RestoreSource
  #restore: Omit<Restore, 'token' | 'revision'>
  readonly #content: RestoreContent

  /** Errors: E_RESTORE if a restore of other data is under way. */
  constructor(options: RestoreOptions, target: RestoreTarget, source: RestoreSource, into: Restore['into']) {
    const {restore: earlier} = target
    const {paths, signal} = options
    if (earlier && (earlier.source !== source.identity || earlier.into?.tag !== into?.tag)) {
      const text = `The restore of ${restoreInWords(earlier)} has not finished, and this is another one. Nothing was written.`
      throw new KvError('E_RESTORE', text, 'Run that one again, or delete its keys with `kv restore --abort`.')
    }
    const name = paths[0] === STDIN ? 'standard input' : paths.join(' ')
    this.#options = options
    this.#target = target
    this.#source = source
    this.#restore = earlier ?? {source: source.identity, name, into, startedAt: Date.now(), isWriting: false}
    const tags = into && {
      from: source.tag!,
      to: into.tag,
      fromSpread: source.catalog?.spread,
      toSpread: target.state.spread,
    }
    this.#content = new RestoreContent({...source, tags, expiredAt: this.#restore.startedAt, signal})
  }

  async run(): Promise<RestoreResult> {
    const options = this.#options
    const [target, source] = [this.#target, this.#source]
    const {into, isWriting: isResumed} = this.#restore
    const outlook = into ? null : await checkCatalog(target, source, options.allowsOpen)
    const measures = await this.#content.measure(await compressesValues(options.link), (share) =>
      options.onProgress('read', share, 1),
    )
    const remarks = [...source.remarks, ...(into ? [] : await databaseRemarks(target, options.link, source, measures))]
    if (!isResumed) remarks.push(...(await this.#makeRoom(measures)))
    const [keys, memoryBytes] = [sum(measures.keys), sum(measures.bytes)]
    const result = {source, keys, expired: measures.expired, memoryBytes, isResumed, outlook, remarks}
    if (options.isDryRun) return result
    if (into && options.replacing && !isResumed) {
      await options.replacing.confirm(into.database, await target.keyCount(into.tag), keys)
      this.#restore = {...this.#restore, isWriting: true}
    }
    try {
      await this.#write(measures, await this.#fence(measures))
      await this.#verify(measures)
      return {...result, outlook: await this.#finish(measures)}
    } catch (error) {
      throw error instanceof KvError && target.restore ? unfinished(error) : error
    }
  }

  /** Returns remarks. Errors: E_TARGET. */
  async #makeRoom(measures: Measures): Promise<string[]> {
    const options = this.#options
    const {into} = this.#restore
    options.onProgress('place', 0, 1)
    if (!into) await placeLargeBuckets(options, measures.bytes)
    const growth = await this.#growth(measures)
    const policy = into ? undefined : this.#source.catalog?.config?.settings['maxmemory-policy']
    // A second database beside the live ones must not push their keys out.
    const isCache = (!into || options.replacing !== undefined) && (await evictsAtLimit(options, policy))
    if (isCache) this.#restore = {...this.#restore, isCache}
    if (!(await lackOfRoom(options, growth))) return []
    const lack = await lackOfRoom(options, growth, {isCache})
    if (!lack) return ['This data fills the cache, so its nodes evict a few keys.']
    const {code, message, hint} = tooSmall(lack, into)
    throw new KvError(code, `${message} Nothing was written.`, hint)
  }

  /** The memory growth by bucket, net of replaced keys. Those of the spread database count as evenly divided. */
  async #growth({bytes, indexBytes}: Measures): Promise<Float64Array> {
    const {into} = this.#restore
    const {buckets} = this.#content
    const freedKeys = (into && (await this.#options.replacing?.measure(into.database))) ?? 0
    // The replaced keys are taken to have indexes in the same proportion as the new ones.
    const freed = freedKeys * (1 + indexBytes / (sum(bytes) - indexBytes || 1))
    const growth = bytes.slice()
    for (const bucket of buckets) growth[bucket]! -= freed / buckets.length
    return growth
  }

  /** Returns the buckets that must be written. They are empty. */
  async #fence({digests, bytes}: Measures): Promise<number[]> {
    const target = this.#target
    const {buckets} = this.#content
    const {into, isWriting} = this.#restore
    await target.set(this.#restore)
    const found = await target.digests(buckets)
    const filled = buckets.filter((bucket) => found.get(bucket) !== EMPTY_DIGEST)
    if (!isWriting && filled.length > 0) {
      await target.end('ABORT')
      throw notEmpty(into, sum(filled.map((bucket) => Number.parseInt(found.get(bucket)!))))
    }
    const differs = (bucket: number): boolean => found.get(bucket) !== digests[bucket]
    const partial = filled.filter(differs)
    await target.clear(partial)
    await target.set({...this.#restore, isWriting: true})
    if (isWriting) {
      if (!into) await untilAtRest(this.#options)
      const open = bytes.map((size, bucket) => (size > 0 && differs(bucket) ? size : 0))
      await this.#requireRoom(open, partial.length > 0)
    }
    return buckets.filter((bucket) => differs(bucket) && digests[bucket] !== EMPTY_DIGEST)
  }

  async #write({keys}: Measures, buckets: readonly number[]): Promise<void> {
    const total = sum(keys)
    let done = total - sum(buckets.map((bucket) => keys[bucket]!))
    let last = {bucket: -1, sent: Promise.resolve()}
    const send = ({bucket, records, keys: count}: {bucket: number; records: Buffer; keys: number}): Promise<void> => {
      // One request of a bucket at a time: a repeated one must not overtake the next.
      const sent = (bucket === last.bucket ? last.sent : Promise.resolve()).then(async () => {
        await this.#target.load(bucket, records)
        this.#options.onProgress('write', (done += count), total)
      })
      last = {bucket, sent}
      return sent
    }
    await sendAll(this.#content.requests(buckets), send, {bytesOf: ({records}) => records.length})
  }

  async #verify({digests}: Measures): Promise<void> {
    const {buckets} = this.#content
    const {link, timeoutMs, signal, setFsync, onProgress} = this.#options
    onProgress('verify', 0, 1)
    const mode = this.#restore.into ? undefined : this.#source.catalog?.config?.fsync
    if (mode && mode !== this.#target.state.fsync) await setFsync({link, mode, timeoutMs, signal})
    await syncLogs(link, timeoutMs)
    const found = await this.#target.digests(buckets)
    const wrong = buckets.filter((bucket) => found.get(bucket) !== digests[bucket])
    if (wrong.length > 0) {
      const which = `${counted(wrong.length, 'bucket')} (${shortRanges(formatBuckets(wrong))})`
      throw new KvError(
        'E_RESTORE',
        `The cluster does not have what was written to ${which}. A node may have lost it in a crash.`,
      )
    }
    // A live cluster may be at its limit for other reasons. An empty one would evict as soon as the fence is lifted.
    if (!this.#restore.into) await this.#requireRoom(new Float64Array(BUCKET_COUNT), true)
  }

  async #requireRoom(bytes: Float64Array, isFreeing: boolean): Promise<void> {
    const lack = await lackOfRoom(this.#options, bytes, {isFreeing, isCache: this.#restore.isCache})
    if (!lack) return
    const {message, hint} = tooSmall(lack, this.#restore.into)
    throw new KvError('E_RESTORE', message, hint)
  }

  async #finish({tags}: Measures): Promise<RestoreOutlook | null> {
    const target = this.#target
    if (this.#restore.into) {
      await target.addIndexes(this.#content.indexes)
      return target.end('FINISH').then(() => null)
    }
    // The target's users may have changed meanwhile.
    const outlook = await checkCatalog(target, this.#source, this.#options.allowsOpen)
    const catalog = catalogOf(this.#source)
    await target.end('FINISH', {...catalog, tagUsers: tagUsersOf(ownersIn(catalog), tags)})
    return outlook
  }
}

function sum(numbers: Iterable<number>): number {
  let total = 0
  for (const number of numbers) total += number
  return total
}

function unfinished({code, message, hint}: KvError): KvError {
  if (message.startsWith('SUPERSEDED'))
    return new KvError('E_RESTORE', `${message.slice('SUPERSEDED '.length)}.`, 'See `kv events --kind restore`.')
  const cure = message.startsWith('OOM') ? 'Raise the limit with `kv config set maxmemory SIZE`.' : hint
  return new KvError(
    code === 'E_INTERRUPTED' || code === 'E_TIMEOUT' ? code : 'E_RESTORE',
    `${message.replace(/\.?$/, '.')} The restore has not finished, and clients cannot use its keys.`,
    `${cure ?? ''} Run the same command again to continue, or delete its keys with \`kv restore --abort\`.`.trim(),
  )
}
