/**
 * COMMANDLOG, and SLOWLOG, which is its log `slow`. A command is logged on the node that executes it. On the standalone
 * port the logs of all nodes are merged by time, and the entries are numbered as if one server had logged them.
 */
import {withSubcommands} from '../../execution/handlers.ts'
import {helpReply} from '../shared/help.ts'
import {subcommandSyntax} from '../../execution/admission/unknown.ts'
import {onAllNodes, procedure} from '../../execution/cluster-wide/whole-cluster.ts'
import {COMMANDLOG_SPEC, SLOWLOG_SPEC} from './command-log-specs.ts'
import type {ReplyWriter} from '../../../resp/reply-writer.ts'
import type {CommandLog, LoggedCommand} from '../../execution/stats/slowlog.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'

const ENTRIES_DEFAULT = 10
const ERR_COUNT = 'ERR count should be greater than or equal to -1'

/** The field of the statistics for each type of log. */
const LOGS = {slow: 'slowlog', 'large-request': 'largeRequests', 'large-reply': 'largeReplies'} as const
type LogType = keyof typeof LOGS

/** The newest entries of one node. */
interface Page {
  readonly nodeId: string
  readonly added: number
  readonly entries: readonly LoggedCommand[]
}

function logOf({engine}: Context, type: LogType): CommandLog {
  return engine.stats[LOGS[type]]
}

const GET = procedure('log-get', (c, {type, count}: {type: LogType; count: number}): Page => {
  const {added, entries} = logOf(c, type)
  return {nodeId: c.engine.nodeId, added, entries: entries.slice(0, count)}
})
const LENGTH = procedure('log-length', (c, type: LogType) => logOf(c, type).entries.length)
const RESET = procedure('log-reset', (c, type: LogType) => logOf(c, type).clear())

export const LOG_PROCEDURES = [GET, LENGTH, RESET]

/** `wanted`: -1 for all. */
function get(c: Context, type: LogType, wanted: number): void {
  const count = Math.min(wanted < 0 ? Infinity : wanted, logOf(c, type).lengthMax)
  onAllNodes(c, GET, {type, count}, (out, pages) => {
    const entries = merged(pages).slice(0, count)
    const added = pages.reduce((sum, page) => sum + page.added, 0)
    out.array(entries.length)
    for (const [i, entry] of entries.entries()) writeEntry(out, added - 1 - i, entry)
  })
}

/** Newest first, and in the same order on whichever node is asked. */
function merged(pages: readonly Page[]): readonly LoggedCommand[] {
  if (pages.length === 1) return pages[0]!.entries
  const byNode = pages.toSorted((a, b) => (a.nodeId < b.nodeId ? -1 : 1))
  return byNode.flatMap(({entries}) => entries).sort((a, b) => b.unixMs - a.unixMs)
}

function writeEntry(out: ReplyWriter, id: number, {unixMs, value, args, address, name}: LoggedCommand): void {
  out.array(6)
  out.integer(id)
  out.integer(Math.floor(unixMs / 1000))
  out.integer(value)
  out.array(args.length)
  for (const arg of args) out.bulkLatin1(arg)
  out.bulkString(address)
  out.bulkString(name)
}

function length(c: Context, type: LogType): void {
  const {lengthMax} = logOf(c, type)
  onAllNodes(c, LENGTH, type, (out, lengths) => {
    const total = lengths.reduce((sum, one) => sum + one)
    out.integer(Math.min(total, lengthMax))
  })
}

/** Runs `then` with the type that the last argument names. */
function withType(c: Context, then: (type: LogType) => void): void {
  const type = c.text(c.argc - 1).toLowerCase()
  if (Object.hasOwn(LOGS, type)) then(type as LogType)
  else c.fail(`ERR type should be one of the following: ${Object.keys(LOGS).join(', ')}`)
}

export const LOG_COMMANDS: readonly CommandSpec[] = [
  withSubcommands(SLOWLOG_SPEC, {
    get: (c) => {
      if (c.argc > 3) return c.fail(subcommandSyntax(c))
      const wanted = c.argc === 3 ? c.index(2) : ENTRIES_DEFAULT
      return wanted >= -1 ? get(c, 'slow', wanted) : c.fail(ERR_COUNT)
    },
    len: (c) => length(c, 'slow'),
    reset: (c) => onAllNodes(c, RESET, 'slow'),
    help: (c) => helpReply(c, SLOWLOG_SPEC),
  }),
  withSubcommands(COMMANDLOG_SPEC, {
    get: (c) => (c.index(2) >= -1 ? withType(c, (type) => get(c, type, c.index(2))) : c.fail(ERR_COUNT)),
    len: (c) => withType(c, (type) => length(c, type)),
    reset: (c) => withType(c, (type) => onAllNodes(c, RESET, type)),
    help: (c) => helpReply(c, COMMANDLOG_SPEC),
  }),
]
