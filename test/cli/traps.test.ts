/**
 * Lines that look harmless, and must not do something else than they say.
 *
 * @module-tag ci
 */
import {expect, test} from 'vitest'
import {demoLines} from '../../src/cli/demo/demo.ts'
import {connectTo, pipeline} from '../node/live-node.ts'
import {nodeWithDatabases} from '../redis-files/support.ts'
import {run} from '../support/child.ts'
import {REPO_ROOT} from '../support/kv.ts'
import {tempDir} from '../support/temp.ts'
import {kv} from './kv-command.ts'

const lines = (...texts: string[]): string[][] => texts.map((text) => text.split(' '))

test('FLUSHDB for database 0 at a cluster port is refused, and works with --db', async () => {
  const node = await nodeWithDatabases()
  const client = await connectTo(node.plain)
  await pipeline(client, lines('SET k 0', 'SELECT 1', 'SET k 1'))
  const url = ['--node', `redis://127.0.0.1:${node.address.port}/0`]
  const refused = {stderr: expect.stringContaining('--db 0')}
  expect(await kv(['exec', ...url, 'FLUSHDB'])).toMatchObject({exit: 6, ...refused})
  expect(await kv(['repl', '--yes', ...url], {input: 'flushdb\n'})).toMatchObject({exit: 1, ...refused})
  expect(await kv(['exec', ...url, '--db', '0', 'FLUSHDB'])).toMatchObject({exit: 0})
  expect(await kv(['exec', '--node', `redis://127.0.0.1:${node.plain}/0`, 'FLUSHDB'])).toMatchObject({exit: 0})
  expect(await pipeline(client, lines('DBSIZE', 'SELECT 0', 'DBSIZE'))).toEqual([':1\r\n', '+OK\r\n', ':0\r\n'])
})

test('FLUSHDB without a database says what it deletes, and leaves the other databases', async () => {
  const node = await nodeWithDatabases()
  const client = await connectTo(node.plain)
  await pipeline(client, lines('SET k 0', 'SELECT 1', 'SET k 1'))
  const flush = (...flags: string[]): Promise<unknown> =>
    kv(['exec', '--node', `127.0.0.1:${node.address.port}`, ...flags, 'FLUSHDB'])
  expect(await flush('--db', '0')).toMatchObject({exit: 0, stderr: ''})
  expect(await pipeline(client, lines('DBSIZE'))).toEqual([':1\r\n'])
  expect(await flush()).toMatchObject({exit: 0, stdout: 'OK\n', stderr: expect.stringContaining('cluster port too')})
  expect(await pipeline(client, lines('DBSIZE'))).toEqual([':1\r\n'])
})

test('in the console `kv keys` is the analysis, and `select` says how to reach a database', async () => {
  const node = await nodeWithDatabases()
  await pipeline(await connectTo(node.plain), lines('SET cart:1 x'))
  const input = 'kv keys --sample 0\nselect 0\n'
  expect(await kv(['repl', '--node', `127.0.0.1:${node.address.port}`], {input})).toMatchObject({
    ...{exit: 0, stdout: expect.stringContaining('cart:'), stderr: expect.stringContaining('kv repl --db N')},
  })
})

test("a machine's longest name can be a zone", async () => {
  const check = (length: number) => kv(['node', 'start', '--check-config', '--zone', 'z'.repeat(length)])
  expect([(await check(253)).exit, (await check(254)).exit]).toEqual([0, 2])
})

test('the demo suggests ioredis only where it is installed', async () => {
  const script = `import {demoLines} from '${REPO_ROOT}src/cli/demo/demo.ts'; console.log(demoLines({host: 'h', port: 1}, 'kv')[2])`
  const elsewhere = await run(process.execPath, ['--input-type=module', '-e', script], {cwd: tempDir('demo').path})
  expect(elsewhere.stdout).toBe('kv repl -n h:1\n')
  expect(demoLines({host: 'h', port: 1}, 'kv')[2]).toContain('ioredis')
})
