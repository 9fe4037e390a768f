/** `kv import`, `--load` and `kv export` with files that need no server: what is written, and what is refused. */
import {existsSync, mkdirSync, writeFileSync} from 'node:fs'
import {dirname, join} from 'node:path'
import {gzipSync} from 'node:zlib'
import {afterAll, beforeAll, beforeEach, describe, expect, test} from 'vitest'
import {exportFile} from '../../src/tools/transfer/export.ts'
import {refuseRedisSaveFile} from '../../src/cli/transfer/redis-flags.ts'
import {startNode} from '../../src/node/node.ts'
import {refusalOf} from '../node/live-node.ts'
import {bytesOf, fileOf, littleEndian, recorded, recordedPath, text} from '../rdb/support.ts'
import {encodeCommand, withConnection} from '../support/raw-connection.ts'
import {contentOf, runAll} from './content.ts'
import {exportFrom, importInto, newPath, nodeWithDatabases, type TestNode} from './support.ts'
import {NODE_OPTIONS} from '../support/cluster.ts'
import type {KvError} from '../../src/errors.ts'

let node: TestNode
beforeAll(async () => {
  const started = await startNode({...NODE_OPTIONS, standalonePort: 0, hasWatchdog: false})
  node = {...started, plain: started.standalone!.port}
})
beforeEach(() => runAll(node.address.port, [['FLUSHALL'], ['FUNCTION', 'FLUSH'], ['CONFIG', 'SET', 'maxmemory', 0]]))
afterAll(() => node.stop('end of test'))

const ask = (line: string, port = node.plain): Promise<string> =>
  withConnection(port, async (one) => (await one.call(...line.split(' '))).split('\r\n').at(-2)!)
const commands = (...lines: string[]): Buffer => Buffer.concat(lines.map((line) => encodeCommand(line.split(' '))))
const failure = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => 'none',
    ({code, message, hint}: KvError) => `${code} ${message} ${hint}`,
  )

function saved(bytes: Buffer | string, name = 'file'): string {
  const path = newPath(name)
  writeFileSync(path, bytes)
  return path
}

const strings = (count: number): Buffer[] =>
  Array.from({length: count}, (_, i) => bytesOf(0, text(`key ${i}`), text('v'.repeat(1000))))

test('a gzipped file gives what --load gives, and an export of it gives the same again', async () => {
  const path = saved(gzipSync(recorded('redis-8.8')))
  await importInto(node, path)
  const content = await contentOf(node.plain)
  expect(Object.keys(content)).toHaveLength(16)
  const out = newPath('out.rdb')
  expect(await failure(exportFrom(node, out))).toMatch(
    /^E_UNSUPPORTED Fields of the hash "\w*fields" expire.*--field-expiry/,
  )
  expect(existsSync(out)).toBe(false)
  expect(await exportFrom(node, out, {fieldExpiry: 'valkey'})).toMatchObject({keys: 15, format: 'VALKEY080'})
  expect(await failure(exportFrom(node, out, {fieldExpiry: 'drop'}))).toContain('an export replaces no file')
  const loaded = await nodeWithDatabases({load: [out]})
  expect(await contentOf(loaded.plain)).toEqual(content)
  expect(await ask('FCALL seven 0', loaded.plain)).toBe(':7')
  const converted = await exportFile(out, {path: newPath('other.rdb'), isOfCluster: false, fieldExpiry: 'drop'})
  expect(converted).toMatchObject({keys: 15, libraries: 1, droppedExpiries: 2, format: 'REDIS0010'})
})

test('keys that exist are kept unless they are to be replaced, large ones too', async () => {
  const members = Array.from({length: 5000}, (_, i) => text(`${i}`))
  const expiry = [252, littleEndian(4e12, 8)]
  const large = [expiry, 2, text('set'), 0x53, 0x88, members, 0, text('long'), text(Buffer.alloc(5e6, 'abc'))]
  const path = saved(fileOf('REDIS0009', strings(5000), large, 1, text('list'), 1, text('a')))
  await runAll(node.plain, [['MSET', 'key 0', 'mine', 'set', 'mine', 'list', 'mine']])
  expect(await importInto(node, path)).toMatchObject({kept: 3})
  const look = (): Promise<string[]> =>
    Promise.all(['TYPE set', 'TYPE list', 'PEXPIRETIME set', 'GETRANGE long 2999999 3000001'].map((line) => ask(line)))
  expect(await look()).toEqual(['+string', '+string', ':-1', 'cab'])
  expect(await importInto(node, path, {replaces: true})).toMatchObject({kept: 0})
  expect(await look()).toEqual(['+set', '+list', ':4000000000000', 'cab'])
  expect([await ask('SCARD set'), await ask('TTL long'), await ask('DBSIZE', node.address.port)]).toEqual([
    ':5000',
    ':-1',
    ':5003',
  ])
})

test("a cluster's keys keep their names, and a database is found after SWAPDB", async () => {
  const path = saved(fileOf('REDIS0009', 0, text('name'), text('v')))
  await runAll(node.plain, [['SWAPDB', 0, 1]])
  await importInto(node, path)
  await importInto(node, path, {isOfCluster: true})
  expect([await ask('GET name'), await ask('GET name', node.address.port)]).toEqual(['v', 'v'])
  expect(await failure(exportFrom(node, newPath('out.rdb')))).toMatch(/both have a key "name".*--cluster-keys/)
  expect(await exportFrom(node, newPath('out.rdb'), {isOfCluster: true})).toMatchObject({databases: [2]})
  await runAll(node.plain, [['SWAPDB', 0, 1]])
})

