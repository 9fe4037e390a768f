/** The cluster's settings as backups and logs record them. */
import type {RecordedConfig} from '../../../record/catalog.ts'
import type {ClusterMap} from '../map/cluster-map.ts'

export function recordedConfig({catalog: {settings, databaseEvents}, syncMode}: ClusterMap): RecordedConfig {
  return {settings: Object.fromEntries(settings.map(({name, value}) => [name, value])), databaseEvents, fsync: syncMode}
}
