/**
 * The part of a `KeyType` that lists and JSON documents share. The parts are the elements of a `ListStore`, in order.
 */
import {DESCRIPTOR_BYTES} from '../../keyspace/dict.ts'
import {hashBytes} from '../../keyspace/hash.ts'
import {NO_EXPIRY, isLarge, tableOf} from '../../keyspace/node.ts'
import {OP_PART_CUT, OP_PART_SET} from '../../../../record/op.ts'
import {LABEL_BYTES, readLabel, writeLabel} from './list-labels.ts'
import {ListCursor} from './list-cursor.ts'
import type {Change} from '../../../../record/codec.ts'
import type {PartVisitor, PartsOfType} from '../type.ts'
import type {ListStore} from './list-store.ts'
import type {ExpiryEffects} from '../expiry-effects.ts'
import type {KeyStore} from '../../keyspace/key-store.ts'

/** The digest's initial value. Any number will do except 0, which is the digest of a missing key. */
const DIGEST_START = 7
/** The number of elements that one call of `scan` visits. */
const SCAN_STEP = 16

export abstract class LabelledType implements PartsOfType {
  readonly parts: PartsOfType = this
  readonly scansByName = true
  readonly #partType: number
  readonly #keyspace: KeyStore
  protected readonly store: ListStore
  protected readonly cursor: ListCursor
  readonly #label = Buffer.alloc(LABEL_BYTES)

  constructor(keyspace: KeyStore, store: ListStore, partType: number) {
    this.#keyspace = keyspace
    this.store = store
    this.cursor = new ListCursor(keyspace.memory, store)
    this.#partType = partType
  }

  apply(change: Change): number {
    return this.store.apply(change)
  }

  each(node: number, part: Change, visit: PartVisitor): void {
    // Use a new cursor, because `visit` may iterate over another list.
    const cursor = new ListCursor(this.#keyspace.memory, this.store)
    cursor.seek(node, 0)
    do {
      this.#fill(part, cursor)
      visit(part)
    } while (cursor.forward())
  }

  read(node: number, part: Change): boolean {
    const label = readLabel(part.part, part.partOff, part.partLen)
    if (!this.cursor.seekLabel(node, label) || this.cursor.at.label !== label) return false
    const {bytes, valueOff, valueLen} = this.cursor.at
    part.op = OP_PART_SET
    part.type = this.#partType
    part.setValue(bytes, valueOff, valueLen)
    part.at = NO_EXPIRY
    return true
  }

  #fill(part: Change, {at}: ListCursor): void {
    writeLabel(this.#label, at.label)
    part.op = OP_PART_SET
    part.type = this.#partType
    part.setPart(this.#label, 0, LABEL_BYTES)
    part.setValue(at.bytes, at.valueOff, at.valueLen)
    part.at = NO_EXPIRY
  }

  memoryBytes(node: number, samples: number): number {
    const {memory, dict} = this.#keyspace
    const own = memory.capacity(node)
    if (!isLarge(memory, node)) return own
    const table = tableOf(memory, node)
    const index = this.store.index(node)
    const looked = Math.min(index.length, Math.max(1, samples))
    let bytes = 0
    // The samples are spread out, because the first block may be twice as large as the others.
    for (let i = 0; i < looked; i++)
      bytes += memory.capacity(index.node(Math.floor(((i + 0.5) * index.length) / looked)))
    const ofBlocks = Math.round((bytes / looked) * index.length)
    return own + DESCRIPTOR_BYTES + dict.tableBytes(table) + index.bytes + ofBlocks
  }

  /** The digest covers the elements in their order; labels do not matter. */
  digest(node: number, seed: number): number {
    const cursor = this.cursor
    let sum = DIGEST_START
    cursor.seek(node, 0)
    do sum = hashBytes(cursor.at.bytes, cursor.at.valueOff, cursor.at.valueLen, (seed ^ sum) | 0)
    while (cursor.forward())
    return sum
  }

  count(node: number): number {
    return this.store.count(node)
  }

  /** Elements have no expiry. */
  expiring(): number {
    return 0
  }

  expire(_effects: ExpiryEffects, _bucket: number, node: number): number {
    return node
  }

  expireAll(effects: ExpiryEffects, bucket: number, node: number): void {
    effects.expire(bucket, node)
  }

  /** The scan's cursor is an element's label, so it stays valid when blocks are split or merged between calls. */
  scan(node: number, cursor: number, part: Change, visit: PartVisitor): number {
    if (this.store.count(node) === 0) return 0
    const at = new ListCursor(this.#keyspace.memory, this.store)
    if (!at.seekLabel(node, cursor)) return 0
    for (let i = 0; i < SCAN_STEP; i++) {
      this.#fill(part, at)
      visit(part)
      if (!at.forward()) return 0
    }
    return at.at.label
  }

  affected(cut: Change, part: Change, visit: PartVisitor): void {
    if (cut.op !== OP_PART_CUT) return
    const cursor = this.cursor
    const end = cut.valueLen === 0 ? Infinity : readLabel(cut.value, cut.valueOff, cut.valueLen)
    let isThere = cursor.seekLabel(cut.node, cut.partLen === 0 ? 0 : readLabel(cut.part, cut.partOff, cut.partLen))
    for (; isThere && cursor.at.label < end; isThere = cursor.forward()) {
      this.#fill(part, cursor)
      visit(part)
    }
  }

  make(change: Change): number {
    return this.store.make(change)
  }

  add(node: number, part: Change): void {
    this.store.add(node, part)
  }

  release(node: number): void {
    this.store.release(node)
  }

  moved(node: number): void {
    this.store.moved(node)
  }

  partMoved(node: number, block: number): void {
    this.store.blockMoved(node, block)
  }
}
