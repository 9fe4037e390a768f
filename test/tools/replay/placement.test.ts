/** A replay or an import does not rename, misplace or evict a key without saying so. */
import {writeFileSync} from 'node:fs'
import {expect, test} from 'vitest'
import {replayExit} from '../../../src/cli/log/replay-report.ts'
import {openContent} from '../../../src/datalog/rebuild/open-content.ts'
import {replay, type ReplayOptions} from '../../../src/tools/replay/replay.ts'
import {ReplayTarget} from '../../../src/tools/replay/target.ts'
import {backUp} from '../backup/support.ts'
import {failureOf} from '../restore/support.ts'
import {bytesOf, fileOf, text} from '../../rdb/support.ts'
import {runAll} from '../../redis-files/content.ts'
import {importInto, newPath, nodeWithDatabases} from '../../redis-files/support.ts'
import {send} from '../../released/content.ts'
import {callOnce} from '../../support/raw-connection.ts'
import {noise} from '../../support/sample-values.ts'
import type {ReplayReport} from '../../../src/tools/replay/result.ts'

const lines = (all: string): string[][] => all.split(';').map((line) => line.trim().split(' '))

async function replayInto(port: number, path: string, options: Partial<ReplayOptions> = {}): Promise<ReplayReport> {
  const content = await openContent(path)
  return replay({
    identity: {path, source: '', to: String(port), until: undefined, buckets: '', key: '', mode: ''},
    rebuild: () => content.rebuild({}),
    connect: () => ReplayTarget.connect([{host: '127.0.0.1', port}]),
    ...{mode: 'overwrite', rate: 0, isDryRun: false, signal: new AbortController().signal},
    onProgress: () => undefined,
    ...options,
  })
}

test('keys of databases are refused where they would get other names or another database', {tags: ['ci']}, async () => {
  const [source, target] = [await nodeWithDatabases(), await nodeWithDatabases()]
  await send(source.plain, lines('SELECT 1; SET a 1; SWAPDB 0 1'))
  const {path} = await backUp(source.address.port)
  expect(await failureOf(replayInto(target.plain, path))).toMatch(
    /^E_TARGET .*database 0 would get names such as \{1\}a/,
  )
  expect(await failureOf(replayInto(target.address.port, path))).toMatch(/^E_TARGET .*would land in database 1/)
  expect(await callOnce(target.address.port, 'DBSIZE')).toBe(':0\r\n')
  await replayInto(target.plain, path, {keepsNames: true})
  await send(target.plain, lines('SWAPDB 0 1'))
  expect(replayExit(await replayInto(target.address.port, path))).toBe(0)
  expect((await send(target.plain, lines('GET a; SELECT 1; EXISTS {1}a'))).join('')).toBe('$1\r\n1\r\n+OK\r\n:1\r\n')
})

test('keys that the target evicts meanwhile are counted', async () => {
  const value = Buffer.from(noise(10_000), 'latin1')
  const source = await nodeWithDatabases()
  const full = await nodeWithDatabases({maxMemoryPolicy: 'volatile-lru'})
  const sets = (count: number, prefix: string, ...more: string[]): (string | Buffer)[][] =>
    Array.from({length: count}, (_, i) => ['SET', prefix + i, value, ...more])
  await runAll(source.address.port, sets(30, 'new'))
  await runAll(full.plain, sets(85, 'session', 'EX', '9999'))
  const used = /used_memory:(\d+)/.exec(await callOnce(full.plain, 'INFO', 'memory'))![1]!
  await callOnce(full.plain, 'CONFIG', 'SET', 'maxmemory', Number(used) + 100_000)
  const report = await replayInto(full.address.port, (await backUp(source.address.port)).path)
  expect([report.evicted > 0, report.verified.differing.count, replayExit(report)]).toEqual([true, 0, 7])

  // The import's own check of the room counts on the keys in its buckets to be those of an earlier run.
  const file = newPath('dump.rdb')
  writeFileSync(
    file,
    fileOf('REDIS0009', ...sets(30, 'session-').map(([, key]) => bytesOf(0, text(key!), text(value)))),
  )
  expect((await importInto(full, file)).evicted).toBeGreaterThan(0)
})
