/** A cluster's databases for operators: where each is, how many keys it has, and `db0` as a name for its bucket. */
import type {ChalkInstance} from 'chalk'
import type {Address} from '../../base/address.ts'
import {spreadDatabase, type DatabaseLayout} from '../../base/spread.ts'
import {Connection} from '../../client/connection/connection.ts'
import {isList, replyText, type Reply} from '../../client/protocol/reply.ts'
import {databaseBucket, standalonePorts} from '../../client/routing/standalone-ports.ts'
import {DATABASES_DEFAULT, DATABASES_MAX, POLLER_NAME} from '../../constants.ts'
import {KvError} from '../../errors.ts'
import {addressOf, memberById, requireBuckets, type ClusterState} from '../../tools/cluster/cluster-state.ts'
import {renderTable, type Column} from '../output/table.ts'
import {typedList} from '../../tools/text/pasted-text.ts'
import {counted, formatCount} from '../../tools/text/units.ts'
import type {ClusterLink} from '../../tools/cluster/cluster-link.ts'
import type {Access} from '../../client/connection/access.ts'

const ASK_TIMEOUT_MS = 2_000
const NAME = /^db(\d+)$/i

/** `spreading`: `kv database spread` has begun and not finished. */
export type DatabaseKind = 'ordinary' | 'spreading' | 'spread'

export interface DatabaseRow {
  readonly db: number
  readonly kind: DatabaseKind
  /** Null if the database is spread, and so has no single bucket or master. */
  readonly bucket: number | null
  /** Node ids. `master` is also null if the bucket is lost. */
  readonly master: string | null
  readonly replicas: readonly string[]
  /** Null if the master did not report the count. */
  readonly keys: number | null
}

/** The numbers of `db0,db3`. Errors: E_USAGE. */
export function requireDatabases(text: string): number[] {
  return typedList(text).map((name) => {
    const db = Number(NAME.exec(name)?.[1])
    if (db < DATABASES_MAX) return db
    throw new KvError('E_USAGE', `"${name}" is not a database.`, 'Write for example db0, or db0,db3.')
  })
}

/** As `requireBuckets`, with names of databases among them. Errors: E_USAGE. */
export function requireNamedBuckets(text: string, state: DatabaseLayout): number[] {
  return requireBuckets(
    text.replace(/[^,\s]+/g, (part) =>
      /^db/i.test(part)
        ? requireDatabases(part)
            .map((db) => databaseBucket(state, db) ?? noBucket(db))
            .join()
        : part,
    ),
  )
}

function noBucket(db: number): never {
  throw new KvError('E_USAGE', `Database ${db} is spread over all buckets.`, 'Name buckets, such as 0-99.')
}

/** Undefined if no node has a standalone port. Errors: E_NOT_FOUND if one of `wanted` does not exist. */
export async function listDatabases(
  state: ClusterState,
  {address, access}: ClusterLink,
  wanted?: readonly number[],
): Promise<DatabaseRow[] | undefined> {
  const portOf = (db: number): Address | undefined => standalonePorts(state, address, db)[0]
  const own = memberById(state, state.self)?.standalonePort
  const any = own ? {host: address.host, port: own} : portOf(0)
  if (!any && !wanted) return undefined
  if (!any)
    throw new KvError(
      'E_NOT_FOUND',
      'The cluster has no databases: no node has a standalone port.',
      'Start its nodes with `kv node start --standalone-port 6379`.',
    )
  const [setting] = await ask(any, access, [['CONFIG', 'GET', 'databases']])
  const count = (setting && isList(setting) && Number(replyText(setting[1]))) || DATABASES_DEFAULT
  const missing = wanted?.find((db) => db >= count)
  if (missing !== undefined)
    throw new KvError('E_NOT_FOUND', `There is no database ${missing}.`, `The last one is db${count - 1}.`)
  const rows = (wanted ?? Array.from({length: count}, (_, db) => db)).map((db) => placeOf(state, db))
  const keys = new Map<number, number>()
  // Use one connection per master, so that a master that hangs delays no other.
  const asking = [...Map.groupBy(rows, ({master, bucket}) => bucket === null || master)].map(async ([master, some]) => {
    if (master !== true && memberById(state, master)?.isDown !== false) return
    const requests = some.flatMap(({db}) => [['SELECT', String(db)], ['DBSIZE']])
    const replies = await ask(portOf(some[0]!.db)!, access, requests)
    for (const [i, {db}] of some.entries()) {
      const size = replies[2 * i + 1]
      if (replyText(replies[2 * i]) === 'OK' && typeof size === 'number') keys.set(db, size)
    }
  })
  await Promise.all(asking)
  return rows.map((row) => ({...row, keys: keys.get(row.db) ?? null}))
}

export function placeOf(state: ClusterState, db: number): Omit<DatabaseRow, 'keys'> {
  const bucket = databaseBucket(state, db)
  const kind = spreadDatabase(state) !== db ? 'ordinary' : state.spread!.phase === 'done' ? 'spread' : 'spreading'
  if (bucket === null) return {db, kind, bucket, master: null, replicas: []}
  const [, , master = -1, replicas = []] = state.ranges.find(([first, last]) => bucket >= first && bucket <= last) ?? []
  const idOf = (slot: number): string | undefined => state.members.find((member) => member.slot === slot)?.id
  return {db, kind, bucket, master: idOf(master) ?? null, replicas: replicas.flatMap((slot) => idOf(slot) ?? [])}
}

/** Returns no replies if the node does not answer, because that is when the rest of the status matters most. */
async function ask(address: Address, access: Access, requests: readonly string[][]): Promise<Reply[]> {
  try {
    const limits = {connectTimeoutMs: ASK_TIMEOUT_MS, replyTimeoutMs: ASK_TIMEOUT_MS}
    const connection = await Connection.connect(address, {...limits, ...access, resp: 2, clientName: POLLER_NAME})
    return await Promise.all(requests.map((request) => connection.send(request))).finally(() => connection.close())
  } catch (error) {
    if (error instanceof KvError) return []
    throw error
  }
}

const COLUMNS: readonly Column[] = [
  {title: 'DATABASE'},
  {title: 'BUCKET', align: 'right', rank: 3},
  {title: 'MASTER'},
  {title: 'COPIES', align: 'right', rank: 2},
  {title: 'REPLICAS', rank: 4},
  {title: 'KEYS', align: 'right', rank: 1},
]

/** Unless `isAll`, empty ordinary databases other than db0 are counted and not listed. */
export function databasesTable(
  state: ClusterState,
  databases: readonly DatabaseRow[],
  style: ChalkInstance,
  width: number,
  isAll = false,
): string {
  const name = (id: string | null): string => {
    const member = memberById(state, id)
    return member ? addressOf(member) : style.red('lost')
  }
  const rows = databases
    .filter(({db, kind, keys}) => isAll || db === 0 || kind !== 'ordinary' || keys !== 0)
    .map(({db, bucket, master, replicas, keys}) => [
      `db${db}`,
      ...(bucket === null
        ? ['all', 'spread', String(state.wantedCopies), '-']
        : [
            String(bucket),
            name(master),
            String(master === null ? 0 : 1 + replicas.length),
            replicas.map(name).join(' ') || '-',
          ]),
      keys === null ? '?' : formatCount(keys),
    ])
  const empty = databases.length - rows.length
  const table = renderTable(COLUMNS, rows, style.bold, width)
  return empty === 0 ? table : `${table}\n${style.dim(`and ${counted(empty, 'empty database')}`)}`
}
