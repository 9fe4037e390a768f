/** The process of a node that runs under a supervisor. */
import {startNode} from '../node/node.ts'
import {runSupervised, tellSupervisor} from './supervised.ts'
import type {NodeControl, Supervisor} from '../node/lifecycle/node-control.ts'
import type {NodeOptions, RunningNode} from '../node/options.ts'

const PASSWORD_POLL_MS = 250

let control: NodeControl | undefined
let node: RunningNode | undefined
let allDrained: (() => void) | undefined

const supervisor: Supervisor = {
  attach: (given) => void (control = given),
  shutDown: (order) => tellSupervisor({type: 'shutdown', order}),
  drained: () => {
    tellSupervisor({type: 'drained'})
    return new Promise((resolve) => (allDrained = resolve))
  },
}

/** A cluster does not store the password from CONFIG SET, and refuses a node that is restarted without it. */
function reportNewPasswords(): void {
  let password = control!.password()
  setInterval(() => {
    if (password !== control!.password()) tellSupervisor({type: 'password', password: (password = control!.password())})
  }, PASSWORD_POLL_MS).unref()
}

runSupervised<NodeOptions>({
  async start(options, log) {
    node = await startNode(options, log, supervisor)
    reportNewPasswords()
    const {address, standalone, sentinelPort, nodeId, keysLoaded, stopped} = node
    return {started: {address, standalonePort: standalone?.port, sentinelPort, nodeId, keysLoaded}, stopped}
  },
  answer: (question) =>
    (question.type === 'status' ? control?.status() : control?.admin(question.path, question.query)) ?? null,
  obey(order) {
    switch (order.type) {
      case 'limit':
        return control?.limitMemory(order.bytes)
      case 'stop':
        return control?.stop(order.cause, order.order)
      case 'force':
        return void node?.stop(order.cause)
      case 'all-drained':
        return allDrained?.()
    }
  },
})
