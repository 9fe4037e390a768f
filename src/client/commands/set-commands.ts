/** The commands behind the methods of sets: arguments in, typed answer out. Pure. */
import {commonBucket, usage, type Command} from './command.ts'
import {read, write, type Value} from './commands.ts'
import {toBoolean, toBuffer, toBuffers, toInteger, toList, toText, toTexts} from '../protocol/plain-reply.ts'
import type {Key} from '../routing/key-bucket.ts'
import type {Reply} from '../protocol/reply.ts'
import type {Argument} from '../../resp/request-encoder.ts'

/** How several sets become one. */
export type Combination = 'UNION' | 'INTER' | 'DIFF'

export function setAdd(key: Key, members: readonly Value[]): Command<number> {
  if (members.length === 0) throw usage('There is nothing to add.', 'Give at least one member.')
  return write(['SADD', key, ...members], toInteger)
}

export function setDelete(key: Key, members: readonly Value[]): Command<number> {
  return write(['SREM', key, ...members], toInteger)
}

export function setHas(key: Key, member: Value): Command<boolean> {
  return read(['SISMEMBER', key, member], toBoolean)
}

export function setHasMany(key: Key, members: readonly Value[]): Command<boolean[]> {
  return read(['SMISMEMBER', key, ...members], (reply) => toList(reply).map(toBoolean))
}

export function setSize(key: Key): Command<number> {
  return read(['SCARD', key], toInteger)
}

export function setGetAll(key: Key): Command<Set<string>> {
  return read(['SMEMBERS', key], toTextSet)
}

export function setGetAllBuffers(key: Key): Command<Buffer[]> {
  return read(['SMEMBERS', key], toBuffers, false)
}

export function setRandom(key: Key): Command<string | null> {
  return read(['SRANDMEMBER', key], toText)
}

export function setRandomBuffer(key: Key): Command<Buffer | null> {
  return read(['SRANDMEMBER', key], toBuffer, false)
}

export function setRandomMany(key: Key, count: number): Command<string[]> {
  return read(['SRANDMEMBER', key, count], toTexts)
}

export function setPop(key: Key): Command<string | null> {
  return write(['SPOP', key], toText)
}

export function setPopBuffer(key: Key): Command<Buffer | null> {
  return write(['SPOP', key], toBuffer, false)
}

export function setPopMany(key: Key, count: number): Command<string[]> {
  return write(['SPOP', key, count], toTexts)
}

export function setMove(key: Key, to: Key, member: Value): Command<boolean> {
  return {...write(['SMOVE', key, to, member], toBoolean), bucket: commonBucket([key, to])}
}

export function setCombine(how: Combination, keys: readonly Key[]): Command<Set<string>> {
  return combined([`S${how}`, ...keys], keys, toTextSet)
}

/** A `limit` of 0 means no limit. */
export function setIntersectionSize(keys: readonly Key[], limit: number): Command<number> {
  return combined(['SINTERCARD', keys.length, ...keys, 'LIMIT', limit], keys, toInteger)
}

export function setStore(how: Combination, to: Key, keys: readonly Key[]): Command<number> {
  if (keys.length === 0) throw usage('There is no set to make it from.', 'Give at least one key.')
  return {...write([`S${how}STORE`, to, ...keys], toInteger), bucket: commonBucket([to, ...keys])}
}

function combined<T>(args: readonly Argument[], keys: readonly Key[], convert: (reply: Reply) => T): Command<T> {
  return {args, bucket: commonBucket(keys), isRead: true, isText: true, convert}
}

function toTextSet(reply: Reply): Set<string> {
  return new Set(toTexts(reply))
}
