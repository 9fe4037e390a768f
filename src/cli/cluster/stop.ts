/**
 * Stops all nodes of a cluster in place. One request would do that; each node gets its own, so that the command sees
 * each of them stop.
 */
import {Connection} from '../../client/connection/connection.ts'
import {NoAnswer} from '../../client/connection/socket.ts'
import {CLIENT_CONNECT_TIMEOUT_MS} from '../../client/limits.ts'
import {CLIENT_REPLY_TIMEOUT_MS} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {POLL_INTERVAL_MS, portClosed, requestShutdown} from '../node/shutdown-request.ts'
import {memberName, type ClusterState, type MemberState} from '../../tools/cluster/cluster-state.ts'
import type {Access} from '../../client/connection/access.ts'
import type {Departure} from '../../node/cluster/planned-stop.ts'

const IN_TURN = 'Stop one node after the other with `kv node stop`.'

export interface ClusterStopResult {
  readonly stopped: readonly MemberState[]
  /** Members that were marked down, and had no process at their addresses. */
  readonly down: readonly MemberState[]
  /** Members that may still be running, each with the reason. */
  readonly unconfirmed: readonly {readonly member: MemberState; readonly why: string}[]
}

/** Errors: E_REFUSED or E_REPLY if no node stops, and E_TIMEOUT. */
export async function stopCluster(
  {members}: ClusterState,
  access: Access,
  timeoutMs: number,
  onWait: (running: readonly MemberState[]) => void = () => undefined,
): Promise<ClusterStopResult> {
  const deadlineMs = performance.now() + timeoutMs
  // All connections first: a node that learns of the stop accepts no new ones.
  const connections = await Promise.all(members.map((member) => connect(member, access, timeoutMs)))
  const isOpen = (one?: Connection | Error): boolean => one instanceof Connection && one.isOpen
  const timer = setInterval(() => onWait(members.filter((_, i) => isOpen(connections[i]))), POLL_INTERVAL_MS)
  try {
    const errors = await stopAll(connections, deadlineMs)
    const isDown = (member: MemberState, i: number): boolean => member.isDown && isUnreachable(connections[i]!)
    const failures = members.flatMap((member, i) =>
      errors[i] && !isDown(member, i) ? [{member, error: errors[i]}] : [],
    )
    const stopped = members.filter((_, i) => !errors[i])
    if (stopped.length === 0 && failures[0]) throw failures[0].error
    const unconfirmed = failures.map(({member, error}) => ({member, why: error.message}))
    return {stopped, down: members.filter(isDown), unconfirmed}
  } finally {
    clearInterval(timer)
    for (const one of connections) if (!(one instanceof Error)) one.close()
  }
}

/** A node that counts as down may be frozen. It must not keep the others waiting. */
async function connect(member: MemberState, access: Access, timeoutMs: number): Promise<Connection | Error> {
  const late = new AbortController()
  const waitMs = Math.min(CLIENT_REPLY_TIMEOUT_MS, timeoutMs / 2)
  const connectTimeoutMs = Math.min(CLIENT_CONNECT_TIMEOUT_MS, waitMs / 2)
  const timer = member.isDown ? setTimeout(() => late.abort(new DOMException('', 'TimeoutError')), waitMs) : undefined
  return Connection.connect(member, {...access, connectTimeoutMs, replyTimeoutMs: timeoutMs, signal: late.signal})
    .catch((error: Error) => error)
    .finally(() => clearTimeout(timer))
}

/** A process that accepts the connection still runs, even if it is silent or refuses the login. */
function isUnreachable(attempt: Connection | Error): boolean {
  return attempt instanceof KvError && attempt.code === 'E_CONNECT' && !(attempt instanceof NoAnswer)
}

/**
 * Resolves to an error for each node that may still run. A node that counts as down or is cut off misses the stop, and
 * refuses because it finds no leader. It is forced only when another node has reported that the cluster stopped.
 */
async function stopAll(connections: readonly (Connection | Error)[], deadlineMs: number): Promise<(Error | null)[]> {
  const ask = async (one: Connection | Error, ...options: string[]): Promise<Departure | Error | null> =>
    one instanceof Error ? one : stopOne(one, options, deadlineMs).catch((error: Error) => error)
  const first = await Promise.all(connections.map((one) => ask(one)))
  const hasStopped = first.some((answer) => !(answer instanceof Error) && answer?.path === 'cluster')
  const last = await Promise.all(
    first.map(async (answer, i) => {
      const isRefused = answer instanceof KvError && answer.code === 'E_REFUSED'
      return hasStopped && isRefused ? ask(connections[i]!, 'FORCE') : answer
    }),
  )
  return last.map((answer) => (answer instanceof Error ? answer : null))
}

async function stopOne(connection: Connection, options: string[], deadlineMs: number): Promise<Departure | null> {
  const answer = await requestShutdown(connection, ['CLUSTER', ...options, 'REPORT'])
  if (answer && 'refusal' in answer)
    throw new KvError('E_REFUSED', `The cluster cannot stop in place: ${answer.refusal}.`, IN_TURN)
  await portClosed(connection.address, deadlineMs)
  return answer
}

/** Notes that the operator should read before the next start. */
export function stopNotes({underReplicated}: ClusterState, {down, unconfirmed}: ClusterStopResult): string[] {
  return [
    ...down.map((member) => `${memberName(member)} was already down.`),
    ...unconfirmed.map(({member, why}) => `${memberName(member)} may still be running: ${why}`),
    ...(underReplicated === '' ? [] : ['Some buckets had fewer copies than configured, so keep every data dir.']),
  ]
}
