/** The buckets of a request's keys. */
import {keyBucket} from '../../../base/crc16.ts'
import {isReceiptKey} from '../../../base/receipt-key.ts'
import {hasTags} from '../../storage/keyspace/counts/tag-counts.ts'
import {MANY_BUCKETS, NO_BUCKET} from '../session/session.ts'
import type {Request} from '../../../resp/request.ts'
import type {Command} from '../command/command.ts'

/** The bucket of the request's keys, NO_BUCKET or MANY_BUCKETS. */
export function bucketOfKeys(command: Command, request: Request): number {
  const first = command.firstKeyOf(request)
  if (first === 0 || first >= request.argc) return NO_BUCKET
  const {buf, off, len} = request
  const bucket = first === 1 && request.bucket >= 0 ? request.bucket : keyBucket(buf, off[first]!, len[first]!)
  if (command.lastKey === first && command.countAt === 0) return bucket
  const last = command.lastKeyOf(request)
  for (let i = command.nextKey(first, last); i <= last; i = command.nextKey(i, last)) {
    if (keyBucket(buf, off[i]!, len[i]!) !== bucket) return MANY_BUCKETS
  }
  return bucket
}

/** True if one of the request's keys, which are in this bucket, has the name of a receipt. */
export function namesReceipt(command: Command, request: Request, bucket: number): boolean {
  if (!hasTags(bucket)) return false
  const {buf, off, len} = request
  const last = Math.min(command.lastKeyOf(request), request.argc - 1)
  for (let i = command.firstKeyOf(request); i <= last; i = command.nextKey(i, last))
    if (isReceiptKey(buf, off[i], len[i])) return true
  return false
}

/** Combines two buckets: the same bucket, or MANY_BUCKETS if they differ. NO_BUCKET leaves the other value as it is. */
export function bothBuckets(one: number, other: number): number {
  return one === NO_BUCKET || one === other ? other : other === NO_BUCKET ? one : MANY_BUCKETS
}
