/** Commands for entries that were delivered but not yet acknowledged: XACK XPENDING XCLAIM XAUTOCLAIM. */
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../execution/context.ts'
import {
  asGroup,
  consumerArgument,
  deletePending,
  endArgument,
  idArgument,
  idArguments,
  noGroup,
  openStreamToRead,
  setConsumer,
  setGroup,
  setPending,
  shown,
} from './access.ts'
import {beginScratch, giveScratch, replyEntryAt, scratch} from './entries.ts'
import {parseId, replyId} from '../../storage/types/stream/id.ts'
import {startPending} from './jobs-pending.ts'
import {PartName} from '../../storage/types/stream/part-name.ts'
import {pendingAt} from '../../storage/types/stream/part-value.ts'
import type {Context} from '../../execution/context.ts'
import type {Id} from '../../storage/types/stream/id.ts'
import type {Consumer, Group, Pending} from '../../storage/types/stream/part-value.ts'

const ERR_NO_GROUP = "No such key '$key' or consumer group '$group'"
const CLAIMED_DEFAULT = 100
/** XAUTOCLAIM examines at most COUNT times this many pending entries. */
const TRIES = 10
const CLAIM_COUNT_MAX = (2n ** 63n - 1n) / 16n

/**
 * The group that argument 2 names, of the stream that is argument 1; null if there is none, undefined if the error is
 * written.
 */
function findGroup(c: Context): Group | null | undefined {
  if (!openStreamToRead(c)) return undefined
  return c.node === 0 ? null : c.types.streams.groups.group(c.node, c.copy(2))
}

export function xack(c: Context): void {
  const group = findGroup(c)
  if (group === undefined) return
  if (group === null) return c.out.integer(0)
  const ids = idArguments(c, 3)
  if (ids === null) return
  let count = 0
  c.effects.beginGroup()
  for (const id of ids) {
    if (c.types.streams.pending(c.node, group.number, id) === null) continue
    deletePending(c, 1, group.number, id)
    count++
  }
  c.effects.endGroup()
  c.out.integer(count)
}

export function xpending(c: Context): void {
  if (c.argc === 3) return summary(c)
  if (c.argc < 6 || c.argc > 9) return c.fail(ERR_SYNTAX)
  let from = 3
  let idle = 0
  if (c.is(3, 'IDLE')) {
    const ms = c.int64(4)
    if (ms === null) return c.fail(ERR_NOT_INTEGER)
    if (c.argc < 8) return c.fail(ERR_SYNTAX)
    idle = Number(ms)
    from = 5
  }
  const count = c.int64(from + 2)
  if (count === null) return c.fail(ERR_NOT_INTEGER)
  const first = endArgument(c, from, true)
  const last = first === null ? null : endArgument(c, from + 1, false)
  if (first === null || last === null) return
  const group = findGroup(c)
  if (group === undefined) return
  if (group === null) return noGroup(c, ERR_NO_GROUP, 1, 2)
  const isOfOne = from + 3 < c.argc
  const consumer = isOfOne ? c.types.streams.groups.consumer(c.node, group.number, c.copy(from + 3)) : null
  if (isOfOne && consumer === null) return c.out.array(0)
  const until = idle === 0 ? Infinity : c.now - idle
  const wanted = {group: group.number, consumer, first, last, until, count: Number(count)}
  startPending(c, wanted)
}

/** The summary form of XPENDING: the count, the lowest and the highest id, and the count of each consumer. */
function summary(c: Context): void {
  const group = findGroup(c)
  if (group === undefined) return
  if (group === null) return noGroup(c, ERR_NO_GROUP, 1, 2)
  const {out} = c
  const {cursor, groups} = c.types.streams
  const pending = groups.countPending(c.node, group.number)
  out.array(4)
  out.integer(pending)
  if (pending === 0) {
    out.null()
    out.null()
    return out.nullArray()
  }
  const name = new PartName()
  cursor.seek(c.node, name.pending(group.number, 0n))
  replyId(out, pendingAt(cursor, name, group.number)!.id)
  cursor.seekBefore(c.node, name.behindPending(group.number))
  replyId(out, pendingAt(cursor, name, group.number)!.id)
  const consumers = groups.pendingByConsumer(c.node, group.number)
  out.array(consumers.length)
  for (const {name: one, count} of consumers) {
    out.array(2)
    out.bulkBuffer(one)
    out.bulkInteger(count)
  }
}

interface ClaimOptions {
  /** The delivery time to record, in Unix ms. Default: now. */
  time: number
  /** RETRYCOUNT. If negative, the delivery count is incremented instead. */
  deliveries: bigint
  isForced: boolean
  isJustId: boolean
  lastId: Id
}

/** Null if the error is written. */
function claimOptions(c: Context, first: number): ClaimOptions | null {
  const options: ClaimOptions = {time: c.now, deliveries: -1n, isForced: false, isJustId: false, lastId: 0n}
  const refuse = (error: string): null => {
    c.fail(error)
    return null
  }
  for (let i = first; i < c.argc; i++) {
    const hasMore = i + 1 < c.argc
    if (c.is(i, 'FORCE')) options.isForced = true
    else if (c.is(i, 'JUSTID')) options.isJustId = true
    else if (hasMore && (c.is(i, 'IDLE') || c.is(i, 'TIME'))) {
      const name = c.text(i).toUpperCase()
      const ms = c.int64(++i)
      if (ms === null) return refuse(`ERR Invalid ${name} option argument for XCLAIM`)
      const time = name === 'IDLE' ? c.now - Number(ms) : Number(ms)
      // The client's clock may be ahead of ours.
      options.time = time < 0 || time > c.now ? c.now : time
    } else if (hasMore && c.is(i, 'RETRYCOUNT')) {
      const count = c.int64(++i)
      if (count === null) return refuse('ERR Invalid RETRYCOUNT option argument for XCLAIM')
      options.deliveries = count
    } else if (hasMore && c.is(i, 'LASTID')) {
      const id = idArgument(c, ++i)
      if (id === null) return null
      options.lastId = id
    } else return refuse(`ERR Unrecognized XCLAIM option '${shown(c, i)}'`)
  }
  return options
}

