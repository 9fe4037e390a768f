/** The thread of watchdog.ts. It sends notices while the node's thread does not tick but still computes. */
import {parentPort, workerData} from 'node:worker_threads'
import {HEARTBEAT_MS} from '../../constants.ts'
import {Notifier} from './notifier.ts'
import {activityOf} from './thread-activity.ts'
import type {Briefing, WatchdogData} from './briefing.ts'

/**
 * The node is stalled when this many checks in a row see no tick. That is after 200 to 300 ms, which leaves half the
 * failure timeout to connect. Checks are counted instead of time, so that a freeze of the whole process is not mistaken
 * for a stall.
 */
const STALLED_CHECKS = 2

const {ticks, statPath} = workerData as WatchdogData
const hasWorked = activityOf(statPath)
const notifier = new Notifier()
let lastTicks = Atomics.load(ticks, 0)
let checksWithoutTick = 0

function check(): void {
  const count = Atomics.load(ticks, 0)
  checksWithoutTick = count === lastTicks ? checksWithoutTick + 1 : 0
  lastTicks = count
  // The first call of `hasWorked` in a stall only takes the sample that the next call compares with.
  if (checksWithoutTick > 0 && hasWorked() && checksWithoutTick >= STALLED_CHECKS) notifier.notify()
}

parentPort!.on('message', (briefing: Briefing) => notifier.brief(briefing))
setInterval(check, HEARTBEAT_MS)
parentPort!.postMessage('running')
