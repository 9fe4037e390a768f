/**
 * FLUSHALL and FLUSHDB on the cluster port. Each covers the buckets of one master, as in Redis Cluster.
 *
 * A cluster client is in database 0. So its FLUSHDB deletes the keys of the cluster port and of database 0, and leaves
 * the other databases. Where kv cannot tell these apart (base/keys/key-owner.ts), it deletes nothing and says so.
 */
import {NO_TAG, tagBucket, tagOf} from '../../../base/database-tag.ts'
import {isOnlyOfDatabase, ownerOfKeys, type KeyOwners} from '../../../base/keys/key-owner.ts'
import {SPREAD_TAG, databaseOfTag, isLive, spreadDatabase} from '../../../base/spread.ts'
import {parkForAll} from '../../execution/admission/admission.ts'
import {indexDropper} from '../../execution/cluster-wide/index-catalog.ts'
import {newFlush, reportFlushOfNode} from '../../execution/cluster-wide/flush-events.ts'
import type {Context} from '../../execution/context.ts'

export function flushMaster(c: Context): void {
  const {effects, keyspace, engine} = c
  const {owners} = engine.tagUsage
  const isAll = c.command.fullName === 'flushall'
  const isServed = (tag: number): boolean => engine.roles.isServing(tagBucket(tag))
  const isOther = (tag: number): boolean => !isAll && databaseOfTag(owners, tag) !== 0
  const kept = keyspace.tags.filled.filter((tag) => isServed(tag) && isOther(tag) && ownerOfKeys(owners, tag) === tag)
  const refusal = isAll ? null : refusalOf(owners, kept)
  if (refusal !== null) return c.fail(refusal)
  if (parkForAll(c)) return
  const flush = newFlush(c)
  const shared = new Set(kept.map(tagBucket))
  reportFlushOfNode(c, flush, kept)
  if (effects.watches.isActive)
    effects.watches.touchAll((key) => !kept.includes(tagOf(key, 0, key.length)) && effects.has(key))
  effects.clearAll((bucket) => engine.roles.isServing(bucket) && !shared.has(bucket), flush.flushId)
  for (const bucket of shared) deleteOthers(c, bucket, kept, flush.flushId)
  indexDropper(
    c,
    ({keys: {owner}}) => owner === NO_TAG || owner === SPREAD_TAG || (isServed(owner) && !isOther(owner)),
  )()
  c.out.ok()
}

/** `kept`: the tags of the other databases that have keys here. */
function refusalOf(owners: KeyOwners, kept: readonly number[]): string | null {
  const spread = isLive(owners.spread) && owners.databases > 0 ? spreadDatabase(owners) : 0
  if (spread !== 0)
    return `ERR the keys of the cluster port are those of the spread database ${spread}, and FLUSHDB here is for database 0. To empty database ${spread}, select it through the proxy or the standalone port. To empty all databases, send FLUSHALL`
  const tag = kept.find((one) => !isOnlyOfDatabase(owners, one))
  if (tag === undefined) return null
  return `ERR this node has deleted nothing, because its keys that begin with {${tag}} may belong to database ${databaseOfTag(owners, tag)} or to clients of the cluster port. To delete them too, send FLUSHALL. To empty only one database, select it through the proxy or the standalone port`
}

/** Deletes the keys of the bucket that do not begin with one of the `kept` tags. */
function deleteOthers(
  {effects, keyspace: {tags}}: Context,
  bucket: number,
  kept: readonly number[],
  flushId?: string,
): void {
  const nodes = tags
    .strangers(
      bucket,
      kept.find((tag) => tagBucket(tag) === bucket)!,
    )
    .filter((node) => !kept.includes(tags.of(node)) && !tags.isReceipt(node))
  if (nodes.length === 0) return
  effects.beginFlush(bucket, flushId)
  for (const node of nodes) effects.delete(bucket, node)
  effects.endGroup()
}
