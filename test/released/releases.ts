/** The recorded releases. `record.ts` made a folder for each. */
import {readdirSync} from 'node:fs'

/** The release from which a rolling upgrade works. Only its folder has a program. */
export const LATEST = '0.9.0'

export const RELEASES = readdirSync(import.meta.dirname, {withFileTypes: true}).flatMap((entry) =>
  entry.isDirectory() ? [entry.name] : [],
)

/** Returns the promised items that the present list lacks. */
export function missingOf(promised: readonly string[], present: readonly string[]): string[] {
  const has = new Set(present)
  return [...new Set(promised)].filter((item) => !has.has(item))
}
