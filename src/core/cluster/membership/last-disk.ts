/**
 * A master refuses writes that would reach no disk. So a restart must not leave a bucket only to nodes whose disks
 * fail. The stopping node checks that by itself. It is not a condition of the Raft entry, because older nodes must
 * decide each entry in the same way.
 */
import {formatAddress} from '../../../base/address.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {remainingWithout} from '../map/stops.ts'
import type {ClusterMap} from '../map/cluster-map.ts'
import type {Member} from '../map/member.ts'

/** Returns the reason if some bucket would keep copies without this member, but none on a working disk. */
export function lastDiskProblem(map: ClusterMap, own: Member): string | null {
  const remaining = remainingWithout(map, own)
  const failing = remaining.filter((member) => hasFailingDisk(map, member))
  for (let bucket = 0; failing.length > 0 && bucket < BUCKET_COUNT; bucket++) {
    if (!map.isInSync(bucket, own.index)) continue
    const others = remaining.filter(({index}) => map.isInSync(bucket, index))
    if (others.length > 0 && others.every((other) => failing.includes(other)))
      return `some buckets would have no working disk, because ${formatAddress(others[0]!)} cannot write to its own`
  }
  return null
}

/** A node that cannot write its Raft log either keeps its buckets, and reports its failure only as an event. */
function hasFailingDisk({history}: ClusterMap, {id, hasBadDisk}: Member): boolean {
  if (hasBadDisk) return true
  const last = history.findLast(({nodeId, kind, cause}) => {
    const isNewProcess = kind === 'node-joined' || (kind === 'node-returned' && cause === 'restarted')
    return nodeId === id && (isNewProcess || (kind === 'disk' && cause !== 'save-failed'))
  })
  // If the history has dropped later events, one of them may have ended the failure.
  return last?.cause === 'failed' && history.after(last.id).length === history.lastId - last.id
}
