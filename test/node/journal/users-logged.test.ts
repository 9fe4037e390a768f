/** A journal has only the users that have changed, and still gives all of them. */
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {LatestCatalog} from '../../../src/datalog/writer/latest-catalog.ts'
import {decodeCatalog, encodeCatalog} from '../../../src/record/catalog.ts'
import {LOG_NOTE} from '../../../src/record/log-entry.ts'
import {encodeUserChanges, withoutPasswords} from '../../../src/record/user-changes.ts'
import {tempDir} from '../../support/temp.ts'
import {connectTo, liveNode} from '../live-node.ts'

test('a node that loads a journal has its users and roles', async () => {
  const dataDir = tempDir('users').path
  const first = await liveNode({dataDir, fsync: 'everysec'})
  const client = await connectTo(first)
  for (const line of [
    'SETUSER a on >a',
    'SETUSER b on',
    'SETROLE r +get',
    'SETUSER c role=r',
    'DELUSER b',
    'SETUSER a ~*',
  ])
    expect(await client.call('ACL', ...line.split(' '))).not.toMatch(/^-/)
  const users = await client.call('ACL', 'LIST')
  await first.stop('restart')
  expect(await (await connectTo(await liveNode({load: [join(dataDir, 'log')]}))).call('ACL', 'LIST')).toBe(users)
})

test('a new segment begins with all users, and a shown note has no password', () => {
  const [ada, bob] = ['ada', 'bob'].map((name) => ({name, rules: ['on', `#${'a'.repeat(64)}`, '+@all']}))
  const [latest, note] = [new LatestCatalog(), encodeUserChanges({removed: ['ada'], added: [bob!]}, 2)]
  latest.take(encodeCatalog({libraries: [], scripts: [], users: [ada!], version: 1}))
  latest.take(note)
  expect(decodeCatalog(latest.asNote()!)).toMatchObject({users: [bob], version: 2})
  expect(withoutPasswords(LOG_NOTE, note).toString()).toContain('"rules":["on","+@all"]')
})
