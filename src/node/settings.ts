/**
 * The settings of the running process, under their Redis names, for CONFIG GET and SET. The engine's settings are in
 * src/core/commands/server/config/config-live.ts.
 */
import {basename} from 'node:path'
import {fieldOf, named, notOneOf} from '../core/commands/server/config/setting-value.ts'
import {FLAG_OF} from '../settings/names.ts'
import {DEFAULTS} from '../settings/table.ts'
import {BACKLOG} from './clients/client-ports.ts'
import type {ProcessSetting as Setting} from '../core/execution/host.ts'
import type {ClientServer} from './clients/server.ts'
import type {NodeAddress, NodeOptions} from './options.ts'
import type {NodeLog} from './log.ts'

/** Maps Redis' log levels to pino's. */
const LOG_LEVELS: Readonly<Record<string, string>> = {
  debug: 'debug',
  verbose: 'info',
  notice: 'info',
  warning: 'warn',
  nothing: 'silent',
}

function logLevel(log: NodeLog): Setting {
  let word = 'notice'
  return {
    get: () => {
      if (LOG_LEVELS[word] !== log.level) {
        word = Object.keys(LOG_LEVELS).findLast((one) => LOG_LEVELS[one] === log.level) ?? 'notice'
      }
      return word
    },
    set: (value) => {
      const wanted = value.toLowerCase()
      const level = Object.hasOwn(LOG_LEVELS, wanted) ? LOG_LEVELS[wanted]! : null
      if (level === null) return notOneOf(Object.keys(LOG_LEVELS))
      word = wanted
      log.level = level
      return null
    },
  }
}

/**
 * The setting `on-stop`, which selects the kind of stop for a signal. It is fixed for a core, because the supervisor
 * receives the signals and knows only its own flag.
 */
function onStop({onStop = DEFAULTS.onStop, core}: NodeOptions): Record<string, Setting> {
  return core ? atStart('on-stop', () => onStop) : named('onStop', fieldOf('onStop', {onStop}, 'onStop'))
}

function fixed(why: string, read: () => string | number): Setting {
  const get = (): string => String(read())
  return {scope: 'fixed', get, set: (value) => (value === get() ? null : `can't set immutable config: ${why}`)}
}

function atStart(name: string, read: () => string | number, flag = FLAG_OF.get(name) ?? name): Record<string, Setting> {
  return {[name]: fixed(`it is given when the node starts: kv node start --${flag}`, read)}
}

interface SettingsParts {
  readonly options: NodeOptions
  readonly log: NodeLog
  readonly server: ClientServer
  readonly saveFile: string
  readonly address: () => NodeAddress
}

/**
 * The settings below that CONFIG SET can change and that no flag covers, so that a configuration file can name them
 * before a node exists.
 */
export const PROCESS_SETTINGS = ['client-output-buffer-limit', 'maxmemory-clients'] as const

export function processSettings({options, log, server, saveFile, address}: SettingsParts): Map<string, Setting> {
  const clients = fieldOf('maxClients', server, 'maxClients')
  const setClients = (value: string): string | null =>
    Number(value) > server.clientsThatFit
      ? `The operating system is not able to handle the specified number of clients, try with ${server.clientsThatFit}`
      : clients.set(value)
  const rows: Record<string, Setting> = {
    ...named('maxClients', {...clients, set: setClients}),
    ...named('clientIdleTimeoutS', fieldOf('clientIdleTimeoutS', server, 'idleTimeoutS')),
    ...named('tcpKeepAliveS', fieldOf('tcpKeepAliveS', server, 'keepAliveS')),
    'client-output-buffer-limit': {get: () => server.outputLimits.text, set: (value) => server.outputLimits.set(value)},
    'maxmemory-clients': {get: () => server.clientMemory.text, set: (value) => server.clientMemory.set(value)},
    loglevel: logLevel(log),
    ...onStop(options),
    ...atStart('port', () => address().port),
    ...atStart('tls-port', () => server.ports.tlsPort ?? 0),
    ...atStart('tls-cert-file', () => options.tls?.cert ?? ''),
    ...atStart('tls-key-file', () => options.tls?.key ?? ''),
    ...atStart('tls-ca-cert-file', () => options.tls?.ca ?? ''),
    ...atStart('tls-auth-clients', () => options.tls?.authClients ?? 'no'),
    ...atStart('unixsocket', () => options.unixSocket ?? ''),
    ...atStart('aclfile', () => options.aclFile ?? ''),
    ...atStart('bind', () => [options.host, ...(options.moreHosts ?? [])].join(' ')),
    'tcp-backlog': fixed('the limit of the system counts: net.core.somaxconn', () => BACKLOG),
    ...atStart('cluster-announce-ip', () => options.announce ?? ''),
    ...atStart('dir', () => options.dataDir ?? process.cwd()),
    ...atStart('save-file', () => saveFile),
    ...atStart('dbfilename', () => basename(saveFile), 'save-file'),
  }
  return new Map(Object.entries(rows))
}
