/**
 * Runs a script whose keys are in several buckets, on its client's entry node. It yields each of its commands, which
 * routing runs in the script's transaction (routing/crossing/).
 *
 * It begins on the main thread, and is replayed after each reply (call-memo.ts). If it has many commands, takes long
 * or differs between two runs, the transaction is tried again with the script in a thread, where it can wait.
 */
import * as talk from '../script/thread-talk.ts'
import {clientText} from '../../cluster/events/wording.ts'
import {IS_ADMIN, IS_SKIP_MONITOR, IS_WRITE} from '../command/command.ts'
import {CallMemo, STOPPED, type ScriptCall} from '../script/call-memo.ts'
import {Refusal, type ScriptFlags} from '../script/shebang.ts'
import {NO_BUCKET, isPoller, type QueuedCommand} from '../session/session.ts'
import {OK, type Answer} from '../waiting/waits.ts'
import {Calls} from './calls.ts'
import {
  KEEPER_FULL,
  NO_THREAD,
  OUT_OF_MEMORY,
  answerAside,
  killedError,
  shownCommand,
  startMessage,
} from './long-script.ts'
import type {Context} from '../context.ts'
import type {Handler} from '../handlers.ts'
import type {Message, ScriptThread} from '../script-threads.ts'
import type {Program} from '../script/program.ts'
import type {RunningScript} from '../script/running-scripts.ts'

const REPLAYED_CALLS_MAX = 100

export interface ScriptRequest extends ScriptCall {
  /** As in Redis, a script that has written is not stopped for lack of memory. */
  readonly needsRoom: boolean
}

export type CrossingScript = Generator<ScriptRequest | {wait(resume: () => void): void}, Buffer, Buffer | void>

/** What the tries of one request share. */
export interface ScriptTries {
  usesThread: boolean
  /** Gives the requests that wait for the transaction's buckets this error. */
  refuseWith(error: string): void
}

/** Thrown to have the transaction tried again: at once, or when a thread may be free. */
export class TryAgain extends Error {
  override readonly name = 'TryAgain'
  readonly isSoon: boolean

  constructor(isSoon: boolean) {
    super()
    this.isSoon = isSoon
  }
}

/** Returns the script's reply. Throws TryAgain, or a Refusal if nothing of the transaction may be applied. */
export function* runAcross(c: Context, {command, request}: QueuedCommand, tries: ScriptTries): CrossingScript {
  const {session, out} = c
  let found = null as [Program, number] | null
  Object.assign(c, {command, request, now: c.engine.now, hasFailed: false, bucket: NO_BUCKET})
  out.clear()
  out.proto = session.proto
  c.takesProgram = (program, keyCount) => (found = [program, keyCount])
  // In a transaction a script does not wait for its turn.
  session.inTransaction = true
  try {
    ;(command.run as Handler)(c)
  } finally {
    session.inTransaction = false
    c.takesProgram = null
  }
  if (found === null) return Buffer.from(out.buf.subarray(0, out.pos))
  const [program, keyCount] = found
  const room = new RoomRule(program.flags)
  const inThread = tries.usesThread || c.engine.scripting.runner.needsThread(program)
  return yield* inThread
    ? new ThreadScript(c, program, tries).run(keyCount, room)
    : replay(c, program, keyCount, tries, room)
}

class RoomRule {
  #isFree: boolean

  constructor({allowsOom}: ScriptFlags) {
    this.#isFree = allowsOom
  }

