/**
 * The commands behind the library's methods: arguments in, typed answer out. They are pure, and the caller sends them.
 */
import {usage, type Command} from './command.ts'
import {bucketOf, type Key} from '../routing/key-bucket.ts'
import {warnOfNearMisses} from '../known-options.ts'
import {
  toBoolean,
  toBuffer,
  toInteger,
  toIsDone,
  toList,
  toMap,
  toText,
  toTexts,
  toTtlMs,
  unexpected,
} from '../protocol/plain-reply.ts'
import type {Reply} from '../protocol/reply.ts'
import type {Argument} from '../../resp/request-encoder.ts'

/** A value to be stored: text (UTF-8), a number (in decimal) or bytes. */
export type Value = string | number | bigint | Uint8Array

/** One value or several, as a list. */
export function asValues(values: Value | readonly Value[]): readonly Value[] {
  return Array.isArray(values) ? (values as readonly Value[]) : [values as Value]
}

export interface SetOptions {
  /** Seconds after which the key expires. */
  readonly ex?: number
  /** Milliseconds after which the key expires. */
  readonly px?: number
  /** Keeps the key's current expiry. Without `ex`, `px` or `keepTtl`, the expiry is removed. */
  readonly keepTtl?: boolean
  /** Sets the key only if it does not exist. */
  readonly nx?: boolean
  /** Sets the key only if it exists. */
  readonly xx?: boolean
}

/** Pairs of fields and values: an object, a Map, or any iterable of pairs. */
export type Entries = Readonly<Record<string, Value>> | Iterable<readonly [Key, Value]>

export type Convert<T> = (reply: Reply) => T

/** A command whose key is its first argument. */
export function read<T>(args: readonly Argument[], convert: Convert<T>, isText = true): Command<T> {
  return {args, bucket: bucketOf(args[1] as Key), isRead: true, isText, convert}
}

/** Like `read`, for a command that may write. */
export function write<T>(args: readonly Argument[], convert: Convert<T>, isText = true): Command<T> {
  return {args, bucket: bucketOf(args[1] as Key), isRead: false, isText, convert}
}

/**
 * Adds a blocking form to `now`, unless `ms` is undefined. If `now` finds nothing, the client sends `args` and waits up
 * to `ms`. `secondsAt` is the index of the timeout in `args`.
 */
export function waiting<T>(
  now: Command<T>,
  ms: number | undefined,
  args: readonly Argument[],
  secondsAt: number,
  convert: Convert<T>,
): Command<T> {
  return ms === undefined ? now : {...now, args, convert, wait: {ms, timeAt: secondsAt, now}}
}

export function get(key: Key): Command<string | null> {
  return read(['GET', key], toText)
}

export function getBuffer(key: Key): Command<Buffer | null> {
  return read(['GET', key], toBuffer, false)
}

export function set(key: Key, value: Value, options?: SetOptions): Command<boolean> {
  return write(options ? setArgs(key, value, options) : ['SET', key, value], toIsDone)
}

export function setAndGet(key: Key, value: Value, options: SetOptions): Command<string | null> {
  return write([...setArgs(key, value, options), 'GET'], toText)
}

function setArgs(key: Key, value: Value, options: SetOptions): Argument[] {
  warnOfNearMisses('set', options)
  const {ex, px, keepTtl, nx, xx} = options
  if ([ex, px, keepTtl || undefined].filter((one) => one !== undefined).length > 1)
    throw usage('ex, px and keepTtl exclude each other.', 'Give one of them.')
  if (nx && xx) throw usage('nx and xx exclude each other.', 'Give one of them.')
  const args: Argument[] = ['SET', key, value]
  if (ex !== undefined) args.push('EX', ex)
  if (px !== undefined) args.push('PX', px)
  if (keepTtl) args.push('KEEPTTL')
  if (nx) args.push('NX')
  if (xx) args.push('XX')
  return args
}

/** All keys must be in one bucket. */
export function remove(keys: readonly Key[]): Command<number> {
  return write(['DEL', ...keys], toInteger)
}

/** All keys must be in one bucket. */
export function exists(keys: readonly Key[]): Command<number> {
  return read(['EXISTS', ...keys], toInteger)
}

