/** Commands that take from the first key that has data, or read several streams. All of them may block. */
import {arrayElements, isErrorReply} from '../../../resp/reply-elements.ts'
import {requestOfList} from '../../../resp/request.ts'
import {IS_BLOCKING} from '../../execution/command/command.ts'
import {TYPE_LIST, TYPE_SORTED_SET, TYPE_STREAM} from '../../storage/keyspace/node.ts'
import {readsFromNow} from '../read-from-now.ts'
import {
  ONE,
  bucketOfKey,
  bulkOf,
  callOf,
  isNull,
  isWord,
  keyPlacesOf,
  onKey,
  withoutKeys,
  wordsOf,
  type Plan,
  type Planner,
} from './plan.ts'
import {movedCounts} from './move-plans.ts'
import type {QueuedCommand} from '../../execution/session/session.ts'

/** The commands with a count of keys come first. */
export const FIRST_KEY_POPS = ['lmpop', 'blmpop', 'zmpop', 'bzmpop', 'blpop', 'brpop', 'bzpopmin', 'bzpopmax']

/** The index of the timeout, where it is not the last argument. */
const TIMEOUT_AT: Readonly<Record<string, number>> = {blmpop: 1, bzmpop: 1, bzmove: 4, blmovem: 5}

/** What a blocking request waits for. */
export interface Sleep {
  /** A TYPE_* of the keyspace. */
  readonly type: number
  readonly keys: readonly Buffer[]
  /** The number of elements that a list must have. */
  readonly least: number
  /** Infinity if there is no timeout. */
  readonly timeoutMs: number
  /** True if a change other than a new entry can end the wait, such as that of a consumer group. */
  readonly looksAgain: boolean
}

/** Null if the request does not block. A timeout that is not valid gets its error from the first try. */
export function sleepOf(queued: QueuedCommand): Sleep | null {
  const {fullName, bits} = queued.command
  if ((bits & IS_BLOCKING) === 0) return null
  const words = wordsOf(queued.request)
  const places = keyPlacesOf(queued)
  const keys = (/move|poplpush/.test(fullName) ? [1] : places).map((i) => words[i]!)
  const numberAt = (i: number): number => Number(words.at(i)!.toString('latin1', 0, 400))
  if (!fullName.startsWith('xread')) {
    const timeoutMs = Math.ceil(1000 * numberAt(TIMEOUT_AT[fullName] ?? -1)) || Infinity
    const least = fullName === 'blmovem' ? movedCounts(words).least : 1
    return {type: fullName.startsWith('bz') ? TYPE_SORTED_SET : TYPE_LIST, keys, least, timeoutMs, looksAgain: false}
  }
  const blockAt = optionAt(words.slice(0, places[0] ?? 0), 'BLOCK')
  if (blockAt === 0) return null
  return {
    type: TYPE_STREAM,
    keys,
    least: 1,
    timeoutMs: numberAt(blockAt) || Infinity,
    looksAgain: fullName === 'xreadgroup',
  }
}

/** The first key that exists decides: it has data, or the wrong type. */
export function* popFirst(p: Planner, queued: QueuedCommand): Plan {
  const {countAt} = queued.command
  const words = wordsOf(queued.request)
  const places = keyPlacesOf(queued)
  const looks = places.map((i) => ({...onKey('EXISTS', words[i]!), isQuiet: true}))
  const [nothing, ...found] = yield {calls: [withoutKeys(p, queued, looks[0]!.bucket), ...looks]}
  const first = found.findIndex((reply) => reply.equals(ONE))
  if (isErrorReply(nothing!) || first < 0) return nothing!
  const single = words.toSpliced(places[0]!, places.length, words[places[first]!]!)
  if (countAt !== 0) single[countAt] = Buffer.from('1')
  return (yield {calls: [callOf(looks[first]!.bucket, single)], isLast: true})[0]!
}

