/** `kv export`: the content of files, or of a backup that is taken for it, as an RDB file. */
import {join} from 'node:path'
import {bucketsWhere, formatBuckets} from '../../base/bucket-ranges.ts'
import {exportRdb, HasFieldExpiry, type ExportOptions, type Exported} from '../../datalog/rebuild/export-rdb.ts'
import {openContent, pathsIn} from '../../datalog/rebuild/open-content.ts'
import {KvError} from '../../errors.ts'
import {takeBackup, type BackupOptions} from '../backup/take-backup.ts'
import {counted} from '../text/units.ts'
import {tempFolder} from './temp-folder.ts'
import type {RedisOptions} from '../../datalog/rebuild/redis-file.ts'

const MAX_PAUSE_MS = 100
const TIMEOUT_MS = 60_000

export interface SourceOptions extends Omit<ExportOptions, 'now' | 'fieldExpiry'>, RedisOptions {
  /** `as-needed`: Redis' form, if a hash has fields that expire. */
  readonly fieldExpiry?: ExportOptions['fieldExpiry'] | 'as-needed'
  readonly isOfCluster: boolean
  /** For a log: export its content as of this time, in Unix ms. */
  readonly until?: number | undefined
}

export interface ExportResult extends Exported {
  /** Unix ms. */
  readonly asOf: number
}

/** Errors: E_USAGE if the source lacks data; those of `openContent`, `Content.rebuild` and `exportRdb`. */
export async function exportFile(source: string, options: SourceOptions): Promise<ExportResult> {
  const {until, signal, fieldExpiry} = options
  const paths = await pathsIn(source)
  const content = await openContent(paths[0]!, options)
  const rebuilt = await content.rebuild({until, signal}).finally(() => content.close())
  try {
    const {known, unfinished, lastTime} = rebuilt.summary
    const has = new Set(known)
    const missing = bucketsWhere((bucket) => !has.has(bucket))
    if (missing.length > 0) {
      throw new KvError(
        'E_USAGE',
        `${source} lacks ${counted(missing.length, 'bucket')} (${formatBuckets(missing).slice(0, 60)}), so an export would be incomplete.`,
        'Export the running cluster, a backup or a data log. For the data dirs of all nodes, first start a node with --load.',
      )
    }
    if (unfinished.length > 0) {
      throw new KvError(
        'E_USAGE',
        `${source} has missed changes of ${counted(unfinished.length, 'bucket')} (${formatBuckets(unfinished).slice(0, 60)}), so an export would have old data.`,
        'Choose a time outside the gaps that `kv log list` shows, with --until. Or restore it with --accept-loss, and export that cluster.',
      )
    }
    const write = (fieldExpiry: ExportOptions['fieldExpiry']): Promise<Exported> =>
      exportRdb(rebuilt, {...options, fieldExpiry, now: Date.now()})
    const orRedis = (error: Error): Promise<Exported> =>
      error instanceof HasFieldExpiry ? write('redis') : Promise.reject(error)
    const exported = await (fieldExpiry === 'as-needed' ? write(undefined).catch(orRedis) : write(fieldExpiry))
    return {...exported, asOf: Math.min(until ?? Infinity, lastTime)}
  } finally {
    await rebuilt.close()
  }
}

/** Errors: E_TEMP_FILE; those of `takeBackup` and `exportFile`. */
export async function exportCluster(
  backup: Pick<BackupOptions, 'link' | 'signal' | 'onProgress'>,
  options: SourceOptions,
): Promise<ExportResult> {
  await using folder = await tempFolder('export')
  const path = join(folder.path, 'backup')
  await takeBackup({...backup, path, maxPauseMs: MAX_PAUSE_MS, timeoutMs: TIMEOUT_MS})
  return await exportFile(path, options)
}
