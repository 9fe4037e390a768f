/** The users of both sides of a migration, as ACL LIST gives them. */
import {isError, isList, replyText, type Reply} from '../../client/protocol/reply.ts'
import {roleKey} from '../../base/user-names.ts'
import type {Address} from '../../base/address.ts'
import type {StoredUser} from '../../record/catalog.ts'
import type {Source} from './source.ts'
import type {Target} from './target.ts'

function usersIn(reply: Reply): StoredUser[] {
  return (isList(reply) ? reply : []).map((line) => {
    const [kind, name = '', ...rules] = replyText(line)!.match(/\(.*?\)(?= |$)|\S+/g) ?? []
    return {name: kind === 'role' ? roleKey(name) : name, rules}
  })
}

/** Returns null if the server does not list its users. Before Redis 6 there are none. */
export async function usersOf(source: Source, master: Address): Promise<StoredUser[] | null> {
  const reply = await source.send(master, ['ACL', 'LIST'])
  return isError(reply) ? null : usersIn(reply)
}

export async function ownUsers({link}: Target): Promise<StoredUser[]> {
  return usersIn(await link.call(['ACL', 'LIST']))
}
