/** Commands about the whole database. They hold every bucket, so all its other clients wait, as they do in Redis. */
import {bucketsWhere} from '../../../base/bucket-ranges.ts'
import {SPREAD_TAG} from '../../../base/spread.ts'
import {INDEX_READS} from '../../../protocol/spread-rules.ts'
import {arrayElements, isErrorReply} from '../../../resp/reply-elements.ts'
import {indexDropper} from '../../execution/cluster-wide/index-catalog.ts'
import {ERR_SYNTAX} from '../../execution/context.ts'
import {cursorBucket, spreadCursor} from '../../execution/database/spread-cursor.ts'
import {
  OK_REPLY,
  arrayOf,
  bulkOf,
  callOf,
  errorReply,
  holdAll,
  integerOf,
  isWord,
  wordsOf,
  type Call,
  type Plan,
  type Planner,
} from './plan.ts'
import {search} from './search-plan.ts'
import {requireWritten} from './copies.ts'
import {addCount, emptyCensus, type Census} from '../../execution/sizes/census.ts'
import {newFlush, reportDatabase, type Flush} from '../../execution/cluster-wide/flush-events.ts'
import {hasCommonLog} from '../../execution/undo/logs-of.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import {NO_NODE} from '../../cluster/map/layout.ts'
import {TryAgain} from '../../execution/script-runner/crossing-script.ts'
import type {QueuedCommand} from '../../execution/session/session.ts'

const SCAN_COUNT = '4096'
const RANDOM_COUNT = '100'

export const WHOLE_PLANS: Readonly<Record<string, (p: Planner, queued: QueuedCommand) => Plan>> = {
  *dbsize(p) {
    return Buffer.from(`:${(yield* census(p, false)).keys}\r\n`)
  },
  *keys(p, {request}) {
    return arrayOf(yield* allKeys(p, ['MATCH', wordsOf(request)[1]!]))
  },
  scan,
  randomkey,
  flushdb: flush,
  flushall: flush,
  *dbflush(p, {request}) {
    const [, flushId, by] = wordsOf(request).map(String) as [string, string, string]
    ;(yield* clearBuckets(p, {by, ...(flushId !== '' && {flushId})}, false))()
    return OK_REPLY
  },
  ...Object.fromEntries(INDEX_READS.map((name) => [name, search])),
}

function* census({engine}: Planner, listsFilled: boolean): Plan<Census> {
  const words = ['DBCOUNT', `0-${BUCKET_COUNT - 1}`, `${Number(listsFilled)}`]
  const calls = (yield* holdAll()).map((bucket) => callOf(bucket, words))
  const replies = yield {calls}
  requireWritten(replies)
  const sum = emptyCensus()
  for (const reply of replies) addCount(engine, sum, reply)
  return sum
}

/** One master's step of a scan. */
function scanCall(cursor: Buffer, options: readonly (string | Buffer)[]): Call {
  return callOf(bucketOf(cursor), ['DBSCAN', cursor, ...options])
}

function bucketOf(cursor: Buffer): number {
  return cursorBucket(Number(cursor.toString('latin1', 0, 32)) || 0)
}

/** The next cursor, the keys in RESP, and what is left of COUNT. */
function pageOf(reply: Buffer): [Buffer, Buffer[], number] {
  const [next, keys, left] = arrayElements(reply)
  return [bulkOf(next!)!, arrayElements(keys!), integerOf(left!)]
}

function startOf(bucket: number): Buffer {
  return Buffer.from(`${spreadCursor(bucket, 0, 0)}`)
}

