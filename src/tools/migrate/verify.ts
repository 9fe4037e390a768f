/**
 * `kv migrate verify`. Busy keys never settle, so both sides are compared at one offset, one master after the other:
 *
 *   stop the follower's applying -> fetch a snapshot, which has an offset -> let the follower apply up to that ->
 *   compare each key, and their number
 *
 * The nodes forget the limit within seconds unless it is repeated. So the follower goes on if this process dies.
 */
import {tagBucket} from '../../base/database-tag.ts'
import {SPREAD_TAG, tagOfDatabase} from '../../base/spread.ts'
import {mkdtempDisposable} from 'node:fs/promises'
import {tmpdir} from 'node:os'
import {join} from 'node:path'
import {setTimeout as sleep} from 'node:timers/promises'
import {parseBuckets} from '../../base/bucket-ranges.ts'
import {keyBucket} from '../../base/crc16.ts'
import type {Reply} from '../../client/protocol/reply.ts'
import {databaseBucket} from '../../client/routing/standalone-ports.ts'
import {KvError} from '../../errors.ts'
import type {ApplyLimit, Migration, ShardReport} from '../../protocol/migration.ts'
import {FileBytes} from '../../redis-files/file-bytes.ts'
import {keyInWords} from '../../redis-files/findings.ts'
import {readRdb} from '../../redis-files/rdb-part.ts'
import {counted} from '../text/units.ts'
import {runningFollower} from './cutover.ts'
import {ofFolder} from './folder.ts'
import {ReplicaLink} from './follower/replica-link.ts'
import {BucketBatch, MarkLost, NO_TAG, impatientSender, type BucketSender} from './bucket-sender.ts'
import {newId, type Target} from './target.ts'
import {ValueDigest, type Digest} from '../../redis-files/value-digest.ts'
import type {FileSink, KeyHead} from '../../rdb/read-file.ts'
import type {Shard, Source} from './source.ts'

const LIMIT_MS = 500
const POLL_MS = 20
const EXAMPLES_MAX = 20
/** Keys of one request. */
const PAGE_KEYS = 500
/** Before Redis 7 expiries are replicated as durations, which the follower counts from their arrival. */
const RELATIVE_TIME_SLACK_MS = 2_000

export interface VerifyOptions {
  readonly target: Target
  readonly source: Source
  readonly migration: Migration
  readonly signal: AbortSignal
  readonly onProgress: (step: 'Receiving' | 'Comparing', done: number, total: number) => void
}

export interface Verdict {
  keys: number
  /** The number of keys that differ, are missing or are extra. `examples` describes some of them. */
  differences: number
  readonly examples: string[]
  /** Streams that differ only in `Digest.deliveries`. */
  deliveryDifferences: number
  readonly offsets: {readonly slots: string; readonly offset: number}[]
}

/** Errors: E_MIGRATION, E_TEMP_FILE, E_INTERRUPTED, those of the connections. */
export async function verifyMigration(options: VerifyOptions): Promise<Verdict> {
  const {target, source, migration, signal} = options
  if (migration.phase !== 'following')
    throw new KvError('E_MIGRATION', `The migration is ${migration.phase}.`, 'Wait with `kv migrate status --wait`.')
  if ((await target.follow()).limit !== null) throw new KvError('E_MIGRATION', 'Another verification is running.')
  const verdict: Verdict = {keys: 0, differences: 0, examples: [], deliveryDifferences: 0, offsets: []}
  let dir = tmpdir()
  try {
    await using folder = await mkdtempDisposable(join(dir, 'kv-verify-'))
    dir = folder.path
    for (const shard of (await source.topology()).shards) await verifyShard(options, shard, join(dir, 'rdb'), verdict)
    return verdict
  } catch (error) {
    if (signal.aborted) throw new KvError('E_INTERRUPTED', 'Interrupted. The follower goes on.')
    throw error instanceof MarkLost ? disturbed() : ofFolder(error, dir, 'TMPDIR')
  }
}

function disturbed(): KvError {
  return new KvError('E_MIGRATION', 'A failover or a cutover has disturbed the comparison.', 'Run it again.')
}

