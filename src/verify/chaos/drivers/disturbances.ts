/**
 * Tracks the links that have a fault, or had one so recently that the cluster may still be reacting to it. The fault
 * budget needs this.
 */
import type {LinkEffect, LinkName, Network} from './proxy.ts'

export class Disturbances {
  readonly #network: Network
  readonly #now: () => number
  readonly #calmMs: number
  readonly #all = new Set<{readonly links: readonly LinkName[]; untilMs: number}>()

  /** `now` returns monotonic ms. `calmMs` is how long the cluster may need to recover after an effect ends. */
  constructor(network: Network, now: () => number, calmMs: number) {
    this.#network = network
    this.#now = now
    this.#calmMs = calmMs
  }

  /** Applies an effect to these links, and returns the function that removes it. */
  lay(effect: LinkEffect, links: readonly LinkName[]): () => void {
    const disturbance = {links, untilMs: Number.POSITIVE_INFINITY}
    this.#all.add(disturbance)
    const end = this.#network.lay(effect, links)
    return () => {
      end()
      disturbance.untilMs = this.#now() + this.#calmMs
    }
  }

  /** The links that are not calm now. */
  links(): LinkName[] {
    const now = this.#now()
    for (const disturbance of this.#all) if (disturbance.untilMs <= now) this.#all.delete(disturbance)
    return [...this.#all].flatMap(({links}) => links)
  }
}
