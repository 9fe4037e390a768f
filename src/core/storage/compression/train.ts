/**
 * Learns a dictionary from samples of a database's values.
 *
 * A dictionary outlives the values, so it must be no copy of one. It has only texts in which every run of GRAM_BYTES
 * bytes occurs in at least SHARERS_MIN samples. Of all other bytes it knows only how frequent each is.
 */
import {dictionaryOf} from '../../../base/native/zstd.ts'
import type {Prng} from '../../../base/prng.ts'

export const SHARERS_MIN = 8
/** The samples may have this many bytes in all. */
export const SAMPLED_BYTES_MAX = 512 * 1024

const GRAM_BYTES = 6
const CONTENT_BYTES_MAX = 64 * 1024
const TEXT_BYTES_MAX = 512
/** A text is left out if the dictionary has more than this share of its grams already. */
const KNOWN_SHARE_MAX = 0.6
const LITERAL_BYTES = 16 * 1024
/** The bytes that one unit of a step's budget handles, and the bytes between two yields. */
const BYTES_PER_COST = 32
const STEP_BYTES = 8 * 1024

/** A part of a sample in which all grams are shared. `worth` is the mean number of samples that have one of them. */
interface Text {
  readonly from: number
  readonly to: number
  readonly worth: number
}

/** Each sample must be the value of another key. Yields the cost of each step. */
export function* train(samples: readonly Buffer[], random: Prng): Generator<number, Buffer, void> {
  const training = new Training(Buffer.concat(samples))
  for (const pass of [training.count, training.cut]) {
    let from = 0
    for (const [sample, {length}] of samples.entries()) {
      pass(from, (from += length), sample + 1)
      yield length / BYTES_PER_COST
    }
  }
  return dictionaryOf(yield* training.content(), training.literals(random))
}

class Training {
  readonly #bytes: Buffer
  /** A hash table of grams. A slot has the gram's first position plus 1, or 0 if it is free. */
  readonly #slots: Int32Array
  /** By position: the first position of the same gram. The next two are indexed by that. */
  readonly #first: Int32Array
  readonly #sharers: Uint16Array
  readonly #lastSample: Uint16Array
  readonly #texts: Text[] = []
  /** How often each byte occurs outside the texts. */
  readonly #frequencies = new Float64Array(256)

  constructor(bytes: Buffer) {
    this.#bytes = bytes
    this.#slots = new Int32Array(2 << (32 - Math.clz32(bytes.length - 1)))
    this.#first = new Int32Array(bytes.length)
    this.#sharers = new Uint16Array(bytes.length)
    this.#lastSample = new Uint16Array(bytes.length)
  }

  /** Counts the grams of one sample, each once. */
  readonly count = (from: number, to: number, sample: number): void => {
    for (let at = from; at + GRAM_BYTES <= to; at++) {
      const first = (this.#first[at] = this.#firstOf(at))
      if (this.#lastSample[first] !== sample) this.#sharers[first]!++
      this.#lastSample[first] = sample
    }
  }

  #firstOf(at: number): number {
    const [bytes, slots] = [this.#bytes, this.#slots]
    const low = bytes.readInt32LE(at)
    const high = bytes.readUInt16LE(at + 4)
    const hash = Math.imul(Math.imul(low, 0x9e3779b1) ^ (low >>> 15) ^ high, 0x85ebca6b)
    for (let slot = hash >>> Math.clz32(slots.length - 1); ; slot = (slot + 1) & (slots.length - 1)) {
      const first = (slots[slot] ||= at + 1) - 1
      if (bytes.readInt32LE(first) === low && bytes.readUInt16LE(first + 4) === high) return first
    }
  }

  #sharersAt(at: number): number {
    return this.#sharers[this.#first[at]!]!
  }

  /** Cuts one sample into shared texts and other bytes. */
  readonly cut = (from: number, to: number): void => {
    for (let at = from, coveredTo = from; at < to;) {
      let [end, sum] = [at, 0]
      for (; end + GRAM_BYTES <= to && end - at < TEXT_BYTES_MAX && this.#sharersAt(end) >= SHARERS_MIN; end++)
        sum += this.#sharersAt(end)
      if (end > at) this.#texts.push({from: at, to: (coveredTo = end + GRAM_BYTES - 1), worth: sum / (end - at)})
      else if (at >= coveredTo) this.#frequencies[this.#bytes[at]!]!++
      at = Math.max(end, at + 1)
    }
  };

  /** The best texts come last, where references to them are shortest. A longer text saves more references. */
  *content(): Generator<number, Buffer, void> {
    const rankOf = ({from, to, worth}: Text): number => Math.round(Math.log2(worth * (to - from) ** 2) * 4)
    const byRank = Map.groupBy(this.#texts, rankOf)
    const isKnown = new Uint8Array(this.#bytes.length)
    const chosen: Buffer[] = []
    let [room, seen] = [CONTENT_BYTES_MAX, 0]
    for (const rank of [...byRank.keys()].sort((a, b) => b - a)) {
      for (const {from, to} of byRank.get(rank)!) {
        const end = to - GRAM_BYTES + 1
        let known = 0
        for (let at = from; at < end; at++) known += isKnown[this.#first[at]!]!
        if (known <= KNOWN_SHARE_MAX * (end - from) && to - from <= room) {
          for (let at = from; at < end; at++) isKnown[this.#first[at]!] = 1
          chosen.push(this.#bytes.subarray(from, to))
          room -= to - from
        }
        if ((seen += to - from) < STEP_BYTES) continue
        yield seen / BYTES_PER_COST
        seen = 0
      }
    }
    return Buffer.concat(chosen.reverse())
  }

  /** Random bytes with the frequencies of those outside the texts. Every byte is among them. */
  literals(random: Prng): Buffer {
    const total = this.#frequencies.reduce((sum, count) => sum + count, 1)
    const runs = Array.from(this.#frequencies, (count, byte) =>
      Buffer.alloc(1 + Math.floor((LITERAL_BYTES * count) / total), byte),
    )
    const bytes = Buffer.concat(runs)
    for (let i = bytes.length - 1; i > 0; i--) {
      const other = random.below(i + 1)
      const byte = bytes[other]!
      bytes[other] = bytes[i]!
      bytes[i] = byte
    }
    return bytes
  }
}
