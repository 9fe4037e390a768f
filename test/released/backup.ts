/**
 * Format 1 of backups. `node test/released/backup.ts` made format-1.backup; it has what types.ts writes, and a user.
 */
import {join} from 'node:path'
import {backUp} from '../tools/backup/support.ts'
import {startKv} from '../support/kv.ts'
import {send} from './content.ts'
import {CODE, TYPE_WRITES} from './types.ts'

export const BACKUP_FIXTURE = join(import.meta.dirname, 'format-1.backup')

if (import.meta.main) {
  const node = await startKv()
  await send(node.port, [...TYPE_WRITES, ...CODE, ['ACL', 'SETUSER', 'shop', 'on', '>pw', '~*', '+@all']])
  await backUp(node.port, {path: BACKUP_FIXTURE})
  await node.stop()
}
