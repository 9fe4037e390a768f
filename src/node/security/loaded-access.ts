/**
 * Keeps protected data from being served without protection by accident. Users are stored with the data, but the password that nodes are started with is in no
 * file.
 */
import {DEFAULT_USER} from '../../base/user-names.ts'
import {STORED_DEFAULT, UserRules} from '../../core/acl/user-rules.ts'
import {KvError} from '../../errors.ts'
import type {Engine} from '../../core/engine.ts'
import type {RecordedCatalog, StoredUser} from '../../record/catalog.ts'
import type {NodeOptions} from '../options.ts'

export interface LoadedAccess {
  readonly path: string
  readonly catalog: RecordedCatalog | undefined
  /** It does not say who had access. */
  readonly isOlderLog: boolean
}

/** For a node that creates a cluster. Its own users go before the loaded ones (lifecycle/loaded-data.ts). Errors: E_USAGE. */
export function refuseOpening({users}: Engine, options: NodeOptions, {path, catalog, isOlderLog}: LoadedAccess): void {
  const loaded = catalog?.users ?? []
  if (options.allowsOpen || !isOpen(users.stored.length > 0 ? users.stored : loaded, users.nodePassword !== '')) return
  if (!isOlderLog && isOpen(loaded, catalog?.needsPassword === true)) return
  const why = isOlderLog
    ? `An older kv wrote ${path}, so it has no users and does not say whether clients needed a password`
    : `Clients of the cluster in ${path} needed a password`
  throw new KvError(
    'E_USAGE',
    `${why}. This node would serve the data to everybody.`,
    'Add --password-file FILE, or --acl-file FILE with its users. To allow that, add --allow-open.',
  )
}

/** A client gets in without logging in. */
function isOpen(users: readonly StoredUser[], hasNodePassword: boolean): boolean {
  const stored = users.find(({name}) => name === DEFAULT_USER) ?? STORED_DEFAULT
  const {isOn, passwords} = UserRules.of(stored, hasNodePassword ? 'any' : '')
  return isOn && passwords === null
}
