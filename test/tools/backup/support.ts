/** Backups of nodes that run in the test's process. */
import {join} from 'node:path'
import {takeBackup, type BackupOptions, type BackupResult} from '../../../src/tools/backup/take-backup.ts'
import {tempDir} from '../../support/temp.ts'
import {withCluster, type AccessFlags} from '../../../src/cli/connection/connect.ts'

/** Its pauses may be long, because the machine that runs the tests is busy. */
export async function backUp(
  port: number,
  options: Partial<BackupOptions> = {},
  access: AccessFlags = {},
): Promise<BackupResult & {readonly path: string}> {
  const {path = join(tempDir('backup').path, 'kv.backup')} = options
  const defaults = {
    maxPauseMs: 1_000,
    timeoutMs: 30_000,
    signal: new AbortController().signal,
    onProgress: () => undefined,
  }
  const flags = {node: `127.0.0.1:${port}`, ...access}
  return {...(await withCluster(flags, (link) => takeBackup({...defaults, ...options, link, path}))), path}
}
