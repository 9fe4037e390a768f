/** The server itself: INFO, TIME, ROLE, WAIT, SAVE, SHUTDOWN, MONITOR, MEMORY, DEBUG ... */
import {ERR_SYNTAX} from '../../execution/context.ts'
import {COMMAND_COMMAND} from './command-command.ts'
import {CONFIG_COMMAND} from './config/config.ts'
import {MONITORING_COMMANDS} from './monitoring.ts'
import {SERVER_SPECS} from './server-specs.ts'
import {info} from './info.ts'
import {role} from '../cluster/cluster-role.ts'
import {lolwut} from './lolwut.ts'
import {wait, waitaof} from './wait.ts'
import {withHandlers} from '../../execution/handlers.ts'
import {okUnless} from '../../execution/waiting/waits.ts'
import type {CommandSpec} from '../../execution/command/command.ts'
import type {Context} from '../../execution/context.ts'
import type {ShutdownOptions} from '../../execution/host.ts'

/** In a script only expiry uses a frozen clock, so that a loop with a time budget ends. */
function time(c: Context): void {
  const now = c.isOfScript ? Math.max(c.effects.time, c.engine.host.unixMs()) : c.now
  c.out.array(2)
  c.out.bulkInteger(Math.floor(now / 1000))
  c.out.bulkInteger((now % 1000) * 1000)
}

function save(c: Context): void {
  c.deferOrFail((reply) => c.engine.saves.request((error) => reply(okUnless(error))))
}

function bgsave(c: Context): void {
  if (c.argc > 2 || (c.argc === 2 && !c.is(1, 'SCHEDULE'))) return c.fail(ERR_SYNTAX)
  const error = c.engine.saves.request(() => undefined)
  if (error !== null) return c.fail(error)
  c.out.simple('Background saving started')
}

function bgrewriteaof(c: Context): void {
  const journal = c.engine.cluster?.journal
  if (!journal) return c.fail('ERR this node keeps nothing on disk: start it without --memory-only')
  if (!journal.isOn) return c.fail('ERR this node writes no log now: kv cluster fsync shows the mode, and changes it')
  const error = c.engine.host.rewriteLog()
  if (error !== null) return c.fail(error)
  c.out.simple('Background append only file rewriting started')
}

function shutdown(c: Context): void {
  let mode: ShutdownOptions['mode'] = 'default'
  let isNow = false
  let isForced = false
  let kind: ShutdownOptions['kind']
  const wishes: {wantsReport?: boolean; wantsRespawn?: boolean} = {}
  for (let i = 1; i < c.argc; i++) {
    if (c.is(i, 'SAVE') && mode === 'default') mode = 'save'
    else if (c.is(i, 'NOSAVE') && mode === 'default') mode = 'nosave'
    else if (c.is(i, 'NOW')) isNow = true
    else if (c.is(i, 'FORCE')) isForced = true
    else if (c.is(i, 'RESTART') && !kind) kind = 'restart'
    else if (c.is(i, 'CLUSTER') && !kind) kind = 'cluster'
    else if (c.is(i, 'REPORT')) wishes.wantsReport = true
    else if (c.is(i, 'RESPAWN')) wishes.wantsRespawn = true
    else if (c.is(i, 'ABORT') && c.argc === 2) return c.fail('ERR No shutdown in progress.')
    else return c.fail(ERR_SYNTAX)
  }
  if (kind && isNow) return c.fail(ERR_SYNTAX)
  const more = {...(kind && {kind}), ...wishes}
  c.deferOrFail((reply) =>
    c.engine.host.shutdown(c.session, {mode, isNow, isForced, ...more}, (result) => {
      if ('error' in result) reply(okUnless(result.error))
      else if (wishes.wantsReport) reply((out) => out.simple(result.report))
    }),
  )
}

function monitor(c: Context): void {
  c.session.isMonitor = true
  c.engine.monitors.add(c.session)
  c.out.ok()
}

export const SERVER_COMMANDS: readonly CommandSpec[] = [
  ...withHandlers(SERVER_SPECS, {
    info,
    time,
    role,
    wait,
    waitaof,
    lolwut,
    save,
    bgsave,
    bgrewriteaof,
    lastsave: (c) => c.out.integer(c.engine.host.facts().lastSaveAt),
    shutdown,
    monitor,
  }),
  COMMAND_COMMAND,
  CONFIG_COMMAND,
  ...MONITORING_COMMANDS,
]