async function verifyShard(options: VerifyOptions, {slots, master}: Shard, path: string, verdict: Verdict) {
  const {target, source, migration, signal, onProgress} = options
  let limit: ApplyLimit = {token: newId(), slots, offset: 0}
  const tell = (value: ApplyLimit | null): Promise<unknown> => target.askAll('LIMIT', JSON.stringify(value))
  const untilFollower = async (isThere: (report: ShardReport) => boolean): Promise<ShardReport> => {
    for (await tell(limit); ; await sleep(POLL_MS, undefined, {signal})) {
      const report = (await runningFollower(target)).shards.find((one) => one.slots === slots)
      if (report?.step !== 'streaming') throw disturbed()
      if (report.checked === limit.token && isThere(report)) return report
    }
  }
  const timer = setInterval(() => void tell(limit), LIMIT_MS)
  try {
    await untilFollower(() => true)
    const link = await ReplicaLink.open({
      address: master,
      login: source.spec.login,
      from: null,
      isSnapshotOnly: true,
      signal,
    })
    await link.saveSnapshot(path, (done, total) => onProgress('Receiving', done, total)).finally(() => link.close())
    const {replicationId, offset} = link.position
    limit = {token: newId(), slots, offset}
    const isAtSnapshot = (report: ShardReport): boolean => {
      if (report.replicationId !== replicationId || report.applied > offset) throw disturbed()
      return report.applied === offset
    }
    await untilFollower(isAtSnapshot)
    await target.refresh()
    const sender = impatientSender({target, follower: (await runningFollower(target)).follower, signal})
    for (const [bucket, mark] of await sender.readMarks(parseBuckets(slots || migration.buckets)!)) {
      // A restarted follower rereads commands that the buckets already have, so a mark can be ahead of its report.
      if (!(Number(mark.split(':')[1]) <= offset)) throw disturbed()
      sender.marks.set(bucket, mark)
    }
    await untilFollower(isAtSnapshot)
    await new Comparison(options, sender, verdict).run(path)
    verdict.offsets.push({slots, offset})
  } finally {
    clearInterval(timer)
    await tell(null)
  }
}

interface SourceKey {
  readonly db: number
  readonly name: Buffer
  readonly expireAt: number
  readonly digest: Digest
}

/** Reads the snapshot, and asks kv for the same keys. The comparison fails if a bucket's mark moves. */
class Comparison extends ValueDigest implements FileSink {
  readonly #options: VerifyOptions
  readonly #sender: BucketSender
  readonly #verdict: Verdict
  readonly #ofKv = new ValueDigest()
  /** Keys that both sides have: by database, or by bucket for a cluster. */
  readonly #found = new Map<number, number>()
  #head: KeyHead | null = null
  readonly #keys: SourceKey[] = []
  #slackMs = 0

  constructor(options: VerifyOptions, sender: BucketSender, verdict: Verdict) {
    super()
    this.#options = options
    this.#sender = sender
    this.#verdict = verdict
  }

  async run(path: string): Promise<void> {
    using held = new DisposableStack()
    const file = held.adopt(await FileBytes.open(path), (one) => one.close())
    for (const position of readRdb(file, this, true)) {
      this.#options.onProgress('Comparing', position, file.size)
      await this.#compareKeys()
    }
    await this.#compareKeys()
    await this.#compareCounts()
  }

  beginKey(head: KeyHead): void {
    this.#head = head
  }

  endKey(): void {
    const {db, name, type, expireAt} = this.#head!
    const digest = this.take(type)
    if (digest.parts > 0) this.#keys.push({db, name: name.copy(), expireAt, digest})
  }

  unsupported(what: string, key: KeyHead | null): void {
    if (key !== null) this.#differ(`${keyInWords(key.name.view(), key.db)}: kv cannot hold ${what}`)
  }

  library(): void {}

  aux(name: string, value: Buffer): void {
    if (name === 'redis-ver' && Number.parseInt(value.toString()) < 7) this.#slackMs = RELATIVE_TIME_SLACK_MS
  }

