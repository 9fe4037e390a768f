/**
 * The data dir. It holds the node's id, which lasts as long as the folder, and a lock that keeps a second node out.
 *
 *   node.json                     {"nodeId": "<40 hex>", "isMember": true}
 *   lock/                         see disk/folder-lock.ts
 *   raft/                         see raft-store.ts
 *   log/                          see journal-folder.ts
 *   loading.json                  see unfinished-load.ts
 *   users-seen.json               see security/users-file-edits.ts
 *   dump.save                     what SAVE and BGSAVE write without --save-file
 *
 * Raft requires that a voter forgets nothing. A member that lost its Raft folder would vote with an empty log, and
 * could elect a node that lacks committed entries. So such a node takes a new id. The last node of a cluster has no
 * Raft folder either, but drops it on purpose (`isMember` is false). Older versions did not write that field. In their
 * data dirs, a Raft folder that was moved aside is the sign of lost state.
 */
import {randomBytes} from 'node:crypto'
import {access, readdir, readFile} from 'node:fs/promises'
import {join} from 'node:path'
import {KvError} from '../../errors.ts'
import {describeErrno, errnoCode, replaceFile, makeFolder} from '../../disk/durable-file.ts'
import {FolderInUse, lockFolder, type FolderLock, type FolderLost} from '../../disk/folder-lock.ts'
import {SILENT_LOG, type NodeLog} from '../log.ts'
import {parseFacts, type StoredFacts} from '../cluster/cluster-facts.ts'
import {readFrameFile} from '../raft-store/load.ts'
import type {NodeId} from '../../base/brand.ts'

/** The subfolder of a data log that is the data dir of the node that writes the log. */
export const LOG_NODE_DIR = 'node'
const NODE_FILE = 'node.json'
const LOCK = 'lock'
const RAFT = 'raft'

export interface NodePast {
  readonly hasCluster: boolean
  readonly hasUsers: boolean
  /** How many other members the node knew. */
  readonly otherCount: number
}

/** Describes the cluster of the node that last used this data dir. Does not lock the folder. */
export async function pastOf(path: string): Promise<NodePast> {
  const facts = parseFacts((await readFrameFile(join(path, RAFT, 'facts')).catch(() => null)) as StoredFacts)
  return {
    hasCluster: facts.clusterId !== '',
    hasUsers: facts.users.length > 0,
    otherCount: facts.addresses.length,
  }
}

export class DataDir {
  readonly path: string
  readonly nodeId: NodeId
  /** Resolves if another process has taken over the folder. This process must then exit without writing to it. */
  readonly lost: Promise<FolderLost>
  readonly #lock: FolderLock
  #isMember: boolean | null

  private constructor(path: string, {nodeId, isMember}: NodeFile, lock: FolderLock, lost: Promise<FolderLost>) {
    this.path = path
    this.nodeId = nodeId
    this.lost = lost
    this.#isMember = isMember
    this.#lock = lock
  }

  /**
   * Creates the folder if necessary, and locks it. `flag` is the option that error hints suggest for choosing another
   * folder. Errors: E_DATA_DIR, E_DATA_DIR_IN_USE.
   */
  static async open(path: string, flag = '--data-dir', log: NodeLog = SILENT_LOG): Promise<DataDir> {
    let lock: FolderLock
    let lose: (error: FolderLost) => void
    const lost = new Promise<FolderLost>((resolve) => (lose = resolve))
    try {
      await makeFolder(path)
      lock = await lockFolder(path, LOCK, {lost: (error) => lose(error), note: (words) => log.warn({path}, words)})
    } catch (error) {
      throw error instanceof FolderInUse ? inUse(path, flag, error) : unusable(path, flag, error)
    }
    try {
      return new DataDir(path, await identify(path, log), lock, lost)
    } catch (error) {
      await lock.release()
      throw error instanceof KvError ? error : unusable(path, flag, error)
    }
  }

