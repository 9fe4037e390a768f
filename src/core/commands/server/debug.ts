/** DEBUG: the harmless subcommands that test suites of clients and servers need. */
import {NO_EXPIRY, expireAt, isLarge, valueLength} from '../../storage/keyspace/node.ts'
import {withoutSecrets} from '../../execution/stats/monitor.ts'
import {shownArguments} from '../../execution/stats/slowlog.ts'
import {ERR_NOT_INTEGER, ERR_NO_SUCH_KEY} from '../../execution/context.ts'
import {withSubcommands} from '../../execution/handlers.ts'
import {DEBUG_SPEC} from './debug-specs.ts'
import {helpReply} from '../shared/help.ts'
import {SAMPLES_DEFAULT} from '../../storage/types/type.ts'
import {tagArgument} from '../../execution/command/tagging.ts'
import {OK, okUnless} from '../../execution/waiting/waits.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'

const SLEEP_SECONDS_MAX = 3600
/** The number of 32-bit sums in a digest, which has 40 hex digits as in Redis. */
const DIGEST_SUMS = 5

function peekArgument(c: Context, i: number): number {
  const {request, database, tagBytes} = c
  if (database !== null) tagArgument(request, i, database.prefix)
  c.bucket = c.engine.bucketOfArgument(request, i)
  const node = c.peek(i)
  request.off[i]! += tagBytes
  request.len[i]! -= tagBytes
  return node
}

function object(c: Context): void {
  const node = peekArgument(c, 2)
  if (node === 0) return c.fail(ERR_NO_SUCH_KEY)
  const {memory, usage} = c.keyspace
  const type = c.types.of(node)
  const idle = usage.isCounting ? 0 : usage.idleSeconds(node)
  const bytes = isLarge(memory, node) ? type.memoryBytes(node, SAMPLES_DEFAULT) : valueLength(memory, node)
  const facts = [
    `at:0x${(node >>> 0).toString(16)}`,
    'refcount:1',
    `encoding:${type.encoding(node)}`,
    `serializedlength:${bytes}`,
    `lru:${usage.clock - idle}`,
    `lru_seconds_idle:${idle}`,
    `expires:${expireAt(memory, node) === NO_EXPIRY ? 0 : 1}`,
  ]
  c.out.simple(`Value ${facts.join(' ')}`)
}

/**
 * DEBUG DIGEST-VALUE. Equal values have equal digests, whatever their encoding or node. A missing key gives zeros, as
 * in Redis.
 */
function digestValue(c: Context): void {
  c.out.array(c.argc - 2)
  for (let i = 2; i < c.argc; i++) {
    const node = peekArgument(c, i)
    const sums = Array.from({length: DIGEST_SUMS}, (_, seed) => (node === 0 ? 0 : c.types.of(node).digest(node, seed)))
    c.out.simple(sums.map((sum) => (sum >>> 0).toString(16).padStart(8, '0')).join(''))
  }
}

/**
 * DEBUG SLEEP. The event loop never sleeps: data commands are paused for that time, and the reply is delayed. The
 * statistics count it as a command that took that long.
 */
function sleep(c: Context): void {
  const seconds = Number(c.latin1(2))
  if (!(seconds >= 0 && seconds <= SLEEP_SECONDS_MAX)) return c.fail('ERR value is not a valid float')
  const {engine, session, now} = c
  const ms = Math.round(seconds * 1000)
  engine.pause.begin(now + ms, false)
  c.command.usec += ms * 1000
  engine.stats.latency.note('command', now, ms)
  if (engine.stats.slowlog.takes(ms * 1000)) {
    engine.stats.slowlog.add(session, now, ms * 1000, shownArguments(withoutSecrets(c.request)))
  }
  // EXEC answers for all of its commands at once.
  if (ms === 0 || session.inTransaction) return c.out.ok()
  let left = ms
  let seenAt = now
  c.answerWhen({
    look: () => {
      // If the clock is set back, only the time since the previous check is lost.
      left -= Math.max(0, engine.now - seenAt)
      seenAt = engine.now
      return left > 0 ? null : OK
    },
  })
}

/**
 * Redis saves, empties its memory and loads the file, so its clients see the same keys afterwards. A master that did so
 * would make its replicas and logs start from scratch for nothing, so kv only saves.
 */
function reload(c: Context): void {
  for (let i = 2; i < c.argc; i++) {
    if (c.is(i, 'NOSAVE'))
      return c.fail('ERR a running node cannot go back to its savefile: start a new cluster with kv node start --load')
    if (!c.is(i, 'MERGE') && !c.is(i, 'NOFLUSH'))
      return c.fail('ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.')
  }
  const {host} = c.engine
  const {saveFile, ownLog} = host.facts()
  if (saveFile === '' && ownLog === undefined) return c.out.ok()
  c.deferOrFail((reply) => host.save((error) => reply(okUnless(error))))
}

function setSwitch(c: Context, set: (isOn: boolean) => void): void {
  const value = c.integer(2)
  if (value !== 0 && value !== 1) return c.fail(ERR_NOT_INTEGER)
  set(value === 1)
  c.out.ok()
}

const BIG_NUMBER = '1234567999999999999999999999999999999'
const PROTOCOL: Readonly<Record<string, (c: Context) => void>> = {
  string: ({out}) => out.bulkString('Hello World'),
  integer: ({out}) => out.integer(12_345),
  double: ({out}) => out.double(3.141),
  bignum: ({out}) => out.bigNumber(BIG_NUMBER),
  null: ({out}) => out.null(),
  array: ({out}) => {
    out.array(3)
    for (let i = 0; i < 3; i++) out.integer(i)
  },
  set: ({out}) => {
    out.set(3)
    for (let i = 0; i < 3; i++) out.integer(i)
  },
  map: ({out}) => {
    out.map(3)
    for (let i = 0; i < 3; i++) {
      out.integer(i)
      out.boolean(i === 1)
    }
  },
  attrib: ({out}) => {
    if (out.proto === 3) {
      out.raw(Buffer.from('|1\r\n'))
      out.bulkString('key-popularity')
      out.array(2)
      out.bulkString('key:123')
      out.integer(90)
    }
    out.bulkString('Some real reply following the attribute')
  },
  push: (c) => {
    if (c.out.proto !== 3) return c.fail('ERR RESP2 is not supported by this command')
    c.out.push(2)
    c.out.bulkString('server-cpu-usage')
    c.out.integer(42)
    c.out.bulkString('Some real reply following the push reply')
  },
  verbatim: ({out}) => out.verbatim('txt', 'This is a verbatim\nstring'),
  true: ({out}) => out.boolean(true),
  false: ({out}) => out.boolean(false),
}

function protocol(c: Context): void {
  const type = c.latin1(2).toLowerCase()
  if (Object.hasOwn(PROTOCOL, type)) return PROTOCOL[type]!(c)
  c.fail(`ERR Wrong protocol type name. Please use one of the following: ${Object.keys(PROTOCOL).join('|')}`)
}

export const DEBUG_COMMAND: CommandSpec = withSubcommands(DEBUG_SPEC, {
  sleep,
  reload,
  jmap: (c) => c.out.ok(),
  object,
  'digest-value': digestValue,
  protocol,
  'set-active-expire': (c) => setSwitch(c, (isOn) => (c.engine.expiry.isActive = isOn)),
  'set-disable-deny-scripts': (c) => setSwitch(c, (isOn) => (c.engine.scripting.allowsDebug = isOn)),
  'pause-cron': (c) => c.out.ok(),
  'quicklist-packed-threshold': (c) => c.out.ok(),
  help: (c) => helpReply(c, DEBUG_SPEC),
})
