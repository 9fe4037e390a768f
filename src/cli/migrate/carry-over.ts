/** What comes along beside the keys and functions: users, the eviction policy and keyspace notifications. */
import {Connection} from '../../client/connection/connection.ts'
import {ReplyError} from '../../client/errors.ts'
import {isError, isList, replyText, type Reply} from '../../client/protocol/reply.ts'
import {standalonePorts} from '../../client/routing/standalone-ports.ts'
import {printable, type Source} from './source.ts'
import type {Address} from '../../base/address.ts'
import type {Target} from './target.ts'

export interface SourceUser {
  readonly name: string
  /** As ACL SETUSER takes them. Passwords are hashes. */
  readonly rules: readonly string[]
}

export const OPEN_TARGET =
  'The old server requires a password and kv does not: anyone who reaches kv can use the data, and AUTH with a password fails. Start the nodes with --password-file.'

const LIMITED_DEFAULT =
  "kv does not accept the password of the old server's user default, because that user may do less than kv's. Create a user for yourself with `kv user set`, and give kv's default the old rules and password."
/** Rules that grant and deny nothing. */
const NO_PERMISSION = /^(#.*|on|nopass|(skip-)?sanitize-payload|resetchannels|alldbs)$/
const ALL_PERMISSIONS = '~* &* +@all'

/** True if kv's rules give the old passwords no more than they had. Redis 6.0 has no rules for channels. */
function mayShare(old: readonly string[], own: readonly string[]): boolean {
  const permissionsOf = (rules: readonly string[]): string =>
    rules.filter((rule) => !NO_PERMISSION.test(rule)).join(' ')
  const isOfSix = permissionsOf(old) === '~* +@all' && !old.includes('resetchannels')
  return isOfSix || [ALL_PERMISSIONS, permissionsOf(own)].includes(permissionsOf(old))
}

function usersIn(reply: Reply): SourceUser[] {
  return (isList(reply) ? reply : []).map((line) => {
    const [, name = '', ...rules] = replyText(line)!.match(/\(.*?\)(?= |$)|\S+/g) ?? []
    return {name, rules}
  })
}

/** Null: it does not list them. Before Redis 6 there are none. */
export async function usersOf(source: Source, master: Address): Promise<SourceUser[] | null> {
  const reply = await source.send(master, ['ACL', 'LIST'])
  return isError(reply) ? null : usersIn(reply)
}

export async function isOpen(target: Target): Promise<boolean> {
  const own = usersIn(await target.link.call(['ACL', 'LIST'])).find(({name}) => name === 'default')!
  return own.rules.includes('nopass') && own.rules.includes('on')
}

/**
 * Users that kv has stay as they are, so that no operator is locked out. `default` gets the old passwords beside its own, unless they would gain by that. Returns the names of those that were
 * made and kept, and sentences about those that kv refuses.
 */
export async function carryUsers(
  target: Target,
  source: Source,
  master: Address,
): Promise<{made: string[]; kept: string[]; problems: string[]}> {
  const result = {made: [] as string[], kept: [] as string[], problems: [] as string[]}
  const own = new Map(usersIn(await target.link.call(['ACL', 'LIST'])).map(({name, rules}) => [name, rules]))
  for (const {name, rules} of (await usersOf(source, master)) ?? []) {
    const has = own.get(name)
    const passwords = rules.filter((rule) => rule.startsWith('#') && !has?.includes(rule))
    if (name === 'default' && (has!.includes('nopass') || passwords.length === 0 || rules.includes('off'))) continue
    if (name === 'default' && !mayShare(rules, has!)) {
      result.problems.push(LIMITED_DEFAULT)
      continue
    }
    if (name !== 'default' && has) {
      if (passwords.length > 0) result.kept.push(printable(name))
      continue
    }
    try {
      await target.link.call(['ACL', 'SETUSER', name, ...(has ? passwords : rules)])
      if (!has) result.made.push(printable(name))
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error
      result.problems.push(`kv refuses the user ${printable(name)}: ${printable(error.message)}`)
    }
  }
  return result
}

/** On the standalone port they hold for all nodes and are stored; on the cluster port each node has its own. Returns sentences for the operator. */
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
    if (!isShared) notes.push(`Set ${name} to ${printable(value)} until the nodes restart. Add it to their settings.`)
  }
  const own = replyText(await target.link.call(['INFO', 'memory']))
  if (policy && !own?.includes(`maxmemory_policy:${policy}\r`)) await set('maxmemory-policy', policy, shared.length > 0)
  if (events) await set('notify-keyspace-events', events, shared.length > 0 && !isOfCluster)
  return notes
}
