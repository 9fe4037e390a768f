/**
 * Counts, finds and combines the bits of strings, four bytes at a time. Bit 0 is the highest bit of the first byte, as
 * in Redis.
 */
import {newKernel, type Kernel} from '../../../../search/vector/kernel.ts'

/** Longer strings are counted by the processor's instruction, which only WebAssembly can use. They are copied to it. */
const KERNEL_BYTES_MIN = 2048
const KERNEL_WINDOW_BYTES = 16 * 1024

const RUN_BYTES = 8 * 1024
/** For each bit, bytes that lack it. Comparing with them is several times as fast as a loop over words. */
const RUNS_WITHOUT = [Buffer.alloc(RUN_BYTES, 0xff), Buffer.alloc(RUN_BYTES)]

let counter: (Pick<Kernel, 'countBits'> & {readonly window: Uint8Array}) | null = null

export const AND = 0
export const OR = 1
export const XOR = 2
export const NOT = 3
/** BITOP DIFF: the bits that are set in the first string and in none of the others. */
export const DIFF = 4
/** BITOP DIFF1: the bits that are set in any of the other strings but not in the first. */
export const DIFF1 = 5
/** BITOP ANDOR: the bits that are set in the first string and in at least one of the others. */
export const ANDOR = 6
/** BITOP ONE: the bits that are set in exactly one string. */
export const ONE = 7

/** True if the BITOP operation combines the first string with the union of the others. */
export function setsFirstApart(how: number): boolean {
  return how === DIFF || how === DIFF1 || how === ANDOR
}

/** Counts the set bits in the `length` bytes that start at `from`. */
export function countBits(view: DataView, from: number, length: number): number {
  const end = from + length
  let count = 0
  let at = from
  while (end - at >= KERNEL_BYTES_MIN) {
    const bytes = Math.min(end - at, KERNEL_WINDOW_BYTES) & ~31
    counter ??= newCounter()
    counter.window.set(new Uint8Array(view.buffer, view.byteOffset + at, bytes))
    count += counter.countBits(bytes)
    at += bytes
  }
  for (; at + 4 <= end; at += 4) count += bitsOfWord(view.getInt32(at, true))
  for (; at < end; at++) count += bitsOfWord(view.getUint8(at))
  return count
}

function newCounter(): NonNullable<typeof counter> {
  const {memory, countBits} = newKernel()
  return {window: new Uint8Array(memory.buffer), countBits}
}

export function bitsOfWord(word: number): number {
  const pairs = (word - ((word >>> 1) & 0x55555555)) | 0
  const fours = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333)
  return Math.imul((fours + (fours >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24
}

/** The position of the byte's first bit that equals `bit`, counted from the highest bit, or 8 if there is none. */
export function firstBit(byte: number, bit: number): number {
  return Math.clz32(bit === 1 ? byte : ~byte & 0xff) - 24
}

/** The offset of the first byte in `[from, end)` that contains a bit equal to `bit`, or `end` if there is none. */
export function findByte(view: DataView, from: number, end: number, bit: number): number {
  const without = bit === 1 ? 0 : -1
  let at = from
  while (at + RUN_BYTES <= end && view.getInt32(at, true) === without && isRun(view, at, bit)) at += RUN_BYTES
  while (at + 4 <= end && view.getInt32(at, true) === without) at += 4
  while (at < end && view.getInt8(at) === without) at++
  return at
}

function isRun({buffer, byteOffset}: DataView, at: number, bit: number): boolean {
  return RUNS_WITHOUT[bit]!.equals(new Uint8Array(buffer, byteOffset + at, RUN_BYTES))
}

/** Combines `view[from, from + length)` into `to[at, at + length)` with AND, OR or XOR. */
export function joinBits(how: number, to: DataView, at: number, view: DataView, from: number, length: number): void {
  const words = length - (length & 3)
  if (how === AND)
    for (let i = 0; i < words; i += 4)
      to.setInt32(at + i, to.getInt32(at + i, true) & view.getInt32(from + i, true), true)
  else if (how === OR) {
    for (let i = 0; i < words; i += 4)
      to.setInt32(at + i, to.getInt32(at + i, true) | view.getInt32(from + i, true), true)
  } else
    for (let i = 0; i < words; i += 4)
      to.setInt32(at + i, to.getInt32(at + i, true) ^ view.getInt32(from + i, true), true)
  for (let i = words; i < length; i++) {
    const [a, b] = [to.getUint8(at + i), view.getUint8(from + i)]
    to.setUint8(at + i, how === AND ? a & b : how === OR ? a | b : a ^ b)
  }
}

/** Computes `shared |= a & b` over `length` bytes, starting at offset 0 of `shared`. */
export function addSharedBits(
  shared: DataView,
  a: DataView,
  aFrom: number,
  b: DataView,
  bFrom: number,
  length: number,
): void {
  const words = length - (length & 3)
  for (let i = 0; i < words; i += 4)
    shared.setInt32(i, shared.getInt32(i, true) | (a.getInt32(aFrom + i, true) & b.getInt32(bFrom + i, true)), true)
  for (let i = words; i < length; i++)
    shared.setUint8(i, shared.getUint8(i) | (a.getUint8(aFrom + i) & b.getUint8(bFrom + i)))
}

export function invertBits(to: DataView, at: number, length: number): void {
  const words = length - (length & 3)
  for (let i = 0; i < words; i += 4) to.setInt32(at + i, ~to.getInt32(at + i, true), true)
  for (let i = words; i < length; i++) to.setUint8(at + i, ~to.getUint8(at + i))
}
