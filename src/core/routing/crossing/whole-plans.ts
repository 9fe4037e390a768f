/** Commands about the whole database, inside a transaction or script. They hold every bucket, which is slow. */
import {bucketsWhere, formatBuckets} from '../../../base/bucket-ranges.ts'
import {SPREAD_TAG} from '../../../base/spread.ts'
import {INDEX_READS} from '../../../protocol/spread-rules.ts'
import {arrayElements, isErrorReply} from '../../../resp/reply-elements.ts'
import {indexDropper} from '../../execution/cluster-wide/index-catalog.ts'
import {ERR_SYNTAX} from '../../execution/context.ts'
import {cursorBucket} from '../../execution/database/spread-cursor.ts'
import {
  OK_REPLY,
  arrayOf,
  bulkOf,
  callOf,
  errorReply,
  holdAll,
  integerOf,
  isWord,
  onKey,
  wordsOf,
  type Plan,
  type Planner,
} from './plan.ts'
import {search} from './search-plan.ts'
import type {QueuedCommand} from '../../execution/session/session.ts'

const SCAN_COUNT = '4096'
const DELETED_PER_ROUND = 50_000

export const WHOLE_PLANS: Readonly<Record<string, (p: Planner, queued: QueuedCommand) => Plan>> = {
  dbsize,
  *keys(_, {request}) {
    return arrayOf(yield* allKeys(['MATCH', wordsOf(request)[1]!]))
  },
  scan,
  *randomkey({engine, proto}) {
    const keys = yield* allKeys([])
    return keys[Math.floor(engine.chance() * keys.length)] ?? Buffer.from(proto === 3 ? '_\r\n' : '$-1\r\n')
  },
  flushdb,
  ...Object.fromEntries(INDEX_READS.map((name) => [name, search])),
}

function* dbsize({engine}: Planner): Plan {
  yield* holdAll()
  const byMaster = Map.groupBy(
    bucketsWhere(() => true),
    (bucket) => engine.cluster?.map.master[bucket],
  )
  const calls = Array.from(byMaster.values(), (buckets) =>
    callOf(buckets[0]!, ['DBCOUNT', formatBuckets(buckets), '0']),
  )
  const counts = (yield {calls}).map((reply) => JSON.parse(reply.toString('latin1', 1)) as {keys: number})
  return Buffer.from(`:${counts.reduce((sum, {keys}) => sum + keys, 0)}\r\n`)
}

/** One master's step of a scan. Returns its error, or the next cursor, the keys in RESP, and what is left of COUNT. */
function* scanOnce(cursor: Buffer, options: readonly (string | Buffer)[]): Plan<Buffer | [Buffer, Buffer[], number]> {
  const bucket = cursorBucket(Number(cursor.toString('latin1', 0, 32)) || 0)
  const [reply] = yield {calls: [callOf(bucket, ['DBSCAN', cursor, ...options])]}
  if (isErrorReply(reply!)) return reply!
  const [next, keys, left] = arrayElements(reply!)
  return [bulkOf(next!)!, arrayElements(keys!), integerOf(left!)]
}

/** The names in RESP. */
function* allKeys(options: readonly (string | Buffer)[]): Plan<Buffer[]> {
  const found: Buffer[][] = []
  let cursor: Buffer = Buffer.from('0')
  yield* holdAll()
  do {
    const [next, keys] = (yield* scanOnce(cursor, [...options, 'COUNT', SCAN_COUNT])) as [Buffer, Buffer[], number]
    found.push(keys)
    cursor = next
  } while (!isWord(cursor, '0'))
  return found.flat()
}

function* scan(_: Planner, {request}: QueuedCommand): Plan {
  const [, first, ...options] = wordsOf(request)
  const found: Buffer[][] = []
  yield* holdAll()
  for (let step = yield* scanOnce(first!, options); ;) {
    if (Buffer.isBuffer(step)) return step
    const [cursor, keys, left] = step
    found.push(keys)
    if (isWord(cursor, '0') || left === 0)
      return Buffer.concat([Buffer.from(`*2\r\n$${cursor.length}\r\n${cursor.toString()}\r\n`), arrayOf(found.flat())])
    step = yield* scanOnce(cursor, [...options, 'COUNT', `${left}`])
  }
}

function* flushdb({context, afterCommit}: Planner, {request}: QueuedCommand): Plan {
  const [, mode, more] = wordsOf(request)
  if (more || (mode && !isWord(mode, 'ASYNC') && !isWord(mode, 'SYNC'))) return errorReply(ERR_SYNTAX)
  const keys = yield* allKeys([])
  afterCommit?.push(indexDropper(context, ({keys: {owner}}) => owner === SPREAD_TAG))
  for (let i = 0; i < keys.length; i += DELETED_PER_ROUND)
    yield {calls: keys.slice(i, i + DELETED_PER_ROUND).map((key) => ({...onKey('DEL', bulkOf(key)!), isQuiet: true}))}
  return OK_REPLY
}
