/**
 * Keeps the dictionary of one database fit for its data. From time to time, and when values compress worse than they
 * did, it trains a new dictionary, and takes it if it does better on values that it was not trained on. Values that are
 * compressed keep their dictionary.
 */
import {NO_TAG, tagBucket} from '../../../base/database-tag.ts'
import {Zstd} from '../../../base/native/zstd.ts'
import {keyLength, keyOffset, pageBytes} from '../keyspace/node.ts'
import {SAMPLED_BYTES_MAX, SHARERS_MIN, train} from './train.ts'
import type {Prng} from '../../../base/prng.ts'
import type {CompressedKeys, Dictionary} from './compressed-values.ts'

type Steps<Result = void> = Generator<number, Result, void>

const SAMPLES_MAX = 2048
const SAMPLE_BYTES_MAX = 8 * 1024
const SAMPLES_MIN = 4 * SHARERS_MIN
/** One sample in this many is kept out of the training, to judge it. */
const JUDGING_EVERY = 8
/** A new dictionary must bring the samples to this share of what the old one does. */
const BETTER_SHARE = 0.95
/** The next training comes after as many bytes as all that were compressed before, within these bounds. */
const INTERVAL_BYTES_MIN = 16 * 1024
const INTERVAL_BYTES_MAX = 64 * 1024 * 1024
/** A training comes sooner if the values of one window take this much more than the judged samples did. */
const WINDOW_BYTES = 256 * 1024
const WORSE_FACTOR = 1.25
const RECENT_MAX = 1024
const KEY_BYTES_MAX = 1024

export class Learner {
  readonly #keyspace: CompressedKeys
  readonly #tag: number
  readonly #random: Prng
  #dictionary: Dictionary | null = null
  #seenBytes = 0
  #dueAt = 0
  #expectedShare = 1
  #window = {plainBytes: 0, storedBytes: 0}
  /** Some of the keys that were compressed lately. They make a new kind of value count, while it is still rare. */
  #recent: {readonly bucket: number; readonly key: Buffer}[] = []
  #recentSeen = 0

  /** `tag`: the tag with which the keys begin, or NO_TAG. */
  constructor(keyspace: CompressedKeys, tag: number, random: Prng) {
    this.#keyspace = keyspace
    this.#tag = tag
    this.#random = random
  }

  get dictionary(): Dictionary {
    return this.#dictionary ?? this.#keyspace.compressed.dictionaries[0]!
  }

  /** True if `learn` should run before the next value is compressed. */
  get isDue(): boolean {
    const dictionary = this.#dictionary
    if (dictionary !== null && this.#keyspace.compressed.dictionaries[dictionary.id] !== dictionary) {
      // All its values are gone, so the database starts afresh.
      this.#dictionary = null
      this.#seenBytes = this.#dueAt = 0
    }
    return this.#seenBytes >= this.#dueAt
  }

  /** Call it before the node is compressed. */
  noteKey(bucket: number, node: number): void {
    const {memory} = this.#keyspace
    const place = this.#recentSeen < RECENT_MAX ? this.#recentSeen : this.#random.below(this.#recentSeen + 1)
    if (keyLength(memory, node) > KEY_BYTES_MAX || (this.#recentSeen++, place >= RECENT_MAX)) return
    const from = keyOffset(memory, node)
    this.#recent[place] = {
      bucket,
      key: Buffer.from(pageBytes(memory, node).subarray(from, from + keyLength(memory, node))),
    }
  }

  noteResult(plainBytes: number, storedBytes: number): void {
    const window = this.#window
    this.#seenBytes += plainBytes
    window.storedBytes += storedBytes
    if ((window.plainBytes += plainBytes) < WINDOW_BYTES) return
    const share = window.storedBytes / window.plainBytes
    if (share > WORSE_FACTOR * this.#expectedShare) {
      this.#dueAt = 0
      this.#expectedShare = share
    }
    this.#window = {plainBytes: 0, storedBytes: 0}
  }

  /** Yields the cost of each step. The keyspace may change between them. */
  *learn(): Steps {
    const {compressed} = this.#keyspace
    this.#dueAt = this.#seenBytes + Math.min(INTERVAL_BYTES_MAX, Math.max(INTERVAL_BYTES_MIN, this.#seenBytes))
    const samples = yield* this.#takeSamples()
    if (samples.length < SAMPLES_MIN) return
    const judging = samples.filter((_, i) => i % JUDGING_EVERY === 0)
    const training = samples.filter((_, i) => i % JUDGING_EVERY !== 0)
    const zstd = new Zstd(yield* train(training, this.#random))
    let [plainBytes, oldBytes, newBytes] = [0, 0, 0]
    for (const sample of judging) {
      plainBytes += sample.length
      oldBytes += compressed.sizeWith(this.dictionary.zstd, sample)
      newBytes += compressed.sizeWith(zstd, sample)
      yield 2 * costOf(sample.length)
    }
    const better = newBytes < BETTER_SHARE * oldBytes ? compressed.addDictionary(zstd) : null
    if (better === null) zstd.close()
    this.#dictionary = better ?? this.#dictionary
    this.#expectedShare = Math.max(better ? 0 : this.#expectedShare, (better ? newBytes : oldBytes) / plainBytes)
    if (this.#seenBytes === 0) this.#dueAt = Math.max(this.#dueAt, JUDGING_EVERY * plainBytes)
  }

  /** Copies the values of different keys: in turn a recent one, and a random one. */
  *#takeSamples(): Steps<Buffer[]> {
    const {memory, compressed, tags} = this.#keyspace
    const {plain} = compressed
    const samples: Buffer[] = []
    const taken = new Set<number>()
    const recent = this.#recent
    let room = SAMPLED_BYTES_MAX
    this.#recent = []
    this.#recentSeen = 0
    const tries = Math.min(2 * SAMPLES_MAX, 4 * this.#keyspace.keyCount)
    for (let i = 0; i < tries && samples.length < SAMPLES_MAX && room >= SAMPLE_BYTES_MAX; i++) {
      const node = (i % 2 === 0 && this.#locate(recent.pop())) || this.#randomNode()
      const isNew =
        node !== 0 && tags.of(node) === this.#tag && taken.size < taken.add(this.#keyspace.hashOf(node)).size
      const copy = (one: number): Buffer | null =>
        plain.read(one)
          ? Buffer.from(plain.bytes.subarray(plain.off, plain.off + Math.min(plain.length, SAMPLE_BYTES_MAX)))
          : null
      const cost = isNew ? costOf(memory.capacity(node)) / 4 : 0
      const sample = isNew ? compressed.reading(this.#keyspace.bucketOf(node), node, copy) : null
      if (sample !== null) room -= samples[samples.push(sample) - 1]!.length
      yield 1 + cost
    }
    return samples
  }

  #locate(named?: {readonly bucket: number; readonly key: Buffer}): number {
    if (named === undefined) return 0
    const {bucket, key} = named
    return this.#keyspace.locate(bucket, this.#keyspace.hash(key, 0, key.length), key, 0, key.length)
  }

  #randomNode(): number {
    const keyspace = this.#keyspace
    const chance = (): number => this.#random.next32() / 2 ** 32
    if (this.#tag === NO_TAG) return keyspace.fairKey(chance)
    return keyspace.fairNode(keyspace.table(tagBucket(this.#tag)), chance)
  }
}

/** The cost of compressing a value, in the units of a step's budget. */
export function costOf(bytes: number): number {
  return 6 + bytes / 64
}
