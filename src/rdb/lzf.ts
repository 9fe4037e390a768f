/**
 * Decompresses LZF, in which Redis stores strings of more than 20 bytes. A control byte below 32 is followed by that many literal bytes and one more. Any other
 * has a length in its upper 3 bits (7: add the next byte) and the upper part of a distance in its lower 5, and repeats earlier output.
 */
import {damaged} from './format.ts'
import type {Span} from './span.ts'

/** Three bytes can stand for 264. */
export const LZF_RATIO_MAX = 88
/** The output needs so much room behind its end, because bytes are copied in words. */
const SLACK_BYTES = 4

/** Throws an RdbError unless `compressed` gives exactly `length` bytes. */
export function inflateLzf(compressed: Span, into: Span, length: number): void {
  const {buf: input, words: source} = compressed
  const output = into.room(length, SLACK_BYTES)
  const target = into.words
  const end = compressed.off + compressed.len
  let at = compressed.off
  let to = 0
  while (at < end) {
    const control = input[at++]!
    if (control < 32) {
      const stop = to + control + 1
      if (at + control >= end || stop > length) break
      for (; to + 4 <= stop; to += 4, at += 4) target.setInt32(to, source.getInt32(at, true), true)
      while (to < stop) output[to++] = input[at++]!
      continue
    }
    let count = control >> 5
    if (count === 7) count += input[at++] ?? 0
    const distance = ((control & 31) << 8) + (input[at++] ?? 0) + 1
    const stop = to + count + 2
    if (distance > to || stop > length) damaged('a compressed string refers to bytes outside itself')
    if (distance >= 4) for (; to < stop; to += 4) target.setInt32(to, target.getInt32(to - distance, true), true)
    else for (; to < stop; to++) output[to] = output[to - distance]!
    to = stop
  }
  if (at !== end || to !== length) damaged('a compressed string does not have the length that it states')
}
