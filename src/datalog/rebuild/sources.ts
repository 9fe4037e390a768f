/** Merges several backups, logs and savefiles of one cluster, taking the newest copy of each bucket. */
import {bucketsWhere} from '../../base/bucket-ranges.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {openContent, pathsIn, type Content} from './open-content.ts'
import type {Rebuilt} from './rebuild.ts'
import type {Survey} from './rebuild-file.ts'

export const NO_SOURCE = -1
export const SEVERAL_SAVES =
  'These savefiles are of different moments, so together they may have half of a transaction.'

export interface Choice {
  /** For each bucket the index of the source with its newest copy, or NO_SOURCE. */
  readonly sourceOf: Int16Array
  readonly missing: readonly number[]
  /** Buckets whose newest copy is older than the end of its log, or is in a savefile of an earlier save. */
  readonly unfinished: readonly number[]
  /** True if savefiles of different moments are needed, which together may have half of a transaction. */
  readonly isOfSeveralSaves: boolean
  /** The index of the source whose functions and users are the newest. */
  readonly newest: number
}

/**
 * Runs `work` with the sources at these paths, and closes them. Errors: E_USAGE if they are of different clusters;
 * those of `openContent` and `work`.
 */
export async function withSources<T>(paths: readonly string[], work: (sources: Content[]) => Promise<T>): Promise<T> {
  const sources: Content[] = []
  try {
    for (const typed of paths) for (const path of await pathsIn(typed)) sources.push(await openContent(path))
    const named = sources.filter(({clusterId}) => clusterId !== undefined)
    const other = named.find(({clusterId}) => clusterId !== named[0]!.clusterId)
    if (other) {
      const [a, b] = [named[0]!, other].map(
        ({path, clusterId}) => `${path} belongs to cluster ${clusterId!.slice(0, 8)}`,
      )
      const hint = 'Name only the files of one cluster. kv log replay can add the keys of another afterwards.'
      throw new KvError('E_USAGE', `These files are of different clusters: ${a}, and ${b}.`, hint)
    }
    return await work(sources)
  } finally {
    for (const source of sources) await source.close()
  }
}

/** Returns the missing buckets of which some source has a stale copy. */
export function staleAmong(sources: readonly Content[], missing: readonly number[]): number[] {
  const stale = new Set(sources.flatMap((source) => source.stale ?? []))
  return missing.filter((bucket) => stale.has(bucket))
}

/**
 * Like `chooseNewest`, for sources that are then read together: one may have the decision that another's bucket needs.
 */
export function joinSources(all: readonly Rebuilt[]): Choice {
  for (const rebuilt of all) rebuilt.deciders = all
  return chooseNewest(all)
}

/** A later epoch wins over any seq, because a deposed master's further writes were never acknowledged. */
export function chooseNewest(surveys: readonly Survey[]): Choice {
  const sourceOf = new Int16Array(BUCKET_COUNT).fill(NO_SOURCE)
  surveys.forEach(({summary, origin: {epoch, seq}}, index) => {
    for (const bucket of summary.known) {
      const best = surveys[sourceOf[bucket]!]?.origin
      const lead = best ? epoch[bucket]! - best.epoch[bucket]! || seq[bucket]! - best.seq[bucket]! : 1
      if (lead > 0) sourceOf[bucket] = index
    }
  })
  const saves = surveys.filter(({origin}, index) => origin.saveId !== undefined && sourceOf.includes(index))
  const last = saves.toSorted((a, b) => a.summary.lastTime - b.summary.lastTime).at(-1)
  const earlier = saves.filter(({origin}) => origin.saveId !== last!.origin.saveId)
  const unfinished = surveys.flatMap((survey, index) =>
    survey.summary[earlier.includes(survey) ? 'known' : 'unfinished'].filter((one) => sourceOf[one] === index),
  )
  const newest = surveys.reduce((best, survey, index) => (isNewer(survey, surveys[best]!) ? index : best), 0)
  const missing = bucketsWhere((bucket) => sourceOf[bucket] === NO_SOURCE)
  return {sourceOf, missing, unfinished, isOfSeveralSaves: earlier.length > 0, newest}
}

/** Clocks decide only where versions cannot: a node that restarted alone has a late entry and an old catalog. */
function isNewer(a: Survey, b: Survey): boolean {
  const [own, other] = [a, b].map(({origin}) => origin.catalog?.version)
  if (own !== undefined && other !== undefined && own !== other) return own > other
  return a.summary.lastTime > b.summary.lastTime
}
