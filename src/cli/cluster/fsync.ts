/** When changes are safe on the disks of a cluster: what it does now, and how that is changed. */
import {KvError} from '../../errors.ts'
import {untilState} from './wait.ts'
import type {ClusterLink} from '../connection/cluster-link.ts'
import type {ClusterState} from './cluster-state.ts'
import type {FsyncMode} from '../../base/fsync-mode.ts'

/** The feature level that knows it. */
const LEVEL = 3

export const FSYNC_WORDS: Readonly<Record<FsyncMode, string>> = {
  always: 'a change is acknowledged when it is on the disk of every copy',
  everysec: 'a change is on the disks within a second after it was acknowledged',
  no: 'nodes keep everything in memory only',
}

export interface FsyncOptions {
  readonly link: ClusterLink
  readonly mode: FsyncMode
  readonly timeoutMs: number
  readonly signal: AbortSignal
}

/** Errors: E_LEVEL. */
export function requireFsync({level = 1}: ClusterState): void {
  if (level >= LEVEL) return
  throw new KvError(
    'E_LEVEL',
    `The cluster is at feature level ${level}, and its nodes keep nothing on disk before level ${LEVEL}.`,
    'When every node runs this version: kv cluster upgrade',
  )
}

/** Resolves when the cluster has agreed. Errors: E_TIMEOUT, E_INTERRUPTED, E_REPLY. */
export function setFsync({link, mode, timeoutMs, signal}: FsyncOptions): Promise<ClusterState> {
  const standing = (): {text: string; hint: string} => ({
    text: `The cluster has not agreed on ${mode}.`,
    hint: 'Look with `kv cluster check`, then run this again.',
  })
  return untilState(link, {timeoutMs, signal, standing}, async (state) => {
    if (state.fsync === mode) return state
    await link.change({type: 'fsync', mode})
    return undefined
  })
}
