/**
 * The arithmetic of a HyperLogLog with 16,384 registers. Hash, seed and estimator are those of Redis, so a value means
 * the same on both.
 *
 * The hash is MurmurHash64A. The estimator is the improved raw one of Ertl, "New cardinality estimation algorithms for
 * HyperLogLog sketches".
 */
import {viewOf} from '../../../base/bytes.ts'
import {murmur64} from '../shared/murmur.ts'

const INDEX_BITS = 14
export const REGISTERS = 1 << INDEX_BITS
export const REGISTER_BITS = 6
export const REGISTER_MAX = (1 << REGISTER_BITS) - 1
/** Bits of a hash beside the index. */
const RANK_BITS = 64 - INDEX_BITS

const SEED = 0xadc83b19n
const ALPHA = 0.5 / Math.LN2

const state = new DataView(new ArrayBuffer(8))
const counts = new Int32Array(4 * (REGISTER_MAX + 1))

/** The register of an element, and the minimum value of that register once the element is added. */
export function observe(bytes: Buffer, from: number, length: number): {index: number; rank: number} {
  state.setBigUint64(0, SEED, true)
  murmur64(bytes, from, length, state)
  const low = state.getInt32(0, true)
  const high = state.getInt32(4, true)
  const rest = low >>> INDEX_BITS
  const zeros = rest !== 0 ? trailingZeros(rest) : high !== 0 ? 32 - INDEX_BITS + trailingZeros(high) : RANK_BITS
  return {index: low & (REGISTERS - 1), rank: zeros + 1}
}

function trailingZeros(word: number): number {
  return 31 - Math.clz32(word & -word)
}

/**
 * Estimates the cardinality from the registers (one byte each). An estimate beyond 63 bits becomes the smallest int64,
 * as in Redis.
 */
export function estimate(registers: Uint8Array): bigint {
  const histogram = histogramOf(viewOf(registers))
  let sum = REGISTERS * tau(1 - histogram[RANK_BITS + 1]! / REGISTERS)
  for (let rank = RANK_BITS; rank >= 1; rank--) sum = (sum + histogram[rank]!) / 2
  sum += REGISTERS * sigma(histogram[0]! / REGISTERS)
  const count = Math.round((ALPHA * REGISTERS * REGISTERS) / sum)
  return BigInt(count < 2 ** 63 ? count : -(2 ** 63))
}

/** How many registers have each rank. Valid until the next call. */
function histogramOf(registers: DataView): Int32Array {
  counts.fill(0)
  // Neighbours often have the same rank. With four tables, an increment need not wait for the one before it.
  for (let i = 0; i < REGISTERS; i += 4) {
    const word = registers.getInt32(i, true)
    counts[word & 63]!++
    counts[64 + ((word >> 8) & 63)]!++
    counts[128 + ((word >> 16) & 63)]!++
    counts[192 + ((word >> 24) & 63)]!++
  }
  for (let i = 64; i < counts.length; i++) counts[i & 63]! += counts[i]!
  return counts
}

/** Corrects for the share of registers that are empty. */
function sigma(share: number): number {
  if (share === 1) return Infinity
  let sum = share
  for (let power = share * share, weight = 1; ; power *= power, weight *= 2) {
    const next = sum + power * weight
    if (next === sum) return sum
    sum = next
  }
}

/** Corrects for saturated registers. `share` is the fraction of registers that are not saturated. */
function tau(share: number): number {
  if (share === 0 || share === 1) return 0
  let sum = 1 - share
  for (let root = Math.sqrt(share), weight = 0.5; ; root = Math.sqrt(root), weight /= 2) {
    const next = sum - (1 - root) ** 2 * weight
    if (next === sum) return sum / 3
    sum = next
  }
}
