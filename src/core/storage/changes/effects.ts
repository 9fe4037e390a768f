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
import {SHARED_READ_BYTES} from '../../../constants.ts'
import {assert} from '../../../base/assert.ts'
import {keyBucket} from '../../../base/crc16.ts'
import {Change, NO_EXPIRY, PartsReader, type LongFrame} from '../../../record/codec.ts'
import {flushMark} from '../../../record/flush-mark.ts'
import {OP_DELETE, OP_EXPIRE_AT, OP_PERSIST, OP_SET, OP_SET_RANGE} from '../../../record/op.ts'
import {expireAt, keyLength, keyOffset, pageBytes} from '../keyspace/node.ts'
import {EVENT_EVICTED, EVENT_EXPIRED, EVENT_NEW, KeyEvents, type KeyEventListener} from './events.ts'
import {NotApplied, isOutOfMemory} from './not-applied.ts'
import {BatchFeed} from './batch-feed.ts'
import {Watches} from './watches.ts'
import type {Keyspace} from '../keyspace/keyspace.ts'
import type {UncommittedRecords} from './uncommitted-records.ts'
import type {UndoLog} from './undo-log.ts'
import type {Types} from '../types/registry.ts'

export interface EffectsOwner extends KeyEventListener {
  /** False: an expired key is only hidden, because another node is its master, writes are paused or it is fenced. */
  mayExpire(bucket: number, node: number): boolean
}

/** For a keyspace that serves no client. */
export const NO_OWNER: EffectsOwner = {mayExpire: () => true, publish: () => undefined, indexOf: (tag) => tag}

export class Effects extends BatchFeed {
  readonly keyspace: Keyspace
  readonly #types: Types
  readonly watches = new Watches()
  readonly events: KeyEvents
  /** For the command that runs: it fills it when it has looked everything up, and applies it at once. */
  readonly change = new Change()
  /**
   * For what happens to a key that is there, by a look at it too: it is deleted, or it expires, or a part of it does.
   */
  readonly own = new Change()
  expiredKeys = 0
  expiredFields = 0
  evictedKeys = 0
  readonly #owner: EffectsOwner
  /** The bucket whose changes can still be taken back, or -1. */
  #tentative = -1
  #undo: UndoLog | null = null
  readonly #parts = new PartsReader()
  /** The records of the hold that is taking a step, or null. */
  uncommitted: UncommittedRecords | null = null
  /** Injected bug `script-twice`. */
  undoesNothing = false

  constructor(keyspace: Keyspace, owner: EffectsOwner) {
    super()
    this.#owner = owner
    this.events = new KeyEvents(owner)
    this.keyspace = keyspace
    this.#types = keyspace.types
  }

  /** Without a node it answers for every key of the bucket. */
  mayExpire(bucket: number, node = 0): boolean {
    return this.#owner.mayExpire(bucket, node)
  }

  /** Brings the change about. `change.node`: the key's node now, or 0. Returns its new node, 0 = the key is gone. */
  apply(change: Change): number {
    try {
      return this.#apply(change)
    } catch (error) {
      // A string gets its memory before anything is changed.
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
    // The buffer of a large request ends with it.
    if (change.valueOff + change.valueLen > SHARED_READ_BYTES && change === this.change) change.letGo()
    return node
  }

  /**
   * As `apply` for each pair of a PARTS change whose key is missing. Returns 0, and has done nothing, unless it can
   * make the hash at once.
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

  /** As `apply`, of a SET whose node, and perhaps its record, a job has built in steps. */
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

  /** The bucket's changes from now until `endTentative` are one group, and can be taken back. */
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
    super.breakOff()
  }

  /** For a step of a long script, whose hold keeps the records: changes go into this log. Null ends the step. */
  useUndo(undo: UndoLog | null): void {
    this.#undo = undo
  }

  get isTentative(): boolean {
    return this.#undo !== null
  }

