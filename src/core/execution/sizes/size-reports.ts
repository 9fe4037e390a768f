/** What one node reports about the sizes of the databases (database-sizes.ts). */
import {bucketsWhere} from '../../../base/bucket-ranges.ts'
import {isLive} from '../../../base/spread.ts'
import {spreadKeysOf} from './census.ts'
import {servedExpiringKeys, servedKeys} from './served-keys.ts'
import {isHiddenTag, type KeyCount} from '../../storage/keyspace/database-keys.ts'
import {checksumOf} from '../../storage/keyspace/counts/served-counts.ts'
import {FLAG_EXPIRES, expireAt, nodeFlags} from '../../storage/keyspace/node.ts'
import type {Procedure} from '../../cluster/peer/calls.ts'
import type {Database, Databases} from '../database/databases.ts'
import type {DataPort, ClusterPort} from '../ports.ts'

export type SizesEngine = DataPort & ClusterPort & {readonly databases: Databases}

export const SAMPLED_SLOTS = 8
/** One master's share of all databases. `keys` and `expiring` count its keys in the spread database. */
export interface Report extends KeyCount {
  /** The tag and INFO line of each ordinary database that the master serves. */
  readonly sizes: readonly (readonly [number, string])[]
  /** A checksum of the set of buckets that the master serves. */
  readonly checksum: number
}

export const REPORT_SIZES: Procedure<{readonly engine: SizesEngine}, null, Report> = {
  name: 'database-sizes',
  run: ({engine}, _, answer) => answer(reportSizes(engine)),
}

export function reportSizes(engine: SizesEngine): Report {
  const {databases, roles, keyspace} = engine
  const sizes: [number, string][] = []
  for (let index = 0; index < databases.count; index++) {
    const database = databases.of(index)
    if (!database.isSpread && roles.isServing(database.bucket))
      sizes.push([database.tag, databaseSize(engine, database)])
  }
  let [keys, expiring] = [servedKeys(engine), servedExpiringKeys(engine)]
  for (let tag = 0; tag < (databases.spread?.databases ?? 0); tag++) {
    if (!isHiddenTag(databases.spread, tag) || !roles.isServing(databases.withTag(tag).bucket)) continue
    keys -= keyspace.tags.keys[tag]!
    expiring -= keyspace.tags.expiring[tag]!
  }
  return {sizes, keys, expiring, checksum: keyspace.served.checksum}
}

export const REPORT_REPLICAS: Procedure<{readonly engine: SizesEngine}, readonly number[], Report> = {
  name: 'replica-sizes',
  run: ({engine}, masters, answer) => answer(reportReplicas(engine, masters)),
}

/** Reports in place of these masters, by index, for the buckets of which this node is their first other replica. */
export function reportReplicas(engine: SizesEngine, masters: readonly number[]): Report {
  const {map, selfIndex} = engine.cluster!
  const {databases} = engine
  const standsIn = (bucket: number): boolean =>
    masters.includes(map.master[bucket]!) && map.copies(bucket).find((index) => !masters.includes(index)) === selfIndex
  const ordinary = databases.indexes.map((index) => databases.of(index)).filter(({isSpread}) => !isSpread)
  const sizes = ordinary
    .filter(({bucket}) => standsIn(bucket))
    .map((one) => [one.tag, databaseSize(engine, one)] as const)
  const report = {sizes, keys: 0, expiring: 0, checksum: 0}
  const spreadKeys = spreadKeysOf(engine)
  for (const bucket of isLive(databases.spread) ? bucketsWhere(standsIn) : []) {
    const {keys, expiring} = spreadKeys.countIn(bucket)
    report.keys += keys
    report.expiring += expiring
    report.checksum += checksumOf(bucket)
  }
  return report
}

/** The INFO line of the spread database, which has no estimate of the time to live. */
export function spreadSize({keys, expiring}: KeyCount): string {
  return keys === 0 ? '' : `keys=${keys},expires=${expiring},avg_ttl=0`
}

/** The database's INFO line, without its name. Empty if the database has no keys. */
function databaseSize({keyspace: keys, now}: DataPort, {tag, bucket}: Database): string {
  const {tags, dict, memory} = keys
  if (tags.keys[tag] === 0) return ''
  const ttls: number[] = []
  const look = (node: number): void => {
    if ((nodeFlags(memory, node) & FLAG_EXPIRES) !== 0 && tags.of(node) === tag)
      ttls.push(Math.max(0, expireAt(memory, node) - now))
  }
  const table = keys.table(bucket)
  const slots = tags.expiring[tag] === 0 ? 0 : Math.min(dict.slots(table), SAMPLED_SLOTS)
  for (let slot = 0; slot < slots; slot++) dict.visit(table, slot, look)
  const averageMs = Math.round(ttls.reduce((sum, ms) => sum + ms / ttls.length, 0))
  return `keys=${tags.keys[tag]},expires=${tags.expiring[tag]},avg_ttl=${averageMs}`
}
