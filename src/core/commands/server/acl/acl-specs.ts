/** The specs of ACL. The handlers are in acl-commands.ts. */
import {ADMIN, ANY_STATE, integer, many, NO_SCRIPT, oneOf, optional, specsOf, text} from '../../shared/spec-builders.ts'
import type {ArgumentSpec, CommandFlag, CommandSpec} from '../../../execution/command/command.ts'

const {spec} = specsOf('server')

const USER = text('username')
const ROLE = text('rolename')

function sub(
  name: string,
  arity: number,
  flags: readonly CommandFlag[],
  summary: string,
  args: readonly ArgumentSpec[] = [],
): CommandSpec {
  return spec(name, arity, flags, name === 'dryrun' ? '7.0.0' : name.includes('role') ? '9.2.0' : '6.0.0', {
    summary,
    args,
  })
}

export const ACL_SPEC: CommandSpec = {
  ...sub('acl', -2, [], 'Users, and what each may do. They are the same on all nodes.'),
  subcommands: [
    sub('setuser', -3, ADMIN, 'Creates or changes a user with these rules.', [USER, optional(many(text('rule')))]),
    sub('getuser', 3, ADMIN, 'Returns the rules of a user.', [USER]),
    sub('deluser', -3, ADMIN, 'Deletes users and closes their connections.', [many(USER)]),
    sub('setrole', -3, ADMIN, 'Creates or changes a role, which users get by the rule role=NAME.', [
      ROLE,
      optional(many(text('rule'))),
    ]),
    sub('getrole', 3, ADMIN, 'Returns the rules and the users of a role.', [ROLE]),
    sub('delrole', -3, ADMIN, 'Deletes roles that no user has.', [many(ROLE)]),
    sub('roles', 2, ADMIN, 'Returns the names of all roles.'),
    sub('list', 2, ADMIN, 'Returns each user with its rules, as a line.'),
    sub('users', 2, ADMIN, 'Returns the names of all users.'),
    sub('whoami', 2, NO_SCRIPT, 'Returns the user of this connection.'),
    sub('cat', -2, NO_SCRIPT, 'Returns the categories, or the commands of one.', [optional(text('category'))]),
    sub('genpass', -2, NO_SCRIPT, 'Returns a random password.', [optional(integer('bits'))]),
    sub('log', -2, ADMIN, 'Returns or resets the log of denied requests on this node.', [
      optional(oneOf('operation', integer('count'), 'RESET')),
    ]),
    sub('dryrun', -4, ADMIN, 'Says whether a user may run a command, without running it.', [
      USER,
      text('command'),
      optional(many(text('arg'))),
    ]),
    sub('load', 2, ADMIN, "Replaces the cluster's users by those in this node's --acl-file."),
    sub('save', 2, [...ADMIN, 'no_multi'], "Writes the cluster's users into this node's --acl-file."),
    sub('help', 2, ANY_STATE, 'Returns this text.'),
  ],
}
