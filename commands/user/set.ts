import {Args, Flags} from '@oclif/core'
import {BaseCommand} from '../../src/cli/framework/base-command.ts'
import {clusterFlags} from '../../src/cli/connection/cluster-flags.ts'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {prose} from '../../src/cli/framework/help-text.ts'
import {personalHint} from '../../src/tools/text/shell-quote.ts'
import {setUser, userNote, usersTable} from '../../src/cli/cluster/users.ts'

export default class UserSet extends BaseCommand {
  static override summary = 'Create or change a user on all nodes.'
  static override description = prose`
    The rules are those of Redis' ACL SETUSER, applied from left to right to the user's current permissions. A new user
    is off and has no permissions.

    Rules: on, off, reset; +get, -flushall, +config|get, +@read, -@dangerous, allcommands; ~shop:*, %R~stock:* (read),
    %W~log:* (write), allkeys; &news.*, allchannels; db=1,2; and a selector (a second set of permissions) in
    parentheses. Quote them for the shell.

    kv refuses a change that would leave no user able to manage users.
  `
  static override examples = [
    "<%= config.bin %> user set shop on '~shop:*' +@all -@dangerous --generate-password",
    {
      description: 'Require every client to log in with a user name:',
      command: '<%= config.bin %> user set default off',
    },
    {
      description: 'Add a second password while applications switch over:',
      command: '<%= config.bin %> user set shop --new-password-file new.txt',
    },
  ]
  static override strict = false
  static override args = {
    name: Args.string({required: true, ignoreStdin: true, description: 'The user; its rules follow.'}),
  }
  static override flags = {
    'new-password-file': Flags.string({helpValue: 'file', description: 'Add the password in this file (first line).'}),
    'generate-password': Flags.boolean({description: 'Add a random password, and print it once.'}),
    'old-password-file': Flags.string({helpValue: 'file', description: 'Remove the password in this file.'}),
    ...clusterFlags,
  }

  async run(): Promise<unknown> {
    const {args, argv, flags} = await this.parse(UserSet)
    const rules = argv.slice(1) as string[]
    const {user, password} = await withCluster(flags, (link) => setUser(link, args.name, rules, flags))
    this.print(user ? usersTable([user], this.style.bold) : `${args.name} is changed.`)
    if (password !== undefined) this.print(`\nIts password (shown only once): ${password}`)
    const note = user && userNote(user)
    if (note && !this.jsonEnabled()) this.note(personalHint(note))
    return {name: args.name, ...user, password}
  }
}
