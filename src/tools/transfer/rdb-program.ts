/** Where rdb-main.ts is, in the sources as in what was built of them. */
import {extname} from 'node:path'
import {fileURLToPath} from 'node:url'

export const RDB_PROGRAM = fileURLToPath(new URL(`rdb-main${extname(import.meta.url)}`, import.meta.url))
