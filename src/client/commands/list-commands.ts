/** The commands behind the methods of lists: arguments in, typed answer out. Pure. */
import {commonBucket, usage, type Command} from './command.ts'
import {read, waiting, write, type Convert, type Value} from './commands.ts'
import {waitLimitMs, type CallOptions, type WaitOptions} from '../options.ts'
import {toBuffer, toBuffers, toInteger, toIsDone, toList, toText, toTexts, unexpected} from '../protocol/plain-reply.ts'
import type {Key} from '../routing/key-bucket.ts'
import type {Reply} from '../protocol/reply.ts'

/** Where something is taken from a list, or put. */
export type ListEnd = 'first' | 'last'

export interface PushOptions extends CallOptions {
  /** Only if the list is there. */
  readonly xx?: boolean
}

export interface FindOptions extends CallOptions {
  /**
   * Which of those that are equal is the first to count: 1 the first, 2 the second, -1 the last, -2 the one before.
   * Default 1.
   */
  readonly rank?: number
}

export interface MoveOptions extends WaitOptions {
  /** The end that it is taken from. Default `first`. */
  readonly from?: ListEnd
  /** The end of the other list that it is put to. Default `last`. */
  readonly to?: ListEnd
}

const SIDES: Readonly<Record<ListEnd, string>> = {first: 'LEFT', last: 'RIGHT'}

function sideOf(end: ListEnd): string {
  if (Object.hasOwn(SIDES, end)) return SIDES[end]
  throw usage(`The end of a list is ${String(end)}.`, 'Write first or last.')
}

/** `values` stand in the list in this order. */
export function listPush(key: Key, end: ListEnd, values: readonly Value[], options: PushOptions): Command<number> {
  if (values.length === 0) throw usage('There is nothing to push.', 'Give at least one value.')
  const name = `${end === 'first' ? 'L' : 'R'}PUSH${options.xx ? 'X' : ''}`
  return write([name, key, ...(end === 'first' ? values.toReversed() : values)], toInteger)
}

export function listPop(key: Key, end: ListEnd, options: WaitOptions): Command<string | null> {
  return popOne(key, end, options, toText, true)
}

export function listPopBuffer(key: Key, end: ListEnd, options: WaitOptions): Command<Buffer | null> {
  return popOne(key, end, options, toBuffer, false)
}

function popOne<T>(
  key: Key,
  end: ListEnd,
  options: WaitOptions,
  convert: Convert<T | null>,
  isText: boolean,
): Command<T | null> {
  const name = end === 'first' ? 'LPOP' : 'RPOP'
  // The answer of the one that waits names the key as well.
  const second = (reply: Reply): T | null => convert(reply === null ? null : (toList(reply)[1] ?? null))
  return waiting(write([name, key], convert, isText), waitLimitMs(options), [`B${name}`, key, 0], 2, second)
}

/** What was taken from one of several lists. */
export interface PoppedValues {
  readonly key: string
  readonly values: readonly string[]
}

/** Of the first of these lists that has something; all are in one bucket. */
export function listPopMany(
  keys: readonly Key[],
  end: ListEnd,
  count: number,
  options: WaitOptions,
): Command<PoppedValues | null> {
  const convert = (reply: Reply): PoppedValues | null => {
    if (reply === null) return null
    const [key, values] = toList(reply)
    return {key: toText(key ?? null) ?? unexpected(reply, 'a key'), values: toTexts(values ?? null)}
  }
  const rest = [keys.length, ...keys, sideOf(end), 'COUNT', count]
  const bucket = commonBucket(keys)
  const now: Command<PoppedValues | null> = {args: ['LMPOP', ...rest], bucket, isRead: false, isText: true, convert}
  return waiting(now, waitLimitMs(options), ['BLMPOP', 0, ...rest], 1, convert)
}

export function listMove(key: Key, to: Key, options: MoveOptions): Command<string | null> {
  return move(key, to, options, toText, true)
}

export function listMoveBuffer(key: Key, to: Key, options: MoveOptions): Command<Buffer | null> {
  return move(key, to, options, toBuffer, false)
}

function move<T>(
  key: Key,
  to: Key,
  options: MoveOptions,
  convert: Convert<T | null>,
  isText: boolean,
): Command<T | null> {
  const rest = [key, to, sideOf(options.from ?? 'first'), sideOf(options.to ?? 'last')]
  return waiting(
    {...write(['LMOVE', ...rest], convert, isText), bucket: commonBucket([key, to])},
    waitLimitMs(options),
    ['BLMOVE', ...rest, 0],
    rest.length + 1,
    convert,
  )
}

export function listSize(key: Key): Command<number> {
  return read(['LLEN', key], toInteger)
}

export function listGet(key: Key, index: number): Command<string | null> {
  return read(['LINDEX', key, index], toText)
}

export function listGetBuffer(key: Key, index: number): Command<Buffer | null> {
  return read(['LINDEX', key, index], toBuffer, false)
}

export function listRange(key: Key, first: number, last: number): Command<string[]> {
  return read(['LRANGE', key, first, last], toTexts)
}

export function listRangeBuffers(key: Key, first: number, last: number): Command<Buffer[]> {
  return read(['LRANGE', key, first, last], toBuffers, false)
}

export function listSet(key: Key, index: number, value: Value): Command<boolean> {
  return write(['LSET', key, index, value], toIsDone)
}

/** The size afterwards; null if the pivot is not there. */
export function listInsert(key: Key, where: 'BEFORE' | 'AFTER', pivot: Value, value: Value): Command<number | null> {
  return write(['LINSERT', key, where, pivot, value], (reply) => (toInteger(reply) > 0 ? toInteger(reply) : null))
}

export function listDelete(key: Key, value: Value, count: number): Command<number> {
  return write(['LREM', key, count, value], toInteger)
}

export function listTrim(key: Key, first: number, last: number): Command<boolean> {
  return write(['LTRIM', key, first, last], toIsDone)
}

export function listIndexOf(key: Key, value: Value, {rank = 1}: FindOptions): Command<number | null> {
  return read(['LPOS', key, value, 'RANK', rank], (reply) => (reply === null ? null : toInteger(reply)))
}

/** `count` 0: all. */
export function listIndexesOf(key: Key, value: Value, count: number, {rank = 1}: FindOptions): Command<number[]> {
  return read(['LPOS', key, value, 'RANK', rank, 'COUNT', count], (reply) => toList(reply).map(toInteger))
}
