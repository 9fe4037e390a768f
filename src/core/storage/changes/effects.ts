/**
 * The only way to change the keyspace of a serving node. A command describes the result that it wants
 * (src/record/change.ts). `apply` makes the change, advances the bucket's seq, and writes the record if the bucket has
 * a listener.
 *
 *   command -> Effects -> Types -> Keyspace        the state
 *                      -> RecordWriter             replicas, snapshots, the data log (only if one is set)
 *                      -> Watches                  WATCHed keys, and keys that clients have cached
 *                      -> KeyEvents                keys that expired, were removed or are new
 *
 * Replaying the records through `Replay` gives the same state (test/core/replay.test.ts).
 * With no listener nothing is encoded: the hot path pays one addition and one load.
 *
 * Deleting the last field of a hash is recorded as DELETE, not as MAP_DELETE. A hash that is created again then starts
 * without an expiry, even if the records are applied twice.
 */
import {BUCKET_COUNT, SHARED_READ_BYTES} from '../../../constants.ts'
import {assert} from '../../../base/assert.ts'
import {keyBucket} from '../../../base/crc16.ts'
import {Change, NO_EXPIRY, PartsReader, type LongFrame} from '../../../record/codec.ts'
import {flushMark} from '../../../record/flush-mark.ts'
import {OP_DELETE, OP_EXPIRE_AT, OP_PERSIST, OP_SET, OP_SET_RANGE, OP_BLESS, OP_UNBLESS} from '../../../record/op.ts'
import {expireAt, keyLength, keyOffset, pageBytes} from '../keyspace/node.ts'
import {EVENT_EVICTED, EVENT_EXPIRED, EVENT_NEW, KeyEvents, type KeyEventListener} from './events.ts'
import {NotApplied, isOutOfMemory} from './not-applied.ts'
import {BatchFeed} from './batch-feed.ts'
import {Watches} from './watches.ts'
import type {Keyspace} from '../keyspace/keyspace.ts'
import type {UndoLog} from './undo-log.ts'
import type {Types} from '../types/registry.ts'

export interface EffectsOwner extends KeyEventListener {
  /**
   * False if an expired key may only be hidden, not deleted: another node is its master, writes are paused, or the key
   * is fenced.
   */
  mayExpire(bucket: number, node: number): boolean
}

/** The owner of a keyspace that serves no clients. */
export const NO_OWNER: EffectsOwner = {mayExpire: () => true, publish: () => undefined, indexOf: (tag) => tag}

export class Effects extends BatchFeed {
  readonly keyspace: Keyspace
  readonly #types: Types
  readonly watches = new Watches()
  readonly events: KeyEvents
  /** The running command's reusable change. The command fills it in after all its lookups, and applies it at once. */
  readonly change = new Change()
  /**
   * A second reusable change, for deleting or expiring an existing key or part. It is separate from `change` because
   * even a lookup can expire a key.
   */
  readonly own = new Change()
  expiredKeys = 0
  expiredFields = 0
  evictedKeys = 0
  /** By bucket: no key or field that this node has deleted as expired was due after this time, in Unix ms. */
  readonly expiredUpTo = new Float64Array(BUCKET_COUNT)
  readonly #owner: EffectsOwner
  /** The bucket whose changes can still be rolled back, or -1. */
  #tentative = -1
  #undo: UndoLog | null = null
  readonly #parts = new PartsReader()
  /** The records of the hold or draft that is running a step now, or null. */
  uncommitted: {has(bucket: number): boolean} | null = null
  /** Set by the injected bug `script-twice`: an aborted script's changes are kept instead of rolled back. */
  undoesNothing = false

  constructor(keyspace: Keyspace, owner: EffectsOwner) {
    super()
    this.#owner = owner
    this.events = new KeyEvents(owner)
    this.keyspace = keyspace
    this.#types = keyspace.types
  }

  /** True if this node may delete the expired key. With `node` 0, the answer covers every key of the bucket. */
  mayExpire(bucket: number, node = 0): boolean {
    return this.#owner.mayExpire(bucket, node)
  }

  /**
   * Applies and records the change. `change.node` must be the key's current node, or 0 if the key is missing. Returns
   * the key's new node, or 0 if the key is gone.
   */
  apply(change: Change): number {
    try {
      return this.#apply(change)
    } catch (error) {
      // A string write allocates before it changes anything, so running out of memory leaves the key intact.
      const isString = change.op === OP_SET || change.op === OP_SET_RANGE
      throw isString && this.#undo === null && isOutOfMemory(error) ? new NotApplied(error) : error
    }
  }

