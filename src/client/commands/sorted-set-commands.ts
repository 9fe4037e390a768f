/** The commands behind the methods of sorted sets: arguments in, typed answer out. Pure. */
import {commonBucket, usage, type Command} from './command.ts'
import {read, waiting, write, type Convert} from './commands.ts'
import {waitLimitMs, type CallOptions, type WaitOptions} from '../options.ts'
import {
  toBuffer,
  toBuffers,
  toInteger,
  toList,
  toScore,
  toScored,
  toScoreOrNull,
  toText,
  toTexts,
  unexpected,
} from '../protocol/plain-reply.ts'
import type {Key} from '../routing/key-bucket.ts'
import type {Reply} from '../protocol/reply.ts'
import type {Combination} from './set-commands.ts'
import type {Argument} from '../../resp/request-encoder.ts'

/** Members and their scores: an object, a Map, or any iterable of pairs. */
export type Scores = Readonly<Record<string, number>> | Iterable<readonly [Key, number]>

export interface ScoreOptions extends CallOptions {
  /** Only adds new members, and updates none. */
  readonly nx?: boolean
  /** Only updates existing members, and adds none. */
  readonly xx?: boolean
  /** Updates an existing member only if the new score is greater. New members are still added. */
  readonly gt?: boolean
  /** Updates an existing member only if the new score is less. New members are still added. */
  readonly lt?: boolean
  /** The result also counts members whose score changed, not only new ones. */
  readonly changed?: boolean
}

export interface RankOptions extends CallOptions {
  /** Orders from the highest score to the lowest. By default the lowest comes first. */
  readonly reverse?: boolean
}

export interface BoundOptions extends CallOptions {
  /** The bounds to exclude from the range. By default both are included. */
  readonly exclusive?: 'min' | 'max' | 'both'
}

export interface RangeOptions extends BoundOptions, RankOptions {
  /** The number of members to skip at the beginning. */
  readonly offset?: number
  /** The maximum number of members to return. */
  readonly limit?: number
}

export interface CombineOptions extends CallOptions {
  /** A factor for the scores of each set, in the order of the sets. */
  readonly weights?: readonly number[]
  /**
   * How to combine the scores of a member that is in several sets. Default `sum`. `count` adds up the weights of those
   * sets.
   */
  readonly aggregate?: 'sum' | 'min' | 'max' | 'count'
}

/** The end with the lowest scores, or that with the highest. */
export type ScoreEnd = 'min' | 'max'

/** A range between two members (null: unbounded) or between two scores. */
export type Bounds = {readonly by: 'lex'; readonly min: Key | null; readonly max: Key | null} | ScoreBounds
interface ScoreBounds {
  readonly by: 'score'
  readonly min: number
  readonly max: number
}

export function sortedSetSet(key: Key, scores: Scores, options: ScoreOptions = {}): Command<number> {
  const {nx, xx, gt, lt, changed} = options
  if (nx && (xx || gt || lt)) throw usage('nx excludes xx, gt and lt.', 'Give one of them.')
  if (gt && lt) throw usage('gt and lt exclude each other.', 'Give one of them.')
  const flags = Object.entries({NX: nx, XX: xx, GT: gt, LT: lt, CH: changed}).filter(([, isSet]) => isSet)
  const args: Argument[] = ['ZADD', key, ...flags.map(([name]) => name)]
  const before = args.length
  for (const [member, score] of pairsOf(scores)) args.push(scoreText(score), member)
  if (args.length === before) throw usage('There is no member to set.', 'Give at least one, and its score.')
  return write(args, toInteger)
}

function pairsOf(scores: Scores): Iterable<readonly [Key, number]> {
  if (typeof scores !== 'object' || scores === null)
    throw usage(
      `The scores to set are ${String(scores)}.`,
      'Give an object, a Map or pairs; or a member and its score.',
    )
  return Symbol.iterator in scores ? (scores as Iterable<readonly [Key, number]>) : Object.entries(scores)
}

function scoreText(score: number): string {
  if (typeof score !== 'number' || Number.isNaN(score))
    throw usage(`A score is ${String(score)}.`, 'Give a number; Infinity and -Infinity are allowed.')
  return String(score).replace('Infinity', 'inf')
}

export function sortedSetIncrement(key: Key, member: Key, by: number): Command<number> {
  return write(['ZINCRBY', key, scoreText(by), member], toScore)
}

