/** Finds `bin/run.js`, for commands that start kv again as a child process. */
import {existsSync} from 'node:fs'
import {fileURLToPath} from 'node:url'
import {KvError} from '../../errors.ts'

/** The path of this program's `bin/run.js`, whether the program runs from src or from dist. */
export function launcher(): string {
  for (const up of ['../../../', '../../../../']) {
    const path = fileURLToPath(new URL(`${up}bin/run.js`, import.meta.url))
    if (existsSync(path)) return path
  }
  throw new KvError('E_INTERNAL', 'The launcher of kv, bin/run.js, is missing.', 'Install kv again.')
}
