/** Parses a node's INFO into fields by name. */
import {Connection} from '../../client/connection/connection.ts'
import {replyText} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import {isAlone, type ClusterState, type MemberState} from '../../tools/cluster/cluster-state.ts'
import type {Address} from '../../base/address.ts'
import type {Access} from '../../client/connection/access.ts'

const ASK_TIMEOUT_MS = 2_000

export type Figures = ReadonlyMap<string, string>

/** Errors: as `Connection.connect` and `call`. */
export async function nodeFigures(address: Address, access: Access): Promise<Figures> {
  const options = {...access, connectTimeoutMs: ASK_TIMEOUT_MS, replyTimeoutMs: ASK_TIMEOUT_MS}
  const connection = await Connection.connect(address, options)
  try {
    return parseFigures(replyText(await connection.call(['INFO'])) ?? '')
  } finally {
    connection.close()
  }
}

/** The lines `name:value` of INFO. */
export function parseFigures(text: string): Figures {
  const lines = text.split('\r\n').filter((line) => line.includes(':'))
  return new Map(lines.map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1)]))
}

export function versionIn(figures: Figures): string | null {
  return figures.get('kv_version') ?? figures.get('valkey_version') ?? figures.get('redis_version') ?? null
}

/** Keys of the buckets of which the node is master. */
export function keysOf(figures: Figures): number {
  const match = /^keys=(\d+)/.exec(figures.get('db0') ?? '')
  return match ? Number(match[1]) : 0
}

export interface NodeRow {
  readonly member: MemberState
  /** Undefined: it is down, or did not answer. */
  readonly figures: Figures | undefined
  readonly error: KvError | undefined
}

/** Asks all nodes that are not down for their INFO, in parallel. Errors: none, they are part of the answer. */
export function listNodes(state: ClusterState, access: Access, asked: Address): Promise<NodeRow[]> {
  return Promise.all(
    coresTogether(state.members).map(async (member): Promise<NodeRow> => {
      if (member.isDown) return {member, figures: undefined, error: undefined}
      // A node without a cluster may announce an address that only other hosts can reach.
      const address = isAlone(state) ? asked : {host: member.host, port: member.port}
      try {
        return {member, figures: await nodeFigures(address, access), error: undefined}
      } catch (error) {
        if (error instanceof KvError) return {member, figures: undefined, error}
        throw error
      }
    }),
  )
}

/** Sorts the members so that the cores of a machine follow the first of them. */
function coresTogether(members: readonly MemberState[]): MemberState[] {
  const placeOf = (member: MemberState): number =>
    members.findIndex((other) => (member.core ? other.core?.of === member.core.of : other === member))
  return members.toSorted((a, b) => placeOf(a) - placeOf(b) || (a.core?.index ?? 0) - (b.core?.index ?? 0))
}
