/**
 * The keys of a node: for each bucket an index (dict.ts) of nodes (node.ts) in kv's own memory (memory.ts).
 *
 * This class knows keys and their expiry, and leaves the values to the types (../types/). It makes no decisions, emits
 * no record and does not read the clock. `Effects` is its only writer while a node serves.
 *
 * A pointer to a node stays valid until the next call that changes that key; writers return the new one. `find` counts
 * as such a call for a compressed key, because it restores the value.
 *
 * Hot path: `find`, `makeNode` and `enterNode`, measured by `npm run bench`.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {keyBucket} from '../../../base/crc16.ts'
import {hashBytes} from './hash.ts'
import {DESCRIPTOR_BYTES, Dict} from './dict.ts'
import {ExpiryWheel} from './expiry-wheel.ts'
import {KIND_COMPRESSED, KIND_FIXED, KIND_NODES, Memory, PAGE_SHIFT} from './memory.ts'
import {
  FLAG_EXPIRES,
  FLAG_LARGE,
  FLAG_PLAIN,
  NO_EXPIRY,
  blockBytes,
  expireAt,
  hashOf,
  isLarge,
  keyLength,
  keyOffset,
  nodeFlags,
  pageBytes,
  setExpireAt,
  valueLength,
  valueOffset,
  writeBytes,
  writeHead,
  isCompressed,
  isCompressible,
  setUsed,
  usedBits,
  typeOf,
  TYPE_LIST,
  TYPE_STREAM,
  valueRoom,
} from './node.ts'
import {OP_CLEAR, OP_DELETE, OP_PERSIST, OP_BLESS, OP_UNBLESS} from '../../../record/op.ts'
import {ServedCounts} from './counts/served-counts.ts'
import {TagCounts} from './counts/tag-counts.ts'
import {Usage} from './usage.ts'
import {BucketGroups} from './counts/bucket-groups.ts'
import {BucketBytes} from './counts/bucket-bytes.ts'
import {Garbage} from './garbage.ts'
import {BlessedKeys} from './blessed-keys.ts'
import type {Change} from '../../../record/codec.ts'
import type {KeyWatcher} from './key-watcher.ts'

const DESCRIPTOR_GRANULES = DESCRIPTOR_BYTES / 8
/** A large value with at most this many parts is freed at once. A bigger one is freed later, in steps. */
const FREE_NOW_MAX = 16

export abstract class KeyStore {
  readonly memory: Memory
  readonly dict: Dict
  readonly wheel: ExpiryWheel
  readonly usage: Usage
  readonly seed: number
  readonly tags: TagCounts = new TagCounts(this)
  readonly served = new ServedCounts()
  readonly bucketBytes: BucketBytes
  readonly blessed: BlessedKeys
  /** By bucket: its lists and streams. */
  readonly queueCounts = new Int32Array(BUCKET_COUNT)

  /** Notified before each change of a key, to keep search indexes current. Null while there is no search index. */
  watcher: KeyWatcher | null = null
  /** The number of keys, and the number of those that have an expiry. */
  keyCount = 0
  expiringCount = 0
  freedNodes = 0

  readonly #buckets: number
  readonly #groups = new BucketGroups((bucket) => this.bucketCount(bucket))
  readonly #garbage: Garbage = new Garbage(this)

