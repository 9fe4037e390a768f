/** MIGRATE, KVLOAD and the payloads of functions, in the engine. test/redis-files has them beside real servers. */
import {readFileSync} from 'node:fs'
import {describe, expect, test} from 'vitest'
import {PARKED, WAITING} from '../../../../src/core/execution/context.ts'
import {withoutSecrets} from '../../../../src/core/execution/stats/monitor.ts'
import {keyBucket} from '../../../../src/base/crc16.ts'
import {Change, RecordWriter} from '../../../../src/record/codec.ts'
import {OP_CLEAR, OP_MAP_SET, OP_SET} from '../../../../src/record/op.ts'
import {payloadOf, text} from '../../../rdb/support.ts'
import {TestEngine, bucketOf, request} from '../../support.ts'
import type {ServerCall, ServerReplies} from '../../../../src/core/execution/host.ts'

describe('MIGRATE', () => {
  function begin(...words: string[]): {t: TestEngine; sent: string; answer: (replies: ServerReplies) => unknown} {
    const t = new TestEngine()
    const calls: [ServerCall, (replies: ServerReplies) => void][] = []
    t.host.callServer = (...call) => void calls.push(call)
    t.run('mset', '{k}a', 1, '{k}b', 2)
    t.run('pexpire', '{k}b', 5000)
    expect(
      t.client.send('migrate', 'there', 6379, '', 3, 100, ...words, 'keys', '{k}a', '{k}none', '{k}b').verdict,
    ).toBe(WAITING)
    const answer = (replies: ServerReplies): unknown => {
      calls[0]![1](replies)
      return [t.client.answer(), t.run('mget', '{k}a', '{k}b')]
    }
    return {
      t,
      sent: Buffer.concat(calls[0]![0].bytes)
        .toString('latin1')
        .replace(/[*$]\d+\r\n/g, '')
        .replace(/\r\n/g, ' '),
      answer,
    }
  }

  test('holds its keys, and only those, until the target has answered', () => {
    const {t, sent, answer} = begin('auth2', 'me', 'keys', 'replace')
    expect(sent).toMatch(/^AUTH me keys SELECT 3 RESTORE-ASKING \{k\}a 0 .* REPLACE RESTORE-ASKING \{k\}b 5000 /s)
    expect([t.connect().send('incr', '{k}a').verdict, t.connect().send('incr', '{k}c').reply]).toEqual([PARKED, 1])
    expect(answer({lines: ['+OK', '+OK', '+OK', '+OK'], failure: null})).toEqual(['OK', [null, null]])
  })

  test.each([
    [['+OK', '-BUSYKEY exists', '+OK'], null, 'ERR Target instance replied with error: BUSYKEY exists', ['1', null]],
    [['-ERR no such db', '+OK', '+OK'], null, 'ERR Target instance replied with error: ERR no such db', ['1', '2']],
    [['+OK', '+OK'], 'reading to target instance', 'IOERR error or timeout reading to target instance', [null, '2']],
  ] as const)('deletes only what the target has taken: %j', (lines, failure, error, left) => {
    expect(begin().answer({lines, failure})).toEqual([{error}, left])
  })

  test('COPY keeps the keys', () => {
    expect(begin('copy').answer({lines: ['+OK', '+OK', '+OK'], failure: null})).toEqual(['OK', ['1', '2']])
  })

  test('does not redirect its client if the node loses the bucket after the keys were sent', () => {
    const {t, answer} = begin()
    t.engine.parking.abandon(bucketOf(t, '{k}'))
    const lost = {error: expect.stringMatching(/^IOERR a master changed/)}
    expect(answer({lines: ['+OK', '+OK', '+OK'], failure: null})).toEqual([lost, ['1', '2']])
  })

  test('logs do not show its password', () => {
    const {buf, off, len} = withoutSecrets(request('migrate', 'h', 1, 'k', 0, 1, 'copy', 'auth', 'secret'))
    expect(buf.toString('latin1', off[8], off[8]! + len[8]!)).toBe('(redacted)')
  })
})

describe('KVLOAD', () => {
  function records(op: number, name: string, count = 1): Buffer {
    const [writer, key] = [new RecordWriter(), Buffer.from(name)]
    const change = Object.assign(new Change(), {op, epoch: 0, seq: 0, time: 0, bucket: keyBucket(key, 0, key.length)})
    change.setKey(key, 0, key.length)
    for (let i = 0; i < count; i++) writer.write(change)
    return Buffer.from(writer.frame())
  }

  test.each([
    ['a key is of another bucket', records(OP_SET, 'other')],
    ['a clear loads no key', records(OP_CLEAR, '{0}k')],
    ['a key has a reserved name', records(OP_SET, 'kv:receipt:{0}0123456789abcdef:1')],
    ['more than 2048 changes', records(OP_SET, '{0}k', 2049)],
    ['the key that these records continue is gone', records(OP_MAP_SET, '{0}k')],
    ['bad records', Buffer.from('nonsense')],
  ])('changes nothing if %s', (words, bytes) => {
    const t = new TestEngine()
    expect(t.run('kvload', '{0}k', 'replace', bytes)).toEqual({error: expect.stringContaining(words)})
    expect(t.run('dbsize')).toBe(0)
  })

  test('needs the permission to write all keys', () => {
    const t = new TestEngine()
    t.run('acl', 'setuser', 'some', 'on', 'nopass', '+@all', '%R~*', '~{0}k')
    t.run('auth', 'some', 'any')
    expect(t.run('kvload', '{0}k', 'replace', records(OP_SET, '{0}other'))).toEqual({
      error: expect.stringContaining('NOPERM'),
    })
  })
})

test('FUNCTION RESTORE serves others between slow libraries, and loads all or none', () => {
  const t = new TestEngine()
  let ms = 0
  t.host.cpuMs = () => (ms += 10)
  const library = (name: string): Buffer =>
    text(`#!lua name=${name}\nredis.register_function('${name}', function() return 1 end)`)
  expect(t.run('function', 'restore', payloadOf(10, 245, library('a'), 245, text('#!lua name=b\n(')))).toEqual({
    error: expect.stringContaining('Error compiling'),
  })
  t.settle()
  const payload = payloadOf(10, 245, library('a'), 245, library('b'))
  expect(t.client.send('function', 'restore', payload).verdict).toBe(PARKED)
  expect([t.run('function', 'restore', payload), t.run('fcall', 'b', 0)]).toEqual(['OK', 1])
})

test('the payloads of kv 0.6 still restore, and a damaged one does not', () => {
  const file = new URL('../../../released/67e6455/payloads.json', import.meta.url)
  const {functions, ...values} = JSON.parse(readFileSync(file, 'utf8')) as Record<string, string>
  const t = new TestEngine()
  for (const [key, base64] of Object.entries(values)) {
    const payload = Buffer.from(base64, 'base64')
    expect(t.run('restore', key, 0, payload)).toBe('OK')
    expect(t.run('type', key)).toBe(key)
    payload[40]! ^= 1
    expect(t.run('restore', 'other', 0, payload)).toEqual({error: 'ERR DUMP payload version or checksum are wrong'})
  }
  expect(t.run('function', 'restore', Buffer.from(functions!, 'base64'))).toBe('OK')
  const lines = ['get string', 'hpexpiretime hash fields 1 a', 'lindex list 129', 'zscore zset a', 'fcall seven 0']
  expect(lines.map((line) => t.run(...line.split(' ')))).toEqual(['hello', [4e12], '129', '1.5', 7])
})
