/**
 * Supervises the nodes of a demo. A killed node stays dead, to show that the others lose nothing. When the last one is
 * killed, as in a power cut, all are restarted from their disks.
 */
import {once} from 'node:events'
import type {ChildProcess} from 'node:child_process'

export type Ending = number | NodeJS.Signals

export interface Watch {
  /** Those with data first; a data log behind them. One that is started again takes the place of the dead. */
  readonly children: ChildProcess[]
  /** How many have data. */
  readonly count: number
  isStopping(): boolean
  /** One has ended that nobody here has stopped. */
  onLost(index: number, how: Ending): void
  /**
   * Starts those with data again, all of which were killed; resolves to false if there is nothing to start them with,
   * or they do not start.
   */
  revive(): Promise<boolean>
  /** Ends whoever is left: a data log alone is no cluster. */
  stop(): void
}

/** Resolves when all have ended for good, to the worst exit code of those that were stopped. */
export async function watchNodes(watch: Watch): Promise<number> {
  const codes = watch.children.map((_child, i) => untilOver(watch, i))
  return Math.max(...(await Promise.all(codes)))
}

/** One that dies while others play on does not count. */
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

/** Our second signal may come when it listens to none any more. */
function codeOf(how: Ending): number {
  return typeof how === 'number' ? how : how === 'SIGTERM' ? 0 : 1
}
