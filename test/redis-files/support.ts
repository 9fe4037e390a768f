/** Real servers and kv nodes for tests of Redis' files. All are gone when the test ends. */
import {basename, dirname, join} from 'node:path'
import {onTestFinished} from 'vitest'
import {withCluster} from '../../src/cli/connection/connect.ts'
import {exportCluster, type ExportResult, type SourceOptions} from '../../src/tools/transfer/export.ts'
import {importFiles, type ImportOptions, type ImportResult} from '../../src/tools/transfer/import.ts'
import {liveNode} from '../node/live-node.ts'
import {withConnection} from '../support/raw-connection.ts'
import {startRedis} from '../support/redis.ts'
import {tempDir} from '../support/temp.ts'
import {waitFor} from '../support/wait.ts'
import {startCluster} from '../support/cluster.ts'
import type {NodeOptions, RunningNode} from '../../src/node/options.ts'

export interface Peer {
  readonly name: string
  readonly program: string
  /** Its form of hashes whose fields expire; `drop` if it has none. */
  readonly fieldExpiry: 'redis' | 'valkey' | 'drop'
}

const {REDIS_SERVER, VALKEY_SERVER} = process.env

/** Redis 7.0, and the newer servers that the environment names. */
export const PEERS: readonly Peer[] = [
  {name: 'redis-server', program: 'redis-server', fieldExpiry: 'drop'},
  ...(REDIS_SERVER ? [{name: 'REDIS_SERVER', program: REDIS_SERVER, fieldExpiry: 'redis'} as const] : []),
  ...(VALKEY_SERVER ? [{name: 'VALKEY_SERVER', program: VALKEY_SERVER, fieldExpiry: 'valkey'} as const] : []),
]

export function newPath(name: string): string {
  const dir = tempDir('rdb')
  onTestFinished(() => dir.remove())
  return join(dir.path, name)
}

/** A server without cluster mode, which reads and saves the RDB at `path`. It checks all that it loads. */
export async function startPeer({program}: Peer, path: string, config: Record<string, string> = {}): Promise<number> {
  const own = {'cluster-enabled': 'no', dir: dirname(path), dbfilename: basename(path), 'sanitize-dump-payload': 'yes'}
  const server = await startRedis({program, config: {...own, ...config}})
  onTestFinished(() => server.stop())
  await waitFor('it has loaded', async () => (await withConnection(server.port, (one) => one.call('PING')))[0] === '+')
  return server.port
}

export interface TestNode extends RunningNode {
  /** The standalone port. */
  readonly plain: number
}

export async function nodeWithDatabases(options: Partial<NodeOptions> = {}): Promise<TestNode> {
  const node = await liveNode({standalonePort: 0, ...options})
  return {...node, plain: node.standalone!.port}
}

/** Each has a data dir. */
export function threeNodes(options: Partial<NodeOptions> = {}): Promise<TestNode[]> {
  return startCluster(3, (joining) => nodeWithDatabases({...options, ...joining, dataDir: newPath('n')}))
}

const flagsOf = ({address: {host, port}}: RunningNode): {node: string} => ({node: `${host}:${port}`})
const quiet = {signal: new AbortController().signal, onProgress: (): void => undefined}

export function importInto(
  node: RunningNode,
  path: string,
  options: Partial<ImportOptions> = {},
): Promise<ImportResult> {
  const defaults = {isOfCluster: false, replaces: false, skipsUnsupported: false, isDryRun: false}
  return withCluster(flagsOf(node), (link) => importFiles({link, paths: [path], ...defaults, ...quiet, ...options}))
}

export function exportFrom(
  node: RunningNode,
  path: string,
  options: Partial<SourceOptions> = {},
): Promise<ExportResult> {
  return withCluster(flagsOf(node), (link) => exportCluster({link, ...quiet}, {path, isOfCluster: false, ...options}))
}
