/**
 * Counts the keys of the spread database. Each master is asked to count a list of buckets, and reports which of them it
 * serves. The remaining buckets are requested again, so a bucket that moves meanwhile is counted exactly once.
 */
import {bucketsWhere, formatBuckets, parseBuckets} from '../../../base/bucket-ranges.ts'
import {SPREAD_TAG} from '../../../base/spread.ts'
import {DATABASE_PATIENCE_MS} from '../../../constants.ts'
import {ERR_NO_MASTER} from '../../../protocol/kvbatch.ts'
import {DatabaseKeys} from '../../storage/keyspace/database-keys.ts'
import {logsOf} from '../undo/logs-of.ts'
import {isErrorReply} from '../../../resp/reply-elements.ts'
import type {Databases} from '../database/databases.ts'
import type {ClusterPort, DataPort} from '../ports.ts'

const RETRY_MS = 10

export type CensusEngine = DataPort & ClusterPort & {readonly databases: Databases}

export interface Census {
  keys: number
  expiring: number
  /** The buckets that have keys. Empty unless the caller asked for them. */
  filled: number[]
  /** For each answer of a master, the data logs that have its filled buckets. */
  logs: (readonly number[])[]
}

/** A master's answer, which travels as JSON. Sets of buckets are formatted as ranges. */
interface Count {
  readonly served: string
  readonly keys: number
  readonly expiring: number
  readonly filled: string
  /** Absent unless `filled` was asked for, and from a node of version 0.9. */
  readonly logs?: readonly number[]
}

export function spreadKeysOf({keyspace, databases}: CensusEngine): DatabaseKeys {
  return new DatabaseKeys(keyspace, databases.spread, SPREAD_TAG)
}

/**
 * Counts the given buckets that this node serves. A bucket in a hold is left for a later round, because its changes may
 * be undone.
 */
export function countHere(engine: CensusEngine, buckets: readonly number[], listsFilled: boolean): Count {
  const {keyspace, roles, parking} = engine
  const served = buckets.filter((bucket) => roles.isServing(bucket) && !parking.isHeldByOther(bucket))
  const spreadKeys = spreadKeysOf(engine)
  const sum: Omit<Census, 'logs'> = {keys: 0, expiring: 0, filled: []}
  for (const bucket of served) {
    if (keyspace.bucketCount(bucket) === 0) continue
    const {keys, expiring} = spreadKeys.countIn(bucket)
    sum.keys += keys
    sum.expiring += expiring
    if (listsFilled && keys > 0) sum.filled.push(bucket)
  }
  return {
    ...sum,
    served: formatBuckets(served),
    filled: formatBuckets(sum.filled),
    ...(listsFilled && {logs: logsOf(engine, sum.filled)}),
  }
}

export function emptyCensus(): Census {
  return {keys: 0, expiring: 0, filled: [], logs: []}
}

/** Adds a master's reply to the census. Returns the buckets that it has counted, as ranges. */
export function addCount(engine: ClusterPort, census: Census, reply: Buffer): string {
  const {served, keys, expiring, filled, logs} = JSON.parse(reply.toString('latin1', 1)) as Count
  census.logs.push(logs ?? logsOf(engine, []))
  census.keys += keys
  census.expiring += expiring
  census.filled.push(...parseBuckets(filled)!)
  return served
}

/**
 * Each master counts at its own moment. `done` is called later, with the census or an error text. `index` is the spread
 * database's index.
 */
export function takeCensus(
  engine: CensusEngine,
  index: number,
  listsFilled: boolean,
  done: (result: Census | string) => void,
): void {
  const forwarding = engine.databases.forwarding!
  const census = emptyCensus()
  const counted = new Set<number>()
  const until = forwarding.loop.now() + DATABASE_PATIENCE_MS
  const round = (left: readonly number[]): void => {
    const shares = [...Map.groupBy(left, (bucket) => engine.cluster?.map.master[bucket]).values()]
    let owed = shares.length
    let error: string | null = null
    const take = (reply: Buffer): void => {
      if (isErrorReply(reply)) error ??= reply.toString('latin1', 1, reply.length - 2)
      else for (const bucket of parseBuckets(addCount(engine, census, reply))!) counted.add(bucket)
      if (--owed > 0) return
      const rest = left.filter((bucket) => !counted.has(bucket))
      if (error !== null || rest.length === 0) done(error ?? census)
      else if (forwarding.loop.now() > until) done(ERR_NO_MASTER)
      else forwarding.loop.after(RETRY_MS, () => round(rest))
    }
    for (const buckets of shares)
      forwarding.ask(index, ['DBCOUNT', formatBuckets(buckets), String(Number(listsFilled))], take, buckets[0])
  }
  round(bucketsWhere(() => true))
}

/** A bucket of each master, by which a request reaches that master. */
export function bucketOfEachMaster({cluster}: ClusterPort): number[] {
  const master = cluster?.map.master
  return master ? [...new Map(Array.from(master, (index, bucket) => [index, bucket])).values()] : [0]
}
