/**
 * A node that creates a cluster from loaded data serves no client until its journal has all of it. If the node dies
 * before that, the journal lacks some buckets, and no write in its data dir was ever acknowledged. The file
 * `loading.json` marks that state, so that the next start discards the cluster and loads again.
 */
import {existsSync} from 'node:fs'
import {readFile, rm} from 'node:fs/promises'
import {join} from 'node:path'
import {LOG_FOLDER} from '../../datalog/rebuild/open-content.ts'
import {nodeFileSystem, replaceFile} from '../../disk/durable-file.ts'
import {KvError} from '../../errors.ts'
import {savefileExists} from '../../savefile/savefile.ts'
import {openStore} from '../cluster/driver-options.ts'
import type {StoredFacts} from '../cluster/cluster-facts.ts'
import type {NodeLog} from '../log.ts'
import type {NodeOptions} from '../options.ts'
import type {RaftStoreFacts} from '../raft-store/raft-store.ts'
import type {DataDir} from './data-dir.ts'

const FILE = 'loading.json'

interface Unfinished {
  /** The `--load` or `--save-file` flag that supplied the data, with its paths. */
  readonly flag: string
  /** The facts that the data dir had before the load, such as the need for a password. */
  readonly facts: StoredFacts
}

export function hasUnfinishedLoad(dataDir: string): boolean {
  return existsSync(join(dataDir, FILE))
}

/** Writes `loading.json`. Call it before the cluster is created. Errors: the disk's. */
export async function noteLoadBegins(
  dataDir: DataDir,
  {load, saveFile}: NodeOptions,
  facts: StoredFacts,
): Promise<void> {
  const flag = load ? `--load ${load.join(' ')}` : `--save-file ${saveFile}`
  await replaceFile(join(dataDir.path, FILE), Buffer.from(`${JSON.stringify({flag, facts} satisfies Unfinished)}\n`))
}

/** Removes `loading.json`. Call it before the first client is served. Errors: the disk's. */
export async function noteLoadEnded(dataDir: DataDir): Promise<void> {
  if (!hasUnfinishedLoad(dataDir.path)) return
  await rm(join(dataDir.path, FILE))
  await nodeFileSystem.syncFolder(dataDir.path)
}

/**
 * Restores the data dir to its state before an unfinished load. Errors: E_USAGE if this start has nothing to load;
 * E_RAFT_STORE.
 */
export async function discardUnfinishedLoad(dataDir: DataDir, options: NodeOptions, log: NodeLog): Promise<void> {
  const {path} = dataDir
  if (!hasUnfinishedLoad(path)) return
  const {flag, facts} = JSON.parse(await readFile(join(path, FILE), 'utf8')) as Unfinished
  const hasSavefile = options.saveFile !== undefined && (await savefileExists(options.saveFile))
  if ((options.load === undefined && !hasSavefile) || (options.join?.length ?? 0) > 0) {
    const text = `The last start with ${flag} did not finish, so the data dir ${path} has only a part of the data.`
    throw new KvError(
      'E_USAGE',
      text,
      `Start it again with ${flag}, and without --join. To start empty, remove ${path}.`,
    )
  }
  log.warn({path}, `the last start with ${flag} did not finish: what it left is discarded`)
  await rm(join(path, LOG_FOLDER), {recursive: true, force: true})
  await (await openStore(dataDir)).storage.wipe()
  if (facts === null) return
  const {storage} = await openStore(dataDir)
  await storage.saveFacts(facts as RaftStoreFacts).finally(() => storage.close())
}
