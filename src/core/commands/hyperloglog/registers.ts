/**
 * The arithmetic of a HyperLogLog with 16,384 registers. Hash, seed and estimator are those of Redis, so a value means
 * the same on both.
 *
 * The hash is MurmurHash64A. The estimator is the improved raw one of Ertl, "New cardinality estimation algorithms for
 * HyperLogLog sketches".
 */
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

/** The register of an element, and the minimum value of that register once the element is added. */
export function observe(bytes: Buffer, from: number, length: number): {index: number; rank: number} {
  state.setBigUint64(0, SEED, true)
  murmur64(bytes, from, length, state)
  const hash = state.getBigUint64(0, true)
  let rank = 1
  for (let rest = Number(hash >> BigInt(INDEX_BITS)); rank <= RANK_BITS && (rest & 1) === 0; rest /= 2) rank++
  return {index: Number(BigInt.asUintN(INDEX_BITS, hash)), rank}
}

/**
 * Estimates the cardinality from the registers (one byte each). An estimate beyond 63 bits becomes the smallest int64,
 * as in Redis.
 */
export function estimate(registers: Uint8Array): bigint {
  const histogram = new Uint16Array(REGISTER_MAX + 1)
  for (let i = 0; i < REGISTERS; i++) histogram[registers[i]!]!++
  let sum = REGISTERS * tau(1 - histogram[RANK_BITS + 1]! / REGISTERS)
  for (let rank = RANK_BITS; rank >= 1; rank--) sum = (sum + histogram[rank]!) / 2
  sum += REGISTERS * sigma(histogram[0]! / REGISTERS)
  const count = Math.round((ALPHA * REGISTERS * REGISTERS) / sum)
  return BigInt(count < 2 ** 63 ? count : -(2 ** 63))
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
