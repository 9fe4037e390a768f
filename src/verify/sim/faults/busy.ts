/**
 * The fault `busy`: a process is paused, and its watchdog (node/watchdog/) sends notices meanwhile. The fault
 * `false-notices` sends them in the name of any process, whether that runs, is cut off or is dead. They must never
 * cause a wrong answer.
 *
 * There is one exception. With `everysec`, copies that die together must be declared down together, because one of them
 * may have lost its last second. The leader needs true signs of life for that, so there a dead process sends none.
 */
import {HEARTBEAT_MS, LEASE_MS_MAX, BUSY_MS_MAX} from '../../../constants.ts'
import {BUSY_NOTICE} from '../../../core/cluster/peer/stalls.ts'
import {pause, type Restore} from './outages.ts'
import type {Prng} from '../../../base/prng.ts'
import type {SimCluster} from '../sim-cluster.ts'
import type {SimNode} from '../sim-node.ts'

/** The watchdog notices a stall after this. */
const FIRST_NOTICE_MS = 2.5 * HEARTBEAT_MS

/**
 * Makes the node's thread busy until the returned function is called. With `isMidTurn`, that begins between a command
 * and its reply.
 */
export function makeBusy(sim: SimCluster, node: SimNode, isMidTurn = false): Restore {
  sim.trace(`fault: ${node.id.slice(0, 4)} is busy${isMidTurn ? ' in its next request' : ''}`)
  if (isMidTurn) node.pauseMidTurn()
  const resume = isMidTurn ? () => node.resume() : pause(sim, node)
  const {resumedAt} = node
  const isOver = (): boolean => node.isDead || node.resumedAt !== resumedAt
  sendNotices(sim, node, isOver, (peer) => {
    if (node.isPaused) sim.network.send(node, peer.id, BUSY_NOTICE)
  })
  return () => void (isOver() || resume())
}

/**
 * Sends busy notices in this process's name to all others, bypassing the network, until the returned function is
 * called.
 */
export function sendFalseNotices(sim: SimCluster, node: SimNode): Restore {
  sim.trace(`fault: false notices of ${node.id.slice(0, 4)}`)
  let isOver = false
  sendNotices(
    sim,
    node,
    () => isOver || (node.isDead && sim.options.fsync === 'everysec'),
    (peer) => peer.receive(node.id, node.incarnation, BUSY_NOTICE),
  )
  return () => void (isOver = true)
}

/** Injects `busy` for a random time. Returns false if the node is already paused. */
export function injectBusy(sim: SimCluster, node: SimNode, random: Prng): boolean {
  if (node.isPaused) return false
  sim.schedule.after(drawBusyMs(random), makeBusy(sim, node, random.below(2) === 0))
  return true
}

/** Injects `false-notices` for a random time. The notices matter when another fault hits the node meanwhile. */
export function injectFalseNotices(sim: SimCluster, node: SimNode, random: Prng): boolean {
  sim.schedule.after(2 * drawBusyMs(random), sendFalseNotices(sim, node))
  return true
}

/** Usually a few leases long. One time in four, the time may exceed how long the other nodes wait for a busy one. */
function drawBusyMs(random: Prng): number {
  return LEASE_MS_MAX / 2 + random.below(random.below(4) === 0 ? 1.25 * BUSY_MS_MAX : 4 * LEASE_MS_MAX)
}

function sendNotices(sim: SimCluster, node: SimNode, isOver: () => boolean, send: (peer: SimNode) => void): void {
  const next = (): void => {
    if (isOver()) return
    for (const peer of sim.running()) if (peer.id !== node.id) send(peer)
    sim.schedule.after(HEARTBEAT_MS, next)
  }
  sim.schedule.after(FIRST_NOTICE_MS, next)
}
