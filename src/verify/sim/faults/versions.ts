/**
 * Assigns a version of kv to each process. In a mixed cluster some support only the previous feature level. Every start
 * draws a version, as in a rolling upgrade with rollbacks, while an operator keeps asking for the next level. Once the
 * cluster reaches it, no peer talks to an older process, and that process is replaced.
 */
import {FEATURE_LEVEL, LEVEL_OLDEST, levelOf, makeIncarnation} from '../../../base/feature-level.ts'
import type {Prng} from '../../../base/prng.ts'
import type {SimNode} from '../sim-node.ts'
import type {SimCluster} from '../sim-cluster.ts'

const STEP_MS = 2_000

export class Versions {
  readonly #sim: SimCluster
  /** Null if all processes run the current version. */
  readonly #random: Prng | null
  #starts = 0

  constructor(sim: SimCluster, random: Prng | null) {
    this.#sim = sim
    this.#random = random
  }

  /** Returns the incarnation of the next process, which includes its feature level. */
  incarnation(isFounder: boolean): string {
    const digits = (++this.#starts).toString(16).padStart(8, '0').padEnd(16, '0')
    return makeIncarnation(digits, this.#draw(isFounder))
  }

  #draw(isFounder: boolean): number {
    if (!this.#random) return FEATURE_LEVEL
    const agreed = this.#sim.newestMap()?.level ?? LEVEL_OLDEST
    const isOld = agreed === LEVEL_OLDEST && !this.#isForth && this.#random.below(2) === 0
    return isFounder || isOld ? LEVEL_OLDEST : FEATURE_LEVEL
  }

  /** True in the second half of the faults, when no node is rolled back any more. */
  get #isForth(): boolean {
    return this.#sim.schedule.now > this.#sim.options.seconds * 500
  }

  /** True if the two processes pass the version check of their handshake. */
  mayTalk(a: SimNode, b: SimNode): boolean {
    return levelOf(a.incarnation) >= b.cluster.map.level && levelOf(b.incarnation) >= a.cluster.map.level
  }

  start(): void {
    if (!this.#random) return
    const sim = this.#sim
    sim.schedule.after(STEP_MS * (0.5 + this.#random.below(100) / 100), () => {
      this.#step(this.#random!)
      this.start()
    })
  }

  /** Acts as the operator: stops one node after the other gracefully, and restarts it with another version. */
  #step(random: Prng): void {
    const sim = this.#sim
    const nodes = sim.running().filter(({isPaused}) => !isPaused)
    const leader = nodes.find(({cluster}) => cluster.leader !== null)
    leader?.cluster.propose({type: 'level', level: FEATURE_LEVEL})
    this.#replaceOld()
    const others = this.#isForth ? nodes.filter(({incarnation}) => levelOf(incarnation) === LEVEL_OLDEST) : nodes
    const node = others[random.below(Math.max(1, others.length))]
    if (node && !node.isDead) sim.faults.leave(node)
  }

  #replaceOld(): void {
    const sim = this.#sim
    const level = sim.newestMap()?.level ?? LEVEL_OLDEST
    for (const node of sim.running()) {
      const i = sim.ids.indexOf(node.id)
      if (levelOf(node.incarnation) >= level || i < 0) continue
      sim.trace(`${node.id.slice(0, 4)} is too old for level ${level}`)
      node.kill()
      sim.begin(i, false)
    }
  }
}
