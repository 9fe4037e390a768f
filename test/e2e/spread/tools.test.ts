/**
 * Data gets into and out of the spread database with the tools for files, logs and migrations.
 *
 * @module-tag release
 */
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {kv} from '../../cli/kv-command.ts'
import {pipeline} from '../../proxy/proxy-process.ts'
import {needsPrograms} from '../../support/programs.ts'
import {withConnection} from '../../support/raw-connection.ts'
import {tempDir} from '../../support/temp.ts'
import {Mover, oldServer, urlOf} from '../../tools/migrate/support.ts'
import {Trial} from './support.ts'

const LONG = {timeout: 300_000}
const KEYS = 3_000
const LARGE = ['SADD', 'large', ...Array.from({length: 5_000}, (_, i) => `member:${i}`)]

async function filled(options: Parameters<typeof Trial.start>[0], count = 1): Promise<Trial> {
  const trial = await Trial.start(options, count)
  await trial.fill(KEYS)
  await trial.send(LARGE, 'SET {0}own 1', 'SELECT 1', 'SET other 1')
  return trial
}

async function expectContent(trial: Trial, database: number): Promise<void> {
  await trial.expectFilled(KEYS, database)
  const ask = (line: string): Promise<unknown> => trial.send(`SELECT ${database}`, line)
  expect([await ask('DBSIZE'), await ask('SCARD large'), await ask('GET {0}own')]).toEqual([
    String(KEYS + 2),
    '5000',
    '1',
  ])
}

test('a backup restores it whole, by itself, and into an ordinary database', LONG, async () => {
  const source = await filled({spread: 0}, 2)
  const path = join(tempDir('spread').path, 'backup')
  await source.succeed('backup', path)
  const report = JSON.parse((await kv(['keys', path, '--json'])).stdout) as {databases: unknown[]}
  expect(report.databases).toMatchObject([
    {db: 0, keys: KEYS + 2},
    {db: 1, keys: 1},
  ])
  const whole = await Trial.start({}, 1)
  await whole.succeed('restore', path)
  await expectContent(whole, 0)
  await whole.succeed('restore', path, '--db', 0, '--into', 2)
  await expectContent(whole, 2)
  expect((await whole.run('restore', path, '--db', 0)).stderr).toContain('is not empty')
  await whole.send('FLUSHDB')
  await whole.succeed('restore', path, '--db', 0)
  await expectContent(whole, 0)
  expect(await whole.send('SELECT 1', 'GET other')).toBe('1')
})

test('an ordinary database is restored and imported into it, and exported from it', LONG, async () => {
  const source = await filled({})
  const folder = tempDir('spread').path
  const [backup, first, second] = ['backup', 'first.rdb', 'second.rdb'].map((name) => join(folder, name)) as [
    string,
    string,
    string,
  ]
  await source.succeed('backup', backup)
  await source.succeed('export', first)
  const target = await Trial.start({spread: 0}, 2)
  await target.succeed('restore', backup, '--db', 0)
  await expectContent(target, 0)
  await target.send('FLUSHALL')
  await target.succeed('import', first)
  await expectContent(target, 0)
  await target.succeed('export', second)
  await source.send('FLUSHALL')
  await source.succeed('import', second)
  await expectContent(source, 0)
  expect(await source.send('SELECT 1', 'KEYS *')).toEqual(['other'])
  await expectContent(await Trial.start({spread: 0, load: [first]}, 1), 0)
})

test("a name with another database's tag is refused before anything is written", LONG, async () => {
  const source = await filled({})
  await source.send('SET {1}other 2')
  const folder = tempDir('spread').path
  await source.succeed('backup', join(folder, 'backup'))
  await source.succeed('export', join(folder, 'dump.rdb'))
  const target = await Trial.start({spread: 0}, 1)
  expect((await target.run('restore', join(folder, 'backup'), '--db', 0)).stderr).toContain('{1}other')
  expect((await target.run('import', join(folder, 'dump.rdb'))).stderr).toContain('{1}other')
  expect(await target.send('INFO keyspace')).not.toContain('keys=')
})

