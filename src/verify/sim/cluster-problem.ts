/** Checks that a simulated cluster has healed: one leader, one map, and all copies of its buckets. */
import {NO_NODE} from '../../core/cluster/map/cluster-map.ts'
import type {SimNode} from './sim-node.ts'

/** Returns the first problem, or null. */
export function clusterProblem(nodes: readonly SimNode[], buckets: readonly number[], replicas: number): string | null {
  const leaders = nodes.filter(({cluster}) => cluster.raft.role === 'leader')
  if (leaders.length !== 1) return `${leaders.length} leaders`
  const {map} = leaders[0]!.cluster
  const outsider = nodes.find(({cluster}) => !cluster.isAdmitted)
  if (outsider) return `${outsider.id.slice(0, 4)} is not admitted`
  const isDown = nodes.find(({id}) => map.member(id)?.isDown)
  if (isDown) return `${isDown.id.slice(0, 4)} runs, and is down in the map`
  const stopping = nodes.find(({id}) => map.member(id)?.stop !== undefined)
  if (stopping) return `${stopping.id.slice(0, 4)} is still stopping`
  const behind = nodes.find(({cluster}) => cluster.map.revision !== map.revision)
  if (behind) return `${behind.id.slice(0, 4)} has an old map`
  const holders = nodes.filter(({cluster}) => !cluster.self.isVoterOnly)
  const wanted = Math.min(replicas + 1, holders.length)
  for (const bucket of buckets) {
    const slot = map.master[bucket]!
    if (slot === NO_NODE) continue
    const master = nodes.find(({cluster}) => cluster.selfIndex === slot)
    if (!master) return `the master of bucket ${bucket} does not run`
    if (!master.cluster.roles.isServing(bucket) || !master.holdsLease) return `bucket ${bucket} is not served`
    if (map.copyCount(bucket) !== wanted) return `bucket ${bucket} has ${map.copyCount(bucket)} copies`
  }
  return null
}
