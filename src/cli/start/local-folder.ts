/**
 * The data dir of `kv start`. It is the data dir of the first node, with these additions:
 *
 *   node-2/, node-3/ ...   the data dirs of the other nodes
 *   data-log/              the data log. It is started last, so it shows that the growth from one node has finished
 *   start.lock/            keeps a second `kv start` out
 *   kv-start.json          see cli/connection/local-server.ts
 */
import {join} from 'node:path'
import {makeFolder} from '../../disk/durable-file.ts'
import {FolderInUse, lockFolder, type FolderLock} from '../../disk/folder-lock.ts'
import {KvError} from '../../errors.ts'
import {unusable} from '../../node/lifecycle/data-dir.ts'
import {coresIn, numbersIn} from '../../supervisor/folder-names.ts'
import {clearAway, readPast} from '../../supervisor/folders.ts'
import {shellQuote} from '../../tools/text/shell-quote.ts'
import {counted} from '../../tools/text/units.ts'
import {serverIn} from '../connection/local-server.ts'
import type {NodeLog} from '../../node/log.ts'

const LOCK = 'start.lock'

/** `number` counts from 1. */
export function nodeFolder(dataDir: string, number: number): string {
  return number === 1 ? dataDir : join(dataDir, `node-${number}`)
}

export function logFolder(dataDir: string): string {
  return join(dataDir, 'data-log')
}

/** Creates the folder if necessary. Errors: E_DATA_DIR, E_DATA_DIR_IN_USE. */
export async function lockDataDir(dataDir: string, log: NodeLog): Promise<FolderLock> {
  try {
    await makeFolder(dataDir)
    return await lockFolder(dataDir, LOCK, {note: (words) => log.warn({}, words)})
  } catch (error) {
    if (!(error instanceof FolderInUse)) throw unusable(dataDir, '--data-dir', error)
    const {state, url} = serverIn(dataDir) ?? {}
    if (state === 'copied')
      throw new KvError(
        'E_DATA_DIR_IN_USE',
        `${dataDir} is a copy of the folder of a running kv start (${error.owner}), and has the identity of its nodes.`,
        'Stop that one first. Or run kv backup FILE in its folder, and then kv start --data-dir NEW --port PORT --load FILE.',
      )
    throw new KvError(
      'E_DATA_DIR_IN_USE',
      `kv start is already running with ${dataDir} (${error.owner})${url === undefined ? '' : `, at ${url}`}.`,
      'Use that one, or stop it first. For a second server, add --data-dir DIR --port PORT.',
    )
  }
}

/**
 * Returns how many nodes to start. Without `wanted`, that is as many as the folder has. Removes the folders of surplus
 * nodes that have left the cluster. Errors: E_USAGE if a node with data would be left out.
 */
export async function nodeCount(dataDir: string, wanted: number | undefined, log: NodeLog): Promise<number> {
  const cores = await coresIn(dataDir)
  if (cores.length > 0) {
    const line = `kv node start --cores ${Math.max(...cores) + 1} --data-dir ${shellQuote(dataDir)}`
    throw new KvError('E_USAGE', `${dataDir} belongs to a node with several cores.`, `Start it with ${line}`)
  }
  const numbers = await numbersIn(dataDir, 'node')
  const had = Math.max(1, ...numbers)
  if (wanted === undefined || wanted >= had) return wanted ?? had
  const surplus = numbers.filter((number) => number > wanted).map((number) => nodeFolder(dataDir, number))
  const pasts = await Promise.all(surplus.map((folder) => readPast(folder, log)))
  if (wanted === 1 || pasts.some(({standing}) => standing === 'member')) throw tooFew(dataDir, had, wanted)
  for (const folder of surplus) await clearAway(folder, log)
  return wanted
}

function tooFew(dataDir: string, had: number, wanted: number): KvError {
  const shrink =
    wanted === 1
      ? 'To go back to one node, run kv backup FILE, and then kv start --data-dir NEW --load FILE.'
      : `To shrink it, run kv node stop for ${had - wanted === 1 ? 'the last node' : `the last ${had - wanted} nodes`} that it then lists, and start it again with --nodes ${wanted}.`
  const text = `${dataDir} has the data of ${had} nodes, and ${counted(wanted, 'node')} would serve only a part of it.`
  return new KvError('E_USAGE', text, `Nothing was changed. Start it with --nodes ${had}. ${shrink}`)
}
