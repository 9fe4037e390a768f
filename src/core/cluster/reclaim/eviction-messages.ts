/**
 * The two messages of shared-eviction.ts. All fields are float64, little-endian.
 *
 *   EVICT     serial, samples, bytes, rank                     evict this much from the buckets that I replicate; no
 *                                                              samples: only describe them
 *   EVICTED   serial, freedBytes, order, keyCount, ranks...    done, and this is what is left
 */

/** Limits one node's part in a round. */
export interface Quota {
  /** It takes at most this many samples, and evicts the coldest key of each. */
  readonly samples: number
  /** It stops when it has freed this much. */
  readonly bytes: number
  /** It keeps keys of a lower rank. */
  readonly rank: number
}

/** Describes the keys that a node could evict. */
export interface Offer {
  /** What the ranks mean: BY_* of policy.ts. */
  readonly order: number
  readonly keyCount: number
  /** Of a random sample. Empty: it can evict nothing. */
  readonly ranks: readonly number[]
}

export interface Evict extends Quota {
  readonly serial: number
}

export interface Evicted extends Offer {
  /** Of the request that it answers. */
  readonly serial: number
  readonly freedBytes: number
}

const FIELD_BYTES = 8
const FIELDS_MIN = 4

export function encodeEvict({serial, samples, bytes, rank}: Evict): Buffer {
  return encode([serial, samples, bytes, rank])
}

export function decodeEvict(body: Buffer): Evict | null {
  const fields = decode(body)
  return fields && {serial: fields[0]!, samples: fields[1]!, bytes: fields[2]!, rank: fields[3]!}
}

export function encodeEvicted({serial, freedBytes, order, keyCount, ranks}: Evicted): Buffer {
  return encode([serial, freedBytes, order, keyCount, ...ranks])
}

export function decodeEvicted(body: Buffer): Evicted | null {
  const fields = decode(body)
  if (fields === null) return null
  const ranks = fields.slice(FIELDS_MIN)
  return {serial: fields[0]!, freedBytes: fields[1]!, order: fields[2]!, keyCount: fields[3]!, ranks}
}

function encode(fields: readonly number[]): Buffer {
  const body = Buffer.allocUnsafe(fields.length * FIELD_BYTES)
  fields.forEach((field, i) => body.writeDoubleLE(field, i * FIELD_BYTES))
  return body
}

function decode(body: Buffer): number[] | null {
  const length = body.length / FIELD_BYTES
  if (!Number.isInteger(length) || length < FIELDS_MIN) return null
  return Array.from({length}, (_, i) => body.readDoubleLE(i * FIELD_BYTES))
}
