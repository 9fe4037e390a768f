/** The follower's folder: a spool for each master, the source's login, and a lock. */
import {chmod, readdir, rm, rmdir} from 'node:fs/promises'
import {join} from 'node:path'
import {describeErrno, makeFolder} from '../../disk/durable-file.ts'
import {FolderInUse, lockFolder, type FolderLock} from '../../disk/folder-lock.ts'
import {KvError} from '../../errors.ts'
import {xdgFolder} from '../../disk/xdg.ts'
import {SHARD_FOLDER} from './follower/follower.ts'
import {forgetLogin} from './source-login.ts'

const LOCK = 'follower.lock'

export function defaultFolder(clusterId: string): string {
  return join(xdgFolder('XDG_STATE_HOME', process.env), 'kv', `migrate-${clusterId.slice(0, 8)}`)
}

/** Errors: E_MIGRATION, and those of the file system. */
export async function takeFolder(dir: string): Promise<FolderLock> {
  if (await makeFolder(dir)) await chmod(dir, 0o700)
  return lockFolder(dir, LOCK).catch((error: unknown) => {
    if (!(error instanceof FolderInUse)) throw error
    throw new KvError('E_MIGRATION', `A follower is running in ${dir} (${error.owner}).`, 'See `kv migrate status`.')
  })
}

/** Deletes the spools. The caller has the lock. */
export async function dropSpools(dir: string): Promise<void> {
  const spools = (await readdir(dir)).filter((name) => SHARD_FOLDER.test(name))
  for (const name of spools) await rm(join(dir, name), {recursive: true, force: true})
}

/** Removes an ended migration's folder, if it is on this machine. A running follower does that itself. Never throws. */
export async function removeFolder(dir: string): Promise<void> {
  const lock = await lockFolder(dir, LOCK).catch(() => null)
  if (lock === null) return
  await Promise.allSettled([dropSpools(dir), forgetLogin(dir)])
  await lock.release()
  // This fails if the folder has other files, which stay.
  await rmdir(dir).catch(() => undefined)
}

/** Wraps a file system error in a KvError, and returns any other error unchanged. */
export function ofFolder(error: unknown, dir: string, setting = '--dir'): unknown {
  if (!(error instanceof Error && 'syscall' in error)) return error
  const hint = `Make room there or name another folder with ${setting}, and run it again.`
  return new KvError('E_TEMP_FILE', `The folder ${dir} cannot be used: ${describeErrno(error)}.`, hint)
}
