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

test('FLUSHDB without a database empties only database 0', async () => {
  const node = await nodeWithDatabases()
  const client = await connectTo(node.plain)
  const flags = ['--node', `127.0.0.1:${node.address.port}`]
  for (const [args, input] of [
    [['exec', ...flags, 'FLUSHDB'], ''],
    [['repl', '--yes', ...flags], 'flushdb\n'],
  ] as const) {
    await pipeline(client, lines('SELECT 1', 'SET k 1', 'SELECT 0', 'SET k 0'))
    expect(await kv(args, {input})).toEqual({exit: 0, stdout: 'OK\n', stderr: ''})
    expect(await pipeline(client, lines('DBSIZE', 'SELECT 1', 'DBSIZE'))).toEqual([':0\r\n', '+OK\r\n', ':1\r\n'])
  }
})

test('in the console `kv keys` is the analysis', async () => {
  const node = await nodeWithDatabases()
  await pipeline(await connectTo(node.plain), lines('SET cart:1 x'))
  const shown = await kv(['repl', '--node', `127.0.0.1:${node.address.port}`], {input: 'kv keys --sample 0\n'})
  expect(shown).toMatchObject({exit: 0, stdout: expect.stringContaining('cart:')})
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
