/**
 * Supervises the nodes of a demo. A killed node stays dead, to show that the others lose nothing. When the last one is
 * killed, as in a power cut, all are restarted from their disks.
 */
import {once} from 'node:events'
import type {ChildProcess} from 'node:child_process'

export type Ending = number | NodeJS.Signals

export interface Watch {
  /** The data nodes, followed by a data-log node if there is one. A restarted node replaces its dead process. */
  readonly children: ChildProcess[]
  /** The number of data nodes. */
  readonly count: number
  isStopping(): boolean
  /** Called when a node has ended without being stopped by the demo. */
  onLost(index: number, how: Ending): void
  /** Restarts the data nodes after all were killed. Resolves to false if they have no data dirs, or fail to start. */
  revive(): Promise<boolean>
  /** Stops the remaining processes, because a data-log node alone is not a cluster. */
  stop(): void
}

/** Resolves when all have ended for good, to the worst exit code of those that were stopped. */
export async function watchNodes(watch: Watch): Promise<number> {
  const codes = watch.children.map((_child, i) => untilOver(watch, i))
  return Math.max(...(await Promise.all(codes)))
}

/** Resolves to the node's exit code. A node that dies while others keep running counts as 0. */
async function untilOver(watch: Watch, index: number): Promise<number> {
  const {children, count} = watch
  const child = children[index]!
  if (isRunning(child)) await once(child, 'exit')
  const how = child.exitCode ?? child.signalCode!
  if (watch.isStopping()) return codeOf(how)
  watch.onLost(index, how)
  if (index >= count || children.slice(0, count).some(isRunning)) return 0
  if (typeof how === 'string' && (await watch.revive())) {
    const codes = children.slice(0, count).map((_child, i) => untilOver(watch, i))
    return Math.max(...(await Promise.all(codes)))
  }
  watch.stop()
  return codeOf(how)
}

export function isRunning(child: ChildProcess): boolean {
  return child.exitCode === null && child.signalCode === null
}

/** Death by SIGTERM counts as success: our repeated signal may arrive after the node has removed its handlers. */
function codeOf(how: Ending): number {
  return typeof how === 'number' ? how : how === 'SIGTERM' ? 0 : 1
}