export function sortedSetGet(key: Key, member: Key): Command<number | null> {
  return read(['ZSCORE', key, member], toScoreOrNull)
}

export function sortedSetGetMany(key: Key, members: readonly Key[]): Command<(number | null)[]> {
  return read(['ZMSCORE', key, ...members], (reply) => toList(reply).map(toScoreOrNull))
}

export function sortedSetDelete(key: Key, members: readonly Key[]): Command<number> {
  return write(['ZREM', key, ...members], toInteger)
}

export function sortedSetSize(key: Key): Command<number> {
  return read(['ZCARD', key], toInteger)
}

export function sortedSetRank(key: Key, member: Key, {reverse}: RankOptions): Command<number | null> {
  const name = reverse ? 'ZREVRANK' : 'ZRANK'
  return read([name, key, member], (reply) => (reply === null ? null : toInteger(reply)))
}

export function sortedSetRange(
  key: Key,
  first: number,
  last: number,
  options: RankOptions,
): Command<Map<string, number>> {
  return read(rankArgs(key, first, last, options), toScores)
}

export function sortedSetRangeBuffers(
  key: Key,
  first: number,
  last: number,
  options: RankOptions,
): Command<[Buffer, number][]> {
  return read(rankArgs(key, first, last, options), toBufferScores, false)
}

function rankArgs(key: Key, first: number, last: number, {reverse}: RankOptions): Argument[] {
  return ['ZRANGE', key, first, last, ...(reverse ? ['REV'] : []), 'WITHSCORES']
}

export function sortedSetRangeByScore(
  key: Key,
  min: number,
  max: number,
  options: RangeOptions,
): Command<Map<string, number>> {
  return read([...rangeArgs(key, {by: 'score', min, max}, options), 'WITHSCORES'], toScores)
}

export function sortedSetRangeByScoreBuffers(
  key: Key,
  min: number,
  max: number,
  options: RangeOptions,
): Command<[Buffer, number][]> {
  return read([...rangeArgs(key, {by: 'score', min, max}, options), 'WITHSCORES'], toBufferScores, false)
}

export function sortedSetRangeByLex(
  key: Key,
  min: Key | null,
  max: Key | null,
  options: RangeOptions,
): Command<string[]> {
  return read(rangeArgs(key, {by: 'lex', min, max}, options), toTexts)
}

export function sortedSetRangeByLexBuffers(
  key: Key,
  min: Key | null,
  max: Key | null,
  options: RangeOptions,
): Command<Buffer[]> {
  return read(rangeArgs(key, {by: 'lex', min, max}, options), toBuffers, false)
}

function rangeArgs(key: Key, bounds: Bounds, options: RangeOptions): Argument[] {
  const {reverse, offset = 0, limit} = options
  const ends = boundArgs(bounds, options)
  const args: Argument[] = ['ZRANGE', key, ...(reverse ? ends.reverse() : ends), `BY${bounds.by.toUpperCase()}`]
  if (reverse) args.push('REV')
  if (offset !== 0 || limit !== undefined) args.push('LIMIT', offset, limit ?? -1)
  return args
}

function boundArgs(bounds: Bounds, {exclusive}: BoundOptions): Argument[] {
  if (exclusive !== undefined && !['min', 'max', 'both'].includes(exclusive))
    throw usage(`exclusive is ${String(exclusive)}.`, 'It must be min, max or both.')
  const isOpen = (end: ScoreEnd): boolean => exclusive === end || exclusive === 'both'
  if (bounds.by === 'score')
    return (['min', 'max'] as const).map((end) => `${isOpen(end) ? '(' : ''}${scoreText(bounds[end])}`)
  return (['min', 'max'] as const).map((end) => {
    const member = bounds[end]
    if (member === null) return end === 'min' ? '-' : '+'
    const sign = isOpen(end) ? '(' : '['
    return typeof member === 'string' ? sign + member : Buffer.concat([Buffer.from(sign), member])
  })
}

export function sortedSetCount(key: Key, bounds: Bounds, options: BoundOptions): Command<number> {
  return read([bounds.by === 'lex' ? 'ZLEXCOUNT' : 'ZCOUNT', key, ...boundArgs(bounds, options)], toInteger)
}

