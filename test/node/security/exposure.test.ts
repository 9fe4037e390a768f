/** A node that other machines reach says at its start what keeps nobody out. */
import {expect, test} from 'vitest'
import {isBeyond, warnOfExposure} from '../../../src/node/security/exposure.ts'
import {SILENT_LOG} from '../../../src/node/log.ts'
import {Stage} from '../../core/server-support.ts'
import type {NodeOptions, TlsSettings} from '../../../src/node/options.ts'

function warnings(options: Partial<NodeOptions>): string[] {
  const said: string[] = []
  const log = {...SILENT_LOG, warn: (_: object, message: string) => void said.push(message)}
  warnOfExposure(log, options as NodeOptions, new Stage(options.password).engine.users, 7379)
  return said
}

test('a missing protection is named with its flag, but only if other machines can connect', () => {
  expect(warnings({host: '127.0.0.1'})).toEqual([])
  expect(warnings({host: '0.0.0.0', password: 'pw', tls: {isOnly: true} as TlsSettings})).toEqual([])
  expect(warnings({host: '0.0.0.0'})).toEqual([
    expect.stringMatching(/^plain text is accepted: .*--tls-cert, and then with --tls-only$/),
    expect.stringMatching(/^no password: .*--password-file FILE$/),
    expect.stringMatching(/^no secret: .*--secret-file FILE$/),
  ])
  expect(warnings({host: '10.0.0.1', password: 'pw'})).toHaveLength(2)
})

test('a loopback address does not count as exposed', () => {
  expect(['127.0.0.1', '127.1.2.3', '::1', 'localhost', '::ffff:127.0.0.1'].filter(isBeyond)).toEqual([])
  expect(['0.0.0.0', '::', '10.0.0.1', 'kv-0.kv'].every(isBeyond)).toBe(true)
})
