/**
 * Documents and filters on their ways between nodes and files.
 *
 * @module-tag ci
 */
import {writeFileSync} from 'node:fs'
import {expect, onTestFinished, test, vi} from 'vitest'
import {tagPrefix} from '../../src/base/database-tag.ts'
import {JsonType} from '../../src/core/storage/types/json/json-type.ts'
import {ValueDigest, type Digest} from '../../src/redis-files/value-digest.ts'
import {TestEngine} from '../core/support.ts'
import {Model} from '../core/commands/json/model.ts'
import {connectTo} from '../node/live-node.ts'
import {exportFrom, importInto, newPath, nodeWithDatabases} from '../redis-files/support.ts'
import {send} from '../released/content.ts'
import {DOCUMENT_READS, DOCUMENT_WRITES} from '../released/documents.ts'
import {requestsOf} from '../released/types.ts'
import {run} from '../support/child.ts'
import {REPO_ROOT} from '../support/paths.ts'
import {runSeed, seededRandom} from '../support/random.ts'
import {rawConnection} from '../support/raw-connection.ts'
import {waitFor} from '../support/wait.ts'
import {backUp} from '../tools/backup/support.ts'
import {Mover, oldServer, urlOf} from '../tools/migrate/support.ts'
import {untilAtRest} from '../support/cluster.ts'

test('with tiny pieces, the master, a replica, a restart and a backup give the document of the model', async () => {
  const applied = vi.spyOn(JsonType.prototype, 'apply')
  onTestFinished(() => applied.mockRestore())
  const dataDir = newPath('data')
  const first = await nodeWithDatabases({dataDir})
  const [model, client] = [new Model(seededRandom(runSeed())), await rawConnection(first.plain)]
  onTestFinished(() => client.close())
  const change = async (through: typeof client): Promise<void> => {
    for (let i = 0; i < 200; i++) {
      await through.call(...model.change('doc').map((word) => Buffer.from(word)))
      for (const type of new Set(applied.mock.contexts as JsonType[])) type.pieceBytes = 5
      applied.mockClear()
    }
  }
  const wanted = (): string => `$${Buffer.byteLength(model.text)}\r\n${Buffer.from(model.text).toString('latin1')}\r\n`
  await change(client)
  await first.stop('restart')
  const restarted = await nodeWithDatabases({dataDir})
  await waitFor('the node serves', async () => (await send(restarted.plain, [['EXISTS', 'doc']]))[0] === ':1\r\n')
  expect(await send(restarted.plain, [['JSON.GET', 'doc']])).toEqual([wanted()])
  const joined = await nodeWithDatabases({join: [restarted.address]})
  const admin = await connectTo(joined)
  await untilAtRest(admin)
  const next = await rawConnection(joined.plain)
  onTestFinished(() => next.close())
  await change(next)
  const restored = await nodeWithDatabases({load: [(await backUp(joined.address.port)).path]})
  for (const {address} of [restarted, joined, restored])
    expect(await send(address.port, [['READONLY'], ['JSON.GET', `${tagPrefix(0)}doc`]])).toEqual(['+OK\r\n', wanted()])
})

test('export, import, --load and log replay keep documents and filters', async () => {
  const [source, imported, replayed] = [await nodeWithDatabases(), await nodeWithDatabases(), await nodeWithDatabases()]
  await send(source.plain, DOCUMENT_WRITES)
  const [file, backup] = [newPath('dump.rdb'), await backUp(source.address.port)]
  expect(await exportFrom(source, file)).toMatchObject({moduleKeys: 3})
  await importInto(imported, file)
  const replay = await run(`${REPO_ROOT}bin/kv`, [
    'log',
    'replay',
    backup.path,
    '--to',
    `127.0.0.1:${replayed.address.port}`,
  ])
  expect(replay, replay.stderr).toMatchObject({
    exit: 0,
    stdout: expect.stringContaining('2 JSON documents, 1 Bloom filter'),
  })
  const wanted = await send(source.plain, DOCUMENT_READS)
  for (const {plain} of [imported, replayed, await nodeWithDatabases({load: [file]})])
    expect(await send(plain, DOCUMENT_READS)).toEqual(wanted)
})

test('a migration applies the commands of the stream, also in a spread database', async () => {
  // No server with these modules can be installed. One with renamed commands sends the same stream.
  const config = newPath('renames.conf')
  writeFileSync(
    config,
    ['RPUSH JSON.MSET', 'LPUSH JSON.ARRAPPEND', 'SADD BF.MADD'].map((names) => `rename-command ${names}\n`).join(''),
  )
  const [old, kv] = await Promise.all([oldServer({include: config}), nodeWithDatabases({spread: 0})])
  const mover = new Mover(kv.address.port)
  await mover.follow(urlOf(old.port))
  const long = JSON.stringify('x'.repeat(500_000))
  await send(
    old.port,
    requestsOf(`JSON.MSET a $ [] b $ [${long}]; JSON.ARRAPPEND a $ 1; JSON.ARRAPPEND b $ 2; BF.MADD f x y`),
  )
  await mover.cutover()
  expect(await send(kv.plain, requestsOf('JSON.MGET a b [-1]; BF.CARD f'))).toEqual([
    '*2\r\n$1\r\n1\r\n$1\r\n2\r\n',
    ':2\r\n',
  ])
})

test("a migration's verify compares documents by their values, and filters by their bits", () => {
  const subject = new TestEngine()
  const digestOf = (name: string, ...args: string[]): Digest => {
    subject.run('DEL', 'k')
    subject.run(name, 'k', ...args)
    return new ValueDigest().ofPayload(Buffer.from(subject.run('DUMP', 'k') as string, 'latin1'))
  }
  const ofText = (text: string): Digest => digestOf('JSON.SET', '$', text)
  const first = ofText('{"a":[1,2],"b":9007199254740993}')
  expect(ofText('{"b":9007199254740993,"a":[1,2]}')).toEqual(first)
  for (const other of [
    '{"a":[2,1],"b":9007199254740993}',
    '{"a":[1,2],"b":9007199254740992}',
    '{"b":[1,2],"a":9007199254740993}',
  ])
    expect(ofText(other)).not.toEqual(first)
  expect(digestOf('BF.MADD', 'a', 'b')).toEqual(digestOf('BF.MADD', 'b', 'a'))
  expect(digestOf('BF.ADD', 'a')).not.toEqual(digestOf('BF.ADD', 'b'))
})
