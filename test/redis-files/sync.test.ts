/**
 * Backup jobs that use redis-cli, and servers that are told REPLICAOF.
 *
 * @module-tag release
 */
import {once} from 'node:events'
import {readdirSync} from 'node:fs'
import {connect} from 'node:net'
import {dirname, join} from 'node:path'
import {expect, onTestFinished, test, vi} from 'vitest'
import {RDB_PROGRAM} from '../../src/tools/transfer/rdb-program.ts'
import {oldServer} from '../tools/migrate/support.ts'
import {connectTo, pipeline} from '../node/live-node.ts'
import {run} from '../support/child.ts'
import {waitFor} from '../support/wait.ts'
import {contentOf, runAll} from './content.ts'
import {randomData} from './random-data.ts'
import {PEERS, newPath, nodeWithDatabases, startPeer, threeNodes} from './support.ts'
import {callOnce} from '../support/raw-connection.ts'

const lines = (...texts: string[]): string[][] => texts.map((text) => text.split(' '))
const OPTIONS = {rdbProgram: RDB_PROGRAM}

test('three nodes give an RDB of all databases, of the functions, and of each master', {timeout: 180_000}, async () => {
  const nodes = await threeNodes(OPTIONS)
  const {plain, address} = nodes[1]!
  await runAll(plain, randomData({seed: 4, keys: 40, parts: 300}))
  const expected = await contentOf(plain)
  await runAll(plain, lines('ACL SETUSER job on >pw +sync +replconf', 'ACL SETUSER app on >pw ~* +@all -@admin'))
  const fetch = (user: string, flag: string, path: string) =>
    run('redis-cli', ['-p', `${plain}`, '--user', user, '--pass', 'pw', flag, path], {timeoutMs: 90_000})
  const [all, functions] = [newPath('all.rdb'), newPath('functions.rdb')]
  expect(await fetch('app', '--rdb', all)).toMatchObject({exit: 1, stderr: expect.stringContaining('NOPERM')})
  expect(await fetch('job', '--rdb', all)).toMatchObject({exit: 0})
  expect(await contentOf(await startPeer(PEERS[0]!, all))).toEqual(expected)
  expect(await fetch('job', '--functions-rdb', functions)).toMatchObject({exit: 0})
  expect(await contentOf(await startPeer(PEERS[0]!, functions))).toEqual({libraries: expected['libraries']})

  const folder = dirname(newPath('cluster'))
  const backup = await run('redis-cli', ['--cluster', 'backup', `127.0.0.1:${address.port}`, folder], {
    timeoutMs: 90_000,
  })
  expect(backup, backup.stdout).toMatchObject({exit: 0})
  let keys = 0
  for (const name of readdirSync(folder).filter((one) => one.endsWith('.rdb')))
    keys += Number((await callOnce(await startPeer(PEERS[0]!, join(folder, name)), 'DBSIZE')).slice(1))
  expect(keys).toBe(Object.keys(expected).length - 1)
})

test('a client that stops reading costs little memory, and one that leaves leaves no file', async () => {
  const temp = dirname(newPath('temp'))
  vi.stubEnv('TMPDIR', temp)
  onTestFinished(() => void vi.unstubAllEnvs())
  const {plain} = await nodeWithDatabases(OPTIONS)
  await runAll(plain, lines(...Array.from({length: 40}, (_, i) => `SETRANGE k${i} 1000000 x`)))
  const socket = connect(plain, '127.0.0.1')
  socket.write('SYNC\r\n')
  for (let text = ''; !text.includes('$');) text = String(await once(socket, 'data'))
  socket.pause()
  const owed = async (): Promise<number> =>
    Number(/omem=(\d+).* cmd=sync/.exec(await callOnce(plain, 'CLIENT', 'LIST'))![1])
  expect(await waitFor('the node holds bytes back', owed)).toBeLessThan(2_000_000)
  socket.destroy()
  await waitFor('the files are gone', () => !readdirSync(temp).some((name) => name.startsWith('kv-')))
})

test('a node that has no descriptor to read its memory use with still answers INFO and SYNC', async () => {
  const {plain} = await nodeWithDatabases(OPTIONS)
  const fail = (): never => {
    throw new Error('EMFILE: too many open files, uv_resident_set_memory')
  }
  vi.spyOn(process.memoryUsage, 'rss').mockImplementation(fail)
  vi.spyOn(process, 'memoryUsage').mockImplementation(fail)
  onTestFinished(() => void vi.restoreAllMocks())
  expect.soft(await callOnce(plain, 'INFO', 'memory')).toMatch(/used_memory_rss:[1-9]/)
  const fetched = await run('redis-cli', ['-p', `${plain}`, '--rdb', newPath('all.rdb')], {timeoutMs: 20_000})
  expect(fetched).toMatchObject({exit: 0})
})

test.each(PEERS)('$name keeps its data when it is told REPLICAOF', {tags: ['ci']}, async ({program}) => {
  const [{plain}, {port}] = await Promise.all([nodeWithDatabases(OPTIONS), oldServer({}, program)])
  await runAll(port, lines('SET own 1', `REPLICAOF 127.0.0.1 ${plain}`))
  await waitFor('it was refused', async () =>
    /cmdstat_sync:.*failed_calls=[1-9]/.test(await callOnce(plain, 'INFO', 'commandstats')),
  )
  expect(await callOnce(port, 'GET', 'own')).toBe('$1\r\n1\r\n')
  const replies = await pipeline(await connectTo(plain), lines('PSYNC ? -1', 'SYNC'))
  expect(replies).toEqual([0, 1].map(() => expect.stringContaining('kv cannot be the master') as string))
})
