/** The supervisor's handling of the folders of cores that are not running. */
import {existsSync} from 'node:fs'
import {mkdtemp, rename, rm} from 'node:fs/promises'
import {tmpdir} from 'node:os'
import {join} from 'node:path'
import {describeErrno} from '../disk/durable-file.ts'
import {KvError} from '../errors.ts'
import {hasLeft, keptAddresses} from '../node/cluster/cluster-facts.ts'
import {DataDir} from '../node/lifecycle/data-dir.ts'
import {nodeRaftFileSystem, RaftStore} from '../node/raft-store/raft-store.ts'
import {hasUnfinishedLoad} from '../node/lifecycle/unfinished-load.ts'
import type {Address} from '../base/address.ts'
import type {NodeLog} from '../node/log.ts'

export interface CorePast {
  /** `member`: the cluster relies on the core's data. `left`: the core has handed all its data to other nodes. */
  readonly standing: 'new' | 'member' | 'left'
  /** The last known addresses of the other members. */
  readonly others: readonly Address[]
}

/** Errors: E_DATA_DIR, E_DATA_DIR_IN_USE, E_RAFT_STORE. */
export async function readPast(folder: string, log: NodeLog): Promise<CorePast> {
  if (!existsSync(join(folder, 'raft')) || hasUnfinishedLoad(folder)) return {standing: 'new', others: []}
  const dir = await DataDir.open(folder, '--data-dir', log)
  try {
    const guard = {confirm: () => dir.confirm(), wiping: () => dir.noteMember(false)}
    const {store, state, facts} = await RaftStore.open(folder, nodeRaftFileSystem, guard)
    await store.close()
    return {standing: state === null ? 'new' : hasLeft(facts) ? 'left' : 'member', others: keptAddresses(facts)}
  } finally {
    await dir.release()
  }
}

/**
 * Cleans up after a core that is no longer wanted. Its folder is deleted only if its Raft store shows that the core has
 * left, so that other nodes have its data.
 */
export async function clearAway(folder: string, log: NodeLog): Promise<void> {
  const {standing} = await readPast(folder, log)
  if (standing === 'left') return rm(folder, {recursive: true})
  if (standing === 'member') return log.warn({folder}, 'this core has not left its cluster: the next start tries again')
  const aside = `${folder}.old-${Date.now()}`
  await rename(folder, aside)
  log.warn({folder: aside}, 'the folder of a core that is in no cluster was put aside')
}

/**
 * Without --data-dir, cores keep their ids and Raft votes in this folder. A core that restarted under a new id could
 * leave the others without a majority. Errors: E_TEMP_FILE.
 */
export function makeScratchDir(): Promise<string> {
  return mkdtemp(join(tmpdir(), 'kv-cores-')).catch((error: unknown) => {
    const text = `The cores need a folder for their ids, but cannot create one in ${tmpdir()}: ${describeErrno(error)}.`
    throw new KvError('E_TEMP_FILE', text, 'Add --data-dir, or name another place with TMPDIR.')
  })
}
