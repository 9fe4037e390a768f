/**
 * Changes users through entries of the cluster's catalog. A command gets its reply when every live node has applied its
 * change.
 */
import {DEFAULT_USER, isRole} from '../../../base/user-names.ts'
import {changeCatalog, newToken} from './catalog-change.ts'
import {Refusal} from '../script/shebang.ts'
import {STORED_DEFAULT, UserRules} from '../acl/user-rules.ts'
import {unknownRole, usersProblem} from '../acl/users-file.ts'
import {changesBetween} from '../../../record/user-changes.ts'
import type {StoredUser} from '../../../record/catalog.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Catalog, CatalogEntry} from '../../cluster/map/catalog.ts'
import type {Context, CommandPort} from '../context.ts'

/** Returns the new list of users, or an error text. It is called again if another change is applied first. */
type Edit = (users: readonly StoredUser[]) => readonly StoredUser[] | string

export function changeUsers(c: Context, edit: Edit, answer?: (out: ReplyWriter) => void): void {
  const {engine} = c
  if (engine.isLoading || engine.cluster?.isAdmitted === false) return c.fail('CLUSTERDOWN The cluster is down')
  const token = newToken(c)
  try {
    changeCatalog(
      c,
      (catalog) => {
        const {users, tokens} = catalog
        if (tokens.includes(token)) return null
        const wanted = edit(users)
        if (typeof wanted === 'string') throw new Refusal(`ERR ${wanted}`)
        const problem = usersProblem(wanted, engine.table)
        if (problem !== null) throw new Refusal(`ERR ${problem}`)
        return usersEntry(catalog, wanted, token)
      },
      answer,
    )
    if (engine.cluster === null) engine.users.follow(engine.scripting.catalog.users, null)
  } catch (error) {
    if (!(error instanceof Refusal)) throw error
    c.fail(error.message)
  }
}

export function usersEntry({users, version}: Catalog, wanted: readonly StoredUser[], token: string): CatalogEntry {
  return {type: 'users', version, token, ...changesBetween(users, wanted)}
}

/** Returns an edit that applies rules to one user or role, and creates it if it is missing. */
export function editOf({users, table}: CommandPort, name: string, words: readonly string[]): Edit {
  return (all) => {
    const before = all.find((user) => user.name === name) ?? (name === DEFAULT_USER ? STORED_DEFAULT : undefined)
    const {nodePassword, grantsChannels} = users
    const rules = before ? UserRules.of(before, nodePassword, grantsChannels) : new UserRules(grantsChannels)
    const problem = rules.applyAll(words, table, isRole({name}))
    const stored = rules.stored(name)
    return problem ?? unknownRole(stored, all) ?? [...all.filter((user) => user !== before), stored]
  }
}
