/**
 * The settings of the running process, under their Redis names, for CONFIG GET and SET. The engine's settings are in src/core/commands/server/config/config-live.ts.
 */
import {basename} from 'node:path'
import {notOneOf, setInteger} from '../core/commands/server/config/setting-value.ts'
import {BACKLOG} from './clients/client-ports.ts'
import type {ProcessSetting as Setting} from '../core/execution/host.ts'
import type {ClientServer} from './clients/server.ts'
import type {NodeAddress, NodeOptions} from './options.ts'
import type {NodeLog} from './log.ts'

/** Redis' words for how much is logged, and pino's. */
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

/** What a signal means. The supervisor of several cores receives their signals, and has only its flag. */
function onStop({onStop: first = 'leave', core}: NodeOptions): Setting {
  let word: string = first
  const set = (value: string): string | null => {
    if (!/^(leave|restart)$/i.test(value)) return notOneOf(['leave', 'restart'])
    word = value.toLowerCase()
    return null
  }
  return core ? atStart('--on-stop', () => word) : {get: () => word, set}
}

function fixed(why: string, read: () => string | number): Setting {
  const get = (): string => String(read())
  return {scope: 'fixed', get, set: (value) => (value === get() ? null : `can't set immutable config: ${why}`)}
}

function atStart(flag: string, read: () => string | number): Setting {
  return fixed(`it is given when the node starts: kv node start ${flag}`, read)
}

interface SettingsParts {
  readonly options: NodeOptions
  readonly log: NodeLog
  readonly server: ClientServer
  readonly saveFile: string
  readonly address: () => NodeAddress
}

/** The settings below that CONFIG SET can change and that no flag covers, so that a configuration file can name them before a node exists. */
export const PROCESS_SETTINGS = ['client-output-buffer-limit', 'maxmemory-clients'] as const

export function processSettings({options, log, server, saveFile, address}: SettingsParts): Map<string, Setting> {
  const integer = (field: 'maxClients' | 'idleTimeoutS' | 'keepAliveS', min: number, max: number): Setting => ({
    get: () => String(server[field]),
    set: (value) => setInteger(value, (number) => (server[field] = number), min, max),
  })
  const clients = integer('maxClients', 1, 4_294_967_295)
  const setClients = (value: string): string | null =>
    Number(value) > server.clientsThatFit
      ? `The operating system is not able to handle the specified number of clients, try with ${server.clientsThatFit}`
      : clients.set(value)
  const rows: Record<string, Setting> = {
    maxclients: {...clients, set: setClients},
    timeout: integer('idleTimeoutS', 0, 2_147_483_647),
    'tcp-keepalive': integer('keepAliveS', 0, 2_147_483_647),
    'client-output-buffer-limit': {get: () => server.outputLimits.text, set: (value) => server.outputLimits.set(value)},
    'maxmemory-clients': {get: () => server.clientMemory.text, set: (value) => server.clientMemory.set(value)},
    loglevel: logLevel(log),
    'on-stop': onStop(options),
    port: atStart('--port', () => address().port),
    'tls-port': atStart('--tls-port', () => server.ports.tlsPort ?? 0),
    'tls-cert-file': atStart('--tls-cert', () => options.tls?.cert ?? ''),
    'tls-key-file': atStart('--tls-key', () => options.tls?.key ?? ''),
    'tls-ca-cert-file': atStart('--tls-ca', () => options.tls?.ca ?? ''),
    'tls-auth-clients': atStart('--tls-auth-clients', () => options.tls?.authClients ?? 'no'),
    unixsocket: atStart('--unix-socket', () => options.unixSocket ?? ''),
    aclfile: atStart('--acl-file', () => options.aclFile ?? ''),
    bind: atStart('--host', () => [options.host, ...(options.moreHosts ?? [])].join(' ')),
    'tcp-backlog': fixed('the limit of the system counts: net.core.somaxconn', () => BACKLOG),
    'cluster-announce-ip': atStart('--announce', () => options.announce ?? ''),
    dir: atStart('--data-dir', () => options.dataDir ?? process.cwd()),
    'save-file': atStart('--save-file', () => saveFile),
    dbfilename: atStart('--save-file', () => basename(saveFile)),
  }
  return new Map(Object.entries(rows))
}
