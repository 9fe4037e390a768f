/**
 * Keeps a node with --join trying while its seed is slow. A seed is slow if it accepts the connection and then is
 * silent, or answers that it is loading or waiting. Nodes that start together on a small machine make each other that
 * slow. A refusal, or an address where nothing listens, ends the start at once.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import type {NodeLog} from '../log.ts'
import type {NoneFound} from './find-peers.ts'

const PAUSE_MS = 500
const LOG_MS = 10_000

/**
 * Repeats `ask` while a seed is slow and `isNeeded` holds. Resolves with the last result: null if a cluster was found.
 */
export async function askWhileSlow(
  ask: () => Promise<NoneFound | null>,
  isNeeded: (none: NoneFound) => boolean,
  log: NodeLog,
): Promise<NoneFound | null> {
  for (let loggedAt = Number.NEGATIVE_INFINITY; ; await sleep(PAUSE_MS)) {
    const none = await ask()
    if (!none?.isSlow || !isNeeded(none)) return none
    if (performance.now() - loggedAt < LOG_MS) continue
    loggedAt = performance.now()
    log.warn({problems: none.problems}, 'the node to join is not ready: still trying')
  }
}
