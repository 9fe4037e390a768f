/** OBJECT: describes how a value is stored, in Redis' terms. It does not count as an access to the key. */
import {pageBytes, valueLength, valueOffset} from '../../storage/keyspace/node.ts'
import {withHandlers} from '../../execution/handlers.ts'
import {OBJECT_SPECS} from './key-specs.ts'
import {parseInt64} from '../../../base/numbers.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'

/** Redis shares the objects of small integers, and reports SHARED_REFERENCES as their reference count. */
const SHARED_INTEGER_MAX = 9999n
const SHARED_REFERENCES = 2_147_483_647

const SWITCHING =
  'Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.'

const HELP = [
  'OBJECT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:',
  'ENCODING <key>',
  '    Return the kind of internal representation used in order to store the value',
  '    associated with a <key>.',
  'FREQ <key>',
  '    Return the access frequency index of the <key>. The returned integer is',
  '    proportional to the logarithm of the recent access frequency of the key.',
  'IDLETIME <key>',
  '    Return the idle time of the <key>, that is the approximated number of',
  '    seconds elapsed since the last access to the key.',
  'REFCOUNT <key>',
  '    Return the number of references of the value associated with the specified',
  '    <key>.',
  'HELP',
  '    Prints this help.',
]

/**
 * Calls `show` with the key's node, or replies null if the key is missing. Counts a hit or a miss, but sends no
 * `keymiss` notification.
 */
function look(c: Context, show: (node: number) => void): void {
  const {stats} = c.engine
  const node = c.peek(2)
  if (node === 0) {
    stats.keyspaceMisses++
    c.out.null()
  } else {
    stats.keyspaceHits++
    show(node)
  }
}

function encoding(c: Context): void {
  look(c, (node) => c.out.bulkString(c.types.of(node).encoding(node)))
}

function integerOf(c: Context, node: number): bigint | null {
  const {memory} = c.keyspace
  return parseInt64(pageBytes(memory, node), valueOffset(memory, node), valueLength(memory, node))
}

function freq(c: Context): void {
  const {usage} = c.keyspace
  look(c, (node) => {
    if (usage.isCounting) c.out.integer(usage.frequency(node))
    else c.fail(`ERR An LFU maxmemory policy is not selected, access frequency not tracked. ${SWITCHING}`)
  })
}

function idletime(c: Context): void {
  const {usage} = c.keyspace
  look(c, (node) => {
    if (usage.isCounting) c.fail(`ERR An LFU maxmemory policy is selected, idle time not tracked. ${SWITCHING}`)
    else c.out.integer(usage.idleSeconds(node))
  })
}

function refcount(c: Context): void {
  look(c, (node) => {
    const integer = c.types.of(node).encoding(node) === 'int' ? integerOf(c, node)! : -1n
    c.out.integer(integer >= 0n && integer <= SHARED_INTEGER_MAX ? SHARED_REFERENCES : 1)
  })
}

function help(c: Context): void {
  c.out.array(HELP.length)
  for (const line of HELP) c.out.simple(line)
}

export const OBJECT_COMMANDS: readonly CommandSpec[] = [
  {
    name: 'object',
    arity: -2,
    flags: [],
    group: 'generic',
    since: '2.2.3',
    complexity: 'Depends on subcommand.',
    summary: 'A container for commands that look at how a value is kept.',
    subcommands: withHandlers(OBJECT_SPECS, {encoding, freq, idletime, refcount, help}),
  },
]
