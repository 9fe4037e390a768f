/** Asks a stopping node how much it still has to hand over. */
import {setTimeout as sleep} from 'node:timers/promises'
import {KvError} from '../../errors.ts'
import {ClusterLink} from '../../tools/cluster/cluster-link.ts'
import {memberById, type ClusterState} from '../../tools/cluster/cluster-state.ts'
import {counted} from '../../tools/text/units.ts'
import type {Address} from '../../base/address.ts'
import type {Access} from '../../client/connection/access.ts'

const POLL_MS = 500
const ASK_TIMEOUT_MS = 1_000
const CLOSING = 'it closes its connections and files'

interface Watched {
  readonly address: Address
  readonly access: Access
  readonly onWait: (left: string) => void
}

/** Returns the function that ends the watch. */
export function watchStop(watched: Watched): () => void {
  const ended = new AbortController()
  void poll(watched, ended.signal)
  return () => ended.abort()
}

async function poll({address, access, onWait}: Watched, signal: AbortSignal): Promise<void> {
  while (await sleep(POLL_MS, true, {signal}).catch(() => false)) {
    // A stopping node waits for its clients, so no connection stays open.
    const link = new ClusterLink([address], access, ASK_TIMEOUT_MS)
    const left = await link.state().then(workLeft, (error: unknown) => {
      if (error instanceof KvError) return CLOSING
      throw error
    })
    link.close()
    if (!signal.aborted) onWait(left)
  }
}

function workLeft(state: ClusterState): string {
  const own = memberById(state, state.self)
  if (!own || own.isDown) return CLOSING
  if (state.leader === null) return 'it waits for a leader'
  const count = own.stop === 'restart' ? own.masters : own.stop === 'leave' || own.isLeaving ? own.copies : 0
  return count === 0 ? CLOSING : `${counted(count, 'bucket')} left to hand over`
}