export function expire(key: Key, ttlMs: number): Command<boolean> {
  return write(['PEXPIRE', key, ttlMs], toBoolean)
}

export function persist(key: Key): Command<boolean> {
  return write(['PERSIST', key], toBoolean)
}

export function ttl(key: Key): Command<number | null> {
  return read(['PTTL', key], toTtlMs)
}

export function increment(key: Key, by: number | bigint): Command<number> {
  return write(['INCRBY', key, by], toInteger)
}

export function publish(channel: Key, message: Value, isSharded: boolean): Command<number> {
  if (isSharded) return {...write(['SPUBLISH', channel, message], toInteger), leavesNoReceipt: true}
  return {args: ['PUBLISH', channel, message], bucket: -1, isRead: false, isText: true, convert: toInteger}
}

export function mapGet(key: Key, field: Key): Command<string | null> {
  return read(['HGET', key, field], toText)
}

export function mapGetBuffer(key: Key, field: Key): Command<Buffer | null> {
  return read(['HGET', key, field], toBuffer, false)
}

export function mapGetMany(key: Key, fields: readonly Key[]): Command<(string | null)[]> {
  return read(['HMGET', key, ...fields], (reply) => toList(reply).map(toText))
}

export function mapSet(key: Key, entries: Iterable<readonly [Key, Value]>): Command<number> {
  const args: Argument[] = ['HSET', key]
  for (const [field, value] of entries) args.push(field, value)
  if (args.length === 2) throw usage('There is no field to set.', 'Give at least one field and its value.')
  return write(args, toInteger)
}

export function mapGetAll(key: Key): Command<Map<string, string>> {
  return read(['HGETALL', key], (reply) => toMap(reply, toText))
}

export function mapGetAllBuffers(key: Key): Command<Map<string, Buffer>> {
  return read(['HGETALL', key], (reply) => toMap(reply, toBuffer), false)
}

export function mapDelete(key: Key, fields: readonly Key[]): Command<number> {
  return write(['HDEL', key, ...fields], toInteger)
}

export function mapHas(key: Key, field: Key): Command<boolean> {
  return read(['HEXISTS', key, field], toBoolean)
}

export function mapSize(key: Key): Command<number> {
  return read(['HLEN', key], toInteger)
}

export function mapIncrement(key: Key, field: Key, by: number | bigint): Command<number> {
  return write(['HINCRBY', key, field, by], toInteger)
}

export function mapKeys(key: Key): Command<string[]> {
  return read(['HKEYS', key], toTexts)
}

export function mapValues(key: Key): Command<string[]> {
  return read(['HVALS', key], toTexts)
}

/** The result is true if the field existed. A time to live of 0 deletes the field. */
export function mapExpireField(key: Key, field: Key, ttlMs: number): Command<boolean> {
  return write(['HPEXPIRE', key, ttlMs, 'FIELDS', 1, field], (reply) => toInteger(onlyOne(reply)) > 0)
}

export function mapPersistField(key: Key, field: Key): Command<boolean> {
  return write(['HPERSIST', key, 'FIELDS', 1, field], (reply) => toInteger(onlyOne(reply)) > 0)
}

export function mapFieldTtl(key: Key, field: Key): Command<number | null> {
  return read(['HPTTL', key, 'FIELDS', 1, field], (reply) => toTtlMs(onlyOne(reply)))
}

/** Extracts the result for the only field. A null reply means that the key is missing, and becomes -2. */
function onlyOne(reply: Reply): Reply {
  return reply === null ? -2 : (toList(reply)[0] ?? unexpected(reply, 'a list of one'))
}

/** Converts any form of `Entries` to pairs. Errors: E_USAGE. */
export function pairsOf(entries: Entries): Iterable<readonly [Key, Value]> {
  if (typeof entries !== 'object' || entries === null)
    throw usage(`The fields to set are ${String(entries)}.`, 'Give an object, a Map or pairs; or a name and its value.')
  return Symbol.iterator in entries
    ? (entries as Iterable<readonly [Key, Value]>)
    : Object.entries(entries as Record<string, Value>)
}
