/**
 * What each release stored, and what its nodes agree on, means the same to this version. `record.ts` made the folders.
 */
import {existsSync, readFileSync, truncateSync} from 'node:fs'
import {join} from 'node:path'
import {fileURLToPath} from 'node:url'
import {afterEach, describe, expect, test} from 'vitest'
import {readContexts} from '../../src/cli/connection/contexts.ts'
import {ClusterMap} from '../../src/core/cluster/map/cluster-map.ts'
import {Events} from '../../src/core/cluster/events/events.ts'
import {RaftStore} from '../../src/node/raft-store/raft-store.ts'
import {tagBucket} from '../../src/base/database-tag.ts'
import {Replay} from '../../src/core/storage/changes/replay.ts'
import {RecordCursor} from '../../src/record/codec.ts'
import {splitReplies} from '../../src/record/receipt.ts'
import {loadSavefile} from '../../src/savefile/savefile.ts'
import {TestEngine} from '../core/support.ts'
import {startKv} from '../support/kv.ts'
import {encodeCommand} from '../support/raw-connection.ts'
import {tempDir} from '../support/temp.ts'
import {readJson, unpack} from './bundle.ts'
import {readContent, send} from './content.ts'
import {TYPE_READS, TYPES_FIXTURE} from './types.ts'
import {USER_LINES, USERS_FIXTURE} from './users.ts'
import {LATEST, RELEASES} from './releases.ts'
import {DOCUMENT_READS, DOCUMENTS_FIXTURE} from './documents.ts'
import {PARTS_FIXTURE, PARTS_READS} from './parts.ts'
import {RECEIPTS_FIXTURE, RECEIPTS_READS} from './receipts.ts'
import {BACKUP_FIXTURE} from './backup.ts'
import type {MapEntry} from '../../src/core/cluster/map/entry.ts'
import type {NodeOptions} from '../../src/node/options.ts'
import type {TestServer} from '../support/server.ts'
import {INDEXES_FIXTURE, INDEX_READS} from './indexes.ts'
import {LEVEL_10_FIXTURE, LEVEL_10_READS} from './level-10.ts'

const HERE = fileURLToPath(new URL('.', import.meta.url))

interface Recorded {
  readonly entries: readonly (readonly [boolean, MapEntry])[]
  readonly snapshot: string
}

/** A later version may put an event in other words. */
function withoutWording(snapshot: string): string {
  return JSON.stringify(JSON.parse(snapshot), (name, value: unknown) => (name === 'text' ? undefined : value))
}

let node: TestServer | null = null
afterEach(async () => {
  await node?.stop()
  node = null
})

test.each(['log', 'kv.save'])('every type that 0.5 stored is opened whole: %s', async (name) => {
  const {path} = tempDir('released')
  unpack(TYPES_FIXTURE, path)
  node = await startKv({load: [join(path, name)], allowsOpen: true})
  expect(await send(node.port, TYPE_READS)).toEqual(JSON.parse(readFileSync(join(path, 'content.json'), 'utf8')))
})

describe.each([
  ['JSON documents and Bloom filters', DOCUMENTS_FIXTURE, DOCUMENT_READS],
  ['search indexes', INDEXES_FIXTURE, INDEX_READS],
  ['the records and definitions of level 10', LEVEL_10_FIXTURE, LEVEL_10_READS],
  ['records of many parts', PARTS_FIXTURE, PARTS_READS],
])('%s', (_, fixture, reads) => {
  test.each(['log', 'kv.save'])('they are opened whole: %s', async (name) => {
    const {path} = tempDir('released')
    unpack(fixture, path)
    node = await startKv({load: [join(path, name)]})
    expect(await send(node.port, reads)).toEqual(JSON.parse(readFileSync(join(path, 'content.json'), 'utf8')))
  })
})

test.each(['log', 'kv.save'])('the keys of a file with receipts are loaded: %s', async (name) => {
  const {path} = tempDir('released')
  unpack(RECEIPTS_FIXTURE, path)
  node = await startKv({load: [join(path, name)]})
  expect(await send(node.port, RECEIPTS_READS)).toEqual(JSON.parse(readFileSync(join(path, 'content.json'), 'utf8')))
})

test('a savefile of format 6 has the receipts of its node', async () => {
  const {path} = tempDir('released')
  unpack(RECEIPTS_FIXTURE, path)
  const {engine} = new TestEngine()
  const replay = new Replay(engine.effects)
  const cursor = new RecordCursor()
  await loadSavefile(join(path, 'kv.save'), (buf, frame) => {
    for (cursor.openFrame(buf, frame); cursor.next();) replay.apply(cursor)
  })
  const receipts = [...engine.keyspace.receipts.of(tagBucket(0))]
  expect(receipts.map(({replies}) => splitReplies(replies))).toEqual([['*1\r\n:4\r\n']])
})

