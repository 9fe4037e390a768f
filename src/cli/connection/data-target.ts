/** Where the commands that work with keys go: to a cluster, or with `--db` or a URL to one database. */
import {chosenDatabase, isUrl, parseServerUrl, serversOf, type Servers} from '../../client/connection/server-url.ts'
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
  /** Undefined if the user has chosen no database. */
  readonly db?: number | undefined
  /** --cluster-keys: keys have the stored names of the cluster port. */
  readonly isClusterKeys?: boolean
  /** The user has named one node, so INFO and related commands describe that node and not the whole cluster. */
  readonly isNodeNamed?: boolean
  /** A URL ends in `/0`. That chooses no database, but it limits FLUSHDB to database 0. */
  readonly namesZero?: boolean
}

interface TargetFlags extends ConnectFlags {
  readonly db?: number | undefined
  readonly 'cluster-keys'?: boolean | undefined
}

/** Errors: E_USAGE. */
export function typedServers(text: string): Servers {
  const parts = typedList(text).map((part) => cleanTyped(part).replace(/\/+$/, ''))
  if (!parts.some(isUrl)) return {addresses: nodeAddresses(text), password: undefined}
  return serversOf(
    parts.map((part) => (isUrl(part) ? parseServerUrl(part) : {address: requireAddress(part), password: undefined})),
  )
}

/** The addresses as the user typed them. `isDefault`: --node has its default value. Errors: E_USAGE. */
export function typedTarget(flags: TargetFlags, isDefault = false): DataTarget {
  const servers = typedServers(flags.node)
  const given = readAccess(flags)
  const db = chosenDatabase(flags.db, servers)
  const isClusterKeys = flags['cluster-keys'] ?? false
  if (isClusterKeys && db !== undefined)
    throw new KvError('E_USAGE', `--cluster-keys and database ${db} are different keys.`, 'Name only one of them.')
  return {
    seeds: servers.addresses,
    access: {...given, password: servers.password ?? given.password},
    db,
    isClusterKeys,
    isNodeNamed: !isDefault && servers.addresses.length === 1,
    namesZero: db === undefined && servers.db === 0,
  }
}

/**
 * For tools that use only one kind of port: if a database is named, the seeds are standalone ports. Errors: E_USAGE,
 * and those of `findStandalonePorts`.
 */
export async function dataTarget(flags: TargetFlags): Promise<DataTarget> {
  const target = typedTarget({...flags, 'cluster-keys': false})
  const {seeds, db, access} = target
  return db === undefined ? target : {...target, seeds: await findStandalonePorts(seeds, db, access)}
}
