/** What a node refuses to all clients: removed commands, large values, and other machines in protected mode. */
import {expect, test} from 'vitest'
import {isKeptOut} from '../../../../src/node/security/protection.ts'
import {BAD, NEED_MORE, RequestDecoder} from '../../../../src/resp/request-decoder.ts'
import {TestEngine} from '../../support.ts'

const error = (text: string): object => ({error: expect.stringContaining(text) as string})

test('a disabled command is refused in scripts too, and only the setting can be undone', () => {
  const kv = new TestEngine()
  kv.engine.restrictions.disableForGood(['debug'])
  expect(kv.run('CONFIG', 'SET', 'disabled-commands', 'KEYS object')).toBe('OK')
  expect([kv.run('KEYS', '*'), kv.run('OBJECT', 'FREQ', 'a')]).toEqual([
    error('has removed it'),
    error('has removed it'),
  ])
  expect(kv.run('EVAL', "return redis.call('keys', '*')", 0)).toEqual(error('has removed it'))
  expect(kv.run('CONFIG', 'SET', 'disabled-commands', 'config')).toEqual(error('kv itself needs config'))
  expect(kv.run('CONFIG', 'SET', 'disabled-commands', '')).toBe('OK')
  expect([kv.run('KEYS', '*'), kv.run('DEBUG', 'SLEEP', 0)]).toEqual([[], error('DEBUG command not allowed')])
  expect(kv.run('CONFIG', 'SET', 'enable-debug-command', 'yes')).toEqual(error('immutable'))
})

test('protected mode follows the user default, and lets this machine in', () => {
  const {engine} = new TestEngine()
  const kept = (): boolean[] =>
    ['10.0.0.1', '127.0.0.1', '::ffff:127.0.0.1', '::1'].map((host) => isKeptOut(engine, host))
  engine.restrictions.isProtectedMode = true
  expect(kept()).toEqual([true, false, false, false])
  engine.users.nodePassword = 'secret'
  expect(kept()).toEqual([false, false, false, false])
})

test("size limits bind applications, and not the requests of kv's own commands", () => {
  const verdictOf = (name: string): number => {
    const bytes = Buffer.concat([
      Buffer.from(`*3\r\n$${name.length}\r\n${name}\r\n$1\r\nk\r\n$3000000\r\n`),
      Buffer.alloc(2e6),
    ])
    const decoder = Object.assign(new RequestDecoder(), {limits: {bulkBytesMax: 2 ** 20, requestBytesMax: 2 ** 20}})
    return decoder.next(bytes, 0, bytes.length)
  }
  expect(['SET', 'KVLOAD'].map(verdictOf)).toEqual([BAD, NEED_MORE])
})
