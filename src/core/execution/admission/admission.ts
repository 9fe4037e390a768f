/**
 * Decides whether a request runs now. It checks arity, AUTH, the user's permissions, the bucket, memory and MULTI. A
 * request that does not run is answered, queued or parked here.
 *
 * Hot path: `admit`, measured by `npm run bench`.
 */
import {denial, userOf} from './guard.ts'
import {isNodeTalk} from './node-talk.ts'
import {disabledError} from '../acl/restrictions.ts'
import {movedError, movedTo, readsReplica, writeRefusal} from './redirects.ts'
import {
  IS_DENY_OOM,
  IS_FOR_SUBSCRIBERS,
  IS_NO_AUTH,
  IS_NO_MULTI,
  IS_READ_ONLY,
  IS_SEARCH,
  IS_TRANSACTION_CONTROL,
  IS_WRITE,
  RUNS_SCRIPT,
  USES_DATABASE,
  answersWhileLoading,
} from '../command/command.ts'
import {ELSEWHERE, ERR_OUT_OF_MEMORY, PARKED} from '../context.ts'
import {isOpenSentinelTalk} from './sentinel-access.ts'
import {isFromBrowser, onlyForSubscribers, unknownCommand, unknownSubcommand} from './unknown.ts'
import {ERR_NO_CLUSTER} from '../database/databases.ts'
import {eachQueued, enterDatabase, isMasterHere} from './enter-database.ts'
import {declaresNoWrites} from '../script/no-writes.ts'
import {REFUSE, RUN} from '../waiting/pause.ts'
import {ROLE_SERVING} from '../../cluster/replication/roles.ts'
import {MANY_BUCKETS, NO_BUCKET, isPoller, type Session} from '../session/session.ts'
import {
  abortTransaction,
  endTransaction,
  failsWithoutBucket,
  queueCommand,
  usesAllBuckets,
} from './transaction-queue.ts'
import {ERR_IN_USE, PUT_BACK_NAME} from '../database/forwarding.ts'
import {NO_DATABASE} from '../command/database-indexes.ts'
import {ERR_RECEIPT_KEY} from '../../../base/receipt-key.ts'
import {WAITS_FOR_CLUSTER} from '../../../constants.ts'
import {bucketOfKeys, namesReceipt} from '../database/key-buckets.ts'
import {isPassedWithoutKeys} from '../database/following.ts'
import {clusterPortText, namesClusterPort} from '../../../protocol/cluster-port.ts'
import {ERR_NO_MASTER} from '../../../protocol/kvbatch.ts'
import {ERR_LOADING} from '../../../protocol/proxy-talk.ts'
import {fenceError, hasFence, waitsAtFence} from './fences.ts'
import type {Command} from '../command/command.ts'
import type {Context} from '../context.ts'

/**
 * Commands that client libraries send by themselves when they connect. On the standalone port every user may send them.
 */
const OF_HANDSHAKE = new Set(['cluster|slots', 'cluster|myid', 'client|capa'])

/** Returns true if the request should run now. The context then holds its command or subcommand, and its bucket. */
export function admit(c: Context, found: Command): boolean {
  const {session, request, engine} = c
  const hasSubcommand = found.subcommands !== null && request.argc > 1
  const command = hasSubcommand ? found.subcommands.get(c.text(1).toLowerCase()) : found
  if (command === undefined) return reject(c, unknownSubcommand(c, found))
  c.command = command
  const {bits} = command
  if (command.isDisabled) return refuse(c, disabledError(command))
  if (!command.acceptsArity(request.argc) || command.run === null) {
    return refuseOrAbort(c, `ERR wrong number of arguments for '${command.fullName}' command`)
  }
  if (!(session.isAuthenticated && userOf(engine, session).mayDoAll) && !isPermitted(c, command)) return false
  if (engine.borrowedMap !== null && redirectsWhileStarting(c, command)) return false
  if (engine.isLoading && !passesLoading(c, command)) return false
  if (!route(c, command) || (engine.pause.isOn && isPaused(c))) return false
  const isQueued = session.inTransaction && (bits & IS_TRANSACTION_CONTROL) === 0
  if ((engine.eviction.isFull || engine.eviction.rules.hasLimits) && !findsRoom(c, isQueued)) return false
  // For a write that is queued on the standalone port, the database's master makes the write checks at EXEC.
  const isWrite = (bits & IS_WRITE) !== 0 && !(isQueued && session.database !== NO_DATABASE)
  const refusal = isWrite ? writeRefusal(engine, c.bucket) : null
  if (refusal !== null) return refuse(c, refusal)
  if (session.subscriptions !== null && session.proto === 2 && (bits & IS_FOR_SUBSCRIBERS) === 0) {
    return refuseOrAbort(c, onlyForSubscribers(command))
  }
  if (!isQueued) return true
  if ((bits & IS_NO_MULTI) !== 0) return refuse(c, 'ERR Command not allowed inside a transaction')
  queueCommand(c, command)
  return false
}

