/**
 * Turns the cluster of one node into that of `kv start --nodes 3`: it gets replicas, and database 0 is spread. Each
 * step looks at the cluster first, so the next start finishes a growth that was interrupted.
 */
import {KvError} from '../../errors.ts'
import {ClusterLink} from '../../tools/cluster/cluster-link.ts'
import {abortSpread, spread} from '../../tools/database/spread.ts'
import {counted} from '../../tools/text/units.ts'
import {setReplicas} from '../cluster/replicas.ts'
import type {Address} from '../../base/address.ts'
import type {NodeLog} from '../../node/log.ts'

export interface Growth {
  readonly nodes: readonly Address[]
  readonly password: string | undefined
  readonly replicas: number
  readonly signal: AbortSignal
  readonly onProgress: (text: string) => void
}

/**
 * If a step is refused, the cluster works without it. The log then names the reason and the command for that step.
 * Errors: E_INTERRUPTED.
 */
export async function grow(growth: Growth, log: NodeLog): Promise<void> {
  using link = new ClusterLink(growth.nodes, {password: growth.password})
  const warn = (what: string, command: string) => (error: unknown) => {
    if (!(error instanceof KvError) || error.code === 'E_INTERRUPTED') throw error
    log.warn({}, `${what}: ${error.message} ${error.hint ?? ''} When that is fixed, run ${command}`)
  }
  await spreadFirst(link, growth).catch(warn('database 0 stays on one node', 'kv database spread 0'))
  await addReplicas(link, growth).catch(warn('the buckets have no replicas', `kv cluster replicas ${growth.replicas}`))
}

async function spreadFirst(link: ClusterLink, growth: Growth): Promise<void> {
  if ((await link.state()).spread?.phase === 'done') return
  const options = {
    ...{link, database: 0, isOffline: false, signal: growth.signal},
    confirm: async () => undefined,
    onProgress: (_step: string, done: number) => growth.onProgress(`Spreading database 0: ${counted(done, 'key')}...`),
  }
  await spread(options).catch(async (error: unknown) => {
    // An unfinished run would leave the database closed to writes.
    if (error instanceof KvError && error.code === 'E_PARTIAL') await abortSpread(options)
    throw error
  })
}

async function addReplicas(link: ClusterLink, {replicas: count, signal, onProgress}: Growth): Promise<void> {
  if ((await link.state()).replicas >= count) return
  await setReplicas({link, count, signal, timeoutMs: Infinity, onProgress: () => onProgress('Making replicas...')})
}
