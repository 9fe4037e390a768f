/** Reads and checks all of the files that `kv restore` was given, before the cluster is changed. */
import {createWriteStream} from 'node:fs'
import {join} from 'node:path'
import {pipeline} from 'node:stream/promises'
import {backupHeader} from '../../backup/reader.ts'
import {formatBuckets} from '../../base/bucket-ranges.ts'
import {tagBucket} from '../../base/database-tag.ts'
import {SPREAD_TAG, tagOfDatabase} from '../../base/spread.ts'
import {requireSettled} from '../../datalog/rebuild/unfinished-spread.ts'
import {formatPosition} from '../../record/log-position.ts'
import {joinSources, withSources, SEVERAL_SAVES} from '../../datalog/rebuild/sources.ts'
import {rebuildDatabase} from '../replay/database.ts'
import {describeErrno} from '../../disk/durable-file.ts'
import {KvError} from '../../errors.ts'
import {STDIN} from '../../redis-files/file-bytes.ts'
import {shortRanges} from '../text/ranges.ts'
import {counted} from '../text/units.ts'
import {tempFolder} from '../transfer/temp-folder.ts'
import type {CutChoice} from '../../datalog/rebuild/cuts.ts'
import type {Content} from '../../datalog/rebuild/open-content.ts'
import type {RebuildOptions, Rebuilt} from '../../datalog/rebuild/rebuild.ts'
import type {RecordedCatalog} from '../../record/catalog.ts'

export interface SourceChoice {
  /** `-` is standard input. */
  readonly paths: readonly string[]
  /** Only this database. */
  readonly database?: number | undefined
  /** A log is read up to this time in Unix ms, or up to just before these records. */
  readonly until?: number | undefined
  readonly before?: CutChoice | undefined
  /** With `before`: only the keys that an undo brings back. */
  readonly undo?: RebuildOptions['undo']
  /** The files must be of this cluster. */
  readonly clusterId?: string | undefined
  /** Buckets that the files lack start empty. */
  readonly acceptsLoss: boolean
  readonly signal: AbortSignal
  readonly onProgress: (phase: 'scan', done: number, total: number) => void
}

export interface RestoreSource {
  readonly all: readonly Rebuilt[]
  readonly sourceOf: Int16Array
  readonly kind: Content['kind']
  readonly catalog: RecordedCatalog | undefined
  /** The tag that the chosen database had at the chosen moment. */
  readonly tag: number | undefined
  /** The same for the same data, whatever its path. A log stays the same source while it grows. */
  readonly identity: string
  /** Unix ms. */
  readonly asOf: number
  readonly remarks: readonly string[]
}

/** Runs `work` with the source, and removes the temporary files. Errors: E_USAGE, those of the files and of `work`. */
export async function withRestoreSource<T>(
  choice: SourceChoice,
  work: (source: RestoreSource) => Promise<T>,
): Promise<T> {
  const all: Rebuilt[] = []
  const read = (paths: readonly string[]): Promise<RestoreSource> =>
    withSources(paths, (contents) => readAll(contents, choice, all))
  try {
    return await work(await (choice.paths.includes(STDIN) ? fromStandardInput(choice, read) : read(choice.paths)))
  } finally {
    for (const rebuilt of all) await rebuilt.close()
  }
}

/** A backup's catalog is in its last block, so the stream is stored first. */
async function fromStandardInput<T>({paths, signal}: SourceChoice, read: (paths: string[]) => Promise<T>): Promise<T> {
  if (paths.length > 1) throw new KvError('E_USAGE', 'Standard input cannot be restored together with files.')
  if (process.stdin.isTTY)
    throw new KvError('E_USAGE', 'Standard input is a terminal.', 'Pipe a backup into this command, or name a file.')
  await using folder = await tempFolder('restore')
  const path = join(folder.path, 'backup')
  await pipeline(process.stdin, createWriteStream(path, {mode: 0o600}), {signal}).catch((error: unknown) => {
    if (signal.aborted) throw new KvError('E_INTERRUPTED', 'Interrupted; nothing was written.')
    const text = `Standard input cannot be stored in ${folder.path}: ${describeErrno(error)}.`
    throw new KvError('E_TEMP_FILE', text, 'Name a folder with more room in the variable TMPDIR.')
  })
  try {
    if ((await backupHeader(path)) !== null) return await read([path])
    const hint = 'Check the command that writes to the pipe. For files of Redis use kv import.'
    throw new KvError('E_BACKUP', 'Standard input is empty, or is not a kv backup.', hint)
  } catch (error) {
    if (!(error instanceof KvError)) throw error
    throw new KvError(error.code, error.message.replace(path, 'on standard input'), error.hint)
  }
}

