/** The report of a replay: the data that it wrote or left out, and the differences that it found. */
import type {RebuildSummary} from '../../datalog/rebuild/rebuild.ts'
import type {TargetFacts} from './target.ts'

/** A count, and the first few names. */
export interface Named {
  count: number
  readonly names: string[]
}

export interface ReplayReport {
  readonly summary: RebuildSummary
  readonly target: TargetFacts
  /** This run resumed an earlier one. */
  readonly isResumed: boolean
  readonly isDryRun: boolean
  /** Counts for this run. With `isDryRun`, what would be written. */
  readonly written: {
    keys: number
    strings: number
    maps: number
    lists: number
    sortedSets: number
    sets: number
    streams: number
    documents: number
    filters: number
    dictionaries: number
    fields: number
    bytes: number
    expiring: number
  }
  /** Names of the libraries of functions that were loaded, or would be. */
  readonly libraries: string[]
  /** Databases whose keys were written with another one's tag, which SWAPDB had given them. */
  readonly swapped: {readonly db: number; readonly tag: number}[]
  /** Keys and fields that were not written because they had expired. */
  readonly expired: {keys: number; fields: number}
  /** Keys that the target evicted meanwhile: its own, or those of the replay. */
  evicted: number
  /** Fields with an expiry that the target cannot express: left out. */
  readonly leftOut: Named
  /** Keys that the target refused, and why. */
  readonly refused: Named
  /** The keys and buckets that were read back, and those that differ. */
  readonly verified: {keys: number; buckets: number; readonly differing: Named; readonly differingBuckets: number[]}
}
