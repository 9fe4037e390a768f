/** A private folder in TMPDIR for a backup that is only passing through. */
import {mkdtemp, rm} from 'node:fs/promises'
import {tmpdir} from 'node:os'
import {join} from 'node:path'
import {describeErrno} from '../../disk/durable-file.ts'
import {KvError} from '../../errors.ts'

/** Removes the folder when `work` has ended. Errors: E_TEMP_FILE, those of `work`. */
export async function withTempFolder<T>(command: string, work: (folder: string) => Promise<T>): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), `kv-${command}-`)).catch((error: unknown) => {
    const text = `A temporary backup cannot be written in ${tmpdir()}: ${describeErrno(error)}.`
    throw new KvError('E_TEMP_FILE', text, 'Name another folder in the variable TMPDIR.')
  })
  try {
    return await work(folder)
  } finally {
    await rm(folder, {recursive: true, force: true})
  }
}
