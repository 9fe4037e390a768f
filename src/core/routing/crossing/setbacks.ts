/** When a transaction is tried again after a setback (branch-protocol.ts), and when it is given up. */
import {DATABASE_PATIENCE_MS} from '../../../constants.ts'
import type {Setback} from '../branch-protocol.ts'
import type {Dispatch} from '../outgoing/dispatch.ts'
import type {Task} from './task.ts'

/** After these setbacks the next try follows without a pause. */
const AT_ONCE: readonly Setback[] = ['conflict', 'changed', 'held', 'slow', 'late']
const RETRY_MS_MIN = 2
const RETRY_MS_MAX = 50
/** Another sender's request waits only this long for a master, because that sender may reach one elsewhere. */
const PASSED_PATIENCE_MS = 500

export function tryAgain(dispatch: Dispatch, task: Task, reason: Setback, again: () => void): void {
  const {loop} = dispatch
  const waitedMs = loop.now() - (task.stuck?.since ?? task.beganAt)
  if (AT_ONCE.includes(reason)) dispatch.soon({send: again})
  else loop.after(Math.min(RETRY_MS_MAX, RETRY_MS_MIN + waitedMs / 4), again)
}

/**
 * For a task that has found no master for this bucket. While buckets move, a large transaction may need many tries.
 * That counts as waiting only if the map stands still.
 */
export function hasWaitedTooLong(dispatch: Dispatch, task: Task, bucket: number, isPassed: boolean): boolean {
  const {cluster} = dispatch.engine
  const [now, revision] = [dispatch.loop.now(), cluster?.map.revision ?? 0]
  const hasMaster = bucket >= 0 && dispatch.tunnelTo(bucket) !== null
  if (task.stuck === null || (hasMaster && task.stuck.revision !== revision)) task.stuck = {since: now, revision}
  const {since} = task.stuck
  if (isPassed) return now - since > PASSED_PATIENCE_MS
  if (cluster === null) return now - since > DATABASE_PATIENCE_MS
  return cluster.isGone || cluster.stalls.hasWaitedTooLong(since, now)
}
