/**
 * Keeps one index equal to its keys, in all copies that the node has. An index is never recorded or sent. A change only
 * queues the key's name, and a later step reads what the key has by then.
 */
import {Meter, type Work} from '../../../json/meter.ts'
import {extractValues} from '../../../search/document/extract.ts'
import {SearchIndex, type IndexOptions} from '../../../search/index/search-index.ts'
import {expireAt} from '../keyspace/node.ts'
import {StoredHash, contentOf} from './contents.ts'
import {IndexedKeys} from './indexed-keys.ts'
import type {StoredIndex} from '../../../base/search/stored-index.ts'
import type {Schema} from '../../../search/schema/schema.ts'
import type {Effects} from '../changes/effects.ts'
import type {FrozenKeys} from './frozen-keys.ts'

const SCAN_COST = 0.3

export interface UpkeepOwner extends Omit<IndexOptions, 'charge'> {
  readonly effects: Effects
  /** False: the node is so far above its memory limit that no first scan may go on. */
  hasRoom(isRebuild: boolean): boolean
  /** The indexes that cover the key of this node. */
  covering(node: number): readonly Upkeep[]
}

export class Upkeep {
  /** Only its aliases change. */
  stored: StoredIndex
  index: SearchIndex
  readonly keys: IndexedKeys
  readonly queries = new Set<FrozenKeys>()
  isDropped = false
  /** The index is older than this process. */
  isRebuild = false
  /** FT.CREATE has just made the index, so no client has seen it complete. */
  isNew = false
  readonly #owner: UpkeepOwner
  readonly #meter = new Meter()
  readonly #queue = new Set<string>()
  /** A new iterator would skip all deleted entries again for each name. This one is never run to its end. */
  readonly #queued = this.#queue.values()
  #cleared = new Set<number>()
  /** The document or the cleared buckets that are being worked on. */
  #current: Work | null = null
  #isClearing = false
  /** Where the first scan is. Null: it has ended. */
  #scan: {bucket: number; cursor: number; seen: number} | null = {bucket: 0, cursor: 0, seen: 0}

  constructor(stored: StoredIndex, schema: Schema, tag: number, owner: UpkeepOwner) {
    this.stored = stored
    this.#owner = owner
    this.keys = new IndexedKeys(owner.effects.keyspace, tag, schema)
    this.index = this.#newIndex(schema)
  }

  #newIndex(schema: Schema): SearchIndex {
    const {seed, segmentRows, shardRows} = this.#owner
    return new SearchIndex(schema, {
      seed,
      segmentRows,
      shardRows,
      charge: (bucket, bytes, isDropped) => this.keys.keyspace.bucketBytes.charge(bucket, bytes, isDropped),
    })
  }

  /** Names the index and its keys among all nodes. */
  get id(): string {
    return `${this.stored.id}/${this.keys.owner}`
  }

  get queuedCount(): number {
    return this.#queue.size
  }

  /** No change waits to be indexed. */
  get isCurrent(): boolean {
    return this.#current === null && this.#queue.size + this.#cleared.size === 0
  }

  get isBuilt(): boolean {
    return this.#scan === null
  }

  get lacksRoom(): boolean {
    return !this.isBuilt && !this.#owner.hasRoom(this.isRebuild)
  }

  /** The share of the first scan that is done. */
  get progress(): number {
    const {keyspace, onlyBucket} = this.keys
    const total = onlyBucket < 0 ? keyspace.keyCount : keyspace.bucketCount(onlyBucket)
    return this.#scan === null ? 1 : Math.min(0.99, this.#scan.seen / (total + 1))
  }

  /** `node`: the key's old value, or 0. */
  note(bucket: number, key: string, node: number): void {
    for (const query of this.queries) query.keep(bucket, key, node)
    this.#queue.add(key)
  }

  noteCleared(bucket: number): void {
    for (const query of this.queries) query.clearedBuckets.add(bucket)
    // Eviction waits for garbage, and would otherwise evict for memory that is about to be free.
    if (this.#cleared.size === 0) this.keys.keyspace.collectLater(this.#collect)
    this.#cleared.add(bucket)
  }

  readonly #collect = (): boolean => {
    const isDone = this.isDropped || (this.#cleared.size === 0 && !this.#isClearing)
    if (!isDone) this.step()
    return isDone
  }

  /** Queues keys that have an expired field which no master has deleted yet. */
  noteExpiredFields(): void {
    for (const key of this.index.takeChanged(this.#owner.effects.time)) this.#queue.add(key)
  }

  /**
   * Takes one step towards `isCurrent`, or else of the first scan. Returns its cost, or 0 if there is nothing to do.
   */
  step(): number {
    if (this.isCurrent) return this.#scan === null || this.lacksRoom ? 0 : this.#scanSome(this.#scan)
    const step = (this.#current ??= this.#cleared.size > 0 ? this.#clear() : this.#indexNext()).next()
    if (step.done === true) this.#current = null
    return 1 + (step.value ?? this.#meter.take())
  }

  /** As `step`, for the work that no query waits for. */
  tidy(): number {
    const key = this.index.keyToMove()
    if (key === null) return this.index.busyLinker?.step() ?? 0
    this.#queue.add(key)
    return this.step()
  }

  drop(): void {
    this.isDropped = true
    this.index.drop()
  }

  *#clear(): Work {
    const buckets = this.#cleared
    this.#cleared = new Set()
    this.#isClearing = true
    yield* this.index.removeBuckets(buckets, this.#meter)
    this.#isClearing = false
    // The memory of vectors never shrinks, so an empty index starts afresh.
    if (this.index.bytes === 0) this.index = this.#newIndex(this.index.schema)
  }

  /** Each change pays for one move, so compaction keeps up with any rate of updates. */
  *#indexNext(): Work {
    const key = this.#queued.next().value!
    this.#queue.delete(key)
    yield* this.#indexKey(key)
    const moved = this.index.keyToMove()
    if (moved !== null) yield* this.#indexKey(moved)
  }

  *#indexKey(key: string): Work {
    const {keys, index} = this
    const node = keys.find(key)
    if (node === 0) return index.remove(key)
    const content = contentOf(keys.keyspace, node, this.#owner.effects.time, this.#meter)
    const head = {key, bucket: keys.bucket, expiresAt: expireAt(keys.keyspace.memory, node), changesAt: Infinity}
    const values = yield* extractValues(index.schema, key, content, this.#meter)
    if (values === null) return index.remove(key)
    if (content instanceof StoredHash) head.changesAt = content.changesAt
    yield* index.put(head, values, this.#meter)
  }

  #scanSome(scan: {bucket: number; cursor: number; seen: number}): number {
    const {keys} = this
    const {seen} = scan
    if (scan.cursor === 0 && (scan.bucket = keys.nextBucket(scan.bucket)) < 0) this.#scan = null
    else {
      scan.cursor = keys.keyspace.dict.scan(keys.keyspace.table(scan.bucket), scan.cursor, (node) => {
        scan.seen++
        if (this.#owner.covering(node).includes(this)) this.#queue.add(keys.nameOf(node))
      })
      if (scan.cursor === 0) scan.bucket++
    }
    return SCAN_COST * (1 + scan.seen - seen)
  }
}