/** The names in RESP. A scan stops where the next bucket has another master, so one begins at each such place. */
function* allKeys({engine}: Planner, options: readonly (string | Buffer)[]): Plan<Buffer[]> {
  yield* holdAll()
  const master = engine.cluster?.map.master
  const starts = bucketsWhere((bucket) => bucket === 0 || master?.[bucket] !== master?.[bucket - 1])
  const found: Buffer[][] = []
  let scans = starts.flatMap((bucket, i) =>
    master?.[bucket] === NO_NODE ? [] : {cursor: startOf(bucket), end: starts[i + 1] ?? BUCKET_COUNT},
  )
  while (scans.length > 0) {
    const replies = yield {calls: scans.map(({cursor}) => scanCall(cursor, [...options, 'COUNT', SCAN_COUNT]))}
    requireWritten(replies)
    scans = scans.flatMap(({end}, i) => {
      const [cursor, keys] = pageOf(replies[i]!)
      const reached = isWord(cursor, '0') ? BUCKET_COUNT : bucketOf(cursor)
      // This node's map was behind, so two scans have overlapped.
      if (reached > end) throw new TryAgain(false)
      found.push(keys)
      return reached < end ? {cursor, end} : []
    })
  }
  return found.flat()
}

function* randomkey(p: Planner): Plan {
  const anyOf = <Item>(items: readonly Item[]): Item | undefined => items[Math.floor(p.engine.chance() * items.length)]
  const bucket = anyOf((yield* census(p, true)).filled)
  const replies = bucket === undefined ? [] : yield {calls: [scanCall(startOf(bucket), ['COUNT', RANDOM_COUNT])]}
  requireWritten(replies)
  const near = replies.flatMap((reply) => pageOf(reply)[1])
  // The keys of that bucket may all have expired.
  const keys = bucket === undefined || near.length > 0 ? near : yield* allKeys(p, [])
  return anyOf(keys) ?? Buffer.from(p.proto === 3 ? '_\r\n' : '$-1\r\n')
}

function* scan(_: Planner, {request}: QueuedCommand): Plan {
  const [, first, ...options] = wordsOf(request)
  const found: Buffer[][] = []
  yield* holdAll()
  for (let call = scanCall(first!, options); ;) {
    const [reply] = yield {calls: [call]}
    if (isErrorReply(reply!)) return reply!
    const [cursor, keys, left] = pageOf(reply!)
    found.push(keys)
    if (isWord(cursor, '0') || left === 0)
      return Buffer.concat([Buffer.from(`*2\r\n$${cursor.length}\r\n${cursor.toString()}\r\n`), arrayOf(found.flat())])
    call = scanCall(cursor, [...options, 'COUNT', `${left}`])
  }
}

/** FLUSHDB and FLUSHALL among other commands. */
function* flush(p: Planner, {command, request}: QueuedCommand): Plan {
  const [, mode, more] = wordsOf(request)
  if (more || (mode && !isWord(mode, 'ASYNC') && !isWord(mode, 'SYNC'))) return errorReply(ERR_SYNTAX)
  const isAll = command.fullName === 'flushall'
  const report = yield* clearBuckets(p, newFlush(p.context), isAll)
  p.afterCommit.push(
    report,
    indexDropper(p.context, ({keys: {owner}}) => isAll || owner === SPREAD_TAG),
  )
  return OK_REPLY
}

/** Returns the function that reports the flush as an event. */
function* clearBuckets(p: Planner, flush: Flush, isAll: boolean): Plan<() => void> {
  const {engine} = p
  const {databases} = engine
  const {filled, logs} = yield* census(p, true)
  const ordinary = isAll ? databases.indexes.map((index) => databases.of(index).bucket).filter((one) => one >= 0) : []
  const how = isAll ? 'ALL' : p.isAlone ? 'LAST' : 'SPREAD'
  const calls = Array.from(new Set([...filled, ...ordinary]), (bucket) =>
    callOf(bucket, ['DBCLEAR', `${bucket}`, how, flush.flushId ?? '']),
  )
  const replies = yield {calls, isLast: true}
  requireWritten(replies)
  const counts = replies.map(integerOf).filter((count) => count > 0)
  const keys = counts.reduce((sum, count) => sum + count, 0)
  const facts = {...flush, bucketCount: counts.length, isLogged: hasCommonLog(logs)}
  return () => keys > 0 && reportDatabase(engine, isAll ? null : databases.indexOf(SPREAD_TAG), keys, facts)
}
