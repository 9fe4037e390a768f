/**
 * Parses the options of XREAD and XREADGROUP: first the named ones, then the streams and their start ids.
 */
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../execution/context.ts'
import {ID_MAX, formatId} from '../../storage/types/stream/id.ts'
import {idArgument, noGroup, openStreamToRead} from './access.ts'
import {Request} from '../../../resp/request.ts'
import {ReadLimit} from './read-limit.ts'
import type {Context} from '../../execution/context.ts'
import type {Id} from '../../storage/types/stream/id.ts'
import type {Group} from '../../storage/types/stream/part-value.ts'

const LONG_MAX = 2n ** 63n

export interface ReadOptions {
  /** Infinity: all. */
  count: number
  readonly limit: ReadLimit
  /** The Unix ms until which the command blocks. Infinity: forever. NaN: it does not block. */
  until: number
  /** The index of the group's name, which the consumer's follows; 0 for XREAD. */
  group: number
  isWithoutAck: boolean
  /** Pending entries that have been idle for this many ms are claimed first. Null without CLAIM. */
  claimAfterMs: number | null
  /** The first key, and how many there are. */
  first: number
  streams: number
}

/** Null if the error is written. */
export function readOptions(c: Context, isGroup: boolean): ReadOptions | null {
  const options: ReadOptions = {
    count: Infinity,
    limit: new ReadLimit(),
    until: NaN,
    group: 0,
    isWithoutAck: false,
    claimAfterMs: null,
    first: 0,
    streams: 0,
  }
  const refuse = (error: string): null => {
    c.fail(error)
    return null
  }
  for (let i = 1; i < c.argc && options.first === 0; i++) {
    const more = c.argc - i - 1
    if (more > 0 && c.is(i, 'BLOCK')) {
      options.until = blockUntil(c, ++i)
      if (Number.isNaN(options.until)) return null
    } else if (more > 0 && c.is(i, 'COUNT')) {
      const count = c.int64(++i)
      if (count === null) return refuse(ERR_NOT_INTEGER)
      options.count = count <= 0n ? Infinity : Number(count)
    } else if (more > 0 && (c.is(i, 'MAXCOUNT') || c.is(i, 'MAXSIZE'))) {
      const [name, most] = [c.text(i).toUpperCase(), c.int64(++i)]
      if (most === null || most <= 0n)
        return refuse(most === null ? ERR_NOT_INTEGER : `ERR ${name} must be a positive integer`)
      options.limit[name === 'MAXSIZE' ? 'bytesMax' : 'entriesMax'] = Number(most)
    } else if (more > 0 && c.is(i, 'STREAMS')) {
      if (more % 2 === 1) return refuse(unbalanced(c, isGroup))
      options.first = i + 1
      options.streams = more / 2
    } else if (more > 1 && c.is(i, 'GROUP')) {
      if (!isGroup) return refuse(onlyOfGroup('GROUP'))
      options.group = i + 1
      i += 2
    } else if (more > 0 && c.is(i, 'CLAIM')) {
      if (!isGroup) return refuse(onlyOfGroup('CLAIM'))
      const ms = c.int64(++i)
      if (ms === null) return refuse('ERR min-idle-time is not an integer or out of range')
      if (ms < 0n) return refuse('ERR min-idle-time must be a positive integer')
      options.claimAfterMs = Number(ms)
    } else if (c.is(i, 'NOACK')) {
      if (!isGroup) return refuse(onlyOfGroup('NOACK'))
      options.isWithoutAck = true
    } else return refuse(ERR_SYNTAX)
  }
  if (options.first === 0) return refuse(ERR_SYNTAX)
  if (isGroup && options.group === 0) return refuse('ERR Missing GROUP option for XREADGROUP')
  const isBelowCount = options.count !== Infinity && options.limit.entriesMax < options.count
  return isBelowCount ? refuse('ERR MAXCOUNT must be greater than or equal to COUNT') : options
}

function unbalanced({command}: Context, isGroup: boolean): string {
  const symbol = isGroup ? '>' : '$'
  return `ERR Unbalanced '${command.fullName}' list of streams: for each stream key an ID or '${symbol}' must be specified.`
}

function onlyOfGroup(option: string): string {
  return `ERR The ${option} option is only supported by XREADGROUP. You called XREAD instead.`
}

function blockUntil(c: Context, i: number): number {
  const ms = c.int64(i)
  const error =
    ms === null
      ? 'ERR timeout is not an integer or out of range'
      : ms < 0n
        ? 'ERR timeout is negative'
        : ms + BigInt(Math.floor(c.now)) >= LONG_MAX
          ? 'ERR timeout is out of range'
          : null
  if (error === null) return ms === 0n ? Infinity : c.now + Number(ms)
  c.fail(error)
  return Number.NaN
}

/** The position from which one stream is read. */
export interface StreamPosition {
  /** The index of the stream's key argument. */
  readonly key: number
  /** Read the entries after this id. Null (`>`): those that were not delivered to the group yet. */
  readonly after: Id | null
  readonly group: Group | null
}

function meaningless(symbol: string): string {
  return (
    `ERR The ${symbol} ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying ` +
    `a proper ID, or use the > ID to get new messages. The ${symbol} ID would just return an empty result set.`
  )
}

/** Where each stream is to be read; null if the error is written. */
export function positionsOf(c: Context, {first, streams, group}: ReadOptions): StreamPosition[] | null {
  const positions: StreamPosition[] = []
  for (let key = first; key < first + streams; key++) {
    if (!openStreamToRead(c, key)) return null
    const found = group === 0 || c.node === 0 ? null : c.types.streams.groups.group(c.node, c.copy(group))
    if (group !== 0 && found === null) {
      noGroup(c, "No such key '$key' or consumer group '$group' in XREADGROUP with GROUP option", key, group)
      return null
    }
    const after = positionOf(c, key + streams, group !== 0)
    if (after === undefined) return null
    positions.push({key, after, group: found})
  }
  return positions
}

/** Parses argument `i` as a position in the open stream. Undefined if an error was written. */
function positionOf(c: Context, i: number, isGroup: boolean): Id | null | undefined {
  const text = c.text(i)
  if (text === '$' || text === '+') {
    if (isGroup) c.fail(meaningless(text))
    if (isGroup) return undefined
    const lastId = c.node === 0 ? 0n : c.types.streams.parts.head.lastId(c.node)
    return text === '$' || lastId === 0n ? lastId : lastId - 1n
  }
  if (text === '>') {
    if (isGroup) return null
    c.fail('ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.')
    return undefined
  }
  return idArgument(c, i) ?? undefined
}

/**
 * Copies the request with each `$` replaced by its id. A blocked request runs again when the stream changes, and `$`
 * must still mean the last id at the time of the call.
 */
export function withLastIds(c: Context, {first, streams}: ReadOptions, positions: readonly StreamPosition[]): Request {
  const request = new Request()
  const words: Buffer[] = []
  let at = 0
  for (let i = 0; i < c.argc; i++) {
    const position = positions[i - first - streams]
    const isLast = position !== undefined && i >= first + streams && c.text(i) === '$'
    const word = isLast ? Buffer.from(formatId(position.after ?? ID_MAX)) : c.copy(i)
    request.off[i] = at
    request.len[i] = word.length
    at += word.length
    words.push(word)
  }
  request.argc = c.argc
  request.isTagged = c.request.isTagged
  request.buf = Buffer.concat(words)
  return request
}
