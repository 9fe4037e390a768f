/** What is said first on a connection: `HELLO 3`, with the password if there is one, the way back to RESP2, and SELECT. */
import {KvError} from '../errors.ts'
import type {Argument} from './encoder.ts'
import {ReplyError} from './errors.ts'
import {isError, type ErrorReply, type Reply} from './reply.ts'

export interface HandshakeOptions {
  readonly password?: string | undefined
  /** Protocol to ask for; with 3 (the default) a server that knows only 2 is spoken to in 2. */
  readonly resp?: 2 | 3
  /** The server must be a standalone one, and this database is selected. */
  readonly db?: number | undefined
}

type Send = (args: readonly Argument[]) => Promise<Reply>

/** Resolves to the protocol version agreed on. Errors: E_AUTH, E_REPLY, E_USAGE (no such database), and whatever `send` throws. */
export async function shakeHands(send: Send, options: HandshakeOptions): Promise<2 | 3> {
  const resp = await greet(send, options)
  if (options.db !== undefined) await select(send, options.db)
  return resp
}

async function select(send: Send, db: number): Promise<void> {
  // A cluster port takes SELECT 0, too, and has other keys.
  if (db === 0 && !isError(await send(['CLUSTER', 'MYID'])))
    throw new KvError('E_USAGE', 'Database 0 cannot be selected on a cluster port.', 'Name standalone ports only.')
  const reply = await send(['SELECT', db])
  if (!isError(reply)) return
  if (!reply.text.startsWith('ERR')) throw refusal(reply)
  const hint = 'A standalone port has the databases 0 to 15, unless its node was started with --databases.'
  throw new KvError('E_USAGE', `Database ${db} cannot be selected: ${reply.text}.`, hint)
}

async function greet(send: Send, options: HandshakeOptions): Promise<2 | 3> {
  const {password} = options
  if ((options.resp ?? 3) === 3) {
    const reply = await send(password === undefined ? ['HELLO', 3] : ['HELLO', 3, 'AUTH', 'default', password])
    if (!isError(reply)) return 3
    if (!isUnknownProtocol(reply)) throw refusal(reply)
  }
  if (password !== undefined) {
    const reply = await send(['AUTH', password])
    if (isError(reply)) throw refusal(reply)
  }
  return 2
}

/** Servers before Redis 6 do not know HELLO; later ones may know it and not version 3. */
function isUnknownProtocol(reply: ErrorReply): boolean {
  return /^NOPROTO |^ERR unknown command/i.test(reply.text)
}

function refusal(reply: ErrorReply): KvError {
  const hint = 'Give the password with --password-file FILE or in KV_PASSWORD.'
  if (reply.text.startsWith('NOAUTH')) return new KvError('E_AUTH', 'The node wants a password.', hint)
  if (reply.text.startsWith('WRONGPASS')) return new KvError('E_AUTH', 'The node does not accept this password.', hint)
  if (/^ERR (Client sent AUTH|AUTH <password> called) /.test(reply.text)) {
    return new KvError(
      'E_AUTH',
      'A password was given, but the node has none.',
      'Leave out --password-file and KV_PASSWORD.',
    )
  }
  return new ReplyError(reply.text)
}
