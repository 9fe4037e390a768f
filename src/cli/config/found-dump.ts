/**
 * Redis starts with the dump that is in its folder. A node that started empty beside that dump would hand out order
 * numbers twice, and its writes could never be merged with the old data. So a node's first start loads the dump, or
 * stops if it cannot.
 */
import {closeSync, existsSync, globSync, openSync, readSync, statSync} from 'node:fs'
import {dirname, resolve} from 'node:path'
import {KvError} from '../../errors.ts'
import {shellQuote} from '../../tools/text/shell-quote.ts'
import {isYes} from './config-file.ts'
import type {NodeOptions} from '../../node/options.ts'
import type {FileValues} from './file-values.ts'

export const IGNORE_DUMP = 'To start without that data, add --ignore-dump.'
/** What SAVE writes to the data dir, and the savefile of the Docker image. */
const SAVEFILES = ['dump.save', 'kv.save']

export interface DumpPlaces {
  readonly file: FileValues | null
  /** True if the data dir is kv's own choice. Redis would then use the working directory. */
  readonly isDefaultFolder: boolean
}

/**
 * Returns the path of the dump that this start must load, if there is one. Errors: E_USAGE if the node cannot load it.
 */
export async function findDump(options: NodeOptions, places: DumpPlaces): Promise<string | undefined> {
  if (options.load !== undefined || options.isVoterOnly) return undefined
  const [found, ...others] = existingDumps(options, places)
  if (found === undefined || (await hasRunBefore(options))) return undefined
  if (places.file === null) refuseOlderLog(found, others)
  const path = shellQuote(found)
  if (options.join !== undefined || options.bootstrapExpect !== undefined) {
    const text = `${found} has data, and a node that joins a cluster would serve without it.`
    const hint = `Start one node without --join, so that it loads its dump, and the others with --ignore-dump. Or start all with --ignore-dump, and run kv import ${path} before clients connect.`
    throw new KvError('E_USAGE', text, hint)
  }
  const hasDatabases = options.standalonePort !== undefined || options.unixSocket !== undefined
  if (hasDatabases || options.hasClusterKeys || isSavefile(found)) return found
  const text = `${found} has data of Redis, and this node has no standalone port on which clients could find it.`
  throw new KvError(
    'E_USAGE',
    text,
    `Add --standalone-port 6379, or --cluster-keys for cluster clients. ${IGNORE_DUMP}`,
  )
}

/** Without its configuration, nothing says whether Redis still wrote the append-only file when it wrote the dump. */
function refuseOlderLog(found: string, others: readonly string[]): void {
  const dump = others.find((path) => path.endsWith('.rdb') && dirname(path) === dirname(found))
  if (dump === undefined || isSavefile(found) || changedAt(dump) <= changedAt(found)) return
  throw new KvError(
    'E_USAGE',
    `${dump} is newer than ${found}, so kv cannot tell which of them has the data of Redis.`,
    `If Redis last ran with appendonly yes, start once with --load ${shellQuote(found)}. Otherwise use --load ${shellQuote(dump)}. ${IGNORE_DUMP}`,
  )
}

function changedAt(path: string): number {
  const files = statSync(path).isDirectory() ? globSync('*', {cwd: path}).map((name) => resolve(path, name)) : [path]
  return Math.max(...files.map((file) => statSync(file).mtimeMs))
}

function isSavefile(path: string): boolean {
  return SAVEFILES.some((name) => path.endsWith(name))
}

/**
 * One text for each of Redis' files among these, which changes with the file but not when it is copied or moved: its
 * size and its last bytes, where an RDB file has its checksum.
 */
export function dumpMarks(paths: readonly string[]): string[] {
  return paths.filter((path) => !isSavefile(path)).map(markOf)
}

function markOf(path: string): string {
  try {
    const end = Buffer.alloc(8)
    const {size} = statSync(path)
    using file = new DisposableStack()
    readSync(file.adopt(openSync(path, 'r'), closeSync), end, {position: Math.max(0, size - end.length)})
    return `${size} ${end.toString('hex')}`
  } catch {
    return 'a folder, or not readable'
  }
}

/**
 * To stop the server, copy a dump in and start it again is how Redis is restored. `marks` are those of the last stop,
 * if it was graceful. Errors: E_USAGE.
 */
export function refuseNewDump(paths: readonly string[], marks: readonly string[] | undefined, dataDir: string): void {
  const added = marks && paths.find((path) => dumpMarks([path]).some((mark) => !marks.includes(mark)))
  if (added === undefined) return
  throw new KvError(
    'E_USAGE',
    `${added} is new since kv stopped, and only a first start loads a dump.`,
    `To start from it, move kv's data in ${shellQuote(dataDir)} away. To keep kv's data, start once with --ignore-dump; kv import ${shellQuote(added)} then adds the keys of the dump.`,
  )
}

/** The dump that Redis would prefer comes first. */
export function existingDumps(options: NodeOptions, places: DumpPlaces): string[] {
  return candidates(options, places).filter(existsSync)
}

function candidates({dataDir, saveFile, join}: NodeOptions, {file, isDefaultFolder}: DumpPlaces): string[] {
  const nameOf = (directive: string, usual: string): string => file?.last(directive)?.args[0] ?? usual
  const logs = [nameOf('appenddirname', 'appendonlydir'), nameOf('appendfilename', 'appendonly.aof')]
  const dump = nameOf('dbfilename', 'dump.rdb')
  const appendOnly = file?.last('appendonly')
  // Without a file, an append-only file shows that the server had appendonly yes.
  const names = !file || (appendOnly && isYes(appendOnly)) ? [...logs, dump] : [dump, ...logs]
  const ofRedis = file?.file.folder ?? (isDefaultFolder && join === undefined ? '.' : undefined)
  const inFolder = (folder: string | undefined, all: readonly string[]): string[] =>
    folder === undefined ? [] : all.map((name) => resolve(folder, name))
  const own = saveFile === undefined ? inFolder(dataDir, SAVEFILES) : []
  return [...own, ...inFolder(dataDir, names), ...inFolder(ofRedis, names)]
}

/** A start that failed, as it does while Redis still has the port, does not count. */
export async function hasRunBefore({dataDir, saveFile}: NodeOptions): Promise<boolean> {
  if (saveFile !== undefined && [saveFile, `${saveFile}.used`].some(existsSync)) return true
  if (dataDir === undefined) return false
  const {hasUnfinishedLoad} = await import('../../node/lifecycle/unfinished-load.ts')
  const {pastOf} = await import('../../node/lifecycle/data-dir.ts')
  if (hasUnfinishedLoad(dataDir)) return false
  return globSync('log/*', {cwd: dataDir}).length > 0 || (await pastOf(dataDir)).hasCluster
}
