/**
 * A HyperLogLog is a string in Redis' format, so GET and SET carry it between the two.
 *
 *   byte 0-3   "HYLL"
 *   byte 4     0 = dense, 1 = sparse
 *   byte 8-15  the last estimate, little-endian; its highest bit marks it as stale
 *   dense      six bits for each register, the lowest first
 *   sparse     runs of equal registers, each l + 1 long:
 *                00llllll            zeros
 *                01llllll llllllll   zeros
 *                1vvvvvll            the value v + 1
 *
 * Clients can write any bytes there, so readers trust none.
 */
import {viewOf} from '../../../base/bytes.ts'
import {REGISTERS, REGISTER_BITS, REGISTER_MAX} from './registers.ts'

const MAGIC = Buffer.from('HYLL').readInt32LE(0)
export const ENCODING_AT = 4
export const DENSE = 0
const SPARSE = 1
export const ESTIMATE_AT = 8
export const STALE_AT = 15
export const STALE = 0x80
export const HEADER_BYTES = 16
export const DENSE_BYTES = HEADER_BYTES + (REGISTERS * REGISTER_BITS) / 8
/** A longer value has more runs than registers. */
export const SPARSE_BYTES_MAX = HEADER_BYTES + 2 * REGISTERS

const LONG_ZEROS = 0x40
const VALUES = 0x80
const SHORT_ZEROS_MAX = 64
export const RUN_VALUE_MAX = 32
/** The longest run of nonzero registers. */
export const RUN_LENGTH_MAX = 4

/** An empty HyperLogLog. */
export const EMPTY = Buffer.concat([Buffer.alloc(HEADER_BYTES), Buffer.from(encodeRun(0, REGISTERS))])
EMPTY.writeInt32LE(MAGIC)
EMPTY[ENCODING_AT] = SPARSE

export function hasHeader(value: Buffer): boolean {
  if (value.length < HEADER_BYTES || value.readInt32LE(0) !== MAGIC) return false
  return isDense(value) ? value.length === DENSE_BYTES : value[ENCODING_AT] === SPARSE
}

export function isDense(value: Buffer): boolean {
  return value[ENCODING_AT] === DENSE
}

/** Offset of two bytes that hold the register. */
export function denseOffset(index: number): number {
  return Math.min(HEADER_BYTES + ((index * REGISTER_BITS) >> 3), DENSE_BYTES - 2)
}

function denseShift(index: number, offset: number): number {
  return index * REGISTER_BITS - (offset - HEADER_BYTES) * 8
}

export function readDense(value: Buffer, index: number): number {
  const at = denseOffset(index)
  return ((value[at]! | (value[at + 1]! << 8)) >> denseShift(index, at)) & REGISTER_MAX
}

export function writeDense(value: Buffer, index: number, rank: number): void {
  const at = denseOffset(index)
  const flipped = (readDense(value, index) ^ rank) << denseShift(index, at)
  value[at]! ^= flipped
  value[at + 1]! ^= flipped >> 8
}

export function runBytes(value: Buffer, at: number): number {
  return (value[at]! & (VALUES | LONG_ZEROS)) === LONG_ZEROS ? 2 : 1
}

export function runValue(value: Buffer, at: number): number {
  return value[at]! < VALUES ? 0 : ((value[at]! - VALUES) >> 2) + 1
}

export function runLength(value: Buffer, at: number): number {
  const first = value[at]!
  if (first >= VALUES) return (first & 3) + 1
  return first < LONG_ZEROS ? first + 1 : (((first - LONG_ZEROS) << 8) | (value[at + 1] ?? 0)) + 1
}

/** The bytes of a run; none if it is empty. */
export function encodeRun(rank: number, length: number): number[] {
  if (length === 0) return []
  if (rank > 0) return [VALUES | ((rank - 1) << 2) | (length - 1)]
  return length <= SHORT_ZEROS_MAX ? [length - 1] : [LONG_ZEROS | ((length - 1) >> 8), (length - 1) & 0xff]
}

/**
 * Raises each of `registers` (one byte each) to the value's register, if that is higher. False if the value is corrupt.
 */
export function mergeInto(registers: Uint8Array, value: Buffer): boolean {
  if (isDense(value)) {
    mergeDense(viewOf(registers), viewOf(value))
    return true
  }
  let index = 0
  for (let at = HEADER_BYTES; at < value.length; at += runBytes(value, at)) {
    const end = index + runLength(value, at)
    if (end > REGISTERS) return false
    const rank = runValue(value, at)
    for (let i = index; rank > 0 && i < end; i++) registers[i] = Math.max(registers[i]!, rank)
    index = end
  }
  return index === REGISTERS
}

/** Three bytes hold four registers. They are raised together, without a branch that the CPU could not predict. */
function mergeDense(registers: DataView, value: DataView): void {
  for (let i = 0, at = HEADER_BYTES - 1; i < REGISTERS; i += 4, at += 3) {
    const packed = value.getInt32(at, true) >>> 8
    const ranks = (packed & 0x3f) | ((packed & 0xfc0) << 2) | ((packed & 0x3f000) << 4) | ((packed & 0xfc0000) << 6)
    const old = registers.getInt32(i, true)
    // The seventh bit of a byte survives the subtraction if the new rank is not the lower one.
    const isHigher = ((ranks | 0x40404040) - old) & 0x40404040
    registers.setInt32(i, old ^ ((old ^ ranks) & (isHigher - (isHigher >> 6))), true)
  }
}

/** Stores `registers` (one byte each) in a dense value. `changed` gets offsets of two bytes that cover all changes. */
export function packDense(registers: DataView, value: DataView, changed: (at: number) => void): void {
  for (let i = 0, at = HEADER_BYTES; i < REGISTERS; i += 4, at += 3) {
    const ranks = registers.getInt32(i, true)
    const packed = (ranks & 0x3f) | ((ranks >> 2) & 0xfc0) | ((ranks >> 4) & 0x3f000) | ((ranks >> 6) & 0xfc0000)
    const old = value.getInt32(at - 1, true)
    if (old >>> 8 === packed) continue
    value.setInt32(at - 1, (old & 0xff) | (packed << 8), true)
    changed(at)
    changed(at + 1)
  }
}

/** The registers, a byte each; null if the value is corrupt. */
export function registersOf(value: Buffer): Uint8Array | null {
  const registers = new Uint8Array(REGISTERS)
  return mergeInto(registers, value) ? registers : null
}
