/**
 * Keeps clients away from the keys that a tool is working on.
 *
 *   restore      all requests for its database, or for all keys, so no client sees half of the data or adds its own
 *   migration    all requests for its buckets, and those of the standalone port unless they go to the old server
 *   conversion   writes to the old names, which are deleted at the end, and to all names without a database's prefix,
 *                because a node cannot know which of them a copy will overwrite
 *
 * A fence may rise while a request waits, and a script may use keys that it has not declared. So the check is made at
 * admission, again at EXEC, for each command of a script, and before a blocked request is served. A job or transaction
 * that has begun runs to its end: the tools' commands wait for it.
 *
 * Requests of the standalone port for a database in conversion wait in forwarding instead (database/conversion.ts).
 */
import {NO_TAG, tagOf} from '../../../base/database-tag.ts'
import {ownerOfTag} from '../../../base/spread.ts'
import {ERR_SPREADING} from '../../../protocol/spread-rules.ts'
import {tagsIn} from '../../storage/keyspace/counts/tag-counts.ts'
import {RUNS_SCRIPT, USES_DATABASE, mayWrite, type Command} from '../command/command.ts'
import {NO_DATABASE, reachOf} from '../command/database-indexes.ts'
import {bucketOfKeys} from '../database/key-buckets.ts'
import {isPassedWithoutKeys} from '../database/following.ts'
import {conversionVerdict} from '../database/conversion.ts'
import type {Restore} from '../../../protocol/restore.ts'
import type {CommandPort} from '../context.ts'
import type {QueuedCommand} from '../session/session.ts'

/** These commands reveal no key, and tools need them during a restore. */
const OF_RESTORE = new Set(['kvfill', 'dbsize', 'dbsizes', 'dbcount', 'wait', 'waitaof'])
const OF_CONVERSION = new Set(['kvspreadkeys', 'kvspreadput'])

/** A quick test for the hot path. If it returns false, `fenceError` is null for every request. */
export function hasFence({roles, databases}: CommandPort): boolean {
  return roles.isFollowing || databases.hasOldKeys
}

/** The error for a request that a fence keeps out, or null. `index`: the selected database, or NO_DATABASE. */
export function fenceError(engine: CommandPort, index: number, call: QueuedCommand): string | null {
  const {restore, refusal} = engine.following
  if (restore ? meetsRestore(engine, restore, index, call) : meetsMigration(engine, index, call)) return refusal
  return meetsConversion(engine, index, call) ? ERR_SPREADING : null
}

/**
 * True if a fenced request should wait instead of failing. A request for a key's old, tagged name must not wait,
 * because after the conversion that name is another key.
 */
export function waitsAtFence({databases, now}: CommandPort, call: QueuedCommand): boolean {
  const tag = databases.convertingTag
  return tag !== NO_TAG && conversionVerdict(databases, tag, true, now) === 'waits' && !tagsOfKeys(call).includes(tag)
}

function meetsRestore({databases}: CommandPort, {into}: Restore, index: number, call: QueuedCommand): boolean {
  const {command, request} = call
  const {fullName, bits} = command
  if (OF_RESTORE.has(fullName) || command.spec.group === 'pubsub') return false
  if (flushesAll(command, index)) return true
  if (into === null) return (bits & (USES_DATABASE | RUNS_SCRIPT)) !== 0 || fullName === 'swapdb'
  if (index === NO_DATABASE) return tagsOfKeys(call).some((tag) => ownerOfTag(databases.spread, tag) === into.tag)
  const isRestored = (one: number): boolean => databases.of(one).tag === into.tag
  if (fullName === 'swapdb') return reachOf(command, request, databases.count).some(isRestored)
  return (bits & USES_DATABASE) !== 0 && isRestored(index)
}

function meetsMigration({roles}: CommandPort, index: number, {command, request}: QueuedCommand): boolean {
  if (!roles.isFollowing) return false
  if (index !== NO_DATABASE)
    return !roles.isPassing && ((command.bits & USES_DATABASE) !== 0 || isPassedWithoutKeys(command))
  if (command.fullName === 'kvapply' || command.spec.group === 'pubsub') return false
  return flushesAll(command, index) || roles.isFollowed(bucketOfKeys(command, request))
}

function meetsConversion({databases}: CommandPort, index: number, call: QueuedCommand): boolean {
  const {command} = call
  if (!databases.hasOldKeys || !mayWrite(command) || OF_CONVERSION.has(command.fullName)) return false
  const isCopying = databases.convertingTag !== NO_TAG
  if (flushesAll(command, index)) return isCopying
  const {tag: old, databases: count} = databases.spread!
  const isFenced = (tag: number): boolean => tag === old || (isCopying && (tag === NO_TAG || tag >= count))
  return index === NO_DATABASE && tagsOfKeys(call).some(isFenced)
}

function flushesAll({fullName}: Command, index: number): boolean {
  return fullName === 'flushall' || (fullName === 'flushdb' && index === NO_DATABASE)
}

/**
 * The tag at the start of each of the request's keys, or NO_TAG. KVLOAD may write any key, so it gets all tags of its
 * bucket.
 */
function tagsOfKeys({command, request}: QueuedCommand): number[] {
  if (command.fullName === 'kvload' || command.fullName === 'kvundoload')
    return [NO_TAG, ...tagsIn(bucketOfKeys(command, request))]
  const {argc, buf, off, len} = request
  const tags: number[] = []
  const last = Math.min(command.lastKeyOf(request), argc - 1)
  for (let i = command.firstKeyOf(request); i > 0 && i <= last; i = command.nextKey(i, last))
    tags.push(tagOf(buf, off[i]!, len[i]!))
  return tags
}
