/** The `KeyType` of streams. Their parts are described in part-name.ts, and stored by part-store.ts. */
import {BUCKET_COUNT} from '../../../../constants.ts'
import {Change, NO_EXPIRY} from '../../../../record/codec.ts'
import {OP_PART_CUT, OP_PART_SET} from '../../../../record/op.ts'
import {DESCRIPTOR_BYTES} from '../../keyspace/dict.ts'
import {hashBytes} from '../../keyspace/hash.ts'
import {TYPE_STREAM, isLarge, pageBytes, tableOf, valueOffset} from '../../keyspace/node.ts'
import {RECORDED_AT, RECORDED_BYTES} from './head.ts'
import {PartCursor} from './part-cursor.ts'
import {ENTRY, GROUPS, HEAD, KIND_AT, OF_CONSUMER_PENDING, PartName} from './part-name.ts'
import {ForeignStream} from './stream-foreign.ts'
import {PART_OF_STREAM} from './part-value.ts'
import type {KeyType, PartVisitor, PartsOfType} from '../type.ts'
import type {StreamStore} from './stream-store.ts'
import type {ExpiryEffects} from '../expiry-effects.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

/** The digest's initial value. Any number will do except 0, which is the digest of a missing key. */
const DIGEST_START = 13
/** The number of parts that one call of `scan` visits. */
const SCAN_STEP = 16
/**
 * The positions of at most this many running scans are remembered. Beyond that, the least recently used is forgotten
 * and its scan restarts. A restore may compute the checksums of all buckets at once, and a restart would spoil one.
 */
const MARKS_MAX = BUCKET_COUNT
const HEAD_NAME = new PartName().head()

export class StreamType implements KeyType, PartsOfType {
  readonly code = TYPE_STREAM
  readonly name = 'stream'
  readonly parts = this
  readonly foreign: ForeignStream
  readonly #keyspace: KeyStore
  readonly #store: StreamStore
  /**
   * The name at which each running scan continues, by its cursor. A name is too long to be the numeric cursor itself.
   */
  readonly #marks = new Map<number, PartName>()
  #lastMark = 0
  /** The cursor that `read` and `affected` use. */
  readonly #cursor: PartCursor
  readonly #name = new PartName()

  constructor(keyspace: KeyStore, store: StreamStore) {
    this.#keyspace = keyspace
    this.#store = store
    this.#cursor = new PartCursor(keyspace.memory, store.parts)
    this.foreign = new ForeignStream(keyspace, store)
  }

  apply(change: Change): number {
    return this.#store.apply(change)
  }

