/**
 * Every RDB and append-only file below the folder that KV_TESTS_RDB_FILES names gives the keys that a real server gives
 * from it, or a refusal that names a module or a type. Such files are in the test folders of Valkey and of
 * redis-rdb-tools. Files that Redis 7.0 cannot read also need REDIS_SERVER or VALKEY_SERVER.
 *
 * @module-tag release
 */
import {copyFileSync, readFileSync, readdirSync} from 'node:fs'
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {contentOf} from './content.ts'
import {PEERS, importInto, newPath, nodeWithDatabases, startPeer} from './support.ts'
import type {KvError} from '../../src/errors.ts'

const FOLDER = process.env['KV_TESTS_RDB_FILES']
const FILES = FOLDER
  ? readdirSync(FOLDER, {recursive: true, encoding: 'utf8'}).filter((name) => /\.(rdb|aof)$/.test(name))
  : []

test.for(FOLDER ? FILES : ['no files'])('%s', async (name, context) => {
  if (!FOLDER) context.skip('KV_TESTS_RDB_FILES names no folder')
  const path = join(FOLDER!, name)
  const node = await nodeWithDatabases()
  const refusal = await importInto(node, path).then(
    () => null,
    (error: unknown) => error as KvError,
  )
  if (refusal) {
    expect(refusal.message).toMatch(/module|array|vector set/)
    return expect(await contentOf(node.plain)).toEqual({libraries: []})
  }
  const magic = readFileSync(path).toString('latin1', 0, 9)
  const wanted = magic.startsWith('VALKEY') ? 'valkey' : magic > 'REDIS0010' ? 'redis' : 'drop'
  const peer = PEERS.find(({fieldExpiry}) => fieldExpiry === wanted)
  if (!peer) throw new Error(`Redis 7.0 cannot read ${name}. Set ${wanted.toUpperCase()}_SERVER to a newer server.`)
  const isAof = name.endsWith('.aof')
  const copy = newPath(isAof ? 'appendonly.aof' : 'dump.rdb')
  copyFileSync(path, copy)
  const config = {'sanitize-dump-payload': 'no', ...(isAof && {appendonly: 'yes', dbfilename: 'none.rdb'})}
  const content = await contentOf(await startPeer(peer, copy, config))
  expect(await contentOf(node.plain)).toEqual(content)
  expect(await contentOf((await nodeWithDatabases({load: [path]})).plain)).toEqual(content)
})
