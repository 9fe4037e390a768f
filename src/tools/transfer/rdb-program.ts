/** The path of rdb-main.ts, both in the sources and in the build. */
import {extname} from 'node:path'
import {fileURLToPath} from 'node:url'

export const RDB_PROGRAM = fileURLToPath(new URL(`rdb-main${extname(import.meta.url)}`, import.meta.url))
