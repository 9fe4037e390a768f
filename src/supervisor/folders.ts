/** The supervisor's handling of the folders of nodes that are not running. */
import {existsSync} from 'node:fs'
import {mkdtemp, rename, rm} from 'node:fs/promises'
import {tmpdir} from 'node:os'
import {join} from 'node:path'
import {describeErrno} from '../disk/durable-file.ts'
import {KvError} from '../errors.ts'
import {parseFacts} from '../node/cluster/cluster-facts.ts'
import {DataDir} from '../node/lifecycle/data-dir.ts'
import {nodeRaftFileSystem, RaftStore} from '../node/raft-store/raft-store.ts'
import {hasUnfinishedLoad} from '../node/lifecycle/unfinished-load.ts'
import type {Address} from '../base/address.ts'
import type {NodeLog} from '../node/log.ts'
import type {PeerAddress} from '../node/peer/peer-net.ts'

export interface Past {
  /** `member`: the cluster relies on the node's data. `left`: the node has handed all its data to other nodes. */
  readonly standing: 'new' | 'member' | 'left'
  /** The last known addresses of the other members. */
  readonly others: readonly Address[]
  readonly nodeId?: string
  /** The node's own last address. */
  readonly at?: Address | null
  /** The last known peer ports of the other members. */
  readonly peers?: readonly PeerAddress[]
}

export const NO_PAST: Past = {standing: 'new', others: []}

/** Errors: E_DATA_DIR, E_DATA_DIR_IN_USE, E_RAFT_STORE. */
export async function readPast(folder: string, log: NodeLog): Promise<Past> {
  if (!existsSync(join(folder, 'raft')) || hasUnfinishedLoad(folder)) return NO_PAST
  const dir = await DataDir.open(folder, '--data-dir', log)
  try {
    const guard = {confirm: () => dir.confirm(), wiping: () => dir.noteMember(false)}
    const {store, state, facts: stored} = await RaftStore.open(folder, nodeRaftFileSystem, guard)
    await store.close()
    const facts = parseFacts(stored)
    const standing = state === null ? 'new' : facts.hasLeft ? 'left' : 'member'
    return {standing, others: facts.addresses, nodeId: dir.nodeId, at: facts.place, peers: facts.peers}
  } finally {
    await dir.release()
  }
}

/**
 * Cleans up after a node that is no longer wanted. Its folder is deleted only if its Raft store shows that the node has
 * left, so that other nodes have its data.
 */
export async function clearAway(folder: string, log: NodeLog): Promise<void> {
  const {standing} = await readPast(folder, log)
  if (standing === 'left') return rm(folder, {recursive: true})
  if (standing === 'member') return log.warn({folder}, 'this node has not left its cluster: the next start tries again')
  const aside = `${folder}.old-${Date.now()}`
  await rename(folder, aside)
  log.warn({folder: aside}, 'the folder of a node that is in no cluster was put aside')
}

/** Errors: E_TEMP_FILE. */
export function makeScratchDir(prefix: string): Promise<string> {
  return mkdtemp(join(tmpdir(), prefix)).catch((error: unknown) => {
    const text = `The nodes need a temporary folder, but cannot create one in ${tmpdir()}: ${describeErrno(error)}.`
    throw new KvError('E_TEMP_FILE', text, 'Name another place with TMPDIR.')
  })
}
