/** The interfaces between a node's logs (data-log.ts, journal-folder.ts) and its cluster core. */
import {LEVEL_OLDEST} from '../../base/feature-level.ts'
import {SEGMENT_FORMAT_MAX} from '../../datalog/segment/segment-format.ts'
import type {Cluster} from '../../core/cluster/cluster.ts'
import type {Engine} from '../../core/engine.ts'
import type {ClusterDriverOptions} from '../cluster/driver-options.ts'

/** The journal may grow to twice the size of the node's data, or to twice this value if that is more. */
const JOURNAL_BYTES_MIN = 256 * 1024 * 1024

export interface DiskOwner {
  readonly engine: Engine
  /** The id of this process of the node. */
  readonly incarnation: string
  /** The cluster id in the node's stored facts, or '' if there is none. */
  readonly clusterId: string
  /** Returns the cluster core, or null if it has not been created yet. */
  cluster(): Cluster | null
  /** Calls `run` with the cluster core and the current time, and schedules a flush of the core. */
  input(run: (cluster: Cluster, now: number) => void): void
}

/** Opens the node's data log and journal. Errors: E_LOG and related codes, those of the data dir. */
export async function beginDisks(options: ClusterDriverOptions, owner: DiskOwner): Promise<void> {
  const {dataLog, journal} = options
  const {engine, incarnation} = owner
  const common = {
    clusterId: () => owner.cluster()?.map.clusterId ?? '',
    // Until an offline upgrade is agreed on, the old version must still be able to read the logs.
    format: () => ((owner.cluster()?.map.level ?? 0) >= LEVEL_OLDEST ? SEGMENT_FORMAT_MAX : undefined),
    durable: (mark: number) => owner.input((core, now) => core.logged(mark, now)),
  }
  await dataLog?.begin(owner.clusterId, {
    ...common,
    renew: (buckets) => owner.input((core) => core.logDuty?.renew(buckets)),
    failed: (error) => {
      // The node stops, so it cannot wait for the next tick to propose the event.
      owner.input(() => {
        engine.events.reportDisk(`stops, because it cannot write its data log: ${error.message}`, 'failed')
        engine.events.propose()
      })
      options.failed(error)
    },
  })
  await journal?.begin(incarnation, {
    ...common,
    engine,
    // The flush that follows every input asks the journal how far it has written.
    wrote: () => owner.input(() => undefined),
    isSettled: () => isSettled(owner.cluster()),
    failed: (problem) =>
      owner.input((core, now) => {
        core.disk?.fail(problem, now)
        core.tick(now)
      }),
    works: (positions) =>
      owner.input((core, now) => {
        core.disk?.resume(positions)
        core.tick(now)
      }),
    mode: () => owner.cluster()?.map.syncMode ?? 'everysec',
    keepBytes: () => 2 * Math.max(engine.keyspace.plainBytes, JOURNAL_BYTES_MIN),
    renew: (buckets) => owner.input((core) => core.journal?.renew(buckets)),
    note: (body) => owner.input((core) => core.journal?.note(body)),
  })
}

function isSettled(cluster: Cluster | null): boolean {
  if (!cluster?.isAdmitted || !cluster.journal) return false
  return cluster.stop.phase === 'running' && cluster.journal.isComplete && cluster.journal.kept.size === 0
}
