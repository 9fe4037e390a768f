/**
 * The faults that aim at leases: a node goes on serving while its peers take it for dead, and the length of leases
 * changes meanwhile.
 */
import {LEASE_MS_DEFAULT, LEASE_MS_MAX, LEASE_MS_MIN} from '../../../constants.ts'
import {cutOff, type Restore} from './outages.ts'
import type {Prng} from '../../../base/prng.ts'
import type {SimCluster} from '../sim-cluster.ts'
import type {SimNode} from '../sim-node.ts'

const LEASES_MS = [LEASE_MS_MIN, LEASE_MS_DEFAULT, LEASE_MS_MAX]

/**
 * A firewall rejects the node's traffic with these peers. To them it looks like a crash, but clients still reach it.
 * Ending this fault heals the whole network.
 */
export function rejectPeers(sim: SimCluster, node: SimNode, peers = sim.running()): Restore {
  sim.trace(`fault: a firewall rejects peers of ${node.id.slice(0, 4)}`)
  for (const peer of peers) if (peer !== node) sim.network.reject(node, peer)
  return () => {
    sim.trace('the firewall opens')
    sim.network.heal()
  }
}

/**
 * Injects `firewall` for a random time. One time in three it spares some peers. Returns false if the network is already
 * cut.
 */
export function injectFirewall(sim: SimCluster, node: SimNode, random: Prng): boolean {
  if (sim.network.isCut) return false
  const isPartial = random.below(3) === 0
  const peers = sim.running().filter(() => !isPartial || random.below(2) === 0)
  sim.schedule.after(50 + random.below(2_000), rejectPeers(sim, node, peers))
  return true
}

/**
 * Gives each node its own `lease-ms`, so that the next election changes the lease again. Nodes with a non-default value
 * also use group commit.
 */
export function injectLeaseChange(sim: SimCluster, random: Prng): boolean {
  for (const {engine} of sim.running()) {
    engine.tuning.leaseMs = LEASES_MS[random.below(LEASES_MS.length)]!
    engine.tuning.hasGroupCommit = engine.tuning.leaseMs !== LEASE_MS_DEFAULT
  }
  sim.trace('fault: the nodes want other leases')
  return true
}

/**
 * Suspends the machine, which stops the process's monotonic clock. Its network returns only some time after it wakes,
 * as if TCP had to retransmit. So clients may reach the node before its peers do.
 */
export function injectSleep(sim: SimCluster, node: SimNode, random: Prng): boolean {
  if (node.isPaused || sim.network.isCut) return false
  const ms = LEASE_MS_MAX * (0.3 + 4 * (random.next32() / 2 ** 32))
  sim.trace(`fault: ${node.id.slice(0, 4)} sleeps for ${ms.toFixed(0)} ms`)
  node.sleep()
  sim.schedule.after(ms + random.below(LEASE_MS_MAX), cutOff(sim, [node.id], true))
  sim.schedule.after(ms, () => {
    if (node.isDead || !node.isPaused) return
    sim.trace(`${node.id.slice(0, 4)} wakes`)
    node.resume()
  })
  return true
}
