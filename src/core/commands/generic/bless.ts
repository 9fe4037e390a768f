/** BLESS, which protects a key from eviction under every policy. The key still expires. */
import {requestOf} from '../../../resp/request.ts'
import {ERR_NO_SUCH_KEY, ERR_SYNTAX, type Context} from '../../execution/context.ts'
import {withHandlers} from '../../execution/handlers.ts'
import {EVENT_GENERIC} from '../../storage/changes/events.ts'
import {helpReply} from '../shared/help.ts'
import {levelRefusal} from '../shared/level.ts'
import {
  ANY_STATE,
  COUNT,
  GROW_FAST,
  KEY,
  WRITE_FAST,
  READ_FAST,
  integer,
  keyRange,
  specsOf,
  word,
} from '../shared/spec-builders.ts'
import {BLESSED_TYPE} from './scan-options.ts'
import {scan} from './scan.ts'
import type {CommandSpec} from '../../execution/command/command.ts'

const NO_EVICT = 'NO-EVICT'
const SCAN_COUNT_DEFAULT = '1024'

function change(c: Context, isBlessed: boolean): void {
  if (!c.is(3, NO_EVICT)) return c.fail(ERR_SYNTAX)
  const refusal = levelRefusal(c.engine, 'BLESS')
  if (refusal !== null) return c.fail(refusal)
  const node = c.lookupKey(2)
  if (node === 0) return c.fail(ERR_NO_SUCH_KEY)
  const isChanged = c.effects.setBlessed(c.bucket, node, isBlessed)
  if (isChanged) c.notify(EVENT_GENERIC, isBlessed ? 'bless' : 'unbless', 2)
  c.out.integer(Number(isChanged))
}

function get(c: Context): void {
  const node = c.peekRead(2)
  if (node === 0) return c.fail(ERR_NO_SUCH_KEY)
  const isBlessed = c.keyspace.blessed.has(c.bucket, node)
  c.out.array(Number(isBlessed))
  if (isBlessed) c.out.bulkString(NO_EVICT)
}

/** BLESS SCAN is a SCAN that leaves out the other keys. */
function scanBlessed(c: Context): void {
  const {request} = c
  if (!c.is(3, NO_EVICT) || (c.argc !== 4 && !(c.argc === 6 && c.is(4, 'COUNT')))) return c.fail(ERR_SYNTAX)
  c.request = requestOf('SCAN', c.copy(2), 'TYPE', BLESSED_TYPE, 'COUNT', c.argc === 6 ? c.copy(5) : SCAN_COUNT_DEFAULT)
  try {
    scan(c)
  } finally {
    c.request = request
  }
}

const {spec, keyed} = specsOf('generic', {complexity: 'O(1)'})
const ARGS = [KEY, word(NO_EVICT)]

const SPECS: readonly CommandSpec[] = [
  keyed('set', 4, GROW_FAST, keyRange(2, 2, 'RW', 'update'), '8.12.0', {
    summary: 'Protects a key from eviction.',
    args: ARGS,
  }),
  keyed('clear', 4, WRITE_FAST, keyRange(2, 2, 'RW', 'update'), '8.12.0', {
    summary: 'Lets a key be evicted again.',
    args: ARGS,
  }),
  keyed('get', 3, READ_FAST, keyRange(2, 2, 'RO'), '8.12.0', {
    summary: 'Tells whether a key is protected.',
    args: [KEY],
  }),
  spec('scan', -4, ['readonly', 'no_multi'], '8.12.0', {
    complexity: 'O(1) for each call, and O(N) in all, where N is the number of all keys',
    summary: 'Iterates over the protected keys.',
    args: [integer('cursor'), word(NO_EVICT), COUNT],
  }),
  spec('help', 2, ANY_STATE, '8.12.0', {summary: 'Returns helpful text about the subcommands.'}),
]

export const BLESS_COMMAND: CommandSpec = spec('bless', -2, [], '8.12.0', {
  complexity: 'Depends on subcommand.',
  summary: 'A container for commands that protect keys from eviction.',
  subcommands: withHandlers(SPECS, {
    set: (c) => change(c, true),
    clear: (c) => change(c, false),
    get,
    scan: scanBlessed,
    help: (c) => helpReply(c, BLESS_COMMAND),
  }),
})
