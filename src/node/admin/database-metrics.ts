/**
 * The metrics of databases. A node counts the buckets that it is master of, so a sum over all nodes counts one copy.
 */
import {databaseFigures} from '../../core/execution/sizes/database-figures.ts'
import type {Metric} from './metric.ts'

function ofEachDatabase(name: string, help: string, figure: 'bytes' | 'max_bytes' | 'requests' | 'evictions'): Metric {
  const read: Metric['read'] = ({engine}) =>
    databaseFigures(engine).map((figures) => ({value: figures[figure], labels: {database: String(figures.db)}}))
  return {
    name: `kv_database_${name}`,
    type: name.endsWith('_total') ? 'counter' : 'gauge',
    help,
    read,
    labels: 'database',
  }
}

export const DATABASE_METRICS: readonly Metric[] = [
  ofEachDatabase('memory_bytes', 'Memory of a database in the buckets that this node is master of.', 'bytes'),
  ofEachDatabase('memory_max_bytes', 'Limit for the whole database; 0: none.', 'max_bytes'),
  ofEachDatabase('requests_total', 'Commands with keys that this node has run in a database.', 'requests'),
  ofEachDatabase('evicted_keys_total', 'Keys of a database that this node has evicted.', 'evictions'),
]
