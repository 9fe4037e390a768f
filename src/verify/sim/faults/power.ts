/**
 * A power cut: any number of nodes stop at once, and some lose what their disks had not synced. The budget is what the
 * cluster's fsync mode promises:
 *
 *   always     every disk loses what it had not synced
 *   everysec   one disk of each bucket loses nothing. If all lost data, a checker could not tell the permitted second
 *              from a larger loss
 */
import {kill, cutPower} from './outages.ts'
import {COPY_WHOLE} from '../../../core/cluster/replication/copy-state.ts'
import type {Prng} from '../../../base/prng.ts'
import type {SimNode} from '../sim-node.ts'
import type {SimCluster} from '../sim-cluster.ts'

/** The least time between two power cuts, so that clients get some work done. */
const CALM_MS = 7_000
/**
 * The two limits for restarting. With the first, all nodes are back before the leader chooses the masters. With the
 * second, they may not be.
 */
const BACK_MS = [1_000, 4_000] as const

export class Power {
  readonly #sim: SimCluster
  readonly #random: Prng
  #cutAt = Number.NEGATIVE_INFINITY

  constructor(sim: SimCluster, random: Prng) {
    this.#sim = sim
    this.#random = random
  }

  /** Cuts the power. Returns false if that would exceed what kv promises, or the last cut is too recent. */
  fail(): boolean {
    const sim = this.#sim
    const nodes = sim.running()
    const isKept = nodes.every(({cluster}) => cluster.journal === null || cluster.journal.isComplete)
    const mode = sim.newestMap()?.syncMode ?? 'no'
    // A key that expires while no node runs would live again after a start with a clock that was set back.
    if (sim.wallClocks.trouble === 'back') return false
    if (!isKept || mode === 'no' || sim.schedule.now - this.#cutAt < CALM_MS) return false
    this.#cutAt = sim.schedule.now
    const isForAll = this.#random.below(2) === 0
    const dying = nodes.filter(() => isForAll || this.#random.below(2) > 0)
    const spared = mode === 'always' ? [] : this.#spared(dying)
    const backMs = BACK_MS[this.#random.below(BACK_MS.length)]!
    for (const node of dying) {
      const restore = spared.includes(node) ? kill(sim, node, false) : cutPower(sim, node)
      sim.schedule.after(this.#random.below(backMs), restore)
    }
    return true
  }

  /** Returns the nodes that keep their unsynced data. One node may lose it, if other nodes have all its buckets. */
  #spared(dying: readonly SimNode[]): readonly SimNode[] {
    const victim = dying[this.#random.below(Math.max(1, dying.length))]
    return victim && this.#hasOthers(victim) ? dying.filter((node) => node !== victim) : dying
  }

  #hasOthers(victim: SimNode): boolean {
    const sim = this.#sim
    const map = sim.newestMap()!
    const isWhole = ({cluster}: SimNode, bucket: number): boolean =>
      map.isInSync(bucket, cluster.selfIndex) && cluster.replica.copy[bucket] === COPY_WHOLE
    const others = sim.running().filter((node) => node !== victim)
    return sim.workload.buckets.every((bucket) => others.some((node) => isWhole(node, bucket)))
  }
}
