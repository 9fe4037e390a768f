/** The commands behind the methods of lists: arguments in, typed answer out. Pure. */
import {commonBucket, usage, type Command} from './command.ts'
import {read, waiting, write, type Convert, type Value} from './commands.ts'
import {waitLimitMs, type CallOptions, type WaitOptions} from '../options.ts'
import {toBuffer, toBuffers, toInteger, toIsDone, toList, toText, toTexts, unexpected} from '../protocol/plain-reply.ts'
import type {Key} from '../routing/key-bucket.ts'
import type {Reply} from '../protocol/reply.ts'

/** The end of a list at which a value is popped or pushed. */
export type ListEnd = 'first' | 'last'

export interface PushOptions extends CallOptions {
  /** Pushes only if the list exists. */
  readonly xx?: boolean
}

export interface FindOptions extends CallOptions {
  /** The match to start from: 1 is the first, 2 the second, -1 the last, -2 the one before the last. Default 1. */
  readonly rank?: number
}

export interface MoveOptions extends WaitOptions {
  /** The end of the source list to pop from. Default `first`. */
  readonly from?: ListEnd
  /** The end of the destination list to push to. Default `last`. */
  readonly to?: ListEnd
}

const SIDES: Readonly<Record<ListEnd, string>> = {first: 'LEFT', last: 'RIGHT'}

function sideOf(end: ListEnd): string {
  if (Object.hasOwn(SIDES, end)) return SIDES[end]
  throw usage(`The end of a list is ${String(end)}.`, 'Write first or last.')
}

/** `values` keep their order in the list, at either end. */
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
  // The reply of BLPOP and BRPOP is [key, value].
  const second = (reply: Reply): T | null => convert(reply === null ? null : (toList(reply)[1] ?? null))
  return waiting(write([name, key], convert, isText), waitLimitMs(options), [`B${name}`, key, 0], 2, second)
}

/** The values that were popped, and the key of the list that had them. */
export interface PoppedValues {
  readonly key: string
  readonly values: readonly string[]
}

/** Pops from the first non-empty list. All keys must be in one bucket. */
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

/** The result is the new size of the list, or null if the pivot was not found. */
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

/** A `count` of 0 returns all matches. */
export function listIndexesOf(key: Key, value: Value, count: number, {rank = 1}: FindOptions): Command<number[]> {
  return read(['LPOS', key, value, 'RANK', rank, 'COUNT', count], (reply) => toList(reply).map(toInteger))
}