/** Called when memory may be full. Returns false if the request was refused, or waits for other nodes to evict. */
function findsRoom(c: Context, isQueued: boolean): boolean {
  const {command, session} = c
  const {eviction} = c.engine
  if (isQueued && isForwardedTransaction(c)) return true
  if (session.name === PUT_BACK_NAME && session.user === c.engine.users.root) return true
  if ((command.bits & IS_DENY_OOM) !== 0 && !eviction.makeRoom(c.tag)) return refuse(c, ERR_OUT_OF_MEMORY)
  if (!eviction.isFull) return true
  const isAdding =
    command.fullName === 'exec' ? session.queue.some((one) => mayAddData(one.command)) : mayAddData(command)
  if (isQueued || !isAdding || !eviction.isShared || !eviction.helpers!.parks(session)) return true
  c.verdict = PARKED
  return false
}

/**
 * True if the transaction goes to another node, or comes from one. Only its master's memory limit applies to it, and
 * only at EXEC, because the client gets no other reply from that master.
 */
function isForwardedTransaction(c: Context): boolean {
  const {session} = c
  return session.database !== NO_DATABASE && (session.entryNode !== '' || !isMasterHere(c, selectedDatabase(session)))
}

/** Returns true if the request was redirected, or is parked until the node knows its bucket's master. */
function redirectsWhileStarting(c: Context, command: Command): boolean {
  const {engine, session} = c
  if (engine.cluster?.isAdmitted && !engine.isLoading) engine.borrowedMap = null
  if (engine.borrowedMap === null || engine.cluster?.isGone || session.database !== NO_DATABASE) return false
  const bucket = bucketOfKeys(command, c.request)
  const master = bucket < 0 ? null : engine.borrowedMap.masterOf(bucket, session)
  if (master === 'later') c.verdict = PARKED
  else if (master !== null) refuse(c, movedTo(master, bucket, session))
  return master !== null
}

/**
 * Returns false if the request was refused with LOADING. CLUSTER PEERS passes, because nodes that wait to create a
 * cluster send it to each other.
 */
function passesLoading(c: Context, command: Command): boolean {
  const {bootstrap} = c.engine
  if (answersWhileLoading(command)) return true
  if (bootstrap === null) return refuse(c, ERR_LOADING)
  return command.fullName === 'cluster|peers' || refuse(c, `LOADING ${WAITS_FOR_CLUSTER}: ${bootstrap.reason}`)
}

export function mayAddData({bits}: Command): boolean {
  return (bits & IS_DENY_OOM) !== 0 || (bits & (RUNS_SCRIPT | IS_READ_ONLY)) === RUNS_SCRIPT
}

/**
 * Checks AUTH and ACLs, and returns false if the request was refused. A master checks a forwarded request again,
 * because its user may have changed while it waited. It checks a forwarded transaction only at EXEC: after a refused
 * MULTI, the commands would run one by one.
 */
function isPermitted(c: Context, command: Command): boolean {
  const {session} = c
  if (isNodeTalk(c)) return true
  if (session.entryNode !== '' && (session.inTransaction || command.fullName === 'multi')) return true
  if (!session.isAuthenticated)
    return (command.bits & IS_NO_AUTH) !== 0 || isOpenSentinelTalk(c) || refuse(c, 'NOAUTH Authentication required.')
  // Skip the ACL check: clients recognize the standalone port by the error that CLUSTER commands get there.
  if (session.database !== NO_DATABASE && OF_HANDSHAKE.has(command.fullName)) return true
  session.lastCommand = command.fullName
  const why = denial(c, command, c.request, session.inTransaction ? 'multi' : 'toplevel', selectedDatabase(session))
  return why === null || refuseOrAbort(c, `NOPERM ${why}`)
}

