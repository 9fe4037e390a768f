/** One child process, as its supervisor sees it. supervised.ts is the other half. */
import {fork, type ChildProcess} from 'node:child_process'
import cluster from 'node:cluster'
import {getCompileCacheDir} from 'node:module'
import {dirname, extname} from 'node:path'
import {fileURLToPath} from 'node:url'
import {KvError} from '../errors.ts'
import type {Answer} from '../node/admin/admin-server.ts'
import type {NodeStatus} from '../node/lifecycle/node-control.ts'
import type {NodeExit} from '../node/options.ts'
import type {ChildStart, ChildStarted, FromChild, Question, ToChild} from './messages.ts'

const ANSWER_TIMEOUT_MS = 3_000

/** The path of the module `name` beside the module at `url`, whether kv runs from src or from dist. */
export function mainBeside(url: string, name: string): string {
  return fileURLToPath(new URL(`${name}${extname(url)}`, url))
}

export const NODE_MAIN = mainBeside(import.meta.url, 'node-main')

export interface Command {
  /** The module that the child runs. It calls `runSupervised`. */
  readonly main: string
  readonly options: unknown
  /** If true, the supervisor accepts the connections of shared ports, and hands them to its children (node:cluster). */
  readonly sharesPorts?: boolean
}

export class Child {
  /** Errors: those of the child's program. The promise rejects only after the process has ended. */
  readonly started: Promise<ChildStarted>
  /** Resolves when the child has no more replies to send, or its process has ended. */
  readonly drained: Promise<void>
  /** Resolves when the process has ended. */
  readonly ended: Promise<NodeExit>
  isServing = false
  readonly #process: ChildProcess
  readonly #asked = new Map<number, (answer: unknown) => void>()
  #nextId = 0

  constructor(command: Command, start: Omit<ChildStart, 'options'>) {
    this.#process = spawn(command, start.scratchDir !== null)
    this.on('listening', () => this.send({type: 'start', ...start, options: command.options}))
    this.on('answer', ({id, answer}) => this.#asked.get(id)?.(answer))
    this.ended = this.#untilEnded()
    this.started = this.#untilStarted()
    this.started.catch(() => undefined)
    this.drained = new Promise((resolve) => {
      this.on('drained', () => resolve())
      void this.ended.then(() => resolve())
    })
  }

  get pid(): number {
    return this.#process.pid ?? 0
  }

  /** The message is dropped if the process has ended. */
  send(message: ToChild): void {
    if (this.#process.connected) this.#process.send(message, () => undefined)
  }

  on<T extends FromChild['type']>(type: T, take: (message: Extract<FromChild, {type: T}>) => void): void {
    this.#process.on('message', (message: Extract<FromChild, {type: T}>) => {
      if (message.type === type) take(message)
    })
  }

  kill(): void {
    this.#process.kill('SIGKILL')
  }

  /** Null if the child does not answer. */
  status(): Promise<NodeStatus | null> {
    return this.#ask({type: 'status'})
  }

  admin(path: string, query: string): Promise<Answer | null> {
    return this.#ask({type: 'admin', path, query})
  }

  async #ask<T>(question: Question): Promise<T | null> {
    if (!this.#process.connected) return null
    const id = this.#nextId++
    const timer = setTimeout(() => this.#asked.get(id)?.(null), ANSWER_TIMEOUT_MS)
    this.send({...question, id})
    const answer = await new Promise((resolve) => this.#asked.set(id, resolve))
    clearTimeout(timer)
    this.#asked.delete(id)
    return answer as T | null
  }

  #untilStarted(): Promise<ChildStarted> {
    return new Promise((resolve, reject) => {
      let failure: KvError | undefined
      this.on('started', ({started}) => {
        this.isServing = true
        resolve(started)
      })
      this.on('failed', ({code, message, hint}) => {
        failure = new KvError(code, message, hint)
        this.kill()
      })
      const hint = 'The log may say why; SIGKILL often means that the machine is out of memory.'
      void this.ended.then(({reason}) =>
        reject(failure ?? new KvError('E_INTERNAL', `A process of kv did not start: ${reason}.`, hint)),
      )
    })
  }

  /**
   * The supervisor kills a child that has closed its files. If the child exited by itself, the exit could overtake its
   * last message.
   */
  async #untilEnded(): Promise<NodeExit> {
    let said: NodeExit | undefined
    this.on('stopped', ({exit}) => {
      said = exit
      this.kill()
    })
    const reason = await new Promise<string>((resolve) => {
      this.#process.on('exit', (code, signal) => resolve(`its process ended with ${signal || `exit code ${code}`}`))
      // If the process was spawned, an error only means that a message was sent too late.
      this.#process.on('error', (error) => this.pid === 0 && resolve(error.message))
    })
    this.isServing = false
    for (const answer of this.#asked.values()) answer(null)
    return said ?? {exitCode: 1, reason}
  }
}

/**
 * A child that must clean up after its supervisor leads its own process group, so that a kill of that group spares it.
 */
function spawn({main, sharesPorts}: Command, mustCleanUp: boolean): ChildProcess {
  const cache = getCompileCacheDir()
  const env = {...process.env, ...(cache !== undefined && {NODE_COMPILE_CACHE: dirname(cache)})}
  const stdio = ['ignore', 'ignore', 2, 'ipc'] as const
  let child: ChildProcess
  if (sharesPorts) {
    cluster.setupPrimary({exec: main, args: [], serialization: 'advanced', stdio: [...stdio]})
    // The worker repeats the errors of its process, which `Child` handles.
    child = cluster.fork(env).on('error', () => undefined).process
  } else child = fork(main, {env, serialization: 'advanced', stdio: [...stdio], detached: mustCleanUp})
  return child.setMaxListeners(0)
}
