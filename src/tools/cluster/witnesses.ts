/** Asks each member of a cluster for its own view of the cluster, and for its clock. */
import {Connection} from '../../client/connection/connection.ts'
import {isError, isList, replyText} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import {parseState, type ClusterState, type MemberState} from './cluster-state.ts'
import type {Access} from '../../client/connection/access.ts'

const ASK_TIMEOUT_MS = 2_000

/** The offset of a node's clock from this machine's. */
export interface ClockReading {
  readonly aheadMs: number
  /** The uncertainty in either direction: half of the round trip. */
  readonly errorMs: number
}

export interface Clocked {
  readonly member: MemberState
  readonly clock?: ClockReading
}

/** Returns undefined if the node does not report its time. Errors: those of `Connection.send`. */
export async function readClock(connection: Connection): Promise<ClockReading | undefined> {
  const sentMs = Date.now()
  const reply = await connection.send(['TIME'])
  const takenMs = Date.now() - sentMs
  if (isError(reply) || !isList(reply)) return undefined
  const [seconds, microseconds] = reply.map((part) => Number(replyText(part)))
  const unixMs = seconds! * 1000 + microseconds! / 1000
  return Number.isFinite(unixMs) ? {aheadMs: unixMs - sentMs - takenMs / 2, errorMs: takenMs / 2} : undefined
}

/** A member's own view of the cluster, or the error that prevented getting it. */
export interface Witness extends Clocked {
  readonly state?: ClusterState
  readonly error?: KvError
}

/** Asks every member that is not down, all at once. Errors: none, they are part of the answer. */
export function askMembers(state: ClusterState, access: Access): Promise<Witness[]> {
  const living = state.members.filter(({isDown}) => !isDown)
  return Promise.all(living.map((member) => askMember(member, access)))
}

async function askMember(member: MemberState, access: Access): Promise<Witness> {
  let connection: Connection | undefined
  try {
    const options = {...access, connectTimeoutMs: ASK_TIMEOUT_MS, replyTimeoutMs: ASK_TIMEOUT_MS}
    connection = await Connection.connect({host: member.host, port: member.port}, options)
    const clock = await readClock(connection)
    const reply = await connection.send(['CLUSTER', 'STATE'])
    if (isError(reply)) return {member, error: new KvError('E_REPLY', reply.text)}
    return {member, state: parseState(replyText(reply) ?? '', member), ...(clock && {clock})}
  } catch (error) {
    if (error instanceof KvError) return {member, error}
    throw error
  } finally {
    connection?.close()
  }
}
