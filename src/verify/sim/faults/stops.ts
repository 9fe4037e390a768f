/**
 * An operator's planned stops, in clusters with disks: one node for a restart or for good, or all nodes. They have no
 * budget, because a stop loses nothing whatever else has failed. Only the loss of a disk after a stop of all nodes has
 * one: every bucket and a majority of the votes must be on the other disks.
 */
import {NO_NODE} from '../../../core/cluster/map/layout.ts'
import {BootstrapRule, type Sighting} from '../../../core/cluster/membership/bootstrap-rule.ts'
import {restart} from './outages.ts'
import type {Prng} from '../../../base/prng.ts'
import type {StopWish} from '../../../core/cluster/membership/stop-duty.ts'
import type {SimCluster} from '../sim-cluster.ts'
import type {SimNode} from '../sim-node.ts'

export const STOP_FAULTS = ['stop-restart', 'stop-leave', 'stop-all'] as const

const LOOK_MS = 100
/**
 * A stopped node restarts within DOWN_MS. The cluster waits for it for WAIT_MS, which is sometimes shorter, so that the
 * cluster gives up on the node.
 */
const DOWN_MS = [300, 2_500] as const
const WAIT_MS = [1_000, 8_000] as const
/** Between two stops of all nodes. With a lost disk the cluster needs 10 s to serve again. */
const CALM_MS = 15_000
const SIGNALS_MS = 1_000

export class Stops {
  readonly #sim: SimCluster
  readonly #random: Prng
  readonly #counts: Record<string, number>
  readonly #ended = new WeakSet<SimNode>()
  #isLooking = false
  #allAt = Number.NEGATIVE_INFINITY
  #losesDisk = false

  constructor(sim: SimCluster, random: Prng, counts: Record<string, number>) {
    this.#sim = sim
    this.#random = random
    this.#counts = counts
  }

  /** Returns false if no stop was begun. */
  inject(kind: (typeof STOP_FAULTS)[number], node: SimNode): boolean {
    // A key that expires while no node runs would live again after a start with a clock that was set back.
    if (this.#sim.wallClocks.trouble === 'back' || node.isPaused) return false
    if (!this.#isLooking) this.#look()
    if (kind === 'stop-all') return this.#stopAll(node)
    if (kind === 'stop-leave' && this.#sim.running().length < 3) return false
    return this.#stop(node, kind === 'stop-leave' ? 'leave' : 'restart', this.#random.below(3) === 0)
  }

  /** The faults are over. */
  end(): void {
    this.#losesDisk = false
  }

  #stop(node: SimNode, mode: StopWish['mode'], isForced: boolean): boolean {
    if (node.isDead || (node.cluster.self.log && mode !== 'cluster')) return false
    const wish = {mode, isForced, waitMs: this.#between(WAIT_MS), minCopies: 1 + Number(this.#random.below(5) === 0)}
    const hasBegun = node.stopping.begin(wish)
    if (hasBegun) this.#sim.trace(`fault: ${node.id.slice(0, 4)} stops: ${JSON.stringify(wish)}`)
    return hasBegun
  }

  #stopAll(node: SimNode): boolean {
    const sim = this.#sim
    if (sim.schedule.now - this.#allAt < CALM_MS || node.cluster.stop.obstacle('cluster') !== null) return false
    this.#allAt = sim.schedule.now
    this.#losesDisk = this.#random.below(2) === 0
    const mode = (['cluster', 'restart', 'leave'] as const)[this.#random.below(3)]!
    if (mode === 'cluster') return this.#stop(node, mode, false)
    for (const one of sim.running())
      sim.schedule.after(this.#random.below(SIGNALS_MS), () => this.#stop(one, mode, true))
    return true
  }

  /** Starts each node again some time after its stop. */
  #look(): void {
    const sim = this.#sim
    this.#isLooking = true
    for (const [i, node] of sim.nodes) {
      if (!node.stopping.hasEnded || this.#ended.has(node)) continue
      this.#ended.add(node)
      sim.schedule.after(this.#between(DOWN_MS), () => this.#start(i, node))
    }
    sim.schedule.after(LOOK_MS, () => this.#look())
  }

  #start(i: number, last: SimNode): void {
    const sim = this.#sim
    if (sim.nodes.get(i) !== last) return
    if (!this.#losesDisk || !this.#mayLoseDisk(last)) return restart(sim, i)
    this.#losesDisk = false
    this.#counts['lost-disk'] = (this.#counts['lost-disk'] ?? 0) + 1
    startWithEmptyDisk(sim, i)
  }

  #mayLoseDisk(victim: SimNode): boolean {
    const nodes = [...this.#sim.nodes.values()]
    const holders = nodes.filter(({cluster}) => !cluster.self.isVoterOnly)
    if (!holders.includes(victim) || !holders.every(({stopping}) => stopping.hasEnded)) return false
    const others = nodes.filter((node) => node !== victim && this.#sim.ids.includes(node.id)).map(({id}) => id)
    return nodes.every(({cluster: {map, raft}}) => {
      const isKept = (slot: number): boolean => others.includes(map.members[slot]!.id)
      const hasVotes = [raft.config, raft.committedConfig].every(
        ({voters}) => voters.filter((id) => others.includes(id)).length * 2 > voters.length,
      )
      const isCalm = map.members.every((member) => !member?.isLeaving)
      return hasVotes && isCalm && map.master.every((slot, one) => slot === NO_NODE || map.copies(one).some(isKept))
    })
  }

  #between([least, most]: readonly [number, number]): number {
    return least + this.#random.below(most - least)
  }
}

/**
 * Node `i` has lost its disk, and starts with `--bootstrap-expect`: it asks the others until the real rule lets it join
 * or create a cluster.
 */
export function startWithEmptyDisk(sim: SimCluster, i: number): void {
  const last = sim.nodes.get(i)
  sim.trace(`fault: the disk of ${sim.ids[i]!.slice(0, 4)} is lost`)
  sim.wipe(i)
  const rule = new BootstrapRule({process: sim.ids[i]!, expects: sim.options.nodes, canCreate: true})
  rule.ignoresMemories = sim.options.injectedBugs?.has('second-cluster') ?? false
  const sight = (node: SimNode): Sighting<SimNode> => {
    if (node.isDead) return {problem: 'it does not answer'}
    return node.cluster.isAdmitted ? {member: node} : {problem: 'its cluster has no majority', remembers: true}
  }
  const round = (): void => {
    if (sim.nodes.get(i) !== last) return
    const {action} = rule.decide([...sim.nodes.values()].filter((node) => node !== last).map(sight))
    if (action === 'wait') sim.schedule.after(LOOK_MS, round)
    else sim.begin(i, action === 'create')
  }
  round()
}
