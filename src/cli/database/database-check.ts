/** `kv database check`: watches a database with MONITOR, and reports what tools/database/traffic.ts finds. */
import type {ChalkInstance} from 'chalk'
import {Connection} from '../../client/connection/connection.ts'
import {ReplyError} from '../../client/errors.ts'
import {isError, replyText, type Reply} from '../../client/protocol/reply.ts'
import {standalonePorts} from '../../client/routing/standalone-ports.ts'
import {KvError} from '../../errors.ts'
import {keyInWords} from '../../redis-files/findings.ts'
import {databaseCounts} from '../../tools/cluster/target-room.ts'
import {Traffic, type Effect} from '../../tools/database/traffic.ts'
import {counted, formatCount} from '../../tools/text/units.ts'
import {streamReplies} from '../connection/stream.ts'
import {renderTable, type Column} from '../output/table.ts'
import {noDatabases} from './database-list.ts'
import type {Address} from '../../base/address.ts'
import type {ClusterLink} from '../../tools/cluster/cluster-link.ts'

export interface WatchOptions {
  readonly link: ClusterLink
  readonly database: number
  readonly ms: number
  /** Ends the watch early, without an error. */
  readonly signal: AbortSignal
  readonly onProgress: (requests: number) => void
}

const EFFECTS: Readonly<Record<Effect, string>> = {
  refused: 'refused',
  reordered: 'reordered',
  slower: 'slower',
}
const COLUMNS: readonly Column[] = [
  {title: 'WOULD BE'},
  {title: 'COUNT', align: 'right'},
  {title: 'REQUEST'},
  {title: 'FOR EXAMPLE', rank: 1},
]

/** Errors: E_NOT_FOUND, E_REPLY, those of the connection. */
export async function watchTraffic({link, database, ms, signal, onProgress}: WatchOptions): Promise<Traffic> {
  const state = await link.state()
  const [address] = standalonePorts(state, link.address, database)
  if (address === undefined) throw noDatabases()
  const databases = Math.max(...(await databaseCounts(state, link)))
  if (database >= databases)
    throw new KvError('E_NOT_FOUND', `There is no database ${database}.`, `The last one is ${databases - 1}.`)
  const traffic = new Traffic(database, databases)
  const refused = new AbortController()
  const onReply = (reply: Reply): void => {
    if (isError(reply))
      return refused.abort(new ReplyError(reply.text, 'Name a user who may run MONITOR: --user NAME.'))
    traffic.take(replyText(reply) ?? '')
    onProgress(traffic.requests)
  }
  const end = AbortSignal.any([signal, refused.signal, AbortSignal.timeout(ms)])
  await streamReplies({address, access: link.access, db: database, words: ['MONITOR'], signal: end, onReply})
  refused.signal.throwIfAborted()
  await findReservedNames(address, {link, database}, traffic)
  return traffic
}

async function findReservedNames(
  address: Address,
  {link, database}: Pick<WatchOptions, 'link' | 'database'>,
  traffic: Traffic,
): Promise<void> {
  const connection = await Connection.connect(address, {...link.access, db: database})
  try {
    let cursor = '0'
    do {
      const [next, keys] = (await connection.call(['SCAN', cursor, 'MATCH', '{[0-9]*', 'COUNT', 4096])) as [
        Reply,
        Buffer[],
      ]
      for (const key of keys) traffic.takeStored(key.toString('latin1'))
      cursor = replyText(next)!
    } while (cursor !== '0')
  } finally {
    connection.close()
  }
}

export function checkText(
  database: number,
  {requests, findings}: Traffic,
  style: ChalkInstance,
  width: number,
): string {
  const seen = `Saw ${counted(requests, 'request')} of database ${database}.`
  if (findings.length === 0)
    return requests === 0
      ? `${seen} Run this while the application is in use.`
      : `${seen} None would differ in a spread database.`
  const rows = findings.map(({effect, count, what, keys}) => [
    EFFECTS[effect],
    formatCount(count),
    what,
    keys.map(shown).join(' '),
  ])
  const has = (wanted: Effect): boolean => findings.some(({effect}) => effect === wanted)
  const advice = [
    ...(has('refused') ? ['Change the refused requests, or keep this database ordinary.'] : []),
    ...(has('reordered')
      ? [
          'In a pipeline, plain requests for different buckets run in parallel. If another client relies on their order, give the keys one hash tag.',
          'While a client subscribes to keyspace notifications of writes, all writes keep their order and are slower instead.',
        ]
      : []),
    ...(has('slower')
      ? [
          'The slower requests work unchanged. To make a frequent one faster, give its keys one hash tag, as in {user:1}:a.',
        ]
      : []),
  ]
  return [
    `${seen}\n`,
    renderTable(COLUMNS, rows, style.bold, width),
    ...(advice.length > 0 ? ['', ...advice] : []),
  ].join('\n')
}

export function checkJson(database: number, {requests, findings}: Traffic): object {
  return {database, requests, findings: findings.map((finding) => ({...finding, keys: finding.keys.map(shown)}))}
}

function shown(key: string): string {
  return keyInWords(Buffer.from(key, 'latin1'), 0)
}
