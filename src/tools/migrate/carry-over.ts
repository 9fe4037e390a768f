/**
 * Carries over everything besides keys and functions: users, the old server's restrictions on all clients, the eviction
 * policy, keyspace notifications and the defaults of search.
 */
import {Connection} from '../../client/connection/connection.ts'
import {ReplyError} from '../../client/errors.ts'
import {isError, replyText} from '../../client/protocol/reply.ts'
import {standalonePorts} from '../../client/routing/standalone-ports.ts'
import {mayDisable} from '../../protocol/settings.ts'
import {isWithin, rulesOf} from '../../redis-files/permissions.ts'
import {ownSetting} from './access-gains.ts'
import {printable, type Source} from './source.ts'
import {ownUsers, usersOf} from './users.ts'
import {searchDefaults} from './indexes.ts'
import {ROLE_PREFIX, isRole} from '../../base/user-names.ts'
import type {Address} from '../../base/address.ts'
import type {Target} from './target.ts'
import type {ClusterLink} from '../cluster/cluster-link.ts'

const LIMITED_DEFAULT =
  "kv does not accept the password of the old server's user default, because that user may do less than kv's. Create a user for yourself with `kv user set`, and give kv's default the old rules and password."
const LIMITS = ['proto-max-bulk-len', 'client-query-buffer-limit']

/**
 * Users that kv has stay as they are, so that no operator is locked out. `default` gets the old passwords beside its
 * own, unless they would get more permissions that way. Returns the names of the users that were created or kept, and
 * messages about those that kv refuses.
 */
export async function carryUsers(
  target: Target,
  source: Source,
  master: Address,
): Promise<{made: string[]; kept: string[]; problems: string[]}> {
  const result = {made: [] as string[], kept: [] as string[], problems: [] as string[]}
  const own = new Map((await ownUsers(target)).map(({name, rules}) => [name, rules]))
  for (const {name, rules} of (await usersOf(source, master)) ?? []) {
    const has = own.get(name)
    const passwords = rules.filter((rule) => rule.startsWith('#') && !has?.includes(rule))
    if (name === 'default' && (has!.includes('nopass') || passwords.length === 0 || rules.includes('off'))) continue
    if (name === 'default' && !isWithin(rulesOf({name, rules: has!}), rulesOf({name, rules}))) {
      result.problems.push(LIMITED_DEFAULT)
      continue
    }
    if (isRole({name}) && has && !isWithin(rulesOf({name, rules: has}), rulesOf({name, rules})))
      result.problems.push(`kv's own ${printable(name)} allows more than the old server's, and is kept.`)
    if (name !== 'default' && has) {
      if (passwords.length > 0) result.kept.push(printable(name))
      continue
    }
    try {
      const naming = isRole({name}) ? ['SETROLE', name.slice(ROLE_PREFIX.length)] : ['SETUSER', name]
      await target.link.call(['ACL', ...naming, ...(has ? passwords : rules)])
      if (!has) result.made.push(printable(name))
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error
      result.problems.push(`kv refuses the user ${printable(name)}: ${printable(error.message)}`)
    }
  }
  return result
}

/**
 * Copies the eviction policy, keyspace notifications and the defaults of search. Set through the standalone port, they
 * are stored and apply to all nodes. On the cluster port each node has its own. Returns messages for the operator.
 */
export async function carrySettings(target: Target, source: Source, master: Address, isOfCluster: boolean) {
  const policy = (await source.info(master, 'memory')).get('maxmemory_policy')
  const events = await source.setting(master, 'notify-keyspace-events')
  const shared = standalonePorts(target.state, target.link.address, 0).slice(0, 1)
  const notes: string[] = []
  const set = async (name: string, value: string, isShared: boolean): Promise<void> => {
    for (const node of isShared ? shared : target.nodes) {
      const connection = await Connection.connect(node, target.link.access)
      const reply = await connection.send(['CONFIG', 'SET', name, value]).finally(() => connection.close())
      if (isError(reply)) return void notes.push(`kv refuses ${name} ${printable(value)}: ${reply.text}`)
    }
    if (!isShared)
      notes.push(`kv has set ${name} to ${printable(value)} until the nodes restart. Add it to their settings.`)
  }
  const own = replyText(await target.link.call(['INFO', 'memory']))
  if (policy && !own?.includes(`maxmemory_policy:${policy}\r`)) await set('maxmemory-policy', policy, shared.length > 0)
  if (events) await set('notify-keyspace-events', events, shared.length > 0 && !isOfCluster)
  for (const [name, value] of await searchDefaults(source, master))
    if (value !== (await ownSetting(target, name))) await set(name, value, shared.length > 0)
  return notes
}

export interface RestrictionOptions {
  readonly target: Target
  readonly source: Source
  /** Stores names and values on all nodes. Errors: ReplyError if a node refuses one. */
  readonly storeSettings: (link: ClusterLink, words: readonly string[]) => Promise<unknown>
}

/**
 * Has the cluster store the old server's size limits where they are lower, and disable its removed commands. Returns
 * sentences for the operator.
 */
export async function carryRestrictions(
  {target, source, storeSettings}: RestrictionOptions,
  master: Address,
  removed: readonly string[],
) {
  const disabled = await ownSetting(target, 'disabled-commands')
  if (disabled === undefined) return []
  const changes: [string, string][] = []
  const more = removed.filter((name) => mayDisable(name) && !disabled.split(' ').includes(name))
  if (more.length > 0) changes.push(['disabled-commands', [disabled, ...more].join(' ').trim()])
  for (const name of LIMITS) {
    const [old, own] = await Promise.all([source.setting(master, name), ownSetting(target, name)])
    if (old !== null && Number(old) < Number(own)) changes.push([name, old])
  }
  if (changes.length === 0) return []
  const words = changes.map(([name, value]) => `${name} to "${value}"`).join(', ')
  return storeSettings(target.link, changes.flat()).then(
    () => [`Set ${words}, as on the old server. \`kv config unset NAME\` undoes that.`],
    (error: unknown) => {
      if (!(error instanceof ReplyError)) throw error
      return [`kv cannot set ${words}: ${error.message}`]
    },
  )
}
