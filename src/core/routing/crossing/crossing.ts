/**
 * Drives a session's requests over several buckets of the spread database, one after the other. Each is a transaction
 * (docs/internals/transactions.md), which is tried until it has an outcome:
 *
 *   another sender may have had it run     the home is asked for its receipt first
 *   a try has a setback                    it is tried again, with its old age
 *   all branches have voted                the home decides, unless nothing was changed
 *   a blocking command has found nothing   it sleeps until a master wakes it
 */
import {ERR_NO_MASTER, type HandBackReason} from '../../../protocol/kvbatch.ts'
import {ERR_SWAPPED} from '../../../protocol/spread-rules.ts'
import {isErrorReply} from '../../../resp/reply-elements.ts'
import {ReplyWriter} from '../../../resp/reply-writer.ts'
import {encodeRequest} from '../../../resp/request-encoder.ts'
import {endWatches} from '../../execution/admission/transaction-queue.ts'
import {IS_READ_ONLY, RUNS_SCRIPT} from '../../execution/command/command.ts'
import {Context} from '../../execution/context.ts'
import {homeOfCommands} from '../../execution/database/crossing.ts'
import {countCall} from '../../execution/script-runner/crossing-script.ts'
import {NO_BUCKET, type QueuedCommand} from '../../execution/session/session.ts'
import {unblockedReply} from '../../execution/waiting/blocking.ts'
import {CONTROL_REFUSE, isSetback} from '../branch-protocol.ts'
import {stateOf, type MasterStream} from '../outgoing/master-stream.ts'
import {noMasterError, type Addressee} from '../sender/batch-sender.ts'
import {controlRequest} from '../stream-protocol.ts'
import {Decider, type DeciderDispatch} from './decider.ts'
import {bucketOfKey, errorReply, isNull, wordsOf} from './plan.ts'
import {sleepOf, type Sleep} from './pops.ts'
import {hasWaitedTooLong, tryAgain} from './setbacks.ts'
import {denialOf, planOfTask, type CrossingRequest, type Task} from './task.ts'
import {MANY_BUCKETS_MIN, Try} from './try.ts'
import {Turn, type Turns} from './turns.ts'
import {declaredBuckets} from './request-plans.ts'
import {WHOLE_PLANS} from './whole-plans.ts'
import type {SessionStreams, StreamListener} from '../outgoing/session-streams.ts'
import type {PassedAttempts} from '../sender/passed-attempts.ts'

/** A read holds its buckets after this many peeks have met newer values. */
const PEEKS_MAX = 2
const LOOK_AGAIN_MS = 1000
const COPIED_BYTES_MAX = 256 * 1024

export interface CrossingDispatch extends DeciderDispatch {
  /** An id that no transaction of any node has had. */
  newTransactionId(): string
  readonly turns: Turns
}

export interface CrossingClient extends Pick<Addressee, 'relayPieces' | 'relay' | 'answered' | 'executed'> {
  blocked(): void
  paused(): void
  /** Takes back a blocking request whose database is no longer spread. */
  blockAgain(queued: QueuedCommand, waitedMs: number): void
}

export class Crossing implements StreamListener {
  /** Set if the request belongs to another sender's batch. It is then the only one. */
  passed: PassedAttempts | null = null
  readonly #dispatch: CrossingDispatch
  readonly #streams: SessionStreams
  readonly #client: CrossingClient
  readonly #decider: Decider
  readonly #context: Context
  readonly #requests: CrossingRequest[] = []
  #task: Task | null = null
  #try: Try | null = null
  #turn: Turn | null = null

