/** Buckets that are moved by hand, as `kv buckets move` does it. */
import {moveBuckets} from '../../../../cli/buckets/move.ts'
import {BUCKET_COUNT} from '../../../../constants.ts'
import {freeData} from '../cluster.ts'
import {drawSome, pick} from '../draws.ts'
import type {FaultPlan, Wait} from '../fault-book.ts'
import type {KvCluster, KvFaultTools} from './kv-cluster.ts'
import type {ProcessPlace} from '../place.ts'

const MOVE_BUCKETS_MAX = 32
const MOVE_TIMEOUT_MS = 60_000

/** Moves some buckets to a data node that has no fault. It draws from the hot buckets, if they are known. */
export async function planMove(tools: KvFaultTools): Promise<FaultPlan | null> {
  const {cluster, prng} = tools
  const to = pick(prng, freeData(cluster))
  if (!to) return null
  const hot = tools.hotBuckets()
  const all = hot.length > 0 ? hot : Array.from({length: BUCKET_COUNT}, (_, bucket) => bucket)
  // There are few databases, so a random move would often change nothing. Skip those that the target already masters.
  const masters = cluster.isStandalone ? (await cluster.facts())?.databaseMasters : undefined
  const away = all.filter((bucket) => masters?.get(bucket) !== to.name)
  if (away.length === 0) return null
  const buckets = drawSome(
    prng,
    away,
    1 + prng.below(masters ? Math.min(away.length, MOVE_BUCKETS_MAX) : MOVE_BUCKETS_MAX),
  ).sort((a, b) => a - b)
  return {
    places: [to.name],
    note: `${buckets.length} buckets to ${to.name}`,
    begin: () => undefined,
    finish: (wait) => move(cluster, buckets, to, wait),
  }
}

async function move(cluster: KvCluster, buckets: readonly number[], to: ProcessPlace, wait: Wait): Promise<void> {
  const over = new AbortController()
  const link = cluster.link()
  // A heal or the timeout stops further orders. Moves that were already ordered still complete.
  void wait(MOVE_TIMEOUT_MS).then(() => over.abort())
  try {
    const options = {link, buckets, toId: to.nodeId, timeoutMs: MOVE_TIMEOUT_MS, onProgress: () => undefined}
    await moveBuckets({...options, signal: AbortSignal.any([over.signal, cluster.signal])})
  } catch (error) {
    // A full node refuses the move, as it should.
    if (!over.signal.aborted && !String(error).includes('has no room')) throw error
  } finally {
    link.close()
  }
}
