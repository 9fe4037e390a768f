/**
 * On the standalone port PING answers BUSY while the client's database does, as in Redis. The script may run on another
 * node, and asking that node for every PING would be slow. So a master warns its peers shortly before a script makes it
 * answer BUSY, and only a warned node asks.
 */
import {askPeers, mayWait, procedure} from './whole-cluster.ts'
import type {CommandPort, Context} from '../context.ts'

/** How long before BUSY the warning is sent. This covers the time between two ticks, and a slow network. */
const EARLY_MS = 500
/** How long a warning stays valid. The master repeats it at each tick. */
const WARNED_MS = 1_000

const WARN = procedure('script-soon-busy', ({engine}) => void (engine.databases.busyWarnedAt = engine.now))
const ASK = procedure('script-busy', ({engine}, bucket: number) => refusalOf(engine, bucket))

export const BUSY_PROCEDURES = [WARN, ASK]

function refusalOf({parking}: CommandPort, bucket: number): string | null {
  return parking.holderOf(bucket)?.refusal ?? null
}

/** Called with each tick. */
export function warnOfBusyScripts({scripting, calls, now}: CommandPort): void {
  const {all, busyMs} = scripting.runner.running
  const isNear = busyMs > 0 && all.some(({startedAt}) => now - startedAt > busyMs - EARLY_MS)
  if (!isNear) return
  const peers = calls.peers.filter(({standalonePort}) => standalonePort !== undefined)
  calls.call(peers, WARN, null)
}

/**
 * Handles a PING on the standalone port while its database may be busy. If it returns false, the caller replies PONG.
 */
export function answersBusy(c: Context): boolean {
  const {engine} = c
  const {bucket, isSpread} = c.database!
  // A script blocks only one bucket of the spread database, so PING is never BUSY there.
  if (isSpread || !mayWait(c)) return false
  const refusal = refusalOf(engine, bucket)
  if (refusal !== null) c.fail(refusal)
  if (refusal !== null || Math.abs(c.now - engine.databases.busyWarnedAt) > WARNED_MS) return refusal !== null
  const master = engine.calls.peers.filter(({index}) => index === engine.cluster!.map.master[bucket])
  const echo = c.argc === 2 ? c.copy(1) : null
  askPeers(c, master, ASK, bucket, ([error]) => (out) => {
    if (error) out.error(error)
    else if (echo) out.bulkBuffer(echo)
    else out.pong()
  })
  return true
}
