/**
 * Keeps protected data from being served without protection by accident. Users are stored with the data, but the
 * password that nodes are started with is in no file.
 */
import {isOpenWith} from '../../core/execution/acl/user-rules.ts'
import {KvError} from '../../errors.ts'
import {isExposed} from './exposure.ts'
import type {NodeLog} from '../log.ts'
import type {Engine} from '../../core/engine.ts'
import type {RecordedCatalog} from '../../record/catalog.ts'
import type {NodeOptions} from '../options.ts'

export interface LoadedAccess {
  readonly path: string
  readonly catalog: RecordedCatalog | undefined
  /** True for a log from an older kv, which records neither users nor the need for a password. */
  readonly isOlderLog: boolean
}

/**
 * Throws E_USAGE if a node that creates a cluster would serve protected data without a password. The node's own users
 * take precedence over the loaded ones (lifecycle/loaded-data.ts).
 */
export function refuseOpening(
  {users}: Engine,
  options: NodeOptions,
  {path, catalog, isOlderLog}: LoadedAccess,
  log: NodeLog,
): void {
  const loaded = catalog?.users ?? []
  if (options.allowsOpen || !isOpenWith(users.stored.length > 0 ? users.stored : loaded, users.nodePassword !== ''))
    return
  if (!isOlderLog && isOpenWith(loaded, catalog?.needsPassword === true)) return
  const why = isOlderLog
    ? `An older kv wrote ${path}, so it has no users and does not say whether clients needed a password`
    : `Clients of the cluster in ${path} needed a password`
  // Only warn on a loopback-only node: kv 0.6 loaded such a log silently, and scripts rely on that.
  if (isOlderLog && !isExposed(options))
    return log.warn(
      {},
      `${why}. Every program on this machine can use the data: add --password-file FILE to prevent that`,
    )
  throw new KvError(
    'E_USAGE',
    `${why}. This node would serve the data to everybody.`,
    'Add --password-file FILE, or --acl-file FILE with its users. To allow that, add --allow-open.',
  )
}
