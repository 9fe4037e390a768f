/**
 * ACL LOG. Each node logs what it has denied. On the standalone port the logs of all nodes are merged by time, and the
 * entries are numbered as if one server had logged them.
 */
import {ERR_NOT_INTEGER} from '../../../execution/context.ts'
import {subcommandSyntax} from '../../../execution/admission/unknown.ts'
import {onAllNodes, procedure} from '../../../execution/cluster-wide/whole-cluster.ts'
import type {ReplyWriter} from '../../../../resp/reply-writer.ts'
import type {LoggedDenial} from '../../../execution/acl/denial-log.ts'
import type {Context} from '../../../execution/context.ts'

const ENTRIES_DEFAULT = 10

/** The newest entries of one node. */
interface Page {
  readonly nodeId: string
  readonly entries: readonly LoggedDenial[]
  /** The number of entries that the node has ever created. */
  readonly created: number
  /** The creation times of all entries that the node still has, in Unix ms. */
  readonly createdAt: readonly number[]
}

function pageOf({engine}: Context, count: number): Page {
  const {entries, created} = engine.users.denials
  const createdAt = entries.map(({firstAt}) => firstAt)
  return {nodeId: engine.nodeId, entries: entries.slice(0, count), created, createdAt}
}

function clear({engine}: Context): void {
  engine.users.denials.entries = []
}

const GET = procedure('denials-get', pageOf)
const RESET = procedure('denials-reset', clear)

export const ACL_LOG_PROCEDURES = [GET, RESET]

export function aclLog(c: Context): void {
  if (c.argc > 3) return c.fail(subcommandSyntax(c))
  if (c.argc === 3 && c.is(2, 'RESET')) return onAllNodes(c, RESET, null)
  const wanted = c.argc === 3 ? c.index(2) : ENTRIES_DEFAULT
  if (Number.isNaN(wanted)) return c.fail(ERR_NOT_INTEGER)
  const count = Math.max(0, wanted)
  const {now} = c
  const reply = (out: ReplyWriter, pages: readonly Page[]): void => {
    const entries = merged(pages).slice(0, count)
    out.array(entries.length)
    for (const entry of entries) writeEntry(out, entry, now)
  }
  onAllNodes(c, GET, count, reply)
}

/** Newest first, and in the same order on whichever node is asked. */
function merged(pages: readonly Page[]): readonly LoggedDenial[] {
  if (pages.length === 1) return pages[0]!.entries
  const byNode = pages.toSorted((a, b) => (a.nodeId < b.nodeId ? -1 : 1))
  return byNode
    .flatMap((page, at) => page.entries.map((entry) => ({...entry, id: mergedId(byNode, at, entry)})))
    .sort((a, b) => b.at - a.at || b.id - a.id)
}

/** Counts the entries that all nodes created before this entry of `pages[at]`. The order of the pages breaks ties. */
function mergedId(pages: readonly Page[], at: number, {id, firstAt}: LoggedDenial): number {
  const earlier = pages.map(({created, createdAt}, i) =>
    i === at ? id : created - createdAt.filter((time) => time > firstAt || (time === firstAt && i > at)).length,
  )
  return earlier.reduce((sum, count) => sum + count)
}

function writeEntry(out: ReplyWriter, entry: LoggedDenial, now: number): void {
  const {count, reason, context, object, user, client, at, id, firstAt} = entry
  // Another node's clock may be ahead of this one's.
  const ageSeconds = Math.max(0, now - at) / 1000
  const fields = Object.entries({
    ...{count, reason, context, object, username: user, 'age-seconds': ageSeconds, 'client-info': client},
    ...{'entry-id': id, 'timestamp-created': firstAt, 'timestamp-last-updated': at},
  })
  out.map(fields.length)
  for (const [name, value] of fields) {
    out.bulkLatin1(name)
    if (typeof value === 'string') out.bulkLatin1(value)
    else if (name === 'age-seconds') out.double(value)
    else out.integer(value)
  }
}