  /** `seed`: 32 random bits for the hash. `now`: Unix ms. */
  constructor(seed: number, now: number) {
    this.seed = seed | 0
    this.memory = new Memory()
    this.dict = new Dict(this.memory, this.seed)
    this.wheel = new ExpiryWheel(this.memory, now)
    this.usage = new Usage(this.memory, this.seed)
    this.#buckets = this.memory.alloc(BUCKET_COUNT * DESCRIPTOR_BYTES, KIND_FIXED)
    for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) this.dict.reset(this.table(bucket))
    this.blessed = new BlessedKeys(this.memory)
    this.bucketBytes = new BucketBytes(this.memory, this.served)
  }

  /** Returns the hooks of a large value's type: `release` when its node is freed, and `moved` after it was copied. */
  protected abstract partsOf(node: number): {release(node: number): void; moved(node: number): void}

  /** The keys' compressed values (../compression/compressed-values.ts). */
  abstract readonly compressed: {
    restore(bucket: number, hash: number, node: number): number
    note(node: number, sign: 1 | -1): void
  }

  /** Descriptor of the bucket's index. */
  table(bucket: number): number {
    return this.#buckets + bucket * DESCRIPTOR_GRANULES
  }

  hash(bytes: Uint8Array, offset: number, length: number): number {
    return hashBytes(bytes, offset, length, this.seed)
  }

  /** Hash of the node's key. */
  hashOf(node: number): number {
    return hashOf(this.memory, node, this.seed)
  }

  bucketCount(bucket: number): number {
    return this.dict.count(this.table(bucket))
  }

  /** The number of keys in the bucket that have an expiry. */
  bucketExpiring(bucket: number): number {
    return this.dict.expiring(this.table(bucket))
  }

  /** Includes the bucket's keys in the `served` totals, or excludes them. */
  setServed(bucket: number, isServed: boolean): void {
    this.bucketBytes.willServe(bucket, isServed)
    this.served.setServed(bucket, isServed, this.bucketCount(bucket), this.bucketExpiring(bucket))
  }

  /** The key's node, or 0; an expired key is still found. */
  find(bucket: number, hash: number, bytes: Uint8Array, offset: number, length: number): number {
    const node = this.locate(bucket, hash, bytes, offset, length)
    return node !== 0 && isCompressed(this.memory, node) ? this.compressed.restore(bucket, hash, node) : node
  }

  /** Like `find`, for a caller that does not read the value, which may be compressed. */
  locate(bucket: number, hash: number, bytes: Uint8Array, offset: number, length: number): number {
    this.bucketBytes.enter(bucket)
    return this.dict.find(this.table(bucket), hash, bytes, offset, length)
  }

  /**
   * Applies a change that does not depend on the key's type: CLEAR, DELETE, PERSIST, EXPIRE_AT, BLESS or UNBLESS.
   * Returns the key's node afterwards, or 0 if the key is gone.
   */
  apply(change: Change): number {
    const {op, bucket, node, at} = change
    if (op === OP_DELETE || op >= OP_BLESS) this.blessed.set(change, op === OP_BLESS)
    if (op === OP_BLESS || op === OP_UNBLESS) return node
    if (op === OP_CLEAR) this.clearBucket(bucket)
    else if (node !== 0 && op === OP_DELETE) this.remove(bucket, node)
    else if (node !== 0) return this.setExpiry(bucket, node, op === OP_PERSIST ? NO_EXPIRY : at)
    return 0
  }

  /** Removes the key and frees it. A large value is freed later, in steps. */
  remove(bucket: number, node: number): void {
    this.#takeOut(bucket, node)
    this.release(node)
  }

  /** Removes the key without freeing its node. The caller later passes the node to `enterNode` or `dropDetached`. */
  detach(bucket: number, node: number): void {
    this.#takeOut(bucket, node)
    if (expireAt(this.memory, node) !== NO_EXPIRY) this.wheel.unlink(node)
  }

  #takeOut(bucket: number, node: number): void {
    this.watcher?.willRemove(bucket, node)
    this.bucketBytes.enter(bucket)
    this.#countQueue(bucket, node, -1)
    this.dict.remove(this.table(bucket), node)
    this.#count(bucket, -1)
    this.tags.count(bucket, node, -1)
    if (expireAt(this.memory, node) !== NO_EXPIRY) this.#countExpiry(bucket, node, -1)
  }

  /** Sets the key's expiry, or removes it if `at` is NO_EXPIRY. Returns the key's node, which may have moved. */
  setExpiry(bucket: number, node: number, at: number): number {
    this.watcher?.willChange(bucket, node)
    const was = (nodeFlags(this.memory, node) & FLAG_EXPIRES) !== 0
    if (was && at !== NO_EXPIRY) {
      this.moveExpiry(node, at)
      return node
    }
    if (!was && at === NO_EXPIRY) return node
    return this.#rebuild(bucket, node, at)
  }

  /** Points `change` at this node's key, by setting its bucket, hash, node and key. */
  aim(change: Change, bucket: number, node: number): void {
    const {memory} = this
    change.bucket = bucket
    change.hash = this.hashOf(node)
    change.node = node
    change.setKey(pageBytes(memory, node), keyOffset(memory, node), keyLength(memory, node))
  }

  /** Moves the value and expiry of `node` to the key that `change` names. That key must not exist. */
  rename(change: Change, node: number): number {
    const {memory} = this
    const {bucket} = change
    const flags = nodeFlags(memory, node)
    const bytes = valueLength(memory, node)
    this.watcher?.willChange(bucket, node)
    this.bucketBytes.enter(bucket)
    const fresh = this.#allocNode(flags, change.key, change.keyOff, change.keyLen, bytes)
    this.#copyValue(node, fresh, flags, bytes)
    if ((flags & FLAG_EXPIRES) !== 0) setExpireAt(memory, fresh, expireAt(memory, node))
    this.#takeOut(bucket, node)
    this.#freeNode(node)
    this.enterNode(bucket, 0, fresh, change.hash)
    return fresh
  }

  /** Empties the bucket at once; its nodes are freed in steps. */
  clearBucket(bucket: number): void {
    const table = this.table(bucket)
    const count = this.dict.count(table)
    this.blessed.clear(bucket)
    if (count === 0) return
    this.watcher?.willClear(bucket)
    this.expiringCount -= this.dict.expiring(table)
    this.served.add(bucket, 0, -this.dict.expiring(table))
    this.#count(bucket, -count)
    this.tags.cleared(bucket)
    this.queueCounts[bucket] = 0
    this.bucketBytes.enter(bucket)
    this.#garbage.addTable(this.dict.detach(table))
  }

  get hasGarbage(): boolean {
    return !this.#garbage.isEmpty
  }

  /** Queues a callback that frees, in steps, the blocks of a deleted value that are not in a table. See garbage.ts. */
  collectLater(free: (blocks: number) => boolean): void {
    this.#garbage.addRemains(free)
  }

  /** Frees about `budget` nodes of cleared buckets and deleted large values. Returns the remaining budget. */
  collect(budget: number): number {
    return this.#garbage.collect(budget)
  }

  /** Frees a node that is no longer in any table, together with the parts of its value. */
  release(node: number): void {
    if (isLarge(this.memory, node)) this.partsOf(node).release(node)
    this.#freeNode(node)
  }

  /** Frees the table of a large value and the nodes in it, in steps if they are many. */
  releaseTable(table: number): void {
    this.dict.setOwner(table, 0)
    if (this.dict.count(table) <= FREE_NOW_MAX) this.#garbage.freeTable(table)
    else this.#garbage.addTable(table)
  }

  /** Frees a key's node that is not in any index, because it was detached or never entered. */
  dropDetached(node: number): void {
    this.bucketBytes.enter(this.bucketOf(node))
    // `release` unlinks an expiring node from the wheel, so the node must be linked first.
    if (expireAt(this.memory, node) !== NO_EXPIRY) this.wheel.link(node)
    this.release(node)
  }

  /** The bucket that a key's node is in. */
  bucketOf(node: number): number {
    return keyBucket(pageBytes(this.memory, node), keyOffset(this.memory, node), keyLength(this.memory, node))
  }

  /** The first bucket at or after `from` that has keys, or -1. */
  nextBucket(from: number): number {
    return this.#groups.nextBucket(from)
  }

  /** Picks a key almost uniformly at random, or returns 0 if there is none. `random` returns numbers in 0..1. */
  fairKey(random: () => number): number {
    if (this.keyCount === 0) return 0
    return this.fairNode(this.table(this.#groups.bucketAt(Math.floor(random() * this.keyCount))), random)
  }

  /** Picks a node of the table almost uniformly at random. */
  fairNode(table: number, random: () => number): number {
    return this.dict.fair(table, random)
  }

  /**
   * Allocates a node for the key that `change` names, with room for `valueBytes`. The node is in no index yet. If
   * `flags` has FLAG_EXPIRES, the caller must set the expiry.
   */
  makeNode(change: Change, flags: number, valueBytes: number): number {
    this.bucketBytes.enter(change.bucket)
    return this.#allocNode(flags | FLAG_PLAIN, change.key, change.keyOff, change.keyLen, valueBytes)
  }

  /**
   * Allocates a node with the same key and expiry as `node`, but with these flags and room for `valueBytes`. The new
   * node is in no index yet.
   */
  remakeNode(node: number, flags: number, valueBytes: number): number {
    return this.allocLike(node, flags | FLAG_PLAIN, valueBytes)
  }

  /** Like `remakeNode`, but the flags may be those of a compressed node. */
  allocLike(node: number, flags: number, valueBytes: number, kind?: number): number {
    const {memory} = this
    const kept = nodeFlags(memory, node) & FLAG_EXPIRES
    const key = pageBytes(memory, node)
    const fresh = this.#allocNode(flags | kept, key, keyOffset(memory, node), keyLength(memory, node), valueBytes, kind)
    if (kept !== 0) setExpireAt(memory, fresh, expireAt(memory, node))
    return fresh
  }

  #allocNode(flags: number, key: Buffer, from: number, keyBytes: number, valueBytes: number, kind?: number): number {
    const memory = this.memory
    const usual = (flags & FLAG_PLAIN) === 0 ? KIND_COMPRESSED : KIND_NODES
    const node = memory.alloc(blockBytes(flags, keyBytes, valueBytes), kind ?? usual)
    writeHead(memory, node, flags, keyBytes, valueBytes, this.usage.initial)
    writeBytes(memory, node, keyOffset(memory, node), key, from, keyBytes)
    return node
  }

  /** Tells the compressor of a node that has entered a table. */
  #noteEntered(node: number): void {
    const {memory} = this
    if (isCompressible(nodeFlags(memory, node), valueRoom(memory, node))) memory.isDirty[node >>> PAGE_SHIFT] = 1
  }

  /** Replaces a node by one with the same key, value and expiry in another form. For clients nothing changes. */
  exchange(bucket: number, old: number, fresh: number, hash: number): void {
    const {memory} = this
    this.dict.replace(this.table(bucket), old, fresh, hash)
    setUsed(memory, fresh, usedBits(memory, old))
    if ((nodeFlags(memory, fresh) & FLAG_EXPIRES) !== 0) this.wheel.link(fresh)
    this.#noteEntered(fresh)
    this.release(old)
  }

  /**
   * Puts `fresh` into the index in place of `old` (0 for a new key) and links its expiry. Frees `old` and its parts.
   * `hash` is the hash of the key.
   */
  enterNode(bucket: number, old: number, fresh: number, hash = this.hashOf(fresh)): void {
    const table = this.table(bucket)
    if (old !== 0) this.watcher?.willChange(bucket, old)
    this.watcher?.willAdd(bucket, fresh)
    this.bucketBytes.enter(bucket)
    this.#noteEntered(fresh)
    this.#countQueue(bucket, fresh, 1)
    if (old === 0) {
      this.dict.insert(table, fresh, hash)
      this.#count(bucket, 1)
      this.tags.count(bucket, fresh, 1)
    } else {
      this.dict.replace(table, old, fresh, hash)
      this.usage.carry(old, fresh)
      this.#countQueue(bucket, old, -1)
      if (expireAt(this.memory, old) !== NO_EXPIRY) this.#countExpiry(bucket, old, -1)
      this.release(old)
    }
    if ((nodeFlags(this.memory, fresh) & FLAG_EXPIRES) !== 0) {
      this.wheel.link(fresh)
      this.#countExpiry(bucket, fresh, 1)
    }
  }

  /** Copies the key and value to a new node whose header has room for an expiry, or has none if `at` is NO_EXPIRY. */
  #rebuild(bucket: number, node: number, at: number): number {
    const memory = this.memory
    const old = nodeFlags(memory, node) & ~FLAG_EXPIRES
    const flags = at === NO_EXPIRY ? old : old | FLAG_EXPIRES
    const bytes = valueLength(memory, node)
    const source = pageBytes(memory, node)
    this.bucketBytes.enter(bucket)
    const fresh = this.#allocNode(flags, source, keyOffset(memory, node), keyLength(memory, node), bytes)
    this.#copyValue(node, fresh, flags, bytes)
    this.dict.replace(this.table(bucket), node, fresh)
    this.#noteEntered(fresh)
    this.#freeNode(node)
    if (at !== NO_EXPIRY) {
      setExpireAt(memory, fresh, at)
      this.wheel.link(fresh)
    }
    this.#countExpiry(bucket, fresh, at === NO_EXPIRY ? -1 : 1)
    return fresh
  }

  #copyValue(from: number, to: number, flags: number, bytes: number): void {
    const memory = this.memory
    writeBytes(memory, to, valueOffset(memory, to), pageBytes(memory, from), valueOffset(memory, from), bytes)
    this.usage.carry(from, to)
    if ((flags & FLAG_LARGE) !== 0) this.partsOf(to).moved(to)
    if ((flags & FLAG_PLAIN) === 0) this.compressed.note(to, 1)
  }

  /** Changes the expiry time of a key or part that already has one. */
  moveExpiry(node: number, at: number): void {
    this.wheel.unlink(node)
    setExpireAt(this.memory, node, at)
    this.wheel.link(node)
  }

  /** Frees only the node's own block, not the parts of a large value. */
  #freeNode(node: number): void {
    const flags = nodeFlags(this.memory, node)
    if ((flags & FLAG_EXPIRES) !== 0) this.wheel.unlink(node)
    if ((flags & FLAG_PLAIN) === 0) this.compressed.note(node, -1)
    this.memory.free(node)
    this.freedNodes++
  }

  #countQueue(bucket: number, node: number, change: number): void {
    const type = typeOf(this.memory, node)
    if (type === TYPE_LIST || type === TYPE_STREAM) this.queueCounts[bucket]! += change
  }

  #countExpiry(bucket: number, node: number, change: number): void {
    this.expiringCount += change
    this.served.add(bucket, 0, change)
    this.tags.countExpiry(bucket, node, change)
  }

  #count(bucket: number, change: number): void {
    this.keyCount += change
    this.served.add(bucket, change, 0)
    this.#groups.add(bucket, change)
  }
}
