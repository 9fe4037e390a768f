/** The cluster's settings as backups and logs record them. */
import type {RecordedConfig} from '../../../record/catalog.ts'
import type {ClusterMap} from '../map/cluster-map.ts'

/** `count` is this node's number of databases. Without a standalone port, clients can select none of them. */
export function selectableDatabases<Count>({members}: ClusterMap, count: Count): Count | 0 {
  return members.some((member) => member?.standalonePort) ? count : 0
}

/** `count` is this node's number of databases. A data-log node has none. */
export function recordedConfig(map: ClusterMap, count: number | undefined): RecordedConfig {
  const {settings, databaseEvents} = map.catalog
  const databases = selectableDatabases(map, count)
  return {
    settings: Object.fromEntries(settings.map(({name, value}) => [name, value])),
    databaseEvents,
    fsync: map.syncMode,
    ...(databases !== undefined && {databases}),
  }
}
