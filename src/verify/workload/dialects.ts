/**
 * The commands for each kind of queue: a list (used from one end to the other, or from both), a set, or a sorted set
 * with growing scores.
 */
import type {Reply, Request} from './types.ts'

export type End = 'LEFT' | 'RIGHT'

export interface Dialect {
  /** True if jobs are taken in the order in which they were pushed. */
  readonly isInOrder: boolean
  /** `end` is the end at which jobs are taken, so a list is pushed at the other one. */
  push(key: string, values: readonly string[], end: End): Request
  take(key: string, count: number, end: End): Request
  /** A blocking take of one job, if the type has one. `seconds` is the timeout, and '0' means none. */
  wait?(key: string, seconds: string, end: End): Request
  /** Reads all jobs. */
  read(key: string): Request
  /** Orders the reply to `read` so that the next job to be taken comes first. */
  order(values: string[]): string[]
  /** Looks for one job. `isThere` interprets the reply. */
  has(key: string, value: string): Request
  isThere(reply: Reply | undefined): boolean
  /** Removes one job. The reply is 1, or 0 if the job is not there. */
  remove(key: string, value: string): Request
  /** The end at which jobs are taken, or null for either. */
  readonly takeAt: End | null
  /** True for lists, whose jobs can be moved to another list atomically. */
  readonly isList: boolean
}

function list(takeAt: End | null): Dialect {
  return {
    isInOrder: takeAt !== null,
    takeAt,
    isList: true,
    push: (key, values, end) => [end === 'LEFT' ? 'RPUSH' : 'LPUSH', key, ...values],
    take: (key, count, end) => [end === 'LEFT' ? 'LPOP' : 'RPOP', key, ...(count > 1 ? [String(count)] : [])],
    wait: (key, seconds, end) => [end === 'LEFT' ? 'BLPOP' : 'BRPOP', key, seconds],
    read: (key) => ['LRANGE', key, '0', '-1'],
    order: (values) => (takeAt === 'RIGHT' ? values.reverse() : values),
    has: (key, value) => ['LPOS', key, value],
    isThere: (reply) => reply !== null,
    remove: (key, value) => ['LREM', key, '1', value],
  }
}

const SET: Dialect = {
  isInOrder: false,
  takeAt: null,
  isList: false,
  push: (key, values) => ['SADD', key, ...values],
  take: (key, count) => ['SPOP', key, ...(count > 1 ? [String(count)] : [])],
  read: (key) => ['SMEMBERS', key],
  order: (values) => values,
  has: (key, value) => ['SISMEMBER', key, value],
  isThere: (reply) => reply === 1,
  remove: (key, value) => ['SREM', key, value],
}

/** A job's score is the number in its name, so later jobs have higher scores. */
function scoreOf(value: string): string {
  return /\d+/.exec(value)![0]
}

const SORTED_SET: Dialect = {
  isInOrder: true,
  takeAt: 'LEFT',
  isList: false,
  push: (key, values) => ['ZADD', key, ...values.flatMap((value) => [scoreOf(value), value])],
  take: (key, count) => ['ZPOPMIN', key, String(count)],
  wait: (key, seconds) => ['BZPOPMIN', key, seconds],
  read: (key) => ['ZRANGE', key, '0', '-1'],
  order: (values) => values,
  has: (key, value) => ['ZSCORE', key, value],
  isThere: (reply) => reply !== null,
  remove: (key, value) => ['ZREM', key, value],
}

const DIALECTS: readonly Dialect[] = [list('LEFT'), list('RIGHT'), SET, SORTED_SET, list(null)]

export function dialectOf(number: number): Dialect {
  return DIALECTS[number % DIALECTS.length]!
}

/** Returns the jobs in a reply, without scores. */
export function valuesOf(reply: Reply | undefined): string[] {
  const values = Array.isArray(reply) ? (reply as readonly Reply[]) : [reply]
  return values.filter((value) => typeof value === 'string' && !/^\d+$/.test(value)) as string[]
}
