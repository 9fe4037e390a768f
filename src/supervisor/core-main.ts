/**
 * The process of one core. It takes orders only from its supervisor, and node:cluster ends it at once when the
 * supervisor is gone.
 */
import {rmSync} from 'node:fs'
import {KvError} from '../errors.ts'
import {startNode} from '../node/node.ts'
import {makeLogger} from '../node/logger.ts'
import type {CoreControl, Supervisor} from '../node/lifecycle/core-control.ts'
import type {RunningNode} from '../node/options.ts'
import type {CoreStart, FromCore, ToCore} from './messages.ts'

let control: CoreControl | undefined
let node: RunningNode | undefined
let allDrained: (() => void) | undefined

function say(message: FromCore): void {
  process.send!(message, () => undefined)
}

const supervisor: Supervisor = {
  attach: (given) => void (control = given),
  shutDown: (order) => say({type: 'shutdown', order}),
  drained: () => {
    say({type: 'drained'})
    return new Promise((resolve) => (allDrained = resolve))
  },
}

async function run({options, logLevel, isJson, scratchDir}: CoreStart): Promise<void> {
  process.on('exit', () => {
    if (scratchDir !== null && !process.connected) rmSync(scratchDir, {recursive: true, force: true, maxRetries: 3})
  })
  try {
    const log = (await makeLogger(logLevel, isJson)).child({core: options.core?.place.index})
    node = await startNode(options, log, supervisor)
    say({type: 'started', nodeId: node.nodeId, keysLoaded: node.keysLoaded})
    say({type: 'stopped', exit: await node.stopped})
  } catch (error) {
    if (!(error instanceof KvError)) throw error
    say({type: 'failed', code: error.code, message: error.message, hint: error.hint})
  }
}

function obey(message: ToCore): void {
  switch (message.type) {
    case 'start':
      return void run(message)
    case 'status':
      return say({type: 'answer', id: message.id, answer: control?.status() ?? null})
    case 'admin':
      return say({type: 'answer', id: message.id, answer: control?.admin(message.path, message.query) ?? null})
    case 'limit':
      return control?.limitMemory(message.bytes)
    case 'stop':
      return control?.stop(message.cause, message.order)
    case 'force':
      return void node?.stop(message.cause)
    case 'all-drained':
      return allDrained?.()
  }
}

// Ignore these signals: a terminal sends them to the whole process group, and the supervisor handles them.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined)
process.on('message', obey)
say({type: 'listening'})
