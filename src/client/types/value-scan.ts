/**
 * HSCAN, SSCAN and ZSCAN over one value. A cursor is valid only on the node that issued it. If the bucket has moved and
 * another node answers, the scan starts over there, and skips what it has already returned.
 */
import {bucketOf, type Key} from '../routing/key-bucket.ts'
import {toBuffer, toList, toScore, unexpected} from '../protocol/plain-reply.ts'
import {replyText, type Reply} from '../protocol/reply.ts'
import {CLIENT_SCAN_COUNT} from '../limits.ts'
import type {Command} from '../commands/command.ts'
import type {Connection} from '../connection/connection.ts'
import type {CallOptions} from '../options.ts'
import type {Router} from '../routing/router.ts'

export interface IterateOptions extends CallOptions {
  /** Only fields or members that match: `*`, `?`, `[a-z]`, as in Redis. */
  readonly match?: string
  /** About how many fields or members to fetch per request. Default 500. */
  readonly count?: number
}

/** One page of a scan: the next cursor, the items, and the connection that returned them. */
export interface ScanPage {
  readonly cursor: string
  readonly items: readonly Buffer[]
  readonly from: Connection
}

/** As `iterateMapBuffers`, as text. */
export async function* iterateMap(
  router: Router,
  key: Key,
  options: IterateOptions,
): AsyncGenerator<[string, string], void, void> {
  for await (const [field, value] of iterateMapBuffers(router, key, options)) yield [field.toString(), value.toString()]
}

export async function* iterateMapBuffers(
  router: Router,
  key: Key,
  options: IterateOptions,
): AsyncGenerator<[Buffer, Buffer], void, void> {
  for await (const [field, value] of scanValue(router, 'HSCAN', key, 2, options)) yield [field!, value!]
}

export async function* iterateSet(
  router: Router,
  key: Key,
  options: IterateOptions,
): AsyncGenerator<string, void, void> {
  for await (const [member] of scanValue(router, 'SSCAN', key, 1, options)) yield member!.toString()
}

export async function* iterateSetBuffers(
  router: Router,
  key: Key,
  options: IterateOptions,
): AsyncGenerator<Buffer, void, void> {
  for await (const [member] of scanValue(router, 'SSCAN', key, 1, options)) yield member!
}

export async function* iterateSortedSet(
  router: Router,
  key: Key,
  options: IterateOptions,
): AsyncGenerator<[string, number], void, void> {
  for await (const [member, score] of iterateSortedSetBuffers(router, key, options)) yield [member.toString(), score]
}

export async function* iterateSortedSetBuffers(
  router: Router,
  key: Key,
  options: IterateOptions,
): AsyncGenerator<[Buffer, number], void, void> {
  for await (const [member, score] of scanValue(router, 'ZSCAN', key, 2, options)) yield [member!, toScore(score!)]
}

function scanValue(
  router: Router,
  name: string,
  key: Key,
  size: number,
  options: IterateOptions,
): AsyncGenerator<readonly Buffer[], void, void> {
  return followCursor(router, {head: [name, key], tail: [], bucket: bucketOf(key), size}, options)
}

interface Walk {
  /** The words before the cursor, and those at the end. */
  readonly head: readonly Key[]
  readonly tail: readonly string[]
  readonly bucket: number
  readonly size: number
}

/**
 * Yields each element once, as a group of `size` items. The first item is the name, by which duplicates are detected.
 */
export async function* followCursor(
  router: Router,
  {head, tail, bucket, size}: Walk,
  options: IterateOptions,
): AsyncGenerator<readonly Buffer[], void, void> {
  const {match, count = CLIENT_SCAN_COUNT} = options
  const filter = match === undefined ? [] : ['MATCH', match]
  // The names returned so far, as latin1. Not needed for a small value, which comes in one page.
  let seen: Set<string> | undefined
  let cursor = '0'
  let from: Connection | undefined
  for (;;) {
    const args = [...head, cursor, ...filter, 'COUNT', count, ...tail]
    const page: ScanPage = await router.run(() => scanCommand(args, bucket), options)
    const isElsewhere = cursor !== '0' && page.from !== from
    from = page.from
    cursor = isElsewhere ? '0' : page.cursor
    if (isElsewhere) continue
    if (cursor !== '0') seen ??= new Set()
    for (let i = 0; i < page.items.length; i += size) {
      if (seen) {
        const known = page.items[i]!.toString('latin1')
        if (seen.has(known)) continue
        seen.add(known)
      }
      yield page.items.slice(i, i + size)
    }
    if (cursor === '0') return
  }
}

function scanCommand(args: Command<unknown>['args'], bucket: number): Command<ScanPage> {
  return {args, bucket, isRead: true, isText: false, convert: toScanPage}
}

function toScanPage(reply: Reply, from: Connection): ScanPage {
  const [cursor, items] = toList(reply)
  const buffers = toList(items ?? null).map((item) => toBuffer(item) ?? unexpected(item, 'a string'))
  return {cursor: replyText(cursor) ?? unexpected(reply, 'a cursor'), items: buffers, from}
}