  #differ(text: string, count = 1): void {
    this.#verdict.differences += count
    if (this.#verdict.examples.length < EXAMPLES_MAX) this.#verdict.examples.push(text)
  }

  /** A database, or a bucket of a cluster; SPREAD_TAG + b is bucket b of the spread database. */
  #placeOf(db: number, name: Buffer): number {
    const {target, migration} = this.#options
    if (migration.databases === 0) return keyBucket(name, 0, name.length)
    return databaseBucket(target.state, db) === null ? SPREAD_TAG + keyBucket(name, 0, name.length) : db
  }

  #read(place: number, add: (batch: BucketBatch) => void): Promise<readonly Reply[]> {
    const {target, migration} = this.#options
    const tag =
      migration.databases === 0 ? NO_TAG : place >= SPREAD_TAG ? SPREAD_TAG : tagOfDatabase(target.state, place)
    const bucket = tag === NO_TAG ? place : tag === SPREAD_TAG ? place - SPREAD_TAG : tagBucket(tag)
    const batch = new BucketBatch().select(tag)
    if (!this.#sender.marks.has(bucket)) throw disturbed()
    add(batch)
    return this.#sender.read(bucket, batch)
  }

  async #compareKeys(): Promise<void> {
    const byPlace = Map.groupBy(this.#keys.splice(0), ({db, name}) => this.#placeOf(db, name))
    const comparing = Array.from(byPlace, async ([place, keys]) => {
      for (let page = keys.splice(0, PAGE_KEYS); page.length > 0; page = keys.splice(0, PAGE_KEYS)) {
        const replies = await this.#read(place, (batch) => {
          for (const {name} of page) batch.add(['DUMP', name]).add(['PEXPIRETIME', name])
        })
        for (const [i, key] of page.entries()) this.#compare(place, key, replies[2 * i]!, Number(replies[2 * i + 1]))
      }
    })
    await Promise.all(comparing)
  }

  #compare(place: number, {db, name, expireAt, digest}: SourceKey, payload: Reply, at: number): void {
    const differ = (how: string): void => this.#differ(`${keyInWords(name, db)}: ${how}`)
    this.#verdict.keys++
    if (!Buffer.isBuffer(payload)) return differ('kv lacks it')
    this.#found.set(place, (this.#found.get(place) ?? 0) + 1)
    const own = this.#ofKv.ofPayload(payload)
    const ownExpireAt = at < 0 ? Infinity : at
    const time = (ms: number): string => (ms === Infinity ? 'never' : `at ${ms}`)
    if (own.type !== digest.type) differ(`a ${digest.type} there, a ${own.type} in kv`)
    else if (own.parts !== digest.parts || own.sum !== digest.sum) differ(`the ${own.type} has other content in kv`)
    else if (ownExpireAt !== expireAt && !(Math.abs(ownExpireAt - expireAt) <= this.#slackMs))
      differ(`it expires ${time(expireAt)} there, and ${time(ownExpireAt)} in kv`)
    else if (own.deliveries !== digest.deliveries) this.#verdict.deliveryDifferences++
  }

  async #compareCounts(): Promise<void> {
    const {target, migration} = this.#options
    const isOfCluster = migration.databases === 0
    const buckets = [...this.#sender.marks.keys()]
    const placesOf = (db: number): number[] =>
      databaseBucket(target.state, db) === null ? buckets.map((bucket) => SPREAD_TAG + bucket) : [db]
    const places = isOfCluster ? buckets : Array.from({length: migration.databases}, (_, db) => placesOf(db)).flat()
    const nameOf = (place: number): string =>
      isOfCluster
        ? `slot ${place}`
        : place < SPREAD_TAG
          ? `database ${place}`
          : `bucket ${place - SPREAD_TAG} of the spread database`
    const counting = places.map(async (place) => {
      const [count] = await this.#read(place, (batch) => batch.add(['KVCOUNT']))
      const extra = Number(count) - (this.#found.get(place) ?? 0)
      if (extra > 0) this.#differ(`${nameOf(place)}: kv has ${counted(extra, 'key')} more`, extra)
    })
    await Promise.all(counting)
  }
}
