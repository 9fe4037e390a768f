/**
 * Decides where a request of the standalone port runs: on the master of its database if it uses one, and otherwise on
 * its client's entry node. A transaction is also queued on the entry node, and goes to the master as a whole. Keys have
 * their tag only while their command runs or is blocked on them.
 */
import {CROSSES_DATABASES, IS_ADMIN, IS_TRANSACTION_CONTROL, USES_DATABASE, mayWrite} from '../command/command.ts'
import {ELSEWHERE, PARKED} from '../context.ts'
import {ERR_SPREADING} from '../../../protocol/spread-rules.ts'
import {conversionVerdict} from '../database/conversion.ts'
import {enterSpread, spreadTransactionBucket} from './enter-spread.ts'
import {MANY_BUCKETS, NO_BUCKET} from '../session/session.ts'
import {abortTransaction} from './transaction-queue.ts'
import {tagKeys, untagKeys} from '../command/tagging.ts'
import {NOT_ALL_HERE, isElsewhere, isOnlyHere} from '../database/reach.ts'
import {requestBucketOf} from '../database/spread-buckets.ts'
import {SWAPPED_KEYS_MAX} from '../../../constants.ts'
import {indexAt, reachOf, MANY_DATABASES, NO_DATABASE} from '../command/database-indexes.ts'
import {isPassedWithoutKeys} from '../database/following.ts'
import {expireWatched} from './watched-keys.ts'
import type {Command} from '../command/command.ts'
import type {Context} from '../context.ts'
import type {Databases} from '../database/databases.ts'
import type {QueuedCommand, Session} from '../session/session.ts'

const ERR_MANY = `ERR a transaction ${NOT_ALL_HERE}`
const ERR_LARGE_SWAP = `ERR in a transaction SWAPDB moves each key, and at most ${SWAPPED_KEYS_MAX}: send it by itself`
const ERR_ABOUT_SERVER =
  'ERR during a migration a transaction with keys runs on the old server: send CONFIG, ACL and other commands about kv by themselves'
const ERR_WATCHED_OTHER = 'ERR a transaction must watch keys of the database that it uses'

/** Sets the context's bucket and tags the keys. Returns false if the request is for another node, or was refused. */
export function enterDatabase(c: Context, command: Command): boolean {
  const {session, engine} = c
  const {bits} = command
  c.bucket = NO_BUCKET
  if ((bits & (USES_DATABASE | CROSSES_DATABASES)) !== 0) session.hasUsedDatabase = true
  if ((bits & USES_DATABASE) === 0 || session.inTransaction) return true
  // A RESP2 subscriber may not run this command, so there is nothing to route.
  if (session.subscriptions !== null && session.proto === 2) return true
  if ((bits & IS_TRANSACTION_CONTROL) !== 0) session.watchedDatabase = both(session.watchedDatabase, session.database)
  const database = engine.databases.of(session.database)
  if (c.request.tag !== database.tag) c.request.bucket = -1
  if (database.isSpread && !engine.roles.isPassing) return enterSpread(c, command)
  if (session.isPassingOn || isElsewhere(engine.roles, database.bucket)) return sendOn(c)
  if (database.tag === engine.databases.convertingTag && isKeptOut(c, mayWrite(command))) return false
  database.requests[session.entryIndex]!++
  c.bucket = database.bucket
  tagKeys(command, c.request, database.prefix)
  return true
}

/** True if this node is the master of that database. In the spread one, it must be the master of the request's keys. */
export function isMasterHere({engine, command, request}: Context, index: number): boolean {
  const database = engine.databases.of(index)
  const bucket = database.isSpread ? requestBucketOf(engine.databases, command, request) : database.bucket
  return bucket >= 0 && !isElsewhere(engine.roles, bucket)
}

function sendOn(c: Context): false {
  c.verdict = ELSEWHERE
  return false
}

/**
 * Returns true if the request may not run, because its database is being converted to the spread one. A request that
 * waits is forwarded repeatedly, as if the database had no master.
 */
function isKeptOut(c: Context, isWrite: boolean): boolean {
  const {databases} = c.engine
  const verdict = conversionVerdict(databases, databases.convertingTag, isWrite, c.now)
  if (verdict === 'waits') sendOn(c)
  else if (verdict === 'refused') {
    if (c.session.inTransaction) abortTransaction(c, ERR_SPREADING)
    else c.fail(ERR_SPREADING)
  }
  return verdict !== 'runs'
}

/** Untags the keys of a PARKED request, because its database may be on another node when it is retried. */
export function leaveDatabase({command, request, session, bucket}: Context): void {
  if (bucket !== NO_BUCKET) untagKeys(command, request)
  if (session.transactionBucket === NO_BUCKET) return
  session.transactionBucket = NO_BUCKET
  for (const queued of session.queue.filter(usesDatabase)) untagKeys(queued.command, queued.request)
}

