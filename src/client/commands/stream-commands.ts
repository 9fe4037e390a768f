/** The commands behind the methods of streams and their groups: arguments in, typed answer out. Pure. */
import {typedCommand, usage, type Command} from './command.ts'
import {asValues, pairsOf, read, write, type Convert, type Entries} from './commands.ts'
import {bucketOf, type Key} from '../routing/key-bucket.ts'
import {waitLimitMs, type CallOptions, type WaitOptions} from '../options.ts'
import {toBuffer, toInteger, toList, toMap, toText, toTexts, unexpected} from '../protocol/plain-reply.ts'
import {isList, replyEntries, type Reply} from '../protocol/reply.ts'
import type {Argument} from '../../resp/request-encoder.ts'

/** The number of entries that a call asks for by default. */
const COUNT_DEFAULT = 100
/** An id that no entry can have. */
const NO_ID = '0-0'

/** One entry id or several. */
export type Ids = string | readonly string[]

export interface StreamEntry<V = string> {
  /** Milliseconds and a sequence number: `1700000000000-0`. */
  readonly id: string
  /** Empty only for an entry that was deleted from the stream but is still pending in a group. */
  readonly fields: Map<string, V>
}

/** Selects the entries to keep. Give either `maxSize` or `minId`. */
export interface TrimOptions extends CallOptions {
  /** Keeps this many of the newest entries. */
  readonly maxSize?: number
  /** Keeps the entries with this id or a higher one. */
  readonly minId?: string
}

export interface StreamAddOptions extends TrimOptions {
  /**
   * The new entry's id, which must be higher than all earlier ones. By default the node generates it from its clock.
   */
  readonly id?: string
}

export interface StreamRangeOptions extends CallOptions {
  /** The lowest and the highest id, both included; `(` before an id leaves it out. Default: all. */
  readonly from?: string
  readonly to?: string
  /** The maximum number of entries to return. */
  readonly count?: number
  /** Returns the newest entry first. */
  readonly reverse?: boolean
}

export interface PageOptions extends CallOptions {
  /** Returns only entries after this id. */
  readonly after?: string
  /** The maximum number of entries to return. Default 100. */
  readonly count?: number
}

export interface StreamReadOptions extends WaitOptions, Pick<PageOptions, 'count'> {}

export interface PendingOptions extends PageOptions {
  /** Returns only the pending entries of this consumer. */
  readonly consumer?: string
  /** Returns only entries that were last delivered at least this many milliseconds ago. */
  readonly minIdleMs?: number
}

export interface ClaimIdleOptions extends CallOptions, Pick<PageOptions, 'count'> {
  /** The id to start from: `next` of the previous call. */
  readonly from?: string
}

export interface PendingEntry {
  readonly id: string
  readonly consumer: string
  /** Milliseconds since the entry was last delivered. */
  readonly idleMs: number
  readonly deliveries: number
}

export interface Claimed<V = string> {
  readonly entries: StreamEntry<V>[]
  /** The ids of pending entries that had been deleted from the stream. They are no longer pending. */
  readonly deleted: string[]
  /** The `from` of the next call; null if the node has scanned all pending entries. */
  readonly next: string | null
}

export interface GroupInfo {
  readonly name: string
  readonly consumers: number
  readonly pending: number
  /** The id of the last entry that was delivered. */
  readonly lastId: string
  /** Entries that are still to be delivered; null if the node cannot tell. */
  readonly lag: number | null
}

export interface ConsumerInfo {
  readonly name: string
  readonly pending: number
  /** Milliseconds since the consumer last tried to read or claim. */
  readonly idleMs: number
}

/** How the values of fields are read. */
export interface Decoding<V> {
  readonly isText: boolean
  readonly of: Convert<V | null>
}

export const AS_TEXT: Decoding<string> = {isText: true, of: toText}
export const AS_BUFFERS: Decoding<Buffer> = {isText: false, of: toBuffer}

export function streamAdd(key: Key, fields: Entries, options: StreamAddOptions = {}): Command<string> {
  const pairs = [...pairsOf(fields)].flat()
  if (pairs.length === 0) throw usage('The entry has no field.', 'Give at least one field and its value.')
  return write(['XADD', key, ...trimWords(options), options.id ?? '*', ...pairs], textOf)
}

export function streamTrim(key: Key, options: TrimOptions): Command<number> {
  const words = trimWords(options)
  if (words.length === 0) throw usage('A trim needs a limit.', 'Give maxSize or minId.')
  return write(['XTRIM', key, ...words], toInteger)
}

function trimWords({maxSize, minId}: TrimOptions = {}): Argument[] {
  if (minId === undefined) return maxSize === undefined ? [] : ['MAXLEN', maxSize]
  if (maxSize === undefined) return ['MINID', minId]
  throw usage('maxSize and minId do not go together.', 'Give one of them.')
}

export function streamSize(key: Key): Command<number> {
  return read(['XLEN', key], toInteger)
}

export function streamDelete(key: Key, ids: Ids): Command<number> {
  return write(['XDEL', key, ...idWords(ids)], toInteger)
}

export function streamRange<V>(key: Key, options: StreamRangeOptions, as: Decoding<V>): Command<StreamEntry<V>[]> {
  const {from = '-', to = '+', count, reverse} = options
  const range = reverse ? ['XREVRANGE', key, to, from] : ['XRANGE', key, from, to]
  return read([...range, ...(count === undefined ? [] : ['COUNT', count])], (reply) => entriesOf(reply, as), as.isText)
}

