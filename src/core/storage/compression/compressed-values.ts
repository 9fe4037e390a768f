/**
 * Compresses the value of a key in place, and restores it. A compressed node keeps its key, type, expiry and usage, and
 * its value is
 *
 *   | dictionary u8, whose top bit is set if the value was large | plain length u24 | zstd's blocks |
 *
 * Only this folder reads such a value. `KeyStore.find` restores it, and code that meets a node in a table's scan reads
 * it through `reading`.
 *
 * A key that is read only once should stay compressed. So `find` gets the plain value as a *loan*: the old bytes are
 * kept until the request has ended, and are put back if the value has not changed.
 */
import {assert} from '../../../base/assert.ts'
import {READ_HEAD_BYTES, WRITTEN_HEAD_BYTES, Zstd, compressedBytesMax} from '../../../base/native/zstd.ts'
import {Change} from '../../../record/change.ts'
import {KIND_FIXED, blockSize} from '../keyspace/memory.ts'
import * as nodes from '../keyspace/node.ts'
import {PlainValue, VALUE_BYTES_MAX} from './plain-value.ts'
import type {TypedKeys} from './keys.ts'

const HEAD_BYTES = 4
const WAS_LARGE = 0x80
const DICTIONARIES_MAX = WAS_LARGE
/** A value is compressed only if its memory falls to this share. */
const SHARE_MAX = 7 / 8
/** Room for the loans of one request. Values beyond it stay plain until they are compressed again. */
const LOANS_BYTES = 4 * VALUE_BYTES_MAX

export class Dictionary {
  /** The compressed values and loans that need it. */
  users = 0
  readonly id: number
  readonly zstd: Zstd

  constructor(id: number, zstd: Zstd) {
    this.id = id
    this.zstd = zstd
  }
}

/** The offsets in `#lent` of a loan's key, of its compressed value, of the plain one, and of its end. */
interface Loan {
  readonly bucket: number
  readonly hash: number
  readonly type: number
  readonly keyAt: number
  readonly storedAt: number
  readonly plainAt: number
  readonly end: number
}

export class CompressedValues {
  /** The number of compressed values, the memory of their nodes, and the bytes by which they are shorter. */
  count = 0
  bytes = 0
  savedBytes = 0
  /** By bucket: how often a value has been compressed. */
  readonly versions = new Map<number, number>()
  /** Decides whether a compressed key that is about to be used is hot, and should stay plain. */
  isHot: (node: number, hash: number) => boolean = () => false
  readonly plain: PlainValue
  /** Dictionary 0 is empty, and always there. */
  readonly dictionaries: (Dictionary | undefined)[] = [new Dictionary(0, new Zstd(null))]
  readonly #keyspace: TypedKeys
  readonly #loans: Loan[] = []
  readonly #change = new Change()
  #buffers: {readonly lent: Buffer; readonly frame: Buffer} | null = null

  constructor(keyspace: TypedKeys) {
    this.#keyspace = keyspace
    this.plain = new PlainValue(keyspace)
  }

