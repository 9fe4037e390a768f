/**
 * Finds the addresses at which a database can be selected. A standalone server is its own answer, and a kv cluster port
 * names its cluster's standalone ports.
 */
import {BUCKET_COUNT} from '../../constants.ts'
import {SPREAD_TAG, tagOfDatabase, type DatabaseLayout} from '../../base/spread.ts'
import {formatAddress, type Address} from '../../base/address.ts'
import {tagBucket} from '../../base/database-tag.ts'
import {Connection, type ConnectionOptions} from '../connection/connection.ts'
import {ClientError, ReplyError} from '../errors.ts'
import {isError, replyText, type Reply} from '../protocol/reply.ts'
import {saysStandalone} from './slot-map.ts'

/** The fields of CLUSTER STATE that are needed here. */
interface State extends DatabaseLayout {
  readonly self: string
  readonly members: readonly {
    readonly id: string
    readonly slot: number
    readonly host: string
    readonly isDown: boolean
    readonly standalonePort?: number
  }[]
  readonly ranges: readonly (readonly [first: number, last: number, master: number, ...unknown[]])[]
}

/**
 * Asks the first seed that answers. Errors: E_USAGE if its cluster has no standalone port; else those of the first
 * seed.
 */
export async function findStandalonePorts(
  seeds: readonly Address[],
  db: number,
  options: Omit<ConnectionOptions, 'db'>,
): Promise<readonly Address[]> {
  let firstError: unknown
  for (const seed of seeds) {
    let connection: Connection | undefined
    try {
      connection = await Connection.connect(seed, {...options, db: undefined})
      // Ask MYID, not STATE: Redis rejects an unknown subcommand before it reports that cluster support is disabled.
      if (saysStandalone(await connection.send(['CLUSTER', 'MYID'])))
        return [seed, ...seeds.filter((other) => other !== seed)]
      return portsIn(await connection.send(['CLUSTER', 'STATE']), seed, db)
    } catch (error) {
      if (error instanceof ClientError && error.code === 'E_USAGE') throw error
      firstError ??= error
    } finally {
      connection?.close()
    }
  }
  throw firstError
}

function portsIn(reply: Reply, asked: Address, db: number): Address[] {
  if (isError(reply) && reply.text.startsWith('NOPERM'))
    throw new ReplyError(reply.text, 'This user may not look for standalone ports: name one of them.')
  if (isError(reply) && !/unknown/i.test(reply.text)) throw new ReplyError(reply.text)
  const ports = isError(reply) ? [] : standalonePorts(parse(reply, asked), asked, db)
  if (ports.length > 0) return ports
  throw new ClientError(
    'E_USAGE',
    'none',
    `Database ${db} needs a standalone port, and the cluster of ${formatAddress(asked)} has none.`,
    'Start its nodes with `kv node start --standalone-port 6379`, or name no database.',
  )
}

function parse(reply: Reply, asked: Address): State {
  try {
    const state = JSON.parse(replyText(reply) ?? '') as State
    if (Array.isArray(state.members) && Array.isArray(state.ranges)) return state
  } catch {
    // Invalid JSON gets the same error as an unknown shape, below.
  }
  throw new ClientError('E_PROTOCOL', 'none', `${formatAddress(asked)} describes its cluster in an unknown way.`)
}

/**
 * Lists the standalone ports. That of the database's master comes first, which saves a hop, and those of nodes that are
 * down come last. `asked` is the node that sent the state.
 */
export function standalonePorts(state: State, asked: Address, db: number): Address[] {
  // The clients of the spread database share the work of forwarding among the nodes.
  const bucket = databaseBucket(state, db) ?? Math.floor(Math.random() * BUCKET_COUNT)
  const master = state.ranges.find(([first, last]) => bucket >= first && bucket <= last)?.[2]
  const rank = ({slot, isDown}: State['members'][number]): number => (isDown ? 2 : slot === master ? 0 : 1)
  return state.members
    .toSorted((a, b) => rank(a) - rank(b))
    .flatMap(({id, host, standalonePort: port}) => (port ? [{host: id === state.self ? asked.host : host, port}] : []))
}

/** After SWAPDB a database has the tag, and so the bucket, of another one. Null: it is spread. */
export function databaseBucket(layout: DatabaseLayout, db: number): number | null {
  const tag = tagOfDatabase(layout, db)
  return tag === SPREAD_TAG ? null : tagBucket(tag)
}
