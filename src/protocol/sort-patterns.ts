/** The patterns of SORT's BY and GET, which form the names of further keys. */
import {keyBucket} from '../base/crc16.ts'

const ARROW = '->'
const ELEMENT = Buffer.from('#')
/** The number of operands of each option that has some. */
const OPERANDS: Readonly<Record<string, number>> = {BY: 1, GET: 1, STORE: 1, LIMIT: 2}

/** The i-th argument is `buf[off[i], off[i] + len[i])`. */
interface Arguments {
  readonly argc: number
  readonly buf: Buffer
  readonly off: readonly number[]
  readonly len: readonly number[]
}

export interface PatternParts {
  /** The place of the `*` that stands for the element, or -1. */
  readonly star: number
  /** Where the key's name ends. */
  readonly keyEnd: number
  /** The field of a hash, after `->`. Null if the key is a string. */
  readonly field: Buffer | null
}

export function patternParts(text: Buffer): PatternParts {
  const star = text.indexOf('*')
  const arrow = text.indexOf(ARROW, star + 1)
  const hasField = arrow >= 0 && arrow + ARROW.length < text.length
  return {star, keyEnd: hasField ? arrow : text.length, field: hasField ? text.subarray(arrow + ARROW.length) : null}
}

/** The key that the pattern names for an element. Null if it has no `*`. */
export function keyOfPattern(text: Buffer, element: Buffer): Buffer | null {
  const {star, keyEnd} = patternParts(text)
  return star < 0 ? null : Buffer.concat([text.subarray(0, star), element, text.subarray(star + 1, keyEnd)])
}

/**
 * True if all keys that the pattern forms are in this bucket. As in Valkey, no special character of a glob may come
 * before the end of the hash tag.
 */
export function staysInBucket(text: Buffer, bucket: number): boolean {
  const open = text.indexOf('{')
  const close = open < 0 ? -1 : text.indexOf('}', open)
  const deciding = close > open + 1 ? text.subarray(0, close + 1) : text
  if ([...'*?[\\'].some((special) => deciding.includes(special))) return false
  return keyBucket(deciding, 0, deciding.length) === bucket
}

/** The indexes of the arguments that are patterns, except `GET #` and a BY that only turns sorting off. */
export function patternPlaces({argc, buf, off, len}: Arguments): number[] {
  const text = (i: number): Buffer => buf.subarray(off[i], off[i]! + len[i]!)
  const places: number[] = []
  for (let i = 2; i + 1 < argc; i++) {
    const option = text(i)
      .toString('latin1', 0, 'LIMIT'.length + 1)
      .toUpperCase()
    if (option === 'BY' ? text(i + 1).includes('*') : option === 'GET' && !text(i + 1).equals(ELEMENT))
      places.push(i + 1)
    i += OPERANDS[option] ?? 0
  }
  return places
}

/** True if a SORT whose keys are in this bucket may read keys of others. */
export function formsOtherKeys(request: Arguments, bucket: number): boolean {
  const {buf, off, len} = request
  return patternPlaces(request).some((i) => !staysInBucket(buf.subarray(off[i], off[i]! + len[i]!), bucket))
}
