/**
 * The engine executes requests, and does a little background work when the driver calls for it. It is the only file
 * that knows all parts. It is deterministic: time and randomness come in, and effects go out through `Host`.
 *
 *   execute(session, request, out)   find the command -> admission.ts -> run -> reply bytes in `out`
 *   tick(now, unixMs)                timers (background.ts)
 *   work(budget)                     expiry, eviction, freeing, jobs, in steps of about `budget` nodes
 *
 * Hot path: `execute`, measured by `npm run bench`.
 */
import {keyBucket} from '../base/crc16.ts'
import {Prng} from '../base/prng.ts'
import {Background} from './background.ts'
import {Tuning} from './cluster/tuning.ts'
import {ClusterStats} from './commands/server/cluster-stats.ts'
import {Context, DONE, PARKED, WAITING} from './execution/context.ts'
import {
  IS_ADMIN,
  IS_READ_ONLY,
  IS_SEARCH,
  IS_SKIP_MONITOR,
  IS_UNCOUNTED,
  IS_WRITE,
  RUNS_SCRIPT,
  USES_DATABASE,
} from './execution/command/command.ts'
import {CommandTable} from './execution/command/command-table.ts'
import {ALL_COMMANDS} from './commands/all.ts'
import {HandedLogins} from './execution/session/handed-logins.ts'
import {Restrictions} from './execution/acl/restrictions.ts'
import {revoke} from './execution/cluster-wide/revoke.ts'
import {Users} from './execution/acl/users.ts'
import {jobOfBatch} from './routing/master/recorded-job.ts'
import {FencedRequests} from './execution/running/fenced-requests.ts'
import {Blocking} from './execution/waiting/blocking.ts'
import {Databases} from './execution/database/databases.ts'
import {leaveDatabase} from './execution/admission/enter-database.ts'
import {Effects} from './storage/changes/effects.ts'
import {isOutOfMemory} from './storage/changes/not-applied.ts'
import {EngineStats} from './execution/stats/engine-stats.ts'
import {Events} from './cluster/events/events.ts'
import {Eviction} from './cluster/reclaim/eviction.ts'
import {Expiry} from './cluster/reclaim/expiry.ts'
import {Faults} from './execution/faults/faults.ts'
import {failRequest} from './execution/running/fail-request.ts'
import {Keyspace} from './storage/keyspace/keyspace.ts'
import {jobListener, roleListener} from './execution/listeners.ts'
import {LookAhead} from './execution/look-ahead.ts'
import {monitorLine, asSent} from './execution/stats/monitor.ts'
import {Parking, finishJob, stepFirst} from './execution/waiting/parking.ts'
import type {Gate} from './cluster/replication/gate.ts'
import {Roles} from './cluster/replication/roles.ts'
import {TO_CLUSTER_PORT, TO_STANDALONE} from './execution/pubsub/message.ts'
import {PubSub} from './execution/pubsub/pubsub.ts'
import {Tracking} from './execution/tracking/tracking.ts'
import {Pause} from './execution/waiting/pause.ts'
import {Waits} from './execution/waiting/waits.ts'
import {PeerCalls} from './cluster/peer/calls.ts'
import {serveCall} from './commands/procedures.ts'
import {ClusterSettings} from './commands/server/config/config-cluster.ts'
import {admit, rejectUnknown} from './execution/admission/admission.ts'
import {Defrag} from './storage/keyspace/defrag.ts'
import {Scripting} from './execution/script/scripting.ts'
import {DatabaseSizes} from './execution/sizes/database-sizes.ts'
import {TagUsage} from './execution/database/tag-usage.ts'
import {Following} from './execution/database/following.ts'
import type {Command} from './execution/command/command.ts'
import type {Handler} from './execution/handlers.ts'
import type {BootstrapWait, BorrowedMap} from './execution/ports.ts'
import type {Host} from './execution/host.ts'
import type {Job} from './execution/waiting/parking.ts'
import {ReplyTooLargeError, type ReplyWriter} from '../resp/reply-writer.ts'
import {REPLY_OFF, REPLY_ON, REPLY_SKIP, REPLY_SKIP_NEXT, isPoller} from './execution/session/session.ts'
import {NO_DATABASE} from './execution/command/database-indexes.ts'
import {SENTINEL_PORT_COMMANDS, answerAsSentinel} from './commands/sentinel/sentinel-port.ts'
import {SentinelWatch} from './execution/sentinel/watch.ts'
import {noteWrite} from './execution/session/written-buckets.ts'
import {Runner} from './execution/script-runner/runner.ts'
import {Backups} from './execution/backup/backups.ts'
import {Undos} from './execution/undo/undos.ts'
import {PeerRelay} from './execution/pubsub/relay.ts'
import {MoveNotices} from './execution/topology/move-notices.ts'
import {followMap} from './execution/topology/follow-map.ts'
import {findSentinel} from './commands/sentinel/sentinel.ts'
import type {Session} from './execution/session/session.ts'
import type {Cluster} from './cluster/cluster.ts'
import type {Request} from '../resp/request.ts'
import type {RelayContext} from './cluster/engine-port.ts'
import type {ClusterMap} from './cluster/map/cluster-map.ts'
import type {MemberInfo} from './cluster/map/member.ts'
import {Search} from './execution/search/search.ts'
import {Commits} from './execution/commit/commits.ts'
import {Saves} from './execution/backup/saves.ts'
import {DatabaseRules} from './cluster/reclaim/database-rules.ts'
import {isAtLevel10} from './commands/shared/level.ts'

