/**
 * What a command does beside its reply, for each command and each kind of key: the events that subscribers are told,
 * hits and misses, whether a client that tracks may keep what it was told. All of it must be as with redis-server.
 *
 * @module-tag ci
 */
import {afterAll, expect, test} from 'vitest'
import {beforeAllWith} from '../../support/programs.ts'
import {encodeCommand, rawConnection, type RawConnection} from '../../support/raw-connection.ts'
import {startRedis} from '../../support/redis.ts'
import type {TestServer} from '../../support/server.ts'
import {startSubject} from '../../support/subject.ts'

/** A string, a map, a string that expires, and nothing; `{t}2` and `{t}free` are for commands with two keys. */
const KEYS = ['{t}string', '{t}map', '{t}expiring', '{t}none']
const PREPARE = [
  ['FLUSHALL'],
  ['SET', '{t}string', '10'],
  ['HSET', '{t}map', 'f', '1', 'g', '2'],
  ['SET', '{t}expiring', '5', 'EX', '1000'],
  ['SET', '{t}2', 'x'],
]
const COMMANDS = `
GET K|STRLEN K|GETRANGE K 0 1|SUBSTR K 0 1|GETEX K|GETEX K EX 10|GETEX K PERSIST|GETDEL K|GETSET K 1|MGET K {t}2|LCS K {t}2
SET K 1|SET K 1 EX 10|SET K 1 GET|SET K 1 NX|SET K 1 XX|SET K 1 NX GET|SETNX K 1|SETEX K 10 1|MSET K 1 {t}2 2|MSETNX K 1
APPEND K 1|INCR K|INCRBY K 3|DECR K|INCRBYFLOAT K 1.5|SETRANGE K 1 x
EXISTS K|EXISTS K K|TYPE K|TTL K|PTTL K|EXPIRETIME K|PEXPIRETIME K|TOUCH K|DUMP K|MEMORY USAGE K
OBJECT ENCODING K|OBJECT IDLETIME K|OBJECT REFCOUNT K|OBJECT FREQ K
PERSIST K|EXPIRE K 100|EXPIRE K 100 XX|EXPIRE K 100 GT|EXPIRE K -1|PEXPIREAT K 1|DEL K|DEL K K|UNLINK K
RENAME K {t}free|RENAME K {t}2|RENAME K K|RENAMENX K {t}2|RENAMENX K {t}free|COPY K {t}free|COPY K {t}2|COPY K {t}2 REPLACE
HGET K f|HGET K none|HMGET K f none|HGETALL K|HKEYS K|HVALS K|HLEN K|HEXISTS K f|HSTRLEN K f|HSCAN K 0|HRANDFIELD K
HSET K f 3|HSET K new 3|HSETNX K f 3|HSETNX K new 3|HMSET K f 3|HDEL K f|HDEL K f g|HDEL K none|HINCRBY K f 1|HINCRBYFLOAT K f 1.5
WATCH K|RESTORE K 0 bad`
  .trim()
  .split(/[|\n]/)
const CASES = COMMANDS.flatMap((command) =>
  KEYS.map((key) => command.replaceAll('K ', `${key} `).replace(/ K$/, ` ${key}`)),
)

let servers: readonly TestServer[] = []
beforeAllWith(['redis-server'], async () => {
  servers = await Promise.all([startRedis(), startSubject()])
})
afterAll(() => Promise.all(servers.map((server) => server.stop())))

/** Sends the requests and PING; what came before the answer to that, as Latin-1. */
async function until(connection: RawConnection, ...requests: readonly (readonly string[])[]): Promise<string[]> {
  connection.write(Buffer.concat([...requests, ['PING']].map(encodeCommand)))
  const frames: string[] = []
  for (;;) {
    const frame = (await connection.reply(20_000)).toString('latin1')
    if (/^\+PONG|^\*2\r\n\$4\r\npong/.test(frame)) return frames
    frames.push(frame.replaceAll('\r\n', ' '))
  }
}

async function sideEffects(server: TestServer): Promise<readonly string[]> {
  const [writer, listener, tracker] = await Promise.all([1, 2, 3].map(() => rawConnection(server.port)))
  await writer!.call('CONFIG', 'SET', 'notify-keyspace-events', 'KEAmn')
  await until(tracker!, ['HELLO', '3'], ['CLIENT', 'TRACKING', 'ON'])
  await listener!.call('PSUBSCRIBE', '__keyspace@0__:*')
  const found: string[] = []
  for (const command of CASES) {
    await until(writer!, ...PREPARE)
    await until(tracker!, ['UNWATCH'])
    await until(listener!)
    await writer!.call('CONFIG', 'RESETSTAT')
    const told = (await until(tracker!, command.split(' '))).filter((frame) => frame.startsWith('>'))
    const counts = (await writer!.call('INFO', 'stats')).match(/keyspace_(hits|misses):\d+/g)!
    const events = (await until(listener!)).map((frame) => frame.split(' ').filter((_, i) => i > 5 && i % 2 === 0))
    await until(writer!, ...KEYS.map((key) => ['SET', key, 'changed']))
    const kept = await until(tracker!)
    found.push(`${command}: ${[...counts, ...events, 'told', ...told, 'kept', ...kept].join(' ')}`)
  }
  for (const connection of [writer, listener, tracker]) connection!.close()
  return found
}

test('events, hits, misses and what is tracked are those of redis-server', {timeout: 120_000}, async () => {
  const [reference, subject] = await Promise.all(servers.map(sideEffects))
  expect(reference).toHaveLength(CASES.length)
  expect(subject!.filter((line, i) => line !== reference![i])).toEqual([])
})
