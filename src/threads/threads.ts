/**
 * The threads in which long scripts run. A thread starts when a script needs one, and ends when it has been idle for a
 * while. A node's *keeper* has the variables of its libraries, so it stays, and is stopped in another way.
 *
 * In lockstep the engine waits for each message of a thread. The outcome then does not depend on timing, so the
 * simulator and the engine's tests use this mode.
 */
import {readFileSync} from 'node:fs'
import {Worker} from 'node:worker_threads'
import {SCRIPT_MEMORY_BYTES_MAX, SCRIPT_THREADS_MAX} from '../constants.ts'
import {NOT_STARTED, OUT_OF_MEMORY} from '../core/execution/script/thread-talk.ts'
import {ENGINE, Pipe, pipeMemory} from './pipe.ts'
import type {Message, ScriptThread, ScriptThreads} from '../core/execution/script-threads.ts'

/** The thread's entry point is next to this file, both in the sources and in the build. */
const ENTRY = new URL(`./thread-main${import.meta.url.endsWith('.ts') ? '.ts' : '.js'}`, import.meta.url)
/** V8's heap limit, far above the limit that the thread enforces itself (thread-main.ts). */
const HEAP_MB_MAX = (8 * SCRIPT_MEMORY_BYTES_MAX) / 2 ** 20
/** The engine waits this long for a script's next command before it serves other clients. */
const WAIT_MS = 0.1
const LOCKSTEP_WAIT_MS = 120_000
const IDLE_MS = 10_000

/**
 * The address space that one thread needs. V8 ends the whole process if it cannot reserve that, at the thread's start
 * or later.
 */
const ADDRESS_SPACE_BYTES = 3 * SCRIPT_MEMORY_BYTES_MAX

/** Returns Infinity if there is no limit, or if the system does not report one. */
function addressSpaceLeft(): number {
  const read = (file: string, pattern: RegExp): number =>
    Number(pattern.exec(readFileSync(`/proc/self/${file}`, 'latin1'))?.[1])
  try {
    const limit = read('limits', /^Max address space\s+(\d+)/m)
    return Number.isNaN(limit) ? Infinity : limit - 1024 * read('status', /^VmSize:\s+(\d+)/m)
  } catch {
    return Infinity
  }
}

export interface ThreadOwner {
  /** A thread has a message. */
  requestWork(): void
  /** A thread has died, or did not start. */
  failed(error: unknown): void
}

/** Threads without a script, of all nodes in this process: those that run freely, and those in lockstep. */
const IDLE: readonly [Thread[], Thread[]] = [[], []]

export class Threads implements ScriptThreads {
  readonly #owner: ThreadOwner | null
  readonly #inUse = new Set<Thread>()
  #keeper: Thread | null = null
  isKeeperFree = true

  /** Without an owner the threads run in lockstep. */
  constructor(owner: ThreadOwner | null) {
    this.#owner = owner
  }

  get hasFree(): boolean {
    return this.#inUse.size < SCRIPT_THREADS_MAX
  }

  take(): ScriptThread | null {
    const thread = IDLE[Number(this.#owner === null)]!.pop() ?? this.#start(false)
    if (thread === null) return null
    this.#inUse.add(thread)
    thread.begin(this.#owner, () => this.#inUse.delete(thread))
    return thread
  }

  takeKeeper(): ScriptThread | null {
    if (this.#keeper?.isDead !== false) this.#keeper = this.#start(true)
    this.isKeeperFree = this.#keeper === null
    this.#keeper?.begin(this.#owner, () => (this.isKeeperFree = true))
    return this.#keeper
  }

  endKeeper(): void {
    if (this.isKeeperFree) this.#keeper?.terminate()
  }

  #start(isKeeper: boolean): Thread | null {
    const count = this.#inUse.size + Number(this.#keeper?.isDead === false)
    try {
      if (addressSpaceLeft() < (count + 1) * ADDRESS_SPACE_BYTES)
        throw new Error('the limit on address space (ulimit -v) leaves no room for another thread')
      return new Thread(this.#owner === null, isKeeper)
    } catch (error) {
      if (this.#owner === null) throw error
      this.#owner.failed(error)
      return null
    }
  }

  /** Releases the threads in use. Called when the node has stopped. */
  close(): void {
    for (const thread of this.#inUse) thread.end()
    this.#keeper?.terminate()
  }
}

class Thread implements ScriptThread {
  isWorking = false
  isDead = false
  readonly #isKeeper: boolean
  /** The message that waits until the keeper has stopped its killed function. */
  #unsent: readonly [kind: number, pieces: readonly Buffer[]] | null = null
  readonly #worker: Worker
  readonly #pipe: Pipe
  readonly #idle: Thread[]
  readonly #isLockstep: boolean
  #owner: ThreadOwner | null = null
  #giveBack: (() => void) | null = null
  #idleTimer: NodeJS.Timeout | undefined
  #hasStarted = false

  constructor(isLockstep: boolean, isKeeper: boolean) {
    this.#isKeeper = isKeeper
    const memory = pipeMemory()
    this.#pipe = new Pipe(memory, ENGINE)
    this.#isLockstep = isLockstep
    this.#idle = IDLE[Number(isLockstep)]!
    this.#worker = new Worker(ENTRY, {
      name: 'script',
      workerData: {memory, isLockstep, isKeeper},
      resourceLimits: {maxOldGenerationSizeMb: HEAP_MB_MAX},
    })
    this.#worker.on('error', (error) => {
      this.#owner?.failed(error)
      this.terminate()
      this.#wake()
    })
    this.#worker.once('online', () => (this.#hasStarted = true))
    this.#worker.unref()
  }

  begin(owner: ThreadOwner | null, giveBack: () => void): void {
    clearTimeout(this.#idleTimer)
    this.#owner = owner
    this.#giveBack = giveBack
  }

  send(kind: number, pieces: readonly Buffer[]): void {
    this.#unsent = this.#pipe.isOurTurn ? null : [kind, pieces]
    if (this.#unsent !== null) return
    this.#pipe.mustStop = false
    this.#pipe.send(kind, pieces)
  }

  receive(): Message | null {
    if (this.isDead) return {kind: this.#hasStarted ? OUT_OF_MEMORY : NOT_STARTED, bytes: Buffer.alloc(0), length: 0}
    if (this.#pipe.wait(this.#isLockstep ? LOCKSTEP_WAIT_MS : WAIT_MS)) {
      if (this.#unsent === null) return this.#pipe.take()
      this.send(...this.#unsent)
      return null
    }
    if (this.#isLockstep) throw new Error('the thread of a script does not answer')
    this.isWorking = true
    void this.#pipe.whenOurTurn().then(() => this.#wake())
    return null
  }

  #wake(): void {
    this.isWorking = false
    this.#owner?.requestWork()
  }

  end(): void {
    if (this.#giveBack === null) return
    this.#giveBack()
    this.#giveBack = this.#owner = this.#unsent = null
    if (this.#isKeeper) {
      this.isWorking = false
      this.#pipe.mustStop = true
      return
    }
    if (this.#isLockstep) this.#pipe.wait(LOCKSTEP_WAIT_MS)
    // A thread that waits for an answer can get the next script instead. A thread that is still computing can only be
    // terminated.
    if (this.isDead || !this.#pipe.isOurTurn) return this.terminate()
    this.#idle.push(this)
    this.#idleTimer = setTimeout(() => this.terminate(), IDLE_MS).unref()
  }

  terminate(): void {
    this.isDead = true
    if (this.#idle.includes(this)) this.#idle.splice(this.#idle.indexOf(this), 1)
    void this.#worker.terminate()
  }
}