  #apply(change: Change): number {
    const writer = this.nextOfKey(change.bucket, change.hash)
    if (writer !== null) this.write(writer, change)
    if (this.watches.isActive) this.watches.touch(change.key, change.keyOff, change.keyLen)
    if (change.node === 0) this.noteNew(change)
    const node = this.#undo === null ? this.#types.apply(change) : this.#undo.apply(change)
    // Drop the reference to a large request's buffer, so that the buffer can be freed when the request ends.
    if (change.valueOff + change.valueLen > SHARED_READ_BYTES && change === this.change) change.letGo()
    return node
  }

  /**
   * Creates a new hash from all pairs of a PARTS change, with the same effect as `apply` for each pair. If the hash
   * cannot be built in one go, does nothing and returns 0.
   */
  applyNewHash(change: Change): number {
    this.willChange(change.bucket)
    const node = this.#undo === null ? this.#types.hashes.build(change) : 0
    if (node === 0) return 0
    const {bucket, hash} = change
    this.beginParts(bucket)
    for (const parts = this.#parts.open(change); parts.next(change);) {
      const writer = this.nextOfKey(bucket, hash)
      if (writer !== null) this.write(writer, change)
    }
    this.endParts()
    if (this.watches.isActive) this.watches.touch(change.key, change.keyOff, change.keyLen)
    this.noteNew(change)
    return node
  }

  /** Like `apply`, for a SET whose node a job has already built in steps. `frame` is its prebuilt record, if any. */
  applyBuilt(change: Change, value: {enter(): void; drop(): void}, frame: LongFrame | null): void {
    if (this.#undo !== null) {
      value.drop()
      return void this.apply(change)
    }
    const {bucket} = change
    const writer = this.nextOfKey(bucket, change.hash)
    change.epoch = this.epoch[bucket]!
    change.seq = this.seq[bucket]!
    change.time = this.time
    if (frame === null) writer?.write(change)
    else writer?.writeLong(change, frame)
    if (this.watches.isActive) this.watches.touch(change.key, change.keyOff, change.keyLen)
    if (change.node === 0) this.noteNew(change)
    value.enter()
  }

  /** Makes the bucket's changes until `endTentative` one group that can be rolled back. */
  beginTentative(bucket: number, undo: UndoLog): void {
    this.hold(bucket)
    this.#tentative = bucket
    this.#undo = undo
  }

  endTentative(isWanted: boolean): void {
    const undo = this.#undo!
    const isKept = isWanted || this.undoesNothing || undo.isMidChange
    if (isKept) undo.commit()
    else undo.rollBack()
    this.release(this.#tentative, isKept)
    this.#tentative = -1
    this.#undo = null
  }

  override breakOff(): void {
    assert(this.#tentative < 0, 'a short script has ended its changes')
    this.#undo = this.uncommitted = null
    this.watches.isOfNode = false
    this.watches.mute(false)
    super.breakOff()
  }

  /**
   * Sets the undo log for one step of a long script, whose records are kept by its hold. Pass null when the step ends.
   */
  useUndo(undo: UndoLog | null): void {
    this.#undo = undo
  }

  get isTentative(): boolean {
    return this.#undo !== null
  }

  /**
   * True if the bucket may be changed now. A running script or hold may change only its own buckets. Otherwise any
   * bucket may change unless it has a long change in progress.
   */
  takesChanges(bucket: number): boolean {
    if (this.#tentative >= 0) return this.#tentative === bucket || this.alsoHeld.has(bucket)
    return this.uncommitted === null ? !this.isBusy(bucket) : this.uncommitted.has(bucket)
  }

  /** Call before the string that `change` names is created or modified in place. Call `written` afterwards. */
  willWrite(change: Change): void {
    this.willChange(change.bucket)
    if (change.node === 0) this.noteNew(change)
    this.#undo?.copy(change)
  }

  /** Records the key's value after it was modified in place, and notifies its watchers. */
  written(bucket: number, node: number): void {
    const {own, keyspace} = this
    keyspace.aim(own, bucket, node)
    keyspace.types.of(node).read(node, own)
    const writer = this.nextOfKey(bucket, own.hash)
    if (writer !== null) this.write(writer, own)
    if (this.watches.isActive) this.watches.touch(own.key, own.keyOff, own.keyLen)
    own.letGo()
  }

  delete(bucket: number, node: number): void {
    this.#applyOwn(OP_DELETE, bucket, node)
  }

  /** Sets the key's expiry, or removes it if `at` is NO_EXPIRY. Returns the key's node. */
  setExpiry(bucket: number, node: number, at: number): number {
    this.own.at = at
    return this.#applyOwn(at === NO_EXPIRY ? OP_PERSIST : OP_EXPIRE_AT, bucket, node)
  }

  /** Protects the key from eviction, or ends that. Returns false if nothing changes. */
  setBlessed(bucket: number, node: number, isBlessed: boolean): boolean {
    if (this.keyspace.blessed.has(bucket, node) === isBlessed) return false
    this.#applyOwn(isBlessed ? OP_BLESS : OP_UNBLESS, bucket, node)
    return true
  }

  /** Applies a BLESS whose key does not exist yet. */
  applyToName(change: Change): void {
    this.record(change)
    this.keyspace.apply(change)
  }

  #applyOwn(op: number, bucket: number, node: number): number {
    const {own} = this
    this.keyspace.aim(own, bucket, node)
    own.op = op
    const fresh = this.apply(own)
    own.letGo()
    return fresh
  }

  /** Empties the bucket; nothing happens if it is empty. */
  clear(bucket: number): void {
    if (this.watches.isActive) this.watches.touchBucket(bucket, (key) => this.has(key))
    this.#clear(bucket)
  }

  #clear(bucket: number): void {
    if (this.keyspace.bucketCount(bucket) === 0) return
    this.recordClear(bucket)
    this.keyspace.clearBucket(bucket)
  }

  /** Records a CLEAR without applying it. A draft can do so, although it could not undo the change. */
  recordClear(bucket: number): void {
    this.next(bucket)?.clear(bucket, this.epoch[bucket]!, this.seq[bucket]!, this.time)
  }

  /**
   * Empties the bucket except for the `kept` keys. It is recorded as a CLEAR followed by records that rebuild them. The
   * caller must notify the watches.
   */
  clearExcept(bucket: number, kept: readonly number[]): void {
    this.willChange(bucket)
    this.beginGroup()
    const blessed = kept.filter((node) => this.keyspace.blessed.has(bucket, node))
    for (const node of kept) this.keyspace.detach(bucket, node)
    this.#clear(bucket)
    for (const node of kept) {
      this.keyspace.enterNode(bucket, 0, node)
      this.keyspace.compressed.reading(bucket, node, (plain) => this.#recordWhole(bucket, plain))
    }
    for (const node of blessed) this.setBlessed(bucket, node, true)
    this.endGroup()
  }

  /**
   * Empties every bucket for which `isOurs` is true, but keeps the receipt keys. The caller must notify the watches.
   */
  clearAll(isOurs: (bucket: number) => boolean, flushId?: string): void {
    const {keyspace} = this
    for (let bucket = keyspace.nextBucket(0); bucket >= 0; bucket = keyspace.nextBucket(bucket + 1)) {
      if (!isOurs(bucket) || keyspace.visibleCount(bucket) === 0) continue
      this.beginFlush(bucket, flushId)
      if (keyspace.tags.receiptCount(bucket) === 0) this.#clear(bucket)
      else this.clearExcept(bucket, keyspace.tags.receiptNodes(bucket))
      this.endGroup()
    }
  }

  /** Opens the group of records for flushing one bucket, and records the flush's mark if there is a `flushId`. */
  beginFlush(bucket: number, flushId: string | undefined): void {
    this.beginGroup()
    if (flushId !== undefined) this.record(flushMark(flushId, bucket))
  }

  /** True if the key is stored, even if it has expired. */
  has(key: Buffer): boolean {
    const {keyspace} = this
    const bucket = keyBucket(key, 0, key.length)
    return keyspace.locate(bucket, keyspace.hash(key, 0, key.length), key, 0, key.length) !== 0
  }

  /** Deletes a key that has expired, if this node may do so. */
  expire(bucket: number, node: number): void {
    if (this.mayExpire(bucket, node)) this.deleteExpired(bucket, node)
  }

  deleteExpired(bucket: number, node: number): void {
    if (!this.keyspace.tags.isReceipt(node)) this.expiredKeys++
    this.expiredUpTo[bucket] = Math.max(this.expiredUpTo[bucket]!, expireAt(this.keyspace.memory, node))
    this.#deleteAs(EVENT_EXPIRED, 'expired', bucket, node)
  }

  countExpiredFields(bucket: number, count: number): void {
    this.expiredFields += count
    this.expiredUpTo[bucket] = Math.max(this.expiredUpTo[bucket]!, this.time)
  }

  #deleteAs(kind: number, event: string, bucket: number, node: number): void {
    const key = this.keyFor(kind, node)
    this.deleteOfNode(bucket, node)
    if (key !== null) this.events.emit(kind, event, key, 0, key.length)
  }

  /** Deletes a key on the server's own initiative, as for expiry or eviction, and not for a client's command. */
  deleteOfNode(bucket: number, node: number): void {
    const mark = this.footprint.mark()
    this.watches.isOfNode = true
    this.delete(bucket, node)
    this.watches.isOfNode = false
    this.footprint.rewind(mark)
  }

  /**
   * Copies the key for a notification, because its node is about to be freed. Returns null if events of these kinds are
   * off.
   */
  keyFor(kinds: number, node: number): Buffer | null {
    if ((this.events.mask & kinds) === 0) return null
    const {memory} = this.keyspace
    const from = keyOffset(memory, node)
    return Buffer.from(pageBytes(memory, node).subarray(from, from + keyLength(memory, node)))
  }

  /** Emits the `new` notification for a change that creates a key. */
  noteNew({key, keyOff, keyLen}: Change): void {
    if ((this.events.mask & EVENT_NEW) !== 0) this.events.emit(EVENT_NEW, 'new', key, keyOff, keyLen)
  }

  /** Deletes a key to free memory, and emits the `evicted` notification. */
  evict(bucket: number, node: number): void {
    if (!this.keyspace.tags.isReceipt(node)) this.evictedKeys++
    this.#deleteAs(EVENT_EVICTED, 'evicted', bucket, node)
  }

  /**
   * Moves the value of `node` to another key, and returns the new node. `change` is a DELETE of the target key, and
   * `change.node` is the target's current node or 0.
   */
  rename(change: Change, node: number): number {
    this.beginGroup()
    if (change.node !== 0) this.record(change)
    this.recordGone(change.bucket, node)
    const fresh = this.moveKey(change, node)
    this.#recordWhole(change.bucket, fresh)
    this.endGroup()
    return fresh
  }

  /** Records a DELETE of the key without applying it. The caller removes the key. */
  recordGone(bucket: number, node: number): void {
    this.keyspace.aim(this.own, bucket, node)
    this.own.op = OP_DELETE
    this.record(this.own)
  }

  /** Renames the key as `rename` does, but writes no records, because a job has already written them. */
  moveKey(change: Change, node: number): number {
    const {keyspace, watches} = this
    const {memory} = keyspace
    this.willChange(change.bucket)
    if (watches.isActive) {
      watches.touch(pageBytes(memory, node), keyOffset(memory, node), keyLength(memory, node))
      watches.touch(change.key, change.keyOff, change.keyLen)
    }
    const isBlessed = keyspace.blessed.has(change.bucket, node)
    if (!keyspace.blessed.isEmpty) this.#forgetBlessings(change, node)
    this.#makeWay(change)
    this.#undo?.rename(change, node)
    const fresh = keyspace.rename(change, node)
    if (isBlessed) this.setBlessed(change.bucket, fresh, true)
    return fresh
  }

  /** Does for both keys of a rename what their records of DELETE do on a replica. */
  #forgetBlessings(target: Change, source: number): void {
    this.keyspace.aim(this.own, target.bucket, source)
    for (const key of [target, this.own]) {
      this.#undo?.noteBlessing(key)
      this.keyspace.blessed.set(key, false)
    }
  }

  /**
   * Installs the node `value`, which a job has built, in place of the key's current node `target` (0 for a new key).
   */
  put(bucket: number, target: number, value: number): void {
    const {keyspace, own} = this
    this.willChange(bucket)
    keyspace.aim(own, bucket, value)
    if (this.watches.isActive) this.watches.touch(own.key, own.keyOff, own.keyLen)
    own.node = target
    if (target !== 0) keyspace.usage.carry(target, value)
    this.#makeWay(own)
    keyspace.enterNode(bucket, 0, value)
    // The job's record of DELETE has ended the protection on the replicas.
    own.op = OP_BLESS
    if (keyspace.blessed.hasKeyOf(own)) this.record(own)
    own.letGo()
  }

  /** Removes the key's current value, if any, so that a value built elsewhere can take its place. */
  #makeWay(change: Change): void {
    if (this.#undo !== null) this.#undo.clearKey(change)
    else if (change.node !== 0) this.keyspace.remove(change.bucket, change.node)
    this.noteNew(change)
  }

  /**
   * Advances seq by the number of records that rebuild the key's value, and writes them if the bucket has a listener.
   */
  #recordWhole(bucket: number, node: number): void {
    const {keyspace, own} = this
    const type = keyspace.types.of(node)
    const at = expireAt(keyspace.memory, node)
    keyspace.aim(own, bucket, node)
    if (type.parts !== null && this.writerOf(bucket) === null) {
      return this.skip(bucket, type.parts.count(node) + (at === NO_EXPIRY ? 0 : 1))
    }
    type.each(node, own, (part) => this.record(part))
    if (type.parts === null || at === NO_EXPIRY) return
    own.op = OP_EXPIRE_AT
    own.at = at
    this.record(own)
  }
}
