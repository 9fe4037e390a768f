/** The recorded releases. `record.ts` made a folder for each. */
import {readdirSync} from 'node:fs'

/** The release that users upgrade from. */
export const LATEST = '0.9.0'

export const RELEASES = readdirSync(import.meta.dirname, {withFileTypes: true}).flatMap((entry) =>
  entry.isDirectory() ? [entry.name] : [],
)

/** The releases up to 0.6. Their CLUSTER SLOTS lists a master as a replica of other buckets. */
export const WITH_MIXED_ROLES = ['41c8c0f', 'db74d29', '3075ddd', 'c5efe25', 'a4b0b8b', '67e6455']

/** Returns the promised items that the present list lacks. */
export function missingOf(promised: readonly string[], present: readonly string[]): string[] {
  const has = new Set(present)
  return [...new Set(promised)].filter((item) => !has.has(item))
}
