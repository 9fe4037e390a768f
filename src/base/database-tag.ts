/** A database is a hash tag: its key `foo` is stored as `{0}foo`, so all its keys are in one bucket. */
import {DATABASES_MAX} from '../constants.ts'
import {keyBucket} from './crc16.ts'

const OPEN = 123
const CLOSE = 125
const ZERO = 48
export const NO_TAG = -1

export function tagPrefix(tag: number): string {
  return `{${tag}}`
}

export function tagBucket(tag: number): number {
  const prefix = Buffer.from(tagPrefix(tag))
  return keyBucket(prefix, 0, prefix.length)
}

/** The tag with which this stored key begins, or NO_TAG if the key belongs to no database. */
export function tagOf(bytes: Uint8Array, from: number, length: number): number {
  if (length < 3 || bytes[from] !== OPEN) return NO_TAG
  let tag = 0
  for (let i = 1; i < length && tag < DATABASES_MAX; i++) {
    const byte = bytes[from + i]!
    if (byte === CLOSE && i > 1) return tag
    if ((byte - ZERO) >>> 0 > 9 || (tag === 0 && i > 1)) break
    tag = tag * 10 + byte - ZERO
  }
  return NO_TAG
}

/** Bytes before the name in the stored key of a database. */
export function prefixLength(bytes: Uint8Array, from = 0): number {
  let length = 3
  while (length < 6 && bytes[from + length - 1] !== CLOSE) length++
  return length
}
