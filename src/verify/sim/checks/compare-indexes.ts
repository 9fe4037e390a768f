/** The invariant of search: on every node, each index equals one that is built afresh from the node's keys. */
import {Upkeep} from '../../../core/storage/search/upkeep.ts'
import {rowsOf} from '../../../search/index/bitmap.ts'
import type {Engine} from '../../../core/engine.ts'

/** Returns the first difference, or null. */
export function indexProblem({search: {indexes}}: Pick<Engine, 'search'>): string | null {
  for (const upkeep of indexes.all.filter(({lacksRoom}) => !lacksRoom)) {
    const {effects, seed, segmentRows, shardRows} = indexes
    const covering = (node: number): Upkeep[] => (indexes.covering(node).includes(upkeep) ? [fresh] : [])
    const owner = {effects, seed, segmentRows, shardRows, covering, hasRoom: () => true}
    const fresh = new Upkeep(upkeep.stored, upkeep.index.schema, upkeep.keys.owner, owner)
    const [kept, wanted] = [documentsOf(upkeep), documentsOf(fresh)]
    fresh.drop()
    const odd = [...kept, ...wanted].find((line) => kept.has(line) !== wanted.has(line))
    if (odd) return `the index ${upkeep.stored.name} ${kept.has(odd) ? 'should not have' : 'lacks'} ${odd}`
  }
  return null
}

/** A line for each document, and one with the totals. */
function documentsOf(upkeep: Upkeep): Set<string> {
  do upkeep.noteExpiredFields()
  while (upkeep.step() > 0)
  const {segments, documentCount, failureCount, vectorCount} = upkeep.index
  const lines = segments.flatMap((segment) =>
    segment
      ? rowsOf(segment.live).map(
          (row) => `${segment.keys.get(row)} (${segment.digests.values[row]!}, ${segment.expiryOf(row)})`,
        )
      : [],
  )
  return new Set([...lines, `${documentCount} documents, ${failureCount} failures and ${vectorCount} vectors`])
}