  /**
   * Stores whether the node has Raft state. Call it with true before the first Raft write, and with false before the
   * Raft folder is deliberately removed. Errors: the disk's.
   */
  async noteMember(isMember: boolean): Promise<void> {
    if (this.#isMember === isMember) return
    await this.confirm()
    await writeNodeFile(this.path, {nodeId: this.nodeId, isMember})
    this.#isMember = isMember
  }

  /** Releases the folder's lock. */
  release(): Promise<void> {
    return this.#lock.release()
  }

  /** Confirms that this process still holds the lock. Await it before a write to the folder. Errors: FolderLost. */
  confirm(): Promise<void> {
    return this.#lock.confirm()
  }
}

/** An id for a node that keeps nothing on disk. */
export function newNodeId(): NodeId {
  return randomBytes(20).toString('hex') as NodeId
}

interface NodeFile {
  readonly nodeId: NodeId
  /** Null if an older version of kv, which lacks this field, wrote the file. */
  readonly isMember: boolean | null
}

/** Returns the node's stored id, or stores a new one if there is none or the node has lost its Raft state. */
async function identify(path: string, log: NodeLog): Promise<NodeFile> {
  const found = await readNodeFile(path)
  if (found && !(await hasForgotten(path, found))) return found
  const fresh = {nodeId: newNodeId(), isMember: false}
  await writeNodeFile(path, fresh)
  if (found) {
    const words = `the folder ${RAFT} is missing, and with it this node's Raft state: it is a new node from now on`
    const cure = `if it does not find its cluster, name one of its nodes with --join; then: kv node remove ${found.nodeId}`
    log.warn({path, was: found.nodeId, nodeId: fresh.nodeId}, `${words}; ${cure}`)
  }
  return fresh
}

async function hasForgotten(path: string, {isMember}: NodeFile): Promise<boolean> {
  const isThere = await access(join(path, RAFT, 'log')).then(
    () => true,
    () => false,
  )
  if (isThere || isMember === false) return false
  const names = await readdir(path)
  // An incomplete Raft folder counts as damage, which the Raft store reports when it reads the folder.
  if (names.includes(RAFT) && (await readdir(join(path, RAFT))).length > 0) return false
  return isMember === true || names.some((name) => name.startsWith(`${RAFT}.`) && name !== `${RAFT}.wiped`)
}

function writeNodeFile(path: string, file: NodeFile): Promise<void> {
  return replaceFile(join(path, NODE_FILE), Buffer.from(`${JSON.stringify(file)}\n`))
}

/** Returns null if the file does not exist. */
async function readNodeFile(path: string): Promise<NodeFile | null> {
  const file = join(path, NODE_FILE)
  let text: string
  try {
    text = await readFile(file, 'utf8')
  } catch (error) {
    if (errnoCode(error) === 'ENOENT') return null
    throw error
  }
  const id = /"nodeId":\s*"([0-9a-f]{40})"/.exec(text)?.[1]
  const isMember = /"isMember":\s*(true|false)/.exec(text)?.[1]
  if (id) return {nodeId: id as NodeId, isMember: isMember === undefined ? null : isMember === 'true'}
  throw new KvError('E_DATA_DIR', `${file} does not hold a node id`, `restore it, or start as a new node: rm ${file}`)
}

function inUse(path: string, flag: string, {pid, owner}: FolderInUse): KvError {
  const words =
    pid === null ? 'is taken by one starting node after the other' : `is in use by a running node (${owner})`
  return new KvError(
    'E_DATA_DIR_IN_USE',
    `the data dir ${path} ${words}`,
    `stop that node, or start this one with another ${flag}; to copy its data, use kv backup FILE`,
  )
}

const CURES: Readonly<Record<string, string>> = {
  EROFS: 'its disk is mounted for reading only: mount it for writing (mount -o remount,rw)',
  ENOSPC: 'make room on its disk',
}

export function unusable(path: string, flag: string, error: unknown): KvError {
  const cure = CURES[errnoCode(error)] ?? 'the user that runs kv needs to read and write it'
  return new KvError(
    'E_DATA_DIR',
    `the data dir ${path} cannot be used: ${describeErrno(error)}`,
    `${cure}; or name another with ${flag}`,
  )
}
