/** Error messages for problems with Raft's files. */
import {dirname} from 'node:path'
import {describeErrno} from '../../disk/durable-file.ts'
import {KvError} from '../../errors.ts'
import type {Damage} from './format.ts'

export function damaged(path: string, {offset, words, isNewer}: Damage): KvError {
  const folder = dirname(path)
  if (isNewer)
    return new KvError(
      'E_RAFT_STORE',
      `${path} was written by a newer kv: ${words}`,
      'start this node with that version or a newer one; nothing was changed here',
    )
  return new KvError(
    'E_RAFT_STORE',
    `${path} is damaged at byte ${offset}: ${words}`,
    `move the folder away (mv ${folder} ${folder}.damaged) and start with --join: it comes back as a new node. Then kv cluster check names the old one, to be removed`,
  )
}

/** `cure` ends the hint: it tells the operator what follows once the disk is fixed. */
export function unusable(folder: string, error: unknown, cure = 'then start the node again'): KvError {
  if (error instanceof KvError) return error
  return new KvError(
    'E_RAFT_STORE',
    `the Raft state in ${folder} cannot be read or written: ${describeErrno(error)}`,
    `check the free space on its disk and the permissions of the user that runs kv; ${cure}`,
  )
}

export function closedError(): KvError {
  return new KvError('E_RAFT_STORE', 'the Raft store is closed: the node is stopping')
}