/** Finds the command's bucket; false if the request was answered or parked instead. */
function route(c: Context, command: Command): boolean {
  if (hasFence(c.engine) && !passesFences(c, command)) return false
  if (c.session.database !== NO_DATABASE) return routeToDatabase(c, command)
  const bucket = bucketOfKeys(command, c.request)
  if (bucket === MANY_BUCKETS) return refuse(c, "CROSSSLOT Keys in request don't hash to the same slot")
  c.bucket = bucket
  if (c.engine.roles.clusterRequests !== 'run' && needsLease(c, command) && waitsForLease(c)) return false
  if (bucket === NO_BUCKET) return !walksIntoHold(c, command)
  if (namesReceipt(command, c.request, bucket)) return refuse(c, ERR_RECEIPT_KEY)
  const {engine} = c
  const {parking} = engine
  if (engine.roles.role[bucket] !== ROLE_SERVING && !parking.isParked(bucket) && !readsReplica(c)) {
    return refuse(c, movedError(engine, bucket, c.session))
  }
  // Inside MULTI the command is only queued. EXEC does the waiting.
  if (parking.isFree(bucket) || c.session.inTransaction || !parking.mustWait(bucket, command, c.request)) return true
  return !parkOrRefuse(c, bucket)
}

/** True if the reply to this request on the cluster port depends on data that this node serves. */
function needsLease({engine, bucket}: Context, {bits}: Command): boolean {
  if (bucket !== NO_BUCKET) return engine.roles.isServing(bucket)
  return (bits & (IS_WRITE | IS_READ_ONLY)) !== 0 && (bits & (RUNS_SCRIPT | IS_SEARCH)) === 0
}

/**
 * Called while this node is cut off (cluster/cut-off.ts). Returns true if the request was parked or refused. A batch
 * runs as usual, because its sender notices a master that does not answer, and sends the batch to the next one.
 */
function waitsForLease(c: Context): boolean {
  const {session, engine} = c
  // Inside MULTI the command is only queued. EXEC does the waiting.
  if (engine.cluster!.hasLease || session.batch !== null || session.inTransaction) return false
  return engine.roles.clusterRequests === 'refuse' ? !refuse(c, ERR_NO_MASTER) : parkUntilWoken(c)
}

/**
 * Returns false if the request was refused or parked, or if it has no key but must go to the old server of a migration.
 */
function passesFences(c: Context, command: Command): boolean {
  const {session, engine} = c
  const error = fenceError(engine, selectedDatabase(session), c)
  if (error !== null && !waitsAtFence(engine, c)) return refuse(c, error)
  // Inside MULTI the command is only queued. EXEC does the waiting.
  if (session.inTransaction) return true
  if (error !== null) return !parkUntilWoken(c)
  const isSubscriber = session.subscriptions !== null && session.proto === 2
  if (!engine.roles.isPassing || session.database === NO_DATABASE || isSubscriber || !isPassedWithoutKeys(command))
    return true
  c.verdict = ELSEWHERE
  return false
}

/** Parks the request among the paused ones, which try again at each tick at the latest. */
function parkUntilWoken(c: Context): true {
  c.engine.parking.waitForUnpause(c.session)
  c.verdict = PARKED
  return true
}

/** The database of the next command, after the SELECTs that are queued. */
function selectedDatabase({queuedDatabase, database}: Session): number {
  return queuedDatabase === NO_DATABASE ? database : queuedDatabase
}

/** For EXEC: the error of the first queued command that a fence keeps out, or null. */
function queueFenceError({engine, session}: Context): string | null {
  if (!hasFence(engine) || session.isTransactionBad) return null
  let error: string | null = null
  eachQueued(session, engine.databases.count, (queued, selected) => {
    error ??= fenceError(engine, session.database === NO_DATABASE ? NO_DATABASE : selected, queued)
  })
  return error
}

/** SCAN and other reads of all buckets must not see half of a hold. True if the request was parked or refused. */
function walksIntoHold(c: Context, {bits, firstKey}: Command): boolean {
  if (firstKey !== 0 || (bits & IS_READ_ONLY) === 0 || c.session.inTransaction) return false
  const bucket = c.engine.parking.bucketInWayOf(c.session)
  return bucket >= 0 && parkOrRefuse(c, bucket)
}

function routeToDatabase(c: Context, command: Command): boolean {
  const refusal = (command.bits & USES_DATABASE) === 0 ? clusterRefusal(c, command) : null
  if (refusal !== null) return refuse(c, refusal)
  if (!enterDatabase(c, command)) return false
  const {bucket} = c
  const {parking} = c.engine
  if (bucket === NO_BUCKET || parking.isFree(bucket) || !parking.mustWait(bucket, command, c.request)) return true
  if (command.fullName === 'dbtake' && c.is(4, 'MOVE')) return refuse(c, ERR_IN_USE)
  return !parkOrRefuse(c, bucket)
}

function clusterRefusal({session, engine}: Context, {spec, fullName}: Command): string | null {
  // A RESP2 subscriber gets another error later, in `admit`.
  if (session.subscriptions !== null && session.proto === 2) return null
  if (spec.group !== 'cluster') return null
  return ERR_NO_CLUSTER + (namesClusterPort(fullName) ? clusterPortText(engine.host.facts()) : '')
}

