/**
 * The rules by which the effect of a Raft entry depends on the feature level at which it is applied. No node serves
 * below level 9, but every start replays a stored log, and that may have begun at level 1. The replay must accept and
 * refuse exactly the entries that the nodes of the time did, or it would name other masters than they had. So these
 * numbers never change. test/released/level-rules.test.ts has a case for each rule.
 */
import {LEVEL_10, LEVEL_FIRST, levelOf} from '../../../base/feature-level.ts'
import {LEASE_MS_MAX} from '../../../constants.ts'
import type {FsyncMode} from '../../../base/fsync-mode.ts'
import type {LeaseTerms} from './lease-terms.ts'
import type {Member} from './member.ts'

/** From this level on, nodes write journals. */
const LEVEL_JOURNALS = 3
/** From this level on, a `recovered` entry takes the copies that are behind their new master out of sync. */
export const LEVEL_BEHIND = 4
/** From this level on, if all nodes leave, the data goes to one whose disk works. */
export const LEVEL_LAST_DISK = 9
/** From this level on, `isOffline` in a `level` entry has no effect, because 0.9 applies the entry too. */
const LEVEL_ONLY_ROLLING = 9

/** Every cluster begins with these terms. Snapshots leave them out. */
export const LONG_LEASE: LeaseTerms = {grantMs: LEASE_MS_MAX, waitMs: LEASE_MS_MAX}

/** The level that introduced each type of entry. Below it, the entry is refused. Other types are always allowed. */
const SINCE: Readonly<Record<string, number>> = {
  password: 2,
  returned: LEVEL_JOURNALS,
  recovered: LEVEL_JOURNALS,
  'given-up': LEVEL_JOURNALS,
  fsync: LEVEL_JOURNALS,
  disk: LEVEL_JOURNALS,
  weights: 5,
  scripts: 5,
  'scripts-flushed': 5,
  libraries: 5,
  'database-events': 5,
  pin: 5,
  unpin: 5,
  'swap-databases': 5,
  users: 6,
  events: 7,
  settings: 7,
  migration: 7,
  stopping: 8,
  away: 8,
  'away-ended': 8,
  'cluster-stop': 8,
  drained: 8,
  damaged: 8,
  lease: 8,
  restoration: 8,
  spread: 8,
  indexes: 9,
  'tag-users': LEVEL_10,
}

/** The feature level that a cluster needs before it accepts entries of this type. */
export function levelOfType(type: string): number {
  return SINCE[type] ?? LEVEL_FIRST
}

/** The fsync mode in effect at this level, if `configured` is the cluster's setting. */
export function syncModeAt(level: number, configured: FsyncMode): FsyncMode {
  return level < LEVEL_JOURNALS ? 'no' : configured
}

/**
 * Returns a member that keeps the cluster from rising to `level`, or null. Members that are down count too, because
 * they may return with their old version. In an offline upgrade no member counts: the map lists only processes that
 * have ended.
 */
export function lateMember(
  map: {readonly level: number; readonly members: readonly (Member | null)[]},
  {level, isOffline}: {readonly level: number; readonly isOffline?: true},
): Member | null {
  if (isOffline === true && map.level < LEVEL_ONLY_ROLLING) return null
  return map.members.find((member) => member !== null && levelOf(member.incarnation) < level) ?? null
}
