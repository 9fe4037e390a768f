/**
 * The memory limit and the eviction policy of each database, and what each takes on this node. Databases are named by
 * their tags, so their settings follow SWAPDB. The spread database keeps the tag that it had before its conversion.
 *
 * A limit counts one copy. Each master of the spread database gets the share of its limit that it has of the buckets.
 */
import {NO_TAG, tagBucket} from '../../../base/database-tag.ts'
import {SPREAD_TAG, isLive, ownerOfTag, type Spread} from '../../../base/spread.ts'
import {BUCKET_COUNT, DATABASES_MAX} from '../../../constants.ts'
import {BY_CHANCE, BY_FREQUENCY, POLICIES, type MaxMemoryPolicy, type Policy} from './policy.ts'
import type {DatabaseLimits} from '../../../settings/database-limits.ts'
import type {Keyspace} from '../../storage/keyspace/keyspace.ts'

const BUCKET_OF_TAG = Uint16Array.from({length: DATABASES_MAX}, (_, tag) => tagBucket(tag))

/** Which keys may be evicted. */
export interface Rules {
  /** For the keys that begin with this tag, or with none. Null: they are never evicted. */
  ofTag(tag: number): Policy | null
  /** True if some keys may be evicted and others not, so that random keys may all be the wrong ones. */
  readonly isSelective: boolean
  /** Changes when the rules do. */
  readonly version: number
}

export interface DatabaseUse {
  /** The keys and the memory in the buckets that this node serves. */
  readonly keys: number
  readonly bytes: number
  /** The lists and streams among those keys. */
  readonly queues: number
}

export class DatabaseRules implements Rules {
  isSelective = false
  version = 0
  /** True if some database has a limit of its own. */
  hasLimits = false
  /** True if the keys of some database may be evicted, and if all keys may. */
  evictsAny = false
  evictsAll = false
  /** The order of all policies that evict, or BY_CHANCE if they differ, because their ranks cannot be compared. */
  order = BY_CHANCE
  /** By database: the keys that this node has evicted. */
  readonly evictions = new Map<number, number>()
  readonly #keyspace: Keyspace
  readonly #layout: {readonly spread: Spread | null}
  #policy: MaxMemoryPolicy = 'noeviction'
  #limits: DatabaseLimits = new Map()

  constructor(keyspace: Keyspace, layout: {readonly spread: Spread | null}) {
    this.#keyspace = keyspace
    this.#layout = layout
  }

  /** The policy of the databases that have none of their own. */
  get policy(): MaxMemoryPolicy {
    return this.#policy
  }

  set policy(policy: MaxMemoryPolicy) {
    this.#policy = policy
    this.#derive()
  }

  get limits(): DatabaseLimits {
    return this.#limits
  }

  set limits(limits: DatabaseLimits) {
    this.#limits = limits
    this.#derive()
  }

  #derive(): void {
    const own = [...this.#limits.values()]
    const rules = [this.#policy, ...own.flatMap(({policy}) => policy ?? [])].map((name) => POLICIES[name])
    const orders = new Set(rules.flatMap((rule) => rule?.order ?? []))
    const smallest = Math.min(...own.map(({maxBytes}) => maxBytes || Infinity))
    this.version++
    this.hasLimits = smallest < Infinity
    this.evictsAny = orders.size > 0
    this.evictsAll = rules.every((rule) => rule?.isVolatile === false)
    this.isSelective = !this.evictsAll
    this.order = orders.size === 1 ? [...orders][0]! : BY_CHANCE
    this.#keyspace.usage.isCounting = orders.has(BY_FREQUENCY)
    this.#keyspace.compressor.databaseBytes = smallest
  }

  /** The database of the keys that begin with this tag, or NO_TAG if they are in none. It also takes SPREAD_TAG. */
  databaseOf(tag: number): number {
    const {spread} = this.#layout
    const owner = ownerOfTag(spread, tag)
    return owner === SPREAD_TAG ? (spread?.tag ?? NO_TAG) : owner
  }

  policyOf(database: number): MaxMemoryPolicy {
    return this.#limits.get(database)?.policy ?? this.#policy
  }

  ofTag(tag: number): Policy | null {
    return POLICIES[this.#limits.size === 0 ? this.#policy : this.policyOf(this.databaseOf(tag))]
  }

  /** The rules that let only this database's keys be evicted. */
  only(database: number): Rules {
    const all = (): DatabaseRules => this
    return {
      ofTag: (tag) => (this.databaseOf(tag) === database ? this.ofTag(tag) : null),
      isSelective: true,
      get version() {
        return all().version
      },
    }
  }

  /** The bytes by which the database exceeds `share` of its limit on this node. Negative if it has room. */
  excessBytes(database: number, share = 1): number {
    const maxBytes = this.#limits.get(database)?.maxBytes ?? 0
    if (maxBytes === 0) return -Infinity
    const own = this.#isSpread(database) ? this.#keyspace.served.buckets / BUCKET_COUNT : 1
    return this.#bytesOf(database) - share * own * maxBytes
  }

  useOf(database: number): DatabaseUse {
    const {served, tags, queueCounts} = this.#keyspace
    const bytes = Math.max(0, Math.round(this.#bytesOf(database)))
    const isHere = (tag: number): boolean => tags.keys[tag]! > 0 && served.has(BUCKET_OF_TAG[tag]!)
    if (!this.#isSpread(database)) {
      const queues = Math.min(tags.keys[database]!, queueCounts[BUCKET_OF_TAG[database]!]!)
      return isHere(database) ? {keys: tags.keys[database]!, bytes, queues} : {keys: 0, bytes: 0, queues: 0}
    }
    let [keys, queues] = [served.keys, queueCounts.reduce((sum, n, bucket) => sum + (served.has(bucket) ? n : 0), 0)]
    for (let tag = 0; tag < this.#layout.spread!.databases; tag++) {
      if (tag === database || !isHere(tag)) continue
      keys -= tags.keys[tag]!
      queues -= this.useOf(tag).queues
    }
    return {keys, bytes, queues}
  }

  #isSpread(database: number): boolean {
    return isLive(this.#layout.spread) && this.#layout.spread.tag === database
  }

  #bytesOf(database: number): number {
    if (!this.#isSpread(database)) return this.#bytesOfOrdinary(database)
    let bytes = this.#keyspace.bucketBytes.served
    for (let tag = 0; tag < this.#layout.spread!.databases; tag++)
      if (tag !== database) bytes -= this.#bytesOfOrdinary(tag)
    return bytes
  }

  /** Other keys in the database's bucket are taken to be as large as the keys of the node's other buckets. */
  #bytesOfOrdinary(tag: number): number {
    const keyspace = this.#keyspace
    const {served, tags, bucketBytes} = keyspace
    const bucket = BUCKET_OF_TAG[tag]!
    if (tags.keys[tag] === 0 || !served.has(bucket)) return 0
    const [bytes, keys] = [bucketBytes.of(bucket), keyspace.bucketCount(bucket)]
    const strangers = keys - tags.keys[tag]! - tags.receiptCount(bucket)
    if (strangers === 0) return bytes
    const meanBytes = served.keys > keys ? (bucketBytes.served - bytes) / (served.keys - keys) : bytes / keys
    return bytes - strangers * Math.min(meanBytes, bytes / strangers / 2 + bytes / keys / 2)
  }
}
