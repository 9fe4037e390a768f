/** Decides whether a starting node loads its --save-file, and which nodes it then joins. */
import {KvError} from '../../errors.ts'
import {type LoadResult, type Saver} from './saver.ts'
import {wasLastNode, type Stored} from '../cluster/cluster-facts.ts'
import {findPeers} from '../cluster/find-peers.ts'
import {isComplete} from '../../savefile/format.ts'
import {savefileHeader} from '../../savefile/savefile.ts'
import type {NodeAccess} from '../cluster/ask-node.ts'
import type {NodeAddress, NodeOptions} from '../options.ts'

/**
 * Returns the nodes to join, or an empty list to create a cluster. If a cluster ended with this node, its savefile is
 * all that remains of it. When restarted with its usual --join, the node then creates the cluster again, instead of
 * joining nodes that are absent or wait for it. Errors: E_SAVEFILE if a cluster exists by now, which would lack the
 * savefile's data.
 */
export async function whomToJoin(
  {join = [], saveFile, host, port, bootstrapExpect}: NodeOptions,
  id: string,
  stored: Stored,
  access: NodeAccess,
): Promise<readonly NodeAddress[]> {
  if (join.length === 0 || stored.state !== null) return join
  const hasCluster = async (): Promise<boolean> =>
    'peers' in (await findPeers(join, {id, host, port, listensOn: host, access, isFree: true}))
  const header = saveFile === undefined ? null : await savefileHeader(saveFile)
  if (header === null || !isComplete(header)) {
    // The nodes that left the cluster before this one wait for it to create the cluster, even if it has no data.
    const isAwaited = bootstrapExpect === undefined && wasLastNode(join, stored)
    return isAwaited && !(await hasCluster()) ? [] : join
  }
  const isFinal = header.kind === 'final'
  if (!(await hasCluster())) return isFinal ? [] : join
  if (isFinal)
    throw new KvError(
      'E_SAVEFILE',
      `the savefile ${saveFile} has the data of a cluster whose last node was this one; with --join it would not be loaded`,
      'bring its keys into the running cluster with kv log replay, then move the file away and start again',
    )
  throw new KvError(
    'E_SAVEFILE',
    `the savefile ${saveFile} is from a node that stopped while its cluster kept running; this node is a new member and would not load it`,
    `start it with the --data-dir it had then; or move the file away, and if kv cluster check names lost buckets, add --load with its new name and --accept-loss`,
  )
}

/**
 * Loads the savefile if it applies, and otherwise returns null. A node that is alone loads any savefile, as Redis does.
 * A member of a larger cluster loads only the file written at its stop, since it may have been the last node with data.
 * An older file (from SAVE) would undo later changes. A newly joining node loads none. Errors: E_SAVEFILE.
 */
export async function loadSaved(saver: Saver, isAlone: boolean, isNewcomer: boolean): Promise<LoadResult | null> {
  if (isAlone) return saver.load()
  const header = isNewcomer ? null : await savefileHeader(saver.path)
  return header && isComplete(header) ? saver.load() : null
}
