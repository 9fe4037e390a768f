/** What a node does with its data and its ports if its flags do not say. */
import {readdirSync, readFileSync, utimesSync, writeFileSync} from 'node:fs'
import {describe, expect, onTestFinished, test} from 'vitest'
import LogStart from '../../../commands/log/start.ts'
import NodeStart from '../../../commands/node/start.ts'
import {Authority} from '../../support/certificates.ts'
import {REPO_ROOT} from '../../support/paths.ts'
import {waitFor} from '../../support/wait.ts'
import {kv, startKv} from '../kv-command.ts'
import {folderWith, runHere, startFrom} from './support.ts'
import {callOnce} from '../../support/raw-connection.ts'
import type {ConfigReport} from '../../../src/cli/config/check-config.ts'

const {cert, key, ca} = new Authority().node()

async function check(line: string, env: Record<string, string> = {}): Promise<string> {
  const folder = folderWith({password: 'one', secret: 'two', 'users.acl': 'user default on >x ~* +@all'})
  const flags = line.replaceAll('@', folder).split(' ').filter(Boolean)
  return (await runHere(NodeStart, ['--check-config', '--json', ...flags], env)).stdout
}

async function startIn(cwd: string, ...flags: string[]) {
  const child = startKv(['node', 'start', '--port', '0', '--json', ...flags], {cwd})
  onTestFinished(async () => void (await child.stop()))
  await waitFor('the node starts or fails', () => child.stdout().includes('\n'))
  expect(child.stdout(), child.stderr()).toContain('"started"')
  return {...child, ...(JSON.parse(child.stdout()) as {port: number; standalonePort: number})}
}

describe('ports that other machines can reach', () => {
  test.each([
    ['--host 0.0.0.0', '--host: other machines could use the data without a password'],
    ['--host 127.0.0.1,10.1.2.3 --secret-file @/secret --join a:1', 'without a password'],
    ['--host :: --voter-only --join a:1', 'without a password'],
    ['--host 0.0.0.0 --allow-open-peers', 'without a password'],
    ['--host 0.0.0.0 --password-file @/password --join a:1', 'does not protect the peer port'],
    ['--host 0.0.0.0 --acl-file @/users.acl --join a:1 --allow-open', 'does not protect the peer port'],
    ['--host 0.0.0.0 --password-file @/password', 'no other node can join this one'],
  ])('%s is refused or shut', async (line, text) => {
    expect(await check(line)).toContain(text)
  })

  test.each([
    '--host 0.0.0.0 --allow-open --join a:1',
    '--host 0.0.0.0 --password-file @/password --secret-file @/secret --join a:1',
    '--host 0.0.0.0 --password-file @/password --allow-open-peers --join a:1',
    `--host 0.0.0.0 --tls-cert ${cert} --tls-key ${key} --tls-ca ${ca} --tls-only --tls-auth-clients yes`,
    '--password-file @/password --join a:1',
  ])('%s may start', async (line) => {
    expect(JSON.parse(await check(line))).toMatchObject({notes: []})
  })

  test('variables get the same checks', async () => {
    expect(await check('', {KV_HOST: '0.0.0.0'})).toContain('KV_HOST: other machines could use the data')
    expect(await check('', {KV_HOST: '0.0.0.0', KV_PASSWORD: 'x', KV_JOIN: 'a:1'})).toContain('the peer port')
  })

  test('a data-log node needs a secret too', async () => {
    const flags = ['--dir', folderWith({}), '--host', '0.0.0.0', '--join', 'a:1']
    const {exit, stderr} = await runHere(LogStart, flags, {KV_PASSWORD: 'x'})
    expect([exit, stderr]).toEqual([2, expect.stringContaining('does not protect the peer port')])
  })
})

