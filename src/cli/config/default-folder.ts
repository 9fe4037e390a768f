/**
 * The data dir of a node that was given none. It is named after a port, so that several nodes can start in one place.
 */
import {join} from 'node:path'
import {makeFolder} from '../../disk/durable-file.ts'
import {FolderInUse, lockFolder} from '../../disk/folder-lock.ts'
import {KvError} from '../../errors.ts'
import {hasNode} from './redis-storage.ts'
import type {NodeOptions} from '../../node/options.ts'
import type {StartSources} from './start-sources.ts'

const CLAIM = 'claim'

export interface DefaultFolder extends AsyncDisposable {
  readonly path: string
}

/**
 * Returns null if the node has another place for its data, or was told to keep it only in memory. A file that asks for
 * persistence implies the working directory, but an edit of the file must not lead away from the data. Errors: E_USAGE.
 */
export async function takeDefaultFolder(
  {dataDir, saveFile, fsync, port, standalonePort, join: [seed] = []}: NodeOptions,
  flags: {readonly 'memory-only': boolean; readonly 'check-config': boolean},
  {file, leavesFolderOpen}: StartSources,
): Promise<DefaultFolder | null> {
  // The port of a Redis server's file is the standalone port.
  const fixedPort = (file ? [standalonePort, port] : [port, standalonePort]).find(Boolean)
  const name = fixedPort ?? (seed ? `0-join-${seed.port}` : 0)
  const path = join(file?.file.folder ?? '.', `kv-data-${name}`)
  if (dataDir !== undefined) return leavesFolderOpen && !hasNode(dataDir) && hasNode(path) ? unclaimed(path) : null
  if (saveFile !== undefined || fsync === 'no' || flags['memory-only']) return null
  if (leavesFolderOpen && hasNode('.') && !hasNode(path)) {
    const text = 'The working directory has the data of a node, and the configuration file does not name a folder.'
    throw new KvError('E_USAGE', text, 'To use that data, add the line "dir ." to the file. Otherwise give --data-dir.')
  }
  return fixedPort || flags['check-config'] ? unclaimed(path) : claimFirstFree(path)
}

/**
 * Without a fixed port, the same line can start several nodes. Each takes the first folder that no running node has
 * taken, so the same lines find all folders again in any order.
 */
async function claimFirstFree(base: string): Promise<DefaultFolder> {
  for (let number = 1; ; number++) {
    const path = number === 1 ? base : `${base}-${number}`
    try {
      await makeFolder(path)
      const lock = await lockFolder(path, CLAIM)
      return {path, [Symbol.asyncDispose]: () => lock.release()}
    } catch (error) {
      // The node reports a folder that cannot be used when it opens it.
      if (!(error instanceof FolderInUse)) return unclaimed(path)
    }
  }
}

function unclaimed(path: string): DefaultFolder {
  return {path, [Symbol.asyncDispose]: async () => undefined}
}
