/**
 * Finds the bucket of a request for the spread database, and decides which requests that database refuses. Hot path:
 * `npm run bench -- spread`.
 */
import {keyBucket} from '../../../base/crc16.ts'
import {tagOf} from '../../../base/database-tag.ts'
import {parseSafeInteger} from '../../../base/numbers.ts'
import {ERR_RECEIPT_KEY, isReceiptKey} from '../../../base/receipt-key.ts'
import {SPREAD_TAG, ownerOf, type Spread} from '../../../base/spread.ts'
import * as rules from '../../../protocol/spread-rules.ts'
import {IS_READ_ONLY, MAY_REPLICATE, RUNS_SCRIPT, USES_DATABASE, FORMS_KEYS, type Command} from '../command/command.ts'
import {bothBuckets, bucketOfKeys} from './key-buckets.ts'
import {reachOf} from '../command/database-indexes.ts'
import {MANY_BUCKETS, NO_BUCKET, type QueuedCommand, type Session} from '../session/session.ts'
import {cursorBucket} from './spread-cursor.ts'
import {triplesProblem} from './json-syntax.ts'
import {formsOtherKeys} from '../../../protocol/sort-patterns.ts'
import {BUCKET_COUNT} from '../../../constants.ts'
import type {Request} from '../../../resp/request.ts'
import type {Databases} from './databases.ts'

/** Scripts without keys run in this bucket, so that they get a receipt like any other write. */
export const KEYLESS_BUCKET = 0

/**
 * The bucket of a request, whose arity must be valid. With NO_BUCKET the entry node runs the request and queries the
 * masters. For MANY_BUCKETS, see crossing.ts.
 */
export function spreadBucketOf(command: Command, request: Request): number {
  const {fullName, bits, firstKey} = command
  const {argc, buf, off, len} = request
  if (firstKey === 0) {
    if (fullName === 'dbscan') return cursorBucket(parseSafeInteger(buf, off[1]!, len[1]!))
    if (fullName === 'dbclear') return parseSafeInteger(buf, off[1]!, len[1]!) & (BUCKET_COUNT - 1)
    return fullName.startsWith('debug|') && argc > 2 ? keyBucket(buf, off[2]!, len[2]!) : NO_BUCKET
  }
  // The look-ahead may have cached a bucket for the database that was selected before, so discard it.
  if (request.tag !== SPREAD_TAG) request.bucket = -1
  const bucket = bucketOfKeys(command, request)
  if (bucket === NO_BUCKET) return (bits & RUNS_SCRIPT) === 0 ? NO_BUCKET : KEYLESS_BUCKET
  if ((bits & FORMS_KEYS) !== 0 && bucket >= 0 && formsOtherKeys(request, bucket)) return MANY_BUCKETS
  // The handler refuses an MSET or JSON.MSET whose last key lacks its value.
  return bucket === MANY_BUCKETS && isSplit(command) && (argc - 1) % command.keyStep !== 0
    ? firstKeyBucket(command, request)
    : bucket
}

/**
 * Like `spreadBucketOf`, for a request outside a transaction or script. A COPY into another database has one key here.
 */
export function requestBucketOf(databases: Databases, command: Command, request: Request): number {
  const bucket = spreadBucketOf(command, request)
  if (bucket !== MANY_BUCKETS || command.fullName !== 'copy') return bucket
  const target = reachOf(command, request, databases.count).at(-1)
  return target === undefined || databases.of(target).isSpread ? bucket : firstKeyBucket(command, request)
}

export function firstKeyBucket(command: Command, request: Request): number {
  const first = command.firstKeyOf(request)
  return keyBucket(request.buf, request.off[first]!, request.len[first]!)
}

export function isSplit({fullName}: Command): boolean {
  return rules.SPLIT_COMMANDS.has(fullName)
}

/** Why no key of the spread database may have this name, or null. */
export function nameRefusal(spread: Spread | null, bytes: Buffer, from = 0, length = bytes.length): string | null {
  if (isReceiptKey(bytes, from, length)) return ERR_RECEIPT_KEY
  return ownerOf(spread, bytes, from, length) === SPREAD_TAG ? null : rules.reservedName(tagOf(bytes, from, length))
}

/** Why the request cannot run because of its keys' names, or null. */
export function keysRefusal(spread: Spread | null, command: Command, request: Request): string | null {
  const {argc, buf, off, len} = request
  const isDebug = command.firstKey === 0 && command.fullName.startsWith('debug|')
  const first = isDebug ? 2 : command.firstKeyOf(request)
  if (first === 0) return null
  const last = isDebug ? argc - 1 : Math.min(command.lastKeyOf(request), argc - 1)
  for (let i = first; i <= last; i = isDebug ? i + 1 : command.nextKey(i, last)) {
    const refusal = nameRefusal(spread, buf, off[i], len[i])
    if (refusal !== null) return refusal
  }
  return null
}

