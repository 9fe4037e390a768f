/**
 * `CLUSTER COPYHASH first last` hashes this node's copies of these buckets, as master or as replica, so that a tester
 * can compare copies while no client writes. It is internal and returns JSON: `[[bucket, epoch, seq, hash], ...]`,
 * ascending. Equal hashes mean equal keys, values and expiries, whatever their layout in memory. Each bucket is
 * serialized in one step, so the range is limited. Do not use it on a node with large buckets.
 */
import {crc32} from 'node:zlib'
import {BUCKET_COUNT, COPYHASH_BUCKETS_MAX} from '../../../constants.ts'
import {canonicalSnapshot} from '../../storage/keyspace/canonical.ts'
import {hashBytes} from '../../storage/keyspace/hash.ts'
import {COPY_WHOLE} from '../../cluster/replication/copy-state.ts'
import type {Context, CommandPort} from '../../execution/context.ts'

export function copyhash(c: Context): void {
  const first = c.integer(2)
  const last = c.integer(3)
  if (!(first >= 0 && last < BUCKET_COUNT && first <= last)) return c.fail('ERR Invalid range of buckets')
  if (last - first >= COPYHASH_BUCKETS_MAX) return c.fail(`ERR at most ${COPYHASH_BUCKETS_MAX} buckets at a time`)
  const copies: (string | number)[][] = []
  for (let bucket = first; bucket <= last; bucket++)
    if (hasCopy(c.engine, bucket)) copies.push(copyOf(c.engine, bucket))
  c.out.bulkString(JSON.stringify(copies))
}

/** True if this node has a complete, current copy of the bucket. A node outside any cluster has all buckets. */
function hasCopy({cluster}: CommandPort, bucket: number): boolean {
  return cluster === null || (cluster.replica.copy[bucket] === COPY_WHOLE && !cluster.replica.isApplying(bucket))
}

function copyOf({effects, keyspace}: CommandPort, bucket: number): (string | number)[] {
  const snapshot = canonicalSnapshot(keyspace, bucket)
  // Two independent 32-bit checksums.
  const sums = [crc32(snapshot), hashBytes(snapshot, 0, snapshot.length, 0)]
  const hash = sums.map((sum) => (sum >>> 0).toString(16).padStart(8, '0')).join('')
  return [bucket, effects.epoch[bucket]!, effects.seq[bucket]!, hash]
}
