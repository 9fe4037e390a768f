/**
 * Clusters as a release has left them on disk: the data dirs `n1` to `n3`, the data log `log`, and `cluster.json`.
 * `record-cluster.ts` makes them.
 *
 * Raft's files name the ports of the recording. `unpackCluster` replaces those by free ones, so that a test starts each
 * node at the address that the others remember, as an operator does.
 */
import {existsSync, globSync, readFileSync, rmSync, writeFileSync} from 'node:fs'
import {join} from 'node:path'
import {crc32} from 'node:zlib'
import {freePort} from '../support/ports.ts'
import {tempDir} from '../support/temp.ts'
import {unpackBinary} from './binary-bundle.ts'
import {READS, send} from './content.ts'
import {TYPE_READS, requestsOf} from './types.ts'
import type {Arg} from '../support/raw-connection.ts'

const FRAME_HEAD_BYTES = 16
/** The feature levels that brought journals, the other data types with databases, users, and settings. */
export const HAS = {journals: 3, types: 5, users: 6, settings: 7} as const

export interface Place {
  /** The data dir, or the folder of the data log. */
  readonly dir: string
  readonly port: number
  readonly peerPort: number
  readonly standalonePort: number
}

export interface StoredCluster {
  readonly level: number
  readonly nodes: readonly Place[]
  readonly log?: Place
  /** The port of the Redis server that a migration follows. */
  readonly sourcePort?: number
  /** What `contentOf` gave with the release. */
  readonly content: readonly string[]
}

/** Returns the replies of whichever node is each key's master. */
export async function askMasters(ports: readonly number[], requests: readonly (readonly Arg[])[]): Promise<string[]> {
  const replies = await Promise.all(ports.map((port) => send(port, requests)))
  return requests.map((_, i) => replies.map((all) => all[i]!).find((reply) => !reply.startsWith('-MOVED')) ?? 'nobody')
}

/**
 * Reads everything that `record-cluster.ts` writes at this feature level. The first item is the number of keys. Users
 * and settings come last, and only with `hasCatalog`: early data logs lack them.
 */
export async function contentOf(
  nodes: readonly Pick<Place, 'port' | 'standalonePort'>[],
  level: number,
  {hasCatalog = true} = {},
): Promise<string[]> {
  const ports = nodes.map(({port}) => port)
  const sizes = await Promise.all(ports.map(async (port) => Number((await send(port, [['DBSIZE']]))[0]!.slice(1))))
  const reads = [...READS, ...(level >= HAS.types ? TYPE_READS : [])].filter(([name]) => name !== 'DBSIZE')
  const ofCatalog = [
    ...(level >= HAS.users ? requestsOf('ACL USERS') : []),
    ...(level >= HAS.settings ? requestsOf('CONFIG GET maxmemory-policy') : []),
  ]
  return [
    `${sizes.reduce((sum, size) => sum + size)} keys`,
    ...(await askMasters(ports, reads)),
    ...(level >= HAS.types ? await send(nodes[0]!.standalonePort, requestsOf('SELECT 1; GET cart')) : []),
    ...(hasCatalog ? await send(ports[0]!, ofCatalog) : []),
  ]
}

/** Unpacks the cluster in the folder `name` of a fixture. Its places have absolute paths and free ports. */
export async function unpackCluster(fixture: string, name: string): Promise<StoredCluster & {readonly path: string}> {
  const root = tempDir('released').path
  unpackBinary(join(import.meta.dirname, fixture), name, root)
  const path = join(root, name)
  // The locks are from another machine, so each node would watch them for 20 s.
  for (const lock of globSync('**/{lock,log-lock}', {cwd: path})) rmSync(join(path, lock), {recursive: true})
  const stored = JSON.parse(readFileSync(join(path, 'cluster.json'), 'utf8')) as StoredCluster
  const places = [...stored.nodes, ...(stored.log ? [stored.log] : [])]
  const recorded = places.flatMap(({port, peerPort, standalonePort}) => [port, peerPort, standalonePort])
  const ports = new Map<number, number>()
  for (const port of [...recorded, ...(stored.sourcePort ? [stored.sourcePort] : [])]) ports.set(port, await freePort())
  for (const {dir} of places)
    for (const file of ['log', 'snapshot', 'facts'])
      replacePorts(join(path, dir, dir === stored.log?.dir ? 'node' : '', 'raft', file), ports)
  const moved = ({dir, port, peerPort, standalonePort}: Place): Place => ({
    dir: join(path, dir),
    port: ports.get(port)!,
    peerPort: ports.get(peerPort)!,
    standalonePort: ports.get(standalonePort)!,
  })
  return {
    ...{...stored, path, nodes: stored.nodes.map(moved)},
    ...(stored.log && {log: moved(stored.log)}),
    ...(stored.sourcePort && {sourcePort: ports.get(stored.sourcePort)!}),
  }
}

/** All ports have five digits, so only the CRC of each frame changes with them (src/node/raft-store/format.ts). */
function replacePorts(file: string, ports: ReadonlyMap<number, number>): void {
  if (!existsSync(file)) return
  const bytes = readFileSync(file)
  for (let off = 0; off < bytes.length;) {
    const payload = bytes.subarray(off + FRAME_HEAD_BYTES, off + FRAME_HEAD_BYTES + bytes.readUInt32LE(off + 4))
    const text = payload
      .toString('latin1')
      .replace(/(?<=[pP]ort\\*":|127\.0\.0\.1:)\d{5}\b/g, (port) => String(ports.get(Number(port)) ?? port))
    payload.write(text, 'latin1')
    bytes.writeUInt32LE(crc32(payload, crc32(bytes.subarray(off, off + 8))), off + 12)
    off += FRAME_HEAD_BYTES + payload.length
  }
  writeFileSync(file, bytes)
}
