/**
 * `kv start` notes in its data dir where it can be reached, so that the other commands need no flags. The note is valid
 * only while that process runs, and no version of kv reads the note of an earlier run.
 */
import {readFileSync, statSync} from 'node:fs'
import {rm} from 'node:fs/promises'
import {dirname, join, resolve} from 'node:path'
import {isAlive, replaceFile} from '../../disk/durable-file.ts'

export const DEFAULT_DATA_DIR = 'kv-data'
const FILE = 'running.json'

export interface RunningServer {
  /** The nodes' cluster ports, as `--node` takes them. */
  readonly node: string
  readonly passwordFile?: string
  readonly pid: number
  /** For applications. */
  readonly url: string
  /** The folder of its data log, if it has one. */
  readonly logDir?: string
}

/** Errors: the disk's. */
export function noteRunning(dataDir: string, server: RunningServer): Promise<void> {
  return replaceFile(join(dataDir, FILE), Buffer.from(`${JSON.stringify(server)}\n`))
}

/** Errors: none, because the note is invalid anyway once this process has ended. */
export async function noteEnded(dataDir: string): Promise<void> {
  await rm(join(dataDir, FILE), {force: true}).catch(() => undefined)
}

/** A note of another user is ignored, because it could lead this user's commands and password to any address. */
export function runningIn(dataDir: string): RunningServer | null {
  try {
    const path = join(dataDir, FILE)
    const server = JSON.parse(readFileSync(path, 'utf8')) as RunningServer
    const isOwn = statSync(path).uid === process.getuid?.()
    return isOwn && typeof server.node === 'string' && isAlive(server.pid) ? server : null
  } catch {
    return null
  }
}

/** Looks in KV_DATA_DIR, in the working directory, and in the default data dir there and in each folder above it. */
export function runningHere(): RunningServer | null {
  const folders = [process.env['KV_DATA_DIR'] || '.']
  for (let at = resolve(); ; at = dirname(at)) {
    folders.push(join(at, DEFAULT_DATA_DIR))
    if (dirname(at) === at) break
  }
  return folders.values().map(runningIn).find(Boolean) ?? null
}
