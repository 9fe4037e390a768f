/**
 * The planner's rules for zones (base/zone.ts): where a copy may go so that each bucket's copies stay apart, and how
 * many copies each node should then have.
 *
 *   rule     a bucket's copies are in as many zones as there are copies, or zones with usable nodes
 *   adding   a new copy goes to a zone where the bucket has none, if there is one
 *   dropping a copy that shares its zone with another is dropped first
 *
 * So copies that are apart stay apart, each step brings a bucket closer to the rule, and no step is undone. The rule
 * takes priority over an even load: with one node in one zone and three in another, the single node has a copy of every
 * bucket.
 */
import {zoneOf} from '../../../base/zone.ts'
import {COPIES_MAX, NO_NODE} from '../map/layout.ts'
import type {ClusterMap} from '../map/cluster-map.ts'

const MEMBER_INDEXES = 256

/** A group of nodes whose copy counts should differ by at most one. */
export interface Pool {
  readonly nodes: readonly number[]
  /** The total number of copies that the pool's nodes share. */
  readonly copies: number
}

export class Zones {
  readonly #map: ClusterMap
  readonly #usable: Uint8Array
  /** Usable nodes of each zone. */
  readonly #nodes: readonly (readonly number[])[]
  /** The zone number of each member, by member index. */
  readonly #zoneOf = new Uint8Array(MEMBER_INDEXES)
  /** By zone, the number of copies of the bucket that was last passed to `look`. */
  readonly #copies = new Uint8Array(MEMBER_INDEXES)
  /** The number of zones that have a copy of that bucket. */
  #used = 0
  #counted = 0

  private constructor(map: ClusterMap, usable: Uint8Array, zones: readonly (readonly number[])[]) {
    this.#map = map
    this.#usable = usable
    this.#nodes = zones
    zones.forEach((nodes, zone) => {
      for (const index of nodes) this.#zoneOf[index] = zone
    })
  }

  /**
   * Returns null if zones cannot affect the placement: buckets have one copy, there is one zone, or each zone has one
   * node.
   */
  static of(map: ClusterMap, nodes: readonly number[], usable: Uint8Array, wanted: number): Zones | null {
    const byName = new Map<string, number[]>()
    for (const index of nodes) {
      const name = zoneOf(map.members[index]!)
      const others = byName.get(name)
      if (others) others.push(index)
      else byName.set(name, [index])
    }
    if (wanted < 2 || byName.size < 2 || byName.size === nodes.length) return null
    return new Zones(map, usable, [...byName.values()])
  }

  /**
   * Counts a bucket's copies by zone, including one in progress, for the queries below. It skips the member `but`, and
   * the in-sync positions in the bit mask `gone`.
   */
  look(bucket: number, but: number, gone = 0): void {
    const {inSync, syncing} = this.#map
    this.#copies.fill(0, 0, this.#nodes.length)
    this.#used = 0
    this.#counted = 0
    const start = bucket * COPIES_MAX
    for (let at = 0; at < COPIES_MAX && inSync[start + at] !== NO_NODE; at++) {
      if (inSync[start + at] !== but && !(gone & (1 << at))) this.#count(inSync[start + at]!)
    }
    this.#count(syncing[bucket]!)
  }

  #count(index: number): void {
    if (this.#usable[index] === 0) return
    this.#counted++
    if (this.#copies[this.#zoneOf[index]!]!++ === 0) this.#used++
  }

  /** True if some copies of the bucket last passed to `look` share a zone. */
  get isAnyShared(): boolean {
    return this.#used < this.#counted
  }

  /** True if some of that bucket's copies share a zone although another zone has none. */
  get isTooClose(): boolean {
    return this.isAnyShared && this.#used < this.#nodes.length
  }

  /** True if this node's zone has more than one copy of the bucket last passed to `look`. */
  isShared(index: number): boolean {
    return this.#copies[this.#zoneOf[index]!]! > 1
  }

  /** True if this node may get a copy of that bucket: its zone has none, or every zone has one. */
  mayTake(index: number): boolean {
    return this.#copies[this.#zoneOf[index]!] === 0 || this.#used === this.#nodes.length
  }

  /**
   * Divides the copies among pools of nodes, as evenly as the zones allow. With enough zones for all copies, a zone has
   * at most one copy of each of the `served` buckets. With fewer zones, it has at least one. A zone that would cross
   * that bound becomes its own pool with exactly `served` copies, and the other nodes share the rest.
   */
  pools(copies: number, served: number, wanted: number): Pool[] {
    const isCapped = this.#nodes.length >= wanted
    const pools: Pool[] = []
    let free = this.#nodes
    let rest = copies
    for (;;) {
      const count = free.reduce((sum, {length}) => sum + length, 0)
      const beyond = free.map(({length}) => (isCapped ? 1 : -1) * (length * rest - served * count) >= 0)
      if (!beyond.includes(true)) break
      for (const nodes of free.filter((_, zone) => beyond[zone])) {
        pools.push({nodes, copies: served})
        rest -= served
      }
      free = free.filter((_, zone) => !beyond[zone])
    }
    return free.length === 0 ? pools : [...pools, {nodes: free.flat(), copies: rest}]
  }
}
