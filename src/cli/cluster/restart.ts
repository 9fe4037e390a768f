/**
 * `kv cluster restart`. For each node in turn:
 *
 *   the cluster can spare it -> stop it -> its supervisor starts it -> it is a member again -> it has its buckets back
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {formatAddress} from '../../base/address.ts'
import {openSocket} from '../../client/connection/socket.ts'
import {isUnreachable} from '../../client/routing/retry.ts'
import {KvError} from '../../errors.ts'
import {untilState} from '../../tools/cluster/wait.ts'
import {MoveWatch, checkState} from '../check/cluster-health.ts'
import {stopNode} from '../node/stop.ts'
import type {ClusterLink} from '../../tools/cluster/cluster-link.ts'
import type {ClusterState} from '../../tools/cluster/cluster-state.ts'
import type {ConnectFlags} from '../connection/connect.ts'
import type {Process} from './restart-plan.ts'

const POLL_MS = 250
const CONNECT_MS = 1_000
const AGAIN = 'run the same command again to continue.'
/** With these problems the cluster cannot spare a node. A restart may be the fix for the others. */
const BLOCKING = new Set([
  ...['no-leader', 'not-a-member', 'not-admitted', 'no-lease', 'other-leader', 'no-link', 'no-answer', 'wrong-node'],
  ...['lost', 'down', 'under-replicated', 'node-down', 'node-away', 'node-returning', 'log-not-in-step'],
  ...['other-cluster', 'disk', 'own-disk'],
])

export interface RestartOptions {
  readonly link: ClusterLink
  readonly flags: ConnectFlags
  readonly clusterId: string
  /** The time limit of each step. */
  readonly timeoutMs: number
  /** How long a stopped node's port may stay closed. */
  readonly startTimeoutMs: number
  readonly signal: AbortSignal
  readonly onProgress: (text: string) => void
}

/**
 * Returns false if the node had already restarted. Errors: E_TIMEOUT, E_INTERRUPTED, E_PARTIAL, and those of
 * `stopNode`.
 */
export async function restartNode(cores: readonly Process[], options: RestartOptions): Promise<boolean> {
  const state = await options.link.state()
  if (cores.every((old) => isReplaced(old, state))) return false
  const isRunning = state.members.some(
    ({incarnation, isDown, isLeaving, stop}) =>
      !isDown && !isLeaving && !stop && cores.some((old) => old.incarnation === incarnation),
  )
  if (isRunning) await stop(cores[0]!, await untilSteady(options), options)
  await untilBack(cores, options)
  await untilSteady(options)
  return true
}

/** A node without a data dir returns with another id, and one with `--port 0` at another address. */
function isReplaced(old: Process, {members}: ClusterState): boolean {
  const same = members.filter((member) => member.id === old.id || formatAddress(member) === formatAddress(old))
  return same.some(({incarnation, isDown}) => incarnation !== old.incarnation && !isDown)
}

/** Resolves when the cluster can spare a node. Errors: E_TIMEOUT, E_INTERRUPTED. */
export function untilSteady({link, flags, timeoutMs, signal, onProgress}: RestartOptions): Promise<ClusterState> {
  const moves = new MoveWatch()
  let text = 'the restart has not finished.'
  const standing = (): {text: string; hint: string} => ({text, hint: `When \`kv cluster check\` exits 0, ${AGAIN}`})
  return untilState(link, {timeoutMs, signal, standing, pauseMs: () => POLL_MS}, async (state) => {
    const {problems} = await checkState(state, link, flags)
    const left = problems.find(({kind}) => BLOCKING.has(kind))?.text ?? moves.left(state)
    if (left === null) return state
    onProgress((text = left))
    return undefined
  })
}

async function stop(address: Process, state: ClusterState, options: RestartOptions): Promise<void> {
  const {link, timeoutMs, signal, onProgress} = options
  if (signal.aborted) throw interrupted(address)
  // A stopping node waits for its clients.
  link.close()
  // The user has accepted that a cluster without replicas pauses. No key may be lost for that.
  const isForced = state.replicas === 0 && state.fsync !== 'no' && state.members.every(({hasDataDir}) => hasDataDir)
  const how = {isRestart: true, wantsRespawn: true, isForced, onWait: (left: string) => onProgress(`stopping, ${left}`)}
  await stopNode({address, access: link.access, timeoutMs, ...how}).catch((error: unknown) => {
    if (!(error instanceof KvError && error.code === 'E_REFUSED')) throw error
    throw new KvError(
      'E_REFUSED',
      error.message,
      `Add a node, or restart this one with \`kv node stop --restart\`. Then ${AGAIN}`,
    )
  })
}

async function untilBack(cores: readonly Process[], options: RestartOptions): Promise<void> {
  const {timeoutMs, startTimeoutMs, signal, onProgress} = options
  const first = cores[0]!
  const name = formatAddress(first)
  const beganMs = performance.now()
  for (let openAtMs = beganMs; !(await isBack(cores, options)); await sleep(POLL_MS)) {
    if (signal.aborted) throw interrupted(first)
    const isOpen = await listens(first)
    const now = performance.now()
    if (isOpen) openAtMs = now
    const leftMs = Math.min(openAtMs + startTimeoutMs, beganMs + timeoutMs) - now
    if (leftMs <= 0) {
      const what = isOpen
        ? 'has started, but is not back in the cluster'
        : 'has stopped, and no supervisor has started it again'
      const next = isOpen ? 'Read its log' : 'Start it as before, or read its log if it fails to start'
      throw new KvError(
        'E_TIMEOUT',
        `${name} ${what}. No further node was stopped.`,
        `${next}. Then ${AGAIN} If you remove it instead, add --from-start.`,
      )
    }
    const seconds = Math.ceil(leftMs / 1000)
    onProgress(isOpen ? 'starting' : `stopped; start it within ${seconds} s, unless a supervisor does`)
  }
}

async function isBack(cores: readonly Process[], {link, clusterId}: RestartOptions): Promise<boolean> {
  const state = await link.state().catch((error: unknown) => {
    if (isUnreachable(error)) return null
    throw error
  })
  if (state?.isAdmitted && state.clusterId !== clusterId) {
    const text = `${formatAddress(link.address)} has started as another cluster. No further node was stopped.`
    throw new KvError('E_PARTIAL', text, `Stop it, and start it with --join and another node's address. Then ${AGAIN}`)
  }
  // A node may return with fewer cores. The check that follows waits for all that are members.
  const isOld = ({incarnation}: Process): boolean => cores.some((old) => old.incarnation === incarnation)
  return state !== null && isReplaced(cores[0]!, state) && !state.members.some(isOld)
}

function listens(address: Process): Promise<boolean> {
  return openSocket(address, {connectTimeoutMs: CONNECT_MS}).then(
    (socket) => (socket.destroy(), true),
    () => false,
  )
}

function interrupted(node: Process): KvError {
  return new KvError('E_INTERRUPTED', `Interrupted at ${formatAddress(node)}.`, `No further node is stopped: ${AGAIN}`)
}
