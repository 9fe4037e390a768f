/**
 * The handshake of a connection: `HELLO 3` with the user and password if there are any, the fallback to RESP2, and
 * SELECT.
 */
import {GOODBYE} from '../../resp/goodbye.ts'
import {CERTIFICATE_WANTED, ONLY_TLS} from '../../base/tls-words.ts'
import {DEFAULT_USER} from '../../base/user-names.ts'
import {KvError} from '../../errors.ts'
import type {Address} from '../../base/address.ts'
import type {Access} from './access.ts'
import {ClientError, ReplyError} from '../errors.ts'
import {connectError} from './socket.ts'
import {isError, replyEntries, replyText, type ErrorReply, type Reply} from '../protocol/reply.ts'
import type {Argument} from '../../resp/request-encoder.ts'

export interface HandshakeOptions extends Access {
  /**
   * The protocol version to ask for. With 3 (the default), the client falls back to 2 if the server knows only that.
   */
  readonly resp?: 2 | 3
  /** The database to select. The server must be a standalone one. */
  readonly db?: number | undefined
}

type Send = (args: readonly Argument[]) => Promise<Reply>

/**
 * Resolves to the protocol version agreed on. Errors: E_AUTH, E_TLS, E_REPLY, E_USAGE (no such database), and whatever
 * `send` throws.
 */
export async function shakeHands(send: Send, options: HandshakeOptions): Promise<2 | 3> {
  const hello = await greet(send, options)
  if (options.db !== undefined)
    await Promise.all([isKv(hello) && send(['CLIENT', 'CAPA', GOODBYE]), select(send, options.db)])
  return hello === null ? 2 : 3
}

/** Turns a timeout or a close during the handshake into E_CONNECT: to the caller, the node is simply unreachable. */
export function handshakeError(error: unknown, address: Address): unknown {
  if (!(error instanceof ClientError)) return error
  if (error.code === 'E_TIMEOUT') return connectError(address, 'it accepts connections but does not answer', true)
  if (error.code === 'E_CLOSED_MAYBE') return connectError(address, 'it closed the connection at once')
  return error
}

/** Redis and Valkey do not know the capability GOODBYE. */
function isKv(hello: Reply): boolean {
  return replyEntries(hello)?.some(([name]) => replyText(name) === 'kv_version') ?? false
}

async function select(send: Send, db: number): Promise<void> {
  // A cluster port accepts SELECT 0 too, but its keys are not those of database 0.
  if (db === 0 && !isError(await send(['CLUSTER', 'MYID'])))
    throw new KvError('E_USAGE', 'Database 0 cannot be selected on a cluster port.', 'Name standalone ports only.')
  const reply = await send(['SELECT', db])
  if (!isError(reply)) return
  if (!reply.text.startsWith('ERR')) throw refusal(reply)
  const hint = 'A standalone port has the databases 0 to 15, unless its node was started with --databases.'
  throw new KvError('E_USAGE', `Database ${db} cannot be selected: ${reply.text}.`, hint)
}

/** Resolves to the reply to HELLO 3; null: the protocol is RESP2. */
async function greet(send: Send, options: HandshakeOptions): Promise<Reply> {
  const login = loginOf(options)
  const {resp = 3, user = DEFAULT_USER, clientName} = options
  // Unlike CLIENT SETNAME, HELLO needs no permission, and names the connection from its first request on.
  if (resp === 3 || clientName !== undefined) {
    const name = clientName === undefined ? [] : ['SETNAME', clientName]
    const reply = await send(['HELLO', resp, ...(login ? ['AUTH', user, login.at(-1)!] : []), ...name])
    if (!isError(reply)) return resp === 3 ? (reply ?? []) : null
    if (!isUnknownProtocol(reply)) throw refusal(reply, options.user)
  }
  if (login) {
    const reply = await send(['AUTH', ...login])
    if (isError(reply)) throw refusal(reply, options.user)
  }
  return null
}

/** The arguments of AUTH; null if no login is needed. A user without a password may have `nopass`. */
export function loginOf({user, password}: Access): readonly string[] | null {
  if (user !== undefined) return [user, password ?? '']
  return password === undefined ? null : [password]
}

/** Servers before Redis 6 do not know HELLO; later ones may know it and not version 3. */
function isUnknownProtocol(reply: ErrorReply): boolean {
  return /^NOPROTO |^ERR unknown command/i.test(reply.text)
}

function refusal(reply: Pick<ErrorReply, 'text'>, user?: string): KvError {
  const hint = 'Give the password with --password-file FILE or in KV_PASSWORD. For an ACL user, add --user NAME.'
  if (reply.text.startsWith('NOAUTH')) return new KvError('E_AUTH', 'The node wants a password.', hint)
  if (reply.text.startsWith('WRONGPASS')) {
    const whose = user === undefined ? '' : ` for the user ${user}, or that user is disabled or does not exist`
    const rescue = 'If no user can log in any more, start one node with --rescue-password-file FILE.'
    return new KvError('E_AUTH', `The node does not accept this password${whose}.`, `${hint} ${rescue}`)
  }
  if (reply.text.startsWith(`ERR ${ONLY_TLS}`))
    return new KvError('E_TLS', 'The node speaks only TLS on this port.', 'Add --tls --ca FILE, or write rediss://.')
  if (reply.text.startsWith(`ERR ${CERTIFICATE_WANTED}`)) {
    const why = `The node says that ${reply.text.slice('ERR '.length)}.`
    return new KvError(
      'E_TLS',
      why,
      'Give a good one: --cert FILE --cert-key FILE, or the options tls.cert and tls.key.',
    )
  }
  if (/^ERR (Client sent AUTH|AUTH <password> called) /.test(reply.text)) {
    return new KvError(
      'E_AUTH',
      'A password was given, but the node has none.',
      'Leave out --password-file and KV_PASSWORD.',
    )
  }
  return new ReplyError(reply.text)
}
