/**
 * What was stored when the fixtures of a release were made: every kind of key that it had. Times lie so far ahead that
 * they never come.
 */
import {withConnection, type Arg} from '../support/raw-connection.ts'

export const EXPIRES_AT = 4_102_444_800_000
const LARGE_FIELDS = 600

/** Requests that make the content, and what reads it back. */
export const WRITES: readonly (readonly Arg[])[] = [
  ['SET', 'plain', 'value'],
  ['SET', '', 'the empty key'],
  ['SET', 'empty', ''],
  ['SET', Buffer.from([0, 255, 13, 10]), Buffer.from([1, 0, 254, 10])],
  ['SET', 'expires', 'later', 'PXAT', EXPIRES_AT],
  ['SET', 'long', 'x'.repeat(100_000)],
  ['HSET', 'map', 'a', '1', 'b', ''],
  ['HSET', 'map-expires', 'a', '1'],
  ['PEXPIREAT', 'map-expires', EXPIRES_AT],
  ['HSET', 'field-expires', 'a', '1', 'b', '2'],
  ['HPEXPIREAT', 'field-expires', EXPIRES_AT, 'FIELDS', 1, 'a'],
  ['HSET', 'large', ...Array.from({length: LARGE_FIELDS}, (_, i) => [`field-${i}`, i]).flat()],
  ['SET', 'gone', 'soon'],
  ['DEL', 'gone'],
  ...Array.from({length: 300}, (_, i) => ['SET', `key:${i}`, `value ${i}`]),
]

export const READS: readonly (readonly Arg[])[] = [
  ['DBSIZE'],
  ['GET', 'plain'],
  ['GET', ''],
  ['GET', 'empty'],
  ['GET', Buffer.from([0, 255, 13, 10])],
  ['GET', 'expires'],
  ['PEXPIRETIME', 'expires'],
  ['STRLEN', 'long'],
  ['HMGET', 'map', 'a', 'b', 'c'],
  ['PEXPIRETIME', 'map-expires'],
  ['HPEXPIRETIME', 'field-expires', 'FIELDS', 2, 'a', 'b'],
  ['HLEN', 'large'],
  ['HGET', 'large', 'field-599'],
  ['GET', 'gone'],
  ...Array.from({length: 300}, (_, i) => ['GET', `key:${i}`]),
]

/** Sends requests to the node that serves all buckets; replies as Latin-1. */
export function send(port: number, requests: readonly (readonly Arg[])[]): Promise<string[]> {
  return withConnection(port, async (connection) => {
    const replies: string[] = []
    for (const request of requests) replies.push(await connection.call(...request))
    return replies
  })
}

/** The replies that the content above gives; the same from every version. */
export const readContent = (port: number): Promise<string[]> => send(port, READS)
