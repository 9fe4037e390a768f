/** A private folder in TMPDIR for a backup that is only passing through. */
import {mkdtempDisposable, type DisposableTempDir} from 'node:fs/promises'
import {tmpdir} from 'node:os'
import {join} from 'node:path'
import {describeErrno} from '../../disk/durable-file.ts'
import {KvError} from '../../errors.ts'

/** Errors: E_TEMP_FILE. */
export function tempFolder(command: string): Promise<DisposableTempDir> {
  return mkdtempDisposable(join(tmpdir(), `kv-${command}-`)).catch((error: unknown) => {
    const text = `A temporary backup cannot be written in ${tmpdir()}: ${describeErrno(error)}.`
    throw new KvError('E_TEMP_FILE', text, 'Name another folder in the variable TMPDIR.')
  })
}
