/** Raft stores for tests: what is written to them, and disks that fail. */
import {onTestFinished} from 'vitest'
import type {RaftEntry, RaftSnapshot, RaftState, RaftWrite} from '../../../src/core/cluster/consensus/types.ts'
import {
  nodeRaftFileSystem,
  RaftStore,
  type RaftFileSystem,
  type RaftStorage,
  type RaftStoreOptions,
} from '../../../src/node/raft-store/raft-store.ts'
import {errno, watchedFileSystem, type FsCall} from '../watched-fs.ts'

const CONFIG = {voters: ['a', 'b'], learners: []}

export function makeWrite(id: number, write: Partial<RaftWrite> = {}): RaftWrite {
  return {id, term: 1, vote: null, entries: [], truncateFrom: null, snapshot: null, ...write}
}

export function makeEntries(from: number, to: number, term = 1): RaftEntry[] {
  return Array.from({length: to - from + 1}, (_, i) => ({index: from + i, term, kind: 'data', data: `e${from + i}ü`}))
}

export function makeSnapshot(index: number, term = 1): RaftSnapshot {
  return {index, term, config: CONFIG, data: `state as of ${index}`}
}

/** Resolves when it is done. */
export function put(store: RaftStorage, write: RaftWrite): Promise<number> {
  return new Promise((resolve, reject) => store.write(write, resolve, reject))
}

export function fail(error: Error): void {
  throw error
}

export async function openAt(
  dir: string,
  fs?: RaftFileSystem,
  options?: RaftStoreOptions,
): Promise<Awaited<ReturnType<typeof RaftStore.open>>> {
  const opened = await RaftStore.open(dir, fs, options)
  onTestFinished(() => opened.store.close())
  return opened
}

export async function stateAt(dir: string): Promise<RaftState | null> {
  const {store, state} = await RaftStore.open(dir)
  await store.close()
  return state
}

/** Calls fail if `isFatal` says so; those of the log file are counted with the others. */
export function failing(isFatal: (call: FsCall) => boolean): RaftFileSystem {
  let number = 0
  const check = (name: string): void => {
    if (isFatal({name, number: ++number})) throw errno('EIO', -5)
  }
  const watched = watchedFileSystem(nodeRaftFileSystem, ({name}) => {
    if (name !== 'close') check(name)
  })
  return {
    ...watched,
    async openLog(path) {
      check('openLog')
      const log = await nodeRaftFileSystem.openLog(path)
      const append = async (bytes: Buffer): Promise<void> => {
        // Half of it reaches the disk.
        if (isFatal({name: 'append', number: ++number})) {
          await log.append(bytes.subarray(0, bytes.length / 2))
          throw errno('ENOSPC', -28)
        }
        await log.append(bytes)
      }
      return {...log, append, sync: async () => (check('datasync'), log.sync())}
    },
  }
}
