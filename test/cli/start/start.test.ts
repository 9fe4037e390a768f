/**
 * `kv start` as a new user types it.
 *
 * @module-tag release
 */
import {once} from 'node:events'
import {appendFileSync, cpSync, readdirSync, readFileSync, rmSync} from 'node:fs'
import {createServer, type AddressInfo} from 'node:net'
import {describe, expect, onTestFinished, test} from 'vitest'
import {connectTo} from '../../node/live-node.ts'
import {REPO_ROOT} from '../../support/paths.ts'
import {waitFor} from '../../support/wait.ts'
import {folderWith} from '../config/support.ts'
import {kv} from '../kv-command.ts'
import {Server} from './support.ts'

const THREE = ['--nodes', '3']
const LONG = {timeout: 300_000}
const KEYS = Array.from({length: 50}, (_, i) => `key:${i}`)

async function fill(server: Server): Promise<void> {
  expect(await server.call('MSET', ...KEYS.flatMap((key) => [key, 'kept']))).toBe('+OK\r\n')
}

async function expectFilled(server: Server): Promise<void> {
  expect(await server.call('EXISTS', ...KEYS)).toBe(`:${KEYS.length}\r\n`)
}

async function expectHealthy(cwd: string, ...flags: string[]): Promise<void> {
  const {exit, stdout, stderr} = await kv(['cluster', 'check', ...flags], {cwd, timeoutMs: 120_000})
  expect(exit, stdout + stderr).toBe(0)
}

/** Types the command that `kv events` offers. */
async function undoLastFlush(cwd: string): Promise<void> {
  const offer = async (): Promise<string | undefined> =>
    /To undo it: kv (.*)\n$/.exec((await kv(['events', '--kind', 'flush'], {cwd})).stdout)?.[1]
  await expect.poll(offer, {timeout: 20_000}).toBeDefined()
  const {exit, stderr} = await kv((await offer())!.split(' '), {cwd, timeoutMs: 120_000})
  expect(exit, stderr).toBe(0)
}

