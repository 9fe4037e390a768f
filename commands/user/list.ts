import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {listUsers, usersTable} from '../../src/cli/cluster/users.ts'

export default class UserList extends BaseCommand {
  static override summary = 'Show the users of a cluster and their permissions.'
  static override description = prose`
    All nodes have the same users. The table shows only how many passwords a user has; ACL LIST shows their hashes.
  `
  static override examples = ['<%= config.bin %> user list']
  static override flags = clusterFlags

  async run(): Promise<unknown> {
    const {flags} = await this.parse(UserList)
    const users = await withCluster(flags, listUsers)
    this.print(usersTable(users, this.style.bold))
    return {users}
  }
}
