/** What a start finds of Raft's log may be in the system's memory alone: it is made durable before it counts. */
import {readFileSync} from 'node:fs'
import {join} from 'node:path'
import {expect, test} from 'vitest'
import {nodeRaftFileSystem, RaftStore} from '../../../src/node/raft-store/raft-store.ts'
import {makeFolder} from '../folder.ts'
import {watchedFileSystem} from '../watched-fs.ts'

test('the log that is found is written once more, whole, before it is told of', async () => {
  const dir = makeFolder()
  const {store} = await RaftStore.open(dir)
  const write = {id: 1, term: 3, vote: 'a', entries: [], truncateFrom: null, snapshot: null}
  await new Promise<number>((resolve, reject) => store.write(write, resolve, reject))
  await store.close()
  const bytes = readFileSync(join(dir, 'raft/log'))
  const calls: string[] = []
  const watched = watchedFileSystem(nodeRaftFileSystem, ({name}) => void calls.push(name))
  const again = await RaftStore.open(dir, {...nodeRaftFileSystem, ...watched})
  expect(again.state).toMatchObject({term: 3, vote: 'a'})
  expect(calls).toEqual(['readdir', 'open', 'write', 'sync', 'close', 'rename', 'syncFolder'])
  expect(readFileSync(join(dir, 'raft/log'))).toEqual(bytes)
  await again.store.close()
})