const FIRST_STEP_BUDGET = 1000
/** The byte '-', with which every error reply begins. */
const MINUS = 45

export interface EngineOptions {
  /** 40 hex digits. */
  readonly nodeId: string
  /** Seed of all randomness in the engine, 32 bits. */
  readonly seed: number
  /** Unix ms. */
  readonly now: number
  /**
   * The engine never deletes expired keys by itself: it replays another server's commands, which include the deletions.
   */
  readonly keepsExpired?: boolean
}

export class Engine {
  readonly nodeId: string
  readonly host: Host
  readonly keyspace: Keyspace
  readonly effects: Effects
  readonly events: Events
  readonly faults: Faults = new Faults(this)
  readonly eviction: Eviction
  readonly expiry: Expiry
  readonly defrag: Defrag
  readonly search: Search
  readonly parking: Parking
  /** Requests that are blocked on keys, such as BLPOP. */
  readonly blocking: Blocking
  /** Requests that are answered later, and wait for something other than a key. */
  readonly waits: Waits
  readonly commits: Commits
  /** This node's role for each bucket. Without a cluster it is master of all buckets. */
  readonly roles: Roles
  /** Delays a reply until its data is replicated and the lease is valid. Null without a cluster. */
  gate: Gate | null = null
  /** Relays published messages to the other nodes. Null without a cluster. */
  relay: PeerRelay | null = null
  cluster: Cluster | null = null
  readonly databases = new Databases()
  readonly tagUsage: TagUsage = new TagUsage(this)
  readonly following = new Following()
  readonly databaseSizes: DatabaseSizes = new DatabaseSizes(this)
  readonly sentinel: SentinelWatch
  readonly pause = new Pause()
  readonly pubsub: PubSub
  readonly tracking: Tracking
  readonly calls: PeerCalls = new PeerCalls(this, (...call) => serveCall(this, ...call))
  readonly settings: ClusterSettings = new ClusterSettings(this)
  readonly clusterStats: ClusterStats = new ClusterStats(this)
  readonly random: Prng
  readonly table = new CommandTable(ALL_COMMANDS)
  readonly stats = new EngineStats()
  /** Sessions that sent MONITOR. */
  readonly monitors = new Set<Session>()
  readonly users: Users = new Users(this.table, (changes) => revoke(this, changes))
  readonly handedLogins: HandedLogins = new HandedLogins(this)
  readonly restrictions = new Restrictions(this.table)
  /** True while the node loads its data from disk. */
  isReading = false
  bootstrap: BootstrapWait | null = null
  /** Another node's cluster map, used during startup. Null if this node has its own map, or knows no other node. */
  borrowedMap: BorrowedMap | null = null
  readonly backups: Backups = new Backups(this)
  readonly saves: Saves = new Saves(this)
  readonly undos: Undos = new Undos(this)
  readonly tuning = new Tuning()
  /**
   * Why this node cannot write its Raft state to disk, and how to fix that; empty if it can. While this is set, the
   * node does not vote.
   */
  diskProblem = ''
  /** The budget of a job's first step, in keyspace nodes. The rest runs in the background while the session waits. */
  firstStepBudget = FIRST_STEP_BUDGET

