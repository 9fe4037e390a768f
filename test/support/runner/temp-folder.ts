/**
 * All temporary files of a test run go into one folder, which is removed at its end: vitest ends its workers without a
 * word, so they tidy up nothing.
 */
import {mkdtempSync, rmSync} from 'node:fs'
import {tmpdir} from 'node:os'
import {join} from 'node:path'

export function setup(): () => void {
  const folder = mkdtempSync(join(tmpdir(), 'kv-tests-'))
  process.env['TMPDIR'] = folder
  return () => rmSync(folder, {recursive: true, force: true})
}
