/**
 * The commands of the sentinel port. Its requests never reach admission.ts or the engine's command table, so its
 * password opens no key, no channel of an application and no other client's connection. It also answers while the node
 * loads its data, is paused or is out of memory.
 */
import {CHANNEL, PATTERN} from '../../execution/session/subscriptions.ts'
import {PUBSUB_SPECS} from '../pubsub/pubsub-specs.ts'
import {isKeyTooLong} from '../shared/arguments.ts'
import {IS_FOR_SUBSCRIBERS, IS_NO_AUTH} from '../../execution/command/command.ts'
import {COMMAND_COMMAND} from '../server/command-command.ts'
import {CLIENT_COMMAND} from '../connection/client.ts'
import {CONNECTION_COMMANDS} from '../connection/connection.ts'
import {withHandlers} from '../../execution/handlers.ts'
import {helpReply} from '../shared/help.ts'
import {PROCESS_SECTIONS, replyInfo} from '../server/info.ts'
import {SERVER_SPECS} from '../server/server-specs.ts'
import {
  isFromBrowser,
  onlyForSubscribers,
  unknownCommand,
  unknownSubcommand,
} from '../../execution/admission/unknown.ts'
import {addressOf} from '../../execution/sentinel/deployment.ts'
import {pictureOf} from './picture.ts'
import {SENTINEL_SPEC} from './sentinel.ts'
import type {Kind} from '../../execution/session/subscriptions.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'
import type {Handler} from '../../execution/handlers.ts'
import type {Field} from '../../execution/stats/info-field.ts'

/** Runs a request of the sentinel port, and returns its verdict. */
export function answerAsSentinel(c: Context): number {
  const error = findCommand(c)
  if (error !== null) c.fail(error)
  else (c.command.run as Handler)(c)
  c.session.activeAt = c.now
  return c.verdict
}

/** Gives the context its command, or returns why the request is refused. */
function findCommand(c: Context): string | null {
  const {session, request} = c
  const table = c.engine.tableOf(session)
  const found = table.find(request)
  session.closesAfterReply ||= isFromBrowser(c)
  if (found === null) return unknownCommand(c)
  const command = table.resolve(request)
  if (command === null) return unknownSubcommand(c, found)
  c.command = command
  session.lastCommand = command.fullName
  if (!command.acceptsArity(request.argc) || command.run === null)
    return `ERR wrong number of arguments for '${command.fullName}' command`
  if (!session.isAuthenticated && (command.bits & IS_NO_AUTH) === 0) return 'NOAUTH Authentication required.'
  const isListening = session.subscriptions !== null && session.proto === 2
  return isListening && (command.bits & IS_FOR_SUBSCRIBERS) === 0 ? onlyForSubscribers(command) : null
}

function subscribe(c: Context, kind: Kind): void {
  for (let i = 1; i < c.argc; i++) if (isKeyTooLong(c, i)) return
  for (let i = 1; i < c.argc; i++) c.engine.sentinel.pubsub.subscribe(c.session, kind, c.latin1(i), c.out)
}

function unsubscribe(c: Context, kind: Kind): void {
  const {pubsub} = c.engine.sentinel
  if (c.argc === 1) return pubsub.unsubscribeAll(c.session, kind, c.out)
  for (let i = 1; i < c.argc; i++) pubsub.unsubscribe(c.session, kind, c.latin1(i), c.out)
}

function role({engine, out}: Context): void {
  const {names} = engine.sentinel
  out.array(2)
  out.bulkString('sentinel')
  out.array(names.length)
  for (const name of names) out.bulkString(name)
}

function sentinelFields(c: Context): readonly Field[] {
  const {names} = c.engine.sentinel
  const {master, isUp, replicas, sentinels} = pictureOf(c)
  const counts = `slaves=${replicas.length},sentinels=${sentinels.length + 1}`
  const state = `status=${isUp ? 'ok' : 'sdown'},address=${addressOf(master)},${counts}`
  return [
    ['sentinel_masters', names.length],
    ['sentinel_tilt', 0],
    ['sentinel_tilt_since_seconds', -1],
    ['sentinel_running_scripts', 0],
    ['sentinel_scripts_queue_length', 0],
    ['sentinel_simulate_failure_flags', 0],
    ...names.map((name, i): Field => [`master${i}`, `name=${name},${state}`]),
  ]
}

function pick(specs: readonly CommandSpec[], names: readonly string[]): CommandSpec[] {
  return specs.filter(({name}) => names.includes(name))
}

const OWN_HANDLERS: Readonly<Record<string, Handler>> = {
  subscribe: (c) => subscribe(c, CHANNEL),
  psubscribe: (c) => subscribe(c, PATTERN),
  unsubscribe: (c) => unsubscribe(c, CHANNEL),
  punsubscribe: (c) => unsubscribe(c, PATTERN),
  publish: (c) => c.fail('ERR Only HELLO messages are accepted by Sentinel instances.'),
  role,
  info: (c) => replyInfo(c, [...PROCESS_SECTIONS, ['sentinel', 'Sentinel', sentinelFields, true]]),
}

/** Only what concerns the client's own connection. */
const OWN_CLIENT: CommandSpec = {
  ...CLIENT_COMMAND,
  subcommands: pick(CLIENT_COMMAND.subcommands!, ['id', 'info', 'setname', 'getname', 'setinfo', 'help']).map((spec) =>
    spec.name === 'help' ? {...spec, run: (c: Context) => helpReply(c, OWN_CLIENT)} : spec,
  ),
}

export const SENTINEL_PORT_COMMANDS: readonly CommandSpec[] = [
  SENTINEL_SPEC,
  ...pick(CONNECTION_COMMANDS, ['auth', 'hello', 'ping', 'quit']),
  ...withHandlers(pick([...PUBSUB_SPECS, ...SERVER_SPECS], Object.keys(OWN_HANDLERS)), OWN_HANDLERS),
  OWN_CLIENT,
  COMMAND_COMMAND,
]