  /** Has the command run as one of the script's, and returns its reply. */
  *run(c: Context, call: ScriptCall): Generator<ScriptRequest, Buffer, Buffer | void> {
    countCall(c, call, 'lua')
    const reply = (yield {...call, needsRoom: !this.#isFree})!
    this.#isFree ||= (call.command.bits & IS_WRITE) !== 0 && reply.toString('latin1', 0, 4) !== '-OOM'
    return reply
  }
}

/** Adds a command that masters run in pieces to this node's statistics, and shows it to MONITOR. */
export function countCall(c: Context, {command, request}: QueuedCommand, from?: string): void {
  const {engine, session} = c
  if (!isPoller(session)) {
    command.calls++
    engine.stats.commandsEver++
  }
  if (engine.monitors.size === 0 || (command.bits & (IS_SKIP_MONITOR | IS_ADMIN)) !== 0) return
  const outer = c.request
  c.request = request
  c.now = engine.now
  engine.feedMonitors(c, from)
  c.request = outer
}

function* replay(c: Context, program: Program, keyCount: number, tries: ScriptTries, room: RoomRule): CrossingScript {
  const {out} = c
  const memo = new CallMemo()
  while (memo.count <= REPLAYED_CALLS_MAX) {
    out.clear()
    memo.rewind()
    const outcome = c.engine.scripting.runner.replay(c, program, keyCount, memo)
    if (outcome === 'strayed') throw refusalOf(out.buf.subarray(0, out.pos))
    if (outcome === 'ended' && memo.isUsedUp) return Buffer.from(out.buf.subarray(0, out.pos))
    if (outcome !== 'stopped' || memo.wanted === null) break
    memo.add(yield* room.run(c, memo.wanted))
  }
  tries.usesThread = true
  throw new TryAgain(true)
}

function refusalOf(reply: Buffer): Refusal {
  return new Refusal(reply.toString('utf8', 1, reply.length - 2))
}

class ThreadScript implements RunningScript {
  readonly name: string
  readonly isFunction: boolean
  readonly command: readonly string[]
  readonly by: string
  readonly startedAt: number
  isOverdue = false
  isDone = false
  killedFor: string | null = null
  readonly #c: Context
  readonly #program: Program
  readonly #tries: ScriptTries
  readonly #calls: Calls
  /** It stays empty, so that it stops at every command. */
  readonly #memo = new CallMemo()

  constructor(c: Context, program: Program, tries: ScriptTries) {
    this.name = program.name
    this.isFunction = program.isFunction
    this.command = shownCommand(c)
    this.by = clientText(c.session)
    this.startedAt = c.effects.time
    this.#c = c
    this.#program = program
    this.#tries = tries
    this.#calls = new Calls(c.engine, true)
    this.#calls.prepareAcross(c, program, this.#memo)
  }

  refuseWith(error: string): void {
    if (!this.isOverdue) this.#tries.refuseWith(error)
    this.isOverdue = true
  }

  kill(reason: string): void {
    this.killedFor ??= reason
    this.#c.engine.host.requestWork()
  }

  *run(keyCount: number, room: RoomRule): CrossingScript {
    const c = this.#c
    const {scripting, host} = c.engine
    const {scriptThreads: threads} = host
    const isKept = scripting.libraries.isKept(this.#program)
    // Waiting for a thread with buckets held could deadlock with the scripts that have the threads.
    if (!(isKept ? threads.isKeeperFree : threads.hasFree)) throw new TryAgain(false)
    const thread = isKept ? threads.takeKeeper() : threads.take()
    if (thread === null) throw new Refusal(killedError(NO_THREAD, this.name))
    try {
      scripting.runner.running.add(this)
      thread.send(talk.START, [startMessage(c, this.#program, keyCount, true)])
      while (this.killedFor === null) {
        const message = thread.isWorking ? null : thread.receive()
        if (message !== null && message.kind >= talk.RETURNED) return this.#end(message, isKept)
        if (message?.kind === talk.CALL_2 || message?.kind === talk.CALL_3) yield* this.#call(thread, message, room)
        else {
          if (message !== null) answerAside(c.engine, thread, message, this.#calls)
          yield {wait: (resume) => this.#wait(thread, resume)}
        }
      }
      throw new Refusal(killedError(this.killedFor, this.name))
    } finally {
      this.isDone = true
      thread.end()
      host.requestWork()
    }
  }

  #wait(thread: ScriptThread, resume: () => void): void {
    const look = (): Answer | null => {
      if (!this.isDone && this.killedFor === null && thread.isWorking) return null
      resume()
      return OK
    }
    this.#c.engine.waits.add(null, {look}, 'work')
  }

  *#call(thread: ScriptThread, message: Message, room: RoomRule): Generator<ScriptRequest, void, Buffer | void> {
    const calls = this.#calls
    const {out} = calls.context
    let reply: Buffer | null = null
    calls.resume()
    try {
      calls.execute(talk.unpackRequest(message), message.kind === talk.CALL_2 ? 2 : 3)
      reply = Buffer.from(out.buf.subarray(0, out.pos))
    } catch (error) {
      if (error !== STOPPED) throw error
    } finally {
      calls.suspend()
    }
    reply ??= yield* room.run(this.#c, this.#memo.wanted!)
    thread.send(calls.hasStrayed ? talk.REPLY_STRAYED : talk.REPLY, [reply])
  }

  #end({kind, bytes, length}: Message, isKept: boolean): Buffer {
    const reply = Buffer.from(bytes.subarray(0, length))
    if (kind === talk.RETURNED || kind === talk.FAILED) return reply
    if (kind === talk.STRAYED) throw refusalOf(reply)
    if (kind === talk.CHANGES_LIBRARY) {
      const refusal = this.#c.engine.scripting.libraries.keep(this.#program)
      throw refusal === null ? new TryAgain(true) : new Refusal(refusal)
    }
    this.killedFor = kind === talk.NOT_STARTED ? NO_THREAD : isKept ? KEEPER_FULL : OUT_OF_MEMORY
    throw new Refusal(killedError(this.killedFor, this.name))
  }
}
