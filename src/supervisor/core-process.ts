/** One process of one core, as its supervisor sees it. */
import cluster, {type Worker} from 'node:cluster'
import {extname} from 'node:path'
import {fileURLToPath} from 'node:url'
import {KvError} from '../errors.ts'
import type {Answer} from '../node/admin/admin-server.ts'
import type {CoreStatus} from '../node/lifecycle/core-control.ts'
import type {NodeExit} from '../node/options.ts'
import type {StopOrder} from '../node/lifecycle/shutdown.ts'
import type {CoreStart, CoreStarted, FromCore, Question, ToCore} from './messages.ts'

const MAIN = fileURLToPath(new URL(`core-main${extname(import.meta.url)}`, import.meta.url))
const ANSWER_TIMEOUT_MS = 3_000

export class CoreProcess {
  /** Errors: those of `startNode`. The promise rejects only after the process has ended. */
  readonly started: Promise<CoreStarted>
  /** Resolves when the core has no more replies to send, or its process has ended. */
  readonly drained: Promise<void>
  /** Resolves when the process has ended. */
  readonly ended: Promise<NodeExit>
  isServing = false
  readonly #worker: Worker
  readonly #asked = new Map<number, (answer: unknown) => void>()
  #nextId = 0

  constructor(start: CoreStart, onShutdown: (order: StopOrder) => void) {
    cluster.setupPrimary({exec: MAIN, args: [], serialization: 'advanced', stdio: ['ignore', 'ignore', 2, 'ipc']})
    this.#worker = cluster.fork()
    this.#on('listening', () => this.send({type: 'start', ...start}))
    this.#on('answer', ({id, answer}) => this.#asked.get(id)?.(answer))
    this.#on('shutdown', ({order}) => onShutdown(order))
    this.ended = this.#untilEnded()
    this.started = this.#untilStarted()
    this.drained = new Promise((resolve) => {
      this.#on('drained', () => resolve())
      void this.ended.then(() => resolve())
    })
  }

  get pid(): number {
    return this.#worker.process.pid ?? 0
  }

  /** The message is dropped if the process has ended. */
  send(message: ToCore): void {
    if (this.#worker.isConnected()) this.#worker.send(message, () => undefined)
  }

  kill(): void {
    this.#worker.process.kill('SIGKILL')
  }

  /** Null if the core does not answer. */
  status(): Promise<CoreStatus | null> {
    return this.#ask({type: 'status'})
  }

  admin(path: string, query: string): Promise<Answer | null> {
    return this.#ask({type: 'admin', path, query})
  }

  async #ask<T>(question: Question): Promise<T | null> {
    if (!this.#worker.isConnected()) return null
    const id = this.#nextId++
    const timer = setTimeout(() => this.#asked.get(id)?.(null), ANSWER_TIMEOUT_MS)
    this.send({...question, id})
    const answer = await new Promise((resolve) => this.#asked.set(id, resolve))
    clearTimeout(timer)
    this.#asked.delete(id)
    return answer as T | null
  }

  #untilStarted(): Promise<CoreStarted> {
    return new Promise((resolve, reject) => {
      let failure: KvError | undefined
      this.#on('started', (started) => {
        this.isServing = true
        resolve(started)
      })
      this.#on('failed', ({code, message, hint}) => {
        failure = new KvError(code, message, hint)
        this.kill()
      })
      const hint = 'The log may say why; SIGKILL often means that the machine is out of memory.'
      void this.ended.then(({reason}) =>
        reject(failure ?? new KvError('E_INTERNAL', `A core did not start: ${reason}.`, hint)),
      )
    })
  }

  /**
   * The supervisor kills a core that has closed its files. If the core exited by itself, the exit could overtake its
   * last message.
   */
  async #untilEnded(): Promise<NodeExit> {
    let said: NodeExit | undefined
    this.#on('stopped', ({exit}) => {
      said = exit
      this.kill()
    })
    const reason = await new Promise<string>((resolve) => {
      this.#worker.on('exit', (code, signal) => resolve(`its process ended with ${signal || `exit code ${code}`}`))
      // If the process was spawned, an error only means that a message was sent too late.
      this.#worker.on('error', (error) => this.pid === 0 && resolve(error.message))
    })
    this.isServing = false
    for (const answer of this.#asked.values()) answer(null)
    return said ?? {exitCode: 1, reason}
  }

  #on<T extends FromCore['type']>(type: T, take: (message: Extract<FromCore, {type: T}>) => void): void {
    this.#worker.on('message', (message: Extract<FromCore, {type: T}>) => {
      if (message.type === type) take(message)
    })
  }
}
