/**
 * KEYS as a job, which goes bucket by bucket while other commands run. A bucket of ordinary size is listed in one step.
 * A very large one is listed with its table's cursor, which may return a key twice if the bucket shrinks meanwhile.
 *
 * KEYS of a database parks its bucket, so the reply is that of one moment, as on a single Redis.
 */
import {BUCKET_COUNT} from '../../../constants.ts'
import {keyLength, keyOffset, pageBytes} from '../../storage/keyspace/node.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {isMatch} from './scan-options.ts'
import type {Database} from '../../execution/database/databases.ts'
import type {CommandPort, Context} from '../../execution/context.ts'
import type {JobContext, ReplyHead, Steps} from '../../execution/running/generator-job.ts'
import type {Holder} from '../../execution/waiting/parking.ts'

const WHOLE_BUCKET_MAX = 1000
const SLOT_COST = 0.25
/** Matching this many bytes of key names costs as much as one key lookup. */
const BYTES_PER_COST = 64

interface Listing {
  readonly engine: CommandPort
  readonly database: Database | null
  /** Null for all keys. */
  readonly pattern: Buffer | null
  /** The hold that this KEYS is part of, if any. */
  readonly holder: Holder | null
  /** KEYS began in a transaction that is not a hold yet. If the transaction becomes one, it takes all buckets. */
  readonly isInNewTransaction: boolean
}

export function startKeys(c: Context, pattern: Buffer | null): void {
  const {engine, database} = c
  const holder = engine.parking.stepping
  const listing = {engine, database, pattern, holder, isInNewTransaction: c.session.inTransaction && holder === null}
  startSteps(c, {isReadOnly: true, locksBucket: true, bucket: database?.bucket ?? -1}, (job) => listKeys(job, listing))
}

function* listKeys(job: JobContext, listing: Listing): Steps<ReplyHead> {
  const {engine, database, pattern} = listing
  const {keyspace, roles} = engine
  const {memory, dict, tags} = keyspace
  const {long, out} = job
  const hidden = database?.prefix.length ?? 0
  let [bucket, cursor, found] = [database?.bucket ?? 0, 0, 0]
  const visit = (node: number): void => {
    const bytes = pageBytes(memory, node)
    const from = keyOffset(memory, node) + hidden
    const length = keyLength(memory, node) - hidden
    job.spend(1 + length / BYTES_PER_COST)
    if (database === null ? tags.isReceipt(node) : tags.of(node) !== database.tag) return
    if (keyspace.isExpired(node, engine.now) || !isMatch(pattern, bytes, from, length)) return
    found++
    out.bulk(bytes, from, length)
    long.flush()
  }
  if (database === null && !listing.isInNewTransaction) yield* job.waitWhile(() => isHeldAhead(listing, bucket))
  yield* job.repeat(null, () => {
    const next = database === null ? keyspace.nextBucket(bucket) : bucket
    if (next < 0) return false
    if (next !== bucket) cursor = 0
    bucket = next
    const table = keyspace.table(bucket)
    const isListed = database !== null || roles.isServing(bucket)
    job.spend(isListed ? 1 : SLOT_COST)
    if (!isListed) cursor = 0
    else if (cursor !== 0 || keyspace.bucketCount(bucket) > WHOLE_BUCKET_MAX) cursor = dict.scan(table, cursor, visit)
    else {
      const slots = dict.slots(table)
      for (let slot = 0; slot < slots; slot++) dict.visit(table, slot, visit)
      job.spend(slots * SLOT_COST)
    }
    return cursor !== 0 || (database === null && ++bucket < BUCKET_COUNT)
  })
  return (head) => head.array(found)
}

/** True if another client's hold has a bucket from this one on, even one that is empty for the moment. */
function isHeldAhead({engine: {parking, roles}, holder}: Listing, first: number): boolean {
  const isAhead = (bucket: number): boolean => bucket >= first && roles.isServing(bucket)
  return parking.holders.some((other) => other !== holder && other.buckets.values().some(isAhead))
}
