/** Requests to a cluster port whose sender needs binary values and the texts of errors, which `SimClient` drops. */
import {NETWORK_MS, TIMEOUT_MS, encode} from '../sim-client.ts'
import type {Prng} from '../../../base/prng.ts'
import type {Request} from '../../workload/types.ts'
import type {SimCluster} from '../sim-cluster.ts'
import type {SimNode} from '../sim-node.ts'

/** The nodes that believe they are the bucket's master. A deposed one may be among them. */
export function mastersOf(sim: SimCluster, bucket: number): SimNode[] {
  return sim.running().filter(({isOpen, cluster}) => isOpen && cluster.map.master[bucket] === cluster.selfIndex)
}

export function anyOf<T>(random: Prng, items: readonly T[]): T | undefined {
  return items[random.below(Math.max(1, items.length))]
}

/** Calls `then` once, with all replies in RESP, or with null if the outcome is unknown. */
export function sendTo(
  {schedule}: SimCluster,
  node: SimNode,
  requests: readonly Request[],
  then: (replies: string | null) => void,
): void {
  let isOver = false
  const finish = (replies: Buffer | null): void => {
    if (!isOver) then(replies?.toString('latin1') ?? null)
    isOver = true
  }
  const bytes = requests.map(encode)
  schedule.after(TIMEOUT_MS, () => finish(null))
  schedule.after(NETWORK_MS, () => node.request(bytes, (replies) => schedule.after(NETWORK_MS, () => finish(replies))))
}