test('the log of a node shows its keys under their database', LONG, async () => {
  const dataDir = tempDir('spread').path
  const trial = await filled({spread: 0, dataDir})
  await trial.send('WAITAOF 1 0 0')
  const {stdout} = await kv(['log', 'tail', join(dataDir, 'log'), '--db', '0', '--key', '*o*', '--lines', '10000'])
  expect(stdout).toContain('{0}own')
  expect(stdout).not.toContain('other')
  const target = await Trial.start({}, 1)
  const replayed = await kv([
    'log',
    'replay',
    join(dataDir, 'log'),
    '--db',
    '0',
    '--to',
    `redis://127.0.0.1:${target.port}/3`,
  ])
  expect(replayed.exit, replayed.stderr).toBe(0)
  await expectContent(target, 3)
})

test('kv migrate start --spread follows a Redis, and the cutover warns of what will be refused', LONG, async () => {
  needsPrograms('redis-server')
  const {port} = await oldServer()
  const onOld = (...lines: Parameters<typeof pipeline>[1][]): Promise<unknown> =>
    withConnection(port, (old) => pipeline(old, ...lines))
  await onOld('SET flushed 1', 'SELECT 1', 'MSET other 1 large x')
  const trial = await Trial.start({}, 2)
  const mover = new Mover(trial.cluster.ports[0]!)
  await mover.follow(urlOf(port), {spread: 0})
  await trial.send(
    'FLUSHDB',
    'MSET a 1 b 2 c 3',
    'DEL a b c',
    'SET moved 1',
    'MOVE moved 1',
    'SELECT 1',
    'DEL moved large',
  )
  await trial.fill(KEYS)
  await trial.send(LARGE, 'SET {0}own 1')
  await onOld('MULTI', 'SET x 1', 'SET y 1', 'EXEC', 'DEL x y')
  await trial.send('SUNION large none', 'EXISTS {1}none')
  await mover.caughtUp()
  expect(await mover.verify()).toMatchObject({differences: 0, keys: KEYS + 3})
  const {exit, stderr} = await trial.run('migrate', 'cutover')
  expect(exit).not.toBe(0)
  expect(stderr.replace(/\s+/g, ' ')).toContain('will refuse: EXISTS.')
  await mover.cutover()
  await expectContent(trial, 0)
  expect(await trial.send('SELECT 1', 'KEYS *')).toEqual(['other'])
  expect(await trial.succeed('exec', 'SCARD', 'large')).toContain('5000')
})

test('the follower repeats writes over several buckets, also when it is stopped among them', LONG, async () => {
  needsPrograms('redis-server')
  const {port} = await oldServer()
  const trial = await Trial.start({}, 2)
  const mover = new Mover(trial.cluster.ports[0]!)
  let follower = await mover.follow(urlOf(port), {spread: 0})
  const linesOf = (i: number): string[] => [
    `RPUSH jobs ${i} ${i + 1000}`,
    'LMOVE jobs working LEFT RIGHT',
    'RPOPLPUSH jobs failed',
    `MSETNX weight:${i} ${-i} name:${i} n${i}`,
    `SORT working BY weight:* GET name:* GET # LIMIT 0 3 STORE sorted:${i}`,
    `SADD new a${i} b${i}`,
    `SMOVE new old a${i}`,
    `SUNIONSTORE all:${i} new old`,
    `SET draft ${i} EX 5000`,
    `COPY draft copy:${i}`,
    `RENAME draft final:${i}`,
  ]
  for (let i = 0; i < 100; i += 25) {
    await withConnection(port, (old) => pipeline(old, ...Array.from({length: 25}, (_, n) => linesOf(i + n)).flat()))
    await follower.stop()
    follower = await mover.follow(urlOf(port))
  }
  expect(await mover.verify()).toMatchObject({differences: 0, keys: 604})
})
