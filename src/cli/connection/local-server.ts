/**
 * `kv start` notes in its data dir where it can be reached, so that the other commands need no flags. The note stays
 * when it stops, so that they do not fall back on another server. Nothing is lost with a note that cannot be read.
 */
import {globSync, readFileSync, statSync} from 'node:fs'
import {dirname, join, resolve} from 'node:path'
import {isAlive, replaceFile} from '../../disk/durable-file.ts'
import {KvError} from '../../errors.ts'
import {isPortFree} from '../../sockets/free-port.ts'
import {nodeAddresses} from '../../tools/text/addresses.ts'

export const DEFAULT_DATA_DIR = 'kv-data'
const FILE = 'kv-start.json'

export interface ServerNote {
  /** The nodes' cluster ports, as `--node` takes them. */
  readonly node: string
  readonly passwordFile?: string
  /** Missing after a graceful stop. */
  readonly pid?: number | undefined
  /** For applications. */
  readonly url?: string
  /** The folder of its data log, if it has one. */
  readonly logDir?: string
  /** The dumps of Redis that lay beside it at its graceful stop (cli/config/found-dump.ts). */
  readonly dumps?: readonly string[]
}

interface StoredNote extends ServerNote {
  /** The working directory of `kv start`. */
  readonly startedIn: string
  /** Tells the data dir from a copy of it. */
  readonly folderId: string
}

export interface LocalServer extends StoredNote {
  readonly dataDir: string
  /** `copied`: the folder is a copy of a data dir whose `kv start` is running. */
  readonly state: 'running' | 'stopped' | 'copied'
}

/** Errors: the disk's. */
export async function noteServer(dataDir: string, note: ServerNote): Promise<void> {
  const stored: StoredNote = {...note, startedIn: resolve(), folderId: idOf(dataDir)}
  await replaceFile(join(dataDir, FILE), Buffer.from(`${JSON.stringify(stored)}\n`))
}

function idOf(folder: string): string {
  const {dev, ino} = statSync(folder, {bigint: true})
  return `${dev}:${ino}`
}

/** A note of another user is ignored, because it could lead this user's commands and password to any address. */
export function serverIn(dataDir: string): LocalServer | null {
  try {
    const path = join(dataDir, FILE)
    const note = JSON.parse(readFileSync(path, 'utf8')) as StoredNote
    if (statSync(path).uid !== process.getuid?.() || typeof note.node !== 'string') return null
    const runs = note.pid !== undefined && isAlive(note.pid)
    return {...note, dataDir, state: !runs ? 'stopped' : note.folderId === idOf(dataDir) ? 'running' : 'copied'}
  } catch {
    return null
  }
}

/**
 * Looks in KV_DATA_DIR, then in the working directory and in the data dirs in it, and then in the default data dir of
 * each folder above it.
 */
export function serverHere(): LocalServer | null {
  const named = serverIn(process.env['KV_DATA_DIR'] || '.')
  if (named) return named
  const usual = serverIn(DEFAULT_DATA_DIR)
  if (usual?.state === 'running') return usual
  const others = globSync(`*/${FILE}`)
    .flatMap((path) => serverIn(dirname(path)) ?? [])
    .filter(({startedIn}) => startedIn === resolve())
  let found = others.find(({state}) => state === 'running') ?? usual ?? others[0] ?? null
  for (let at = resolve(); found === null && dirname(at) !== at; at = dirname(at))
    found = serverIn(join(dirname(at), DEFAULT_DATA_DIR))
  return found
}

/** While the server is stopped, another one may have its ports. Errors: E_REFUSED. */
export async function refuseOtherServer({state, node, dataDir}: LocalServer): Promise<void> {
  if (state === 'running') return
  const areFree = await Promise.all(nodeAddresses(node).map(({host, port}) => isPortFree(port, host)))
  if (areFree.every(Boolean)) return
  throw new KvError(
    'E_REFUSED',
    `The server of ${dataDir} is not running, and another one is at its address ${node}.`,
    `Start it with kv start. If you mean the other one, add --node ${node}.`,
  )
}