/** True if the command waits for the end of a pause, or was refused instead. */
function isPaused(c: Context): boolean {
  const {pause, parking} = c.engine
  // The pause may have expired since the last tick.
  if (pause.tick(c.now)) parking.wakePaused()
  const verdict = pause.isOn
    ? pause.verdict(c.command, c.session, (queued) => declaresNoWrites(c.engine, queued ?? c))
    : RUN
  if (verdict === RUN) return false
  if (verdict === REFUSE) {
    // In a transaction only EXEC gets here. Its client assumes that the transaction is over, so end it.
    if (c.session.inTransaction) endTransaction(c)
    reject(c, ERR_NO_MASTER)
  } else {
    c.session.isPaused = pause.isOfClient
    parkUntilWoken(c)
  }
  return true
}

/** Parks the request. It is retried when a job, hold or change of master ends in this bucket. */
export function park(c: Context, bucket: number): true {
  c.engine.parking.wait(c.session, bucket)
  c.verdict = PARKED
  return true
}

/** Like `park`, but answers BUSY if a script has held the bucket for too long. */
export function parkOrRefuse(c: Context, bucket: number): true {
  const refusal = c.engine.parking.holderOf(bucket)?.refusal ?? null
  if (refusal === null) return park(c, bucket)
  refuseOrAbort(c, refusal)
  return true
}

/** For a command that changes every bucket: true if it must wait, because a bucket or a key is parked. */
export function parkForAll(c: Context): boolean {
  const bucket = c.engine.parking.heldBucket
  return bucket >= 0 && !c.session.inTransaction && parkOrRefuse(c, bucket)
}

/**
 * For EXEC: true if the transaction was parked or refused, because a bucket or key is in use or its scripts must wait
 * for their turn.
 */
export function transactionWaits(c: Context): boolean {
  const {session} = c
  const {queue, transactionBucket: bucket} = session
  const {parking} = c.engine
  if (queueFenceError(c) !== null && queue.every((queued) => waitsAtFence(c.engine, queued))) return parkUntilWoken(c)
  if (c.engine.roles.clusterRequests === 'park' && transactionLacksLease(c)) return parkUntilWoken(c)
  if (queue.some(({command}) => command.spec.group === 'scripting') && c.engine.scripting.runner.turns.mustWait(c))
    return true
  if (usesAllBuckets(session)) {
    const used = usesAllBuckets(session, IS_WRITE) ? parking.heldBucket : parking.bucketOfOtherHold
    if (used >= 0) return parkOrRefuse(c, used)
  }
  if (bucket < 0 || parking.isFree(bucket)) return false
  return queue.some(({command, request}) => parking.mustWait(bucket, command, request)) && parkOrRefuse(c, bucket)
}

/** For EXEC on the cluster port: true if this node serves the transaction's bucket, but is cut off. */
function transactionLacksLease({engine: {roles, cluster}, session}: Context): boolean {
  if (roles.clusterRequests === 'run' || cluster!.hasLease) return false
  if (session.database !== NO_DATABASE || session.batch !== null) return false
  return session.transactionBucket >= 0 && roles.isServing(session.transactionBucket)
}

/** For EXEC: why the transaction cannot run here, or null. */
export function transactionProblem(c: Context): string | null {
  const {engine, session} = c
  const bucket = session.transactionBucket
  if (bucket >= 0 && engine.roles.role[bucket] !== ROLE_SERVING) return movedError(engine, bucket, session)
  if (transactionLacksLease(c)) return ERR_NO_MASTER
  const isWrite = !failsWithoutBucket(session) && session.queue.some(({command}) => (command.bits & IS_WRITE) !== 0)
  return queueFenceError(c) ?? (isWrite ? writeRefusal(engine, bucket) : null)
}

export function rejectUnknown(c: Context): void {
  reject(c, unknownCommand(c))
  if (isFromBrowser(c)) c.session.closesAfterReply = true
}

/** Answers with an error before the request has run. Inside MULTI, this makes the later EXEC fail. */
function reject({session, engine, out}: Context, error: string): false {
  session.isTransactionBad ||= session.inTransaction
  if (!isPoller(session)) engine.stats.countError(error)
  out.error(error)
  return false
}

/** Like `reject`, and counts the rejection in the command's statistics. */
function refuse(c: Context, error: string): false {
  if (!isPoller(c.session)) c.command.rejectedCalls++
  return reject(c, error)
}

/** Like `refuse`. If the command is EXEC, this also aborts the transaction. */
function refuseOrAbort(c: Context, error: string): false {
  if (c.command.fullName !== 'exec') return refuse(c, error)
  c.command.rejectedCalls++
  abortTransaction(c, error)
  return false
}