describe('one node', () => {
  test('is one Redis server that kv finds, and has its data after Ctrl-C and kill -9', {tags: ['ci']}, async () => {
    const cwd = folderWith({'app/main.py': ''})
    const first = await Server.start(cwd)
    await fill(first)
    await expectHealthy(`${cwd}/app`)
    const second = await kv(['start', '--port', String(first.started.port)], {cwd})
    expect([second.exit, second.stderr]).toEqual([1, expect.stringContaining(`already running with kv-data`)])
    await first.pressCtrlC()

    const again = await Server.start(cwd)
    await expectFilled(again)
    await again.call('SET', 'last', 'word')
    again.child.process.kill('SIGKILL')
    // The output stays open until the node has ended too.
    await again.child.exited
    const last = await Server.start(cwd)
    expect(await last.call('GET', 'last')).toBe('$4\r\nword\r\n')
    expect((await kv(['exec', 'GET', 'last'], {cwd})).stdout).toBe('word\n')
  })

  test('is restarted when it dies, also with a password from CONFIG SET', async () => {
    const server = await Server.start(folderWith({}))
    await fill(server)
    await server.call('CONFIG', 'SET', 'requirepass', 'later')
    const cwd = server.started.dataDir
    await waitFor(
      'the cluster needs it',
      async () => (await kv(['cluster', 'check'], {cwd, env: {KV_PASSWORD: 'later'}})).exit === 0,
    )
    await server.kill('node 1')
    const client = await connectTo(server.started.port)
    expect(await client.call('DBSIZE')).toMatch(/^-NOAUTH/)
    await client.call('AUTH', 'later')
    expect(await client.call('DBSIZE')).toBe(`:${KEYS.length}\r\n`)
  })

  test('takes the place of a Redis server, with its file, its password and its dump', async () => {
    const dump = readFileSync(`${REPO_ROOT}test/rdb/redis-7.0.rdb`)
    const cwd = folderWith({'redis.conf': 'port 1\ndir @/db\nrequirepass secret\nmaxmemory 1gb', 'db/dump.rdb': dump})
    const server = await Server.start(cwd, ['--config', 'redis.conf'])
    const client = await connectTo(server.started.port)
    await client.call('AUTH', 'secret')
    expect(await client.call('DBSIZE')).toMatch(/^:[1-9]/)
    expect(await client.call('CONFIG', 'GET', 'maxmemory')).toContain(String(2 ** 30))
    await client.call('SHUTDOWN').catch(() => undefined)
    await server.expectEnd()
  })

  test('loads files that have a key twice only with --accept-loss', async () => {
    const dump = readFileSync(`${REPO_ROOT}test/rdb/redis-7.0.rdb`)
    const [cwd, flags] = [folderWith({'a.rdb': dump, 'b.rdb': dump}), ['--load', 'a.rdb', '--load', 'b.rdb']]
    const {exit, stderr} = await kv(['start', '--port', '0', ...flags], {cwd})
    expect([exit, stderr]).toEqual([2, expect.stringContaining('add --accept-loss')])
    const server = await Server.start(cwd, [...flags, '--accept-loss'])
    expect(await server.call('DBSIZE')).toMatch(/^:[1-9]/)
  })

  test('keeps its data through CONFIG SET appendonly no, and through an edit of its file', async () => {
    const cwd = folderWith({'redis.conf': 'maxmemory 100mb\n'})
    const first = await Server.start(cwd, ['--config', 'redis.conf'])
    expect(await first.call('CONFIG', 'SET', 'appendonly', 'no')).toBe('+OK\r\n')
    await fill(first)
    await first.pressCtrlC()
    appendFileSync(`${cwd}/redis.conf`, 'appendonly yes\n')
    await expectFilled(await Server.start(cwd, ['--config', 'redis.conf']))
  })

  test('refuses a dump that was put there while it was stopped', async () => {
    const cwd = folderWith({})
    await (await Server.start(cwd)).pressCtrlC()
    cpSync(`${REPO_ROOT}test/rdb/redis-7.0.rdb`, `${cwd}/dump.rdb`)
    const {exit, stderr} = await kv(['start', '--port', '0'], {cwd})
    expect([exit, stderr]).toEqual([2, expect.stringContaining('dump.rdb is new since kv stopped')])
    await (await Server.start(cwd, ['--ignore-dump'])).pressCtrlC()
    await (await Server.start(cwd)).pressCtrlC()
  })

  test('is found in another data dir, and is not mistaken for a copy or for another server', async () => {
    const [cwd, copy] = [folderWith({}), folderWith({})]
    const server = await Server.start(cwd, ['--data-dir', 'data'])
    await expectHealthy(cwd)
    const refused = {exit: 6, stderr: expect.stringContaining('is not running, and another one is at its address')}
    cpSync(`${cwd}/data`, `${copy}/kv-data`, {recursive: true})
    expect(await kv(['exec', 'FLUSHALL'], {cwd: copy})).toMatchObject(refused)
    expect((await kv(['start', '--port', '0'], {cwd: copy})).stderr).toContain('kv-data is a copy')
    await server.pressCtrlC()
    const other = createServer().listen(Number(server.started.processes[0]!.address.split(':')[1]), '127.0.0.1')
    onTestFinished(() => void other.close())
    await once(other, 'listening')
    expect(await kv(['exec', 'FLUSHALL'], {cwd})).toMatchObject(refused)
  })

  test('gives other kv commands its password file', async () => {
    const cwd = folderWith({password: 'secret'})
    await Server.start(cwd, ['--password-file', 'password'])
    await expectHealthy(cwd)
  })
})

