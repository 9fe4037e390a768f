/**
 * Saves a replay's progress in a small file, so that the same command resumes after Ctrl-C, a crash or a lost target.
 * The file is beside the log or savefile, has a different name for each target and selection, and is deleted when the
 * replay is done.
 *
 * It also names the last entry of the replay, so entries that are appended to the log later are not included. It is
 * written atomically (durable-file.ts), before the first key and after each partition. It only saves work, because
 * writing a partition twice is harmless.
 */
import {createHash} from 'node:crypto'
import {readFile, rm} from 'node:fs/promises'
import {resolve} from 'node:path'
import {parseBuckets, formatBuckets} from '../../base/bucket-ranges.ts'
import {KvError} from '../../errors.ts'
import {describeErrno, errnoCode, replaceFile} from '../../disk/durable-file.ts'
import type {LogPlace} from '../../datalog/types.ts'

const FORMAT = 1

/** Two runs are the same replay if all of these fields match. */
export interface ReplayIdentity {
  /** Path of the log or savefile. */
  readonly path: string
  /** Identifies the content (`Content.source`), so that another file at the same path is another replay. */
  readonly source: string
  readonly to: string
  readonly until: number | undefined
  /** Ranges of buckets; '' = all. */
  readonly buckets: string
  /** Glob; '' = all keys. */
  readonly key: string
  readonly mode: string
  /** Only the keys of this database, without their tag. */
  readonly db?: number | undefined
}

export interface ReplayProgress {
  /** The last entry that counts; null: a savefile. */
  readonly end: LogPlace | null
  /** Unix ms at which it began. */
  readonly startedAt: number
  /** Ids of the target's nodes (target.ts). */
  readonly target: readonly string[]
  /** Buckets whose keys are all on the target. */
  readonly done: ReadonlySet<number>
}

export function statePath(identity: ReplayIdentity): string {
  const name = createHash('sha256').update(JSON.stringify(identity)).digest('hex').slice(0, 10)
  return `${resolve(identity.path)}.replay-${name}.json`
}

/** Reads an earlier run's progress, or returns null if there was none. Errors: E_REPLAY_STATE. */
export async function readProgress(path: string): Promise<ReplayProgress | null> {
  let text: string
  try {
    text = await readFile(path, 'utf8')
  } catch (error) {
    if (errnoCode(error) === 'ENOENT') return null
    throw unusable(path, `cannot be read: ${describeErrno(error)}`)
  }
  const progress = parse(text)
  if (progress === null) throw unusable(path, 'is damaged, or from another version of kv')
  return progress
}

function parse(text: string): ReplayProgress | null {
  try {
    const {format, end, startedAt, target, done} = JSON.parse(text) as Record<string, unknown>
    const buckets = typeof done === 'string' ? parseBuckets(done) : null
    if (format !== FORMAT || buckets === null || typeof startedAt !== 'number' || !isPlace(end)) return null
    if (!Array.isArray(target) || !target.every((id) => typeof id === 'string')) return null
    return {end, startedAt, target, done: new Set(buckets)}
  } catch {
    return null
  }
}

function isPlace(value: unknown): value is LogPlace | null {
  if (value === null) return true
  if (typeof value !== 'object') return false
  const {segment, offset} = value as Record<string, unknown>
  return Number.isSafeInteger(segment) && Number.isSafeInteger(offset)
}

/** Errors: E_REPLAY_STATE. */
export async function writeProgress(path: string, {end, startedAt, target, done}: ReplayProgress): Promise<void> {
  const buckets = formatBuckets([...done].sort((a, b) => a - b))
  try {
    const text = JSON.stringify({format: FORMAT, startedAt, end, target, done: buckets})
    await replaceFile(path, Buffer.from(`${text}\n`))
  } catch (error) {
    throw unusable(path, `cannot be written: ${describeErrno(error)}`)
  }
}

/** The replay is done. Never throws: a file that stays only means that the same command has nothing to write. */
export async function removeProgress(path: string): Promise<void> {
  await rm(path, {force: true}).catch(() => undefined)
}

function unusable(path: string, words: string): KvError {
  return new KvError(
    'E_REPLAY_STATE',
    `The file ${path}, which records the progress of the replay, ${words}.`,
    'Make room for it, or remove it to start again (with --mode overwrite). In a read-only folder: link to the log from a writable folder, and replay the link.',
  )
}
