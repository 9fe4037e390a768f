/** CLIENT, and its subcommands about the caller's own connection. */
import {ERR_SYNTAX} from '../../execution/context.ts'
import {describeClient, redirectOf} from '../../execution/admission/client-info.ts'
import {isClientName} from './connection-name.ts'
import {caching, tracking, trackinginfo} from './client-tracking.ts'
import {CLIENT_SPEC} from './client-specs.ts'
import {helpReply} from '../shared/help.ts'
import {kill, list, pause, unblock, unpause} from './other-clients.ts'
import {withSubcommands} from '../../execution/handlers.ts'
import {REPLY_OFF, REPLY_ON, REPLY_SKIP_NEXT} from '../../execution/session/session.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'

const BAD_NAME = 'ERR Client names cannot contain spaces, newlines or special characters.'

function setname(c: Context): void {
  const name = c.latin1(2)
  if (!isClientName(name)) return c.fail(BAD_NAME)
  c.session.name = name
  c.out.ok()
}

function getname(c: Context): void {
  if (c.session.name === '') c.out.null()
  else c.out.bulkString(c.session.name)
}

function setinfo(c: Context): void {
  const value = c.latin1(3)
  const isName = c.is(2, 'LIB-NAME')
  if (!isName && !c.is(2, 'LIB-VER')) return c.fail(`ERR Unrecognized option '${c.latin1(2)}'`)
  if (!isClientName(value)) {
    return c.fail(`ERR ${c.latin1(2)} cannot contain spaces, newlines or special characters.`)
  }
  if (isName) c.session.libraryName = value
  else c.session.libraryVersion = value
  c.out.ok()
}

function reply(c: Context): void {
  const {session} = c
  if (c.is(2, 'ON')) {
    session.replyMode = REPLY_ON
    c.out.ok()
  } else if (c.is(2, 'OFF')) session.replyMode = REPLY_OFF
  else if (c.is(2, 'SKIP')) {
    if (session.replyMode !== REPLY_OFF) session.replyMode = REPLY_SKIP_NEXT
  } else c.fail(ERR_SYNTAX)
}

function info(c: Context): void {
  c.out.verbatim('txt', `${describeClient(c, c.session)}\n`)
}

function onOff(c: Context, set: (isOn: boolean) => void): void {
  if (c.is(2, 'ON')) set(true)
  else if (c.is(2, 'OFF')) set(false)
  else return c.fail(ERR_SYNTAX)
  c.out.ok()
}

function capa(c: Context): void {
  c.session.capabilities = Array.from({length: c.argc - 2}, (_, i) => c.text(i + 2).toLowerCase())
  c.out.ok()
}

export const CLIENT_COMMAND: CommandSpec = withSubcommands(CLIENT_SPEC, {
  id: (c) => c.out.integer(c.session.clientId),
  info,
  list,
  kill,
  setname,
  getname,
  setinfo,
  reply,
  pause,
  unpause,
  unblock,
  tracking,
  caching,
  trackinginfo,
  getredir: (c) => c.out.integer(redirectOf(c.session)),
  'no-evict': (c) => onOff(c, (isOn) => (c.session.isNoEvict = isOn)),
  'no-touch': (c) => onOff(c, (isOn) => (c.session.isNoTouch = isOn)),
  capa,
  maint_notifications: (c) => onOff(c, (isOn) => (c.session.wantsMaintenance = isOn)),
  help: (c) => helpReply(c, CLIENT_SPEC),
})
