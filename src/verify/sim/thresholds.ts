/**
 * Lowers the sizes from which a simulated node treats values and groups of records as large, so that a few KB take the
 * paths of many MB.
 */
import type {Cluster} from '../../core/cluster/cluster.ts'
import type {Engine} from '../../core/engine.ts'

export interface Thresholds {
  readonly largeBytes: number
  readonly partBytes: number
  readonly longValueBytes: number
}

/** Also applies to the links that the node creates later. */
export function lowerThresholds(
  {cluster, engine}: {readonly cluster: Cluster; readonly engine: Engine},
  {largeBytes, partBytes, longValueBytes}: Thresholds,
): void {
  const {links} = cluster
  const linkOf = links.of.bind(links)
  cluster.sets.largeBytes = largeBytes
  if (cluster.journal) cluster.journal.window.portionBytes = partBytes
  engine.keyspace.longValueBytes = longValueBytes
  for (const link of links.all) link.sideQueues.partBytes = partBytes
  links.of = (id, incarnation) => {
    const link = linkOf(id, incarnation)
    link.sideQueues.partBytes = partBytes
    return link
  }
}
