/**
 * Looks up the keys of an MGET that a peek reads in many buckets at once (routing/master/branch-calls.ts).
 *
 * Hot path: `npm run bench -- spread`.
 */
import {keyBucket} from '../../../base/crc16.ts'
import {PREFETCH_MAX} from '../../storage/keyspace/prefetch.ts'
import type {Context} from '../../execution/context.ts'

/** The buckets of the keys that were prefetched last. */
const BUCKETS = new Uint16Array(PREFETCH_MAX)

/**
 * Looks up argument `i` of the MGET. It must be called for all keys in order, because it warms the cache for the
 * next ones.
 */
export function lookupInBucket(c: Context, i: number): number {
  const {keyspace, request} = c
  const {argc, buf, off, len} = request
  const {prefetch} = keyspace
  const place = (i - 1) % PREFETCH_MAX
  if (place === 0) {
    const count = Math.min(PREFETCH_MAX, argc - i)
    for (let j = 0; j < count; j++) {
      prefetch.tables[j] = keyspace.table((BUCKETS[j] = keyBucket(buf, off[i + j]!, len[i + j]!)))
      prefetch.hashes[j] = keyspace.hash(buf, off[i + j]!, len[i + j]!)
    }
    prefetch.run(count)
  }
  c.bucket = BUCKETS[place]!
  const node = c.lookupRead(i, prefetch.hashes[place])
  c.engine.gate?.touch(c.bucket, false)
  return node
}