async function readAll(contents: readonly Content[], choice: SourceChoice, all: Rebuilt[]): Promise<RestoreSource> {
  const {database, until, before} = choice
  refuseUnfit(contents, choice)
  for (const content of contents) all.push(await rebuild(content, choice, contents))
  const {sourceOf, unfinished, newest, ...chosen} = joinSources(all)
  // A flush skips empty buckets, so only those without a snapshot count as missing.
  const missing = before ? all[0]!.summary.unknown : chosen.missing
  const {catalog} = all[newest]!
  const {kind, clusterId} = contents[newest]!
  const tag = database === undefined ? undefined : tagOfDatabase(catalog ?? {}, database)
  if (database !== undefined && catalog?.spread?.phase === 'moving') requireSettled(catalog)
  if (tag !== undefined) requireOfDatabase(choice, tag)
  const isWanted = (bucket: number): boolean => tag === undefined || tag === SPREAD_TAG || bucket === tagBucket(tag)
  if (chosen.isOfSeveralSaves && !choice.acceptsLoss && (tag ?? SPREAD_TAG) === SPREAD_TAG)
    throw new KvError('E_USAGE', SEVERAL_SAVES, 'Name the files of one save. To restore these, add --accept-loss.')
  const remarks = lossRemarks(missing.filter(isWanted), unfinished.filter(isWanted), choice)
  const lastTime = Math.max(...all.map(({summary}) => summary.lastTime))
  const identity = [clusterId, kind === 'log' ? kind : lastTime, database, until, before && nameOf(before)]
  const asOf = Math.min(until ?? Infinity, lastTime)
  return {all, sourceOf, kind, catalog, tag, identity: identity.join(' '), asOf, remarks}
}

function rebuild(content: Content, choice: SourceChoice, contents: readonly Content[]): Promise<Rebuilt> {
  const {database, until, before, signal, acceptsLoss, undo} = choice
  const onProgress = (share: number): void =>
    choice.onProgress('scan', contents.indexOf(content) + share, contents.length)
  const options: RebuildOptions = {until, signal, onProgress}
  if (before) return content.rebuild({...options, before: {...before, acceptsLoss}, undo})
  return contents.length === 1
    ? rebuildDatabase(content, database, options)
    : content.rebuild({...options, mayBeEmpty: true, isOnlySource: false})
}

function requireOfDatabase({before, database}: SourceChoice, tag: number): void {
  const position = before?.positions[0]
  if (!position || (tag !== SPREAD_TAG && tagBucket(tag) === position.bucket)) return
  const place = tag === SPREAD_TAG ? 'spread over all buckets' : `in bucket ${tagBucket(tag)}`
  throw new KvError(
    'E_USAGE',
    `The record ${formatPosition(position)} does not belong to database ${database}, which was ${place} then.`,
  )
}

function nameOf({positions, flushes = []}: CutChoice): string {
  return [...positions.map(formatPosition), ...flushes.map(({flushId}) => flushId)].join()
}

function refuseUnfit(contents: readonly Content[], {until, before, clusterId}: SourceChoice): void {
  for (const {path, kind, clusterId: own} of contents) {
    if (kind === 'redis') throw new KvError('E_USAGE', `${path} is a file of Redis or Valkey.`, 'Use kv import.')
    if (before && kind !== 'log')
      throw new KvError(
        'E_USAGE',
        `${path} is a ${kind}, so it has no earlier states to go back to.`,
        'Name the folder of a data log, or use --db N --replace.',
      )
    if (clusterId !== undefined && own !== clusterId)
      throw new KvError(
        'E_USAGE',
        `${path} comes from a different cluster than the event.`,
        "Name this cluster's data log, or that log's cluster with --node.",
      )
  }
  if (contents.length > 1 && (until !== undefined || before !== undefined))
    throw new KvError(
      'E_USAGE',
      'An earlier moment is restored from one data log, and these are several logs or files.',
    )
}

/** Errors: E_USAGE unless the loss is accepted. */
function lossRemarks(missing: number[], unfinished: number[], choice: SourceChoice): string[] {
  const {paths, acceptsLoss, before, until} = choice
  const say = (buckets: number[], what: string): string[] =>
    buckets.length === 0
      ? []
      : [
          `${paths.join(' ')} has ${what} of ${counted(buckets.length, 'bucket')} (${shortRanges(formatBuckets(buckets))}).`,
        ]
  const remarks = [...say(missing, 'no complete snapshot'), ...say(unfinished, 'only an older state')]
  if (remarks.length === 0 || acceptsLoss) return remarks
  const why =
    before || until !== undefined
      ? 'The log has a gap at or before that moment, which `kv log list` shows.'
      : "A node's journal or savefile has only that node's buckets: name those of all nodes."
  const hint = `${why} To go on without that data, add --accept-loss.`
  throw new KvError('E_USAGE', `${remarks.join(' ')} Nothing was written.`, hint)
}
