/** Reads Raft's files at startup. */
import {readFile} from 'node:fs/promises'
import {join} from 'node:path'
import {errnoCode, replaceFile, type FileSystem} from '../../disk/durable-file.ts'
import {readLog, readOnlyFrame, replay, type Replayed, type StoredSnapshot} from './format.ts'
import {damaged} from './errors.ts'
import type {RaftSnapshot} from '../../core/cluster/consensus/types.ts'

export interface Loaded extends Replayed {
  readonly snapshot: RaftSnapshot | null
  readonly snapshotSeq: number
  readonly facts: Record<string, unknown> | null
  readonly logBytes: number
}

/**
 * Reads the folder, truncates a torn end of the log, and makes the rest durable. Errors: E_RAFT_STORE if the files are
 * damaged; the disk's.
 */
export async function load(folder: string, fs: FileSystem): Promise<Loaded> {
  const path = join(folder, 'log')
  const [log, snapshotFile, facts] = await Promise.all([
    readIfThere(path),
    readFrameFile(join(folder, 'snapshot')),
    readFrameFile(join(folder, 'facts')),
  ])
  if (log === null) {
    if (snapshotFile ?? facts) throw damaged(path, {offset: 0, words: 'it is missing, though it was there'})
    await replaceFile(path, Buffer.alloc(0), fs)
  }
  const content = log === null ? {groups: [], end: 0} : readLog(log)
  if ('words' in content) throw damaged(path, content)
  const stored = snapshotFile as StoredSnapshot | null
  const replayed = replay(content, stored)
  if ('words' in replayed) throw damaged(path, replayed)
  // Rewrite the log without its torn end. The previous process may have ended before its last sync, or because that
  // sync failed, so only data that is written again is certain to be on disk.
  if (log !== null) await replaceFile(path, log.subarray(0, content.end), fs)
  return {
    ...replayed,
    snapshot: stored?.snapshot ?? null,
    snapshotSeq: stored?.seq ?? 0,
    facts: facts as Record<string, unknown> | null,
    logBytes: content.end,
  }
}

async function readIfThere(path: string): Promise<Buffer | null> {
  try {
    return await readFile(path)
  } catch (error) {
    if (errnoCode(error) === 'ENOENT') return null
    throw error
  }
}

/**
 * Returns the value in a one-frame file, or null if there is no file. Such files are replaced atomically, so an
 * incomplete one is damaged.
 */
export async function readFrameFile(path: string): Promise<unknown> {
  const bytes = await readIfThere(path)
  if (bytes === null) return null
  const read = readOnlyFrame(bytes)
  if ('words' in read) throw damaged(path, read)
  return read.value
}
