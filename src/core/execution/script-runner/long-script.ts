/**
 * A script that did not end within its first run (runner.ts). It runs again from its beginning, in a thread, under a
 * hold (running/hold.ts). This job executes the commands that the thread asks for. The functions of a kept library
 * (script/libraries.ts) always run in this way, one at a time, in the keeper thread.
 *
 * Why a thread: generators cannot yield inside `pcall`, a metamethod, `table.sort` or `cjson.decode`, and make a loop
 * of calls 20 times slower.
 */
import {SCRIPT_CHANGES_BYTES_MAX, SCRIPT_MEMORY_BYTES_MAX} from '../../../constants.ts'
import {ReplyTooLargeError, ReplyWriter} from '../../../resp/reply-writer.ts'
import {Request, copyRequest} from '../../../resp/request.ts'
import {clientText} from '../../cluster/events/wording.ts'
import {UncommittedMessages} from '../pubsub/pubsub.ts'
import {asSent} from '../stats/monitor.ts'
import {shownArguments} from '../stats/slowlog.ts'
import {BucketHeld, Calls, ERR_KEYS_IN_USE, KeyFenced, Crossed, FIRST_KEY, noteStray} from './calls.ts'
import * as talk from '../script/thread-talk.ts'
import {assert} from '../../../base/assert.ts'
import {Hold} from '../running/hold.ts'
import type {Command} from '../command/command.ts'
import type {CommandPort, Context} from '../context.ts'
import type {Job} from '../waiting/parking.ts'
import type {Rights} from './calls.ts'
import type {Program} from '../script/program.ts'
import type {RunningScript} from '../script/running-scripts.ts'
import type {Message, ScriptThread} from '../script-threads.ts'
import type {QueuedCommand} from '../session/session.ts'

/** The budget cost of one message from the thread. Every BYTES_PER_NODE bytes cost one more unit. */
const MESSAGE_COST = 10
const BYTES_PER_NODE = 1024
/** The budget cost of a poll that gets no complete message: a part of a large one, or a short wait for the thread. */
const WAIT_COST = 100
const MB = 2 ** 20

export const OUT_OF_MEMORY = `ERR not enough memory: a script may take ${SCRIPT_MEMORY_BYTES_MAX / MB} MB. It was killed`
export const KEEPER_FULL = `ERR not enough memory: a function and the variables of all libraries may take ${SCRIPT_MEMORY_BYTES_MAX / MB} MB, and FUNCTION LOAD REPLACE frees those of a library. It was killed`
const TOO_MUCH = `ERR not enough memory: the changes of a script may take ${SCRIPT_CHANGES_BYTES_MAX / MB} MB. It was killed`
export const NO_THREAD =
  'TRYAGAIN the system allows no further thread, which a long script needs. The script was killed'
const LOST_BUCKET = 'ERR the node has lost the bucket of the script. It was killed'

/** The error of a script that was stopped for this reason. */
export function killedError(reason: string, name: string): string {
  return `${reason}, and nothing of it was applied. script: ${name}`
}

/** The script's request, shortened as in SLOWLOG. */
export function shownCommand({engine, request}: Context): string[] {
  return shownArguments(asSent(engine.table, request)).map((bytes) => bytes.toString('latin1'))
}

/** The body of START, for the script of this context's request. */
export function startMessage(c: Context, program: Program, keyCount: number, endsAtStray: boolean): Buffer {
  const seed = Math.floor(c.engine.chance() * 2 ** 32)
  const library = program.library && {...program.library, retired: [...c.engine.scripting.libraries.retired]}
  const start = {name: program.name, library, keyCount, seed, proto: c.session.proto, endsAtStray}
  return talk.packStart(start, program.source, c.request, FIRST_KEY, c.tagBytes)
}

/** Answers a message of the thread that is neither a command nor its last one. */
export function answerAside({host, stats}: CommandPort, thread: ScriptThread, message: Message, calls: Calls): void {
  const {kind, bytes, length} = message
  if (kind === talk.CHECK) {
    const isPermitted = calls.isPermitted(talk.unpackRequest(message))
    return thread.send(talk.VERDICT, isPermitted === null ? [] : [Buffer.of(Number(isPermitted))])
  }
  if (kind === talk.COUNT_ERROR) stats.countError(bytes.toString('latin1', 0, length))
  if (kind === talk.LOG) host.log(...(JSON.parse(bytes.toString('utf8', 0, length)) as Parameters<typeof host.log>))
  thread.send(talk.GO_ON, [])
}

