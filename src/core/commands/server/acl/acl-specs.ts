/** The specs of ACL. The handlers are in acl-commands.ts. */
import type {ArgumentSpec, CommandFlag, CommandSpec} from '../../../execution/command/command.ts'

const OPEN: readonly CommandFlag[] = ['noscript', 'loading', 'stale']
const ADMIN: readonly CommandFlag[] = ['admin', ...OPEN]
const USER: ArgumentSpec = {name: 'username', type: 'string'}

function sub(
  name: string,
  arity: number,
  flags: readonly CommandFlag[],
  summary: string,
  args: readonly ArgumentSpec[] = [],
): CommandSpec {
  return {name, arity, flags, summary, args, group: 'server', since: name === 'dryrun' ? '7.0.0' : '6.0.0'}
}

export const ACL_SPEC: CommandSpec = {
  ...sub('acl', -2, [], 'Users, and what each may do. They are the same on all nodes.'),
  subcommands: [
    sub('setuser', -3, ADMIN, 'Creates or changes a user with these rules.', [
      USER,
      {name: 'rule', type: 'string', optional: true, multiple: true},
    ]),
    sub('getuser', 3, ADMIN, 'Returns the rules of a user.', [USER]),
    sub('deluser', -3, ADMIN, 'Deletes users and closes their connections.', [{...USER, multiple: true}]),
    sub('list', 2, ADMIN, 'Returns each user with its rules, as a line.'),
    sub('users', 2, ADMIN, 'Returns the names of all users.'),
    sub('whoami', 2, OPEN, 'Returns the user of this connection.'),
    sub('cat', -2, OPEN, 'Returns the categories, or the commands of one.', [
      {name: 'category', type: 'string', optional: true},
    ]),
    sub('genpass', -2, OPEN, 'Returns a random password.', [{name: 'bits', type: 'integer', optional: true}]),
    sub('log', -2, ADMIN, 'Returns or resets the log of denied requests on this node.', [
      {
        name: 'operation',
        type: 'oneof',
        optional: true,
        args: [
          {name: 'count', type: 'integer'},
          {name: 'reset', type: 'pure-token', token: 'RESET'},
        ],
      },
    ]),
    sub('dryrun', -4, ADMIN, 'Says whether a user may run a command, without running it.', [
      USER,
      {name: 'command', type: 'string'},
      {name: 'arg', type: 'string', optional: true, multiple: true},
    ]),
    sub('load', 2, ADMIN, "Replaces the cluster's users by those in this node's --acl-file."),
    sub('save', 2, [...ADMIN, 'no_multi'], "Writes the cluster's users into this node's --acl-file."),
    sub('help', 2, ['loading', 'stale'], 'Returns this text.'),
  ],
}
