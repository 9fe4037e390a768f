/** The metrics of search indexes. A node indexes its replicas too, so a sum over all nodes counts each copy. */
import type {Metric} from './metric.ts'
import {NO_TAG} from '../../base/database-tag.ts'
import type {Upkeep} from '../../core/storage/search/upkeep.ts'

function ofEachIndex(name: string, help: string, valueOf: (upkeep: Upkeep) => number): Metric {
  const read: Metric['read'] = ({engine}) =>
    engine.search.indexes.all.map((upkeep) => {
      const {name: index, tag} = upkeep.stored
      const database = tag === NO_TAG ? '' : String(engine.databases.indexOf(tag))
      return {value: valueOf(upkeep), labels: {index: Buffer.from(index, 'latin1').toString(), database}}
    })
  return {name: `kv_index_${name}`, type: 'gauge', help, read, labels: 'index, database'}
}

export const INDEX_METRICS: readonly Metric[] = [
  ofEachIndex('documents', 'Documents in a search index, of masters and replicas.', ({index}) => index.documentCount),
  ofEachIndex('memory_bytes', 'Memory that a search index takes.', ({index}) => index.bytes),
  ofEachIndex(
    'failed_documents',
    'Documents that a bad value keeps out of a search index.',
    ({index}) => index.failureCount,
  ),
  ofEachIndex(
    'unlinked_vectors',
    'Vectors that searches scan until the HNSW graph has them.',
    ({index}) => index.unlinkedCount,
  ),
  ofEachIndex(
    'built_ratio',
    "The share of the node's keys that a new search index has read.",
    ({progress}) => progress,
  ),
]