/** `verb` is XREAD, or XREADGROUP with its group and consumer. The result is null if there are no entries. */
export function streamRead<V>(
  verb: readonly string[],
  key: Key,
  after: string,
  options: StreamReadOptions,
  as: Decoding<V>,
): Command<StreamEntry<V>[] | null> {
  const convert = (reply: Reply): StreamEntry<V>[] | null => {
    if (reply === null) return null
    const [stream] = isList(reply) ? reply.map(toList) : (replyEntries(reply) ?? [])
    return entriesOf(stream?.[1] ?? unexpected(reply, 'entries of a stream'), as)
  }
  const head = [...verb, 'COUNT', options.count ?? COUNT_DEFAULT]
  const tail = ['STREAMS', key, after]
  const now = {args: [...head, ...tail], bucket: bucketOf(key), isRead: verb[0] === 'XREAD', isText: as.isText, convert}
  const ms = waitLimitMs(options)
  if (ms === undefined) return now
  const {args, wait} = typedCommand([...head, 'BLOCK', 0, ...tail], as.isText)
  const {timeAt, pins = []} = wait!
  // No entry can follow `$` yet, so the non-blocking try is skipped.
  return {...now, args, wait: {ms, timeAt, isInMs: true, pins, ...(after !== '$' && {now})}}
}

export function streamAck(key: Key, group: string, ids: Ids): Command<number> {
  return write(['XACK', key, group, ...idWords(ids)], toInteger)
}

export function streamPending(key: Key, group: string, options: PendingOptions): Command<PendingEntry[]> {
  const {after, count = COUNT_DEFAULT, consumer, minIdleMs = 0} = options
  const range = [after === undefined ? '-' : `(${after}`, '+', count, ...(consumer === undefined ? [] : [consumer])]
  const rowOf = ([id, owner, idleMs = null, deliveries = null]: readonly Reply[]): PendingEntry => ({
    id: textOf(id),
    consumer: textOf(owner),
    idleMs: toInteger(idleMs),
    deliveries: toInteger(deliveries),
  })
  return read(['XPENDING', key, group, 'IDLE', minIdleMs, ...range], (reply) => toList(reply).map(toList).map(rowOf))
}

/** The leading arguments of XCLAIM and XAUTOCLAIM. */
type Claim = readonly [key: Key, group: string, consumer: string, minIdleMs: number]

export function streamClaim<V>(claim: Claim, ids: Ids, as: Decoding<V>): Command<StreamEntry<V>[]> {
  return write(['XCLAIM', ...claim, ...idWords(ids)], (reply) => entriesOf(reply, as), as.isText)
}

export function streamClaimIdle<V>(claim: Claim, options: ClaimIdleOptions, as: Decoding<V>): Command<Claimed<V>> {
  const {from = NO_ID, count = COUNT_DEFAULT} = options
  const convert = (reply: Reply): Claimed<V> => {
    const [cursor, entries = null, deleted = []] = toList(reply)
    const next = textOf(cursor)
    return {entries: entriesOf(entries, as), deleted: toTexts(deleted), next: next === NO_ID ? null : next}
  }
  return write(['XAUTOCLAIM', ...claim, from, 'COUNT', count], convert, as.isText)
}

/** A subcommand of XGROUP. */
export function streamGroup<T>(verb: string, key: Key, words: readonly Argument[], convert: Convert<T>): Command<T> {
  return {args: ['XGROUP', verb, key, ...words], bucket: bucketOf(key), isRead: false, isText: true, convert}
}

export function streamGroups(key: Key): Command<GroupInfo[]> {
  return info(key, ['GROUPS', key], (field) => ({
    name: textOf(field('name')),
    consumers: toInteger(field('consumers')),
    pending: toInteger(field('pending')),
    lastId: textOf(field('last-delivered-id')),
    lag: field('lag') === null ? null : toInteger(field('lag')),
  }))
}

export function streamConsumers(key: Key, group: string): Command<ConsumerInfo[]> {
  return info(key, ['CONSUMERS', key, group], (field) => ({
    name: textOf(field('name')),
    pending: toInteger(field('pending')),
    idleMs: toInteger(field('idle')),
  }))
}

function info<T>(key: Key, words: readonly Argument[], rowOf: (field: (name: string) => Reply) => T): Command<T[]> {
  const convert = (reply: Reply): T[] =>
    toList(reply).map((row) => rowOf((name) => replyEntries(row)?.find(([one]) => toText(one) === name)?.[1] ?? null))
  return {args: ['XINFO', ...words], bucket: bucketOf(key), isRead: true, isText: true, convert}
}

/** The commands need at least one id, but a worker may well pass an empty list. NO_ID then matches nothing. */
function idWords(ids: Ids): readonly Argument[] {
  const words = asValues(ids)
  return words.length > 0 ? words : [NO_ID]
}

function entriesOf<V>(reply: Reply, {of}: Decoding<V>): StreamEntry<V>[] {
  return toList(reply ?? [])
    .map(toList)
    .map(([id, fields]) => ({id: textOf(id), fields: toMap(fields ?? [], of)}))
}

function textOf(reply: Reply = null): string {
  return toText(reply) ?? unexpected(reply, 'a string')
}