export type Transaction = Pick<Session, 'queue' | 'watchedBucket'>

/** The one bucket of a transaction's commands and watched keys, or MANY_BUCKETS. */
export function transactionBucketOf({queue, watchedBucket}: Transaction): number {
  const bucket = queue.reduce((all, queued) => bothBuckets(all, queuedBucket(queued)), watchedBucket)
  return bucket === NO_BUCKET ? KEYLESS_BUCKET : bucket
}

/** The bucket of a queued command. NO_BUCKET if it can run in any bucket. */
export function queuedBucket({command, request}: QueuedCommand): number {
  if ((command.bits & USES_DATABASE) === 0) return NO_BUCKET
  return (command.bits & RUNS_SCRIPT) === 0 ? spreadBucketOf(command, request) : bucketOfKeys(command, request)
}

/** Why `databases` refuses a request over several buckets. */
export function crossingError({hasCommits, allowsCrossing}: Databases): string {
  return allowsCrossing ? rules.ERR_CROSSES : hasCommits ? rules.ERR_CROSSING_REFUSED : rules.ERR_CROSSING_TOO_NEW
}

/** False for the few commands that cannot be part of a transaction over several buckets. */
export function mayCross(databases: Databases, {command, request}: QueuedCommand): boolean {
  const {fullName} = command
  if (rules.WHOLE_DATABASE_COMMANDS.has(fullName)) return rules.HOLDS_ALL_BUCKETS.has(fullName)
  if (fullName.startsWith('kv')) return false
  return reachOf(command, request, databases.count).every((index) => databases.of(index).isSpread)
}

/**
 * Returns why the spread database refuses this transaction, or null. Only an entry node can split a transaction, or
 * drive one over several buckets.
 */
export function transactionRefusal(databases: Databases, transaction: Transaction, isOnEntry = true): string | null {
  const {queue} = transaction
  const allowsCrossing = isOnEntry && databases.allowsCrossing
  for (const queued of queue) {
    const {command, request} = queued
    if (rules.WHOLE_DATABASE_COMMANDS.has(command.fullName) && !(allowsCrossing && mayCross(databases, queued)))
      return rules.needsAllBuckets(command.fullName)
    const refusal = (command.bits & USES_DATABASE) === 0 ? null : keysRefusal(databases.spread, command, request)
    if (refusal !== null) return refusal
  }
  if (transactionBucketOf(transaction) !== MANY_BUCKETS) return null
  if (allowsCrossing && queue.every((queued) => mayCross(databases, queued))) return null
  if (!isOnEntry || databases.spreadTransactions !== 'split') return crossingError(databases)
  return isSplittable(transaction) ? null : crossingError(databases)
}

/** True if `spread-transactions split` splits this transaction over several buckets. */
export function isSplittable({queue, watchedBucket}: Transaction): boolean {
  if (watchedBucket !== NO_BUCKET || !queue.every(mayBeSplit)) return false
  return queue.reduce((sum, {request}) => sum + request.argc, 0) <= rules.SPLIT_ARGUMENTS_MAX
}

/**
 * True if the command may be part of a split transaction. A command without keys runs with one of the pieces, so it
 * must not change the session.
 */
function mayBeSplit(queued: QueuedCommand): boolean {
  const {command, request} = queued
  const {bits, fullName} = command
  if (rules.WHOLE_DATABASE_COMMANDS.has(fullName)) return false
  if ((bits & USES_DATABASE) === 0)
    return (bits & (MAY_REPLICATE | IS_READ_ONLY)) !== 0 || /^(ping|echo|time)$/.test(fullName)
  return reachOf(command, request, Infinity).length === 0 && (queuedBucket(queued) !== MANY_BUCKETS || isSplit(command))
}

/** Like `transactionRefusal`, for any other request. `bucket` is the result of `spreadBucketOf`. */
export function requestRefusal(
  databases: Databases,
  queued: QueuedCommand,
  bucket: number,
  isOnEntry = true,
): string | null {
  const {command, request} = queued
  const refusal = keysRefusal(databases.spread, command, request)
  if (refusal !== null || bucket !== MANY_BUCKETS) return refusal
  if (isSplit(command)) return command.fullName === 'json.mset' ? triplesProblem(request) : null
  return isOnEntry && databases.allowsCrossing && mayCross(databases, queued) ? null : crossingError(databases)
}