describe('three nodes', () => {
  test('survive the kill of each process and a flush, and Ctrl-C moves nothing', {...LONG, tags: ['ci']}, async () => {
    const cwd = folderWith({})
    const server = await Server.start(cwd, THREE)
    await fill(server)
    await expectHealthy(cwd)
    for (const name of ['node 1', 'data log', 'proxy']) {
      await server.kill(name)
      await expectFilled(server)
    }
    await expectHealthy(cwd, '--wait')
    await server.call('FLUSHDB')
    await undoLastFlush(cwd)
    await expectFilled(server)
    const buckets = async (): Promise<string> => (await kv(['buckets', 'list'], {cwd})).stdout
    const before = await buckets()
    await server.pressCtrlC()

    const smaller = await kv(['start', '--port', '0', '--nodes', '2'], {cwd})
    expect([smaller.exit, smaller.stderr]).toEqual([2, expect.stringContaining('Start it with --nodes 3')])
    const again = await Server.start(cwd)
    await expectFilled(again)
    await expectHealthy(cwd)
    expect(await buckets()).toBe(before)
  })

  test('grow out of one, grow further, and shrink', LONG, async () => {
    const cwd = folderWith({})
    const one = await Server.start(cwd)
    await fill(one)
    await one.pressCtrlC()
    const three = await Server.start(cwd, THREE)
    await expectFilled(three)
    await expectHealthy(cwd)
    expect((await kv(['database', 'list'], {cwd})).stdout).toMatch(/db0 +spread +50 /)
    expect((await kv(['cluster', 'replicas'], {cwd})).stdout).toContain('Each bucket has 1 replica.')
    await three.pressCtrlC()
    const four = await Server.start(cwd, ['--nodes', '4'])
    await expectHealthy(cwd, '--wait')
    expect((await kv(['database', 'list'], {cwd})).stdout).toContain('all 4')
    expect(await kv(['node', 'stop', four.started.processes[3]!.address], {cwd})).toMatchObject({exit: 0})
    await four.pressCtrlC()
    await expectFilled(await Server.start(cwd, THREE))
    await expectHealthy(cwd, '--wait')
    expect(readdirSync(`${cwd}/kv-data`)).not.toContain('node-4')
  })

  test('keep database 0 on one node if its keys cannot be spread', LONG, async () => {
    const cwd = folderWith({})
    const one = await Server.start(cwd)
    await one.call('SET', '{1}name', 'kept')
    await one.pressCtrlC()
    const two = await Server.start(cwd, ['--nodes', '2'])
    expect(two.child.stderr()).toContain('database 0 stays on one node')
    expect(await two.call('APPEND', '{1}name', '!')).toBe(':5\r\n')
    await expectHealthy(cwd)
  })

  test('keep their data through Ctrl-C, kill -9, a restart, a stop and the loss of a folder', LONG, async () => {
    const cwd = folderWith({})
    const first = await Server.start(cwd, THREE)
    await fill(first)
    await first.call('FLUSHDB')
    await first.pressCtrlC()

    const second = await Server.start(cwd)
    await undoLastFlush(cwd)
    await expectFilled(second)
    second.child.process.kill('SIGKILL')
    await second.child.exited

    const third = await Server.start(cwd, THREE)
    await expectFilled(third)
    const before = third.pids
    await expectHealthy(cwd, '--wait')
    const env = {XDG_STATE_HOME: cwd}
    expect(await kv(['cluster', 'restart'], {cwd, env, timeoutMs: 200_000})).toMatchObject({exit: 0})
    expect([...third.pids].filter(([name, pid]) => before.get(name) === pid).map(([name]) => name)).toEqual(['proxy'])
    expect(await kv(['cluster', 'stop', '--yes'], {cwd})).toMatchObject({exit: 0})
    await third.expectEnd()

    rmSync(`${cwd}/kv-data/node-2`, {recursive: true})
    await expectFilled(await Server.start(cwd, THREE))
  })

  test('are not offered to other machines without a password', async () => {
    const {exit, stderr} = await kv(['start', '--temporary', '--port', '0', '--host', '0.0.0.0', ...THREE])
    expect([exit, stderr]).toEqual([2, expect.stringContaining('without a password')])
  })
})

describe('--temporary', () => {
  test.each(['SIGTERM', 'SIGKILL'] as const)('leaves nothing behind after %s', {tags: ['ci']}, async (signal) => {
    const [cwd, TMPDIR] = [folderWith({'dump.rdb': 'not for a test suite'}), folderWith({})]
    const server = await Server.start(cwd, ['--temporary'], {TMPDIR})
    expect(server.started.url).toBe(`redis://127.0.0.1:${server.started.port}`)
    await fill(server)
    server.child.process.kill(signal)
    await server.child.exited
    expect([readdirSync(cwd), readdirSync(TMPDIR)]).toEqual([['dump.rdb'], []])
  })

  test('leaves nothing behind after Ctrl-C during its start', async () => {
    const TMPDIR = folderWith({})
    const {child} = new Server(folderWith({}), ['--temporary', ...THREE], {TMPDIR})
    await waitFor('the nodes are joining', () =>
      readdirSync(TMPDIR, {recursive: true}).some((name) => name.includes('node-2')),
    )
    child.process.kill('SIGINT')
    expect([await child.exited, readdirSync(TMPDIR)]).toEqual([130, []])
  })
})

describe('a start that cannot work', {tags: ['ci']}, () => {
  test('names a port that is in use, and creates no folder', async () => {
    const other = createServer().listen(0, '127.0.0.1')
    onTestFinished(() => void other.close())
    await once(other, 'listening')
    const {port} = other.address() as AddressInfo
    const cwd = folderWith({})
    const {exit, stderr} = await kv(['start', '--port', String(port)], {cwd})
    expect([exit, readdirSync(cwd)]).toEqual([1, []])
    expect(stderr).toContain(`port ${port} is in use on 127.0.0.1. Choose another with --port`)
  })

  test('names a folder that cannot be written', async () => {
    const {exit, stderr} = await kv(['start', '--port', '0'], {cwd: folderWith({'kv-data': 'a file'})})
    expect([exit, stderr]).toEqual([1, expect.stringMatching(/data dir kv-data cannot be used.*--data-dir/)])
  })

  test('names a variable that it would have to ignore', async () => {
    const {exit, stderr} = await kv(['start', '--port', '0'], {cwd: folderWith({}), env: {KV_TLS_ONLY: 'yes'}})
    expect([exit, stderr]).toEqual([2, expect.stringContaining('KV_TLS_ONLY: kv start has no tls-only')])
  })
})
