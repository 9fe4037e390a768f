/**
 * The child's half of supervision. A child takes orders only from its supervisor, and ends at once when that is gone.
 * That loses no acknowledged write, and it frees the ports and folders for the next start.
 */
import {rmSync} from 'node:fs'
import {flushCompileCache} from 'node:module'
import {KvError} from '../errors.ts'
import {makeLogger} from '../node/logger.ts'
import type {NodeLog} from '../node/log.ts'
import type {NodeExit} from '../node/options.ts'
import type {Answer} from '../node/admin/admin-server.ts'
import type {NodeStatus} from '../node/lifecycle/node-control.ts'
import type {ChildStart, ChildStarted, FromChild, Order, Question, ToChild} from './messages.ts'

export interface Program<Options> {
  /** Errors: a KvError goes to the supervisor. */
  start(options: Options, log: NodeLog): Promise<{readonly started: ChildStarted; readonly stopped: Promise<NodeExit>}>
  obey(order: Order): void
  answer?(question: Question): NodeStatus | Answer | null
}

export function tellSupervisor(message: FromChild): void {
  process.send!(message, () => undefined)
}

export function runSupervised<Options>(program: Program<Options>): void {
  // Ignore these signals: a terminal sends them to the whole process group, and the supervisor handles them.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined)
  process.on('disconnect', () => process.exit())
  process.on('message', (message: ToChild) => {
    if (message.type === 'start') void run(program, message)
    else if ('id' in message)
      tellSupervisor({type: 'answer', id: message.id, answer: program.answer?.(message) ?? null})
    else program.obey(message)
  })
  // Node.js would write the compiled code only at a graceful exit, and a restart after a crash must be fast.
  flushCompileCache()
  tellSupervisor({type: 'listening'})
}

async function run<Options>(program: Program<Options>, start: ChildStart): Promise<void> {
  const {options, label, logLevel, isJson, scratchDir} = start
  process.on('exit', () => {
    if (scratchDir !== null && !process.connected) rmSync(scratchDir, {recursive: true, force: true, maxRetries: 3})
  })
  try {
    const log = (await makeLogger(logLevel, isJson)).child(label)
    const {started, stopped} = await program.start(options as Options, log)
    tellSupervisor({type: 'started', started})
    tellSupervisor({type: 'stopped', exit: await stopped})
  } catch (error) {
    if (!(error instanceof KvError)) throw error
    tellSupervisor({type: 'failed', code: error.code, message: error.message, hint: error.hint})
  }
}
