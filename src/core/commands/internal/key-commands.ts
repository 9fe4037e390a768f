/**
 * CLUSTER KEYSTATS and CLUSTER HOTKEYS, which `kv keys` sends to every master. Internal. Their queries and replies are
 * JSON (base/monitoring/key-report.ts).
 */
import {parseBuckets} from '../../../base/bucket-ranges.ts'
import {isKeyQuery, SAMPLE_MS_MAX, type KeyQuery} from '../../../base/monitoring/key-report.ts'
import {requireAllKeys} from '../../execution/admission/guard.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {KeyNames, databasesIn, type DatabaseOfTag} from '../../storage/keyspace/key-names.ts'
import {KeyTally} from '../../storage/keyspace/key-tally.ts'
import {COUNTS_MAX, KeyCount} from '../../execution/stats/hot-keys.ts'
import type {Context} from '../../execution/context.ts'

const QUERY_BYTES_MAX = 4_096
/**
 * The cost of one key in the job's budget. A slice of background work thus ends after about 200 keys, and hardly delays
 * clients.
 */
const KEY_COST = 4

/** CLUSTER KEYSTATS ranges query. It fails with TRYAGAIN unless this node serves each bucket while it reads it. */
export function keystats(c: Context): void {
  const query = queryOf(c)
  if (query === null) return
  const buckets = parseBuckets(c.text(2))
  if (buckets === null) return c.fail('ERR buckets are ranges such as 0-99,200')
  const {roles, parking} = c.engine
  const tally = new KeyTally(c.keyspace, query, databasesOf(c))
  startSteps(c, {isReadOnly: true, pace: parking.pace}, function* ({out}) {
    for (const bucket of buckets) {
      for (const keys of tally.add(bucket)) {
        if (!roles.isServing(bucket)) break
        yield keys * KEY_COST
      }
      if (!roles.isServing(bucket)) return out.error(`TRYAGAIN this node does not serve bucket ${bucket}`)
      yield 1
    }
    out.bulkBuffer(Buffer.from(JSON.stringify(tally.report)))
  })
}

/** CLUSTER HOTKEYS ms query. It replies when the time is over. */
export function hotkeys(c: Context): void {
  const query = queryOf(c)
  if (query === null) return
  const ms = c.integer(2)
  if (!(ms > 0 && ms <= SAMPLE_MS_MAX)) return c.fail(`ERR a count lasts 1 to ${SAMPLE_MS_MAX} ms`)
  const {engine} = c
  const count = new KeyCount(new KeyNames(query, databasesOf(c)), query, ms, c.now, engine.chance() * 2 ** 32)
  if (!engine.stats.hotKeys.start(count))
    return c.fail(`ERR ${COUNTS_MAX} other clients are counting hot keys on this node`)
  c.answerWhen({
    look: () => {
      const {report} = count
      return report && ((out) => out.bulkBuffer(Buffer.from(JSON.stringify(report))))
    },
  })
}

/** Null: the error is written. */
function queryOf(c: Context): KeyQuery | null {
  if (!requireAllKeys(c)) return null
  const query = c.request.len[3]! > QUERY_BYTES_MAX ? null : parseJson(c.text(3))
  if (isKeyQuery(query)) return query
  c.fail('ERR the query is malformed or too long')
  return null
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return null
  }
}

function databasesOf({engine}: Context): DatabaseOfTag {
  return databasesIn(engine.tagUsage.owners)
}
