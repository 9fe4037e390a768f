/** Where the commands that work with keys go: to a cluster, or with `--db` or an URL to one database. */
import {chosenDatabase, isUrl, parseServerUrl, serversOf, type Servers} from '../../client/connection/server-url.ts'
import {ClientError} from '../../client/errors.ts'
import {KvError} from '../../errors.ts'
import {findStandalonePorts} from '../../client/routing/standalone-ports.ts'
import {readAccess, type ConnectFlags} from './connect.ts'
import {nodeAddresses, requireAddress} from '../../tools/text/addresses.ts'
import {cleanTyped, typedList} from '../../tools/text/pasted-text.ts'
import type {Address} from '../../base/address.ts'
import type {Access} from '../../client/connection/access.ts'

export interface DataTarget {
  readonly seeds: readonly Address[]
  readonly access: Access
  /** If undefined, the seeds are used without SELECT. */
  readonly db: number | undefined
  /** The addresses as the user typed them, which may be cluster ports. */
  readonly named: readonly Address[]
  /** An URL ends in `/0`, which chooses no database. */
  readonly namesZero?: boolean
}

type FlushTarget = Pick<DataTarget, 'seeds' | 'access' | 'namesZero'>

/** Errors: E_USAGE. */
export function typedServers(text: string): Servers {
  const parts = typedList(text).map((part) => cleanTyped(part).replace(/\/+$/, ''))
  if (!parts.some(isUrl)) return {addresses: nodeAddresses(text), password: undefined}
  return serversOf(
    parts.map((part) => (isUrl(part) ? parseServerUrl(part) : {address: requireAddress(part), password: undefined})),
  )
}

/** Connects only if a database is named. Errors: E_USAGE, and those of `findStandalonePorts`. */
export async function dataTarget(flags: ConnectFlags & {readonly db?: number | undefined}): Promise<DataTarget> {
  const servers = typedServers(flags.node)
  const named = servers.addresses
  const given = readAccess(flags)
  const access = {...given, password: servers.password ?? given.password}
  const db = chosenDatabase(flags.db, servers)
  return {
    seeds: db === undefined ? named : await findStandalonePorts(named, db, access),
    access,
    db,
    named,
    namesZero: db === undefined && servers.db === 0,
  }
}

/**
 * On a cluster port FLUSHDB also deletes that port's keys, which a user who named database 0 does not intend. Errors:
 * E_REFUSED.
 */
export async function refuseWideFlush(target: FlushTarget, command: string): Promise<void> {
  if (!target.namesZero || !(await isWideFlush(target, command))) return
  const text = 'The address is a cluster port, where FLUSHDB would delete its keys too. Nothing was deleted.'
  throw new KvError('E_REFUSED', text, 'To empty database 0, add --db 0. To empty everything, send FLUSHALL.')
}

/** True for a FLUSHDB on a cluster port of a cluster that has databases. Errors: those of `findStandalonePorts`. */
export async function isWideFlush({seeds, access}: FlushTarget, command: string): Promise<boolean> {
  if (command.toUpperCase() !== 'FLUSHDB') return false
  const ports = await findStandalonePorts(seeds, 0, access).catch((error: unknown) => {
    // A cluster without standalone ports has no other databases.
    if (error instanceof ClientError && error.code === 'E_USAGE') return seeds
    throw error
  })
  return !seeds.includes(ports[0]!)
}
