/**
 * Feature levels let nodes of two versions work side by side. A cluster has one level
 * (core/cluster/map/cluster-map.ts). A level's features (records, Raft entries, messages, file contents, new meanings
 * of old entries) are used only when the cluster is at that level. Only `kv cluster upgrade` raises it, and only when
 * every member supports the new level, because an older process cannot rejoin afterwards.
 *
 *   1  release 0.1
 *   2  the entries `level` and `password`; records of parts (record/op.ts); format 2 of Raft's files
 *   3  the entries `returned`, `recovered`, `fsync` and `disk`: nodes keep their data on disk, and restart with it;
 *      `given-up`: a cluster continues without most of its voters
 *   4  `recovered` names the copies that are behind
 *   5  lists, sets, sorted sets and streams; records of a range of a string;
 *      the entry `weights`, and copies of heavy buckets that outlast `down` and `out-of-sync`; data logs write new
 *      snapshots as they arrive;
 *      scripts and functions in the cluster map, in savefiles (format 3) and in data logs;
 *      databases: tunnels, their entries of the catalog, rosters of subscribers
 *   6  release 0.6: the entry `users`; users in savefiles (format 4), and in the sessions of tunnels
 *   7  large groups of records travel in parts; a busy node's watchdog tells its peers that it is alive;
 *      a full node asks the masters of its replicas to evict; calls between nodes; the entry `settings`;
 *      the record PARTS, in savefiles of format 5 and logs of format 3; DUMP and FUNCTION DUMP give Redis' payloads;
 *      the command KVLOAD;
 *      the entry `events`, stamps on entries, and the history in snapshots of the map;
 *      the entry `migration`, and the commands KVFOLLOW and KVAPPLY
 *   8  the entries of planned stops (core/cluster/map/stops.ts); a node's own log keeps stale copies;
 *      the call `hold-clients`, with which a sentinel prepares a change of master;
 *      the entry `restoration`, and the commands KVRESTORE and KVFILL; the events `restore`, `flush`, `memory` and
 *      `fault`;
 *      the entry `damaged`; errors as results of calls; the calls `script-soon-busy` and `script-busy`;
 *      the entry `lease`, and its terms in snapshots of the map;
 *      batches in tunnels, and the record RECEIPT, in savefiles of format 6 and logs of format 4; the command KVBATCH;
 *      the entry `spread`, and the field of that name in catalogs
 *   9  notes in tunnels for a request that has blocked or published; numbered messages; the call `hand-logins`;
 *      the call `database-sizes`; the marks of flushes, and DBFLUSH with arguments; KVSPREADPUT with records;
 *      lanes in tunnels; JSON documents and Bloom filters, and their records;
 *      the entry `indexes`, and the field of that name in catalogs; DBSEARCH; the calls `use-cursor` and
 *      `index-readiness`; moves in rosters of subscribers; if all nodes leave, one with a working disk leaves last;
 *      the calls `denials-get` and `denials-reset`
 *  10  release 0.10: search the source for LEVEL_10
 *
 * A process announces its highest level in its incarnation, because that is the only field that level 1 nodes pass on
 * unchanged everywhere: hello, join, map and snapshot. Their incarnations have 16 digits. Later ones have four more,
 * which are the level.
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

/** From this level on, records of PARTS are written (record/op.ts). */
export const LEVEL_PACKED_PARTS = 7
/** From this level on, every node restores Redis' payloads, and takes what `kv import` sends. */
export const LEVEL_RDB = 7
/** From this level on, entry nodes send batches (protocol/batch-header.ts), and masters write RECEIPT records. */
export const LEVEL_RECEIPTS = 8
/** From this level on, masters report blocked requests and published messages, and all nodes number their messages. */
export const LEVEL_NOTICES = 9
/** From this level on, a snapshot can say that its bucket has lost receipts (record/receipt.ts). */
export const LEVEL_RECEIPT_LOSSES = 9
/** From this level on, if all nodes leave, the data goes to one whose disk works (core/cluster/map/map-state.ts). */
export const LEVEL_LAST_DISK = 9
/** From this level on, ACL LOG on the standalone port covers all nodes. */
export const LEVEL_MERGED_DENIALS = 9

/** From this level on, a key can be a JSON document or a Bloom filter. */
export const LEVEL_MODULE_TYPES = 9
/** From this level on, the catalog can have search indexes. */
export const LEVEL_SEARCH = 9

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
