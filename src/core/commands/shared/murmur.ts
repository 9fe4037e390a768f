/** MurmurHash64A, with which Redis hashes the items of HyperLogLogs and Bloom filters. */
import {viewOf} from '../../../base/bytes.ts'

/** 0xc6a4a7935bd1e995 as a signed number, which V8 can keep in a register. */
const MULTIPLIER = -0x395b586ca42e166bn
const tail = new DataView(new ArrayBuffer(8))

/**
 * Replaces the seed in the first 8 bytes of `state` with the hash, both little-endian. V8 keeps BigInts that are cut to
 * 64 bits in registers, but would allocate an argument or a result.
 */
export function murmur64(bytes: Buffer, from: number, length: number, state: DataView): void {
  const view = viewOf(bytes)
  const end = from + length
  tail.setUint32(0, length, true)
  tail.setUint32(4, 0, true)
  state.setBigUint64(
    0,
    BigInt.asUintN(64, state.getBigUint64(0, true) ^ (tail.getBigUint64(0, true) * MULTIPLIER)),
    true,
  )
  let at = from
  for (; at + 8 <= end; at += 8) {
    const word = BigInt.asUintN(64, view.getBigUint64(at, true) * MULTIPLIER)
    state.setBigUint64(
      0,
      BigInt.asUintN(64, (state.getBigUint64(0, true) ^ ((word ^ (word >> 47n)) * MULTIPLIER)) * MULTIPLIER),
      true,
    )
  }
  if (at < end) {
    tail.setUint32(0, 0, true)
    for (let i = 0; at + i < end; i++) tail.setUint8(i, bytes[at + i]!)
    state.setBigUint64(
      0,
      BigInt.asUintN(64, (state.getBigUint64(0, true) ^ tail.getBigUint64(0, true)) * MULTIPLIER),
      true,
    )
  }
  const sum = state.getBigUint64(0, true)
  const hash = BigInt.asUintN(64, (sum ^ (sum >> 47n)) * MULTIPLIER)
  state.setBigUint64(0, BigInt.asUintN(64, hash ^ (hash >> 47n)), true)
}