export class LongScript implements Job, RunningScript {
  readonly bucket = -1
  readonly isReadOnly = false
  isDone = false
  readonly name: string
  readonly isFunction: boolean
  readonly command: readonly string[]
  readonly by: string
  /** Unix ms. */
  readonly startedAt: number
  isOverdue = false
  killedFor: string | null = null
  readonly #engine: CommandPort
  readonly #command: Command
  readonly #calls: Calls
  readonly #program: Program
  #messages = new UncommittedMessages()
  #isKept: boolean
  /** The function is being undone, and then begins again in the keeper thread. */
  #isMoving = false
  readonly #request = new Request()
  /** The script's own request, if it may have to run again over several buckets. */
  readonly #whole: QueuedCommand | null
  #hasCrossed = false
  #start: Buffer | null
  #holder: Hold | null = null
  #thread: ScriptThread | null = null
  #dropRecords: (() => void) | null = null
  /** How many bytes the script has added to the keyspace. */
  #grownBytes = 0
  /** A call that found its bucket in use. It is repeated when that bucket is free. */
  #waiting: {readonly call: Message; readonly bucket: number} | null = null
  /** The script's reply. Once it is set, the script has ended or is being undone. */
  #reply: Buffer | null = null

  constructor(c: Context, program: Program, keyCount: number, rights: Rights) {
    const {name, isFunction} = program
    this.name = name
    this.isFunction = isFunction
    this.command = shownCommand(c)
    this.by = clientText(c.session)
    // Not `c.now`, which is frozen during a transaction.
    this.startedAt = c.effects.time
    this.#program = program
    const {libraries} = c.engine.scripting
    this.#isKept = libraries.isKept(program)
    this.#engine = c.engine
    this.#command = c.command
    this.#calls = new Calls(c.engine, true)
    this.#calls.prepare(c, rights)
    this.#start = startMessage(c, program, keyCount, this.#calls.endsAtStray)
    this.#whole = c.database?.isSpread ? {command: c.command, request: copyRequest(c.request)} : null
  }