  readonly lookAhead: LookAhead
  /** Null until a client has used a script or a function. */
  startedScripting: Scripting<Context> | null = null

  /** The context of the running request. During a step of a hold, this is the hold's context. */
  #context: Context
  readonly #background: Background = new Background(this)
  #sentinelTable: CommandTable | null = null

  constructor(options: EngineOptions, host: Host) {
    this.nodeId = options.nodeId
    this.host = host
    this.random = new Prng(options.seed)
    this.keyspace = new Keyspace(this.random.next32(), options.now)
    this.lookAhead = new LookAhead(this.keyspace, this.stats.buckets)
    this.effects = new Effects(this.keyspace, {
      mayExpire: options.keepsExpired ? () => false : (bucket, node) => this.#mayExpire(bucket, node),
      publish: (channel, message, isOfDatabase) =>
        void this.pubsub.publish(channel, message, isOfDatabase ? TO_STANDALONE : TO_CLUSTER_PORT),
      indexOf: (tag) => this.databases.indexOf(tag),
    })
    this.parking = new Parking(host, this.effects, this.faults, jobListener(this))
    this.events = new Events(this, options.now)
    this.waits = new Waits(host, this.faults)
    this.commits = new Commits(this)
    this.roles = new Roles(this.parking, roleListener(this))
    this.pubsub = new PubSub(host, () => this.#runningSession)
    this.sentinel = new SentinelWatch(this, host)
    this.blocking = new Blocking(host, this.effects.watches, new FencedRequests(this))
    this.tracking = new Tracking(this, this.effects.watches)
    this.keyspace.compressor.mustFitPlain = () => !isAtLevel10(this)
    this.eviction = new Eviction(this, new DatabaseRules(this.keyspace, this.databases), this.random.fork())
    this.expiry = new Expiry(this.effects, this.roles, this.pause)
    this.defrag = new Defrag(this.keyspace)
    this.search = new Search(this)
    this.#context = new Context(this, this.effects)
    this.setTime(options.now)
  }

  dropSpareCopies(): boolean {
    return this.cluster?.bucketRoles.stale.makeRoom() ?? false
  }

  get scripting(): Scripting<Context> {
    return (this.startedScripting ??= new Scripting(this, new Runner(this, this.random.next32())))
  }

  tableOf({isOfSentinelPort}: Session): CommandTable {
    return isOfSentinelPort ? (this.#sentinelTable ??= new CommandTable(SENTINEL_PORT_COMMANDS)) : this.table
  }

  /** True until all data is in memory and in the log. Meanwhile only commands that need no data are answered. */
  get isLoading(): boolean {
    return this.isReading || (this.cluster !== null && this.cluster.replica.isLoading)
  }

  openRelay(context: RelayContext): PeerRelay {
    return (this.relay = new PeerRelay(this.pubsub, context))
  }

  openMoveNotices(): MoveNotices {
    return new MoveNotices(this.host)
  }

  followMap(map: ClusterMap, self: MemberInfo): void {
    followMap(this, map, self)
    this.undos.follow(map)
  }

  /** The session whose request is running, also in a step of a hold. Null during other background work. */
  get #runningSession(): Session | null {
    return this.waits.isInRequest || this.parking.stepping !== null ? this.#context.session : null
  }

  /** The command that was executed last. Use this only after a command has run. */
  get lastCommand(): Command {
    return this.#context.command
  }

  /** Removes the last command from this node's statistics, because the other end of the session's tunnel counts it. */
  uncountLast(): void {
    if (this.lastCommand.calls === 0 || isPoller(this.#context.session)) return
    this.lastCommand.calls--
    this.stats.uncountCommand()
  }

  /** The driver calls this before each input. `unixMs`: wall clock, whole ms. */
  setTime(unixMs: number): void {
    this.#context.now = unixMs
    this.effects.time = unixMs
    this.keyspace.usage.clock = Math.floor(unixMs / 1000)
  }

  /** Unix ms of the last input. */
  get now(): number {
    return this.#context.now
  }

  /**
   * Executes one request, writes its reply to `out`, and returns a verdict:
   *
   *   DONE        the request is answered
   *   PARKED      it has not run. The driver passes it again after `Host.wake`
   *   WAITING     `Host.complete` answers it later. The session's next request must wait until then
   *   ELSEWHERE   it has not run. The driver forwards it to the master of its database
   */
  execute(session: Session, request: Request, out: ReplyWriter): number {
    if (request.argc === 0) return DONE
    const context = this.#context
    const start = out.pos
    const {footprint} = this.effects
    const mark = footprint.open()
    this.waits.isInRequest = true
    try {
      this.#dispatch(context, session, request, out)
    } catch (error) {
      // Rethrow if data has changed, because an error reply would imply that nothing has.
      if (error instanceof ReplyTooLargeError && (footprint.hasGrown(mark) || !isOutOfMemory(error))) throw error
      failRequest(context, error, start, mark)
    } finally {
      this.waits.isInRequest = false
      footprint.close(mark)
    }
    if (session.isOfSentinelPort) return context.verdict
    if (this.tracking.owesKeys) this.tracking.tellOwed()
    if (context.verdict === PARKED) {
      if (session.database !== NO_DATABASE) leaveDatabase(context)
      out.rewind(start)
      return PARKED
    }
    session.activeAt = context.now
    if (session.replyMode !== REPLY_ON) this.#muteReply(context, start)
    this.keyspace.watcher?.catchUp()
    if (this.blocking.isReady) this.#serveBlocked(session)
    if (this.keyspace.compressed.hasLoans) this.#background.endLoans()
    return context.verdict
  }

  /**
   * Serves blocked clients. Closes the session's batch first, so that their changes do not join its group of records.
   */
  #serveBlocked({batch}: Session): void {
    batch?.close()
    this.blocking.serve()
  }

  #dispatch(context: Context, session: Session, request: Request, out: ReplyWriter): void {
    out.proto = session.proto
    context.session = session
    context.request = request
    context.out = out
    context.verdict = DONE
    context.hasFailed = false
    context.isConfirmed = false
    request.isTagged = false
    if (session.isOfSentinelPort) return void (context.verdict = answerAsSentinel(context))
    if (session.tracking !== null) this.tracking.current = session
    const command = this.table.find(request) ?? findSentinel(context)
    if (command === null) rejectUnknown(context)
    else if (admit(context, command)) {
      if (session.batch !== null) session.batch.run(context, this.#runAdmitted)
      else this.#run(context, context.command)
    }
    if (session.tracking !== null) this.#endTracked(context, command)
  }

  /**
   * Drops the subscriptions and tracking of a session that has sent its last request. Its connection may stay open a
   * moment longer.
   */
  leave(session: Session): void {
    session.isGone = true
    const {pubsub} = session.isOfSentinelPort ? this.sentinel : this
    pubsub.forget(session)
    this.tracking.leave(session)
  }

  /** Releases all state of a session whose connection has closed. */
  disconnect(session: Session): void {
    this.effects.watches.unwatch(session)
    this.gate?.forget(session)
    this.monitors.delete(session)
    if (!session.isGone) this.leave(session)
    this.parking.forget(session)
    this.blocking.forget(session)
    this.waits.forget(session)
    this.backups.forget(session)
    this.undos.forget(session)
    this.startedScripting?.forget(session)
  }

  /** Runs a queued command of a transaction, whose checks were made when it was queued. */
  runQueued(command: Command, request: Request): void {
    const context = this.#context
    const outer = context.request
    const outerCommand = context.command
    context.request = request
    const first = command.firstKeyOf(request)
    const {database} = context
    if (database !== null && (command.bits & USES_DATABASE) === 0) context.bucket = -1
    else if (database !== null) context.bucket = database.isSpread ? context.session.transactionBucket : database.bucket
    else context.bucket = first === 0 || request.argc <= first ? -1 : this.bucketOfArgument(request, first)
    try {
      this.#run(context, command)
    } finally {
      context.request = outer
      context.command = outerCommand
    }
  }

  /** Runs one step of a hold. The step's commands use the given context, and therefore its frozen clock. */
  within<T>(context: Context, work: () => T): T {
    const outer = this.#context
    const {current} = this.tracking
    const {source} = this.pubsub
    this.#context = context
    this.pubsub.source = context.session.batch ?? source
    this.tracking.current = context.session.tracking === null ? null : context.session
    try {
      return work()
    } finally {
      this.#context = outer
      this.pubsub.source = source
      this.tracking.current = current
    }
  }

  /** Runs a script's command in the script's context. The caller has already made the admission checks. */
  runInScript(context: Context, command: Command): void {
    this.#perform(context, command)
    if (this.monitors.size > 0) this.feedMonitors(context, 'lua')
  }

  /** Runs a call of a transaction over several buckets. The entry node has already made the admission checks. */
  runInBranch(context: Context, command: Command): void {
    const replyStart = context.out.pos
    this.#perform(context, command)
    if (command.firstKey !== 0 && context.bucket >= 0) this.#countInBucket(context, replyStart)
  }

  /** Passes on the changes that were made outside of `execute`. */
  afterCommit(): void {
    if (this.tracking.owesKeys) this.tracking.tellOwed()
    this.keyspace.watcher?.catchUp()
    if (this.blocking.isReady) this.blocking.serve()
  }

  /** Runs timers and periodic upkeep. The driver calls this about ten times a second. */
  tick(unixMs: number): void {
    this.setTime(unixMs)
    this.#background.tick(unixMs)
  }

  /** A random number, 0 <= x < 1. */
  chance(): number {
    return this.random.next32() / 2 ** 32
  }

  get hasWork(): boolean {
    return this.#background.hasWork
  }

  #mayExpire(bucket: number, node: number): boolean {
    const {roles, effects} = this
    const isOurs = roles.isServing(bucket) || effects.uncommitted !== null
    return isOurs && !this.#isStill && !roles.isFenced(bucket, node) && effects.takesChanges(bucket)
  }

  /**
   * True if keys must not expire, because writes are paused. A write that still runs, as in a transaction that contains
   * CLIENT PAUSE, may delete expired keys.
   */
  get #isStill(): boolean {
    return this.pause.isOn && (this.#context.command.bits & IS_WRITE) === 0 && !this.effects.isTentative
  }

  /** Does background work on at most about `budget` keyspace nodes. Returns true if more work is ready now. */
  work(budget: number): boolean {
    return this.#background.work(budget)
  }

  /**
   * Runs a job's first step at once; most jobs end there. Further steps run in the background while the session waits
   * for its reply. A transaction or long script runs the steps itself, and a short script runs the job to its end.
   */
  startJob(context: Context, plainJob: Job): void {
    const {session} = context
    const job = session.batch === null ? plainJob : jobOfBatch(context, session.batch, plainJob)
    if (context.spend !== null) finishJob(job, context.spend)
    stepFirst(job, this.firstStepBudget, this.effects.footprint)
    if (job.isDone) return this.#replyOf(job, context)
    if (session.inTransaction) return void (context.pending = job)
    context.verdict = WAITING
    this.parking.start(session, job, this.parking.keysOf(context.command, context.request))
    this.host.requestWork()
  }

  #replyOf(job: Job, context: Context): void {
    const {out} = context
    const start = out.pos
    job.reply(out)
    if (out.pos === start || out.buf[start] !== MINUS) return
    context.hasFailed = true
    this.stats.countError(out.buf.toString('latin1', start + 1, out.pos))
  }

