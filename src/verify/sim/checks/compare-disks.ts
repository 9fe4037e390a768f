/** Checks that the disks of a simulation have the same data as the nodes' memory. */
import {canonicalSnapshot} from '../../../core/storage/keyspace/canonical.ts'
import {ROLE_SERVING} from '../../../core/cluster/replication/roles.ts'
import {LOG_WHOLE} from '../../../record/log-position.ts'
import type {SimJournal} from '../world/sim-journal.ts'
import type {SimCluster} from '../sim-cluster.ts'

/** Checks that the buckets rebuilt from a data log alone equal those of the masters. */
export function compareLogs(sim: SimCluster): void {
  const logs = [...sim.logs.values()].map((log) => ({positions: log.positions, contentOf: log.rebuild()}))
  for (const {id, engine, cluster} of sim.running()) {
    if (sim.logs.has(id)) continue
    for (const bucket of sim.workload.buckets) {
      if (cluster.roles.role[bucket] !== ROLE_SERVING) continue
      const here = canonicalSnapshot(engine.keyspace, bucket)
      for (const {positions, contentOf} of logs) {
        const isSame = positions.seq[bucket] === engine.effects.seq[bucket]
        if (isSame && !contentOf(bucket)?.equals(here))
          sim.violated(`18: bucket ${bucket} differs from what the log gives`)
      }
    }
  }
}

/** Checks that a restart from each node's journal would give the data that the node has in memory. */
export function compareJournals(sim: SimCluster, journals: ReadonlyMap<string, SimJournal>): void {
  for (const {id, engine, cluster} of sim.running()) {
    const journal = journals.get(id)
    if (!journal || !cluster.journal?.isComplete) continue
    const loaded = journal.reload()
    for (const bucket of sim.workload.buckets) {
      if (!cluster.map.isInSync(bucket, cluster.selfIndex)) continue
      const isSame = canonicalSnapshot(engine.keyspace, bucket).equals(loaded(bucket) ?? Buffer.alloc(0))
      if (!isSame) sim.violated(`46: bucket ${bucket} of ${id.slice(0, 4)} differs from what its disk gives`)
    }
  }
}

/**
 * Finds a data log that lags behind the masters, or a synchronous one that they do not wait for. `before` has each
 * bucket's seq at the last check. Later changes may still be in flight.
 */
export function unloggedIn(
  sim: SimCluster,
  before: ReadonlyMap<number, number>,
): {readonly problem: string | null; readonly seqs: ReadonlyMap<number, number>} {
  const seqs = new Map<number, number>()
  let problem: string | null = null
  for (const {id, engine, cluster} of sim.running()) {
    if (cluster.self.log === 'sync' && !cluster.map.member(id)?.isLogOn)
      problem ??= 'the masters do not wait for the data log'
    if (sim.logs.has(id)) continue
    for (const bucket of sim.workload.buckets) {
      if (cluster.roles.role[bucket] !== ROLE_SERVING) continue
      const seq = engine.effects.seq[bucket]!
      seqs.set(bucket, seq)
      for (const [name, {positions}] of sim.logs) {
        const isThere = positions.seq[bucket]! >= (before.get(bucket) ?? seq) && positions.state[bucket] === LOG_WHOLE
        if (!isThere) problem ??= `the log of ${name.slice(0, 4)} does not have all of bucket ${bucket}`
      }
    }
  }
  return {problem, seqs}
}
