/** XINFO: describes a stream, its groups and their consumers. */
import {ERR_NOT_INTEGER, ERR_NO_SUCH_KEY} from '../../execution/context.ts'
import {startSteps} from '../../execution/running/generator-job.ts'
import {LockedKey} from '../../execution/running/locked-key.ts'
import {ITEM_COST, byName} from './by-name.ts'
import {noGroup, openStreamToRead, wrongSubcommand} from './access.ts'
import {replyEntryAt} from './entries.ts'
import {replyId} from '../../storage/types/stream/id.ts'
import {giveFullInfo} from './jobs-info.ts'
import {PartName} from '../../storage/types/stream/part-name.ts'
import {replyCount, replyLag, replyStream} from './stream-facts.ts'
import type {Context} from '../../execution/context.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Consumer, Group} from '../../storage/types/stream/part-value.ts'

const KEY = 2
/** The number of entries of each kind that FULL shows without COUNT. */
const COUNT_DEFAULT = 10
/** A longer list of groups or consumers is a job. */
const LISTED_AT_ONCE_MAX = 100

/** Opens the stream; false if the error is written. */
function open(c: Context): boolean {
  if (!openStreamToRead(c, KEY)) return false
  if (c.node === 0) c.fail(ERR_NO_SUCH_KEY)
  return c.node !== 0
}

export function stream(c: Context): void {
  if (!open(c)) return
  if (c.argc === 3) return brief(c)
  if ((c.argc !== 4 && c.argc !== 6) || !c.is(3, 'FULL') || (c.argc === 6 && !c.is(4, 'COUNT'))) {
    return wrongSubcommand(c)
  }
  const wanted = c.argc === 6 ? c.int64(5) : BigInt(COUNT_DEFAULT)
  if (wanted === null) return c.fail(ERR_NOT_INTEGER)
  const count = wanted < 0n ? COUNT_DEFAULT : wanted === 0n ? Infinity : Number(wanted)
  const key = new LockedKey(c, KEY)
  startSteps(c, {isReadOnly: true}, (job) => giveFullInfo(job, key, count))
}

function brief(c: Context): void {
  const {out} = c
  const {streams} = c.types
  const {cursor} = streams
  const name = new PartName()
  const hasEntries = streams.parts.head.entries(c.node) > 0
  out.map(10)
  replyStream(out, streams, c.node)
  out.bulkString('groups')
  out.integer(streams.parts.head.groups(c.node))
  for (const which of ['first-entry', 'last-entry']) {
    out.bulkString(which)
    if (!hasEntries) {
      out.null()
      continue
    }
    if (which === 'first-entry') cursor.seek(c.node, name.entry(0n))
    else cursor.seekBefore(c.node, name.groups())
    cursor.at.readName(name)
    replyEntryAt(out, cursor, name)
  }
}

/** The groups of a stream, or the consumers of a group. */
interface Listing<T> {
  readonly count: number
  all(node: number): T[]
  from(node: number, number: number): T | null
  write(out: ReplyWriter, node: number, item: T): void
}

function list<T extends Group | Consumer>(c: Context, listing: Listing<T>): void {
  if (listing.count <= LISTED_AT_ONCE_MAX) {
    const all = listing.all(c.node)
    c.out.array(all.length)
    for (const item of all) listing.write(c.out, c.node, item)
    return
  }
  const key = new LockedKey(c, KEY)
  startSteps(c, {isReadOnly: true}, function* ({out}) {
    const all = yield* byName((number) => listing.from(key.find(), number))
    out.array(all.length)
    for (const item of all) {
      listing.write(out, key.find(), item)
      yield ITEM_COST
    }
  })
}

export function groups(c: Context): void {
  if (!open(c)) return
  const {streams} = c.types
  list<Group>(c, {
    count: streams.parts.head.groups(c.node),
    all: (node) => streams.groups.groups(node),
    from: (node, number) => streams.groups.groupFrom(node, number),
    write(out, node, group) {
      out.map(6)
      out.bulkString('name')
      out.bulkBuffer(group.name)
      out.bulkString('consumers')
      out.integer(streams.groups.countConsumers(node, group.number))
      out.bulkString('pending')
      out.integer(streams.groups.countPending(node, group.number))
      out.bulkString('last-delivered-id')
      replyId(out, group.lastId)
      out.bulkString('entries-read')
      replyCount(out, group.entriesRead)
      out.bulkString('lag')
      replyLag(out, streams, node, group)
    },
  })
}

export function consumers(c: Context): void {
  if (!open(c)) return
  const {now} = c
  const found = c.types.streams.groups
  const group = found.group(c.node, c.copy(3))
  if (group === null) return noGroup(c, "No such consumer group '$group' for key name '$key'", KEY, 3)
  list<Consumer>(c, {
    count: found.countConsumers(c.node, group.number),
    all: (node) => found.consumers(node, group.number),
    from: (node, number) => found.consumerFrom(node, group.number, number),
    write(out, node, {number, name, seen, active}) {
      out.map(4)
      out.bulkString('name')
      out.bulkBuffer(name)
      out.bulkString('pending')
      out.integer(found.countPending(node, group.number, number))
      out.bulkString('idle')
      out.integer(Math.max(0, now - seen))
      out.bulkString('inactive')
      out.integer(active < 0 ? -1 : now - active)
    },
  })
}
