/** The content of a savefile or a backup. Each is one run of records, in which a bucket begins with a CLEAR. */
import {readBackup} from '../../backup/reader.ts'
import {bucketsWhere} from '../../base/bucket-ranges.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {RecordCursor} from '../../record/codec.ts'
import {readSavefile} from '../../savefile/savefile.ts'
import {PartitionFiles} from './partition-files.ts'
import {Rebuilt, type Origin, type RebuildOptions, type RebuildSummary} from './rebuild.ts'
import {saveIdIn} from '../../record/save-mark.ts'

export type FileKind = 'savefile' | 'backup'

/** A summary of the buckets that a file or a log can restore. */
export interface Survey {
  readonly summary: Pick<RebuildSummary, 'known' | 'unfinished' | 'lastTime'>
  readonly origin: Origin
}

/**
 * Calls `visit` with a cursor before each run of records, and the share of the file that is read, if that is known.
 * Returns the file's metadata.
 */
export type FileReader = (
  visit: (cursor: RecordCursor, share?: number) => Promise<void>,
) => Promise<{readonly time: number; readonly listsBuckets: boolean; readonly catalog: Origin['catalog']}>

export function ownFile(kind: FileKind, path: string): FileReader {
  return (visit) => readFile(kind, path, visit)
}

async function readFile(kind: FileKind, path: string, visit: Parameters<FileReader>[0]): ReturnType<FileReader> {
  if (kind === 'backup') {
    const {cutUnixMs, catalog} = await readBackup(path, visit)
    return {time: cutUnixMs, listsBuckets: false, catalog}
  }
  const cursor = new RecordCursor()
  const {createdUnixMs, listsBuckets, catalog, needsPassword} = await readSavefile(path, (buf, frame, share) => {
    cursor.openFrame(buf, frame)
    return visit(cursor, share)
  })
  const withPassword = needsPassword ? {scripts: [], libraries: [], ...catalog, needsPassword} : catalog
  return {time: createdUnixMs, listsBuckets: listsBuckets === true, catalog: withPassword}
}

/** `files`: gets the records; null: they are only checked. */
async function scan(
  read: FileReader,
  {buckets, signal, onProgress}: RebuildOptions,
  files: PartitionFiles | null,
): Promise<{readonly summary: RebuildSummary; readonly origin: Origin}> {
  const epoch = new Uint32Array(BUCKET_COUNT)
  const seq = new Float64Array(BUCKET_COUNT)
  let records = 0
  let applied = 0
  let saveId: string | undefined
  const {time, listsBuckets, catalog} = await read(async (cursor, share) => {
    if (share !== undefined) onProgress?.(share)
    if (signal?.aborted) throw new KvError('E_INTERRUPTED', 'Interrupted while the file was read.')
    for (; cursor.next(); records++) {
      const {bucket} = cursor
      saveId = saveIdIn(cursor)
      if (buckets?.has(bucket) === false) continue
      applied++
      epoch[bucket] = cursor.epoch
      seq[bucket] = cursor.seq
      files?.add(bucket, cursor.buf, cursor.recordOff, cursor.recordEnd)
    }
    if (files?.isFull) await files.flush()
  })
  // Each node saves its own buckets. One that moved away during the save ends with a CLEAR in epoch 0.
  const known = bucketsWhere((bucket) => buckets?.has(bucket) !== false && (!listsBuckets || epoch[bucket] !== 0))
  const none = {unknown: [], unfinished: [], gaps: [], damages: 0, end: null}
  return {summary: {...none, known, records, applied, lastTime: time}, origin: {epoch, seq, catalog, saveId}}
}

/** Checks every byte of the file. Errors: E_SAVEFILE, E_BACKUP. */
export function surveyFile(read: FileReader): Promise<Survey> {
  return scan(read, {}, null)
}

/** Returns only if the whole file is valid. Errors: E_SAVEFILE, E_BACKUP, E_TEMP_FILE, E_INTERRUPTED. */
export async function rebuildFile(read: FileReader, options: RebuildOptions = {}): Promise<Rebuilt> {
  const files = await PartitionFiles.create(options.tempFolder)
  try {
    const {summary, origin} = await scan(read, options, files)
    await files.seal()
    return new Rebuilt(summary, null, files, origin)
  } catch (error) {
    await files.close()
    throw error
  }
}
