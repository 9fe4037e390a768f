/**
 * Opens the content at a path that a user gave: a backup, a savefile, a log's folder, a data dir, or Redis' files. All
 * of them can be rebuilt.
 */
import {readdir, stat} from 'node:fs/promises'
import {join} from 'node:path'
import {backupHeader} from '../../backup/reader.ts'
import {describeErrno} from '../../disk/durable-file.ts'
import {KvError} from '../../errors.ts'
import {isRedisPath} from '../../redis-files/locate.ts'
import {savefileHeader} from '../../savefile/savefile.ts'
import {nodeLogFileSystem} from '../log-fs.ts'
import {openLogReader} from '../reader/log-reader.ts'
import {listSegments} from '../segment/segment-files.ts'
import {readStaleNote} from '../stale-note.ts'
import {outlineLog} from './outline.ts'
import {ownFile, rebuildFile, surveyFile, type FileKind, type FileReader, type Survey} from './rebuild-file.ts'
import {redisFile, type RedisOptions} from './redis-file.ts'
import {rebuildLog, requireContent, summaryOf, type Rebuilt, type RebuildOptions} from './rebuild.ts'
import {withBypass} from './with-bypass.ts'

/** In a data dir: the folder of the node's own log. */
export const LOG_FOLDER = 'log'

export interface Content {
  readonly path: string
  readonly kind: 'log' | FileKind | 'redis'
  /** Identifies the writer, or the file's size and time, so that other content at the same path has another value. */
  readonly source: string
  /** Undefined for Redis' files, and for a savefile of kv 0.1, which does not record it. */
  readonly clusterId: string | undefined
  /** False if the content is known, without reading it, to have no users. */
  readonly mayHaveUsers: boolean
  /** Buckets of which a node's own log has only a stale copy. They count as missing, unless `acceptsStale` is given. */
  readonly stale?: readonly number[]
  /** Reads all of the content, keeping no records and skipping damage in a log. Errors: those of its kind. */
  survey(): Promise<Survey>
  /**
   * Errors: as `rebuildLog` or `rebuildFile`; E_USAGE if `until` is given for a file, or if a log has no content at
   * that point and `mayBeEmpty` is not set.
   */
  rebuild(options: RebuildOptions & {readonly mayBeEmpty?: boolean; readonly acceptsStale?: boolean}): Promise<Rebuilt>
  close(): Promise<void>
}

async function isLog(dir: string): Promise<boolean> {
  return (await listSegments(dir, nodeLogFileSystem).catch(() => [])).length > 0
}

/**
 * Resolves a data dir to its log, or to one log per core if the node has several. Any other path is returned unchanged.
 */
export async function pathsIn(path: string): Promise<string[]> {
  if (await isLog(path)) return [path]
  const cores = (await readdir(path).catch(() => [])).filter((name) => /^core-\d+$/.test(name)).sort()
  const logs: string[] = []
  for (const dir of ['', ...cores]) if (await isLog(join(path, dir, LOG_FOLDER))) logs.push(join(path, dir, LOG_FOLDER))
  return logs.length > 0 ? logs : [path]
}

/** Errors: E_USAGE if there is nothing, E_LOG and related codes, E_BACKUP. */
export async function openContent(path: string, redis: RedisOptions = {}): Promise<Content> {
  if (isRedisPath(path) && !(await isLog(path))) return openRedis(path, redis)
  const found = await stat(path).catch((error: unknown) => {
    throw new KvError('E_USAGE', `There is no backup, data log or savefile at ${path}: ${describeErrno(error)}.`)
  })
  if (found.isDirectory()) return openLog(path)
  const backup = found.isFile() ? await backupHeader(path) : null
  const header = backup ?? (await savefileHeader(path))
  const kind = backup ? 'backup' : 'savefile'
  return {
    path,
    kind,
    source: `${kind} ${found.size} ${found.mtimeMs}`,
    clusterId: header?.clusterId,
    mayHaveUsers: header?.hasUsers === true,
    ...readingsOf(kind, path, ownFile(kind, path)),
  }
}

async function openRedis(path: string, options: RedisOptions): Promise<Content> {
  const found = await stat(path).catch(() => null)
  const source = `redis ${found?.size} ${found?.mtimeMs}`
  const readings = readingsOf('file of Redis', path, redisFile(path, options))
  return {path, kind: 'redis', source, clusterId: undefined, mayHaveUsers: false, ...readings}
}

function readingsOf(what: string, path: string, read: FileReader): Pick<Content, 'survey' | 'rebuild' | 'close'> {
  return {
    survey: () => surveyFile(read),
    rebuild: async (options) => {
      if (options.until === undefined && !options.before) return rebuildFile(read, options)
      const flag = options.before ? 'a position' : '--until'
      throw new KvError('E_USAGE', `${path} is a ${what}: it holds one moment, so ${flag} does not apply.`)
    },
    close: async () => undefined,
  }
}

function onlyStale(path: string): KvError {
  const hint = `If the newer data is gone, start a node with --load ${path} --accept-loss.`
  return new KvError(
    'E_USAGE',
    `${path} has only stale copies: other nodes changed its buckets after it stopped.`,
    hint,
  )
}

async function openLog(path: string): Promise<Content> {
  const stale = (await readStaleNote(path))?.buckets ?? []
  const reader = await withBypass(await openLogReader(path), path, nodeLogFileSystem)
  const {clusterId, nodeId} = reader.identity
  return {
    path,
    kind: 'log',
    source: `log ${clusterId} ${nodeId}`,
    clusterId,
    mayHaveUsers: true,
    stale,
    survey: async () => {
      const outline = await outlineLog(reader.entries({onDamage: () => undefined}), {isSalvage: true})
      for (const bucket of stale) outline.forget(bucket)
      const summary = summaryOf(outline, 0)
      return {
        summary: {...summary, known: summary.known.filter((bucket) => !outline.gaps.has(bucket))},
        origin: outline,
      }
    },
    rebuild: async (options) => {
      const rebuilt = await rebuildLog(reader, {
        isOnlySource: true,
        ...options,
        without: options.acceptsStale ? [] : stale,
      })
      try {
        if (!options.mayBeEmpty && stale.length > 0 && rebuilt.summary.known.length === 0) throw onlyStale(path)
        if (!options.mayBeEmpty) requireContent(rebuilt, path, options.until)
        return rebuilt
      } catch (error) {
        await rebuilt.close()
        throw error
      }
    },
    close: () => reader.close(),
  }
}
