/**
 * Heavy buckets in the cluster map: those that their masters have found to be far larger than the others (weigher.ts).
 * The weights go through Raft, so that every leader plans with the same ones (heavy-buckets.ts) and every node knows
 * which copies are worth waiting for (member-loss.ts).
 *
 * A new weight moves nothing by itself. It takes effect the next time that buckets are assigned.
 */
import {BUCKET_COUNT} from '../../../constants.ts'

export interface Weight {
  readonly bucket: number
  /** The bucket's estimated size in memory. In an entry, 0 means that the bucket is no longer heavy. */
  readonly bytes: number
  /** The mean size of the same master's ordinary buckets. Always above 0. */
  readonly usualBytes: number
}

/** The weights by bucket, in ascending order. A change replaces the whole map. */
export type Weights = ReadonlyMap<number, Weight>

export const NO_WEIGHTS: Weights = new Map()

export function withWeights(before: Weights, changes: readonly Weight[]): Weights {
  const after = new Map(before)
  for (const {bucket, bytes, usualBytes} of changes) {
    if (bytes === 0) after.delete(bucket)
    else after.set(bucket, {bucket, bytes, usualBytes})
  }
  return new Map([...after].sort(([a], [b]) => a - b))
}

/** Validates a list of weights that came from a disk or a peer. */
export function isWeightList(value: unknown): boolean {
  return Array.isArray(value) && value.length <= BUCKET_COUNT && value.every(isWeight)
}

function isWeight(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false
  const {bucket, bytes, usualBytes} = value as Weight
  if (![bucket, bytes, usualBytes].every(Number.isSafeInteger)) return false
  return bucket >= 0 && bucket < BUCKET_COUNT && bytes >= 0 && usualBytes > 0
}
