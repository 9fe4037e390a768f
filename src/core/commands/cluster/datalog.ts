/**
 * DATALOG READ segment offset [COUNT bytes] returns the entries of this node's data log from that position on, as they
 * are in its files. It is internal: `kv log tail` uses it to read a log on another machine.
 *
 *   reply: [segment, offset of the next READ, number of the last segment, then one array for each entry: segment,
 *   offset, time, kind, body]
 */
import {ERR_SYNTAX} from '../../execution/context.ts'
import {requireAllKeys} from '../../execution/admission/guard.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import {withoutPasswords} from '../../../record/user-changes.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'
import type {LogPage} from '../../execution/host.ts'

/** The approximate size of a DATALOG READ reply without COUNT. */
const LOG_PAGE_BYTES = 1024 * 1024
const LOG_PAGE_BYTES_MAX = 16 * 1024 * 1024

function read(c: Context): void {
  if (!requireAllKeys(c)) return
  const segment = c.integer(2)
  const offset = c.integer(3)
  let bytes = LOG_PAGE_BYTES
  if (c.argc !== 4) {
    if (c.argc !== 6 || !c.is(4, 'COUNT')) return c.fail(ERR_SYNTAX)
    bytes = c.integer(5)
  }
  const isPlace = segment >= 0 && offset >= 0 && bytes >= 0
  if (!isPlace) return c.fail('ERR segment, offset and COUNT must be integers of 0 or more')
  c.deferOrFail((reply) =>
    c.engine.host.readLog({segment, offset}, Math.min(bytes, LOG_PAGE_BYTES_MAX), (page) =>
      reply((out) => (typeof page === 'string' ? out.error(page) : writePage(out, page))),
    ),
  )
}

function writePage(out: ReplyWriter, {next, lastSegment, entries}: LogPage): void {
  out.array(3 + entries.length)
  out.integer(next.segment)
  out.integer(next.offset)
  out.integer(lastSegment)
  for (const {segment, offset, time, kind, body} of entries) {
    out.array(5)
    for (const number of [segment, offset, time, kind]) out.integer(number)
    out.bulkBuffer(withoutPasswords(kind, body))
  }
}

export const DATALOG_COMMANDS: readonly CommandSpec[] = [
  {
    name: 'datalog',
    arity: -4,
    flags: ['admin', 'no_multi', 'loading', 'stale'],
    group: 'server',
    since: '7.2.4',
    complexity: 'O(N) where N is the number of bytes read',
    summary: 'Reads the data log of this node: READ segment offset [COUNT bytes].',
    args: [
      {name: 'read', type: 'string'},
      {name: 'segment', type: 'integer'},
      {name: 'offset', type: 'integer'},
      {name: 'bytes', type: 'integer', token: 'COUNT', optional: true},
    ],
    run: (c: Context) => (c.is(1, 'READ') ? read(c) : c.fail(ERR_SYNTAX)),
  },
]
