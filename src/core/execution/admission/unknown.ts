/**
 * Redis' exact error for an unknown command, because clients and their test suites compare it. For a command that Redis
 * has, an explanation follows.
 */
import {lackFor, lackOf} from '../../../protocol/missing-commands.ts'
import type {Command} from '../command/command.ts'
import type {Context} from '../context.ts'

const SHOWN_BYTES_MAX = 128

export function unknownCommand(context: Context): string {
  let args = ''
  for (let i = 1; i < context.argc && args.length < SHOWN_BYTES_MAX; i++) {
    args += `'${shown(context, i, SHOWN_BYTES_MAX - args.length)}' `
  }
  const name = shown(context, 0, SHOWN_BYTES_MAX)
  const lack = lackFor(name.toLowerCase())
  const more = lack === undefined ? '' : `- Redis has it, but kv has no ${lack}; COMMAND LIST names what there is`
  return `ERR unknown command '${name}', with args beginning with: ${args}${more}`
}

/**
 * True for a line of an HTTP request. A browser can be tricked into sending one with commands in its body. As in Redis,
 * the connection is closed before they run.
 */
export function isFromBrowser(context: Context): boolean {
  return context.is(0, 'POST') || context.is(0, 'HOST:')
}

export function unknownSubcommand(context: Context, command: Command): string {
  const {name} = command.spec
  const lack = lackOf(`${name}|${shown(context, 1, SHOWN_BYTES_MAX).toLowerCase()}`)
  const more = lack === undefined ? '' : ` - kv has no ${lack}`
  return `ERR unknown subcommand '${shown(context, 1, SHOWN_BYTES_MAX)}'. Try ${name.toUpperCase()} HELP.${more}`
}

/** The error for a command that a subscribed RESP2 session may not send. */
export function onlyForSubscribers(command: Command): string {
  return `ERR Can't execute '${command.fullName}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`
}

/** The error for a subcommand whose handler finds a wrong number of arguments. */
export function subcommandSyntax(context: Context): string {
  const parent = context.command.fullName.replace(/\|.*/, '').toUpperCase()
  return `ERR unknown subcommand or wrong number of arguments for '${shown(context, 1, SHOWN_BYTES_MAX)}'. Try ${parent} HELP.`
}

/** Argument `i` as Redis' C code prints it: up to the first zero byte. */
function shown(context: Context, i: number, bytesMax: number): string {
  const {buf, off, len} = context.request
  const from = off[i]!
  const end = from + Math.min(len[i]!, bytesMax)
  const zero = buf.subarray(from, end).indexOf(0)
  return buf.toString('latin1', from, zero < 0 ? end : from + zero)
}
