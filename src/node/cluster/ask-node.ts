/** Sends one request to another node's client port. core/execution/admission/node-talk.ts chooses the user. */
import {createHmac} from 'node:crypto'
import {NODE_USER} from '../../base/user-names.ts'
import {Connection} from '../../client/connection/connection.ts'
import {isError, type Reply} from '../../client/protocol/reply.ts'
import {NotTls} from '../../client/connection/socket.ts'
import {KvError} from '../../errors.ts'
import {clusterPortIn} from '../../protocol/cluster-port.ts'
import type {Access} from '../../client/connection/access.ts'
import type {Users} from '../../core/execution/acl/users.ts'
import type {NodeOptions} from '../options.ts'
import type {Certificates} from '../tls/certificates.ts'
import type {Target} from './resolve-names.ts'

const SAME_SECRET = 'start it with the --password-file and the --secret-file of the other nodes'

/** The credentials with which this node logs in to other nodes. */
export interface NodeAccess {
  readonly users: Pick<Users, 'nodePassword' | 'nodeProof' | 'storedDefault'>
  readonly certificates: Certificates | null
}

export interface NodeAnswer {
  readonly reply: Reply
  readonly ends: Connection['ends']
}

/**
 * Derives the password of the node user from the cluster secret or the password, with an HMAC that reveals neither.
 * Returns null if the node has neither and uses TLS: its certificate then identifies it.
 */
export function nodeProofOf({secret, password, tls}: NodeOptions): string | null {
  const shared = secret ?? password
  return shared === undefined && tls
    ? null
    : createHmac('sha256', shared ?? '')
        .update(NODE_USER)
        .digest('hex')
}

/**
 * If the address is a standalone port, repeats the request on that node's cluster port. Errors: those of
 * `Connection.connect` and `send`.
 */
export async function askNode(
  address: Target,
  args: readonly string[],
  access: NodeAccess,
  timeoutMs: number,
): Promise<NodeAnswer> {
  const answer = await askPort(address, args, access, timeoutMs)
  const clusterPort = isError(answer.reply) ? clusterPortIn(answer.reply.text, address) : null
  return clusterPort ? askPort(clusterPort, args, access, timeoutMs) : answer
}

async function askPort(
  address: Target,
  args: readonly string[],
  {users, certificates}: NodeAccess,
  timeoutMs: number,
): Promise<NodeAnswer> {
  const logins: Access[] = [
    {password: users.nodePassword || undefined},
    {user: NODE_USER, password: users.nodeProof ?? ''},
  ]
  const [first, second] = users.storedDefault ? logins.reverse() : logins
  const ask = async (login: Access): Promise<NodeAnswer> => {
    const connection = await connect(
      address,
      {...login, connectTimeoutMs: timeoutMs, replyTimeoutMs: timeoutMs},
      certificates,
    )
    try {
      const reply = await connection.send(args)
      if (isError(reply) && /^NO(PERM|AUTH) /.test(reply.text)) throw new KvError('E_AUTH', reply.text, SAME_SECRET)
      return {reply, ends: connection.ends}
    } finally {
      connection.close()
    }
  }
  return ask(first!).catch((error: unknown) => {
    if (!(error instanceof KvError) || error.code !== 'E_AUTH') throw error
    return ask(second!).catch(() => Promise.reject(new KvError('E_AUTH', error.message, SAME_SECRET)))
  })
}

async function connect(
  address: Target,
  options: Parameters<typeof Connection.connect>[1],
  certificates: Certificates | null,
): Promise<Connection> {
  try {
    const tls = certificates ? {...certificates.current, servername: address.name} : undefined
    return await Connection.connect(address, {...options, tls})
  } catch (error) {
    if (error instanceof NotTls && !certificates!.settings.isOnly) return Connection.connect(address, options)
    if (!(error instanceof KvError) || error.code !== 'E_TLS') throw error
    const hint =
      'all nodes need --tls-cert, --tls-key and --tls-ca from the same CA, before one of them gets --tls-only'
    throw new KvError('E_TLS', error.message, hint)
  }
}
