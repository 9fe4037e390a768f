/** Shows and changes a cluster's number of replicas. The leader plans the copies, so ending the wait stops nothing. */
import {Connection} from '../../client/connection/connection.ts'
import {KvError} from '../../errors.ts'
import {addressOf, countOf, type ClusterState} from '../../tools/cluster/cluster-state.ts'
import {untilState} from '../../tools/cluster/wait.ts'
import {counted, formatBytes} from '../../tools/text/units.ts'
import {askLosses, MORE_ROOM} from './room.ts'
import type {ClusterLink} from '../../tools/cluster/cluster-link.ts'

export interface ReplicasOptions {
  readonly link: ClusterLink
  readonly count: number
  readonly timeoutMs: number
  readonly signal: AbortSignal
  readonly onProgress: (state: ClusterState) => void
}

/**
 * With fewer replicas than a node's `--min-replicas`, that node would refuse all writes. Errors: E_REFUSED, those of a
 * connection.
 */
export async function requireMinReplicas({access}: ClusterLink, state: ClusterState, count: number): Promise<void> {
  for (const member of state.members.filter(({isDown}) => !isDown)) {
    const connection = await Connection.connect(member, access)
    const {minReplicas} = await askLosses(connection).finally(() => connection.close())
    if (minReplicas <= count) continue
    const text = `${addressOf(member)} needs ${counted(minReplicas, 'replica')} for a write (--min-replicas), so it would refuse all writes.`
    throw new KvError('E_REFUSED', text, `Lower that first: kv config set min-replicas-to-write ${count}`)
  }
}

/**
 * Resolves when every bucket has as many replicas as there are nodes and memory for. Errors: E_TIMEOUT, E_INTERRUPTED,
 * E_REPLY.
 */
export function setReplicas({link, count, onProgress, ...limits}: ReplicasOptions): Promise<ClusterState> {
  let isAgreed = false
  const standing = (): {text: string; hint: string} => ({
    text: isAgreed ? 'The cluster is still adding or dropping replicas.' : 'The cluster has not agreed on the number.',
    hint: 'Check with `kv cluster check`, or run this again to wait for the end.',
  })
  return untilState(link, {...limits, standing}, async (state) => {
    isAgreed = state.replicas === count
    if (!isAgreed) return void (await link.change({type: 'replicas', count}))
    onProgress(state)
    const hasSurplus = state.ranges.some(([, , , replicas]) => replicas.length > count)
    const isShort = state.underReplicated !== '' && state.noRoom === undefined
    return hasSurplus || isShort || state.moves.length > 0 ? undefined : state
  })
}

export function replicasText({replicas, wantedCopies, underReplicated, noRoom}: ClusterState): string {
  const wanted = counted(replicas, 'replica')
  if (wantedCopies <= replicas)
    return `Each bucket is to have ${wanted}, which takes ${replicas + 1} nodes with buckets. Add ${counted(replicas + 1 - wantedCopies, 'node')}.`
  if (underReplicated === '') return `Each bucket has ${wanted}.`
  const why = noRoom
    ? ` The nodes lack ${formatBytes(noRoom.bytes)} of memory. ${MORE_ROOM}`
    : ' See `kv cluster check`.'
  return `Each bucket is to have ${wanted}, but some are missing for ${counted(countOf(underReplicated), 'bucket')}.${why}`
}
