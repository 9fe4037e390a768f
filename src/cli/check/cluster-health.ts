/**
 * Collects all problems of a cluster, from one node's view of it and from every node's own report. It checks once, or
 * until there are none.
 */
import {disagreements, lacksNotes} from './cluster-check.ts'
import {askMembers} from '../../tools/cluster/witnesses.ts'
import {byCause, rootCauses} from './root-cause.ts'
import {counted} from '../../tools/text/units.ts'
import {lossNotes} from './loss-check.ts'
import {settingsNotes} from './settings-check.ts'
import {askLosses} from '../cluster/room.ts'
import {askSettings} from '../config/cluster-settings.ts'
import {problemsFor, withAccess} from '../connection/cluster-flags.ts'
import {Progress} from '../output/progress.ts'
import {retry} from '../../tools/cluster/retry.ts'
import {untilInterrupted, untilState} from '../../tools/cluster/wait.ts'
import {KvError} from '../../errors.ts'
import {StillReading, type ClusterLink} from '../../tools/cluster/cluster-link.ts'
import type {ClusterState} from '../../tools/cluster/cluster-state.ts'
import type {ConnectFlags} from '../connection/connect.ts'
import type {Problem} from './problem.ts'

/** A starting node answers within this time, if only with LOADING. */
const START_MS = 3_000
/** Within this time a node has loaded most data sets that fit its memory. */
const READING_MS = 60_000
const START_POLL_MS = 200
/** If a balancing leader orders no move for this long, it can balance no further. */
const PLANNING_MS = 2_000

export interface Checked {
  readonly state: ClusterState
  readonly problems: readonly Problem[]
  /** Warnings that do not make the cluster unhealthy. */
  readonly notes: readonly string[]
}

/** Errors: those of `link.state`. */
export async function checkCluster(link: ClusterLink, flags: ConnectFlags): Promise<Checked> {
  return checkState(await link.state(), link, flags)
}

export async function checkState(state: ClusterState, link: ClusterLink, flags: ConnectFlags): Promise<Checked> {
  const {problems, notes} = await checkMembers(state, link, flags)
  const all = byCause([...problemsFor(state, flags, link.address), ...problems])
  const warnings = state.product ? [] : lossNotes(state, (await askLosses(link)).losses)
  return {state, problems: all, notes: [...warnings, ...notes]}
}

/** The part of a check that asks every node. */
export async function checkMembers(
  state: ClusterState,
  link: ClusterLink,
  flags: ConnectFlags,
): Promise<Omit<Checked, 'state'>> {
  if (state.product) return {problems: [], notes: []}
  const [witnesses, settings] = await Promise.all([askMembers(state, link.access), askSettings(state, link)])
  const problems = disagreements(state, witnesses).map((problem) => withAccess(problem, flags))
  return {problems, notes: [...lacksNotes(witnesses), ...settingsNotes(settings)]}
}

/**
 * Returns the last check's result, with E_TIMEOUT in `late` if the cluster was not healthy in time. Errors: those of
 * the first check, E_INTERRUPTED.
 */
export async function whenWell(
  link: ClusterLink,
  flags: ConnectFlags,
  timeoutMs: number,
): Promise<{readonly checked: Checked; readonly late: KvError | null}> {
  const seen: Checked[] = []
  const moves = new MoveWatch()
  using progress = new Progress()
  const standing = (): {text: string; hint: string} => ({
    text: countText(rootCauses(seen[0]?.problems ?? [])),
    hint: 'Check again with `kv cluster check`.',
  })
  const beganMs = performance.now()
  await onceUp(() => link.state(), timeoutMs)
  try {
    const checked = await untilInterrupted((signal) =>
      untilState(link, {timeoutMs: timeoutMs - (performance.now() - beganMs), signal, standing}, async (state) => {
        const now = await checkState(state, link, flags)
        seen[0] = now
        const left = now.problems[0]?.text ?? moves.left(state)
        if (left === null) return now
        progress.update(() => `Waiting${state.noRoom ? ' for memory' : ''}: ${left}`)
        return undefined
      }),
    )
    return {checked, late: null}
  } catch (error) {
    const isLate = error instanceof KvError && error.code === 'E_TIMEOUT'
    if (!isLate || !seen[0]) throw error
    return {checked: seen[0], late: seen[0].problems.length > 0 ? error : null}
  }
}

/** Tracks moves. They are not a problem, but the next step of a script expects every bucket to stay where it is. */
export class MoveWatch {
  #revision = -1
  #changedAtMs = 0

  /** Describes the moves that are left. Returns null if the cluster is at rest. */
  left({moves, isBalancing, revision}: ClusterState): string | null {
    const now = performance.now()
    if (revision !== this.#revision) [this.#revision, this.#changedAtMs] = [revision, now]
    const count = moves.reduce((sum, move) => sum + move.count, 0)
    if (count > 0) return `${counted(count, 'bucket')} on the way to another node.`
    return isBalancing && now - this.#changedAtMs < PLANNING_MS ? 'the leader is planning moves.' : null
  }
}

function countText(problems: readonly Problem[]): string {
  const count = problems.length === 1 ? '1 problem' : `${problems.length} problems`
  return `there ${problems.length === 1 ? 'is' : 'are'} still ${count}`
}

/**
 * Retries `ask` while the node is starting or loading its data. Until then the node does not know its cluster, and a
 * health check should not report that no node is there.
 */
export async function onceUp<T>(ask: () => Promise<T>, readingMs = READING_MS): Promise<T> {
  const beganMs = performance.now()
  using progress = new Progress()
  const canRetry = (error: unknown): boolean => {
    if (!(error instanceof KvError) || error.code !== 'E_CONNECT') return false
    if (error instanceof StillReading) progress.update(() => error.message)
    return error instanceof StillReading || performance.now() - beganMs <= START_MS
  }
  return await retry(ask, {canRetry, timeoutMs: readingMs, pauseMsMax: START_POLL_MS})
}
