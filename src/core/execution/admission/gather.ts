/**
 * A long MGET of the spread database first goes to each master as one request, which costs a fraction of one request
 * for each bucket. It is only a try (routing/spread/scatter.ts): a master runs it if it can read all those buckets at
 * once, and else hands it back.
 *
 * Hot path: `npm run bench -- spread`.
 */
import {keyBucket} from '../../../base/crc16.ts'
import {PREFETCH_MAX} from '../../storage/keyspace/prefetch.ts'
import type {Command} from '../command/command.ts'
import type {Context} from '../context.ts'
import type {Session} from '../session/session.ts'
import type {Request} from '../../../resp/request.ts'

/** A shorter MGET is not gathered: the gain is small, and later requests must wait for a gathered reply. */
const KEYS_MIN = 12
/** The buckets of the keys that were prefetched last. */
const BUCKETS = new Uint16Array(PREFETCH_MAX)

/**
 * True if the request is a long MGET to gather. Not with tracking, which records a request's keys under one bucket, nor
 * with WATCH, which a hand-back would end.
 */
export function isGathered({fullName}: Command, {argc}: Request, {tracking, watchesElsewhere}: Session): boolean {
  return fullName === 'mget' && argc > KEYS_MIN && tracking === null && !watchesElsewhere
}

/** True if the request is a forwarded MGET over several buckets, and this master can read all of them now. */
export function readsAllHere({session, engine, request}: Context, {fullName}: Command): boolean {
  const {roles, parking} = engine
  const isPlain = session.batch === null && session.tracking === null
  if (fullName !== 'mget' || session.entryNode === '' || !isPlain || roles.isCutOff) return false
  const {argc, buf, off, len} = request
  for (let i = 1; i < argc; i++) {
    const bucket = keyBucket(buf, off[i]!, len[i]!)
    if (!roles.isServing(bucket) || !parking.isFree(bucket)) return false
  }
  return true
}

/**
 * Looks up argument `i` of a gathered MGET. It must be called for all keys in order, because it warms the cache for the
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