/** Like `enterDatabase`, for EXEC. Returns false if the transaction is for another node, or was refused. */
export function enterTransaction(c: Context): boolean {
  const {session, engine} = c
  if (session.isTransactionBad || session.isDirty) return true
  const used = transactionDatabase(session, engine.databases)
  const isPassed = engine.roles.isPassing && session.queue.some(({command}) => isPassedWithoutKeys(command))
  const index = used === NO_DATABASE && isPassed ? session.database : used
  if (index === NO_DATABASE) return true
  if (engine.roles.isPassing && session.queue.some(isAboutServer)) return refuse(c, ERR_ABOUT_SERVER)
  if (index === MANY_DATABASES) return enterSeveral(c)
  const database = engine.databases.of(index)
  const {prefix, requests, tag} = database
  const isSpread = database.isSpread && !engine.roles.isPassing
  const bucket = isSpread ? spreadTransactionBucket(c) : database.bucket
  if (isSpread && bucket === NO_BUCKET) return false
  if (bucket === MANY_BUCKETS) {
    if (session.watchesElsewhere && session.watchedDatabase !== index) return refuse(c, ERR_WATCHED_OTHER)
    expireWatched(c)
    return sendOn(c)
  }
  const isAway = session.isPassingOn || isElsewhere(engine.roles, bucket)
  if (session.watchesElsewhere || (isAway && session.watched.size > 0)) {
    if (session.watchedDatabase !== index) return refuse(c, ERR_WATCHED_OTHER)
    // If the database has moved since WATCH, the watched keys count as changed.
    session.isDirty = !isAway || session.watched.size > 0
    if (session.isDirty) return true
  }
  if (isAway) return sendOn(c)
  if (
    tag === engine.databases.convertingTag &&
    isKeptOut(
      c,
      session.queue.some(({command}) => mayWrite(command)),
    )
  )
    return false
  requests[session.entryIndex]!++
  session.transactionBucket = bucket
  for (const {command, request} of session.queue.filter(usesDatabase)) tagKeys(command, request, prefix)
  return true
}

/**
 * Like `enterTransaction`, for a transaction that uses several databases. It runs here or is refused, and is never
 * forwarded. Also returns false if it is PARKED.
 */
function enterSeveral(c: Context): boolean {
  const {session, engine, keyspace} = c
  const {databases, parking} = engine
  let swappedKeys = 0
  for (const {command, request} of session.queue) {
    if (command.fullName !== 'swapdb') continue
    for (const index of reachOf(command, request, databases.count))
      swappedKeys += keyspace.tags.keys[databases.of(index).tag]!
  }
  const used = Array.from(queuedDatabases(session, databases.count), (index) => databases.of(index))
  const buckets = used.map(({bucket}) => bucket)
  if (!used.every((database) => isOnlyHere(engine, database))) return refuse(c, ERR_MANY)
  if (session.watchesElsewhere) return refuse(c, ERR_WATCHED_OTHER)
  if (swappedKeys > SWAPPED_KEYS_MAX) return refuse(c, ERR_LARGE_SWAP)
  const held = buckets.find((bucket) => !parking.isFree(bucket))
  if (held !== undefined) {
    parking.wait(session, held)
    c.verdict = PARKED
    return false
  }
  session.transactionBucket = buckets[0]!
  eachQueued(session, databases.count, (queued, selected) => {
    if (usesDatabase(queued)) tagKeys(queued.command, queued.request, databases.of(selected).prefix)
  })
  return true
}

type Queue = Pick<Session, 'database' | 'queue'>

/** All databases that the queued commands use. */
export function queuedDatabases(session: Queue, count: number): Set<number> {
  const used = new Set<number>()
  eachQueued(session, count, (queued, selected) => {
    if (usesDatabase(queued)) used.add(selected)
    for (const index of reachOf(queued.command, queued.request, count)) used.add(index)
  })
  return used
}

/** Visits each queued command with the database that is selected when it runs. */
export function eachQueued(
  session: Queue,
  count: number,
  visit: (queued: QueuedCommand, selected: number) => void,
): void {
  let selected = session.database
  for (const queued of session.queue) {
    visit(queued, selected)
    const index = queued.command.fullName === 'select' ? indexAt(queued.request, 1, count) : -1
    if (index >= 0) selected = index
  }
}

/** The database that the queued commands use, after the SELECTs among them, or NO_DATABASE or MANY_DATABASES. */
export function transactionDatabase(session: Session, databases: Databases): number {
  const {count, allowsCrossing} = databases
  let used = NO_DATABASE
  eachQueued(session, count, (queued, selected) => {
    // A transaction of the spread database can hold all buckets, and so those of the other databases too.
    const holdsAll = queued.command.fullName === 'flushall' && allowsCrossing && databases.of(selected).isSpread
    if (usesDatabase(queued) || holdsAll) used = both(used, selected)
    if (!holdsAll) for (const index of reachOf(queued.command, queued.request, count)) used = both(used, index)
  })
  return used === NO_DATABASE && session.watchesElsewhere ? session.watchedDatabase : used
}

function usesDatabase({command}: QueuedCommand): boolean {
  return (command.bits & USES_DATABASE) !== 0
}

function isAboutServer({command: {bits, fullName}}: QueuedCommand): boolean {
  return (bits & (IS_ADMIN | USES_DATABASE)) === IS_ADMIN || /^(acl|config)\|/.test(fullName)
}

function both(before: number, index: number): number {
  return before === NO_DATABASE || before === index ? index : MANY_DATABASES
}

function refuse(c: Context, error: string): false {
  abortTransaction(c, error)
  return false
}
