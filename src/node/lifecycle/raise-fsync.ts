/**
 * The fsync mode belongs to the cluster, but an operator who starts a node with a safer one expects that safety. So the
 * node raises the cluster's mode. It never lowers it, because the other nodes' operators expect theirs too.
 */
import {setTimeout as sleep} from 'node:timers/promises'
import {FSYNC_MODES, type FsyncMode} from '../../base/fsync-mode.ts'
import {PROPOSAL_RETRY_MS} from '../../constants.ts'
import type {Engine} from '../../core/engine.ts'
import type {NodeOptions} from '../options.ts'

const POLL_MS = 10

/**
 * Resolves when the cluster's mode is safe enough, or when the node has no lease. It acknowledges no write then, and
 * goes on in the background.
 */
export function raiseFsync(engine: Engine, options: NodeOptions, isStopping: () => boolean): Promise<void> {
  const {fsyncMin: mode = options.fsync} = options
  const {promise, resolve} = Promise.withResolvers<void>()
  const raise = async (wanted: FsyncMode): Promise<void> => {
    for (let proposeAtMs = 0; !isStopping(); await sleep(POLL_MS, undefined, {ref: false})) {
      const {cluster} = engine
      if (!cluster?.isAdmitted || !cluster.hasLease) resolve()
      if (!cluster?.isAdmitted) continue
      if (FSYNC_MODES.indexOf(cluster.map.fsync) <= FSYNC_MODES.indexOf(wanted)) return
      if (performance.now() < proposeAtMs) continue
      proposeAtMs = performance.now() + PROPOSAL_RETRY_MS
      cluster.propose({type: 'fsync', mode: wanted}, `the configuration of ${cluster.self.host}:${cluster.self.port}`)
    }
  }
  return mode === undefined ? Promise.resolve() : Promise.race([promise, raise(mode)])
}
