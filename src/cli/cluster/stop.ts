/** Stops all nodes of a cluster in place. One request would do that; each node gets its own, so that the command sees each of them stop. */
import {Connection} from '../../client/connection/connection.ts'
import {KvError} from '../../errors.ts'
import {LEVEL_PLANNED_STOPS, portClosed, requestShutdown} from '../node/shutdown-request.ts'
import {memberName, type ClusterState, type MemberState} from '../../tools/cluster/cluster-state.ts'
import type {Access} from '../../client/connection/access.ts'

const IN_TURN = 'Stop one node after the other with `kv node stop`.'

export interface ClusterStopResult {
  readonly stopped: readonly MemberState[]
  /** They were not running. */
  readonly down: readonly MemberState[]
  /** They may still run, and why. */
  readonly unconfirmed: readonly {readonly member: MemberState; readonly why: string}[]
}

/** Errors: E_REFUSED if the cluster cannot stop in place. */
export function requireClusterStop({level = 1, product}: ClusterState): void {
  if (!product && level >= LEVEL_PLANNED_STOPS) return
  const text = `The cluster is at feature level ${level}, and kv cluster stop needs ${LEVEL_PLANNED_STOPS}.`
  throw new KvError('E_REFUSED', text, `Run \`kv cluster upgrade\` first. Or: ${IN_TURN}`)
}

/** Errors: E_REFUSED or E_REPLY if no node stops, and E_TIMEOUT. */
export async function stopCluster(
  {members}: ClusterState,
  access: Access,
  timeoutMs: number,
): Promise<ClusterStopResult> {
  const deadlineMs = performance.now() + timeoutMs
  const connect = (member: MemberState): Promise<Connection | Error> =>
    Connection.connect(member, {...access, replyTimeoutMs: timeoutMs}).catch((error: Error) => error)
  // All connections first: a node that learns of the stop accepts no new ones.
  const connections = await Promise.all(members.map(connect))
  try {
    const errors = await Promise.all(
      connections.map(async (one) =>
        one instanceof Error ? one : stopOne(one, deadlineMs).catch((error: Error) => error),
      ),
    )
    const isDown = (member: MemberState, i: number): boolean => member.isDown && connections[i] instanceof Error
    const failures = members.flatMap((member, i) =>
      errors[i] && !isDown(member, i) ? [{member, error: errors[i]}] : [],
    )
    const stopped = members.filter((_, i) => !errors[i])
    if (stopped.length === 0 && failures[0]) throw failures[0].error
    const unconfirmed = failures.map(({member, error}) => ({member, why: error.message}))
    return {stopped, down: members.filter(isDown), unconfirmed}
  } finally {
    for (const one of connections) if (!(one instanceof Error)) one.close()
  }
}

async function stopOne(connection: Connection, deadlineMs: number): Promise<void> {
  const answer = await requestShutdown(connection, ['CLUSTER', 'REPORT'])
  if (answer && 'refusal' in answer)
    throw new KvError('E_REFUSED', `The cluster cannot stop in place: ${answer.refusal}.`, IN_TURN)
  await portClosed(connection.address, deadlineMs)
}

/** What the operator should know before the next start. */
export function stopNotes({underReplicated}: ClusterState, {down, unconfirmed}: ClusterStopResult): string[] {
  return [
    ...down.map((member) => `${memberName(member)} was already down.`),
    ...unconfirmed.map(({member, why}) => `${memberName(member)} may still be running: ${why}`),
    ...(underReplicated === '' ? [] : ['Some buckets had fewer copies than configured, so keep every data dir.']),
  ]
}
