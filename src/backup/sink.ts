/** Where the bytes of a backup go: a new file, or a pipe. */
import {lstat} from 'node:fs/promises'
import {dirname} from 'node:path'
import {DurableFile, describeErrno, errnoCode, type FileSystem} from '../disk/durable-file.ts'
import {KvError} from '../errors.ts'
import {readBackup} from './reader.ts'
import type {Writable} from 'node:stream'

/** The destination of a backup. The methods throw E_BACKUP. */
export interface BackupSink {
  write(bytes: Buffer): Promise<void>
  /** Call this after the last byte. `onChecked` gets the bytes of records read back so far, and may throw. */
  finish(onChecked: (bytes: number) => void): Promise<void>
  /** Removes what was written, if it can and the backup is not finished. Never throws. */
  abort(): Promise<void>
}

/**
 * The file is written under a temporary name. It gets its own name only after it was read back, and never replaces a
 * file. Errors: E_BACKUP.
 */
export async function fileSink(path: string, fs: FileSystem): Promise<BackupSink> {
  if (await lstat(path).catch(() => null)) throw exists(path)
  const fail = (error: unknown): never => {
    throw notWritten(path, error)
  }
  const file = await DurableFile.create(path, fs).catch(fail)
  return {
    write: (bytes) => file.write(bytes).catch(fail),
    finish: async (onChecked) => {
      let checked = 0
      const check = async (temp: string): Promise<void> =>
        void (await readBackup(temp, async ({buf}) => onChecked((checked += buf.length))))
      await file.commitNew(check).catch((error: unknown) => fail(errnoCode(error) === 'EEXIST' ? exists(path) : error))
    },
    abort: () => file.abort(),
  }
}

/** Nothing can be taken back from a pipe. But a backup that fails has no last block, so every reader refuses it. */
export function pipeSink(pipe: Writable): BackupSink {
  const failed = (error: unknown): KvError =>
    new KvError(
      'E_BACKUP',
      `The backup cannot be written to standard output: ${describeErrno(error)}. What was written is incomplete.`,
      'Check the command that reads the pipe.',
    )
  return {
    write: (bytes) =>
      new Promise((resolve, reject) => void pipe.write(bytes, (error) => (error ? reject(failed(error)) : resolve()))),
    finish: async () => undefined,
    abort: async () => undefined,
  }
}

function exists(path: string): KvError {
  return new KvError(
    'E_BACKUP',
    `${path} exists, and a backup never replaces a file.`,
    'Name another, or remove it first.',
  )
}

function notWritten(path: string, error: unknown): unknown {
  if (error instanceof KvError) return error
  const isFull = ['ENOSPC', 'EDQUOT', 'EFBIG'].includes(errnoCode(error))
  const hint = isFull
    ? 'Make room on that disk, or name a file on another.'
    : `Check that you can write to the folder ${dirname(path)}.`
  return new KvError('E_BACKUP', `${path} cannot be written: ${describeErrno(error)}. There is no backup.`, hint)
}
