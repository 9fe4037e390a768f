/** The users of both sides of a migration, as ACL LIST gives them. */
import {isError, isList, replyText, type Reply} from '../../client/protocol/reply.ts'
import type {Address} from '../../base/address.ts'
import type {Source} from './source.ts'
import type {Target} from './target.ts'

export interface SourceUser {
  readonly name: string
  /** As ACL SETUSER takes them. Passwords are hashes. */
  readonly rules: readonly string[]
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

export async function ownUsers({link}: Target): Promise<SourceUser[]> {
  return usersIn(await link.call(['ACL', 'LIST']))
}
