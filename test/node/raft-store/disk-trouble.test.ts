/** A write of Raft's that the disk does not take waits for it, and is never taken for done. */
import {setImmediate as nextTurn} from 'node:timers/promises'
import {describe, expect, test} from 'vitest'
import {FolderLost} from '../../../src/disk/folder-lock.ts'
import {nodeRaftFileSystem} from '../../../src/node/raft-store/raft-store.ts'
import {waitFor} from '../../support/wait.ts'
import {makeFolder} from '../folder.ts'
import {fail, failing, makeEntries, makeSnapshot, makeWrite, openAt, put, stateAt} from './make.ts'

describe('a write', () => {
  test('that fails is made up for when the disk works again, and nothing is done before', async () => {
    const dir = makeFolder()
    let isBroken = false
    let calls = 0
    const fs = failing(({name}) => isBroken && (calls++, name !== 'readdir'))
    const {store} = await openAt(dir, fs, {retryMs: 5})
    await put(store, makeWrite(1, {vote: 'a'}))
    for (const snapshot of [null, makeSnapshot(4)]) {
      isBroken = true
      calls = 0
      const done: number[] = []
      const first = (snapshot?.index ?? 0) + 1
      store.write(makeWrite(2, {snapshot, entries: makeEntries(first, first + 1)}), (id) => done.push(id), fail)
      await waitFor('it has tried a few times', () => calls > 5)
      store.write(makeWrite(3, {vote: 'b', entries: makeEntries(first + 2, first + 2)}), (id) => done.push(id), fail)
      expect(store.trouble).toMatchObject({code: 'E_RAFT_STORE', message: expect.stringContaining('EIO') as string})
      expect(done).toEqual([])
      isBroken = false
      await waitFor('both are done', () => done.length === 2)
      expect([done, store.trouble]).toEqual([[2, 3], null])
    }
    const state = {term: 1, vote: 'b', snapshot: makeSnapshot(4), entries: makeEntries(5, 7)}
    await store.close()
    expect(await stateAt(dir)).toEqual(state)
  })

  test('that fails until the end is never done', async () => {
    let isBroken = false
    const {store} = await openAt(
      makeFolder(),
      failing(() => isBroken),
    )
    isBroken = true
    const writes = [put(store, makeWrite(1)), nextTurn().then(() => put(store, makeWrite(2)))]
    const refused = Promise.all(writes.map((write) => expect(write).rejects.toMatchObject({code: 'E_RAFT_STORE'})))
    await waitFor('it has failed', () => store.trouble !== null)
    await store.close()
    await refused
  })

  test('is not made when the folder is another process by now', async () => {
    const dir = makeFolder()
    const {store} = await openAt(dir, nodeRaftFileSystem, {confirm: () => Promise.reject(new FolderLost(dir))})
    await expect(put(store, makeWrite(1))).rejects.toThrow(/another process took/)
    await expect(store.saveFacts({clusterId: ''})).rejects.toThrow(/another process took/)
    expect(await stateAt(dir)).toBeNull()
  })
})