describe('append-only files', () => {
  const base = fileOf(
    'REDIS0010',
    250,
    text('aof-base'),
    text('1'),
    252,
    littleEndian(5, 8),
    0,
    text('old'),
    text('5'),
    254,
    1,
    0,
    text('swapped'),
    text('v'),
    254,
    2,
    0,
    text('flushed'),
    text('v'),
  )
  const later = commands(
    'INCR old',
    'PERSIST old',
    'SWAPDB 1 4',
    'SELECT 2',
    'FLUSHDB',
    'SELECT 0',
    'EVAL redis.call("incr","old") 0',
  )
  const wanted = {libraries: [], '0 old': ['string', -1, '7'], '4 swapped': ['string', -1, 'v']}

  test('nothing expires before the end, and an unfinished transaction is left out', async () => {
    const torn = bytesOf(commands('MULTI', 'FLUSHALL'), '*1\r\n$4\r\nEX')
    await runAll(node.plain, [
      ['SELECT', 2],
      ['SET', 'mine', 'v'],
    ])
    const {remarks} = await importInto(node, saved(bytesOf(base, '#TS:1\r\n', later, torn)))
    expect(await contentOf(node.plain)).toEqual({...wanted, '2 mine': ['string', -1, 'v']})
    expect(remarks).toEqual([expect.stringContaining(`unfinished command or transaction: ${torn.length} bytes`)])
  })

  test('a folder is read by its manifest, as an editor may have saved it', async () => {
    const folder = newPath('appendonlydir')
    mkdirSync(folder)
    const entries = ['file "a b.1.base.rdb" seq 1 type b', 'file gone seq 1 type h', 'file a.2.incr.aof seq 2 type i']
    writeFileSync(join(folder, 'a.manifest'), `\ufeff${entries.join('\r\n')}\r\n`)
    writeFileSync(join(folder, 'a b.1.base.rdb'), base)
    expect(await failure(importInto(node, folder))).toContain('lists "a.2.incr.aof", which is missing')
    writeFileSync(join(folder, 'a.2.incr.aof'), later)
    expect(await failure(importInto(node, join(folder, 'a.2.incr.aof')))).toContain(`Name the folder: ${folder}`)
    await importInto(node, dirname(folder))
    expect(await contentOf(node.plain)).toEqual(wanted)
  })
})

test('an import says that it has skipped FUNCTION commands of a release candidate', async () => {
  const path = newPath('appendonly.aof')
  const commands = [
    ['FUNCTION', 'LOAD', 'LUA', 'lib', 'return 1'],
    ['SET', 'a', '1'],
  ]
  writeFileSync(path, Buffer.concat(commands.map((command) => encodeCommand(command))))
  const {remarks} = await importInto(await nodeWithDatabases(), path)
  expect(remarks).toEqual([expect.stringMatching(/^FUNCTION commands .* were skipped/)])
})

describe('nothing is written', () => {
  const good = fileOf('REDIS0009', strings(2000))
  const array = fileOf('REDIS0014', 0, text('plain'), text('v'), 28, text('arr'), 0, 0)

  test.each([
    [/is truncated.*in the key "key 1999"/, good.subarray(0, -500)],
    [/checksum does not match/, bytesOf(good.subarray(0, -1), good.at(-1)! ^ 1)],
    [/is too new: its format is REDIS0099/, fileOf('REDIS0099')],
    [/is no RDB or append-only file.*redis-cli/, 'hello'],
    [/it is empty/, ''],
    [/saved as text/, bytesOf(0xef, 0xbb, 0xbf, good)],
    [/line ends were changed/, '*1\n$4\nPING\n'],
    [/truncated or damaged gzip/, gzipSync(good).subarray(0, -20)],
    [/damaged at byte 27: no command begins there.*redis-check-aof/, bytesOf(commands('SET a 1'), Buffer.alloc(9))],
    [/the command TS.ADD \(ERR unknown command.*\): "doc".*--skip-unsupported/, commands('SET a 1', 'TS.ADD doc 1 1')],
    [/It has array: "arr".*--skip-unsupported/, array],
    [/database 20, and the cluster has only 16.*--databases 21/, fileOf('REDIS0009', 254, 20, strings(1))],
    [/the library "#!js name=a"/, fileOf('REDIS0010', strings(1), 245, text('#!js name=a\n'))],
  ])('%s', async (words, bytes) => {
    expect(await failure(importInto(node, saved(bytes)))).toMatch(words)
    expect(await ask('DBSIZE', node.address.port)).toBe(':0')
  })

  test('into a target that is too small', async () => {
    await ask('CONFIG SET maxmemory 1mb', node.address.port)
    expect(await failure(importInto(node, saved(good)))).toMatch(
      /^E_TARGET .* would hold at least 1.9.* of its maxmemory/,
    )
    expect(await ask('DBSIZE')).toBe(':0')
    expect((await refusalOf({load: [saved(good)], maxMemoryBytes: 1e6})).message).toContain('does not fit --max-memory')
  })

  test('files that have the same keys, by --load', async () => {
    const load = [saved(good), saved(good)]
    expect((await refusalOf({load})).message).toContain('more than once')
  })

  test('unless the rest is asked for', async () => {
    const path = saved(array)
    expect(await refusalOf({load: [path]})).toMatchObject({code: 'E_UNSUPPORTED'})
    await importInto(node, path, {skipsUnsupported: true})
    expect(await ask('GET plain')).toBe('v')
  })

  test('and a file of Redis is never taken for a savefile, which a node would replace', () => {
    expect(() => refuseRedisSaveFile(recordedPath('redis-7.0'))).toThrow('is a file of Redis')
  })
})
