/**
 * Tells a running node to join a cluster. It sends CLUSTER MEET, which replies once the node is a member, and then
 * reads the cluster's state.
 */
import {lookup} from 'node:dns/promises'
import {formatAddress, type Address} from '../../base/address.ts'
import {Connection} from '../../client/connection/connection.ts'
import {isError, replyText} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import {countOf, parseState} from '../../tools/cluster/cluster-state.ts'
import {formatCount} from '../../tools/text/units.ts'
import {fromClusterPort} from '../../tools/cluster/cluster-port.ts'
import type {Access} from '../../client/connection/access.ts'

export interface JoinOptions {
  /** The node that shall join. */
  readonly address: Address
  /** Any node of the cluster. */
  readonly to: Address
  readonly access: Access
  readonly timeoutMs: number
}

export interface JoinResult {
  readonly id: string
  /** Null if the cluster's users now apply, and do not let this command read the state. */
  readonly members: number | null
  /** The number of buckets with too few copies, right after the join. */
  readonly lacking: number
  /** The node was already in that cluster, so nothing was done. */
  readonly wasMember: boolean
}

/**
 * Resolves when the node is a member. Errors: E_JOIN (with the node's reason), E_ADDRESS (the host of `to` is unknown),
 * E_TIMEOUT, and those of `Connection.connect`.
 */
export async function joinCluster({address, to, access, timeoutMs}: JoinOptions): Promise<JoinResult> {
  const host = await resolveHost(to.host)
  const connection = await Connection.connect(address, {...access, replyTimeoutMs: timeoutMs})
  try {
    const before = fromClusterPort(await connection.send(['CLUSTER', 'STATE']), address)
    const wasMember = !isError(before) && parseState(replyText(before) ?? '', address).members.length > 1
    const reply = await connection.send(['CLUSTER', 'MEET', host, String(to.port)])
    if (isError(reply)) throw refusal(reply.text, address)
    const after = await connection.send(['CLUSTER', 'STATE'])
    if (isError(after) && /^NO(AUTH|PERM) /.test(after.text))
      return {id: parseState(replyText(before) ?? '', address).self, members: null, lacking: 0, wasMember}
    if (isError(after)) throw refusal(after.text, address)
    const {self, members, underReplicated} = parseState(replyText(after) ?? '', address)
    if (members.length === 1) throw new KvError('E_JOIN', `${formatAddress(to)} is that node itself.`)
    return {id: self, members: members.length, lacking: countOf(underReplicated), wasMember}
  } finally {
    connection.close()
  }
}

/** The message after a successful join. */
export function joinedText({members, lacking, wasMember}: JoinResult, {address}: Pick<JoinOptions, 'address'>): string {
  if (members === null) return `${formatAddress(address)} has joined, and has the users of its cluster now.`
  if (wasMember) return `${formatAddress(address)} is in that cluster already, one of ${members} nodes.`
  const given = lacking > 0 ? `; ${formatCount(lacking)} buckets get another replica` : ''
  return `${formatAddress(address)} is one of ${members} nodes now, and is given its share of the buckets${given}.`
}

async function resolveHost(host: string): Promise<string> {
  try {
    return (await lookup(host)).address
  } catch {
    throw new KvError('E_ADDRESS', `The host name ${host} is unknown.`)
  }
}

function refusal(text: string, address: Address): KvError {
  const why = text.replace(/^ERR /, '').replace(/\.$/, '')
  const isUnknown = why.startsWith('unknown')
  const name = formatAddress(address)
  if (isUnknown) return new KvError('E_JOIN', `${name} is not a kv node: ${why}`)
  const hints: Record<string, string> = {
    keys: 'Move its data first, or start an empty node with `kv node start --join`.',
    password: `${name} itself needs the password of that cluster: start it with --password-file.`,
    secret: `Nodes of one cluster need the same secret: start ${name} with --secret-file.`,
    'another machine': 'Start it with --host or --announce, and the address at which other machines reach it.',
  }
  const hint = Object.entries(hints).find(([word]) => why.includes(word))?.[1]
  return new KvError('E_JOIN', `${name} did not join: ${why}.`, hint)
}