export function sortedSetDeleteBetween(key: Key, bounds: Bounds, options: BoundOptions): Command<number> {
  return write([`ZREMRANGEBY${bounds.by.toUpperCase()}`, key, ...boundArgs(bounds, options)], toInteger)
}

export function sortedSetDeleteRange(key: Key, first: number, last: number): Command<number> {
  return write(['ZREMRANGEBYRANK', key, first, last], toInteger)
}

export function sortedSetRandom(key: Key): Command<string | null> {
  return read(['ZRANDMEMBER', key], toText)
}

export function sortedSetPop(key: Key, end: ScoreEnd, options: WaitOptions): Command<[string, number] | null> {
  return popOne(key, end, options, toText, true)
}

export function sortedSetPopBuffer(key: Key, end: ScoreEnd, options: WaitOptions): Command<[Buffer, number] | null> {
  return popOne(key, end, options, toBuffer, false)
}

function popOne<T>(
  key: Key,
  end: ScoreEnd,
  options: WaitOptions,
  of: Convert<T | null>,
  isText: boolean,
): Command<[T, number] | null> {
  const name = `ZPOP${end.toUpperCase()}`
  const now = write([name, key], (reply) => toScored(reply, of)[0] ?? null, isText)
  // The reply of BZPOPMIN and BZPOPMAX begins with the key.
  const convert = (reply: Reply): [T, number] | null =>
    reply === null ? null : (toScored(toList(reply).slice(1), of)[0] ?? null)
  return waiting(now, waitLimitMs(options), [`B${name}`, key, 0], 2, convert)
}

/** The members that were popped with their scores, and the key of the sorted set that had them. */
export interface PoppedScores {
  readonly key: string
  readonly scores: ReadonlyMap<string, number>
}

/** Pops from the first non-empty sorted set. All keys must be in one bucket. */
export function sortedSetPopMany(
  keys: readonly Key[],
  end: ScoreEnd,
  count: number,
  options: WaitOptions,
): Command<PoppedScores | null> {
  const convert = (reply: Reply): PoppedScores | null => {
    if (reply === null) return null
    const [key, scores] = toList(reply)
    return {key: toText(key ?? null) ?? unexpected(reply, 'a key'), scores: toScores(scores ?? null)}
  }
  if (end !== 'min' && end !== 'max') throw usage(`The end is ${String(end)}.`, 'Write min or max.')
  const rest = [keys.length, ...keys, end.toUpperCase(), 'COUNT', count]
  const bucket = commonBucket(keys)
  const now: Command<PoppedScores | null> = {args: ['ZMPOP', ...rest], bucket, isRead: false, isText: true, convert}
  return waiting(now, waitLimitMs(options), ['BZMPOP', 0, ...rest], 1, convert)
}

export function sortedSetCombine(
  how: Combination,
  keys: readonly Key[],
  options: CombineOptions,
): Command<Map<string, number>> {
  const args = [`Z${how}`, keys.length, ...keys, ...combineArgs(options), 'WITHSCORES']
  return {args, bucket: commonBucket(keys), isRead: true, isText: true, convert: toScores}
}

/** A `limit` of 0 means no limit. */
export function sortedSetIntersectionSize(keys: readonly Key[], limit: number): Command<number> {
  const args = ['ZINTERCARD', keys.length, ...keys, 'LIMIT', limit]
  return {args, bucket: commonBucket(keys), isRead: true, isText: true, convert: toInteger}
}

export function sortedSetStore(
  how: Combination,
  to: Key,
  keys: readonly Key[],
  options: CombineOptions,
): Command<number> {
  if (keys.length === 0) throw usage('There is no sorted set to make it from.', 'Give at least one key.')
  return {
    ...write([`Z${how}STORE`, to, keys.length, ...keys, ...combineArgs(options)], toInteger),
    bucket: commonBucket([to, ...keys]),
  }
}

function combineArgs({weights, aggregate}: CombineOptions): Argument[] {
  const weighted = weights ? ['WEIGHTS', ...weights.map(scoreText)] : []
  return aggregate === undefined ? weighted : [...weighted, 'AGGREGATE', aggregate]
}

function toScores(reply: Reply): Map<string, number> {
  return new Map(toScored(reply, toText))
}

function toBufferScores(reply: Reply): [Buffer, number][] {
  return toScored(reply, toBuffer)
}
