/**
 * A node's state of a migration (protocol/migration.ts): the part in the catalog, which determines how the node treats
 * its buckets, and the reports that `kv migrate` has sent it directly.
 *
 * A followed bucket serves no client, expires nothing and evicts nothing. If the source is a single server, the
 * standalone port passes its commands on to that (node/passing/). A restore (core/commands/internal/restore/) fences
 * its keys in the same way. The two never run together.
 */
import {parseBuckets} from '../../../base/bucket-ranges.ts'
import {bucketsOfTag, ownerOf} from '../../../base/spread.ts'
import {isActive} from '../../../protocol/migration.ts'
import {ERR_RESTORING, type Restore} from '../../../protocol/restore.ts'
import {DatabaseKeys} from '../../storage/keyspace/database-keys.ts'
import {NO_DATABASE} from '../command/database-indexes.ts'
import type {Host} from '../host.ts'
import type {ApplyLimit, Crossing, FollowerReport, Migration, SourceLogin} from '../../../protocol/migration.ts'
import type {Command} from '../command/command.ts'
import type {Databases} from './databases.ts'
import type {Catalog} from '../../cluster/map/catalog.ts'
import type {Effects} from '../../storage/changes/effects.ts'
import type {Roles} from '../../cluster/replication/roles.ts'
import type {Blocking} from '../waiting/blocking.ts'

const ERR_FOLLOWED = 'TRYAGAIN These keys still belong to the old server: see kv migrate status'

/** Commands without keys that also go to the old server. They reach kv through that server's replication stream. */
const PASSED_WITHOUT_KEYS = /^(s?publish|flushall|ft\.cursor|swapdb|function\|(load|delete|flush|restore))$/

export function isPassedWithoutKeys({fullName}: Command): boolean {
  return PASSED_WITHOUT_KEYS.test(fullName)
}

/** A value and the time at which it was received, in Unix ms. */
export interface Heard<T> {
  readonly value: T
  readonly at: number
}

interface FollowingNode {
  readonly roles: Roles
  readonly effects: Effects
  readonly databases: Databases
  readonly blocking: Blocking
  readonly host: Pick<Host, 'sessions' | 'close'>
}

export class Following {
  migration: Migration | null = null
  restore: Restore | null = null
  login: SourceLogin | null = null
  report: Heard<FollowerReport> | null = null
  limit: Heard<ApplyLimit> | null = null
  crossing: Crossing | null = null
  /**
   * The passwords, by user name, of restricted users who have logged in while commands go to the old server. With
   * these, their scripts run there under their own user.
   */
  readonly passwords = new Map<string, Buffer>()

  /** The error that clients get for a followed bucket. */
  get refusal(): string {
    return this.restore ? ERR_RESTORING : ERR_FOLLOWED
  }

  /** Puts the catalog's migration or restore into effect. */
  adopt(node: FollowingNode, {migration, restore, spread}: Catalog): void {
    const {roles, databases, effects} = node
    const before = this.migration
    if (migration === before && restore === this.restore) return
    const wasFollowing = roles.isFollowing
    this.migration = migration
    this.restore = restore
    const isOn = isActive(migration)
    const keys = restore?.into ? new DatabaseKeys(effects.keyspace, spread, restore.into.tag) : null
    roles.follow(isOn ? parseBuckets(migration.buckets)! : restore ? bucketsOfTag(restore.into?.tag) : [], keys)
    roles.isPassing = isOn && migration.databases > 0
    if (!isOn) this.passwords.clear()
    if (!isOn) this.crossing = null
    if (!isOn || migration.source !== before?.source) this.login = null
    if (roles.isFollowing && !wasFollowing) handBackFenced(node)
    if (isActive(before) && before.databases > 0 && (migration?.gaps ?? 0) > (before.gaps ?? 0)) dropSubscribers(node)
    if (migration !== before) databases.forwarding?.migrationChanged()
  }
}

/** Clients that are blocked on fenced keys are sent to the old server, or get an error. */
function handBackFenced({roles, databases, blocking}: FollowingNode): void {
  for (const session of [...blocking.sessions]) {
    const {bucket, command, request} = blocking.of(session)!
    const first = command.firstKeyOf(request)
    const tag = ownerOf(databases.spread, request.buf, request.off[first], request.len[first])
    if (roles.isDatabaseFenced(bucket, tag)) blocking.handBack(session)
  }
}

function dropSubscribers({host}: FollowingNode): void {
  const subscribers = [...host.sessions()].filter((one) => one.subscriptions !== null && one.database !== NO_DATABASE)
  for (const session of subscribers.filter(({isOfSentinelPort}) => !isOfSentinelPort)) {
    session.closeReason = 'a gap in the messages of the old server'
    host.close(session)
  }
}
