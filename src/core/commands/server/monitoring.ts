/** MEMORY: inspects a running server. SLOWLOG is in command-logs.ts, LATENCY in latency.ts, DEBUG in debug.ts. */
import {DEBUG_COMMAND} from './debug.ts'
import {helpReply} from '../shared/help.ts'
import {SAMPLES_DEFAULT} from '../../storage/types/type.ts'
import {LATENCY_COMMAND} from './latency.ts'
import {LOG_COMMANDS} from './command-logs.ts'
import {withSubcommands} from '../../execution/handlers.ts'
import {ERR_NOT_INTEGER, ERR_SYNTAX} from '../../execution/context.ts'
import {MEMORY_SPEC} from './server-container-specs.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'

function usage(c: Context): void {
  let samples = SAMPLES_DEFAULT
  if (c.argc === 5 && c.is(3, 'SAMPLES')) {
    samples = c.integer(4)
    if (Number.isNaN(samples)) return c.fail(ERR_NOT_INTEGER)
    if (samples < 0) return c.fail(ERR_SYNTAX)
  } else if (c.argc !== 3) return c.fail(ERR_SYNTAX)
  const node = c.peekKey(2)
  if (node === 0) return c.out.null()
  c.out.integer(c.types.of(node).memoryBytes(node, samples === 0 ? Number.MAX_SAFE_INTEGER : samples))
}

function memoryStats(c: Context): void {
  const {usedBytes, pageBytes, extentBytes} = c.keyspace.memory.stats()
  const {residentBytes, heapBytes} = c.engine.host.facts().memory()
  const fields: readonly [string, number][] = [
    ['total.allocated', usedBytes],
    ['keys.count', c.keyspace.visibleKeys],
    ['keys.bytes-per-key', c.keyspace.visibleKeys === 0 ? 0 : Math.floor(usedBytes / c.keyspace.visibleKeys)],
    ['dataset.bytes', usedBytes],
    ['allocator.allocated', usedBytes],
    ['allocator.active', pageBytes],
    ['allocator.resident', extentBytes],
    ['process.resident', residentBytes],
    ['heap.used', heapBytes],
  ]
  c.out.map(fields.length + 1)
  for (const [name, value] of fields) {
    c.out.bulkString(name)
    c.out.integer(value)
  }
  c.out.bulkString('fragmentation')
  c.out.double(Number(c.engine.defrag.fragmentation.toFixed(4)))
}

function memoryDoctor(c: Context): void {
  const percent = Math.round(c.engine.defrag.fragmentation * 100)
  const text =
    c.keyspace.visibleKeys === 0
      ? 'This node holds no keys.'
      : `${c.keyspace.visibleKeys} keys; ${percent}% of the allocated pages is unused. Pages are emptied and given back by themselves.`
  c.out.verbatim('txt', `${text}\n`)
}

function purge(c: Context): void {
  c.keyspace.memory.trim()
  c.engine.defrag.plan()
  c.engine.host.requestWork()
  c.out.ok()
}

export const MONITORING_COMMANDS: readonly CommandSpec[] = [
  LATENCY_COMMAND,
  ...LOG_COMMANDS,
  withSubcommands(MEMORY_SPEC, {
    usage,
    stats: memoryStats,
    doctor: memoryDoctor,
    purge,
    'malloc-stats': (c) => c.out.verbatim('txt', `${JSON.stringify(c.keyspace.memory.stats())}\n`),
    help: (c) => helpReply(c, MEMORY_SPEC),
  }),
  DEBUG_COMMAND,
]
