/** Describes the state of every process and every bucket of the workload, to help find the cause of a violation. */
import type {SimCluster} from '../sim-cluster.ts'

/** Writes the description to the trace. */
export function describeCluster(sim: SimCluster): void {
  for (const {id, incarnation, cluster, isPaused} of sim.running()) {
    const {raft, map, selfIndex, isAdmitted, isGone, appliedIndex, hasLease} = cluster
    const {role, term, leader, commitIndex, lastIndex, config} = raft
    const facts = {incarnation, role, term, leader, commitIndex, lastIndex, appliedIndex, config, selfIndex}
    sim.trace(`${id.slice(0, 4)} ${JSON.stringify({...facts, isAdmitted, isGone, hasLease, isPaused})}`)
    sim.trace(`  revision ${map.revision}, members ${JSON.stringify(map.members)}`)
  }
  const map = sim.newestMap()
  for (const bucket of map ? sim.workload.buckets : []) {
    const line = {epoch: map!.epoch[bucket], copies: map!.copies(bucket), syncing: map!.syncing[bucket]}
    const roles = sim.running().map(({id, cluster}) => `${id.slice(0, 4)} ${cluster.roles.role[bucket]}`)
    sim.trace(`bucket ${bucket} ${JSON.stringify({...line, target: map!.target[bucket], roles})}`)
  }
}