  constructor(dispatch: CrossingDispatch, streams: SessionStreams, client: CrossingClient) {
    const {engine} = dispatch
    this.#dispatch = dispatch
    this.#streams = streams
    this.#client = client
    this.#decider = new Decider(dispatch, streams)
    this.#context = Object.assign(new Context(engine, engine.effects), {
      session: streams.session,
      out: new ReplyWriter(256),
    })
    streams.listener = this
  }

  get isWaiting(): boolean {
    return this.#task !== null
  }

  /** True while CLIENT PAUSE holds the request. */
  get isPaused(): boolean {
    return this.#dispatch.engine.commits.paused.has(this.#streams.session)
  }

  set isPaused(isPaused: boolean) {
    this.#dispatch.engine.commits.paused[isPaused ? 'add' : 'delete'](this.#streams.session)
  }

  /** When the client sent its blocking request, in monotonic ms. Null if the request is not one. */
  get blockedSince(): number | null {
    return this.#task?.sleep ? this.#task.beganAt : null
  }

  add(request: CrossingRequest): void {
    this.#requests.push(request)
    if (this.#task === null) this.#beginNext()
  }

  #beginNext(): void {
    const {engine, loop} = this.#dispatch
    const request = this.#requests.shift()!
    const {commands, isTransaction} = request
    const task: Task = (this.#task = {
      request,
      home: homeOfCommands(commands),
      mayWrite: !commands.every(({command}) => (command.bits & IS_READ_ONLY) !== 0) || this.#isWatching(request),
      sleep: isTransaction ? null : sleepOf(commands[0]!),
      since: engine.now,
      beganAt: loop.now() - (this.passed?.header.waitedMs ?? 0),
      buckets: null,
      holdsFirst: false,
      takesAll: commands.some(({command}) => command.fullName in WHOLE_PLANS),
      inWay: new Set(),
      afterCommit: [],
      largeSteps: new WeakMap(),
      stuck: null,
      peekCount: 0,
      rephrased: null,
      state: 'busy',
      hasSlept: false,
      recalled: null,
      usesThread: false,
      refuseWith: (error) => this.#try?.links.forEach((link) => link.tell(controlRequest(CONTROL_REFUSE, error))),
    })
    this.#dispatch.soon({send: () => this.#task === task && this.#begin(task)})
  }

  #isWatching({isTransaction}: CrossingRequest): boolean {
    const {watched, watchesElsewhere} = this.#streams.session
    return isTransaction && (watched.size > 0 || watchesElsewhere)
  }

  #begin(task: Task): void {
    const {passed} = this
    if (passed === null || passed.header.attempt === 1 || passed.header.first >= passed.header.writeEnd)
      return this.#tryNow(task)
    this.#decider.lookUp(task.request.database, task.home, passed, (outcome) => {
      if (typeof outcome === 'string') this.#tryNow(task)
      else this.#answerWith(outcome)
    })
  }

  #tryNow(task: Task): void {
    const {engine, turns} = this.#dispatch
    const {commands} = task.request
    task.state = 'busy'
    if (mayPeek(task)) return this.#beginTry(task)
    this.#turn = new Turn(() => this.#beginTry(task))
    task.buckets ??= new Set(commands.flatMap(declaredBuckets))
    task.holdsFirst ||= task.takesAll || task.buckets.size >= MANY_BUCKETS_MIN
    if (turns.take(this.#turn, task.buckets)) engine.commits.counts.waits++
  }

  #dropTry(): void {
    if (this.#turn !== null) this.#dispatch.turns.end(this.#turn)
    this.#try = this.#turn = null
  }

  #beginTry(task: Task): void {
    const dispatch = this.#dispatch
    const {engine} = dispatch
    const streams = this.#streams
    const {session} = streams
    const {commands, isTransaction, database, isExcepted} = task.request
    if (!engine.databases.of(database).isSpread || !dispatch.sendsBatches) return this.#swapped(task)
    if (engine.pause.isRefusing) return this.#giveUp(ERR_NO_MASTER)
    if (task.request.refusal) return this.#refuse(task, task.request.refusal)
    const denied = denialOf(this.#context, task.request)
    if (denied !== null) return this.#refuse(task, `NOPERM ${denied}`)
    if (isTransaction && (session.isDirty || this.passed?.header.isWatchLost))
      return this.#setBack(task, 'dirty', NO_BUCKET)
    // A command with keys does not change its session.
    const keepsState = !isExcepted && (!isTransaction || commands.every(({command}) => command.firstKey !== 0))
    this.#try = new Try(dispatch, streams, planOfTask(this.#context, engine, task, mayPeek(task)), {
      home: {id: dispatch.newTransactionId(), bucket: task.home, epoch: engine.cluster?.map.epoch[task.home] ?? 0},
      since: task.since,
      now: task.holdsFirst ? 0 : engine.now,
      database,
      state: keepsState ? (streams.state ||= stateOf(session)) : stateOf(session, isExcepted),
      keepsState,
      mayWrite: task.mayWrite,
      mayPeek: mayPeek(task),
      watched: this.#isWatching(task.request)
        ? Array.from(session.watched, (key) => bucketOfKey(Buffer.from(key, 'latin1')))
        : null,
      sleep: task.sleep,
      inWay: task.inWay,
      ended: (failure, bucket) =>
        failure === null ? this.#voted(task, this.#try!) : this.#setBack(task, failure, bucket),
    })
    this.#try.advance()
  }

  #voted(task: Task, attempt: Try): void {
    const {commits, databases} = this.#dispatch.engine
    const hasEffect = attempt.messages.length > 0 || attempt.links.some(({vote}) => vote!.hasChanges)
    const [first] = task.request.commands
    this.isPaused = false
    if (!task.request.isTransaction && attempt.staysHome) databases.strays.stayed(first!, this.#dispatch.loop.now())
    // The home's hold is confirmed by the decision alone, unless it has voted after all others had their buckets.
    if (!task.mayWrite || (!hasEffect && attempt.holdsAll)) {
      if (task.mayWrite) for (const link of attempt.links) link.abort()
      return this.#succeed(task, attempt.reply!)
    }
    // A blocking request that has found nothing goes on, so this is not the write of another sender's batch.
    const passed = task.sleep !== null && isNull(attempt.reply!) ? null : this.passed
    this.#decider.decide(task.request.database, attempt, passed, (outcome) => {
      if (outcome === 'aborted') return this.#setBack(task, 'away', task.home)
      if (outcome !== 'committed') return this.#answerWith(outcome)
      commits.counts.transactions++
      this.#succeed(task, attempt.reply!)
    })
  }

  #succeed(task: Task, reply: Buffer): void {
    const {commands, isTransaction, isOwn} = task.request
    if (task.sleep !== null && isNull(reply)) return this.#sleep(task, task.sleep)
    for (const work of task.afterCommit) work()
    if (isOwn) return this.#answer(reply)
    for (const queued of commands) countCall(this.#context, queued)
    if (!isTransaction && isErrorReply(reply)) commands[0]!.command.failedCalls++
    this.#answerWith(reply)
  }

  #setBack(task: Task, reason: string, bucket: number): void {
    const {engine} = this.#dispatch
    if (reason === 'slow') task.inWay.add(bucket)
    if (reason === 'slow' || reason === 'late') {
      task.holdsFirst = true
      task.takesAll ||= this.#try!.takesAll
      task.buckets = task.buckets!.union(this.#try!.buckets)
    }
    this.#dropTry()
    if (!isSetback(reason)) return this.#refuse(task, reason)
    if (reason === 'dirty') return this.#answer(Buffer.from(unblockedReply(this.#streams.session.proto, false)))
    if (reason === 'changed' || reason === 'held') task.peekCount += reason === 'held' ? PEEKS_MAX : 1
    else engine.commits.counts.retries++
    if (reason !== 'away') task.stuck = null
    else if (hasWaitedTooLong(this.#dispatch, task, bucket, this.passed !== null))
      return this.#giveUp(noMasterError(engine, bucket))
    const isNewPause = reason === 'client-pause' && !this.isPaused
    this.isPaused = reason === 'client-pause'
    tryAgain(this.#dispatch, task, reason, () => {
      if (this.#task !== task) return
      if (task.recalled) this.#sleep(task, task.sleep!)
      else this.#tryNow(task)
    })
    if (isNewPause) this.#client.paused()
  }

  #sleep(task: Task, {timeoutMs, looksAgain}: Sleep): void {
    const {loop} = this.#dispatch
    const {rephrased, recalled} = task
    this.#dropTry()
    task.stuck = task.rephrased = null
    if (recalled !== null) return this.#end(recalled)
    if (rephrased !== null && this.passed !== null) return this.#handBack('unserved', encodeRequest(wordsOf(rephrased)))
    if (rephrased !== null) task.request.commands = [{...task.request.commands[0]!, request: rephrased}]
    const leftMs = task.beganAt + timeoutMs - loop.now()
    if (leftMs <= 0) return this.#timeOut(task)
    if (task.state === 'woken') return this.#dispatch.soon({send: () => this.#task === task && this.#tryNow(task)})
    task.state = 'asleep'
    if (task.hasSlept) return
    task.hasSlept = true
    this.#dispatch.engine.commits.blocked.add(this.#streams.session)
    this.#lookLater(task, timeoutMs, looksAgain)
    this.#client.blocked()
  }

  /** One timer at a time, and none for long, because it keeps the request in memory. */
  #lookLater(task: Task, timeoutMs: number, looksAgain: boolean): void {
    const {loop} = this.#dispatch
    const leftMs = (): number => task.beganAt + timeoutMs - loop.now()
    if (timeoutMs === Infinity && !looksAgain) return
    loop.after(Math.max(1, Math.min(leftMs(), LOOK_AGAIN_MS)), () => {
      if (this.#task !== task) return
      if (leftMs() > 0) this.#lookLater(task, timeoutMs, looksAgain)
      if (leftMs() <= 0 && task.state === 'asleep') this.#timeOut(task)
      else if (looksAgain) this.woken()
    })
  }

  #timeOut(task: Task): void {
    countCall(this.#context, task.request.commands[0]!)
    this.#answer(Buffer.from(unblockedReply(this.#streams.session.proto, false)))
  }

  woken(): void {
    const task = this.#task
    if (task === null || task.sleep === null) return
    const wasAsleep = task.state === 'asleep'
    task.state = 'woken'
    if (wasAsleep) this.#dispatch.soon({send: () => this.#task === task && this.#tryNow(task)})
  }

  wounded(id: string): void {
    this.#try?.wounded(id)
  }

  lost(master: MasterStream, wasSleeping: boolean): void {
    if (wasSleeping) this.woken()
    this.#try?.lost(master)
  }

  /** Ends a blocking request with this reply, or with none. `then` is not called if the request is served first. */
  recall(reply: string | null, then?: () => void): void {
    const task = this.#task!
    task.recalled = () => {
      then?.()
      if (reply !== null) this.#client.relay(Buffer.from(reply), 0, reply.length)
    }
    if (task.state !== 'asleep') return
    task.state = 'busy'
    this.#dispatch.soon({send: () => this.#task === task && this.#sleep(task, task.sleep!)})
  }

  #refuse({request}: Task, error: string): void {
    const isWhole = !request.isTransaction || error.startsWith('CLUSTERDOWN')
    const text = isWhole ? error : `EXECABORT Transaction discarded because of: ${error.replace(/^ERR /, '')}`
    this.#dispatch.engine.stats.countError(text)
    this.#answer(errorReply(text))
  }

  /** A client that blocks goes on waiting, for the keys that its database has now. */
  #swapped(task: Task): void {
    if (task.sleep === null || this.passed !== null || this.#requests.length > 0) return this.#giveUp(ERR_SWAPPED)
    if (task.recalled !== null) return this.#end(task.recalled)
    this.#end(() => this.#client.blockAgain(task.request.commands[0]!, this.#dispatch.loop.now() - task.beganAt))
  }

  #giveUp(error: string): void {
    if (this.passed !== null) return this.#handBack('back')
    this.#dispatch.engine.stats.countError(error)
    this.#answer(errorReply(error))
  }

  #handBack(reason: HandBackReason, rephrased?: Buffer): void {
    const passed = this.passed!
    passed.end(reason, 0, rephrased)
    this.#answer(errorReply(passed.finalError()!))
  }

  /** For a reply that shows whether a transaction has run. */
  #answerWith(reply: Buffer): void {
    this.#answer(reply, this.#task!.request.isTransaction && /^\*\d/.test(reply.toString('latin1', 0, 2)))
  }

  #answer(reply: Buffer, hasRunQueue = false): void {
    const {engine} = this.#dispatch
    if (this.#task!.request.isTransaction) {
      endWatches({session: this.#streams.session, effects: engine.effects})
      this.#streams.unwatch()
    }
    if (hasRunQueue) this.#client.executed()
    if (reply.length > COPIED_BYTES_MAX) this.#client.relayPieces([reply])
    else this.#client.relay(reply, 0, reply.length)
    this.#end()
  }

  #end(then?: () => void): void {
    this.#streams.stopSleeping()
    this.#dropTask()
    then?.()
    if (this.#requests.length > 0) this.#beginNext()
    else this.#client.answered()
  }

  /** Drops all requests. The caller must close the session's streams too. */
  close(): void {
    this.#try?.close()
    this.#decider.close()
    this.#requests.length = 0
    this.#dropTask()
  }

  #dropTask(): void {
    this.#dropTry()
    this.#task = null
    this.isPaused = false
    this.#dispatch.engine.commits.blocked.delete(this.#streams.session)
  }
}

function mayPeek({mayWrite, sleep, peekCount, request}: Task): boolean {
  if (mayWrite || sleep !== null || peekCount >= PEEKS_MAX) return false
  return request.commands.every(({command}) => command.firstKey !== 0 && (command.bits & RUNS_SCRIPT) === 0)
}
