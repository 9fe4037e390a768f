/** The users and permissions of a starting node, until it gets them from its cluster. */
import {RESCUE_USER} from '../../base/user-names.ts'
import {nodeProofOf} from '../cluster/ask-node.ts'
import type {Stored} from '../cluster/cluster-facts.ts'
import {savefileHeader} from '../../savefile/savefile.ts'
import {requireUsers} from './users-file.ts'
import {UsersFileEdits} from './users-file-edits.ts'
import {differingUsers, hasAdmin} from '../../core/execution/acl/users-file.ts'
import {withSources} from '../../datalog/rebuild/sources.ts'
import type {Engine} from '../../core/engine.ts'
import type {NodeLog} from '../log.ts'
import type {NodeOptions} from '../options.ts'

const NO_ADMIN =
  'no user may administer this cluster, so most commands of kv are refused: add one with +@all to the users file, and restart the node'

/** True if the files to load may contain users. No client may then be served until those are known. */
export async function bringsUsers({saveFile, load = []}: NodeOptions): Promise<boolean> {
  // Ignore errors here: they are reported when the file is loaded.
  const header = saveFile === undefined ? null : await savefileHeader(saveFile).catch(() => null)
  const mayLoadUsers = withSources(load, async (sources) => sources.some(({mayHaveUsers}) => mayHaveUsers))
  return (await mayLoadUsers.catch(() => false)) || header?.hasUsers === true
}

/**
 * Sets the node's initial users: the stored ones, with any edits of the users file applied. A node without stored users
 * starts with those in the file. Errors: E_USAGE.
 */
export function beginUsers(
  engine: Engine,
  options: NodeOptions,
  {facts, state}: Pick<Stored, 'facts' | 'state'>,
  log: NodeLog,
): UsersFileEdits {
  const {users, table, host} = engine
  users.nodePassword = options.password ?? ''
  users.nodeProof = nodeProofOf(options)
  users.trustsCertificates = options.secret === undefined
  const ofFile = host.usersFile ? requireUsers(host.usersFile, table, options.configuration) : []
  const kept = facts.users
  users.follow(kept.length > 0 ? kept : ofFile, null)
  const edits = new UsersFileEdits(engine, options.dataDir, log)
  if (host.usersFile) edits.begin(ofFile, kept.length === 0 && state !== null && !facts.hasLeft)
  if (options.rescuePassword !== undefined) allowRescue(engine, options.rescuePassword, log)
  else if (!hasAdmin(users.stored, table)) log.warn({}, NO_ADMIN)
  return edits
}

function allowRescue({users}: Engine, password: string, log: NodeLog): void {
  users.allowRescue(password)
  const next = `fix the users with kv user set --user ${RESCUE_USER}, then start without --rescue-password-file`
  log.warn({}, `${RESCUE_USER} may do everything on this node: ${next}`)
}

/**
 * Warns if the users file differs from the cluster's users, because those were changed by other means than the file.
 */
export function warnOfUsersFile({users, table, host: {usersFile}}: Engine, log: NodeLog): void {
  const names = usersFile ? differingUsers(usersFile, users, table) : []
  if (names.length === 0) return
  if (usersFile!.isDirectives) {
    const cure = 'send ACL LOAD to this node to apply them, or remove them from the file'
    return log.warn({users: names}, `the user directives differ from the cluster's users and are not used: ${cure}`)
  }
  const cure = "send ACL LOAD to this node to apply the file, or ACL SAVE to write the cluster's users to it"
  log.warn(
    {file: usersFile!.path, users: names},
    `--acl-file differs from the cluster's users and is not used: ${cure}`,
  )
}
