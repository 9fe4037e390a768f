/**
 * Gathers the parts of a search from the masters, this node too. Each is asked for specific buckets, and reports those
 * that it skipped. They are requested again, so a bucket that moves meanwhile is searched exactly once.
 *
 *   DBSEARCH index-id buckets command argument ...   ->   [[total, buckets left], row ...]
 *
 * A search that scores first needs rounds for its statistics (search/match/ranking.ts). In those, STATISTICS comes
 * before the command, and in the last round RANKED. Both are followed by the results of the rounds so far.
 */
import {formatBuckets, parseBuckets} from '../../../base/bucket-ranges.ts'
import {DATABASE_PATIENCE_MS} from '../../../constants.ts'
import {ERR_NO_MASTER} from '../../../protocol/kvbatch.ts'
import {isErrorReply} from '../../../resp/reply-elements.ts'
import {SearchError} from '../../../search/arguments.ts'
import {readRows, writeRows, writeValue, type Part, type Task} from '../../../search/tasks/task.ts'
import {QuerySpoiled} from '../../storage/search/frozen-keys.ts'
import {searchErrorText} from './index-access.ts'
import {withTimeout, type Reading} from './read-here.ts'
import {Finder} from '../../../search/match/finder.ts'
import {withDefaults} from './tasks.ts'
import {isAtLevel10} from '../shared/level.ts'
import type {Meter, Work} from '../../../json/meter.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Row} from '../../../search/aggregate/stages.ts'
import type {IndexView} from '../../../search/index/index-view.ts'
import type {Ranking} from '../../../search/match/ranking.ts'
import type {Steps} from '../../execution/running/generator-job.ts'
import type {HeldQuery} from '../../execution/search/held-query.ts'
import type {Share} from '../../execution/search/shares.ts'

const RETRY_MS = 10
const STATISTICS = 'statistics'
const RANKED = 'ranked'

/** `words`: as tasks.ts takes them. Throws a SearchError or QuerySpoiled. */
export function* searchMasters(reading: Reading, words: readonly string[]): Steps<Part[]> {
  const own = withDefaults(words, reading.engine.search.defaults)
  const ranking = sharedRanking(reading)
  for (;;) {
    const parts = yield* askMasters(reading, wordsOfRound(ranking, own))
    if (!takesRound(ranking, parts)) return parts
  }
}

/** Null if each master ranks by itself. The master of an ordinary database has its whole index. */
function sharedRanking({engine, upkeep, task}: Omit<Reading, 'job' | 'mayWait'>): Ranking | null {
  return upkeep.keys.onlyBucket < 0 && isAtLevel10(engine) ? (task.ranking ?? null) : null
}

function wordsOfRound(ranking: Ranking | null, words: readonly string[]): readonly string[] {
  return ranking ? [ranking.isKnown ? RANKED : STATISTICS, JSON.stringify(ranking.rounds), ...words] : words
}

/** False if the parts are those of the last round. */
function takesRound(ranking: Ranking | null, parts: readonly Part[]): boolean {
  if (ranking === null || ranking.isKnown) return false
  ranking.take(parts.map(({rows}) => rows))
  return true
}

/** The task for the words of a DBSEARCH. `taskOf` gives that of a client's command. */
export function taskOfMaster(words: readonly string[], taskOf: (words: readonly string[]) => Task): Task {
  if (words[0] !== STATISTICS && words[0] !== RANKED) return taskOf(words)
  const task = taskOf(words.slice(2))
  for (const rows of JSON.parse(words[1]!) as Row[][]) task.ranking!.take([rows])
  if (words[0] === RANKED) return task
  return {
    timeoutMs: task.timeoutMs,
    collect: (view) => statisticsPart(view, task.ranking!),
    answer: task.answer.bind(task),
  }
}

function* statisticsPart(view: IndexView, ranking: Ranking): Work<Part> {
  return {total: 0, rows: yield* Finder.statistics(view, ranking)}
}

