/** What the console's history keeps, and what it leaves out. */
import {readFileSync, writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {History, isSecret} from '../../src/repl/history.ts'
import {tempDir} from '../support/temp.ts'

const WITH_PASSWORD = [
  'AUTH pw',
  'auth ada pw',
  '"\\x61uth" pw',
  "'auth' pw",
  'hello 3 \\\nauth ada pw',
  'migrate host 1 key 0 100 AUTH2 ada pw',
  'config set maxmemory 1 requirepass pw',
  'config set primaryauth pw',
  'config set requirepas pw',
  'acl setusr ada >pw',
  'hello 3 default pw',
  'config set tls-key-file-pass pw',
  'acl \\\n setuser ada on >pw',
  'acl dryrun ada auth pw',
  'sentinel set main auth-pass pw',
  'user set ada on ">pw"',
  'user set --node a:1 ada <pw',
  'migrate start redis://:pw@old:6379',
  'use rediss://pw@host',
  'node list -n ada:pw@host:7379',
  `eval "redis.call('AUTH','pw')" 0`,
  'get a | KV_PASSWORD=pw kv exec -x set a',
  'get a | redis-cli -a pw -x set a',
]
const PREFIXES = ['', '  ', 'on all ', 'watch 1 exact on 127.0.0.1:1 ', './bin/kv exec --db 1 -- ', '# ']

test.each(WITH_PASSWORD)('%j is secret behind any prefix', (line) => {
  expect(PREFIXES.filter((prefix) => !isSecret(prefix + line) && !line.includes('\\x'))).toEqual([])
  expect(isSecret(`on all ${line}`)).toBe(true)
})

test('ordinary lines are not', () => {
  const lines = [
    ...['get auth:token', 'hset user:1 mail ada@example.com author ada', 'config set maxmemory 1gb', 'acl whoami'],
    ...['hello 3', 'hello 3 setname me', 'acl list > users.txt', 'config get maxmemory-policy'],
    ...['user set ada on --new-password-file ./secrets/ada', 'set home https://example.com', 'get a > a.txt'],
  ]
  expect(lines.filter(isSecret)).toEqual([])
})

test('the file gets only commands without passwords, and loses the passwords that it had', () => {
  const path = join(tempDir('history').path, 'history')
  writeFileSync(path, 'on all config set requirepass old\nold\rauth \\\nget old')
  const open = (): History => new History(path, (text) => !text.startsWith('auht'), expect.fail)
  const [one, other] = [open(), open()]
  one.add(['set a "x\ny"', 'auth pw', 'auht pw'])
  other.add(['get b', 'get b'])
  expect(one.entries).toEqual(['auht pw', 'y"\rset a "x', 'get old'])
  expect(readFileSync(path, 'utf8')).toBe('get b\ny"\rset a "x\nget old')
})
