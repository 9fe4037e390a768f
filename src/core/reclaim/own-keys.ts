/**
 * Finds a key that this node may delete where keys taken at random are all copies of other nodes' buckets, or fields: it goes
 * through the buckets, from where it was the last time, and passes over those that are not ours. Slower than a sample, but no
 * number of copies can hide a key from it.
 */
import {FLAG_EXPIRES, nodeFlags} from '../keyspace/node.ts'
import type {Keyspace} from '../keyspace/keyspace.ts'
import type {Roles} from '../replication/roles.ts'

/** Slots of one bucket that a call looks at for a key with an expiry. It goes on behind them the next time. */
const SLOTS_MAX = 16_384
/** Keys that are taken from one bucket before the next is looked for: the way there may be long. */
const KEYS_PER_BUCKET = 16

export class OwnKeys {
  readonly #keyspace: Keyspace
  readonly #roles: Roles
  #bucket = 0
  /** Of `Dict.scan`, in that bucket. */
  #cursor = 0
  #taken = 0

  constructor(keyspace: Keyspace, roles: Roles) {
    this.#keyspace = keyspace
    this.#roles = roles
  }

  /** A bucket of ours with keys, to take one from; -1 if there is none. */
  nextBucket(): number {
    const isNext = ++this.#taken % KEYS_PER_BUCKET === 0
    return this.#seek(this.#bucket + (isNext ? 1 : 0), (bucket) => this.#keyspace.bucketCount(bucket) > 0)
  }

  /** A key of ours that has an expiry, 0 if none was found. */
  nextExpiring(): number {
    const {dict} = this.#keyspace
    const bucket = this.#seek(this.#bucket, (candidate) => this.#keyspace.bucketExpiring(candidate) > 0)
    if (bucket < 0) return 0
    const table = this.#keyspace.table(bucket)
    let found = 0
    for (let looked = 0; found === 0 && looked < SLOTS_MAX; looked++) {
      this.#cursor = dict.scan(table, this.#cursor, (node) => {
        if ((nodeFlags(this.#keyspace.memory, node) & FLAG_EXPIRES) !== 0) found = node
      })
    }
    return found
  }

  #seek(from: number, isWanted: (bucket: number) => boolean): number {
    const before = this.#bucket
    let bucket = this.#seekUp(from, isWanted)
    if (bucket < 0) bucket = this.#seekUp(0, isWanted)
    if (bucket !== before) this.#cursor = 0
    if (bucket >= 0) this.#bucket = bucket
    return bucket
  }

  #seekUp(from: number, isWanted: (bucket: number) => boolean): number {
    let bucket = this.#keyspace.nextBucket(from)
    while (bucket >= 0 && !(this.#roles.isOurs(bucket) && isWanted(bucket))) {
      bucket = this.#keyspace.nextBucket(bucket + 1)
    }
    return bucket
  }
}
