/** One node's figures for each database's memory, requests and evictions, for INFO and the metrics. */
import type {Eviction} from '../../cluster/reclaim/eviction.ts'
import type {Databases} from '../database/databases.ts'

export interface DatabaseFigures {
  readonly db: number
  /** These three count the buckets that the node is master of. `queues` are lists and streams. */
  readonly keys: number
  readonly bytes: number
  readonly queues: number
  /** Since the node started. */
  readonly requests: number
  readonly evictions: number
  /** The whole database's limit, or 0. */
  readonly max_bytes: number
  readonly policy: string
  /** 1 if the policy is the database's own, and 0 if it is the node's. */
  readonly own_policy: number
}

/** Leaves out the databases that the node has not used, unless they have settings of their own. */
export function databaseFigures({databases, eviction}: {databases: Databases; eviction: Eviction}): DatabaseFigures[] {
  const {rules} = eviction
  return databases.indexes.flatMap((db) => {
    const {tag, requestCount: requests} = databases.of(db)
    const database = rules.databaseOf(tag)
    const [use, limit] = [rules.useOf(database), rules.limits.get(database)]
    const evictions = rules.evictions.get(database) ?? 0
    if (use.keys + requests + evictions === 0 && limit === undefined) return []
    const policy = {policy: rules.policyOf(database), own_policy: Number(Boolean(limit?.policy))}
    return {db, ...use, requests, evictions, max_bytes: limit?.maxBytes ?? 0, ...policy}
  })
}
