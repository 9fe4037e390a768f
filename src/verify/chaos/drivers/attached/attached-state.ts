/**
 * Reads the state of a cluster that the tester did not start: with CLUSTER STATE for kv, and CLUSTER NODES for any
 * other.
 */
import {type Address} from '../../../../base/address.ts'
import {Connection} from '../../../../client/connection/connection.ts'
import {isError, replyText} from '../../../../client/protocol/reply.ts'
import {parseState, type ClusterState} from '../../../../tools/cluster/cluster-state.ts'
import {KvError} from '../../../../errors.ts'
import {parseNodes, type NodeLine} from '../../../../cli/cluster/redis-nodes.ts'
import type {Access} from '../../../../client/connection/access.ts'

const TIMEOUT_MS = 3_000

export interface AttachedNode {
  readonly address: Address
  readonly isDown: boolean
  /** The node votes: it is a Raft voter in kv, or a master with slots in Redis. */
  readonly isVoter: boolean
  /** The number of buckets of which the node is master, or 0 if it is down. */
  readonly served: number
  /** The distinct sets of copies of the node's buckets, each with the node itself first. An unknown address is null. */
  readonly copySets: readonly (readonly (Address | null)[])[]
}

export interface AttachedState {
  readonly nodes: readonly AttachedNode[]
  /** The server's name and version: "kv 0.1.0", "redis 7.0.15". */
  readonly version: string
}

/** Errors: E_CONNECT and related codes if the server does not answer, E_REPLY if it is in no cluster. */
export async function attachedState(address: Address, access: Access | undefined): Promise<AttachedState> {
  const timeouts = {connectTimeoutMs: TIMEOUT_MS, replyTimeoutMs: TIMEOUT_MS}
  const connection = await Connection.connect(address, {...timeouts, ...access})
  try {
    const version = versionIn(replyText(await connection.send(['INFO', 'server'])) ?? '')
    const state = await connection.send(['CLUSTER', 'STATE'])
    if (!isError(state)) return {nodes: kvNodes(parseState(replyText(state) ?? '', address)), version}
    const nodes = await connection.send(['CLUSTER', 'NODES'])
    if (isError(nodes)) throw new KvError('E_REPLY', `That is not a cluster node: ${nodes.text}`)
    return {nodes: redisNodes(replyText(nodes) ?? ''), version}
  } finally {
    connection.close()
  }
}

function versionIn(info: string): string {
  const own = /^kv_version:(\S+)/m.exec(info)?.[1]
  if (own !== undefined) return `kv ${own}`
  const valkey = /^valkey_version:(\S+)/m.exec(info)?.[1]
  return valkey !== undefined ? `valkey ${valkey}` : `redis ${/^redis_version:(\S+)/m.exec(info)?.[1] ?? 'unknown'}`
}

function kvNodes(state: ClusterState): AttachedNode[] {
  const bySlot = new Map(state.members.map((member) => [member.slot, member]))
  const addressAt = (slot: number): Address | null => {
    const member = bySlot.get(slot)
    return member ? {host: member.host, port: member.port} : null
  }
  // Leave out members that hold no buckets, because the user's command is for data nodes.
  return state.members
    .filter(({isVoterOnly}) => !isVoterOnly)
    .map(({slot, host, port, isDown, isVoter, masters}) => {
      const sets = new Map<string, readonly (Address | null)[]>()
      for (const [, , master, replicas] of state.ranges) {
        const slots = [master, ...replicas]
        if (master === slot) sets.set(slots.join(), slots.map(addressAt))
      }
      return {address: {host, port}, isDown, isVoter, served: isDown ? 0 : masters, copySets: [...sets.values()]}
    })
}

function redisNodes(text: string): AttachedNode[] {
  const lines = parseNodes(text)
  const addressOf = ({host, port}: NodeLine): Address | null => (host === '' || port === 0 ? null : {host, port})
  return lines.flatMap((line) => {
    const address = addressOf(line)
    if (!address) return []
    const isDown = isFailed(line)
    const isMaster = line.masterId === '' && line.slots.length > 0
    const replicas = lines.filter((other) => other.masterId === line.id && other.isConnected && !isFailed(other))
    const copySets = isMaster ? [[address, ...replicas.map(addressOf)]] : []
    return [{address, isDown, isVoter: isMaster, served: isDown ? 0 : line.slots.length, copySets}]
  })
}

function isFailed({flags}: NodeLine): boolean {
  return flags.some((flag) => flag.startsWith('fail') || flag === 'noaddr' || flag === 'handshake')
}