/** XREAD and XREADGROUP. */
export function* readStreams(p: Planner, queued: QueuedCommand): Plan {
  const words = wordsOf(queued.request)
  const places = keyPlacesOf(queued)
  const options = words.slice(0, places[0])
  const streams = places.map((i) => ({key: words[i]!, id: words[i + places.length]!}))
  const calls = streams.map(({key, id}) => callOf(bucketOfKey(key), [...options, key, id]))
  if ((words.length - options.length) % 2 === 1) return (yield {calls: [withoutKeys(p, queued, p.home)]})[0]!
  if (queued.command.fullName === 'xreadgroup') {
    const first = yield* firstBadStream(p, options, streams)
    if (first >= 0) return (yield {calls: [calls[first]!]})[0]!
  } else if (p.rephrase && readsFromNow(queued.command, queued.request)) {
    const lasts = yield {calls: streams.map(({key}) => onKey('XREVRANGE', key, '+', '-', 'COUNT', '1'))}
    const ids = streams.map(({id}, i) => (isWord(id, '$') ? lastIdIn(lasts[i]!) : id))
    p.rephrase(requestOfList([...options, ...streams.map(({key}) => key), ...ids]))
  }
  const isLimited = optionAt(options, 'MAXCOUNT') + optionAt(options, 'MAXSIZE') > 0
  const replies = isLimited ? yield* readInTurn(p, options, streams) : yield {calls, isLast: true}
  const found = replies.filter((reply) => !isNull(reply))
  if (found.length === 0 || found.some(isErrorReply)) return found.find(isErrorReply) ?? replies[0]!
  const head = Buffer.from(`${p.proto === 3 ? '%' : '*'}${found.length}\r\n`)
  return Buffer.concat([head, ...found.map((reply) => reply.subarray(reply.indexOf('\n') + 1))])
}

/** The index of the value of an option of XREAD or XREADGROUP, or 0. `options` ends with STREAMS. */
function optionAt(options: readonly Buffer[], name: string): number {
  let at = 0
  for (let i = 1; i < options.length - 1; i++) {
    if (isWord(options[i]!, name)) at = i + 1
    i += isWord(options[i]!, 'GROUP') ? 2 : isWord(options[i]!, 'NOACK') ? 0 : 1
  }
  return at
}

/** Reads one stream after the other, each with what the earlier ones have left of MAXCOUNT and MAXSIZE. */
function* readInTurn(p: Planner, options: Buffer[], streams: {key: Buffer; id: Buffer}[]): Plan<Buffer[]> {
  const [countAt, entriesAt, bytesAt] = ['COUNT', 'MAXCOUNT', 'MAXSIZE'].map((name) => optionAt(options, name))
  const valueAt = (at = 0): number => (at === 0 ? Infinity : Number(options[at]!.toString('latin1', 0, 32)))
  let [entries, bytes] = [valueAt(entriesAt), valueAt(bytesAt)]
  const words: (Buffer | string)[] = [...options]
  const replies: Buffer[] = []
  let hasEntries = false
  for (const {key, id} of streams) {
    const reply = (yield {calls: [callOf(bucketOfKey(key), [...words, key, id])]})[0]!
    replies.push(reply)
    if (isErrorReply(reply)) break
    if (isNull(reply)) continue
    const stream = reply.subarray(reply.indexOf('\n') + 1)
    const pair = p.proto === 3 ? Buffer.concat([Buffer.from('*2\r\n'), stream]) : stream
    const count = arrayElements(arrayElements(pair)[1]!).length
    hasEntries ||= count > 0
    entries -= count
    bytes -= stream.length
    if (entries <= 0 || (bytes <= 0 && hasEntries)) break
    if (entries < Number.MAX_SAFE_INTEGER) words[entriesAt!] = `${entries}`
    if (bytes < Number.MAX_SAFE_INTEGER) words[bytesAt!] = `${Math.max(1, bytes)}`
    if (countAt !== 0 && entries < valueAt(countAt)) words[countAt!] = `${entries}`
  }
  return replies
}

function lastIdIn(reply: Buffer): Buffer {
  const [entry] = isErrorReply(reply) ? [] : arrayElements(reply)
  return entry === undefined ? Buffer.from('0-0') : bulkOf(arrayElements(entry)[0]!)!
}

/** XREADGROUP delivers nothing if one stream lacks the group or has a bad id. Returns that stream's index, or -1. */
function* firstBadStream(p: Planner, options: Buffer[], streams: {key: Buffer; id: Buffer}[]): Plan<number> {
  const groupAt = optionAt(options, 'GROUP')
  if (groupAt === 0) return 0
  const group = options[groupAt]!
  const missing = p.temporary(p.home)
  const calls = streams.flatMap(({key, id}) => [
    {...onKey('XPENDING', key, group, '0', '0', '1'), isQuiet: true},
    callOf(p.home, ['XREAD', 'STREAMS', missing, isWord(id, '>') ? '0' : isWord(id, '$') || isWord(id, '+') ? '' : id]),
  ])
  return (yield {calls}).findIndex(isErrorReply) >> 1
}
