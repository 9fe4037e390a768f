/**
 * Takes random samples of the keys that this node may evict from some of its buckets. It draws a bucket by its number
 * of keys, then a key of that bucket, so replicas of other nodes' buckets cost nothing however large they are.
 *
 * Where few keys have an expiry, a volatile policy meets too few of them that way. It then looks in the expiry wheel.
 * Replicas and hash fields may hide the keys there too, so the last resort is to scan a bucket. The keys of a restore
 * and those that are blessed or in a database that does not evict may hide the others under any policy.
 */
import {isFresh} from './receipt-age.ts'
import {NO_EXPIRY, TYPE_PART, expireAt, typeOf} from '../../storage/keyspace/node.ts'
import {BY_EXPIRY, rankOf, type Policy} from './policy.ts'
import {NO_TAG} from '../../../base/database-tag.ts'
import {tagsIn} from '../../storage/keyspace/counts/tag-counts.ts'
import type {Rules} from './database-rules.ts'
import type {Prng} from '../../../base/prng.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Roles} from '../replication/roles.ts'

/** A victim is the coldest of this many keys. */
export const SAMPLES = 8
/** The number of random keys that are tried for each key of a sample. */
const TRIES_PER_KEY = 8
const WHEEL_VISITS_MAX = 256
/** The most hash-table slots that one scan visits. The next scan continues after them. */
const SCAN_SLOTS_MAX = 16_384
/** The buckets are counted again after this many draws, or this long. Counting takes as long as about 500 draws. */
const RECOUNT_DRAWS = 8192
const RECOUNT_MS = 100

export class Candidates {
  /** True if the last count skipped a bucket with candidates because it was parked or held by a long request. */
  isHindered = false
  readonly #effects: Effects
  readonly #roles: Roles
  readonly #random: Prng
  readonly #rules: Rules
  readonly #includes: (bucket: number) => boolean
  /** The buckets that had candidates at the last count. `#totals` has the cumulative number of candidates. */
  readonly #buckets: number[] = []
  readonly #totals: number[] = []
  #countedAt = Number.NEGATIVE_INFINITY
  #drawsLeft = 0
  #version = -1
  /** True if some of the counted keys are under a volatile policy. */
  #isVolatile = false
  /** The `Dict.scan` cursor of each bucket. */
  readonly #cursors = new Map<number, number>()

  /** `includes` selects which of the buckets that this node serves are sampled. */
  constructor(
    effects: Effects,
    roles: Roles,
    random: Prng,
    rules: Rules,
    includes: (bucket: number) => boolean = () => true,
  ) {
    this.#rules = rules
    this.#effects = effects
    this.#roles = roles
    this.#random = random
    this.#includes = includes
  }

  /** The approximate number of evictable keys, as of the last count. */
  get count(): number {
    return this.#totals.at(-1) ?? 0
  }

