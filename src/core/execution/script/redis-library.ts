/** The Lua table `redis`, and Redis' other changes to Lua's globals. */
import {sha1} from '../../../base/native/sha1.ts'
import {REDIS_COMPAT_VERSION} from '../../../constants.ts'
import {anyAt, library, untilZero} from '../../../lua/lib/arguments.ts'
import {protectedCall} from '../../../lua/lib/base.ts'
import {spend, touch} from '../../../lua/runtime/budget.ts'
import {toNumber, toText} from '../../../lua/runtime/number.ts'
import {ensureHeadroom, fail, raise} from '../../../lua/runtime/stack.ts'
import {Table} from '../../../lua/runtime/table.ts'
import {NO_VALUES, typeName} from '../../../lua/runtime/value.ts'
import {wrapped} from './from-reply.ts'
import type {Results, Value} from '../../../lua/runtime/value.ts'
import type {Host} from '../host.ts'

/** The part of lua-calls.ts that `redis.call` and related functions need. */
interface LuaCalls {
  proto: 2 | 3
  readonly hasFailed: boolean
  call(args: readonly Value[]): Value
  makeRequest(args: readonly Value[]): string | null
  isPermitted(): boolean | null
}

export function withoutLineEnds(text: string): string {
  let end = text.length
  while (text[end - 1] === '\r' || text[end - 1] === '\n') end--
  return text.slice(0, end)
}

const ERROR_CHARS_MAX = 64 * 1024

export function errorText(value: Value): string {
  const plain = toText(value) ?? (typeof value === 'boolean' ? String(value) : typeName(value))
  const text = value instanceof Table ? (errorField(value) ?? 'ERR unknown error') : `ERR ${plain}`
  return untilZero(text.slice(0, ERROR_CHARS_MAX))
}

const LOG_LEVELS = ['debug', 'debug', 'info', 'warn'] as const
const LOG_CHARS_MAX = 1024
const LOG_STEPS = 10_000

export function refuse(message: string): never {
  raise(wrapped('err', `ERR ${message}`))
}

/** A metatable that makes reading an undefined name an error. */
export const STRICT = library({
  __index: (_table, name) => fail(`Script attempted to access nonexistent global variable '${toText(name) ?? '?'}'`),
})

/** The text of an error that is a table with `err`. */
export function errorField(error: Value): string | undefined {
  return error instanceof Table ? toText(error.field('err')) : undefined
}

/** Lua's `pcall`, except that it returns a command's error as a string, as scripts from before Redis 7 expect. */
export function pcall(...args: Value[]): Results {
  const results = protectedCall(anyAt(args, 0), args.slice(1))
  return results[0] === true ? results : [false, errorField(results[1]) ?? results[1]]
}

function reply(field: string, args: readonly Value[], form = (text: string): string => text): Value {
  const [text] = args
  return args.length === 1 && typeof text === 'string'
    ? wrapped(field, form(text))
    : wrapped('err', 'ERR wrong number or type of arguments')
}

/** Formats an error for `redis.error_reply`. The first word is the error code; a text of one word gets the code ERR. */
function withCode(given: string): string {
  const text = untilZero(given).replace(/^-/, '')
  spend(text.length)
  const start = text.indexOf(' ') + 1
  return (text.slice(0, start) || 'ERR ') + withoutLineEnds(text.slice(start)).replace(/^[\r\n]+/, '')
}

function sha1hex(...args: Value[]): Value {
  if (args.length !== 1) refuse('wrong number of arguments')
  const text = toText(args[0]) ?? ''
  spend(100 + text.length)
  return sha1(text)
}

/** The fields of the table `redis` that are also available while a library loads. */
export function commonFields(host: Pick<Host, 'log'>): Record<string, Value> {
  const log = (...args: Value[]): Results => {
    if (args.length < 2) refuse('redis.log() requires two arguments or more.')
    const level =
      LOG_LEVELS[Math.trunc(toNumber(args[0]) ?? refuse('First argument must be a number (log level).'))] ??
      refuse('Invalid debug level.')
    ensureHeadroom()
    args.forEach(touch)
    const words = args.slice(1).flatMap((value) => toText(value)?.slice(0, LOG_CHARS_MAX) ?? [])
    spend(level === 'debug' ? 100 : LOG_STEPS)
    host.log(level, Buffer.from(words.join(' ').slice(0, LOG_CHARS_MAX), 'latin1').toString())
    return NO_VALUES
  }
  return {
    ...{log, LOG_DEBUG: 0, LOG_VERBOSE: 1, LOG_NOTICE: 2, LOG_WARNING: 3},
    REDIS_VERSION: REDIS_COMPAT_VERSION,
    REDIS_VERSION_NUM: REDIS_COMPAT_VERSION.split('.').reduce((number, part) => number * 256 + Number(part), 0),
  }
}

/**
 * `redis.set_repl` only validates its argument. Replicas always get every change, or they would differ from their
 * master.
 */
function setReplication(...args: Value[]): Results {
  if (args.length !== 1) refuse('redis.set_repl() requires one argument.')
  if (((toNumber(args[0]) ?? 0) & ~3) !== 0)
    refuse('Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.')
  return NO_VALUES
}

export function redisLibrary(calls: LuaCalls, host: Pick<Host, 'log'>): Table {
  return library({
    call: (...args) => {
      const value = calls.call(args)
      return calls.hasFailed ? raise(value) : value
    },
    pcall: (...args) => calls.call(args),
    error_reply: (...args) => reply('err', args, withCode),
    status_reply: (...args) => reply('ok', args),
    sha1hex,
    setresp: (...args) => {
      if (args.length !== 1) refuse('redis.setresp() requires one argument.')
      const proto = Math.trunc(toNumber(args[0]) ?? 0)
      calls.proto = proto === 2 || proto === 3 ? proto : refuse('RESP version must be 2 or 3.')
      return NO_VALUES
    },
    acl_check_cmd: (...args) => {
      const malformed = calls.makeRequest(args)
      if (malformed !== null) raise(wrapped('err', malformed))
      return calls.isPermitted() ?? refuse('Invalid command passed to redis.acl_check_cmd()')
    },
    // As in Redis when no debugger is attached.
    breakpoint: () => false,
    debug: () => NO_VALUES,
    replicate_commands: () => true,
    set_repl: setReplication,
    ...{REPL_NONE: 0, REPL_AOF: 1, REPL_SLAVE: 2, REPL_REPLICA: 2, REPL_ALL: 3},
    ...commonFields(host),
  })
}