function* askMasters(reading: Reading, words: readonly string[]): Steps<Part[]> {
  const {engine, upkeep, job} = reading
  const {forwarding} = engine.databases
  if (forwarding === null || !reading.mayWait) throw new SearchError(ERR_NO_MASTER)
  const parts: Part[] = []
  for (let ranges = engine.search.shares.rangesOf(upkeep), since; ;) {
    const left = yield* askRound(reading, ranges, words, parts)
    if (left.length === 0 || (engine.search.asksOnce && parts.length > 0)) return parts
    ranges = formatBuckets(left.sort((a, b) => a - b))
    const now = forwarding.loop.now()
    since ??= now
    if (engine.cluster?.stalls.hasWaitedTooLong(since, now) ?? now - since > DATABASE_PATIENCE_MS)
      throw new SearchError(`CLUSTERDOWN Bucket ${left[0]!} has no master that can search it: see kv cluster check`)
    let isResting = true
    forwarding.loop.after(RETRY_MS, () => {
      isResting = false
      engine.host.requestWork()
    })
    yield* job.waitWhile(() => isResting)
    if (upkeep.isDropped) throw new QuerySpoiled()
  }
}

/** Adds to the parts, and returns the buckets that are left. */
function* askRound(
  {engine, upkeep, job, meter}: Reading,
  ranges: string,
  words: readonly string[],
  parts: Part[],
): Steps<number[]> {
  const shares = engine.search.shares.byMaster(ranges, engine.cluster?.map)
  const replies = new Map<Share, Buffer | null>()
  const cancels = shares.map((share) =>
    engine.databases.forwarding!.askMaster(share.first, ['DBSEARCH', upkeep.id, share.ranges, ...words], (reply) => {
      if (replies.set(share, reply).size === shares.length) engine.host.requestWork()
    }),
  )
  try {
    yield* job.waitWhile(() => replies.size < shares.length)
  } finally {
    shares.forEach((share, i) => replies.has(share) || cancels[i]!())
  }
  let left: number[] = []
  for (const share of shares) {
    const reply = replies.get(share)
    const part = reply ? yield* readPart(reply, meter) : null
    if (part !== null && part.left !== share.ranges) parts.push(part)
    left = left.concat(parseBuckets(part?.left ?? share.ranges)!)
  }
  return left
}

/** Like `searchMasters`, for a transaction that holds every bucket. */
export function heldQuery(reading: Omit<Reading, 'job' | 'mayWait'>, words: readonly string[]): HeldQuery {
  const {engine, upkeep, task, meter} = reading
  const {shares} = engine.search
  const own = withDefaults(words, reading.engine.search.defaults)
  const ranking = sharedRanking(reading)
  const round = (asked = wordsOfRound(ranking, own)): HeldQuery => ({
    requests: shares.byMaster(shares.rangesOf(upkeep), engine.cluster?.map).map(({first, ranges}) => ({
      bucket: first,
      words: ['DBSEARCH', upkeep.id, ranges, ...asked].map((word) => Buffer.from(word, 'latin1')),
    })),
    *answer(replies, out) {
      const parts: Part[] = []
      try {
        for (const reply of replies) {
          const part = yield* readPart(reply, meter)
          if (part?.left !== '') return 'too early'
          parts.push(part)
        }
        if (takesRound(ranking, parts)) return round()
        yield* withTimeout(reading, task.answer(parts, out))
      } catch (error) {
        out.clear()
        out.error(searchErrorText(error))
      }
      return null
    },
  })
  return round()
}

/** A master's reply to DBSEARCH. */
export function writePart(out: ReplyWriter, {total, rows}: Part, left: readonly number[], meter: Meter): Work {
  out.array(1 + rows.length)
  writeValue(out, [total, formatBuckets(left)], true)
  return writeRows(rows, meter, (row) => writeValue(out, row, true))
}

/** Reads a reply to DBSEARCH. `left` is the ranges of the skipped buckets. Null if the node is no master of any. */
function* readPart(reply: Buffer, meter: Meter): Work<(Part & {readonly left: string}) | null> {
  const error = isErrorReply(reply) ? reply.toString('latin1', 1, reply.length - 2) : null
  if (error?.startsWith('CLUSTERDOWN')) return null
  if (error !== null) throw new SearchError(error)
  const rows = yield* readRows(reply, meter)
  const [total, left] = rows[0] as [number, string]
  return {total, left, rows: rows.slice(1)}
}
