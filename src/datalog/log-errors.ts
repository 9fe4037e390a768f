/** Error messages for problems with a data log as a whole. Each says what to do. */
import {KvError} from '../errors.ts'
import {describeErrno} from '../disk/durable-file.ts'
import {FolderLost, type FolderInUse} from '../disk/folder-lock.ts'
import type {LogDamage} from './types.ts'

/** A hint for writers, which never append after damage. */
const GO_ON = 'a log node can start from scratch in another folder'

/** Returns a KvError unchanged, and wraps any other error in one. */
export function logError(dir: string, error: unknown): KvError {
  if (error instanceof KvError) return error
  if (error instanceof FolderLost) return logLost(dir, error)
  return new KvError(
    'E_LOG',
    `the data log ${dir} cannot be read or written: ${describeErrno(error)}`,
    'check the free space on its disk and the permissions of the user that runs kv',
  )
}

export function noLog(dir: string): KvError {
  return new KvError('E_LOG', `there is no data log in ${dir}`, 'name the folder that holds the .kvlog files')
}

export function logInUse(dir: string, {pid, owner}: FolderInUse): KvError {
  const words =
    pid === null ? 'is wanted by several processes that are starting' : `is written by a running process (${owner})`
  // Copying a folder copies its lock too, and we cannot tell which of the two folders the process writes.
  const hint = `stop that one first, or use another folder; if this is a copy of its folder, remove ${dir}/log-lock`
  return new KvError('E_LOG_IN_USE', `the data log ${dir} ${words}`, hint)
}

/** The error for a writer that has lost the folder's lock. */
export function logLost(dir: string, error: FolderLost): KvError {
  const hint = 'stop one of the two permanently; new snapshots will cover what this one had not written'
  return new KvError('E_LOG_IN_USE', `the data log ${dir} is not this process's any more: ${error.message}`, hint)
}

export function damaged({file, offset, words}: LogDamage): KvError {
  return new KvError(
    'E_LOG_DAMAGED',
    `${file} is damaged at byte ${offset}: ${words}`,
    `see what is lost with kv log verify; read what is left with --salvage; ${GO_ON}`,
  )
}

export function missing(dir: string, first: number, last: number): KvError {
  const words = first === last ? `segment ${first} is` : `segments ${first} to ${last} are`
  return new KvError(
    'E_LOG_MISSING',
    `${words} missing in the data log ${dir}`,
    `bring the files back; or read what is left with --salvage; ${GO_ON}`,
  )
}

/** The error for segments that the writer's retention (`--keep-days`, `--keep-bytes`) removed during a read. */
export function removedMeanwhile(what: string): KvError {
  return new KvError(
    'E_LOG_MISSING',
    `${what} removed while the log was read: its node deletes segments beyond --keep-days and --keep-bytes`,
    'run the same command again, or read a copy of the folder',
  )
}

export function foreign(file: string, found: string, wanted: string): KvError {
  return new KvError(
    'E_LOG_FOREIGN',
    `${file} belongs to cluster ${found}, not to ${wanted}`,
    'keep the logs of two clusters in two folders',
  )
}

export function unknownFormat(file: string, words: string): KvError {
  return new KvError('E_LOG_FORMAT', `${file} was ${words}`, 'read it with the kv that wrote it, or a newer one')
}
