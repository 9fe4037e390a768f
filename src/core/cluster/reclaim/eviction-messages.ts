/**
 * The two messages of shared-eviction.ts. All fields are float64, little-endian.
 *
 *   EVICT     serial, samples, bytes, rank
 *             Asks a master to evict from the buckets that the sender replicates. With 0 samples it only asks for an
 *             offer.
 *   EVICTED   serial, freedBytes, order, keyCount, ranks...
 *             The answer, with an offer that describes the remaining keys.
 */

/** Limits how much one node evicts in a round. */
export interface Quota {
  /** The most samples that the node takes. It evicts the coldest key of each. */
  readonly samples: number
  /** The node stops evicting once it has freed this many bytes. */
  readonly bytes: number
  /** The node keeps keys whose rank is below this. */
  readonly rank: number
}

/** Describes the keys that a node could evict. */
export interface Offer {
  /** The meaning of the ranks: one of BY_* in policy.ts. */
  readonly order: number
  readonly keyCount: number
  /** The ranks of a random sample of keys. Empty if the node can evict nothing. */
  readonly ranks: readonly number[]
}

export interface Evict extends Quota {
  readonly serial: number
}

export interface Evicted extends Offer {
  /** The serial of the EVICT request that this answers. */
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
