/** AUTH, and HELLO with AUTH. The login holds for all connections, also for those that are opened later. */
import {isError} from '../../../client/protocol/reply.ts'
import {KvError} from '../../../errors.ts'
import type {RoutedReply} from '../../../client/routing/router.ts'
import type {Ports} from './ports.ts'
import type {Request} from './request.ts'

export function isLogin(request: Request): boolean {
  return [1, 2].includes(loginWords(request).length)
}

/** Errors: those of any request. */
export async function logIn(request: Request, ports: Ports): Promise<RoutedReply> {
  const words = loginWords(request).map(String)
  const login = {user: words.at(-2), password: words.at(-1)}
  const answer = await ports.given.send(request).catch((error: unknown) => {
    if (!(error instanceof KvError) || error.code !== 'E_AUTH') throw error
    // The old password no longer opens a connection.
    ports.logIn(login)
    return ports.given.send(request)
  })
  if (!isError(answer.reply)) ports.logIn(login)
  return answer
}

function loginWords({name, words, texts}: Request): readonly Buffer[] {
  const at = name === 'HELLO' ? texts.indexOf('AUTH') : -1
  return name === 'AUTH' ? words.slice(1) : at > 0 ? words.slice(at + 1, at + 3) : []
}
