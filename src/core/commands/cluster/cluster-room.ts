/**
 * The part of `CLUSTER STATE` about memory and refused writes, for `kv cluster check`, `kv node stop` and
 * `kv buckets move`.
 */
import {formatBuckets, parseBuckets} from '../../../base/bucket-ranges.ts'
import {MEMORY_COPY_SHARE} from '../../../constants.ts'
import {excerpt} from '../../../search/arguments.ts'
import {forecastLosses, moveProblem} from '../../cluster/memory/forecasts.ts'
import {refusedWrites} from '../../execution/admission/redirects.ts'
import {ERR_SYNTAX} from '../../execution/context.ts'
import type {ClusterPort} from '../../execution/ports.ts'
import type {Context} from '../../execution/context.ts'

/** The fields of `CLUSTER STATE`. */
export function roomFields(engine: ClusterPort): object {
  const memory = engine.cluster?.memory
  const shortage = memory?.shortage
  const noRoom = shortage && {
    buckets: formatBuckets(shortage.buckets),
    bytes: Math.round(shortage.bytes),
    willEvict: memory.willEvict,
  }
  const unbuiltIndexes = engine.search.indexes.all
    .filter(({isBuilt}) => !isBuilt)
    .map(({stored, progress, lacksRoom}) => ({name: excerpt(stored.name), progress, lacksRoom}))
  return {
    refusedWrites: refusedWrites(engine),
    ...(noRoom && {noRoom}),
    ...(unbuiltIndexes.length > 0 && {unbuiltIndexes}),
  }
}

/**
 * `CLUSTER STATE ROOM`: for each node, the buckets that would not fit in memory if it were lost. With a node and
 * buckets as arguments: the reason why they cannot move there, if any.
 */
export function room(c: Context): void {
  const {cluster} = c.engine
  const {minReplicas} = c.engine.tuning
  if (c.argc === 3)
    return c.out.bulkString(JSON.stringify({losses: cluster ? forecastLosses(cluster) : [], minReplicas}))
  const buckets = c.argc === 5 ? parseBuckets(c.text(4)) : null
  if (buckets === null) return c.fail(ERR_SYNTAX)
  const member = cluster?.map.member(c.text(3))
  if (!cluster || !member) return c.fail('ERR Unknown node')
  c.out.bulkString(JSON.stringify({problem: moveProblem(cluster, member.index, buckets, MEMORY_COPY_SHARE)}))
}
