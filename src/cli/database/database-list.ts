/** `kv database list`. */
import type {ChalkInstance} from 'chalk'
import {BUCKET_COUNT} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {addressOf, memberById, type ClusterState} from '../../tools/cluster/cluster-state.ts'
import {counted, formatBytes, formatCount} from '../../tools/text/units.ts'
import {readClusterKeys} from '../keys/cluster-keys.ts'
import {KeyMerger} from '../keys/key-totals.ts'
import {renderTable, type Column} from '../output/table.ts'
import {limitText, type DatabaseUse} from './database-use.ts'
import type {ClusterLink} from '../../tools/cluster/cluster-link.ts'
import type {DatabaseKind, DatabaseRow} from '../cluster/databases.ts'
import type {Progress} from '../output/progress.ts'

/** The fields of `--json`. */
export interface DatabaseFacts {
  readonly db: number
  readonly kind: DatabaseKind
  /** Null: not known. */
  readonly keys: number | null
  readonly bytes: number | null
  /** 0: none. */
  readonly maxBytes: number
  /** Null if no node has used the database. */
  readonly policy: string | null
  readonly requests: number
  readonly evictions: number
  /** Addresses of the nodes that hold the database. For an ordinary database the master is first. */
  readonly nodes: readonly string[]
}

const COLUMNS: readonly Column[] = [
  {title: 'DATABASE'},
  {title: 'KIND'},
  {title: 'KEYS', align: 'right'},
  {title: 'MEMORY', align: 'right'},
  {title: 'LIMIT', align: 'right', rank: 2},
  {title: 'POLICY', rank: 3},
  {title: 'REQUESTS', align: 'right', rank: 5},
  {title: 'EVICTED', align: 'right', rank: 4},
  {title: 'NODES', rank: 1},
]

export function noDatabases(): KvError {
  const hint = 'Start its nodes with `kv node start --standalone-port 6379`.'
  return new KvError('E_NOT_FOUND', 'The cluster has no databases: no node has a standalone port.', hint)
}

/** Bytes by database. Errors: as `readClusterKeys`. */
export async function memoryOfDatabases(
  link: ClusterLink,
  progress: Progress,
  signal: AbortSignal,
): Promise<Map<number, number>> {
  const query = {prefix: '', db: null, separators: '', depth: 1, top: 1}
  const merger = new KeyMerger(query.top)
  const onProgress = (left: number): void =>
    progress.update(() => `Measuring: ${formatCount(BUCKET_COUNT - left)} of ${counted(BUCKET_COUNT, 'bucket')}`)
  await readClusterKeys({link, query, merger, sampleMs: 0, signal, onProgress})
  return new Map(merger.totals.databases.flatMap(({db, bytes}) => (db === null ? [] : [[db, bytes]])))
}

export function describeDatabases(
  state: ClusterState,
  rows: readonly DatabaseRow[],
  uses: ReadonlyMap<number, DatabaseUse>,
  hasMemory: boolean,
): DatabaseFacts[] {
  return rows.map(({db, kind, keys, master, replicas}) => {
    const own = [master, ...replicas].flatMap((id) => memberById(state, id) ?? [])
    const members = kind === 'spread' ? state.members.filter(({copies}) => copies > 0) : own
    const {bytes = 0, maxBytes = 0, policy = null, requests = 0, evictions = 0} = uses.get(db) ?? {}
    const figures = {bytes: hasMemory ? bytes : null, maxBytes, policy, requests, evictions}
    return {db, kind, keys, ...figures, nodes: members.map(addressOf)}
  })
}

/** Empty ordinary databases other than db0 are counted and not listed. */
export function kindsTable(databases: readonly DatabaseFacts[], style: ChalkInstance, width: number): string {
  const rows = databases
    .filter(({db, kind, keys, maxBytes}) => db === 0 || kind !== 'ordinary' || keys !== 0 || maxBytes > 0)
    .map(({db, kind, keys, bytes, maxBytes, policy, requests, evictions, nodes}) => [
      `db${db}`,
      kind,
      keys === null ? '?' : formatCount(keys),
      bytes === null ? '-' : formatBytes(bytes),
      ...[limitText(maxBytes), policy ?? '-', formatCount(requests), formatCount(evictions)],
      kind === 'spread' ? `all ${nodes.length}` : nodes.join(' ') || style.red('lost'),
    ])
  const empty = databases.length - rows.length
  const table = renderTable(COLUMNS, rows, style.bold, width)
  return empty === 0 ? table : `${table}\n${style.dim(`and ${counted(empty, 'empty database')}`)}`
}
