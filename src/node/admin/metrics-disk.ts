/** Metrics of a node's own log and its disk. They are absent if the node keeps no log. */
import {flag, type Metric, type Sources} from './metric.ts'
import type {OwnDisk} from '../../core/cluster/recovery/own-disk.ts'

const gauge = (name: string, help: string, read: Metric['read']): Metric => ({name, type: 'gauge', help, read})

/** Returns null if the node writes no journal. */
function diskOf({engine}: Sources): OwnDisk | null {
  const disk = engine.cluster?.disk
  return disk?.journal.isOn ? disk : null
}

export const DISK_METRICS: readonly Metric[] = [
  gauge('kv_disk_ok', '0 while the node cannot write its data to disk.', (sources) => {
    const disk = diskOf(sources)
    return disk && flag(disk.problem === '')
  }),
  gauge('kv_disk_complete', "1 if all the node's data is on disk, except the most recent changes.", (sources) => {
    const disk = diskOf(sources)
    return disk && flag(disk.journal.isComplete)
  }),
  gauge('kv_disk_log_bytes', "Size of the node's data files.", (sources) =>
    diskOf(sources) ? (sources.facts.ownLog?.bytes ?? null) : null,
  ),
  gauge('kv_disk_pending_bytes', 'Changes that are not durable on its disk yet.', (sources) =>
    diskOf(sources) ? (sources.facts.ownLog?.pendingBytes ?? null) : null,
  ),
]
