/**
 * Decides when values are compressed. It sweeps the pages in which a value may be waiting (`Memory.isDirty`).
 * Compressed nodes have pages of their own, so a swept page is usually left empty, and is freed. A value that does not
 * shrink gets FLAG_TRIED, and is left alone until it is replaced.
 *
 *   in the background      every few seconds, for the values that have not been used for a while
 *   when memory is full    at once and for all but the hot values, before anything is evicted or refused
 *   when data arrives      the same from half of the limit on, because files and copies have plain values
 *
 * Another node learns another dictionary, and may need a little more memory for the same data. So clients' writes stop
 * `reserveBytes` below the limit, and only data that arrives may use that room.
 */
import {GRANULE_MASK, PAGE_SHIFT} from '../keyspace/memory.ts'
import {FLAG_TRIED, isCompressible, nodeFlags, setFlags, valueLength} from '../keyspace/node.ts'
import {Learner, costOf} from './learner.ts'
import type {Prng} from '../../../base/prng.ts'
import type {CompressedKeys} from './compressed-values.ts'

/** A value is cold after this long without use, and is hot if it is used again within HOT_S. */
const COLD_S = 20
const HOT_S = 2
const ROUND_S = 10
/** From this share of the limit on, every value that is not hot is cold, and a round begins each second. */
const NEARLY_FULL = 0.9
const ARRIVAL_SHARE = 0.5
/** Full memory starts a new sweep only after this share of the limit has been allocated. */
const FRESH_SHARE = 0.01
/** The reserve is FRESH_SHARE of the limit, and this share of the compressed values. */
const RESERVE_SHARE = 0.04
/** When memory is full, hot values may stay plain up to this share of the limit. */
const HOT_SHARE = 0.05
const HOT_KEYS = 1 << 16
/** The budget of one call of `squeeze`. */
export const SQUEEZE_BUDGET = 256
const VISIT_COST = 0.05
const VISITS_PER_STEP = 512
/** Among PROBE_BYTES bytes, random data has more than RANDOM_BYTES_MIN different ones, and text has fewer. */
const PROBE_BYTES = 256
const RANDOM_BYTES_MIN = 140

type Steps = Generator<number, void, void>

export class Compressor {
  /** The setting `compress-values`. Values that are compressed stay so until they are used. */
  isOn = true
  /** The node's memory limit, or 0. Without one, `systemBytes` bounds the plain values that arrive; 0: nothing does. */
  limitBytes = 0
  systemBytes = 0
  /** The smallest limit of a database, or Infinity. */
  databaseBytes = Infinity
  /** True while the cluster may have nodes that cannot compress. Clients may then not use the memory that is saved. */
  mustFitPlain: () => boolean = () => false
  readonly #keyspace: CompressedKeys
  readonly #random: Prng
  readonly #learners = new Map<number, Learner>()
  /** The hashes of the keys that have stayed plain because they are hot. */
  #hot: Int32Array | null = null
  #sweep: Steps | null = null
  #isSqueezing = false
  #roundAt = 0
  /** `Memory.allocatedBytes` at the start of the last sweep for full memory. */
  #squeezedAt = 0
  readonly #seen = new Uint8Array(256)

  constructor(keyspace: CompressedKeys, random: Prng) {
    this.#keyspace = keyspace
    this.#random = random
    keyspace.compressed.isHot = (node, hash) => this.#keepsPlain(node, hash)
  }