  get isIdle(): boolean {
    const {parking, host} = this.#engine
    if (this.#reply !== null || this.#holder === null) return false
    if (this.#thread === null) return !(this.#isKept ? host.scriptThreads.isKeeperFree : host.scriptThreads.hasFree)
    if (this.#waiting !== null) return !parking.isFree(this.#waiting.bucket)
    return this.#calls.context.pending?.isIdle ?? this.#thread.isWorking
  }

  /** From now on, requests for the script's buckets get this error instead of waiting. */
  refuseWith(error: string): void {
    this.isOverdue = this.#holder !== null
    this.#holder?.refuseWith(error)
  }

  kill(reason: string): void {
    if (this.#reply !== null && !this.#isMoving) return
    this.#isMoving = false
    this.killedFor = reason
    this.#failWith(killedError(reason, this.name))
    this.#engine.host.requestWork()
  }

  interrupt(): void {
    this.kill(LOST_BUCKET)
  }

  breakOff(): void {
    this.isDone = true
    this.#thread?.end()
  }

  step(budget: number): number {
    const {effects, parking, pubsub, keyspace} = this.#engine
    const calls = this.#calls
    const {usedBytes} = keyspace.memory
    assert(parking.stepping instanceof Hold, 'a long script runs in a hold')
    const hold = (this.#holder = parking.stepping)
    this.#dropRecords ??= hold.records.mark()
    calls.resume()
    calls.undo.resume()
    effects.useUndo(calls.undo)
    pubsub.hold(this.#messages)
    let left = budget - 1
    try {
      while (left > 0 && this.#reply === null && !this.isIdle) left = this.#serve(left)
      if (this.#reply !== null && !this.isDone) left = this.#undo(Math.max(left, 1))
    } finally {
      pubsub.hold(null)
      effects.useUndo(null)
      calls.suspend()
    }
    if (this.isDone && this.#isMoving) this.#moveToKeeper()
    this.#grownBytes += keyspace.memory.usedBytes - usedBytes
    const bytes = Math.max(this.#grownBytes, hold.records.bytes) + calls.undo.bytes + this.#messages.bytes
    if (bytes > SCRIPT_CHANGES_BYTES_MAX) this.kill(TOO_MUCH)
    if (this.isDone) hold.refuseWith(null)
    if (this.isDone && this.#hasCrossed) noteStray(this.#engine, calls.context.session, this.#whole!)
    return left
  }

  #moveToKeeper(): void {
    this.isDone = this.#isMoving = false
    this.#isKept = true
    this.#reply = this.#thread = this.#dropRecords = null
    this.#messages = new UncommittedMessages()
    this.#calls.restart()
  }

  #serve(budget: number): number {
    const {pending} = this.#calls.context
    try {
      if (pending !== null) return this.#stepJob(pending, budget)
      const thread = this.#thread ?? this.#startThread()
      const message = this.#waiting?.call ?? thread?.receive() ?? null
      if (message === null) return budget - WAIT_COST
      this.#waiting = null
      this.#answer(message)
      return budget - MESSAGE_COST - (message.length + this.#calls.context.out.pos) / BYTES_PER_NODE
    } catch (error) {
      if (!(error instanceof ReplyTooLargeError)) throw error
      this.kill(OUT_OF_MEMORY)
      return budget
    }
  }

  #startThread(): ScriptThread | null {
    const {scriptThreads} = this.#engine.host
    const thread = (this.#thread = this.#isKept ? scriptThreads.takeKeeper() : scriptThreads.take())
    if (thread === null) this.kill(NO_THREAD)
    else thread.send(talk.START, [this.#start!])
    if (this.#isKept || !this.isFunction) this.#start = null
    return thread
  }

  #answer(message: Message): void {
    const {kind, bytes, length} = message
    if (kind === talk.CALL_2 || kind === talk.CALL_3) return this.#call(message)
    if (kind === talk.OUT_OF_MEMORY) return this.kill(this.#isKept ? KEEPER_FULL : OUT_OF_MEMORY)
    if (kind === talk.CHANGES_LIBRARY) return this.#leaveThread()
    if (kind === talk.NOT_STARTED) return this.kill(NO_THREAD)
    if (kind >= talk.RETURNED)
      return this.#end(kind, length < bytes.length ? Buffer.from(bytes.subarray(0, length)) : bytes)
    answerAside(this.#engine, this.#thread!, message, this.#calls)
  }

  /** The function has tried to change the frozen variables of its library. */
  #leaveThread(): void {
    const refusal = this.#engine.scripting.libraries.keep(this.#program)
    if (refusal !== null) return this.#failWith(refusal)
    this.#isMoving = true
    this.#conclude(Buffer.alloc(0), false)
  }

  #call(message: Message): void {
    const calls = this.#calls
    const {out} = calls.context
    out.clear()
    try {
      calls.execute(talk.unpackRequest(message, this.#request), message.kind === talk.CALL_2 ? 2 : 3)
    } catch (error) {
      this.#hasCrossed = error instanceof Crossed
      if (this.#hasCrossed) return this.#conclude(Buffer.alloc(0), false)
      if (error instanceof KeyFenced) return this.#failWith(error.message)
      if (!(error instanceof BucketHeld)) throw error
      // Wait only while holding neither a bucket nor the keeper. Two holds that waited for each other would deadlock.
      if (this.#holder!.buckets.size > 0 || this.#isKept) return this.#failWith(ERR_KEYS_IN_USE)
      this.#waiting = {call: message, bucket: error.bucket}
      return
    }
    if (calls.context.pending !== null) return
    this.#thread!.send(calls.hasStrayed ? talk.REPLY_STRAYED : talk.REPLY, [out.buf.subarray(0, out.pos)])
  }

  #stepJob(job: Job, budget: number): number {
    const {context} = this.#calls
    const left = job.step(budget)
    if (!job.isDone) return left
    context.pending = null
    const pieces = job.pieces() ?? []
    if (pieces.length === 0) job.reply(context.out)
    this.#thread!.send(talk.REPLY, pieces.length > 0 ? pieces : [context.out.buf.subarray(0, context.out.pos)])
    return left
  }

  #end(kind: number, reply: Buffer): void {
    this.#conclude(reply, kind !== talk.RETURNED)
    if (kind === talk.STRAYED) return
    this.#calls.undo.commit()
    this.#engine.pubsub.release(true)
    this.isDone = true
  }

  #failWith(error: string): void {
    const out = new ReplyWriter()
    out.error(error)
    this.#engine.stats.countError(error)
    this.#conclude(out.take(), true)
  }

  #conclude(reply: Buffer, hasFailed: boolean): void {
    this.#reply = reply
    if (hasFailed) this.#command.failedCalls++
    this.#thread?.end()
    // Another script may be waiting for the thread that is now free.
    this.#engine.host.requestWork()
  }

  #undo(budget: number): number {
    const {context, undo} = this.#calls
    context.pending?.cancel?.()
    context.pending = null
    const left = undo.rollBack(budget)
    if (left <= 0) return left
    this.#dropRecords!()
    this.isDone = true
    return left
  }

  reply(out: ReplyWriter): void {
    out.raw(this.#reply!)
  }

  pieces(): readonly Buffer[] {
    return [this.#reply!]
  }
}
