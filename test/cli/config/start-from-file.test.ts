/**
 * Processes that start from the files of Redis.
 *
 * @module-tag ci
 * @module-tag scaled
 */
import {existsSync, readFileSync, statSync} from 'node:fs'
import {dirname, join} from 'node:path'
import {expect, test} from 'vitest'
import {Connection} from '../../../src/client/connection/connection.ts'
import {Authority} from '../../support/certificates.ts'
import {freePort} from '../../support/ports.ts'
import {needsPrograms, STOCK_REDIS_CONF} from '../../support/programs.ts'
import {encodeCommand, callOnce} from '../../support/raw-connection.ts'
import {IS_FULL_SIZE} from '../../support/scale.ts'
import {connectTo} from '../../node/live-node.ts'
import {kv} from '../kv-command.ts'
import {folderWith, startFrom} from './support.ts'

const FORMS = {
  'as it is': (text: string) => text,
  'with a BOM, CRLF and upper case': (text: string) =>
    `\ufeff${text.replace(/^[a-z][\w-]*/gm, (name) => name.toUpperCase()).replaceAll('\n', '\r\n')}`,
}
/** A conda package of Redis has its file in etc/, beside bin/. */
const OF_OTHER_REDIS = join(dirname(process.env['REDIS_SERVER'] ?? '/none/bin/x'), '../etc/redis.conf')
const STOCK_FILES = [STOCK_REDIS_CONF, ...[OF_OTHER_REDIS].filter(existsSync)]
const CASES = STOCK_FILES.flatMap((path) => Object.entries(FORMS).map(([name, form]) => ({path, name, form})))

test.each(IS_FULL_SIZE ? CASES : CASES.slice(-1))('$path starts a node, $name', async ({path, form}) => {
  needsPrograms('the stock redis.conf')
  const folder = folderWith({'redis.conf': Buffer.from(form(readFileSync(path, 'utf8')))})
  const node = await startFrom(folder, '--standalone-port', '0', '--data-dir', `${folder}/data`)
  expect(await callOnce(node.standalonePort, 'SET', 'a', '1')).toBe('+OK\r\n')
  expect(node.stderr().match(/"rdbcompression"/g)).toHaveLength(1)
})

test.each(IS_FULL_SIZE ? [1, 2] : [1])("a team's file applies on %i cores, and Redis' files stay", async (cores) => {
  const [port, tlsPort] = [await freePort(), await freePort()]
  const {cert, key, ca} = new Authority().node()
  const lines = [
    ...[
      `port ${port}`,
      `tls-port ${tlsPort}`,
      'bind 127.0.0.1 -::1',
      'dir "@"',
      'appendonly yes',
      'appendfsync always',
    ],
    ...[`tls-cert-file ${cert}`, `tls-key-file ${key}`, `tls-ca-cert-file ${ca}`, 'tls-auth-clients no'],
    ...['requirepass "hunter 2"', 'masterauth "hunter 2"', 'unixsocket redis.sock', 'unixsocketperm 700'],
    ...['notify-keyspace-events Eg', 'slowlog-max-len 7', `cores ${cores}`, 'save 900 1'],
    ...['user app on ">hunter 2" ~app:* &* +@all -flushall', 'user default on nopass ~* &* +@all'],
  ]
  const aof = encodeCommand(['SET', 'app:old', 'kept']).toString()
  const folder = folderWith({'redis.conf': lines.join('\n'), 'dump.rdb': 'rdb', 'appendonly.aof': aof})
  const node = await startFrom(folder)
  const [client, listener] = [await connectTo(port), await connectTo(port)]
  expect(await client.call('GET', 'a')).toMatch(/^-NOAUTH/)
  for (const one of [client, listener]) expect(await one.call('AUTH', 'app', 'hunter 2')).toBe('+OK\r\n')
  expect(await client.call('GET', 'app:old')).toBe('$4\r\nkept\r\n')
  expect(await client.call('FLUSHALL')).toMatch(/^-NOPERM/)
  expect(await client.call('CONFIG', 'GET', 'appendfsync', 'slowlog-max-len')).toMatch(/always[^]*\r\n7\r\n/)
  expect(await client.call('CONFIG', 'REWRITE')).toContain('does not rewrite')
  await listener.call('SUBSCRIBE', '__keyevent@0__:del')
  await client.call('SET', 'app:1', 'v')
  await client.call('DEL', 'app:1')
  expect(String(await listener.replies(1))).toContain('app:1')
  expect(await callOnce(tlsPort, 'PING')).toMatch(/^-ERR .*TLS/)
  const hosts = /\r\n(127.*)\r\n$/.exec(await client.call('CONFIG', 'GET', 'bind'))![1]!.split(' ')
  for (const host of hosts) {
    const access = {password: 'hunter 2', tls: {ca: readFileSync(ca), servername: 'localhost'}}
    const secure = await Connection.connect({host, port: tlsPort}, access)
    expect(await secure.send(['SELECT', '1']).finally(() => secure.close())).toBe('OK')
  }
  expect(statSync(`${folder}/redis.sock`).mode & 0o777).toBe(0o700)

  const again = await kv([
    'node',
    'start',
    '--config',
    `${folder}/redis.conf`,
    '--port',
    '0',
    '--data-dir',
    `${folder}/b`,
    `--unix-socket=${folder}/b.sock`,
  ])
  expect(again.exit).toBe(1)
  expect(again.stderr).toContain(
    `port ${port} is in use on 127.0.0.1 (--standalone-port comes from ${folder}/redis.conf line 1)`,
  )

  expect(await node.stop(30_000)).toBe(0)
  expect(node.stderr()).toContain(`loads ${folder}/appendonly.aof`)
  expect(node.stderr() + node.stdout()).not.toContain('hunter')
  expect(['dump.rdb', 'appendonly.aof'].map((name) => readFileSync(`${folder}/${name}`, 'utf8'))).toEqual(['rdb', aof])
})