  get #roomBytes(): number {
    return this.limitBytes || this.systemBytes || Infinity
  }

  get reserveBytes(): number {
    const {bytes, savedBytes} = this.#keyspace.compressed
    return this.mustFitPlain()
      ? savedBytes
      : Math.min(savedBytes, FRESH_SHARE * this.limitBytes + RESERVE_SHARE * bytes)
  }

  get isBusy(): boolean {
    return this.#sweep !== null
  }

  tick(): void {
    const {usage, memory, compressed} = this.#keyspace
    const isNearlyFull = memory.usedBytes > NEARLY_FULL * this.#roomBytes
    if (this.#sweep !== null || Math.abs(usage.clock - this.#roundAt) < (isNearlyFull ? 1 : ROUND_S)) return
    this.#roundAt = usage.clock
    if (this.isOn && memory.hasDirtyPages) this.#begin(isNearlyFull ? HOT_S : COLD_S)
    else compressed.rest()
  }

  /** Returns what is left of the budget. Nodes move, so the caller must hold no pointer to one. */
  work(budget: number): number {
    let left = budget
    if (!this.isOn) this.#sweep = null
    while (this.#sweep !== null && left > 0) {
      const step = this.#sweep.next()
      if (step.done === true) this.#sweep = null
      else left -= step.value
    }
    return Math.max(left, 0)
  }

  /**
   * Takes one step to compress values that are not cold yet. False if that cannot free memory now. With `isThorough` it
   * also sweeps for a few new values.
   */
  squeeze(isThorough = false): boolean {
    const {memory} = this.#keyspace
    if (!this.isOn) return false
    if (this.#sweep === null || !this.#isSqueezing) {
      const freshBytesMin = isThorough ? 0 : FRESH_SHARE * Math.min(this.#roomBytes, this.databaseBytes)
      if (memory.allocatedBytes - this.#squeezedAt <= freshBytesMin || !memory.hasDirtyPages) return false
      this.#squeezedAt = memory.allocatedBytes
      // A sweep that is under way goes on first, because it may be in the middle of a page or a training.
      const begun = this.#sweep
      this.#begin(0)
      if (begun !== null) this.#sweep = chain(begun, this.#sweep!)
    }
    this.work(SQUEEZE_BUDGET)
    return true
  }

  /** Call it as data arrives from a file or another node. */
  keepUp(): void {
    const keyspace = this.#keyspace
    if (keyspace.compressed.hasLoans) keyspace.compressed.settle()
    while (keyspace.memory.usedBytes > ARRIVAL_SHARE * this.#roomBytes && this.squeeze());
  }

  /** Compresses every value that is not hot. */
  squeezeAll(): void {
    while (this.squeeze(true));
    this.#keyspace.collect(Number.MAX_SAFE_INTEGER)
  }

  #begin(idleMinS: number): void {
    this.#isSqueezing = idleMinS === 0
    this.#sweep = this.#sweepPages(idleMinS)
  }

  *#sweepPages(idleMinS: number): Steps {
    const {memory} = this.#keyspace
    const room = {hotBytes: HOT_SHARE * Math.min(this.#roomBytes, this.databaseBytes)}
    for (let page = 1; page < memory.pageLimit; page++) {
      if (memory.isDirty[page] === 0) continue
      memory.isDirty[page] = 0
      if (memory.isPlainPage(page)) yield* this.#sweepPage(page, idleMinS, room)
    }
  }

  *#sweepPage(page: number, idleMinS: number, room: {hotBytes: number}): Steps {
    const keyspace = this.#keyspace
    const {memory, usage} = keyspace
    const step = memory.blockGranules(page)
    // The page may be freed at any time, and its number may then be used for other blocks.
    const isThere = (): boolean => memory.isPlainPage(page) && memory.blockGranules(page) === step
    for (let granule = 0, visits = 1; isThere() && granule < memory.freshGranule(page); granule += step, visits++) {
      const node = (page << PAGE_SHIFT) | (granule & GRANULE_MASK)
      const flags = nodeFlags(memory, node)
      if (flags !== 0 && (flags & FLAG_TRIED) === 0 && isCompressible(flags, valueLength(memory, node))) {
        const idleS = usage.idleSecondsMin(node)
        const isSpared =
          idleMinS === 0 ? idleS < HOT_S && this.#isKnownHot(node) && (room.hotBytes -= 8 * step) > 0 : idleS < idleMinS
        const learner = isSpared ? null : this.#learnerOf(node)
        if (learner === null) memory.isDirty[page] = 1
        else if (!learner.isDue) yield this.#compress(node, learner)
        else {
          yield* learner.learn()
          granule -= step
        }
      } else if (visits % VISITS_PER_STEP === 0) yield VISITS_PER_STEP * VISIT_COST
    }
    yield 1
  }

  #learnerOf(node: number): Learner {
    const tag = this.#keyspace.tags.of(node)
    return this.#learners.get(tag) ?? this.#learners.getOrInsert(tag, new Learner(this.#keyspace, tag, this.#random))
  }

  /** Returns the cost. */
  #compress(node: number, learner: Learner): number {
    const keyspace = this.#keyspace
    const {memory, compressed} = keyspace
    const bucket = keyspace.bucketOf(node)
    // A value that a job is building, or that an undo may bring back, gets its turn when it enters its table.
    if (!keyspace.isReachable(bucket, node)) return 1
    const isWorthTrying = !keyspace.tags.isReceipt(node) && compressed.plain.read(node) && !this.#looksRandom()
    const {length} = compressed.plain
    if (isWorthTrying) learner.noteKey(bucket, node)
    const stored = isWorthTrying ? compressed.compress(bucket, node, learner.dictionary) : length
    if (stored === length) setFlags(memory, node, nodeFlags(memory, node) | FLAG_TRIED)
    if (isWorthTrying) learner.noteResult(length, stored)
    return isWorthTrying ? costOf(length) : 1
  }

  /** Tells encrypted and compressed data at a small part of the cost of a try. */
  #looksRandom(): boolean {
    const {bytes, off, length} = this.#keyspace.compressed.plain
    const seen = this.#seen.fill(0)
    const probed = Math.min(length, PROBE_BYTES)
    const from = off + ((length - probed) >> 1)
    let different = 0
    for (let at = from; at < from + probed; at++) {
      different += 1 - seen[bytes[at]!]!
      seen[bytes[at]!] = 1
    }
    return different > Math.min(RANDOM_BYTES_MIN, 0.75 * probed)
  }

  #isKnownHot(node: number): boolean {
    const hash = this.#keyspace.hashOf(node)
    return this.#hot?.[hash & (HOT_KEYS - 1)] === hash
  }

  #keepsPlain(node: number, hash: number): boolean {
    const {memory, usage, compressed} = this.#keyspace
    const neededBytes = memory.usedBytes + compressed.savedBytesOf(node) + this.reserveBytes / 2
    if ((this.isOn && !usage.wasUsedWithin(node, HOT_S)) || neededBytes > this.#roomBytes) return false
    ;(this.#hot ??= new Int32Array(HOT_KEYS))[hash & (HOT_KEYS - 1)] = hash
    return true
  }
}

function* chain(first: Steps, second: Steps): Steps {
  yield* first
  yield* second
}
