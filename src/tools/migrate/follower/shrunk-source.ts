/** A source that has crashed may return empty. kv then has the only copy, and the next snapshot would erase it. */
import {KvError} from '../../../errors.ts'
import {counted, formatCount} from '../../text/units.ts'
import type {Target} from '../target.ts'

/** A snapshot with less than this share of kv's keys needs the operator's consent. */
const LEAST_SHARE = 0.5
/** A few keys may just have been deleted, unless none is left. */
const FEW_KEYS = 100

/** `keys`: the snapshot's key count for these buckets. Errors: E_REFUSED, E_CONNECT. */
export async function refuseShrunk(target: Target, buckets: readonly number[], keys: number): Promise<void> {
  await target.client.refresh()
  const own = await target.countKeys(buckets).catch((error: Error) => {
    // The follower waits out a failover of kv.
    throw new KvError('E_CONNECT', error.message)
  })
  if (keys >= own * LEAST_SHARE || (keys > 0 && own - keys < FEW_KEYS)) return
  throw new KvError(
    'E_REFUSED',
    `The old server now has ${counted(keys, 'key')}, and kv's copy has ${formatCount(own)}. It may have lost its data, so kv keeps the copy.`,
    'To go on with the copy, run `kv migrate cutover --use-copy`; `kv export FILE` saves it. If the old server is right, run `kv migrate start` again with --replace.',
  )
}
