/** Reads the entries after an id from several streams, blocking or not: XREAD XREADGROUP. */
import {TYPE_STREAM} from '../../storage/keyspace/node.ts'
import {waitForKeys} from '../shared/wait-for-keys.ts'
import {asGroup, openStream} from './access.ts'
import {replyRange} from './entries.ts'
import {ID_MAX} from '../../storage/types/stream/id.ts'
import {IdleEntries} from './idle-entries.ts'
import {startStreams} from './jobs-entries.ts'
import {positionsOf, readOptions, withLastIds} from './read-options.ts'
import {giveToConsumer} from './group-read.ts'
import {DIRECT_BUDGET} from './xrange.ts'
import {movedError} from '../../execution/admission/redirects.ts'
import type {Context} from '../../execution/context.ts'
import type {Range} from './entries.ts'
import type {StreamRange} from './jobs-entries.ts'
import type {ReadOptions, StreamPosition} from './read-options.ts'

/** Inserts the reply's header, with the number of streams, before the bytes written since `start`. */
function beginStreams(c: Context, start: number, streams: number): void {
  const {out} = c
  const written = Buffer.from(out.buf.subarray(start, out.pos))
  out.rewind(start)
  if (out.proto === 3) out.map(streams)
  else out.array(streams)
  out.raw(written)
}

/** Writes one stream's key, and the header for its entries. */
function beginStream(c: Context, key: number, entries: number): void {
  if (c.out.proto === 2) c.out.array(2)
  c.replyKey(key)
  c.out.array(entries)
}

/** `start` is where the reply begins. */
function hasRoom(c: Context, {limit}: ReadOptions, start: number, key: number): boolean {
  return !limit.isSet || limit.begin(c.out.pos - start, c.request.len[key]! - c.tagBytes, c.out.proto)
}

export function xread(c: Context): void {
  const options = readOptions(c, false)
  const positions = options === null ? null : positionsOf(c, options)
  if (options === null || positions === null) return
  const start = c.out.pos
  const ranges: StreamRange[] = []
  const limit = options.limit.isSet ? options.limit : undefined
  const budget = limit ? Infinity : DIRECT_BUDGET / positions.length
  let isLong = false
  for (const {key, after} of positions) {
    openStream(c, key)
    if (c.node === 0 || after === null || c.types.streams.topId(c.node) <= after) continue
    if (!hasRoom(c, options, start, key)) break
    const range: Range = {first: after + 1n, last: ID_MAX, count: options.count, isReverse: false, limit}
    ranges.push({key, range})
    isLong ||= !replyRange(c.out, c.types.streams, c.node, range, budget, (entries) => {
      beginStream(c, key, entries)
    })
  }
  if (ranges.length === 0) return waitOrNothing(c, options, positions)
  if (!isLong) return beginStreams(c, start, ranges.length)
  c.out.rewind(start)
  startStreams(c, ranges)
}

function waitOrNothing(c: Context, options: ReadOptions, positions: readonly StreamPosition[]): void {
  if (Number.isNaN(options.until) || c.session.inTransaction) return c.out.nullArray()
  // A READONLY client may read a replica, but must block at the master.
  if (!c.engine.roles.isServing(c.bucket)) return c.fail(movedError(c.engine, c.bucket, c.session))
  const {request} = c
  if (!c.engine.blocking.isRetrying) c.request = withLastIds(c, options, positions)
  // Consumers of a group wait for the same event only if they have the same CLAIM time.
  const group = options.group === 0 ? undefined : `${options.claimAfterMs} ${c.latin1(options.group)}`
  waitForKeys(c, TYPE_STREAM, options.until, group)
  c.request = request
}

export function xreadgroup(c: Context): void {
  const options = readOptions(c, true)
  const positions = options === null ? null : positionsOf(c, options)
  if (options === null || positions === null) return
  const start = c.out.pos
  let given = 0
  let hasFailed = false
  const idle = options.claimAfterMs === null ? null : new IdleEntries(c, options.claimAfterMs)
  asGroup(c, () => {
    for (const position of positions) {
      if (!hasRoom(c, options, start, position.key)) break
      const isGiven = giveToConsumer(c, options, position, idle, (entries) => beginStream(c, position.key, entries))
      hasFailed ||= isGiven === null
      if (isGiven) given++
    }
  })
  if (hasFailed) return
  if (given > 0) return beginStreams(c, start, given)
  waitOrNothing(c, options, positions)
  if (idle !== null) c.engine.blocking.retryAt(c.session, idle.dueAt)
}
