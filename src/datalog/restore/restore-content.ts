/**
 * The keys that `kv restore` writes: the newest copy of each bucket in the sources, without expired keys, and for one
 * database under the tag of its target.
 *
 * One partition is in memory at a time. It is read once to measure it, and once more to send it. Only the final state
 * is sent, so the history in a log never takes memory on the target.
 */
import {setImmediate as nextTurn} from 'node:timers/promises'
import {tagBucket, tagOf} from '../../base/database-tag.ts'
import {SPREAD_TAG, bucketsOfTag} from '../../base/spread.ts'
import {isReceipt} from '../../record/receipt.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {BucketDigest, EMPTY_DIGEST} from '../../core/storage/keyspace/bucket-digest.ts'
import {BucketSnapshot} from '../../core/storage/keyspace/bucket-snapshot.ts'
import {Indexes} from '../../core/storage/search/indexes.ts'
import {KvError} from '../../errors.ts'
import {RecordCursor, RecordWriter, walkSealed} from '../../record/codec.ts'
import {OP_CLEAR} from '../../record/op.ts'
import {BucketStore} from '../rebuild/bucket-store.ts'
import {partitionOf} from '../rebuild/partition-files.ts'
import {renamedIndexes, renaming, type Renaming} from './renaming.ts'
import type {StoredIndex} from '../../base/search/stored-index.ts'
import type {RecordedCatalog} from '../../record/catalog.ts'
import type {Rebuilt} from '../rebuild/rebuild.ts'

export {EMPTY_DIGEST}

/** The size of one request: about this many records, or this many KB. */
const REQUEST_BUDGET = 512
/** The number of parts that are sampled to estimate the size of a large value. */
const SIZE_SAMPLES = 64
/** The steps of an index's build between two yields to the event loop, which let Ctrl-C through. */
const INDEX_STEPS = 20_000
const COMPRESSION_STEPS = 200

export interface Selection {
  readonly all: readonly Rebuilt[]
  /** By bucket, the index in `all` of its newest copy. */
  readonly sourceOf: Int16Array
  readonly catalog: RecordedCatalog | undefined
  /** Null: all keys, under their names. */
  readonly tags: Renaming | null
  /** With `tags` null: the keys of the databases with these tags are left out. */
  readonly without?: readonly number[] | undefined
  /** Unix ms. */
  readonly expiredAt: number
  readonly signal: AbortSignal
}

/** By bucket of the target. */
export interface Measures {
  readonly keys: Float64Array
  /** The memory that the keys take on a node, with their search indexes. */
  readonly bytes: Float64Array
  /** The indexes' part of all those bytes. */
  readonly indexBytes: number
  readonly digests: readonly string[]
  /** The tags with which keys begin. */
  readonly tags: ReadonlySet<number>
  readonly expired: number
  /** The types of the keys, as TYPE names them. */
  readonly types: ReadonlySet<string>
}

export class RestoreContent {
  /** The target's buckets, ascending. */
  readonly buckets: readonly number[]
  /** The search indexes of these keys, as the target gets them. */
  readonly indexes: readonly StoredIndex[]
  readonly #selection: Selection
  readonly #store = new BucketStore()

  constructor(selection: Selection) {
    this.#selection = selection
    this.buckets = bucketsOfTag(selection.tags?.to)
    this.indexes = renamedIndexes(selection.catalog, selection.tags)
    this.#store.effects.packsParts = true
  }

