/** Keeps clients away from the buckets that a restore is writing, so that none sees half of the data or mixes its own keys in. */
import {SPREAD_TAG} from '../../base/spread.ts'
import {queuedDatabases} from './database/route.ts'
import {RUNS_SCRIPT, USES_DATABASE, type Command} from './command/command.ts'
import {NO_DATABASE} from './database/indexes.ts'
import type {Restore} from '../../protocol/restore.ts'
import type {Session} from './session.ts'
import type {Databases} from './database/databases.ts'

/** They show no key, and tools need them during a restore. */
const HARMLESS = new Set(['kvfill', 'dbsize', 'dbsizes', 'dbcount', 'wait', 'waitaof'])
const CHANGE_ALL_DATABASES = new Set(['flushall', 'swapdb'])

/** `bucket`: of the request's keys on the cluster port; negative if it has none. */
export function isFenced(
  {into}: Restore,
  {fullName, bits, spec}: Command,
  {session, databases, bucket}: {session: Session; databases: Databases; bucket: number},
): boolean {
  if (HARMLESS.has(fullName) || spec.group === 'pubsub') return false
  if (CHANGE_ALL_DATABASES.has(fullName)) return true
  if (into === null) return (bits & (USES_DATABASE | RUNS_SCRIPT)) !== 0
  const {isSpread, bucket: fenced} = databases.withTag(into.tag)
  if (session.database === NO_DATABASE) return (isSpread ? bucket >= 0 : bucket === fenced) || fullName === 'flushdb'
  const index = session.queuedDatabase === NO_DATABASE ? session.database : session.queuedDatabase
  return (bits & USES_DATABASE) !== 0 && databases.of(index).bucket === fenced
}

/** True if a restore writes the spread database, and so all buckets, but the session's transaction is for other databases. */
export function isBesideRestore(restore: Restore | null, session: Session, databases: Databases): boolean {
  if (restore?.into?.tag !== SPREAD_TAG || session.database === NO_DATABASE) return false
  return ![...queuedDatabases(session, databases.count)].some((index) => databases.of(index).isSpread)
}