test('a backup of format 1 is opened whole', async () => {
  const {path} = tempDir('released')
  unpack(TYPES_FIXTURE, path)
  node = await startKv({load: [BACKUP_FIXTURE]})
  const wanted = JSON.parse(readFileSync(join(path, 'content.json'), 'utf8')) as string[]
  expect(await send(node.port, [['AUTH', 'shop', 'pw'], ...TYPE_READS])).toEqual(['+OK\r\n', ...wanted])
})

test.each([
  ['dataDir', 'data'],
  ['saveFile', 'kv.save'],
])('the users that 0.6 stored are there: %s', async (option, name) => {
  const {path} = tempDir('released')
  unpack(USERS_FIXTURE, path)
  node = await startKv({[option]: join(path, name)})
  const replies = await send(node.port, [
    ['ACL', 'LIST'],
    ['AUTH', 'shop', 'pw'],
  ])
  expect(replies).toEqual([encodeCommand(USER_LINES).toString('latin1'), '+OK\r\n'])
})

for (const release of RELEASES)
  describe(release, {tags: [release === LATEST ? 'ci' : 'release']}, () => testsOf(release))

function testsOf(release: string): void {
  const folder = join(HERE, release)
  const wanted = JSON.parse(readFileSync(join(folder, 'content.json'), 'utf8')) as string[]

  function stored(): string {
    const {path} = tempDir('released')
    unpack(join(folder, 'stored.json.zst'), path)
    return path
  }

  async function contentWith(options: Partial<NodeOptions>): Promise<string[]> {
    node = await startKv(options)
    return readContent(node.port)
  }

  test('its entries give the same map: both versions can follow one leader', () => {
    const records = readJson<Recorded[]>(join(folder, 'map-entries.json.zst'))
    expect(records.length).toBeGreaterThan(3)
    for (const {entries, snapshot} of records) {
      const map = new ClusterMap()
      const events = new Events({cluster: null, effects: {time: 0}, diskProblem: ''}, 0)
      const differing = entries.findIndex(([changed, entry]) => events.apply(map, entry).changed !== changed)
      expect(entries[differing]).toBeUndefined()
      expect(withoutWording(map.toSnapshot())).toBe(withoutWording(snapshot))
      expect(ClusterMap.fromSnapshot(snapshot).toSnapshot()).toBe(snapshot)
    }
  })

  test.each(['final.save', 'snapshot.save'])('its savefile is opened whole: %s', async (name) => {
    expect(await contentWith({saveFile: join(stored(), name)})).toEqual(wanted)
  })

  test('its data log is opened whole, behind a crash too', async () => {
    const log = join(stored(), 'log')
    expect(await contentWith({load: [log], allowsOpen: true})).toEqual(wanted)
  })

  test('a savefile of it that was cut is refused, and stays', async () => {
    const saveFile = join(stored(), 'final.save')
    truncateSync(saveFile, 100_000)
    await expect(startKv({saveFile})).rejects.toMatchObject({code: 'E_SAVEFILE'})
    expect(readFileSync(saveFile)).toHaveLength(100_000)
  })

  test("its members' data dirs say whose members they are, and what was agreed", async () => {
    const path = stored()
    for (const dir of ['member', 'log/node', 'lone']) {
      const {store, state, facts} = await RaftStore.open(join(path, dir))
      await store.close()
      expect(facts).toMatchObject({clusterId: expect.stringMatching(/^[0-9a-f]{40}$/) as string})
      expect(state!.entries.filter(({kind}) => kind === 'data').length).toBeGreaterThan(0)
    }
  })

  test('a node that was alone comes back to its cluster as the node it was, with the keys of its journal', async () => {
    const dataDir = join(stored(), 'lone')
    const {nodeId} = JSON.parse(readFileSync(join(dataDir, 'node.json'), 'utf8')) as {nodeId: string}
    // The first releases had no journal.
    const hasJournal = existsSync(join(dataDir, 'log'))
    node = await startKv({dataDir, acceptsLoss: !hasJournal})
    if (hasJournal) expect(await readContent(node.port)).toEqual(wanted)
    const [id, set] = await send(node.port, [['CLUSTER', 'MYID'], ['SET', 'a', 'b']]) // prettier-ignore
    expect([id, set]).toEqual([`$40\r\n${nodeId}\r\n`, '+OK\r\n'])
  })

  test('its contexts are there', () => {
    const {current, byName} = readContexts(join(stored(), 'config/kv/contexts.json'))
    expect([current, byName.get('prod')]).toEqual(['prod', {node: '10.0.0.1:7379,10.0.0.2:7379'}])
  })
}
