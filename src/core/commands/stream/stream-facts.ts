/** The values that XINFO reports about a stream and a group's position in it. */
import {isLarge} from '../../storage/keyspace/node.ts'
import {replyId} from '../../storage/types/stream/id.ts'
import {NOT_KNOWN} from '../../storage/types/stream/part-value.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {Group} from '../../storage/types/stream/part-value.ts'
import type {StreamStore} from '../../storage/types/stream/stream-store.ts'

export function replyCount(out: ReplyWriter, count: bigint): void {
  if (count === NOT_KNOWN) out.null()
  else out.bigint(count)
}

/** The seven pairs that all forms of XINFO STREAM begin with. The radix tree fields describe kv's index of blocks. */
export function replyStream(out: ReplyWriter, store: StreamStore, node: number): void {
  const {head} = store.parts
  const entries = head.entries(node)
  const blocks = isLarge(store.memory, node) ? store.parts.index(node).length : Math.min(1, entries)
  out.bulkString('length')
  out.integer(entries)
  out.bulkString('radix-tree-keys')
  out.integer(blocks)
  out.bulkString('radix-tree-nodes')
  out.integer(blocks + 1)
  out.bulkString('last-generated-id')
  replyId(out, head.lastId(node))
  out.bulkString('max-deleted-entry-id')
  replyId(out, head.deletedId(node))
  out.bulkString('entries-added')
  out.bigint(head.added(node))
  out.bulkString('recorded-first-entry-id')
  replyId(out, store.firstId(node))
}

/**
 * Replies with the number of entries that were not delivered to the group yet; null if deletions make that uncertain.
 */
export function replyLag(out: ReplyWriter, store: StreamStore, node: number, {lastId, entriesRead}: Group): void {
  const {head} = store.parts
  const added = head.added(node)
  const deletedId = head.deletedId(node)
  const hasGap = head.entries(node) > 0 && deletedId !== 0n && lastId <= deletedId
  const read = entriesRead !== NOT_KNOWN && !hasGap ? entriesRead : readUpTo(store, node, lastId)
  if (added === 0n) out.integer(0)
  else if (read === NOT_KNOWN) out.null()
  else out.bigint(added - read)
}

/**
 * The number of entries that were ever added up to this id, estimated as Redis does. NOT_KNOWN if deletions make that
 * uncertain.
 */
export function readUpTo(store: StreamStore, node: number, id: bigint): bigint {
  const {head} = store.parts
  const added = head.added(node)
  const entries = BigInt(head.entries(node))
  const lastId = head.lastId(node)
  const deletedId = head.deletedId(node)
  if (added === 0n) return 0n
  if (entries === 0n && id <= lastId) return added
  if (id !== 0n && id < deletedId) return NOT_KNOWN
  if (id >= lastId) return id === lastId ? added : NOT_KNOWN
  const firstId = store.firstId(node)
  if (deletedId !== 0n && deletedId >= firstId) return NOT_KNOWN
  return id < firstId ? added - entries : id === firstId ? added - entries + 1n : NOT_KNOWN
}
