/**
 * A paused run on disk. Each sitting works on a copy of it, so one that is killed costs only its own time.
 *
 *   saved/run.json     a line with the SHA-256 of the rest, then a SavedRun
 *   saved/cluster/     the data dirs of the stopped nodes
 *
 * Only the version that wrote it continues it, so the format may change freely. The first line and `kvVersion` stay.
 */
import {createHash} from 'node:crypto'
import {createReadStream, existsSync, readFileSync} from 'node:fs'
import {cp, mkdir, readdir, rename, rm, writeFile} from 'node:fs/promises'
import {join, relative} from 'node:path'
import {pipeline} from 'node:stream/promises'
import {describeErrno} from '../../../disk/durable-file.ts'
import {KvError} from '../../../errors.ts'
import type {WorkKey} from '../../workload/kinds.ts'
import type {ChaosFlags} from '../flags.ts'
import type {RunRecord} from '../run-record.ts'

export interface SavedRun {
  readonly kvVersion: string
  /** The run's flags, including the seed. */
  readonly flags: ChaosFlags
  /** The joint record of all sittings so far. */
  readonly record: RunRecord
  /** The cluster's ports, in the order in which it takes them. */
  readonly ports: readonly number[]
  /** The keys of all sittings so far, and their content when the run was paused. */
  readonly keys: readonly WorkKey[]
  readonly content: readonly (readonly [name: string, text: string])[]
  /** SHA-256 by path in `cluster/`. */
  readonly files: Readonly<Record<string, string>>
}

const SAVED = 'saved'
const START_AGAIN = 'Start a new run: leave out --resume, and add --yes.'

export function hasSavedRun(folder: string): boolean {
  return existsSync(join(folder, SAVED))
}

export function forgetSavedRun(folder: string): Promise<void> {
  return rm(join(folder, SAVED), {recursive: true, force: true})
}

/** Errors: E_NOT_FOUND, E_REPORT (damaged), E_USAGE (another version). */
export function readSavedRun(folder: string, kvVersion: string): SavedRun {
  if (!hasSavedRun(folder)) {
    const hint = 'A run is saved when Ctrl-C or --pause-after pauses it, and is kept until it has a verdict.'
    throw new KvError('E_NOT_FOUND', `${folder} has no paused run.`, hint)
  }
  let text: string
  try {
    text = readFileSync(join(folder, SAVED, 'run.json'), 'utf8')
  } catch (error) {
    throw damaged(folder, `run.json cannot be read: ${describeErrno(error)}`)
  }
  const body = text.slice(text.indexOf('\n') + 1)
  if (!text.startsWith(`${sumOf(body)}\n`)) throw damaged(folder, 'run.json does not match its checksum')
  const saved = JSON.parse(body) as SavedRun
  if (saved.kvVersion === kvVersion) return saved
  const message = `The run in ${folder} tests kv ${saved.kvVersion} and cannot continue with kv ${kvVersion}.`
  throw new KvError('E_USAGE', message, `Continue with kv ${saved.kvVersion}. ${START_AGAIN}`)
}

/** Copies the saved data dirs to where the nodes run. Errors: E_REPORT (damaged), those of the disk. */
export async function copySavedCluster(folder: string, {files}: SavedRun, clusterFolder: string): Promise<void> {
  const source = join(folder, SAVED, 'cluster')
  const found = existsSync(source) ? await sumsOf(source) : {}
  for (const path of Object.keys({...files, ...found})) {
    const fault = !(path in found) ? 'is missing' : path in files ? 'has changed' : 'was added'
    if (found[path] !== files[path]) throw damaged(folder, `cluster/${path} ${fault}`)
  }
  await cp(source, clusterFolder, {recursive: true})
}

/** Moves the stopped cluster's folder away. Errors: those of the disk. */
export async function saveRun(folder: string, run: Omit<SavedRun, 'files'>, clusterFolder: string): Promise<void> {
  const next = join(folder, `${SAVED}.part`)
  const body = JSON.stringify({...run, files: await sumsOf(clusterFolder)} satisfies SavedRun)
  await rm(next, {recursive: true, force: true})
  await mkdir(next)
  await writeFile(join(next, 'run.json'), `${sumOf(body)}\n${body}`)
  await rename(clusterFolder, join(next, 'cluster'))
  await forgetSavedRun(folder)
  await rename(next, join(folder, SAVED))
}

async function sumsOf(folder: string): Promise<Record<string, string>> {
  const sums: Record<string, string> = {}
  for (const entry of await readdir(folder, {recursive: true, withFileTypes: true})) {
    if (!entry.isFile()) continue
    const path = join(entry.parentPath, entry.name)
    const hash = createHash('sha256')
    await pipeline(createReadStream(path), hash)
    sums[relative(folder, path)] = hash.digest('hex')
  }
  return sums
}

function sumOf(text: string): string {
  return createHash('sha256').update(text).digest('hex')
}

function damaged(folder: string, words: string): KvError {
  const message = `The paused run in ${join(folder, SAVED)} is damaged: ${words}.`
  return new KvError('E_REPORT', message, `Restore that folder from a copy. ${START_AGAIN}`)
}
