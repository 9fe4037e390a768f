/** The keys and requests of spread.test.ts. */
import {expect} from 'vitest'
import {keyBucket} from '../../../../src/base/crc16.ts'
import {tagBucket} from '../../../../src/base/database-tag.ts'
import {plainReply, type PlainReply} from '../../../support/plain-reply.ts'
import {pipeline} from '../../live-node.ts'
import type {Arg, RawConnection} from '../../../support/raw-connection.ts'

export type Line = string | readonly Arg[]

export const NAMES = Array.from({length: 300}, (_, i) => `key:${i}`)
/** A name without a tag in the bucket of database 1. */
export const NEIGHBOUR = Array.from({length: 100_000}, (_, i) => `n${i}`).find(
  (name) => keyBucket(Buffer.from(name), 0, name.length) === tagBucket(1),
)!

const textOf = (reply: PlainReply): unknown =>
  reply instanceof Error ? reply.message : Array.isArray(reply) ? reply.map(textOf) : reply

export async function send(connection: RawConnection, ...lines: Line[]): Promise<unknown[]> {
  const requests = lines.map((line) => (typeof line === 'string' ? line.split(' ') : line))
  return (await pipeline(connection, requests)).map((raw) => textOf(plainReply(raw)))
}

/** Reads pushes until they have named all of these. */
export async function untilHeard(connection: RawConnection, names: readonly string[]): Promise<string> {
  let heard = ''
  while (!names.every((name) => heard.includes(name))) heard += (await connection.reply()).toString()
  return heard
}

export async function scanAll(client: RawConnection, from = '0', ...options: Arg[]): Promise<string[]> {
  const names: string[] = []
  let cursor = from
  do {
    const [next, keys] = (await send(client, ['SCAN', cursor, ...options]))[0] as [string, string[]]
    names.push(...keys)
    cursor = next
    expect(Number.isSafeInteger(Number(cursor))).toBe(true)
  } while (cursor !== '0')
  return names.sort()
}
