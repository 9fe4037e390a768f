/** The ACL command, which manages users and their permissions. */
import {DEFAULT_USER, isRole} from '../../../../base/user-names.ts'
import {USERS_BYTES_MAX} from '../../../../constants.ts'
import {CATEGORIES, categoriesOf} from '../../../execution/command/categories.ts'
import {ERR_NOT_INTEGER} from '../../../execution/context.ts'
import {withSubcommands} from '../../../execution/handlers.ts'
import {helpReply} from '../../shared/help.ts'
import {subcommandSyntax} from '../../../execution/admission/unknown.ts'
import {aclLog} from './acl-log.ts'
import {argumentsFrom, bulk, bulks, replyPermissions} from './acl-replies.ts'
import {ROLE_HANDLERS} from './acl-roles.ts'
import {ACL_SPEC} from './acl-specs.ts'
import {changeUsers, editOf} from '../../../execution/cluster-wide/change-users.ts'
import {lackOf, lackText, userOf} from '../../../execution/admission/guard.ts'
import {nameProblem, readUsers, userLines} from '../../../execution/acl/users-file.ts'
import {requestFrom} from '../../../../resp/request.ts'
import {okUnless} from '../../../execution/waiting/waits.ts'
import {levelRefusal} from '../../shared/level.ts'
import type {CommandSpec} from '../../../execution/command/command.ts'
import type {Context} from '../../../execution/context.ts'

const NO_FILE =
  'ERR This Redis instance is not configured to use an ACL file. Users are kept by the cluster without one; for ACL LOAD and SAVE start this node with --acl-file'
const PASSWORD_BITS = 256
const PASSWORD_BITS_MAX = 4096

function setuser(c: Context): void {
  const {off, len, argc} = c.request
  if (off[argc - 1]! + len[argc - 1]! - off[2]! > USERS_BYTES_MAX)
    return c.fail(`ERR all users together may take ${USERS_BYTES_MAX} bytes: use patterns`)
  const problem = nameProblem(c.latin1(2))
  if (problem !== null) return c.fail(`ERR ${problem}`)
  changeUsers(c, editOf(c.engine, c.latin1(2), argumentsFrom(c, 3)))
}

function deluser(c: Context): void {
  const names = new Set(argumentsFrom(c, 2))
  if (names.has(DEFAULT_USER)) return c.fail("ERR The 'default' user cannot be removed")
  let count = 0
  changeUsers(
    c,
    (users) => {
      const left = users.filter((user) => !names.has(user.name) || isRole(user))
      count = users.length - left.length
      return left
    },
    (out) => out.integer(count),
  )
}

function getuser(c: Context): void {
  const {out} = c
  const rules = c.engine.users.named(c.latin1(2))?.rules
  if (!rules) return out.null()
  replyPermissions(out, rules, rules.roles.length > 0 ? 3 : 2, () => {
    bulk(out, 'flags')
    bulks(out, rules.flags, 'set')
    bulk(out, 'passwords')
    bulks(out, [...(rules.passwords ?? [])])
  })
  if (rules.roles.length === 0) return
  bulk(out, 'roles')
  bulks(out, rules.roles)
}

function cat(c: Context): void {
  if (c.argc > 3) return c.fail(subcommandSyntax(c))
  if (c.argc === 2) return bulks(c.out, CATEGORIES)
  const category = c.latin1(2).toLowerCase()
  if (!CATEGORIES.includes(category)) return c.fail(`ERR Unknown category '${c.latin1(2).slice(0, 128)}'`)
  const commands = c.engine.table.all.filter((command) => categoriesOf(command).includes(category))
  bulks(
    c.out,
    commands.map(({fullName}) => fullName),
  )
}

function genpass(c: Context): void {
  if (c.argc > 3) return c.fail(subcommandSyntax(c))
  const bits = c.argc === 3 ? c.index(2) : PASSWORD_BITS
  if (Number.isNaN(bits)) return c.fail(ERR_NOT_INTEGER)
  if (bits <= 0 || bits > PASSWORD_BITS_MAX) {
    const what = 'must be the number of bits for the output password'
    return c.fail(`ERR ACL GENPASS argument ${what}, a positive number up to ${PASSWORD_BITS_MAX}`)
  }
  const digits = c.engine.host.secretBytes(Math.ceil(bits / 8)).toString('hex')
  bulk(c.out, digits.slice(0, Math.ceil(bits / 4)))
}

function dryrun(c: Context): void {
  const {users, table, databases} = c.engine
  const user = users.named(c.latin1(2))
  if (!user) return c.fail(`ERR User '${c.latin1(2)}' not found`)
  const request = requestFrom(c.request, 3)
  const command = table.resolve(request)
  if (!command) return c.fail(`ERR Command '${c.latin1(3)}' not found`)
  if (!command.acceptsArity(request.argc))
    return c.fail(`ERR wrong number of arguments for '${command.fullName}' command`)
  const lack = lackOf(user, command, request, c.session.database, databases.count)
  if (lack === null) c.out.ok()
  else bulk(c.out, lackText(user, lack, true))
}

function load(c: Context): void {
  const file = c.engine.host.usersFile
  if (file === null) return c.fail(NO_FILE)
  const users = readUsers(file, c.engine.table, c.engine.users.grantsChannels)
  if (typeof users === 'string') return c.fail(`ERR ${file.path}: ${users}; no user was changed`)
  const refusal = users.some(isRole) ? levelRefusal(c.engine, 'A role') : null
  if (refusal !== null) return c.fail(refusal)
  changeUsers(c, () => users)
}

function save(c: Context): void {
  const {host, users} = c.engine
  const file = host.usersFile
  if (file === null) return c.fail(NO_FILE)
  const reply = c.defer()
  file.write(
    userLines(users)
      .map((line) => `${line}\n`)
      .join(''),
    (error) => {
      if (error === null) users.onSettled?.([...users.roles, ...users.all].map(({name}) => name))
      reply(okUnless(error && `ERR ${file.path}: ${error.message}`))
    },
  )
}

export const ACL_COMMAND: CommandSpec = withSubcommands(ACL_SPEC, {
  ...{setuser, getuser, deluser, cat, genpass, log: aclLog, dryrun, load, save},
  ...ROLE_HANDLERS,
  list: (c) => bulks(c.out, userLines(c.engine.users)),
  users: (c) =>
    bulks(
      c.out,
      c.engine.users.all.map(({name}) => name),
    ),
  whoami: (c) => bulk(c.out, userOf(c.engine, c.session).name),
  help: (c) => helpReply(c, ACL_SPEC),
})