  each(node: number, part: Change, visit: PartVisitor): void {
    this.#readHead(node, part)
    visit(part)
    // Use a new cursor, because `visit` may iterate over another stream.
    const cursor = new PartCursor(this.#keyspace.memory, this.#store.parts)
    const name = new PartName().head()
    for (let isThere = cursor.seek(node, name); isThere; isThere = cursor.forward()) {
      if (this.#fill(part, cursor, new PartName())) visit(part)
    }
  }

  read(node: number, part: Change): boolean {
    const name = this.#name.read(part.part, part.partOff, part.partLen)
    if (name.bytes[0] === HEAD) {
      this.#readHead(node, part)
      return true
    }
    if (name.bytes[0] === ENTRY && this.#store.parts.head.isAboveAll(node, name)) return false
    const cursor = this.#cursor
    return cursor.seek(node, name) && cursor.at.isAt(name) && this.#fill(part, cursor, name)
  }

  #readHead(node: number, part: Change): void {
    const {memory} = this.#keyspace
    const {bytes, length} = HEAD_NAME
    part.op = OP_PART_SET
    part.type = PART_OF_STREAM
    part.setPart(bytes, 0, length)
    part.setValue(pageBytes(memory, node), valueOffset(memory, node) + RECORDED_AT, RECORDED_BYTES)
    part.at = NO_EXPIRY
  }

  /**
   * Fills `part` with the record of the cursor's current part. Returns false for a derived part, which has no record.
   */
  #fill(part: Change, {at}: PartCursor, name: PartName): boolean {
    at.readName(name)
    const {bytes, length} = name
    if (bytes[0] === GROUPS && bytes[KIND_AT] === OF_CONSUMER_PENDING) return false
    part.op = OP_PART_SET
    part.type = PART_OF_STREAM
    part.setPart(bytes, 0, length)
    part.setValue(at.bytes, at.valueOff, at.valueLen)
    part.at = NO_EXPIRY
    return true
  }

  encoding(): string {
    return 'stream'
  }

  memoryBytes(node: number, samples: number): number {
    const {memory, dict} = this.#keyspace
    const own = memory.capacity(node)
    if (!isLarge(memory, node)) return own
    const table = tableOf(memory, node)
    const index = this.#store.parts.index(node)
    const looked = Math.min(index.length, Math.max(1, samples))
    let bytes = 0
    for (let i = 0; i < looked; i++) bytes += memory.capacity(this.#store.parts.blockNode(node, i))
    const ofBlocks = looked === 0 ? 0 : Math.round((bytes / looked) * index.length)
    return own + DESCRIPTOR_BYTES + dict.tableBytes(table) + index.bytes + ofBlocks
  }

  digest(node: number, seed: number): number {
    let sum = DIGEST_START
    this.each(node, new Change(), ({part, partOff, partLen, value, valueOff, valueLen}) => {
      sum = hashBytes(part, partOff, partLen, (seed ^ sum) | 0)
      sum = hashBytes(value, valueOff, valueLen, (seed ^ sum) | 0)
    })
    return sum
  }

  /** The number of parts that have records: the stored parts minus the derived ones, plus the head. */
  count(node: number): number {
    const {head} = this.#store.parts
    return head.parts(node) - head.derived(node) + 1
  }

  /** No part of a stream has an expiry. */
  expiring(): number {
    return 0
  }

  expire(_effects: ExpiryEffects, _bucket: number, node: number): number {
    return node
  }

  expireAll(effects: ExpiryEffects, bucket: number, node: number): void {
    effects.expire(bucket, node)
  }

  scan(node: number, cursor: number, part: Change, visit: PartVisitor): number {
    const known = this.#marks.get(cursor)
    this.#marks.delete(cursor)
    if (known === undefined) {
      this.#readHead(node, part)
      visit(part)
    }
    const at = new PartCursor(this.#keyspace.memory, this.#store.parts)
    const name = known ?? new PartName().head()
    if (!at.seek(node, name)) return 0
    for (let i = 0; i < SCAN_STEP; i++) {
      if (this.#fill(part, at, new PartName())) visit(part)
      if (!at.forward()) return 0
    }
    at.at.readName(name)
    const mark = known === undefined ? ++this.#lastMark : cursor
    this.#marks.set(mark, name)
    if (this.#marks.size > MARKS_MAX) this.#marks.delete(this.#marks.keys().next().value!)
    return mark
  }

  /** Visits the head, which any change may alter, and for a cut also the parts that it removes. */
  affected(change: Change, part: Change, visit: PartVisitor): void {
    this.#readHead(change.node, part)
    visit(part)
    if (change.op !== OP_PART_CUT) return
    const cursor = this.#cursor
    const from = new PartName().read(change.part, change.partOff, change.partLen)
    const end = new PartName().read(change.value, change.valueOff, change.valueLen)
    const count = cursor.seek(change.node, from) ? cursor.countUntil(end, Infinity) : 0
    cursor.seek(change.node, from)
    for (let i = 0; i < count; i++, cursor.forward()) if (this.#fill(part, cursor, this.#name)) visit(part)
  }

  make(change: Change): number {
    return this.#store.parts.makeLarge(change)
  }

  add(node: number, part: Change): void {
    this.#store.add(node, part)
  }

  release(node: number): void {
    this.#store.parts.release(node)
  }

  moved(node: number): void {
    this.#keyspace.dict.setOwner(tableOf(this.#keyspace.memory, node), node)
  }
}
