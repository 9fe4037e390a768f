/** Shows and changes a cluster's fsync mode. */
import {untilState} from '../../tools/cluster/wait.ts'
import {askMembers} from '../../tools/cluster/witnesses.ts'
import {listNodes} from '../node/info-fields.ts'
import {memberName} from '../../tools/cluster/cluster-state.ts'
import type {ClusterLink} from '../../tools/cluster/cluster-link.ts'
import type {ClusterState} from '../../tools/cluster/cluster-state.ts'
import type {FsyncMode} from '../../base/fsync-mode.ts'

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

/**
 * Resolves when the cluster has agreed, and every node's log has all its buckets. Errors: E_TIMEOUT, E_INTERRUPTED,
 * E_REPLY.
 */
export function setFsync({link, mode, timeoutMs, signal}: FsyncOptions): Promise<ClusterState> {
  let behind: readonly string[] = []
  const standing = (): {text: string; hint: string} => ({
    text:
      behind.length === 0
        ? `The cluster has not agreed on ${mode}.`
        : `The mode is ${mode}, but the journal is not complete on ${behind.join(', ')}.`,
    hint: 'Check with `kv cluster check`, then run this again.',
  })
  return untilState(link, {timeoutMs, signal, standing}, async (state) => {
    if ((state.fsync ?? 'no') !== mode) return void (await link.change({type: 'fsync', mode}))
    behind = mode === 'no' ? [] : await nodesBehind(state, link)
    return behind.length === 0 ? state : undefined
  })
}

/** The nodes that have not heard of the mode, still write their logs, or do not answer. */
async function nodesBehind(state: ClusterState, {access, address}: ClusterLink): Promise<string[]> {
  // Ask for the mode first: in INFO, a node that has not learned of it looks like one without a data dir.
  const witnesses = state.members.length === 1 ? [] : await askMembers(state, access)
  const unaware = witnesses.filter((witness) => witness.state?.fsync !== state.fsync).map(({member}) => member.id)
  const rows = await listNodes(state, access, address)
  return rows
    .filter(({member, figures}) => unaware.includes(member.id) || figures?.get('kv_aof_complete') === '0')
    .map(({member}) => memberName(member))
}
