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
import {IS_READ_ONLY, MAY_REPLICATE, RUNS_SCRIPT, USES_DATABASE, type Command} from '../command/command.ts'
import {bothBuckets, bucketOfKeys} from './key-buckets.ts'
import {reachOf} from '../command/database-indexes.ts'
import {MANY_BUCKETS, NO_BUCKET, type QueuedCommand, type Session} from '../session/session.ts'
import {cursorBucket} from './spread-cursor.ts'
import {triplesProblem} from './json-syntax.ts'
import type {Request} from '../../../resp/request.ts'
import type {Databases} from './databases.ts'

/** Scripts without keys run in this bucket, so that they get a receipt like any other write. */
const KEYLESS_BUCKET = 0

/**
 * The bucket of a request, whose arity must be valid. With NO_BUCKET the entry node runs the request and queries the
 * masters. With MANY_BUCKETS the request is split or refused.
 */
export function spreadBucketOf(command: Command, request: Request): number {
  const {fullName, bits, firstKey} = command
  const {argc, buf, off, len} = request
  if (firstKey === 0) {
    if (fullName === 'dbscan') return cursorBucket(parseSafeInteger(buf, off[1]!, len[1]!))
    return fullName.startsWith('debug|') && argc > 2 ? keyBucket(buf, off[2]!, len[2]!) : NO_BUCKET
  }
  // The look-ahead may have cached a bucket for the database that was selected before, so discard it.
  if (request.tag !== SPREAD_TAG) request.bucket = -1
  const bucket = bucketOfKeys(command, request)
  if (bucket === NO_BUCKET) return (bits & RUNS_SCRIPT) === 0 ? NO_BUCKET : KEYLESS_BUCKET
  // The handler refuses an MSET or JSON.MSET whose last key lacks its value.
  return bucket === MANY_BUCKETS && isSplit(command) && (argc - 1) % command.keyStep !== 0
    ? firstKeyBucket(command, request)
    : bucket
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

/** The one bucket of a transaction's commands and watched keys, or MANY_BUCKETS. */
export function transactionBucketOf({queue, watchedBucket}: Pick<Session, 'queue' | 'watchedBucket'>): number {
  const bucket = queue.reduce((all, queued) => bothBuckets(all, queuedBucket(queued)), watchedBucket)
  return bucket === NO_BUCKET ? KEYLESS_BUCKET : bucket
}

/** The bucket of a queued command. NO_BUCKET if it can run in any bucket. */
export function queuedBucket({command, request}: QueuedCommand): number {
  if ((command.bits & USES_DATABASE) === 0) return NO_BUCKET
  return (command.bits & RUNS_SCRIPT) === 0 ? spreadBucketOf(command, request) : bucketOfKeys(command, request)
}

/**
 * Returns why the spread database refuses this transaction, or null. A transaction over several buckets that is not
 * refused is split.
 */
export function transactionRefusal(
  {spread, spreadTransactions}: Databases,
  transaction: Pick<Session, 'queue' | 'watchedBucket'>,
): string | null {
  const {queue, watchedBucket} = transaction
  for (const {command, request} of queue) {
    if (rules.WHOLE_DATABASE_COMMANDS.has(command.fullName)) return rules.needsAllBuckets(command.fullName)
    const refusal = (command.bits & USES_DATABASE) === 0 ? null : keysRefusal(spread, command, request)
    if (refusal !== null) return refusal
  }
  if (transactionBucketOf(transaction) !== MANY_BUCKETS) return null
  if (watchedBucket !== NO_BUCKET || !queue.every(mayBeSplit)) return rules.ERR_CROSSES
  if (queue.reduce((sum, {request}) => sum + request.argc, 0) > rules.SPLIT_ARGUMENTS_MAX)
    return rules.ERR_TOO_MANY_ARGUMENTS
  return spreadTransactions === 'split' ? null : rules.ERR_TRANSACTION_CROSSES
}

/**
 * True if the command may be part of a split transaction. A command without keys runs with one of the pieces, so it
 * must not change the session.
 */
function mayBeSplit(queued: QueuedCommand): boolean {
  const {command, request} = queued
  const {bits, fullName} = command
  if ((bits & USES_DATABASE) === 0)
    return (bits & (MAY_REPLICATE | IS_READ_ONLY)) !== 0 || /^(ping|echo|time)$/.test(fullName)
  return reachOf(command, request, Infinity).length === 0 && (queuedBucket(queued) !== MANY_BUCKETS || isSplit(command))
}

/** Returns why a request outside a transaction is refused, or null. `bucket` is the result of `spreadBucketOf`. */
export function requestRefusal(
  spread: Spread | null,
  command: Command,
  request: Request,
  bucket: number,
): string | null {
  const refusal = keysRefusal(spread, command, request)
  if (refusal !== null || bucket !== MANY_BUCKETS) return refusal
  if (!isSplit(command)) return rules.ERR_CROSSES
  return command.fullName === 'json.mset' ? triplesProblem(request) : null
}
