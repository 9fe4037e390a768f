/** INFO keyspace and databases. The average time to live is an estimate, from a few keys all over the keyspace. */
import {BUCKET_COUNT} from '../../../constants.ts'
import {FLAG_EXPIRES, expireAt, nodeFlags} from '../../storage/keyspace/node.ts'
import {SAMPLED_SLOTS} from '../../execution/sizes/size-reports.ts'
import {servedExpiringKeys, servedKeys} from '../../execution/sizes/served-keys.ts'
import {databaseFigures} from '../../execution/sizes/database-figures.ts'
import type {Context} from '../../execution/context.ts'
import type {Field} from '../../execution/stats/info-field.ts'

/** The number of buckets that are sampled. */
const SAMPLED_BUCKETS = 32

export function keyspace(c: Context): readonly Field[] {
  if (c.database !== null) return c.engine.databaseSizes.fields()
  const keyCount = servedKeys(c.engine)
  if (keyCount === 0) return []
  const expiring = servedExpiringKeys(c.engine)
  const averageMs = expiring === 0 ? 0 : averageTtl(c)
  return [['db0', `keys=${keyCount},expires=${expiring},avg_ttl=${averageMs}`]]
}

/** This node's share of each database that it has used, or that has settings of its own. */
export function databaseFields({engine}: Context): readonly Field[] {
  return databaseFigures(engine).map(({db, ...figures}) => [
    `kv_db${db}`,
    Object.entries(figures)
      .map((pair) => pair.join('='))
      .join(),
  ])
}

/**
 * The average time to live of the sampled keys that expire, in ms. 0 if the sample has none, as in Redis before it has
 * an estimate.
 */
function averageTtl({engine, keyspace: keys, now}: Context): number {
  let sum = 0
  let count = 0
  const look = (node: number): void => {
    if ((nodeFlags(keys.memory, node) & FLAG_EXPIRES) === 0) return
    sum += Math.max(0, expireAt(keys.memory, node) - now)
    count++
  }
  for (let i = 0; i < SAMPLED_BUCKETS; i++) {
    const from = (i * BUCKET_COUNT) / SAMPLED_BUCKETS
    const next = keys.nextBucket(from)
    const bucket = next < 0 ? keys.nextBucket(0) : next
    if (!engine.roles.isServing(bucket)) continue
    let cursor = 0
    for (let slot = 0; slot < SAMPLED_SLOTS; slot++) {
      cursor = keys.dict.scan(keys.table(bucket), cursor, look)
      if (cursor === 0) break
    }
  }
  return count === 0 ? 0 : Math.round(sum / count)
}
