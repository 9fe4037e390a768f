/** Converts replies to plain JavaScript values, and to the result types of the library's methods. */
import {ClientError, ReplyError} from '../errors.ts'
import {isError, isList, isTagged, replyEntries, replyPairs, replyText, type Reply} from './reply.ts'

/**
 * A reply in plain JavaScript: strings (buffers on demand), numbers (bigints past 2^53), null, arrays (sets are arrays
 * as well), maps. An error inside an array, as EXEC may have it, is a `ReplyError`.
 */
export type KvReply =
  null | boolean | number | bigint | string | Buffer | ReplyError | readonly KvReply[] | ReadonlyMap<KvReply, KvReply>

export function plainReply(reply: Reply): KvReply {
  if (isList(reply)) return reply.map(plainReply)
  if (!isTagged(reply)) return reply
  switch (reply.kind) {
    case 'error':
      return new ReplyError(reply.text)
    case 'double':
    case 'bigNumber':
      return reply.value
    case 'verbatim':
      return reply.data.toString()
    case 'set':
      return reply.items.map(plainReply)
    case 'map':
      return new Map(reply.entries.map(([key, value]) => [plainReply(key), plainReply(value)]))
  }
}

export function toText(reply: Reply): string | null {
  return typeof reply === 'string' || reply === null ? reply : (replyText(reply) ?? unexpected(reply, 'a string'))
}

export function toBuffer(reply: Reply): Buffer | null {
  if (Buffer.isBuffer(reply) || reply === null) return reply
  return typeof reply === 'string' ? Buffer.from(reply) : unexpected(reply, 'a string')
}

export function toInteger(reply: Reply): number {
  if (typeof reply === 'number') return reply
  if (typeof reply !== 'bigint') return unexpected(reply, 'an integer')
  throw new ClientError(
    'E_PROTOCOL',
    'done',
    `The answer, ${reply}, is larger than a number holds exactly.`,
    'Use send().',
  )
}

/** 1 and 0 as yes and no. */
export function toBoolean(reply: Reply): boolean {
  return typeof reply === 'boolean' ? reply : toInteger(reply) > 0
}

/** OK is true; null, which means that a condition did not hold, is false. */
export function toIsDone(reply: Reply): boolean {
  if (reply === 'OK') return true
  return reply === null ? false : unexpected(reply, 'OK')
}

/** Converts the reply of PTTL or a related command: -2 (missing) becomes null, and -1 (no expiry) Infinity. */
export function toTtlMs(reply: Reply): number | null {
  const ms = toInteger(reply)
  return ms === -2 ? null : ms === -1 ? Infinity : ms
}

export function toList(reply: Reply): readonly Reply[] {
  return isList(reply) ? reply : isTagged(reply) && reply.kind === 'set' ? reply.items : unexpected(reply, 'a list')
}

/** A score, which is a number or its text. */
export function toScore(reply: Reply): number {
  if (isTagged(reply) && reply.kind === 'double') return reply.value
  const text = replyText(reply)
  const value = text === undefined || text === '' ? Number.NaN : Number(text.replace(/^([+-]?)inf$/i, '$1Infinity'))
  return Number.isNaN(value) ? unexpected(reply, 'a score') : value
}

/** A score; null if there is none. */
export function toScoreOrNull(reply: Reply): number | null {
  return reply === null ? null : toScore(reply)
}

/** Converts members with their scores, in order, from either nested pairs or a flat list. */
export function toScored<T>(reply: Reply, of: (reply: Reply) => T | null): [T, number][] {
  const items = toList(reply)
  const pairs = items.length > 0 && isList(items[0]!) ? items.map(toList) : replyPairs(items)
  return pairs.map(([member, score]) => [of(member ?? null) ?? unexpected(reply, 'members'), toScore(score ?? null)])
}

export function toTexts(reply: Reply): string[] {
  return toList(reply).map((item) => toText(item) ?? unexpected(item, 'a string'))
}

export function toBuffers(reply: Reply): Buffer[] {
  return toList(reply).map((item) => toBuffer(item) ?? unexpected(item, 'a string'))
}

/** Converts a map reply, using `of` for the values. */
export function toMap<T>(reply: Reply, of: (reply: Reply) => T | null): Map<string, T> {
  const entries = replyEntries(reply)
  if (!entries) return unexpected(reply, 'a map')
  return new Map(
    entries.map(([name, value]) => [
      toText(name) ?? unexpected(name, 'a string'),
      of(value) ?? unexpected(value, 'a string'),
    ]),
  )
}

/** Throws E_PROTOCOL with the outcome `done`: the command ran, but its reply has an unexpected shape. */
export function unexpected(reply: Reply, wanted: string): never {
  const said = isError(reply) ? reply.text : JSON.stringify(plainReply(reply), bigintText)
  throw new ClientError('E_PROTOCOL', 'done', `The answer is ${said?.slice(0, 100)}, not ${wanted}.`)
}

function bigintText(_name: string, value: unknown): unknown {
  return typeof value === 'bigint' ? String(value) : value
}
