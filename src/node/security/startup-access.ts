/** The users and permissions of a starting node, until it gets them from its cluster. */
import {RESCUE_USER} from '../../base/user-names.ts'
import {nodeProofOf} from '../cluster/ask-node.ts'
import {keptUsers, type Facts} from '../cluster/cluster-facts.ts'
import {savefileHeader} from '../../savefile/savefile.ts'
import {requireUsers} from './users-file.ts'
import {differingUsers} from '../../core/acl/users-file.ts'
import {withSources} from '../../datalog/rebuild/sources.ts'
import type {Engine} from '../../core/engine.ts'
import type {NodeLog} from '../log.ts'
import type {NodeOptions} from '../options.ts'

/** What is to be loaded may have some: until they are known, nobody may connect. */
export async function bringsUsers({saveFile, load = []}: NodeOptions): Promise<boolean> {
  // What is wrong with a file is said when it is loaded.
  const header = saveFile === undefined ? null : await savefileHeader(saveFile).catch(() => null)
  const mayLoadUsers = withSources(load, async (sources) => sources.some(({mayHaveUsers}) => mayHaveUsers))
  return (await mayLoadUsers.catch(() => false)) || header?.hasUsers === true
}

/** Those that it knew last; a node that knows none begins with those of its file. Errors: E_USAGE. */
export function beginUsers({users, table, host}: Engine, options: NodeOptions, facts: Facts, log: NodeLog): void {
  users.nodePassword = options.password ?? ''
  users.nodeProof = nodeProofOf(options)
  const ofFile = host.usersFile ? requireUsers(host.usersFile, table, options.configuration) : []
  const kept = keptUsers(facts)
  users.follow(kept.length > 0 ? kept : ofFile, null)
  if (options.rescuePassword === undefined) return
  users.allowRescue(options.rescuePassword)
  const next = `fix the users with kv user set --user ${RESCUE_USER}, then start without --rescue-password-file`
  log.warn({}, `${RESCUE_USER} may do everything on this node: ${next}`)
}

/** Redis reads its aclfile at every start, so an operator who edits the file and restarts expects the change to count. */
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
