import {Args, Flags} from '@oclif/core'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {confirm} from '../../src/cli/input/confirm.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {deleteUser, requireUser} from '../../src/cli/cluster/users.ts'

export default class UserDelete extends BaseCommand {
  static override summary = 'Delete a user, and close its connections on all nodes.'
  static override description = prose`
    Needs confirmation or --yes. To refuse new connections but keep the open ones, disable the user instead: kv user
    set NAME off.
  `
  static override examples = ['<%= config.bin %> user delete shop']
  static override args = {name: Args.string({required: true, ignoreStdin: true, description: 'The user.'})}
  static override flags = {
    yes: Flags.boolean({char: 'y', description: 'Do not ask for confirmation.'}),
    ...clusterFlags,
  }

  async run(): Promise<unknown> {
    const {args, flags} = await this.parse(UserDelete)
    await withCluster(flags, async (link) => {
      await requireUser(link, args.name)
      await confirm({
        text: `All connections of ${args.name} will be closed, and its passwords deleted.`,
        isGiven: flags.yes,
      })
      await deleteUser(link, args.name)
    })
    this.print(`${args.name} is deleted.`)
    return {deleted: args.name}
  }
}
