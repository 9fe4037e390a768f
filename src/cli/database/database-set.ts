/** `kv database set`. */
import {LEVEL_10} from '../../base/feature-level.ts'
import {replyEntries, replyText} from '../../client/protocol/reply.ts'
import {KvError} from '../../errors.ts'
import {
  DATABASE_LIMITS,
  formatDatabaseLimits,
  parseDatabaseLimits,
  type DatabaseLimit,
} from '../../settings/database-limits.ts'
import {roomsFor} from '../../tools/cluster/target-room.ts'
import {formatBytes} from '../../tools/text/units.ts'
import {BUCKET_COUNT} from '../../constants.ts'
import {listDatabases} from '../cluster/databases.ts'
import {changeSettings} from '../config/cluster-settings.ts'
import {queuesAtRisk, readDatabaseUse, type DatabaseUse} from './database-use.ts'
import type {ClusterLink} from '../../tools/cluster/cluster-link.ts'

export interface DatabaseSettings {
  readonly db: number
  /** 0: none. */
  readonly maxBytes: number
  /** Null: the cluster's. */
  readonly policy: DatabaseLimit['policy']
  readonly notes: readonly string[]
}

/** Sets the settings in `change`, and keeps the others. Errors: E_NOT_FOUND, E_LEVEL, E_REPLY. */
export async function setDatabase(
  link: ClusterLink,
  db: number,
  change: Partial<DatabaseLimit>,
): Promise<DatabaseSettings> {
  const state = await link.state()
  await listDatabases(state, link, [db])
  if ((state.level ?? 0) < LEVEL_10) {
    const text = `The settings of a database need feature level ${LEVEL_10}.`
    throw new KvError('E_LEVEL', text, 'Upgrade all nodes, then run `kv cluster upgrade`.')
  }
  const [[, stored] = []] = replyEntries(await link.call(['CONFIG', 'GET', DATABASE_LIMITS])) ?? []
  const limits = parseDatabaseLimits(replyText(stored) ?? '')!
  const tag = state.databaseTags?.[db] ?? db
  const limit = {maxBytes: 0, policy: null, ...limits.get(tag), ...change}
  await changeSettings(link, 'SET', [DATABASE_LIMITS, formatDatabaseLimits(limits.set(tag, limit))])
  const uses = await readDatabaseUse(state, link)
  const rooms = await roomsFor(state, link, new Float64Array(BUCKET_COUNT))
  const roomBytes = rooms.reduce((sum, room) => sum + room.limit, 0) / Math.min(state.wantedCopies, rooms.length)
  const promisedBytes = limits.values().reduce((sum, {maxBytes}) => sum + maxBytes, 0)
  const overbooked = `The databases' limits add up to ${formatBytes(promisedBytes)}, and the nodes have room for ${formatBytes(roomBytes)}. A full node evicts from the databases whose policy allows it, and otherwise refuses writes.`
  const notes = [...fullNotes(db, uses.get(db)), ...(promisedBytes > roomBytes ? [overbooked] : [])]
  return {db, ...limit, notes: change.policy === null ? [...notes, ...queuesAtRisk(uses)] : notes}
}

function fullNotes(db: number, use: DatabaseUse | undefined): string[] {
  if (use === undefined || use.maxBytes === 0 || use.bytes <= use.maxBytes) return []
  const what = use.policy === 'noeviction' ? 'refuses writes that add data' : 'evicts keys'
  return [`db${db} takes ${formatBytes(use.bytes)}, so it ${what} until it is below its limit.`]
}
