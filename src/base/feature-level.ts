/**
 * Feature levels let nodes of two versions work side by side. A cluster has one level
 * (core/cluster/map/cluster-map.ts). A level's features (records, Raft entries, messages, file contents, new meanings
 * of old entries) are used only when the cluster is at that level. Only `kv cluster upgrade` raises it, and only when
 * every member supports the new level, because an older process cannot rejoin afterwards.
 *
 * Release 0.N has level N. This kv serves at LEVEL_OLDEST and above, and raises a lower level before it serves
 * (node/cluster/offline-upgrade.ts). The lower ones matter only for stored Raft entries
 * (core/cluster/map/replay-rules.ts). To see what level 10 adds, search the source for LEVEL_10.
 *
 * A process announces its highest level in its incarnation, which is passed on unchanged everywhere: hello, join, map
 * and snapshot. An incarnation of level 1 has 16 digits. Later ones have four more, which are the level.
 */
import {assert} from './assert.ts'

/** The level of any node, file or message that names no level. */
export const LEVEL_FIRST = 1
/** The lowest level that this kv serves at. */
export const LEVEL_OLDEST = 9
/** The highest level that this kv can work at. */
export const FEATURE_LEVEL = 10
/** The one gate for all that version 0.10 adds to entries, records and messages. */
export const LEVEL_10 = 10

const RANDOM_DIGITS = 16
const LEVEL_DIGITS = 4
export const LEVEL_MAX = 0xffff

/** `random`: 16 hex digits that differ at each start. */
export function makeIncarnation(random: string, level = FEATURE_LEVEL): string {
  assert(
    random.length === RANDOM_DIGITS && level <= LEVEL_MAX,
    'an incarnation has its length, so that the level is found',
  )
  return level === LEVEL_FIRST ? random : random + level.toString(16).padStart(LEVEL_DIGITS, '0')
}

/** The highest level that the process can work at. */
export function levelOf(incarnation: string): number {
  if (incarnation.length !== RANDOM_DIGITS + LEVEL_DIGITS) return LEVEL_FIRST
  return Math.max(LEVEL_FIRST, Number.parseInt(incarnation.slice(RANDOM_DIGITS), 16))
}

/** The error for a process that supports only level `its`, in a cluster at `level`. */
export function tooOld(its: number, level: number): string {
  return `the cluster is at feature level ${level}, this kv reaches only ${its}: install the version that the other nodes run`
}
