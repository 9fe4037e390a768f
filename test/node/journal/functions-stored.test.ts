/**
 * Functions are saved, logged and replayed with the keys.
 *
 * @module-tag ci
 */
import {readFileSync} from 'node:fs'
import {join} from 'node:path'
import {expect, onTestFinished, test} from 'vitest'
import {sha1} from '../../../src/base/native/sha1.ts'
import {compactLog} from '../../../src/datalog/rebuild/compact.ts'
import {openLogReader} from '../../../src/datalog/reader/log-reader.ts'
import {openLogWriter} from '../../../src/datalog/writer/log-writer.ts'
import {outlineLog} from '../../../src/datalog/rebuild/outline.ts'
import {scanSavefile} from '../../../src/savefile/savefile.ts'
import {SAVEFILE_HEADER_BYTES} from '../../../src/savefile/format.ts'
import {encodeCatalog} from '../../../src/record/catalog.ts'
import {LOG_NOTE} from '../../../src/record/log-entry.ts'
import {kv} from '../../cli/kv-command.ts'
import {send} from '../../released/content.ts'
import {startKv} from '../../support/kv.ts'
import {startRedis} from '../../support/redis.ts'
import {tempDir} from '../../support/temp.ts'
import type {NodeOptions} from '../../../src/node/options.ts'

const load = (result: number): string[] => [
  'FUNCTION',
  'LOAD',
  'REPLACE',
  `#!lua name=l\nredis.register_function('f', function() return ${result} end)`,
]
const CALL = ['FCALL', 'f', '0']

/** The replies of a node that lives for these requests. */
async function inOneLife(options: Partial<NodeOptions>, ...requests: string[][]): Promise<string[]> {
  const node = await startKv(options)
  return send(node.port, requests).finally(() => node.stop())
}

test('a savefile has functions and scripts, under a checksum', async () => {
  const saveFile = join(tempDir('functions').path, 'kv.save')
  await inOneLife({saveFile}, load(1), ['SCRIPT', 'LOAD', 'return 2'])
  expect(await inOneLife({saveFile}, CALL, ['EVALSHA', sha1('return 2'), '0'])).toEqual([':1\r\n', ':2\r\n'])
  const bytes = readFileSync(saveFile)
  bytes.write('return 3', bytes.indexOf('return 1'))
  const read = async (target: Buffer, at: number, length: number, from: number): Promise<number> =>
    bytes.copy(target, at, from, from + length)
  expect(await scanSavefile({size: bytes.length, read}, null)).toMatchObject({
    code: 'catalog',
    offset: SAVEFILE_HEADER_BYTES,
  })
})

test("a node's log has the last ones, also when it is compacted, for --load and for a replay into Redis", async () => {
  const redis = await startRedis()
  onTestFinished(() => redis.stop())
  const dataDir = tempDir('functions').path
  const log = join(dataDir, 'log')
  await inOneLife({dataDir}, load(1))
  expect((await inOneLife({dataDir}, CALL, load(2)))[0]).toBe(':1\r\n')
  await compactLog(log, {signal: new AbortController().signal})
  expect(await inOneLife({load: [log]}, CALL)).toEqual([':2\r\n'])
  expect((await kv(['log', 'replay', log, '--to', `127.0.0.1:${redis.port}`])).stdout).toContain(
    'functions written: l.',
  )
  expect(await send(redis.port, [CALL])).toEqual([':2\r\n'])
})

test('each segment of a log has them, and a point in time has those of then', async () => {
  const dir = tempDir('functions').path
  const [older, newer] = ['a', 'b'].map((name) => ({scripts: [], libraries: [{name, source: '', functions: []}]}))
  const writer = await openLogWriter(dir, {
    identity: {clusterId: 'c'.repeat(40), nodeId: 'd'.repeat(40)},
    segmentBytes: 1,
    now: 0,
  })
  for (const [time, body] of [encodeCatalog(older!), encodeCatalog(newer!), Buffer.from('{}')].entries())
    writer.append(LOG_NOTE, body, time)
  await writer.close()
  const reader = await openLogReader(dir)
  expect(writer.durable).toBe(3)
  expect((await outlineLog(reader.entries({from: {segment: 3, offset: 0}}))).catalog).toEqual(newer)
  expect((await outlineLog(reader.entries(), {until: 0})).catalog).toEqual(older)
})