  /**
   * `compresses`: the nodes will compress the values. `onProgress` gets the share that is done. Errors: E_TEMP_FILE,
   * E_INTERRUPTED.
   */
  async measure(compresses: boolean, onProgress: (share: number) => void): Promise<Measures> {
    const {keyspace} = this.#store.effects
    const [keys, bytes] = [new Float64Array(BUCKET_COUNT), new Float64Array(BUCKET_COUNT)]
    const digests = new Array<string>(BUCKET_COUNT).fill(EMPTY_DIGEST)
    const tags = new Set<number>()
    const types = new Set<string>()
    let [expired, indexBytes] = [0, 0]
    for (const buckets of this.#groups(this.buckets)) {
      const loaded = await this.#load(buckets)
      expired += loaded.expired
      const indexes = await this.#buildIndexes()
      const indexed = indexes.all.reduce((sum, {index}) => sum + index.bytes, 0)
      const plainBytes = keyspace.memory.usedBytes
      if (compresses) await this.#compress()
      const savedBytes = plainBytes - keyspace.memory.usedBytes
      const estimates = buckets.map((bucket) => this.#estimate(bucket, types))
      indexes.follow([], null)
      indexBytes += indexed
      // The allocator knows the exact sum, with hash tables and expiry times. The estimates only divide it.
      const scale = (loaded.bytes - savedBytes + indexed) / (estimates.reduce((sum, one) => sum + one) || 1)
      for (const [i, bucket] of buckets.entries()) {
        const digest = new BucketDigest(keyspace, bucket)
        digest.step(Infinity)
        digests[bucket] = digest.text
        keys[bucket] = keyspace.bucketCount(bucket)
        bytes[bucket] = Math.ceil(scale * estimates[i]!)
      }
      for (const tag of keyspace.tags.filled) tags.add(tag)
      onProgress((buckets.at(-1)! + 1) / BUCKET_COUNT)
    }
    return {keys, bytes, indexBytes, digests, tags, expired, types}
  }

  async #compress(): Promise<void> {
    const {keyspace} = this.#store.effects
    keyspace.compressed.settle()
    for (let steps = 1; keyspace.compressor.squeeze(true); steps++) {
      if (steps % COMPRESSION_STEPS === 0) await nextTurn()
      if (this.#selection.signal.aborted) throw new KvError('E_INTERRUPTED', 'Interrupted.')
    }
    keyspace.collect(Number.MAX_SAFE_INTEGER)
  }

  /** Indexes the loaded keys, only to measure the memory. Vectors are not linked, as links take no further memory. */
  async #buildIndexes(): Promise<Indexes> {
    const {catalog, tags, signal} = this.#selection
    const indexes = new Indexes(this.#store.effects, () => true)
    indexes.follow(this.indexes, (tags ? tags.toSpread : catalog?.spread) ?? null)
    for (const upkeep of indexes.all) {
      for (let steps = 1; upkeep.step() > 0; steps++) {
        if (steps % INDEX_STEPS === 0) await nextTurn()
        if (signal.aborted) throw new KvError('E_INTERRUPTED', 'Interrupted.')
      }
    }
    return indexes
  }

  /**
   * The frames of these buckets, in the order in which each bucket must get them. `keys` counts the keys that begin in
   * the frame. Errors: E_TEMP_FILE, E_INTERRUPTED.
   */
  async *requests(wanted: readonly number[]): AsyncGenerator<{bucket: number; records: Buffer; keys: number}> {
    const writer = new RecordWriter()
    for (const buckets of this.#groups(wanted)) {
      await this.#load(buckets)
      for (const bucket of buckets) {
        const snapshot = new BucketSnapshot(this.#store.effects, bucket, writer, false)
        for (let isDone = false; !isDone;) {
          const keysBefore = snapshot.keys
          isDone = snapshot.step(REQUEST_BUDGET) > 0
          if (writer.pendingBytes > 0)
            yield {bucket, records: Buffer.from(writer.frame()), keys: snapshot.keys - keysBefore}
        }
      }
    }
  }

  /** Loads one group of buckets after the other. Errors: E_TEMP_FILE, E_INTERRUPTED. */
  async *loaded(): AsyncGenerator<{store: BucketStore; buckets: readonly number[]}> {
    for (const buckets of this.#groups(this.buckets)) {
      await this.#load(buckets)
      yield {store: this.#store, buckets}
    }
  }

  /** A database that is ordinary on either side fits in memory, and is loaded at once. */
  #groups(buckets: readonly number[]): Iterable<readonly number[]> {
    const {tags} = this.#selection
    const isWhole = tags !== null && (tags.from !== SPREAD_TAG || tags.to !== SPREAD_TAG)
    return Map.groupBy(buckets, (bucket) => (isWhole ? 0 : partitionOf(bucket))).values()
  }

  /** Brings one group of buckets into the store. */
  async #load(buckets: readonly number[]): Promise<{readonly bytes: number; readonly expired: number}> {
    const {tags, without} = this.#selection
    const store = this.#store
    const {memory} = store.effects.keyspace
    store.clear()
    const emptyBytes = memory.usedBytes
    const isWanted = ({buf, keyOff, keyLen}: RecordCursor): boolean => !without?.includes(tagOf(buf, keyOff, keyLen))
    if (tags === null) await this.#read(buckets, (record) => void (isWanted(record) && store.apply(record)))
    else if (tags.from !== SPREAD_TAG) await this.#read([tagBucket(tags.from)], renaming(store, tags))
    else if (tags.to === SPREAD_TAG) await this.#read(buckets, renaming(store, tags))
    else await this.#gather(renaming(store, tags))
    const expired = buckets.reduce((sum, bucket) => sum + store.dropExpired(bucket, this.#selection.expiredAt), 0)
    return {bytes: memory.usedBytes - emptyBytes, expired}
  }

  /** Passes the sources' records for these buckets to `take`. The buckets must be in one partition. */
  async #read(buckets: readonly number[], take: (record: RecordCursor) => void): Promise<void> {
    const {all, sourceOf, signal} = this.#selection
    const wanted = new Set(buckets)
    await nextTurn()
    if (signal.aborted) throw new KvError('E_INTERRUPTED', 'Interrupted.')
    for (const [index, rebuilt] of all.entries()) {
      await rebuilt.each(partitionOf(buckets[0]!), (record) => {
        if (sourceOf[record.bucket] === index && wanted.has(record.bucket) && !isReceipt(record)) take(record)
      })
    }
  }

  /**
   * Passes the final state of all buckets to `take`. Their histories cannot be merged into one bucket, because a CLEAR
   * applies to only one of them.
   */
  async #gather(take: (record: RecordCursor) => void): Promise<void> {
    const [source, writer, cursor] = [new BucketStore(), new RecordWriter(), new RecordCursor()]
    for (const buckets of Map.groupBy(bucketsOfTag(), partitionOf).values()) {
      source.clear()
      await this.#read(buckets, (record) => source.apply(record))
      for (const bucket of buckets.filter((one) => source.count(one) > 0)) {
        const snapshot = new BucketSnapshot(source.effects, bucket, writer, false)
        for (let isDone = false; !isDone;) {
          isDone = snapshot.step(REQUEST_BUDGET) > 0
          if (writer.pendingBytes > 0)
            walkSealed(writer.frame(), cursor, (record) => {
              if (record.op !== OP_CLEAR) take(record)
            })
        }
      }
    }
  }

  /** Estimates the bucket's memory, and adds its keys' types to `types`. */
  #estimate(bucket: number, types: Set<string>): number {
    const {keyspace} = this.#store.effects
    if (keyspace.bucketCount(bucket) === 0) return 0
    let bytes = keyspace.dict.tableBytes(keyspace.table(bucket))
    for (const {node, type} of this.#store.keys(bucket)) {
      bytes += keyspace.bytesWithIndexes(node, SIZE_SAMPLES)
      types.add(type.name)
    }
    return bytes
  }
}