  /** Bucket of the key that is argument `i`. */
  bucketOfArgument(request: Request, i: number): number {
    return keyBucket(request.buf, request.off[i]!, request.len[i]!)
  }

  /** CLIENT UNPAUSE: lets the paused requests run, unless a shutdown also pauses them. */
  unpause(): void {
    this.pause.end()
    this.parking.wakePaused()
  }

  /**
   * Ends the write pause of a shutdown. If `isStopping`, the paused writes are refused because the node is about to
   * exit. Otherwise they run.
   */
  release(isStopping: boolean): void {
    if (isStopping) this.pause.refuse()
    else this.pause.release()
    this.parking.wakePaused()
  }

  readonly #runAdmitted = (): void => this.#run(this.#context, this.#context.command)

  #run(context: Context, command: Command): void {
    context.session.lastCommand = command.fullName
    const replyStart = context.out.pos
    if (!this.#perform(context, command)) return
    if (command.firstKey !== 0 && context.bucket >= 0) this.#countInBucket(context, replyStart)
    if (this.monitors.size > 0 && (command.bits & (IS_SKIP_MONITOR | IS_ADMIN)) === 0) this.feedMonitors(context)
  }

  /** Calls the command's handler and counts the call. Returns false if the request will be tried again. */
  #perform(context: Context, command: Command): boolean {
    context.command = command
    context.hasFailed = false
    const {bucket, session} = context
    const {unused} = this.tagUsage
    if (bucket >= 0 && (session.database === NO_DATABASE ? unused.cluster : unused.databases)[bucket] !== 0)
      this.tagUsage.noteCommand(session.database, command, context.request)
    const run = command.run as Handler
    run(context)
    if (context.session.tracking?.remembers && context.bucket >= 0) this.#remember(context, command)
    if (context.session.database === NO_DATABASE) noteWrite(context.session, command, context.bucket)
    // A hold reports its buckets to the gate only when it replies, because other sessions' replies leave meanwhile.
    if (this.gate !== null && this.effects.uncommitted === null) this.#touch(this.gate, context, command)
    if (context.verdict === PARKED || session.strayed !== null) return false
    if ((command.bits & IS_UNCOUNTED) !== 0 || context.isOfBranch || isPoller(context.session)) return true
    command.calls++
    this.stats.commandsEver++
    if (context.hasFailed) command.failedCalls++
    return true
  }

  #countInBucket({bucket, request, session, out, command}: Context, replyStart: number): void {
    if (session.database !== NO_DATABASE) this.databases.of(session.database).requestCount++
    if (this.stats.hotKeys.isOn) this.stats.hotKeys.count(command, request)
    this.stats.buckets.count(bucket, request, session.replyMode === REPLY_ON ? out.pos - replyStart : 0)
  }

  /** Records the keys that a tracking client has just read and may cache. A PARKED request is recorded when it runs. */
  #remember({session, request, bucket, verdict}: Context, command: Command): void {
    if ((command.bits & (IS_READ_ONLY | RUNS_SCRIPT)) !== IS_READ_ONLY || command.firstKey === 0 || verdict === PARKED)
      return
    this.tracking.remember(session, command, request, bucket)
  }

  /**
   * Ends the effect of CLIENT CACHING, which covers the next command or transaction. A PARKED command does not use it
   * up.
   */
  #endTracked({session, verdict}: Context, command: Command | null): void {
    this.tracking.current = null
    if (session.inTransaction || verdict === PARKED || command?.spec.name === 'client') return
    session.tracking!.didRemember = session.tracking!.remembers
    session.tracking!.isExcepted = false
  }

  /** Reports to the gate which data the reply depends on: the command's keys, its bucket, or all buckets. */
  #touch(gate: Gate, context: Context, command: Command): void {
    // A script's commands and a search report their buckets themselves.
    if ((command.bits & (RUNS_SCRIPT | IS_SEARCH)) !== 0) return
    const isWrite = (command.bits & IS_WRITE) !== 0
    if (command.firstKey !== 0 && context.bucket >= 0) gate.touch(context.bucket, isWrite, command, context.request)
    else if (context.bucket >= 0 && context.session.database !== NO_DATABASE) gate.touch(context.bucket, isWrite)
    else if (isWrite) gate.touchAll(true)
    // A late reply in the spread database comes from masters, each of which gates its own share.
    else if ((command.bits & IS_READ_ONLY) !== 0 && !(context.verdict === WAITING && context.database?.isSpread))
      gate.touchAll(false)
  }

  #muteReply({session, out, verdict, isConfirmed}: Context, start: number): void {
    const isMuted = !isConfirmed && (session.replyMode === REPLY_OFF || session.replyMode === REPLY_SKIP)
    session.isAnswerMuted = isMuted && verdict !== DONE
    if (isMuted) out.rewind(start)
    if (session.replyMode === REPLY_SKIP) session.replyMode = REPLY_ON
    else if (session.replyMode === REPLY_SKIP_NEXT) {
      out.rewind(start)
      session.replyMode = REPLY_SKIP
    }
  }

  feedMonitors(context: Context, from = context.session.address): void {
    if (this.monitors.size === 0) return
    const line = monitorLine(context.now, context.session.database, from, asSent(this.table, context.request))
    for (const monitor of this.monitors) this.host.push(monitor, (out) => out.simple(line))
  }
}
