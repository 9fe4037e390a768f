/**
 * The definitions of search indexes on their ways between nodes and files.
 *
 * @module-tag ci
 */
import {exportFrom, newPath, nodeWithDatabases} from '../redis-files/support.ts'
import {send} from '../released/content.ts'
import {requestsOf} from '../released/types.ts'
import {run} from '../support/child.ts'
import {waitFor} from '../support/wait.ts'
import {backUp} from '../tools/backup/support.ts'
import {readFileSync} from 'node:fs'
import {expect, test} from 'vitest'
import {writeIndexCommands} from '../../src/tools/transfer/index-commands.ts'
import {REPO_ROOT} from '../support/paths.ts'

const SEARCH = requestsOf('FT.SEARCH alias lamps NOCONTENT')
const FOUND = ['*2\r\n:1\r\n$1\r\nk\r\n']

test('a restart, --load, a restore and the undo of a flush keep an index, and export gives its commands', async () => {
  const dataDir = newPath('data')
  const first = await nodeWithDatabases({dataDir})
  await send(first.plain, requestsOf('FT.CREATE idx SCHEMA t TEXT; FT.ALIASADD alias idx; HSET k t lamp'))
  const {path} = await backUp(first.address.port)
  const file = newPath('dump.rdb')
  await writeIndexCommands(file, (await exportFrom(first, file)).indexCommands)
  expect(readFileSync(`${file}.indexes`, 'utf8')).toBe('SELECT 0\nFT.CREATE idx SCHEMA t TEXT\nFT.ALIASADD alias idx\n')
  await first.stop('restart')
  const [restarted, loaded, restored] = [
    await nodeWithDatabases({dataDir}),
    await nodeWithDatabases({load: [path]}),
    await nodeWithDatabases(),
  ]
  const kv = async ({address}: typeof first, ...args: string[]): Promise<string> => {
    const result = await run(`${REPO_ROOT}bin/kv`, [...args, '--node', `127.0.0.1:${address.port}`])
    expect(result.exit, result.stderr).toBe(0)
    return result.stdout + result.stderr
  }
  await kv(restored, 'restore', path, '--yes')
  await kv(restored, 'restore', path, '--db', '0', '--into', '3', '--yes')
  await waitFor('the node serves', async () => (await send(restarted.plain, [['EXISTS', 'k']]))[0] === ':1\r\n')
  for (const {plain} of [restarted, loaded, restored]) expect(await send(plain, SEARCH)).toEqual(FOUND)
  expect(await send(restored.plain, [['SELECT', '3'], ...SEARCH])).toEqual(['+OK\r\n', ...FOUND])

  expect(await send(restarted.plain, requestsOf('FLUSHDB; FT._LIST'))).toEqual(['+OK\r\n', '*0\r\n'])
  const events = await kv(restarted, 'events', '--json')
  const [, id] = /"id": ?(\d+),[^{}]*"kind": ?"flush"/.exec(events)!
  const undo = (): Promise<string> => kv(restarted, 'restore', `${dataDir}/log`, '--undo', id!, '--yes')
  expect(await undo()).toContain('This brings back the search index idx.')
  expect(await send(restarted.plain, SEARCH)).toEqual(FOUND)
  expect(await undo()).not.toContain('search index')
  await send(restarted.plain, requestsOf('FT.DROPINDEX idx; FT.CREATE idx SCHEMA t TAG'))
  expect(await undo()).toContain('idx has another definition now, and keeps it. Before the flush it was: SCHEMA t TEXT')
})
