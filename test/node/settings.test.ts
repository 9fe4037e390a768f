/** Settings of the process that CONFIG GET and SET know, on a node that runs. */
import {expect, test} from 'vitest'
import {LIVE} from '../../src/core/commands/server/config/config-live.ts'
import {SILENT_LOG} from '../../src/node/log.ts'
import {processSettings} from '../../src/node/settings.ts'
import {SETTINGS} from '../../src/settings/table.ts'
import type {ClientServer} from '../../src/node/clients/server.ts'
import type {NodeOptions} from '../../src/node/options.ts'

function make(level?: string): {settings: ReturnType<typeof processSettings>; log: typeof SILENT_LOG} {
  const log = {...SILENT_LOG, ...(level !== undefined && {level})}
  const options = {host: '127.0.0.1', dataDir: '/data/kv'} as NodeOptions
  const address = (): {host: string; port: number} => ({host: '127.0.0.1', port: 7379})
  const server = {maxClients: 10, idleTimeoutS: 0, ports: {}} as ClientServer
  return {settings: processSettings({options, log, server, saveFile: '/data/kv/all.save', address}), log}
}

test('each setting with a flag is bound to a field, in the engine or in the process', () => {
  const {settings} = make()
  const names = Object.values(SETTINGS).flatMap((row) => row.names)
  expect(names.filter((name) => LIVE.has(name) === settings.has(name))).toEqual([])
})

test('loglevel takes effect at once, in the words of Redis', () => {
  const {settings, log} = make('info')
  expect(settings.get('loglevel')!.get()).toBe('notice')
  expect(settings.get('loglevel')!.set('Warning')).toBe(null)
  expect([settings.get('loglevel')!.get(), log.level]).toEqual(['warning', 'warn'])
  expect(settings.get('loglevel')!.set('verbose')).toBe(null)
  expect([settings.get('loglevel')!.get(), log.level]).toEqual(['verbose', 'info'])
  expect(settings.get('loglevel')!.set('toString')).toBe(
    'argument(s) must be one of the following: debug, verbose, notice, warning, nothing',
  )
  expect(make('debug').settings.get('loglevel')!.get()).toBe('debug')
})

test('the settings of TLS, users and the Unix socket say what the node was started with', () => {
  const {settings} = make()
  for (const name of ['aclfile', 'tls-ca-cert-file', 'tls-cert-file', 'tls-key-file', 'unixsocket'])
    expect([settings.get(name)!.get(), settings.get(name)!.set('x')]).toEqual([
      '',
      expect.stringContaining('kv node start --'),
    ])
  expect([settings.get('tls-port')!.get(), settings.get('tls-auth-clients')!.get()]).toEqual(['0', 'no'])
})

test('a start-only setting accepts its own value, and names its flag for any other', () => {
  const {settings} = make()
  expect([settings.get('dir')!.get(), settings.get('dbfilename')!.get(), settings.get('port')!.get()]).toEqual([
    '/data/kv',
    'all.save',
    '7379',
  ])
  expect(settings.get('dir')!.set('/data/kv')).toBe(null)
  expect(settings.get('port')!.set('1')).toBe(
    "can't set immutable config: it is given when the node starts: kv node start --port",
  )
})
