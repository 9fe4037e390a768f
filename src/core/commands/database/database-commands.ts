/** The commands that only databases have, and the internal commands that nodes use to carry them out. */
import {SPREAD_COMMANDS} from './spread/spread-commands.ts'
import {swapdb} from './swap.ts'
import {dbtake, move} from './transfer.ts'
import {reportSizes} from '../../execution/sizes/size-reports.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'

export const DATABASE_COMMANDS: readonly CommandSpec[] = [
  {
    name: 'move',
    arity: 3,
    flags: ['write', 'fast'],
    keys: {first: 1, last: 1, step: 1, flags: ['RW', 'access', 'update']},
    group: 'generic',
    since: '1.0.0',
    complexity: 'O(N) where N is the size of the value',
    summary: 'Moves a key to another database of the standalone port.',
    args: [
      {name: 'key', type: 'key'},
      {name: 'db', type: 'integer'},
    ],
    run: move,
  },
  {
    name: 'swapdb',
    arity: 3,
    flags: ['write', 'fast'],
    group: 'server',
    since: '4.0.0',
    complexity: 'O(1); in a transaction or script O(N) where N is the size of both databases',
    summary: 'Exchanges two databases of the standalone port.',
    args: [
      {name: 'index1', type: 'integer'},
      {name: 'index2', type: 'integer'},
    ],
    run: swapdb,
  },
  {
    name: 'dbtake',
    arity: -5,
    flags: ['write', 'denyoom', 'admin'],
    keys: {first: 1, last: 1, step: 1, flags: ['OW', 'update']},
    group: 'server',
    since: '7.2.4',
    complexity: 'O(N) where N is the size of the value',
    summary: 'Between nodes: takes the value that MOVE or COPY brings from another database.',
    args: [
      {name: 'key', type: 'key'},
      {name: 'expiry', type: 'integer'},
      {name: 'payload', type: 'string'},
      {name: 'mode', type: 'string'},
    ],
    run: dbtake,
  },
  {
    name: 'dbsizes',
    arity: 1,
    flags: ['admin'],
    group: 'server',
    since: '7.2.4',
    complexity: 'O(N) where N is the number of databases',
    summary: 'Between nodes: gives the sizes of the databases that this node serves, for INFO.',
    run: dbsizes,
  },
  ...SPREAD_COMMANDS,
]

/** DBSIZES: `tag:size` of each database that is served here, with blanks between. */
function dbsizes({engine, out}: Context): void {
  const {sizes} = reportSizes(engine)
  out.simple(sizes.map(([tag, size]) => `${tag}:${size}`).join(' '))
}