  /**
   * Returns the coldest key of a sample, or 0 if no key may be evicted. Keys are compared only with those whose policy
   * has the same order as the first one's.
   */
  victim(): number {
    const {keyspace} = this.#effects
    const nodes = this.sample(SAMPLES)
    if (nodes.length === 0) return 0
    const {order} = this.#policyOf(nodes[0]!)!
    if (order === BY_EXPIRY) keyspace.wheel.soonest(this.#collector(nodes, nodes.length + SAMPLES))
    let victim = 0
    let highest = Number.NEGATIVE_INFINITY
    for (const node of nodes) {
      const rank = rankOf(keyspace, order, node)
      if (rank <= highest || this.#policyOf(node)!.order !== order) continue
      victim = node
      highest = rank
    }
    return victim
  }

  /** Returns up to `size` random evictable keys, possibly with duplicates. */
  sample(size: number): number[] {
    const {time} = this.#effects
    const isCurrent = this.#drawsLeft > 0 && Math.abs(time - this.#countedAt) < RECOUNT_MS
    const nodes = isCurrent && this.#version === this.#rules.version ? this.#draw(size) : []
    if (nodes.length > 0) return nodes
    this.#recount()
    return this.#draw(size)
  }

  #policyOf(node: number): Policy | null {
    return this.#rules.ofTag(this.#effects.keyspace.tags.of(node))
  }

  #draw(size: number): number[] {
    const {keyspace} = this.#effects
    const nodes: number[] = []
    if (this.count === 0) return nodes
    for (let tries = size * TRIES_PER_KEY; tries > 0 && nodes.length < size; tries--) {
      const bucket = this.#drawBucket()
      const node = keyspace.dict.random(keyspace.table(bucket), this.#chance(), this.#chance())
      if (node !== 0 && this.#mayEvict(bucket, node)) nodes.push(node)
    }
    if (!this.#rules.isSelective && keyspace.blessed.isEmpty && this.#roles.fencedKeys === null) return nodes
    if (this.#isVolatile && nodes.length < size) keyspace.wheel.sample(this.#chance(), this.#collector(nodes, size))
    if (nodes.length === 0) this.#scan(this.#drawBucket(), nodes)
    return nodes
  }

  #drawBucket(): number {
    const index = this.#chance() * this.count
    let low = 0
    for (let high = this.#totals.length - 1; low < high;) {
      const middle = (low + high) >>> 1
      if (this.#totals[middle]! > index) high = middle
      else low = middle + 1
    }
    this.#drawsLeft--
    return this.#buckets[low]!
  }

  #recount(): void {
    const {keyspace, time} = this.#effects
    this.#buckets.length = this.#totals.length = 0
    this.#countedAt = time
    this.#drawsLeft = RECOUNT_DRAWS
    this.#version = this.#rules.version
    this.#isVolatile = false
    this.isHindered = false
    let total = 0
    for (let bucket = keyspace.nextBucket(0); bucket >= 0; bucket = keyspace.nextBucket(bucket + 1)) {
      if (!this.#roles.isServing(bucket)) continue
      const count = this.#countIn(bucket)
      if (count === 0 || !this.#includes(bucket)) continue
      if (this.#roles.isHeld(bucket) || this.#effects.isBusy(bucket)) this.isHindered = true
      else {
        this.#buckets.push(bucket)
        this.#totals.push((total += count))
      }
    }
  }

  #countIn(bucket: number): number {
    const {keyspace} = this.#effects
    const {tags} = keyspace
    let [keys, expiring, count] = [keyspace.bucketCount(bucket), keyspace.bucketExpiring(bucket), 0]
    for (const tag of tagsIn(bucket)) {
      count += this.#countUnder(tag, tags.keys[tag]!, tags.expiring[tag]!)
      keys -= tags.keys[tag]!
      expiring -= tags.expiring[tag]!
    }
    count += this.#countUnder(NO_TAG, keys, expiring)
    count = Math.max(0, Math.min(count, keyspace.bucketCount(bucket) - keyspace.blessed.countIn(bucket)))
    if (count === 0 || !this.#roles.isFollowed(bucket)) return count
    const fenced = this.#roles.fencedKeys?.countIn(bucket)
    return fenced ? Math.max(0, count - (this.#isVolatile ? fenced.expiring : fenced.keys)) : 0
  }

  /** How many of these keys with this tag their policy lets be evicted. */
  #countUnder(tag: number, keys: number, expiring: number): number {
    const policy = keys === 0 ? null : this.#rules.ofTag(tag)
    if (policy === null) return 0
    this.#isVolatile ||= policy.isVolatile
    return policy.isVolatile ? expiring : keys
  }

  /** Returns a visitor for the expiry wheel that adds evictable keys to `nodes` until it has `size` of them. */
  #collector(nodes: number[], size: number): (node: number) => boolean {
    const {keyspace} = this.#effects
    let visits = 0
    return (node) => {
      const bucket = typeOf(keyspace.memory, node) === TYPE_PART ? -1 : keyspace.bucketOf(node)
      if (bucket >= 0 && this.#mayEvict(bucket, node) && keyspace.isReachable(bucket, node)) nodes.push(node)
      return nodes.length >= size || ++visits === WHEEL_VISITS_MAX
    }
  }

  #scan(bucket: number, nodes: number[]): void {
    const {keyspace} = this.#effects
    const table = keyspace.table(bucket)
    const visit = (node: number): void => void (this.#mayEvict(bucket, node) && nodes.push(node))
    let cursor = this.#cursors.get(bucket) ?? 0
    for (let left = Math.min(SCAN_SLOTS_MAX, keyspace.dict.slots(table)); left > 0 && nodes.length === 0; left--)
      cursor = keyspace.dict.scan(table, cursor, visit)
    this.#cursors.set(bucket, cursor)
  }

  #mayEvict(bucket: number, node: number): boolean {
    const {keyspace, time} = this.#effects
    const at = expireAt(keyspace.memory, node)
    const policy = this.#policyOf(node)
    if (policy === null || (at === NO_EXPIRY && policy.isVolatile)) return false
    if (keyspace.blessed.has(bucket, node)) return false
    // Never evict a fresh receipt key, because a migration would then apply a write twice.
    if (at !== NO_EXPIRY && keyspace.tags.isReceipt(node) && isFresh(at, time)) return false
    return this.#includes(bucket) && this.#roles.mayChange(bucket, node)
  }

  #chance(): number {
    return this.#random.next32() / 2 ** 32
  }
}
