/** Valkey's roles: named permissions that several users share. */
import {ROLE_PREFIX, roleKey} from '../../../../base/user-names.ts'
import {roleProblem} from '../../../execution/acl/users-file.ts'
import {changeUsers, editOf} from '../../../execution/cluster-wide/change-users.ts'
import {levelRefusal} from '../../shared/level.ts'
import {argumentsFrom, bulk, bulks, replyPermissions} from './acl-replies.ts'
import {rolesOf} from '../../../execution/acl/user-rules.ts'
import type {Context} from '../../../execution/context.ts'

function setrole(c: Context): void {
  const problem = roleProblem(c.latin1(2))
  const error = problem === null ? levelRefusal(c.engine, 'A role') : `ERR ${problem}`
  if (error !== null) return c.fail(error)
  changeUsers(c, editOf(c.engine, roleKey(c.latin1(2)), argumentsFrom(c, 3)))
}

function getrole(c: Context): void {
  const [name, {users}] = [c.latin1(2), c.engine]
  const role = users.role(name)
  if (!role) return c.out.null()
  replyPermissions(c.out, role, 1, () => undefined)
  bulk(c.out, 'users')
  bulks(
    c.out,
    users.all.filter(({rules}) => rules.roles.includes(name)).map((user) => user.name),
  )
}

function delrole(c: Context): void {
  const names = argumentsFrom(c, 2)
  const keys = new Set(names.map(roleKey))
  let count = 0
  changeUsers(
    c,
    (users) => {
      const used = new Set(users.flatMap(rolesOf))
      const inUse = names.find((name) => used.has(name))
      if (inUse !== undefined) return `Role '${inUse}' is assigned to one or more users. Remove it from them first.`
      const left = users.filter(({name}) => !keys.has(name))
      count = users.length - left.length
      return left
    },
    (out) => out.integer(count),
  )
}

function roles({out, engine}: Context): void {
  bulks(
    out,
    engine.users.roles.map(({name}) => name.slice(ROLE_PREFIX.length)),
  )
}

export const ROLE_HANDLERS = {setrole, getrole, delrole, roles}
