/**
 * Decompresses LZF, in which Redis stores strings of more than 20 bytes. A control byte below 32 is followed by that
 * many literal bytes and one more. Any other has a length in its upper 3 bits (7: add the next byte) and the upper part
 * of a distance in its lower 5, and repeats earlier output.
 */
import {damaged} from './format.ts'
import type {Span} from './span.ts'

/** The highest compression ratio: three bytes can expand to 264. */
export const LZF_RATIO_MAX = 88
/** Spare bytes that the output needs after its end, because bytes are copied in 8-byte words. */
const SLACK_BYTES = 8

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
      if (at + control >= end || to + control >= length) damaged('a compressed string has more literal bytes than fit')
      if (at + control + 8 > input.length) for (let i = 0; i <= control; i++) output[to + i] = input[at + i]!
      else for (let i = 0; i <= control; i += 8) target.setBigInt64(to + i, source.getBigInt64(at + i, true), true)
      at += control + 1
      to += control + 1
      continue
    }
    let count = control >> 5
    if (at + (count === 7 ? 2 : 1) > end) damaged('a compressed string ends in the middle of a reference')
    if (count === 7) count += input[at++]!
    const distance = ((control & 31) << 8) + input[at++]! + 1
    const stop = to + count + 2
    if (distance > to || stop > length) damaged('a compressed string refers to bytes outside itself')
    if (distance >= 8) for (; to < stop; to += 8) target.setBigInt64(to, target.getBigInt64(to - distance, true), true)
    else for (; to < stop; to++) output[to] = output[to - distance]!
    to = stop
  }
  if (to !== length) damaged('a compressed string does not have the length that it states')
}
