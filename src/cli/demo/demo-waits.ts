/** The demo's waits until its cluster is ready. */
import {setTimeout as sleep} from 'node:timers/promises'
import {formatAddress, type Address} from '../../base/address.ts'
import {Connection} from '../../client/connection/connection.ts'
import {replyText} from '../../client/protocol/reply.ts'
import {Router} from '../../client/routing/router.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {parseState} from '../../tools/cluster/cluster-state.ts'

/** How long the nodes may take to serve all buckets, and the data log to follow them. */
const SHARE_MS = 10_000
const STANDSTILL_MS = 60_000
const POLL_MS = 25

/** Waits until every bucket has a running master. */
export async function served(address: Address): Promise<void> {
  const connection = await Connection.connect(address)
  const until = performance.now() + SHARE_MS
  try {
    for (;;) {
      const state = parseState(replyText(await connection.send(['CLUSTER', 'STATE'])) ?? '', address)
      const isWhole = state.revision > 0 && state.lost === '' && state.down === ''
      if ((isWhole && state.hasLease) || performance.now() > until) return
      await sleep(POLL_MS)
    }
  } finally {
    connection.close()
  }
}

/**
 * Returns each address's bucket count once the counts are even. Errors: E_TIMEOUT if the cluster map stops changing.
 */
export async function sharedOut(
  address: Address,
  nodes: number,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, number>> {
  const client = await Router.connect([address])
  let until = Infinity
  let revisionBefore = 0
  try {
    for (;;) {
      const counts = countBuckets(client)
      const all = [...counts.values()]
      const most = Math.max(...all)
      // Replicas are copied first, and no master moves meanwhile.
      const {reply} = await client.sendTo(address, ['CLUSTER', 'STATE'])
      const {revision} = parseState(replyText(reply) ?? '', address)
      if (revision > revisionBefore) until = performance.now() + STANDSTILL_MS
      revisionBefore = revision
      const isDone = counts.size === nodes && most - Math.min(...all) <= 1
      if (isDone || signal.aborted) return counts
      if (performance.now() > until)
        throw new KvError(
          'E_TIMEOUT',
          'The nodes have not shared out their buckets.',
          'The machine may be too busy. Try fewer --nodes.',
        )
      await sleep(POLL_MS)
      await client.refresh()
    }
  } finally {
    await client.close()
  }
}

/** Waits until the data log follows all buckets of this node, so that `kv log tail` shows the user's first writes. */
export async function followed({host, port}: Address, logId: string): Promise<void> {
  const address = {host, port}
  const connection = await Connection.connect(address)
  const until = performance.now() + SHARE_MS
  try {
    for (;;) {
      const {logLags} = parseState(replyText(await connection.send(['CLUSTER', 'STATE'])) ?? '', address)
      if (logLags?.find(({id}) => id === logId)?.buckets === 0 || performance.now() > until) return
      await sleep(POLL_MS)
    }
  } finally {
    connection.close()
  }
}

function countBuckets(client: Router): Map<string, number> {
  const counts = new Map<string, number>()
  for (let bucket = 0; bucket < BUCKET_COUNT; bucket++) {
    const owner = client.map.ownerOf(bucket)
    if (owner) counts.set(formatAddress(owner), (counts.get(formatAddress(owner)) ?? 0) + 1)
  }
  return counts
}