describe('the data dir', () => {
  test.each([
    ['', 'kv-data-7379'],
    ['--port 7380 --standalone-port 6380', 'kv-data-7380'],
    ['--port 0 --standalone-port 6380', 'kv-data-6380'],
    ['--port 0 --join a:7379', 'kv-data-0-join-7379'],
    ['--voter-only --join a:1', 'kv-data-7379'],
    ['--memory-only', undefined],
    ['--fsync no', undefined],
    ['--save-file @/kv.save', undefined],
  ])('of %j is %s', async (line, folder) => {
    const {values} = JSON.parse(await check(line)) as ConfigReport
    expect(values.find(({name}) => name === 'data-dir')?.value).toBe(folder)
  })

  test('stays the same when the file begins or ceases to ask for persistence', {tags: ['ci']}, async () => {
    const start = ['node', 'start', '--config', 'redis.conf', '--check-config']
    const begins = folderWith({'redis.conf': 'appendonly yes', 'kv-data-6379/node.json': ''})
    expect((await kv(start, {cwd: begins})).stdout).toContain('kv-data-6379')
    const ceases = folderWith({'redis.conf': 'maxmemory 1gb', 'node.json': ''})
    expect(await kv(start, {cwd: ceases})).toMatchObject({exit: 2, stderr: expect.stringContaining('"dir ."')})
  })

  test('of each node on a free port is its own, and has its keys after Ctrl-C', {tags: ['ci']}, async () => {
    const cwd = folderWith({})
    const nodes = await Promise.all([startIn(cwd), startIn(cwd)])
    for (const [i, {port}] of nodes.entries()) await callOnce(port, 'SET', 'name', i)
    for (const node of nodes) node.process.kill('SIGINT')
    expect(await Promise.all(nodes.map(({exited}) => exited))).toEqual([0, 0])
    const again = await Promise.all([startIn(cwd), startIn(cwd)])
    const names = await Promise.all(again.map(({port}) => callOnce(port, 'GET', 'name')))
    expect(names.sort()).toEqual(['$1\r\n0\r\n', '$1\r\n1\r\n'])
    expect(readdirSync(cwd)).toEqual(['kv-data-0', 'kv-data-0-2'])
  })
})

describe('a dump', {tags: ['ci']}, () => {
  test('in the working directory is loaded at the first start only', async () => {
    const cwd = folderWith({'dump.rdb': readFileSync(`${REPO_ROOT}test/rdb/redis-7.0.rdb`)})
    const refused = await kv(['node', 'start', '--port', '0'], {cwd})
    expect([refused.exit, refused.stderr]).toEqual([2, expect.stringContaining('no standalone port')])
    const first = await startIn(cwd, '--standalone-port', '0')
    expect(await callOnce(first.standalonePort, 'DBSIZE')).toMatch(/^:[1-9]/)
    await callOnce(first.standalonePort, 'FLUSHALL')
    await first.stop()
    expect(await callOnce((await startIn(cwd, '--standalone-port', '0')).standalonePort, 'DBSIZE')).toBe(':0\r\n')
  })

  test('that is newer than the append-only file beside it stops the start', async () => {
    const cwd = folderWith({'dump.rdb': '', 'appendonlydir/appendonly.aof.manifest': ''})
    const start = ['node', 'start', '--standalone-port', '0', '--check-config']
    utimesSync(`${cwd}/dump.rdb`, 1, 1)
    expect((await kv(start, {cwd})).stdout).toContain('appendonlydir')
    utimesSync(`${cwd}/appendonlydir/appendonly.aof.manifest`, 0, 0)
    expect(await kv(start, {cwd})).toMatchObject({exit: 2, stderr: expect.stringContaining('dump.rdb is newer than')})
  })

  test('that is damaged stops the start', async () => {
    const cwd = folderWith({'dump.rdb': 'REDIS0009\u00fe'})
    const {exit, stderr} = await kv(['node', 'start', '--port', '0', '--standalone-port', '0'], {cwd})
    expect([exit, stderr]).toEqual([1, expect.stringMatching(/dump\.rdb.*add --ignore-dump/)])
  })
})

test('an edit of the file raises the fsync mode, and never lowers it', {tags: ['ci']}, async () => {
  const folder = folderWith({})
  const modes: string[] = []
  for (const wanted of ['everysec', 'always', 'everysec']) {
    writeFileSync(`${folder}/redis.conf`, `dir ${folder}\nstandalone-port 0\nappendfsync ${wanted}`)
    const node = await startFrom(folder)
    modes.push((await callOnce(node.port, 'CONFIG', 'GET', 'appendfsync')).split('\r\n')[4]!)
    await node.stop()
  }
  expect(modes).toEqual(['everysec', 'always', 'always'])
})
