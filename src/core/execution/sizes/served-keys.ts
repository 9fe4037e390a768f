/** The keys that clients see on this node: those of the buckets of which it is master, without receipts. */
import type {DataPort} from '../ports.ts'

/** Random keys that are tried before the buckets are searched in order. */
const RANDOM_TRIES = 100

export function servedKeys(engine: DataPort): number {
  return engine.keyspace.served.keys - servedReceipts(engine)
}

/** The served keys that have an expiry. */
export function servedExpiringKeys(engine: DataPort): number {
  return engine.keyspace.served.expiring - servedReceipts(engine)
}

function servedReceipts({keyspace, roles}: DataPort): number {
  let count = 0
  for (const [bucket, names] of keyspace.tags.receipts) if (roles.isServing(bucket)) count += names.size
  return count
}

/** The node of a random served key, or 0 if there is none. */
export function randomServedKey(engine: DataPort): number {
  const {keyspace, roles} = engine
  const random = (): number => engine.chance()
  for (let i = 0; i < RANDOM_TRIES; i++) {
    const node = keyspace.fairKey(random)
    if (node === 0 || (roles.isServing(keyspace.bucketOf(node)) && !keyspace.tags.isReceipt(node))) return node
  }
  for (let bucket = keyspace.nextBucket(0); bucket >= 0; bucket = keyspace.nextBucket(bucket + 1)) {
    if (!roles.isServing(bucket) || keyspace.visibleCount(bucket) === 0) continue
    for (;;) {
      const node = keyspace.fairNode(keyspace.table(bucket), random)
      if (!keyspace.tags.isReceipt(node)) return node
    }
  }
  return 0
}