/** The pending entry becomes the consumer's, and is written to `scratch`. */
function claim(c: Context, group: number, pending: Pending, isJustId: boolean): void {
  const {cursor} = c.types.streams
  const name = new PartName().entry(pending.id)
  if (isJustId) replyId(scratch, pending.id)
  else if (cursor.seek(c.node, name)) replyEntryAt(scratch, cursor, name)
  setPending(c, 1, group, pending)
}

function beginClaim(c: Context, group: Group): Consumer | null {
  const consumer = consumerArgument(c, 1, group.number, 3)
  if (consumer !== null) consumer.seen = c.now
  beginScratch(c.out)
  return consumer
}

export function xclaim(c: Context): void {
  const group = findGroup(c)
  if (group === undefined) return
  if (group === null) return noGroup(c, ERR_NO_GROUP, 1, 2)
  const idle = c.int64(4)
  if (idle === null) return c.fail('ERR Invalid min-idle-time argument for XCLAIM')
  const ids: Id[] = []
  for (let i = 5; i < c.argc; i++) {
    const id = parseId(c.text(i), 0n)
    if (id === null) break
    ids.push(id)
  }
  const options = claimOptions(c, 5 + ids.length)
  if (options === null) return
  asGroup(c, () => claimAll(c, group, Number(idle), ids, options))
}

function claimAll(c: Context, group: Group, idle: number, ids: readonly Id[], options: ClaimOptions): void {
  const {lastId, isForced, isJustId, deliveries, time} = options
  const consumer = beginClaim(c, group)
  if (consumer === null) return
  if (lastId > group.lastId) setGroup(c, 1, {...group, lastId})
  let count = 0
  for (const id of ids) {
    const found = c.types.streams.pending(c.node, group.number, id)
    if (!c.types.streams.hasEntry(c.node, id)) {
      if (found !== null) deletePending(c, 1, group.number, id)
      continue
    }
    if (found === null ? !isForced : idle > 0 && c.now - found.time < idle) continue
    const before = found?.deliveries ?? 1n
    const after = deliveries >= 0n ? deliveries : isJustId ? before : before + 1n
    claim(c, group.number, {id, consumer: consumer.number, time, deliveries: after}, isJustId)
    consumer.active = c.now
    count++
  }
  setConsumer(c, 1, group.number, consumer)
  c.out.array(count)
  giveScratch(c.out)
}

export function xautoclaim(c: Context): void {
  const idle = c.int64(4)
  if (idle === null) return c.fail('ERR Invalid min-idle-time argument for XAUTOCLAIM')
  const first = endArgument(c, 5, true)
  if (first === null) return
  let count = CLAIMED_DEFAULT
  let isJustId = false
  for (let i = 6; i < c.argc; i++) {
    if (i + 1 < c.argc && c.is(i, 'COUNT')) {
      const wanted = c.int64(++i)
      if (wanted === null || wanted < 1n || wanted > CLAIM_COUNT_MAX) return c.fail('ERR COUNT must be > 0')
      count = Number(wanted)
    } else if (c.is(i, 'JUSTID')) isJustId = true
    else return c.fail(ERR_SYNTAX)
  }
  const group = findGroup(c)
  if (group === undefined) return
  if (group === null) return noGroup(c, ERR_NO_GROUP, 1, 2)
  asGroup(c, () => claimFrom(c, group, {first, count, idle: Number(idle), isJustId}))
}

interface Scan {
  readonly first: Id
  readonly count: number
  readonly idle: number
  readonly isJustId: boolean
}

function claimFrom(c: Context, group: Group, {first, count, idle, isJustId}: Scan): void {
  const consumer = beginClaim(c, group)
  if (consumer === null) return
  const {cursor} = c.types.streams
  const name = new PartName()
  const found: Pending[] = []
  const deleted = new Set<Pending>()
  let next: Pending | null = null
  let isThere = cursor.seek(c.node, name.pending(group.number, first))
  for (let tries = count * TRIES; isThere; tries--, isThere = cursor.forward()) {
    next = pendingAt(cursor, name, group.number)
    if (next === null || tries === 0 || found.length === count) break
    const isGone = !c.types.streams.hasEntry(c.node, next.id)
    if (isGone) deleted.add(next)
    if (isGone || idle <= 0 || c.now - next.time >= idle) found.push(next)
    next = null
  }
  for (const {id} of deleted) deletePending(c, 1, group.number, id)
  let claimed = 0
  for (const one of found) {
    if (deleted.has(one)) continue
    const deliveries = isJustId ? one.deliveries : one.deliveries + 1n
    claim(c, group.number, {id: one.id, consumer: consumer.number, time: c.now, deliveries}, isJustId)
    consumer.active = c.now
    claimed++
  }
  setConsumer(c, 1, group.number, consumer)
  c.out.array(3)
  replyId(c.out, next?.id ?? 0n)
  c.out.array(claimed)
  giveScratch(c.out)
  c.out.array(deleted.size)
  for (const {id} of deleted) replyId(c.out, id)
}
