/** The recorded releases. `record.ts` made a folder for each. */
import {readdirSync} from 'node:fs'

/** The release that users upgrade from. */
export const LATEST = '0.8.0'

export const RELEASES = readdirSync(import.meta.dirname, {withFileTypes: true}).flatMap((entry) =>
  entry.isDirectory() ? [entry.name] : [],
)
