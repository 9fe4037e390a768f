/** The checks of a whole restore that are not about memory: functions, protection and the number of databases. */
import {spreadDatabase} from '../../base/spread.ts'
import {ReplyError} from '../../client/errors.ts'
import {KvError} from '../../errors.ts'
import {databasesInUse, type RecordedCatalog} from '../../record/catalog.ts'
import {requireDatabases} from '../cluster/target-room.ts'
import type {Measures} from '../../datalog/restore/restore-content.ts'
import type {RestoreOutlook} from '../../protocol/restore.ts'
import type {ClusterLink} from '../cluster/cluster-link.ts'
import type {RestoreSource} from './restore-source.ts'
import type {RestoreTarget} from './restore-target.ts'

export function catalogOf({catalog}: RestoreSource): RecordedCatalog {
  return catalog ?? {scripts: [], libraries: []}
}

/** Errors: E_TARGET. */
export async function checkCatalog(
  target: RestoreTarget,
  source: RestoreSource,
  allowsOpen: boolean,
): Promise<RestoreOutlook> {
  const outlook = await target.outlook(catalogOf(source)).catch((error: unknown) => {
    if (!(error instanceof ReplyError && error.word === 'ERR')) throw error
    const why = error.message.slice('ERR '.length)
    const text = `The functions or users of the file conflict with the cluster's: ${why}.`
    throw new KvError('E_TARGET', text, "Delete the cluster's own with FUNCTION DELETE or `kv user delete`.")
  })
  const isOlderLog = source.kind === 'log' && source.catalog?.needsPassword === undefined
  if (allowsOpen || !outlook.isOpen || (outlook.wasOpen && !isOlderLog)) return outlook
  const why = isOlderLog
    ? 'An older kv wrote this log, so it has no users and does not say whether clients needed a password'
    : 'Clients needed a password for this data'
  throw new KvError(
    'E_TARGET',
    `${why}, and this cluster would serve it to everybody.`,
    'Start its nodes with --password-file, or give its user default a password. To allow open access, add --allow-open.',
  )
}

/** Errors: E_TARGET if clients could not select a database that has keys. */
export async function databaseRemarks(
  {state}: RestoreTarget,
  link: ClusterLink,
  {catalog}: RestoreSource,
  {tags}: Measures,
): Promise<string[]> {
  const count = databasesInUse(catalog, tags)
  const spread = spreadDatabase(state)
  const unspread =
    spread !== null && !catalog?.spread
      ? [
          `The file has no spread database, so database ${spread} becomes an ordinary one. To change that: kv database spread ${spread}`,
        ]
      : []
  if (count === 0) return unspread
  await requireDatabases(state, link, count)
  const isReachable = state.members.some(({standalonePort}) => standalonePort)
  return isReachable
    ? unspread
    : ['The data has keys in databases, and no node has a standalone port. Restart them with --standalone-port.']
}
