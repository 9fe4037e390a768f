/**
 * Takes a node down and brings it back, in the same way for seeds (faults.ts) and scenarios (stage.ts). Each function
 * acts at once, and returns a function that ends the outage. Calling that twice does nothing.
 */
import type {Prng} from '../../../base/prng.ts'
import type {SimNode} from '../sim-node.ts'
import type {SimCluster} from '../sim-cluster.ts'

export const LOSSES = ['kill', 'wipe', 'pause', 'cut'] as const
/** The ways to lose a node: a kill, a kill that also empties its disk, a pause, or a cut from all other nodes. */
export type Loss = (typeof LOSSES)[number]
/** Ends an outage. */
export type Restore = () => void

export function lose(sim: SimCluster, node: SimNode, loss: Loss): Restore {
  switch (loss) {
    case 'kill':
      return kill(sim, node, false)
    case 'wipe':
      return kill(sim, node, true)
    case 'pause':
      return pause(sim, node)
    case 'cut':
      return cutOff(sim, [node.id], true)
  }
}

/** Kills the process. If its disk is wiped, it returns with a new node id. */
export function kill(sim: SimCluster, node: SimNode, isWiped: boolean): Restore {
  const i = sim.ids.indexOf(node.id)
  sim.trace(`fault: kill ${node.id.slice(0, 4)}${isWiped ? ' and wipe' : ''}`)
  node.kill()
  if (isWiped) sim.wipe(i)
  return () => restart(sim, i)
}

/** Kills the process, which also loses its unsynced data. */
export function cutPower(sim: SimCluster, node: SimNode): Restore {
  const i = sim.ids.indexOf(node.id)
  sim.trace(`fault: a power cut of ${node.id.slice(0, 4)}`)
  node.kill(true)
  return () => restart(sim, i)
}

/** Starts a process for node `i`, unless one runs. */
export function restart(sim: SimCluster, i: number): void {
  const node = sim.nodes.get(i)
  if (!node || node.isDead) sim.begin(i, false)
}

/** Nothing runs in this process, and its clock goes on. */
export function pause(sim: SimCluster, node: SimNode): Restore {
  node.pause()
  return () => {
    if (node.isDead || !node.isPaused) return
    sim.trace(`${node.id.slice(0, 4)} resumes`)
    node.resume()
  }
}

/**
 * Makes the disk of the node's journal fail for a while. Returns false if it has none, or that disk is already failing.
 */
export function breakDisk(sim: SimCluster, node: SimNode, random: Prng): boolean {
  const disk = node.ownDisk
  if (!disk || disk.isBroken) return false
  const ms = 100 + random.below(random.below(2) === 0 ? 1_500 : 8_000)
  sim.trace(`fault: the disk of ${node.id.slice(0, 4)} fails for ${ms} ms`)
  disk.fail(random.below(3) / 2)
  sim.schedule.after(ms, () => {
    sim.trace(`the disk of ${node.id.slice(0, 4)} works`)
    disk.repair()
  })
  return true
}

/** All disks are slow for a while. */
export function slowDownDisks({disk, schedule}: SimCluster, random: Prng): boolean {
  disk.delay = 5 + random.below(150)
  schedule.after(500 + random.below(3_000), () => (disk.delay = 1))
  return true
}

/** Blocks traffic from these nodes to the others, and back if `isBothWays`. Ending it heals the whole network. */
export function cutOff(sim: SimCluster, inside: readonly string[], isBothWays: boolean): Restore {
  const outside = sim
    .running()
    .map(({id}) => id)
    .filter((id) => !inside.includes(id))
  const names = inside.map((id) => id.slice(0, 4)).join(' ')
  sim.trace(`fault: cut ${names} ${isBothWays ? 'off' : 'off in one direction'}`)
  for (const a of inside) {
    for (const b of outside) {
      sim.network.cut(a, b)
      if (isBothWays) sim.network.cut(b, a)
    }
  }
  let isOver = false
  return () => {
    if (isOver) return
    isOver = true
    sim.trace('the network heals')
    sim.network.heal()
    sim.network.holdsBack = false
  }
}
