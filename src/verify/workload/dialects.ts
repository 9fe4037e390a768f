/**
 * The commands for each kind of queue: a list (used from one end to the other, or from both), a set, or a sorted set
 * with growing scores.
 */
import type {Reply, Request} from './types.ts'

export type End = 'LEFT' | 'RIGHT'

export interface Dialect {
  /** What is pushed first is taken first. */
  readonly isInOrder: boolean
  /** `end`: at which jobs are taken, as `takeAt` says. */
  push(key: string, values: readonly string[], end: End): Request
  take(key: string, count: number, end: End): Request
  /** Waits for one; absent: it cannot. `seconds`: 0 for ever. */
  wait?(key: string, seconds: string, end: End): Request
  /** All that is there. */
  read(key: string): Request
  /** What `read` was answered, the next to be taken in front. */
  order(values: string[]): string[]
  /** Is this one there? */
  has(key: string, value: string): Request
  isThere(reply: Reply | undefined): boolean
  /** Takes this one: 1, or 0 if it is not there. */
  remove(key: string, value: string): Request
  /** At which end jobs are taken; null: at any. */
  readonly takeAt: End | null
  /** Jobs can be moved to a list, in one step. */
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

/** Names of values are numbers that grow. */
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

/** That of the queue with this number. */
export function dialectOf(number: number): Dialect {
  return DIALECTS[number % DIALECTS.length]!
}

/** What was taken: scores are left out. */
export function valuesOf(reply: Reply | undefined): string[] {
  const values = Array.isArray(reply) ? (reply as readonly Reply[]) : [reply]
  return values.filter((value) => typeof value === 'string' && !/^\d+$/.test(value)) as string[]
}