  /**
   * False while a long change of the bucket is under way. A script or a hold that runs now changes only its own
   * buckets.
   */
  takesChanges(bucket: number): boolean {
    if (this.#tentative >= 0) return this.#tentative === bucket || this.alsoHeld.has(bucket)
    return this.uncommitted === null ? !this.isBusy(bucket) : this.uncommitted.has(bucket)
  }

  /** The string that the change names is about to be made, or written where it lies; `written` follows. */
  willWrite(change: Change): void {
    this.willChange(change.bucket)
    if (change.node === 0) this.noteNew(change)
    this.#undo?.copy(change)
  }

  /** The value of this key was written where it lies. */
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

  /** Sets the key's expiry, or takes it away (NO_EXPIRY). Returns the key's node. */
  setExpiry(bucket: number, node: number, at: number): number {
    this.own.at = at
    return this.#applyOwn(at === NO_EXPIRY ? OP_PERSIST : OP_EXPIRE_AT, bucket, node)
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
    const writer = this.next(bucket)
    if (writer !== null) writer.clear(bucket, this.epoch[bucket]!, this.seq[bucket]!, this.time)
    this.keyspace.clearBucket(bucket)
  }

  /** Empties the bucket but for these keys, which its records rebuild. The caller tells the watches. */
  clearExcept(bucket: number, kept: readonly number[]): void {
    this.willChange(bucket)
    this.beginGroup()
    for (const node of kept) this.keyspace.detach(bucket, node)
    this.#clear(bucket)
    for (const node of kept) {
      this.keyspace.enterNode(bucket, 0, node)
      this.#recordWhole(bucket, node)
    }
    this.endGroup()
  }

  /** Empties every bucket but for its receipts: FLUSHALL. */
  clearAll(isOurs: (bucket: number) => boolean, flushId?: string): void {
    const {keyspace} = this
    if (this.watches.isActive) this.watches.touchAll((key) => this.has(key))
    for (let bucket = keyspace.nextBucket(0); bucket >= 0; bucket = keyspace.nextBucket(bucket + 1)) {
      if (!isOurs(bucket) || keyspace.visibleCount(bucket) === 0) continue
      this.beginFlush(bucket, flushId)
      if (keyspace.tags.receiptCount(bucket) === 0) this.#clear(bucket)
      else this.clearExcept(bucket, keyspace.tags.receiptNodes(bucket))
      this.endGroup()
    }
  }

  /** Begins the group of a flush in one of its buckets. */
  beginFlush(bucket: number, flushId: string | undefined): void {
    this.beginGroup()
    if (flushId !== undefined) this.record(flushMark(flushId, bucket))
  }

  /** True if the key is there, expired or not. */
  has(key: Buffer): boolean {
    const {keyspace} = this
    const bucket = keyBucket(key, 0, key.length)
    return keyspace.find(bucket, keyspace.hash(key, 0, key.length), key, 0, key.length) !== 0
  }

  /** The key's time has come. */
  expire(bucket: number, node: number): void {
    if (this.mayExpire(bucket, node)) this.deleteExpired(bucket, node)
  }

  deleteExpired(bucket: number, node: number): void {
    if (!this.keyspace.tags.isReceipt(node)) this.expiredKeys++
    this.#deleteAs(EVENT_EXPIRED, 'expired', bucket, node)
  }

  #deleteAs(kind: number, event: string, bucket: number, node: number): void {
    const key = this.keyFor(kind, node)
    this.deleteOfNode(bucket, node)
    if (key !== null) this.events.emit(kind, event, key, 0, key.length)
  }

  /** Deletes a key because this node says so, not a client. */
  deleteOfNode(bucket: number, node: number): void {
    const mark = this.footprint.mark()
    this.watches.isOfNode = true
    this.delete(bucket, node)
    this.watches.isOfNode = false
    this.footprint.rewind(mark)
  }

  /** A copy of the key if someone wants events of these kinds, else null: the node is about to go. */
  keyFor(kinds: number, node: number): Buffer | null {
    if ((this.events.mask & kinds) === 0) return null
    const {memory} = this.keyspace
    const from = keyOffset(memory, node)
    return Buffer.from(pageBytes(memory, node).subarray(from, from + keyLength(memory, node)))
  }

  /** The change makes a key that was not there. */
  noteNew({key, keyOff, keyLen}: Change): void {
    if ((this.events.mask & EVENT_NEW) !== 0) this.events.emit(EVENT_NEW, 'new', key, keyOff, keyLen)
  }

  /** Room is needed. */
  evict(bucket: number, node: number): void {
    if (!this.keyspace.tags.isReceipt(node)) this.evictedKeys++
    this.#deleteAs(EVENT_EVICTED, 'evicted', bucket, node)
  }

  /**
   * The value of `node` moves to another key: the change is the DELETE of that, which has `change.node` now, or 0.
   * Returns the new node.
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

  /** The record that a key is gone, which the caller takes away. */
  recordGone(bucket: number, node: number): void {
    this.keyspace.aim(this.own, bucket, node)
    this.own.op = OP_DELETE
    this.record(this.own)
  }

  /** The change of `rename` without its records: a job has written them. */
  moveKey(change: Change, node: number): number {
    const {keyspace, watches} = this
    const {memory} = keyspace
    this.willChange(change.bucket)
    if (watches.isActive) {
      watches.touch(pageBytes(memory, node), keyOffset(memory, node), keyLength(memory, node))
      watches.touch(change.key, change.keyOff, change.keyLen)
    }
    this.#makeWay(change)
    this.#undo?.rename(change, node)
    return keyspace.rename(change, node)
  }

  /** Puts a value that a job has built in the place of its key's node `target`, or of none (0). */
  put(bucket: number, target: number, value: number): void {
    const {keyspace, own} = this
    this.willChange(bucket)
    keyspace.aim(own, bucket, value)
    if (this.watches.isActive) this.watches.touch(own.key, own.keyOff, own.keyLen)
    own.node = target
    if (target !== 0) keyspace.usage.carry(target, value)
    this.#makeWay(own)
    keyspace.enterNode(bucket, 0, value)
    own.letGo()
  }

  /** The change's key is about to get a value that was made elsewhere. */
  #makeWay(change: Change): void {
    if (this.#undo !== null) this.#undo.clearKey(change)
    else if (change.node !== 0) this.keyspace.remove(change.bucket, change.node)
    this.noteNew(change)
  }

  /** Advances seq by what it takes to rebuild the key's value, and writes those records if someone listens. */
  #recordWhole(bucket: number, node: number): void {
    const {keyspace, own} = this
    const type = keyspace.types.of(node)
    const at = expireAt(keyspace.memory, node)
    keyspace.aim(own, bucket, node)
    if (type.parts !== null && this.listener(bucket) === null) {
      return this.skip(bucket, type.parts.count(node) + (at === NO_EXPIRY ? 0 : 1))
    }
    type.each(node, own, (part) => this.record(part))
    if (type.parts === null || at === NO_EXPIRY) return
    own.op = OP_EXPIRE_AT
    own.at = at
    this.record(own)
  }
}
