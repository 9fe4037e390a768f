/**
 * The settings of the running process, under their Redis names, for CONFIG GET and SET. The engine's settings are in src/core/commands/server/config/config-live.ts.
 */
import {basename} from 'node:path'
import {setInteger} from '../core/commands/server/config/setting-value.ts'
import {BACKLOG} from './clients/client-ports.ts'
import type {ClientServer} from './clients/server.ts'
import type {NodeAddress, NodeOptions} from './options.ts'
import type {NodeLog} from './log.ts'

interface Setting {
  readonly get: () => string
  /** Says what is wrong with the value, in Redis' words, or null; a text: it cannot be changed, and why. */
  readonly set: ((value: string) => string | null) | string
}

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
      if (level === null) return `argument(s) must be one of the following: ${Object.keys(LOG_LEVELS).join(', ')}`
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
    if (!/^(leave|restart)$/i.test(value)) return 'argument(s) must be one of the following: leave, restart'
    word = value.toLowerCase()
    return null
  }
  return {get: () => word, set: core ? atStart('--on-stop') : set}
}

const atStart = (flag: string): string => `it is given when the node starts: kv node start ${flag}`

export interface SettingsParts {
  readonly options: NodeOptions
  readonly log: NodeLog
  readonly server: ClientServer
  readonly saveFile: string
  readonly address: () => NodeAddress
}

/** The settings below that CONFIG SET can change and that no flag covers, so that a configuration file can name them before a node exists. */
export const PROCESS_SETTINGS = ['client-output-buffer-limit', 'maxmemory-clients'] as const

export class Settings {
  readonly #byName: ReadonlyMap<string, Setting>

  constructor({options, log, server, saveFile, address}: SettingsParts) {
    this.#byName = new Map<string, Setting>([
      [
        'maxclients',
        {
          get: () => String(server.maxClients),
          set: (value) =>
            Number(value) > server.clientsThatFit
              ? `The operating system is not able to handle the specified number of clients, try with ${server.clientsThatFit}`
              : setInteger(value, (count) => (server.maxClients = count), 1, 4_294_967_295),
        },
      ],
      [
        'timeout',
        {
          get: () => String(server.idleTimeoutS),
          set: (value) => setInteger(value, (seconds) => (server.idleTimeoutS = seconds), 0, 2_147_483_647),
        },
      ],
      [
        'tcp-keepalive',
        {
          get: () => String(server.keepAliveS),
          set: (value) => setInteger(value, (seconds) => (server.keepAliveS = seconds), 0, 2_147_483_647),
        },
      ],
      [
        'client-output-buffer-limit',
        {get: () => server.outputLimits.text, set: (value) => server.outputLimits.set(value)},
      ],
      ['maxmemory-clients', {get: () => server.clientMemory.text, set: (value) => server.clientMemory.set(value)}],
      ['loglevel', logLevel(log)],
      ['on-stop', onStop(options)],
      ['port', {get: () => String(address().port), set: atStart('--port')}],
      ['tls-port', {get: () => String(server.ports.tlsPort ?? 0), set: atStart('--tls-port')}],
      ['tls-cert-file', {get: () => options.tls?.cert ?? '', set: atStart('--tls-cert')}],
      ['tls-key-file', {get: () => options.tls?.key ?? '', set: atStart('--tls-key')}],
      ['tls-ca-cert-file', {get: () => options.tls?.ca ?? '', set: atStart('--tls-ca')}],
      ['tls-auth-clients', {get: () => options.tls?.authClients ?? 'no', set: atStart('--tls-auth-clients')}],
      ['unixsocket', {get: () => options.unixSocket ?? '', set: atStart('--unix-socket')}],
      ['aclfile', {get: () => options.aclFile ?? '', set: atStart('--acl-file')}],
      ['bind', {get: () => [options.host, ...(options.moreHosts ?? [])].join(' '), set: atStart('--host')}],
      ['tcp-backlog', {get: () => String(BACKLOG), set: 'the limit of the system counts: net.core.somaxconn'}],
      ['cluster-announce-ip', {get: () => options.announce ?? '', set: atStart('--announce')}],
      ['dir', {get: () => options.dataDir ?? process.cwd(), set: atStart('--data-dir')}],
      ['save-file', {get: () => saveFile, set: atStart('--save-file')}],
      ['dbfilename', {get: () => basename(saveFile), set: atStart('--save-file')}],
    ])
  }

  names(): readonly string[] {
    return [...this.#byName.keys()]
  }

  isChangeable(name: string): boolean {
    return typeof this.#byName.get(name)?.set === 'function'
  }

  get(name: string): string | null {
    return this.#byName.get(name)?.get() ?? null
  }

  set(name: string, value: string): string | null {
    const setting = this.#byName.get(name)!
    if (typeof setting.set !== 'string') return setting.set(value)
    return value === setting.get() ? null : `can't set immutable config: ${setting.set}`
  }
}