  get #lent(): Buffer {
    return this.#takeBuffers().lent
  }

  get #frame(): Buffer {
    return this.#takeBuffers().frame
  }

  #takeBuffers(): {readonly lent: Buffer; readonly frame: Buffer} {
    return (this.#buffers ??= {
      lent: Buffer.allocUnsafeSlow(LOANS_BYTES),
      frame: Buffer.allocUnsafeSlow(READ_HEAD_BYTES + compressedBytesMax(VALUE_BYTES_MAX)),
    })
  }

  /** Returns null if there are too many dictionaries. */
  addDictionary(zstd: Zstd): Dictionary | null {
    let id = 1
    while (this.dictionaries[id]) id++
    return id < DICTIONARIES_MAX ? (this.dictionaries[id] = new Dictionary(id, zstd)) : null
  }

  /** Frees the dictionaries that no value needs, and the memory that the others take to compress. */
  rest(): void {
    for (const dictionary of this.dictionaries) {
      if (dictionary === undefined || dictionary.users > 0 || dictionary.id === 0) dictionary?.zstd.rest()
      else {
        dictionary.zstd.close()
        this.dictionaries[dictionary.id] = undefined
      }
    }
  }

  /** The bytes that this value would take with the codec. */
  sizeWith(zstd: Zstd, value: Buffer): number {
    return HEAD_BYTES + zstd.compress(value, 0, value.length, this.#frame) - WRITTEN_HEAD_BYTES
  }

  /**
   * Compresses the value that `plain` has just read from this node, if that saves enough. Returns the bytes that the
   * value takes afterwards.
   */
  compress(bucket: number, node: number, {id, zstd}: Dictionary): number {
    const {memory, types} = this.#keyspace
    const {bytes, off, length} = this.plain
    const frame = this.#frame
    const from = WRITTEN_HEAD_BYTES - HEAD_BYTES
    const end = zstd.compress(bytes, off, length, frame)
    const size = nodes.blockBytes(nodes.nodeFlags(memory, node), nodes.keyLength(memory, node), end - from)
    if (end - from >= length || blockSize(size) > SHARE_MAX * types.of(node).memoryBytes(node, 1)) return length
    frame[from] = id | (nodes.isLarge(memory, node) ? WAS_LARGE : 0)
    frame.writeUIntLE(length, from + 1, HEAD_BYTES - 1)
    this.#store(bucket, this.#keyspace.hashOf(node), node, frame, from, end)
    this.versions.set(bucket, (this.versions.get(bucket) ?? 0) + 1)
    return end - from
  }

  #store(bucket: number, hash: number, node: number, stored: Buffer, from: number, to: number): void {
    const keyspace = this.#keyspace
    const {memory} = keyspace
    keyspace.bucketBytes.enter(bucket)
    const fresh = keyspace.allocLike(node, nodes.compressedFlags(nodes.typeOf(memory, node)), to - from)
    nodes.writeBytes(memory, fresh, nodes.valueOffset(memory, fresh), stored, from, to - from)
    this.note(fresh, 1)
    keyspace.exchange(bucket, node, fresh, hash)
  }

  /** Counts a compressed node that was made (`sign` is 1), or is about to be freed (-1). */
  note(node: number, sign: 1 | -1): void {
    this.count += sign
    this.bytes += sign * this.#keyspace.memory.capacity(node)
    this.savedBytes += sign * this.savedBytesOf(node)
    this.#dictionaryOf(this.#firstByte(node)).users += sign
  }

  /** 0 for a plain value. */
  savedBytesOf(node: number): number {
    const {memory} = this.#keyspace
    return nodes.isCompressed(memory, node) ? this.#plainLength(node) - nodes.valueLength(memory, node) : 0
  }

  #firstByte(node: number): number {
    const {memory} = this.#keyspace
    return nodes.pageBytes(memory, node)[nodes.valueOffset(memory, node)]!
  }

  #plainLength(node: number): number {
    const {memory} = this.#keyspace
    return nodes.pageView(memory, node).getUint32(nodes.valueOffset(memory, node), true) >>> 8
  }

  #dictionaryOf(firstByte: number): Dictionary {
    return this.dictionaries[firstByte & ~WAS_LARGE]!
  }

  /** Replaces a compressed node in its table by a plain one, which it returns. */
  restore(bucket: number, hash: number, node: number): number {
    const fresh = this.#plainCopy(bucket, node)
    if (!this.isHot(node, hash)) this.#lend(bucket, hash, node, fresh)
    this.#keyspace.exchange(bucket, node, fresh, hash)
    return fresh
  }

  /** Calls `read` with a plain node that has the key and its value, and is valid only during the call. */
  reading<Result>(bucket: number, node: number, read: (plain: number) => Result): Result {
    const keyspace = this.#keyspace
    if (!nodes.isCompressed(keyspace.memory, node)) return read(node)
    const copy = this.#plainCopy(bucket, node, KIND_FIXED)
    try {
      return read(copy)
    } finally {
      keyspace.dropDetached(copy)
    }
  }

  /** The node is in no table. Afterwards `plain` has its value. */
  #plainCopy(bucket: number, node: number, kind?: number): number {
    const keyspace = this.#keyspace
    const {memory} = keyspace
    const length = this.#plainLength(node)
    const firstByte = this.#firstByte(node)
    const {zstd} = this.#dictionaryOf(firstByte)
    const frame = this.#frame
    const blocksAt = nodes.valueOffset(memory, node) + HEAD_BYTES
    const blocksEnd = blocksAt - HEAD_BYTES + nodes.valueLength(memory, node)
    const end = READ_HEAD_BYTES + nodes.pageBytes(memory, node).copy(frame, READ_HEAD_BYTES, blocksAt, blocksEnd)
    keyspace.bucketBytes.enter(bucket)
    if ((firstByte & WAS_LARGE) !== 0) {
      zstd.decompress(frame, 0, end, this.plain.room(length), 0, length)
      keyspace.aim(this.#change, bucket, node)
      this.#change.at = nodes.expireAt(memory, node)
      return this.plain.buildLarge(this.#change)
    }
    const fresh = keyspace.allocLike(
      node,
      nodes.FLAG_PLAIN | nodes.flagsOfType(nodes.typeOf(memory, node)),
      length,
      kind,
    )
    zstd.decompress(frame, 0, end, nodes.pageBytes(memory, fresh), nodes.valueOffset(memory, fresh), length)
    this.plain.read(fresh)
    return fresh
  }

  #lend(bucket: number, hash: number, node: number, fresh: number): void {
    const {memory} = this.#keyspace
    const {bytes, off, length} = this.plain
    const keyAt = this.#loans.at(-1)?.end ?? 0
    const storedAt = keyAt + nodes.keyLength(memory, node)
    const plainAt = storedAt + nodes.valueLength(memory, node)
    if (plainAt + length > LOANS_BYTES) return
    const from = nodes.keyOffset(memory, node)
    // The value follows the key in the node.
    nodes.pageBytes(memory, node).copy(this.#lent, keyAt, from, from + plainAt - keyAt)
    const end = plainAt + bytes.copy(this.#lent, plainAt, off, off + length)
    this.#dictionaryOf(this.#firstByte(node)).users++
    this.#loans.push({bucket, hash, type: nodes.typeOf(memory, fresh), keyAt, storedAt, plainAt, end})
  }

  get hasLoans(): boolean {
    return this.#loans.length > 0
  }

  /** Ends all loans. Nodes move, so the caller must hold no pointer to one. */
  settle(): void {
    const keyspace = this.#keyspace
    const {memory} = keyspace
    const {plain} = this
    for (let loan; (loan = this.#loans.pop());) {
      const {bucket, hash, type, keyAt, storedAt, plainAt, end} = loan
      const lent = this.#lent
      const dictionary = this.#dictionaryOf(lent[storedAt]!)
      assert(dictionary.users-- > 0, 'a loan keeps its dictionary')
      const node = keyspace.locate(bucket, hash, lent, keyAt, storedAt - keyAt)
      if (node === 0 || nodes.isCompressed(memory, node) || nodes.typeOf(memory, node) !== type) continue
      if (nodes.isLarge(memory, node) !== ((lent[storedAt]! & WAS_LARGE) !== 0) || !plain.read(node)) continue
      if (lent.compare(plain.bytes, plain.off, plain.off + plain.length, plainAt, end) === 0)
        this.#store(bucket, hash, node, lent, storedAt, plainAt)
    }
  }
}

export type CompressedKeys = TypedKeys & {readonly compressed: CompressedValues}
